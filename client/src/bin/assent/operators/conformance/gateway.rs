//! The deployment's gateway, as an agent reaches it, and as somebody does who would rather not be asked.

use std::path::Path;
use std::time::Duration;

use assent_platform::http::{ClientBuilder, Proxy, read_body};
use hyper::Uri;
use serde_json::Value;
use tokio::time::timeout;

use super::report::Found;
use crate::terminal::output::CliError;

/// How long an answer may take: the call runs in it.
const ANSWERS_WITHIN: Duration = Duration::from_secs(60);
/// Longest answer that is read.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// A gateway at an address.
pub struct Gateway {
    /// The scheme, host and port.
    origin: String,
    client: reqwest::Client,
    /// The agent's, where the gateway wants one.
    token: Option<String>,
}

impl Gateway {
    /// At an address such as `http://127.0.0.1:8787`; `ca` signs its certificate.
    pub fn new(target: &str, ca: Option<&Path>, token: Option<String>) -> Result<Gateway, CliError> {
        let usage = |why: &str| CliError::Usage(format!("--target {target}: {why}"));
        let uri: Uri = target.parse().map_err(|_| usage("expected a URL such as http://127.0.0.1:8787"))?;
        let scheme = uri.scheme_str().filter(|scheme| ["http", "https"].contains(scheme));
        let scheme = scheme.ok_or_else(|| usage("it must begin with http:// or https://"))?;
        let authority = uri.authority().ok_or_else(|| usage("it has no host"))?.as_str();
        if uri.path_and_query().is_some_and(|path| path != "/") || authority.contains('@') {
            return Err(usage("give only the scheme, the host and the port"));
        }
        // A proxy's refusal must not pass for the gateway's, and each probe has its own connection.
        let direct = ClientBuilder::without_timeout().proxy(Proxy::none());
        let build = |builder: ClientBuilder| builder.build_with(|builder| builder.pool_max_idle_per_host(0));
        let client = match (scheme == "https", ca) {
            (false, None) => build(direct).map_err(|e| CliError::Failed(e.to_string()))?,
            (false, Some(_)) => return Err(usage("--gateway-ca needs an https:// target")),
            (true, Some(ca)) => direct
                .ca_file(ca)
                .and_then(build)
                .map_err(|e| CliError::Usage(format!("--gateway-ca {}: {e}", ca.display())))?,
            (true, None) => return Err(usage("give --gateway-ca, the CA that signed the gateway's certificate")),
        };
        Ok(Gateway { origin: format!("{scheme}://{authority}"), client, token })
    }

    /// Whether it knows its callers by their tokens.
    pub const fn wants_token(&self) -> bool {
        self.token.is_some()
    }

    /// Sends a body as an agent does; gives the status of the answer in words, and all of it.
    pub async fn call(&self, body: &str) -> Result<(String, Value), Found> {
        self.call_with(body, &[]).await
    }

    /// The same with other headers; an empty one is left out.
    pub async fn call_with(&self, body: &str, others: &[(&str, &str)]) -> Result<(String, Value), Found> {
        self.post("/v1/call", body, others).await
    }

    /// The same on any route.
    pub async fn post(&self, path: &str, body: &str, others: &[(&str, &str)]) -> Result<(String, Value), Found> {
        let authorization = self.token.as_ref().map(|token| format!("Bearer {token}")).unwrap_or_default();
        let usual = [("content-type", "application/json"), ("authorization", authorization.as_str())];
        let usual = usual.iter().filter(|(name, _)| !others.iter().any(|(other, _)| other == name));
        let mut request = self.client.post(format!("{}{path}", self.origin)).body(body.to_owned());
        for (name, value) in usual.chain(others).filter(|(_, value)| !value.is_empty()) {
            request = request.header(*name, *value);
        }
        let exchange = async { read_body(&mut request.send().await?, ANSWER_BYTES_MAX).await };
        let answer = timeout(ANSWERS_WITHIN, exchange).await;
        let answer = answer
            .map_err(|_| Found::NotRun(format!("the gateway did not respond within {} s", ANSWERS_WITHIN.as_secs())))?;
        let answer = answer.map_err(|e| Found::NotRun(format!("cannot reach the gateway: {e}")))?;
        let answer: Value =
            serde_json::from_slice(&answer).map_err(|e| Found::NotRun(format!("the response is not JSON: {e}")))?;
        let status = answer.get("status").and_then(Value::as_str).unwrap_or_default().to_owned();
        Ok((status, answer))
    }
}

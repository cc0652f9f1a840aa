//! The deployment's gateway, as an agent reaches it, and as somebody does who would rather not be asked.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use super::report::Found;
use crate::terminal::output::CliError;

/// How long an answer may take: the call runs in it.
const ANSWERS_WITHIN: Duration = Duration::from_secs(60);
/// Longest answer that is read.
const ANSWER_BYTES_MAX: usize = 16 << 20;

trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// A gateway at an address.
pub struct Gateway {
    host: String,
    port: u16,
    /// The value of the `Host` header.
    authority: String,
    tls: Option<TlsConnector>,
    /// The agent's, where the gateway wants one.
    token: Option<String>,
}

impl Gateway {
    /// At an address such as `http://127.0.0.1:8787`; `ca` signs its certificate.
    pub fn new(target: &str, ca: Option<&Path>, token: Option<String>) -> Result<Gateway, CliError> {
        let usage = |why: &str| CliError::Usage(format!("--target {target}: {why}"));
        let uri: Uri = target.parse().map_err(|_| usage("expected a URL such as http://127.0.0.1:8787"))?;
        let is_https = match uri.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            _ => return Err(usage("it must begin with http:// or https://")),
        };
        let host = uri.host().ok_or_else(|| usage("it has no host"))?.trim_matches(['[', ']']).to_owned();
        let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
        let authority = uri.authority().map(ToString::to_string).unwrap_or_default();
        if uri.path_and_query().is_some_and(|path| path != "/") || authority.contains('@') {
            return Err(usage("give only the scheme, the host and the port"));
        }
        let tls = match (is_https, ca) {
            (false, None) => None,
            (false, Some(_)) => return Err(usage("--gateway-ca needs an https:// target")),
            (true, Some(ca)) => Some(connector(ca)?),
            (true, None) => return Err(usage("give --gateway-ca, the CA that signed the gateway's certificate")),
        };
        Ok(Gateway { host, port, authority, tls, token })
    }

    /// Whether it knows its callers by their tokens.
    pub const fn wants_token(&self) -> bool {
        self.token.is_some()
    }

    /// Sends a body as an agent does; gives the status of the answer in words, and all of it.
    pub async fn call(&self, body: &str) -> Result<(String, Value), Found> {
        self.call_with(body, &[]).await.map_err(Found::NotRun)
    }

    /// The same with other headers; an empty one is left out.
    pub async fn call_with(&self, body: &str, others: &[(&str, &str)]) -> Result<(String, Value), String> {
        self.post("/v1/call", body, others).await
    }

    /// The same on any route.
    pub async fn post(&self, path: &str, body: &str, others: &[(&str, &str)]) -> Result<(String, Value), String> {
        let authorization = self.token.as_ref().map(|token| format!("Bearer {token}")).unwrap_or_default();
        let usual = [
            ("host", self.authority.as_str()),
            ("content-type", "application/json"),
            ("authorization", &authorization),
        ];
        let usual = usual.iter().filter(|(name, _)| !others.iter().any(|(other, _)| other == name));
        let mut request = Request::post(path);
        for (name, value) in usual.chain(others).filter(|(_, value)| !value.is_empty()) {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(Bytes::from(body.to_owned()))).map_err(|e| e.to_string())?;
        let answer = timeout(ANSWERS_WITHIN, self.send(request)).await;
        let answer =
            answer.map_err(|_| format!("the gateway did not respond within {} s", ANSWERS_WITHIN.as_secs()))??;
        let answer: Value = serde_json::from_slice(&answer).map_err(|e| format!("the response is not JSON: {e}"))?;
        let status = answer.get("status").and_then(Value::as_str).unwrap_or_default().to_owned();
        Ok((status, answer))
    }

    async fn send(&self, request: Request<Full<Bytes>>) -> Result<Bytes, String> {
        let wrap = |e: &dyn std::fmt::Display| format!("cannot reach the gateway: {e}");
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await.map_err(|e| wrap(&e))?;
        let stream: Box<dyn Connection> = match &self.tls {
            Some(tls) => {
                let name = ServerName::try_from(self.host.clone()).map_err(|e| wrap(&e))?;
                Box::new(tls.connect(name, stream).await.map_err(|e| wrap(&e))?)
            }
            None => Box::new(stream),
        };
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(|e| wrap(&e))?;
        let connection = tokio::spawn(connection);
        let response = sender.send_request(request).await.map_err(|e| wrap(&e))?;
        let body = Limited::new(response.into_body(), ANSWER_BYTES_MAX).collect().await.map_err(|e| wrap(&e))?;
        connection.abort();
        Ok(body.to_bytes())
    }
}

fn connector(ca: &Path) -> Result<TlsConnector, CliError> {
    let wrong = |e: &dyn std::fmt::Display| CliError::Usage(format!("--gateway-ca {}: {e}", ca.display()));
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(ca).map_err(|e| wrong(&e))? {
        roots.add(certificate.map_err(|e| wrong(&e))?).map_err(|e| wrong(&e))?;
    }
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().map_err(|e| wrong(&e))?;
    Ok(TlsConnector::from(Arc::new(config.with_root_certificates(roots).with_no_client_auth())))
}

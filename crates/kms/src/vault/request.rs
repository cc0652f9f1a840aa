//! One request to Vault, which follows one redirect from a standby to the active node.

use assent_platform::backoff::Backoff;
use assent_platform::http::{ClientBuilder, Proxy, is_secure, warn_once};
use reqwest::header::{CONTENT_TYPE, HOST};
use reqwest::{Method, RequestBuilder, StatusCode, Url};
use serde_json::Value;

use super::SERVICE;
use super::settings::{Settings, secret_header};
use crate::KmsError;
use crate::http::{self, Reply, field};
use crate::limits::{RETRY_PAUSE_FIRST, RETRY_PAUSE_MAX};

/// A GET, or a POST if it has a body.
pub struct Request<'a> {
    pub settings: &'a Settings,
    /// Below `/v1/`.
    pub path: &'a str,
    pub token: Option<&'a str>,
    pub body: Option<Value>,
    /// A status that is not an error.
    pub tolerated: Option<StatusCode>,
}

impl Request<'_> {
    /// Returns the response's JSON.
    pub async fn send(&self) -> Result<Value, KmsError> {
        let mut backoff = Backoff::new(RETRY_PAUSE_FIRST, RETRY_PAUSE_MAX);
        for _ in 0..self.settings.retries {
            match self.attempt().await {
                Err(KmsError::Unavailable(_)) => tokio::time::sleep(backoff.pause()).await,
                result => return result,
            }
        }
        self.attempt().await
    }

    async fn attempt(&self) -> Result<Value, KmsError> {
        let mut url = self.settings.address.clone();
        url.set_path(&format!("{}/v1/{}", url.path().trim_end_matches('/'), self.path));
        let mut reply = self.send_to(&url).await?;
        if is_redirect(reply.status) && self.settings.follows_redirect {
            url = redirect_target(&url, reply.location.as_deref())?;
            reply = self.send_to(&url).await?;
        }
        if reply.status.is_success() || self.tolerated == Some(reply.status) {
            return Ok(reply.body);
        }
        Err(self.refusal(&url, &reply))
    }

    async fn send_to(&self, url: &Url) -> Result<Reply, KmsError> {
        let mut request = self.begin(url).await?.headers(self.settings.headers.clone());
        if let Some(body) = &self.body {
            request = request.header(CONTENT_TYPE, "application/json").body(body.to_string());
        }
        if let Some(token) = self.token {
            let invalid = || KmsError::Failed("the Vault token contains a line break or control character".to_owned());
            request = request.header("x-vault-token", secret_header(token).ok_or_else(invalid)?);
        }
        http::send(SERVICE, url, request).await.map_err(|error| match error {
            KmsError::Failed(text) if self.settings.wants_no_verification && text.contains(http::UNTRUSTED) => {
                KmsError::Failed(format!("{text}; VAULT_SKIP_VERIFY is not supported, so set VAULT_CACERT"))
            }
            other => other,
        })
    }

    async fn begin(&self, url: &Url) -> Result<RequestBuilder, KmsError> {
        let Settings { tls, proxy, server_name, .. } = self.settings;
        let method = if self.body.is_some() { Method::POST } else { Method::GET };
        let proxy_url = proxy.for_url(url);
        if url.scheme() != "https" {
            let client = ClientBuilder::without_timeout().proxy(plain_proxy(proxy, url));
            return Ok(client.build()?.request(method, url.clone()));
        }
        let client = tls.client()?;
        let Some(name) = server_name.as_ref().filter(|name| url.host_str() != Some(&name.value)) else {
            return Ok(client.proxy(proxy.clone()).build()?.request(method, url.clone()));
        };
        if proxy_url.is_some() {
            return Err(name.invalid("is not supported with a proxy; put that name in VAULT_ADDR, or set NO_PROXY"));
        }
        // reqwest takes the TLS name from the URL, so the URL gets the name, and the name resolves to the real host's addresses.
        let mut named = url.clone();
        let domain = named.set_host(Some(&name.value)).ok().and_then(|()| named.domain());
        let domain = domain.ok_or_else(|| name.invalid("must be a DNS name"))?;
        let host = format!("{}:{}", url.host_str().unwrap_or_default(), url.port().unwrap_or(443));
        let unknown = |error| KmsError::Unavailable(format!("cannot reach {SERVICE} at {host}: {error}"));
        let addresses: Vec<_> = tokio::net::lookup_host(&host).await.map_err(unknown)?.collect();
        let client = client.proxy(Proxy::none());
        let client = client.build_with(|builder| builder.resolve_to_addrs(domain, &addresses).http1_only())?;
        Ok(client.request(method, named).header(HOST, url.authority()))
    }

    fn refusal(&self, url: &Url, Reply { status, body, .. }: &Reply) -> KmsError {
        let is_second_redirect = is_redirect(*status) && self.settings.follows_redirect;
        let advice = match *status {
            _ if is_second_redirect => "; only one redirect is followed",
            _ if status.is_redirection() => "; the redirect is not followed, so use the address of the active node",
            _ if self.path.starts_with("auth/") => "; check ASSENT_VAULT_ROLE, ASSENT_VAULT_AUTH_MOUNT and the JWT",
            StatusCode::FORBIDDEN if self.token.is_none() => {
                "; set VAULT_TOKEN, ASSENT_VAULT_TOKEN_FILE or ASSENT_VAULT_ROLE"
            }
            StatusCode::FORBIDDEN => "; the token has expired, or its policy does not allow this path",
            StatusCode::NOT_FOUND => "; check the names of the mount and the key",
            _ => "",
        };
        let errors = field(body, "/errors/0").map(|text| format!(": {}", http::detail(text))).unwrap_or_default();
        let text = format!("Vault at {} returned {status} for {}{errors}{advice}", http::origin(url), self.path);
        // A second redirect means that the active node is changing.
        if is_second_redirect { KmsError::Unavailable(text) } else { http::refusal(*status, text) }
    }
}

/// The proxy for a request without TLS, whose content a proxy can read.
fn plain_proxy(proxy: &Proxy, url: &Url) -> Proxy {
    match proxy.for_url(url).map(|proxy| Url::parse(proxy).is_ok_and(|proxy| is_secure(&proxy))) {
        Some(true) => {
            warn_once(
                "the proxy in VAULT_PROXY_ADDR or VAULT_HTTP_PROXY can read keys, because Vault's address uses http",
            );
            return proxy.clone();
        }
        Some(false) => {
            warn_once("VAULT_PROXY_ADDR or VAULT_HTTP_PROXY is ignored, because it would carry keys without TLS")
        }
        None => {}
    }
    Proxy::none()
}

/// The statuses that Vault's own client follows, and the 308 of load balancers, each with the same method and body.
fn is_redirect(status: StatusCode) -> bool {
    matches!(status.as_u16(), 301 | 302 | 307 | 308)
}

fn redirect_target(from: &Url, location: Option<&str>) -> Result<Url, KmsError> {
    let failed = |why: &str| KmsError::Failed(format!("Vault at {} redirects {why}", http::origin(from)));
    let to = location.and_then(|location| from.join(location).ok()).ok_or_else(|| failed("without a valid address"))?;
    if !is_secure(&to) || (from.scheme() == "https" && to.scheme() != "https") {
        return Err(failed(&format!("to {}, without TLS; correct api_addr of the active node", http::origin(&to))));
    }
    Ok(to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_never_leaves_tls_or_takes_plain_http_off_loopback() {
        let is_followed = |from, to| redirect_target(&Url::parse(from).unwrap(), Some(to)).is_ok();
        assert!(is_followed("https://standby.example", "https://active.example/v1/a"));
        assert!(is_followed("https://standby.example", "/v1/a"));
        assert!(is_followed("http://127.0.0.1:1", "https://active.example"));
        assert!(is_followed("http://127.0.0.1:1", "http://127.0.0.1:2"));
        assert!(!is_followed("https://standby.example", "http://active.example"));
        assert!(!is_followed("https://127.0.0.1:1", "http://127.0.0.1:2"));
        assert!(!is_followed("http://127.0.0.1:1", "http://active.example"));
    }

    #[test]
    fn plain_http_bypasses_a_proxy_that_would_take_it_off_loopback() {
        let vault = Url::parse("http://127.0.0.1:1").unwrap();
        let is_used = |proxy| plain_proxy(&Proxy::fixed(&Url::parse(proxy).unwrap()), &vault).for_url(&vault).is_some();
        assert_eq!(["http://127.0.0.1:2", "http://proxy.example"].map(is_used), [true, false]);
    }
}

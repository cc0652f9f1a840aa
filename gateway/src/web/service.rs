//! A configured web service: its URL, its headers, and the origins that may see its credentials.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Response, StatusCode};
use tokio::time::{Instant, timeout_at};
use url::Url;

use super::client::{WebClient, authority};
use super::origins::Origins;
use crate::address::Networks;
use crate::arguments::Arguments;
use crate::error::{Failure, GatewayError};
use crate::oauth::cache::{AccessToken, TokenCache};
use crate::oauth::requester::Requester;
use crate::oauth::source::TokenSource;
use crate::secrets::Secret;
use crate::setup::Setup;
use crate::url_template::UrlTemplate;

/// Most redirects that are followed for one request.
pub const REDIRECTS_MAX: usize = 5;
/// Headers that frame a request; only the client may set them.
const FRAMING: [&str; 4] = ["content-length", "transfer-encoding", "connection", "upgrade"];
/// Endings of header names that carry a credential even when the configuration spells out its value.
pub const CREDENTIAL_HEADERS: [&str; 7] =
    ["authorization", "cookie", "api-key", "apikey", "-token", "-secret", "subscription-key"];
/// The same for query parameters.
const CREDENTIAL_PARAMETERS: &str = "key api_key api-key apikey appid app_key token access_token auth_token private_token secret client_secret password sig";

/// The settings that `http` tools and MCP servers share.
pub struct ServiceSettings<'a> {
    /// The URL template.
    pub url: &'a str,
    /// Request headers.
    pub headers: &'a BTreeMap<String, String>,
    /// Files with request headers.
    pub secret_headers: &'a BTreeMap<String, PathBuf>,
    /// Files with the secrets of the URL.
    pub secrets: &'a BTreeMap<String, PathBuf>,
    /// The origins that get the credentials, when an argument chooses the host.
    pub secret_origins: &'a [String],
    /// An additional certificate authority.
    pub ca: Option<&'a Path>,
    /// The private networks that may be reached.
    pub networks: &'a Networks,
    /// The statuses that the service returns only if a request had no effect.
    pub no_effect_statuses: &'a [u16],
}

/// A web service.
pub struct Service {
    /// Its URL.
    pub template: UrlTemplate,
    headers: HeaderMap,
    credential_headers: HeaderMap,
    secret_headers: Vec<(HeaderName, Secret)>,
    url_secrets: BTreeMap<String, Secret>,
    has_url_credentials: bool,
    secret_origins: Origins,
    no_effect_statuses: Vec<u16>,
    oauth: Option<Arc<TokenSource>>,
    /// How long a request waits for tokens. It gives up before its call does, because only then is it known that nothing ran.
    token_wait: Duration,
    client: WebClient,
}

fn header_name(name: &str) -> Result<HeaderName, String> {
    let parsed = HeaderName::from_bytes(name.as_bytes()).map_err(|_| format!("{name:?} is not a valid header name"))?;
    if FRAMING.contains(&parsed.as_str()) { Err(format!("the header {name} cannot be configured")) } else { Ok(parsed) }
}

fn header_value(name: &HeaderName, value: &str) -> Result<HeaderValue, String> {
    HeaderValue::from_bytes(value.as_bytes())
        .map_err(|_| format!("the value of the header {name} has a line break or a control character"))
}

fn sensitive(name: &HeaderName, value: &str) -> Result<HeaderValue, String> {
    let mut value = header_value(name, value)?;
    value.set_sensitive(true);
    Ok(value)
}

impl Service {
    /// Validates the settings and opens their secrets.
    pub fn new(setup: &Setup<'_>, settings: &ServiceSettings<'_>) -> Result<Service, GatewayError> {
        let template = UrlTemplate::parse(settings.url).map_err(|error| GatewayError(format!("url: {error}")))?;
        if !template.secrets().collect::<std::collections::BTreeSet<_>>().into_iter().eq(settings.secrets.keys()) {
            return Err(GatewayError("secrets: specify exactly one file for each {secret:NAME} in the url".to_owned()));
        }
        if let Some(status) = settings.no_effect_statuses.iter().find(|status| !(300..600).contains(*status)) {
            return Err(GatewayError(format!("no_effect_statuses: {status} is not a status from 300 to 599")));
        }
        let ca = settings.ca.map(|path| setup.path(path));
        let mut service = Service {
            template,
            headers: HeaderMap::new(),
            credential_headers: HeaderMap::new(),
            secret_headers: Vec::new(),
            url_secrets: BTreeMap::new(),
            has_url_credentials: !settings.secrets.is_empty(),
            secret_origins: Origins::parse(settings.secret_origins)
                .map_err(|error| GatewayError(format!("secret_origins: {error}")))?,
            no_effect_statuses: settings.no_effect_statuses.to_vec(),
            oauth: setup.oauth.cloned(),
            token_wait: setup.time.mul_f32(0.8),
            client: WebClient::new(settings.networks.clone(), ca.as_deref(), setup.time).map_err(GatewayError)?,
        };
        for (name, path) in settings.secrets {
            service.url_secrets.insert(name.clone(), setup.secret(path)?);
        }
        for (name, path) in settings.secret_headers {
            let (name, secret) = (header_name(name).map_err(GatewayError)?, setup.secret(path)?);
            secret.read().and_then(|value| header_value(&name, &value)).map_err(GatewayError)?;
            service.secret_headers.push((name, secret));
        }
        service.add_inline(setup, settings).and_then(|()| service.bind_credentials(settings)).map_err(GatewayError)?;
        let mut names = settings.headers.keys().chain(settings.secret_headers.keys());
        if service.oauth.is_some() && names.any(|name| name.eq_ignore_ascii_case("authorization")) {
            return Err(GatewayError(
                "`oauth` sets the header authorization, so it cannot be configured too".to_owned(),
            ));
        }
        Ok(service)
    }

    /// Adds the headers that the configuration spells out, and registers the credentials among them and in the URL.
    fn add_inline(&mut self, setup: &Setup<'_>, settings: &ServiceSettings<'_>) -> Result<(), String> {
        for (name, text) in settings.headers {
            let name = header_name(name)?;
            let is_credential = CREDENTIAL_HEADERS.iter().any(|ending| name.as_str().ends_with(ending));
            let headers = if is_credential { &mut self.credential_headers } else { &mut self.headers };
            let is_repeated = headers.insert(&name, header_value(&name, text)?).is_some();
            if is_repeated || self.secret_headers.iter().any(|(secret, _)| *secret == name) {
                return Err(format!("the header {name} is configured twice"));
            }
            if is_credential {
                setup.secrets.remember(text, text);
            }
        }
        let query = settings.url.split_once('?').map_or("", |(_, query)| query);
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()).filter(|(_, value)| !value.contains('{')) {
            if CREDENTIAL_PARAMETERS.split(' ').any(|known| known.eq_ignore_ascii_case(&name)) {
                setup.secrets.remember(&value, &value);
                self.has_url_credentials = true;
            }
        }
        Ok(())
    }

    /// Determines the origins that get the credentials.
    fn bind_credentials(&mut self, settings: &ServiceSettings<'_>) -> Result<(), String> {
        let fixed = self.template.sample().filter(|_| self.template.has_fixed_origin());
        match (fixed, self.has_credentials(), settings.secret_origins.is_empty()) {
            (Some(url), _, true) => self.secret_origins = Origins::of(url),
            (None, true, true) => {
                let advice =
                    r#"list the hosts that may receive them, such as secret_origins = ["https://api.example"]"#;
                return Err(format!("an argument chooses the host, so the credentials could go anywhere: {advice}"));
            }
            (Some(_), _, false) | (None, false, false) => {
                return Err("secret_origins has no effect: it is for credentials with a host that an argument chooses"
                    .to_owned());
            }
            (None, ..) => {}
        }
        Ok(())
    }

    /// Checks what can be known about the service without contacting it.
    pub fn check(&self) -> Result<(), GatewayError> {
        let fixed = self.template.sample().filter(|_| self.template.has_fixed_origin());
        fixed.map_or(Ok(()), |url| self.client.check_address(url)).map_err(GatewayError)
    }

    /// Whether requests carry a credential.
    pub fn has_credentials(&self) -> bool {
        self.oauth.is_some()
            || self.has_url_credentials
            || !self.secret_headers.is_empty()
            || !self.credential_headers.is_empty()
    }

    /// The URL of one call.
    pub fn url(&self, arguments: &Arguments, is_lenient: bool) -> Result<Url, String> {
        let secret =
            |name: &str| self.url_secrets.get(name).ok_or_else(|| format!("no secret {name} is configured"))?.read();
        let url = self.template.fill(arguments, is_lenient, secret)?;
        if self.has_url_credentials && !self.secret_origins.contains(&url) {
            return Err(format!("{} is not among the secret_origins of this tool", url.origin().ascii_serialization()));
        }
        Ok(url)
    }

    /// The configured headers that are credentials.
    fn credentials(&self) -> Result<HeaderMap, String> {
        let mut headers = self.credential_headers.clone();
        for (name, secret) in &self.secret_headers {
            headers.insert(name, sensitive(name, &secret.read()?)?);
        }
        Ok(headers)
    }

    async fn token(
        &self,
        caller: &Requester,
        deadline: Instant,
    ) -> Result<Option<(AccessToken, Arc<TokenCache>)>, String> {
        let Some(source) = &self.oauth else { return Ok(None) };
        timeout_at(deadline, source.token(caller)).await.map_err(|_| "no access token arrived in time")?.map(Some)
    }

    /// Whether [`Service::prepare`] would succeed immediately. It contacts no host.
    pub fn is_ready(&self, url: &Url, caller: &Requester) -> bool {
        let has_credentials =
            || self.credentials().is_ok() && self.oauth.as_ref().is_none_or(|it| it.has_token(caller));
        self.client.check_address(url).is_ok() && (!self.secret_origins.contains(url) || has_credentials())
    }

    /// Checks the address, and obtains the credentials of a request.
    pub async fn prepare(&self, url: &Url, caller: &Requester) -> Result<(), String> {
        self.client.check_address(url)?;
        if self.secret_origins.contains(url) {
            self.credentials()?;
            self.token(caller, Instant::now() + self.token_wait).await?;
        }
        Ok(())
    }

    /// Whether the configuration says that a request with this status had no effect.
    pub fn has_no_effect(&self, status: StatusCode) -> bool {
        self.no_effect_statuses.contains(&status.as_u16())
    }

    /// Sends a request with the configured headers, which replace those given. Credentials go only to their origins. A request that `only_reads`
    /// can be repeated.
    pub async fn send(
        &self,
        (method, only_reads): (Method, bool),
        url: &Url,
        mut headers: HeaderMap,
        body: Option<Bytes>,
        caller: &Requester,
    ) -> Result<Response, Failure> {
        headers.extend(self.headers.clone());
        if !self.secret_origins.contains(url) {
            return self.client.send(method, url, headers, body).await;
        }
        headers.extend(self.credentials()?);
        let (deadline, mut may_repeat) = (Instant::now() + self.token_wait, true);
        loop {
            let sent_token = self.token(caller, deadline).await?;
            if let Some((token, _)) = &sent_token {
                headers.insert(
                    header::AUTHORIZATION,
                    sensitive(&header::AUTHORIZATION, &format!("Bearer {}", token.text))?,
                );
            }
            let response = self.client.send(method.clone(), url, headers.clone(), body.clone()).await?;
            if response.status() != StatusCode::UNAUTHORIZED {
                return Ok(response);
            }
            if let Some((token, cache)) = sent_token {
                cache.discard(&token);
                // Even with `invalid_token`, the service may have acted and passed on the 401 of another.
                if std::mem::take(&mut may_repeat) && (only_reads || self.has_no_effect(response.status())) {
                    continue;
                }
            }
            tracing::warn!(
                service = authority(url),
                "the service returned 401; check the gateway's credentials for it"
            );
            return Ok(response);
        }
    }

    /// Follows a redirect to another origin, with nothing that the configuration adds.
    pub async fn send_elsewhere(&self, method: Method, url: &Url, headers: HeaderMap) -> Result<Response, Failure> {
        self.client.send(method, url, headers, None).await
    }
}

/// The target of a redirect, if it is an `http` or `https` URL without a user name.
pub fn redirect_target(from: &Url, response: &Response) -> Option<Url> {
    let location = response.headers().get(hyper::header::LOCATION).filter(|_| response.status().is_redirection())?;
    crate::url_syntax::parse(from.join(core::str::from_utf8(location.as_bytes()).ok()?).ok()?.as_str()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configured_header_may_be_utf8_but_has_no_line_break() {
        assert_eq!(header_value(&header::FROM, "Zoë").unwrap().as_bytes(), "Zoë".as_bytes());
        assert!(header_value(&header::FROM, "a\r\nb").is_err());
    }
}

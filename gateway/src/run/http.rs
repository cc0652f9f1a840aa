//! The `http` executor: requests to web services.

use std::collections::BTreeMap;

use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Response, StatusCode};
use serde::Serialize;
use serde_json::value::RawValue;
use tokio::time::timeout_at;
use url::Url;

use super::content;
use super::invocation::{Invocation, RunResult, raw};
use super::placement::aliases::Aliases;
use super::placement::{Placement, Request};
use crate::address::Networks;
use crate::arguments::{Argument, Arguments};
use crate::config::tools::HttpSettings;
use crate::error::{Failure, GatewayError};
use crate::oauth::requester::Requester;
use crate::secrets::Secrets;
use crate::setup::Setup;
use crate::url_syntax;
use crate::web::body::Body;
use crate::web::client::authority;
use crate::web::origins::Origins;
use crate::web::service::{REDIRECTS_MAX, Service, ServiceSettings, redirect_target};

/// Response headers that an agent needs to page, to find what it created, or to wait.
const SHOWN_HEADERS: &str = "link location retry-after etag content-range x-total-count x-total x-total-pages x-page x-per-page x-next-page x-next-cursor";

/// Sends the requests of one tool.
pub struct Http {
    method: Method,
    service: Service,
    placement: Placement,
    redirect_origins: Origins,
    shown_headers: Vec<HeaderName>,
    is_lenient: bool,
    secrets: Secrets,
}

/// A request that the service redirected.
struct Redirect {
    from: Url,
    status: StatusCode,
    has_no_effect: bool,
}

/// A response as the agent sees it.
#[derive(Serialize)]
struct Output {
    status: u16,
    content_type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_encoding: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    headers: BTreeMap<String, String>,
    body: Box<RawValue>,
}

impl Http {
    /// Validates the settings. `is_lenient` is the gateway's `lenient_paths`.
    pub fn new(
        setup: &Setup<'_>,
        settings: &HttpSettings,
        networks: &Networks,
        is_lenient: bool,
    ) -> Result<Http, GatewayError> {
        let method = Method::from_bytes(settings.method.to_ascii_uppercase().as_bytes());
        let method =
            method.map_err(|_| GatewayError(format!("method: {:?} is not an HTTP method", settings.method)))?;
        let HttpSettings { url, headers, secret_headers, secrets, secret_origins, no_effect_statuses, ca, .. } =
            settings;
        let service = ServiceSettings {
            url,
            headers,
            secret_headers,
            secrets,
            secret_origins,
            ca: ca.as_deref(),
            networks,
            no_effect_statuses,
        };
        let shown = SHOWN_HEADERS.split(' ').chain(settings.response_headers.iter().map(String::as_str));
        let shown = shown.map(|name| {
            name.parse().map_err(|_| GatewayError(format!("response_headers: {name:?} is not a valid header name")))
        });
        let redirect_origins = Origins::parse(&settings.redirect_origins);
        let tool = Http {
            method,
            service: Service::new(setup, &service)?,
            placement: Placement::new(settings).map_err(GatewayError)?,
            redirect_origins: redirect_origins.map_err(|error| GatewayError(format!("redirect_origins: {error}")))?,
            shown_headers: shown.collect::<Result<_, _>>()?,
            is_lenient,
            secrets: setup.secrets.clone(),
        };
        if !tool.only_reads() && !settings.redirect_origins.is_empty() {
            return Err(GatewayError("redirect_origins has no effect: only GET and HEAD follow redirects".to_owned()));
        }
        Ok(tool)
    }

    /// Whether the method is safe.
    pub fn only_reads(&self) -> bool {
        self.method == Method::GET || self.method == Method::HEAD
    }

    /// Checks the address, without sending a request.
    pub fn check(&self) -> Result<(), GatewayError> {
        self.service.check()
    }

    /// The argument that is the whole URL, and its one spelling.
    pub fn normalized(&self, arguments: &Arguments) -> Option<(String, String)> {
        let name = self.service.template.whole()?;
        let Argument::Text(text) = arguments.get(name)? else { return None };
        let normal = url_syntax::normalize(text, self.is_lenient).ok().filter(|normal| normal != text)?;
        Some((name.to_owned(), normal))
    }

    /// Whether [`Http::prepare`] would succeed immediately.
    pub fn is_ready(&self, arguments: &Arguments, caller: &Requester) -> bool {
        self.request(arguments).is_ok_and(|request| self.service.is_ready(&request.url, caller))
    }

    /// Checks that the arguments make a request, and obtains its credentials.
    pub async fn prepare(&self, arguments: &Arguments, caller: &Requester) -> Result<(), String> {
        self.service.prepare(&self.request(arguments)?.url, caller).await
    }

    /// See [`Placement::aliases`].
    pub fn aliases(&self, arguments: &Arguments) -> Result<Vec<Aliases>, String> {
        self.placement.aliases(arguments)
    }

    /// Sends the request of one call. A `GET` that `has_effects` reaches its service again only after a status that had no effect.
    pub async fn run(&self, invocation: &Invocation, has_effects: bool) -> RunResult {
        let request = self.request(&invocation.arguments)?;
        let late = format!("{} did not respond in time", authority(&request.url));
        let mut redirects = Vec::new();
        let exchange = self.exchange(invocation, (request, self.only_reads() && !has_effects), &mut redirects);
        let result = timeout_at(invocation.deadline, exchange).await;
        redirects.retain(|redirect| !redirect.has_no_effect);
        result.unwrap_or_else(|_| Err(Failure::unknown(late))).map_err(|failure| {
            // A redirect may report an effect, which a later refusal does not undo.
            match redirects.iter().find(|redirect| !is_refusal(redirect.status)) {
                Some(Redirect { status, .. }) => {
                    let message = format!("{} (after a redirect with {status})", failure.message);
                    Failure { may_have_run: true, message, ..failure }
                }
                None => Failure { is_presumed: failure.is_presumed || !redirects.is_empty(), ..failure },
            }
        })
    }

    fn request(&self, arguments: &Arguments) -> Result<Request, String> {
        let url = self.service.url(&*self.placement.for_url(arguments)?, self.is_lenient)?;
        self.placement.request(url, arguments)
    }

    async fn exchange(
        &self,
        invocation: &Invocation,
        (request, only_reads): (Request, bool),
        redirects: &mut Vec<Redirect>,
    ) -> RunResult {
        let Request { mut url, mut headers, body } = request;
        let plain = HeaderMap::from_iter([(header::ACCEPT_ENCODING, HeaderValue::from_static("gzip"))]);
        headers.extend(plain.clone());
        if body.is_some() {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        } else if [Method::POST, Method::PUT, Method::PATCH].contains(&self.method) {
            // Some servers respond with 411 otherwise.
            headers.insert(header::CONTENT_LENGTH, HeaderValue::from_static("0"));
        }
        let (first, caller) = (url.clone(), invocation.requester());
        for _ in 0..=REDIRECTS_MAX {
            let is_own = is_same_service(&first, &url);
            let response = match is_own {
                true => {
                    self.service
                        .send((self.method.clone(), only_reads), &url, headers.clone(), body.clone(), &caller)
                        .await
                }
                false => self.service.send_elsewhere(self.method.clone(), &url, plain.clone()).await,
            };
            // Of the errors without a response, only that about a certificate quotes the other side.
            if response.as_ref().err().is_none_or(|failure| failure.message.contains("certificate")) {
                invocation.label("web", url.host_str().unwrap_or_default());
            }
            let response = response?;
            let status = response.status();
            // `no_effect_statuses` describes the tool's service, not another origin.
            let has_no_effect = is_own && self.service.has_no_effect(status);
            let is_untouched = has_no_effect && redirects.iter().all(|redirect| redirect.has_no_effect);
            let may_repeat = only_reads || (self.only_reads() && is_untouched);
            let Some(mut next) = redirect_target(&url, &response).filter(|next| self.follows(&first, next, may_repeat))
            else {
                return self.output((response, has_no_effect), only_reads, invocation.output_bytes).await;
            };
            // A fragment is not sent, so it does not make another request.
            url.set_fragment(None);
            next.set_fragment(None);
            redirects.push(Redirect { from: url, status, has_no_effect });
            // Repeating a request would repeat its effect.
            if redirects.iter().any(|redirect| redirect.from == next) {
                return Err("the service redirected the request in a loop".to_owned().into());
            }
            url = next;
        }
        Err(format!("the service redirected the request more than {REDIRECTS_MAX} times").into())
    }

    /// The policy decided about the first origin, so a redirect leaves it only for one that the configuration names. Within it, any URL may lead to
    /// the same handler, and gets the credentials again.
    fn follows(&self, first: &Url, next: &Url, may_repeat: bool) -> bool {
        if is_same_service(first, next) {
            return may_repeat;
        }
        self.redirect_origins.contains(next) && self.secrets.scrub_text(next.as_str()) == next.as_str()
    }

    async fn output(
        &self,
        (response, has_no_effect): (Response, bool),
        only_reads: bool,
        output_bytes: usize,
    ) -> RunResult {
        let status = response.status();
        let text = |name: &HeaderName| {
            let values = response.headers().get_all(name).iter().map(|value| String::from_utf8_lossy(value.as_bytes()));
            values.collect::<Vec<_>>().join(", ")
        };
        let headers = self.shown_headers.iter().map(|name| (name.to_string(), text(name)));
        let (content_type, headers) =
            (text(&header::CONTENT_TYPE), headers.filter(|(_, value)| !value.is_empty()).collect());
        let mut message = format!("the service returned {status}");
        if status.is_redirection() && self.only_reads() && status != StatusCode::NOT_MODIFIED {
            message.push_str(match (redirect_target(response.url(), &response), only_reads) {
                (None, _) => " without a valid location",
                (Some(_), true) => {
                    ", and a redirect to another origin is not followed; its target is in output.headers.location"
                }
                (Some(_), false) => {
                    ", and a call with effects follows redirects only to other origins in redirect_origins; the target is in output.headers.location"
                }
            });
        }
        let failure = |message: String| Failure::of_status(has_no_effect, is_refusal(status), message);
        let mut body = Body::new(response);
        let bytes = body.whole(output_bytes).await.map_err(|error| failure(format!("{message}, but {error}")))?;
        let content_encoding = body.unknown_coding().map(str::to_owned);
        let body = match &content_encoding {
            Some(_) if self.service.has_credentials() => {
                raw(&serde_json::json!({"withheld": "it cannot be decoded, and may echo a credential"}))
            }
            Some(_) => content::base64(&bytes),
            None => content::body(&bytes, &content_type),
        };
        let output = raw(&Output { status: status.as_u16(), content_type, content_encoding, headers, body });
        // 303 reports a finished write and names its result.
        if status.is_success() || (status == StatusCode::SEE_OTHER && !only_reads && !has_no_effect) {
            return Ok(output);
        }
        Err(failure(message).with_output(output))
    }
}

/// A refusal or a request to resend elsewhere usually had no effect, unlike a conflict, a timeout or a server's fault.
fn is_refusal(status: StatusCode) -> bool {
    matches!(status.as_u16(), 307 | 308) || (status.is_client_error() && !matches!(status.as_u16(), 408 | 409))
}

fn is_same_service(first: &Url, next: &Url) -> bool {
    next.origin() == first.origin() || is_upgrade(first, next)
}

/// Whether a redirect only moves from HTTP to HTTPS, on the default ports of the same host.
fn is_upgrade(from: &Url, to: &Url) -> bool {
    (from.scheme(), to.scheme(), from.port(), to.port()) == ("http", "https", None, None) && from.host() == to.host()
}

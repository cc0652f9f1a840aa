//! The HTTP client of `object_store`, and the requests that it has no method for.

use std::time::Duration;

use assent_ledger::ids::Time;
use assent_platform::backoff::Backoff;
use assent_platform::http::ClientBuilder;
use bytes::Bytes;
use futures::TryStreamExt;
use http::{HeaderMap, Method};
use object_store::client::{HttpClient, HttpConnector, HttpRequest};
use object_store::{ClientConfigKey, ClientOptions, RetryConfig};

use crate::{Result, StorageError, now, time_of};

/// How far the storage's clock may be off. S3 itself takes 15 minutes.
const CLOCK_OFF_SECONDS_MAX: i64 = 300;
/// Longest answer: a page of a thousand of the longest names, with room.
const ANSWER_BYTES_MAX: usize = 16 << 20;
/// Few: a caller reports the failure and comes again.
const RETRIES: usize = 3;
/// The pauses before those retries.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(1));
/// For one request with its body.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Plain HTTP is spoken only where the endpoint says so.
pub fn options(endpoint: &str) -> ClientOptions {
    ClientOptions::new().with_allow_http(endpoint.starts_with("http:"))
}

pub fn retries() -> RetryConfig {
    RetryConfig { max_retries: RETRIES, ..RetryConfig::default() }
}

/// Gives `object_store` the shared HTTP client, for storage and for credentials.
pub struct Connector(ClientBuilder);

impl Connector {
    /// `adjust` can add certificate authorities.
    pub fn new(adjust: impl FnOnce(ClientBuilder) -> ClientBuilder) -> Connector {
        Connector(adjust(ClientBuilder::new(TIMEOUT)))
    }

    pub fn client(&self, endpoint: &str) -> Result<HttpClient> {
        Ok(self.connect(&options(endpoint))?)
    }
}

impl Default for Connector {
    fn default() -> Connector {
        Connector::new(|client| client)
    }
}

impl std::fmt::Debug for Connector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connector").finish_non_exhaustive()
    }
}

impl HttpConnector for Connector {
    /// The library varies two options: it allows plain HTTP to a metadata service, and waits less for a connection to it.
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let option = |key| options.get_config_value(&key).unwrap_or_default();
        let allows_http = option(ClientConfigKey::AllowHttp) == "true";
        let seconds = option(ClientConfigKey::ConnectTimeout).trim_end_matches('s').parse();
        let connect_timeout = seconds.map_or(TIMEOUT, Duration::from_secs);
        // HTTP/1 is the library's default, because large transfers are slower over HTTP/2.
        let client =
            self.0.build_with(|client| client.https_only(!allows_http).connect_timeout(connect_timeout).http1_only());
        client
            .map(HttpClient::new)
            .map_err(|error| object_store::Error::Generic { store: "HTTP", source: error.into() })
    }
}

pub fn request(method: Method, url: &str, headers: &[(&str, String)], body: Bytes) -> Result<HttpRequest> {
    let request = http::Request::builder().method(method).uri(url);
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, value));
    request.body(body.into()).map_err(StorageError::failed)
}

/// A successful answer.
pub struct Answer {
    headers: HeaderMap,
    pub body: Vec<u8>,
}

impl Answer {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    pub fn xml<T: serde::de::DeserializeOwned>(&self) -> Result<T> {
        quick_xml::de::from_reader(self.body.as_slice()).map_err(StorageError::failed)
    }

    /// The storage's time; this machine's where it tells none.
    pub fn date(&self) -> Time {
        let date = self.header("date").and_then(|date| chrono::DateTime::parse_from_rfc2822(date).ok());
        date.map_or_else(now, time_of)
    }

    pub fn check_clock(&self) -> Result<()> {
        let ahead_seconds = self.date().unix_seconds().cast_signed() - now().unix_seconds().cast_signed();
        if ahead_seconds.abs() > CLOCK_OFF_SECONDS_MAX { Err(StorageError::Clock { ahead_seconds }) } else { Ok(()) }
    }
}

/// Sends a signed request. A write whose outcome is unknown is not repeated: on a server that ignores conditions it would make a second version.
pub async fn send(client: &HttpClient, request: HttpRequest) -> Result<Answer> {
    let mut backoff = BACKOFF;
    for _ in 0..RETRIES {
        match once(client, request.clone()).await {
            Err(StorageError::Refused { status: 429 | 503, .. }) => {}
            Err(StorageError::Refused { status: 500.., .. } | StorageError::Failed(_))
                if request.method().is_safe() => {}
            answered => return answered,
        }
        tokio::time::sleep(backoff.pause()).await;
    }
    once(client, request).await
}

async fn once(client: &HttpClient, request: HttpRequest) -> Result<Answer> {
    #[derive(serde::Deserialize)]
    struct Error {
        #[serde(rename = "Code")]
        code: String,
    }
    let (head, body) = client.execute(request).await.map_err(StorageError::failed)?.into_parts();
    let (mut answer, mut body) = (Answer { headers: head.headers, body: Vec::new() }, body.bytes_stream());
    while let Some(bytes) = body.try_next().await.map_err(StorageError::failed)? {
        answer.body.extend_from_slice(&bytes);
        if answer.body.len() > ANSWER_BYTES_MAX {
            return Err(StorageError::Failed(format!("a response is longer than {ANSWER_BYTES_MAX} bytes")));
        }
    }
    if head.status.is_success() {
        return Ok(answer);
    }
    // A signature of another time is refused like a wrong one.
    if head.status == http::StatusCode::FORBIDDEN {
        answer.check_clock()?;
    }
    let code =
        answer.xml::<Error>().ok().map(|error| error.code).filter(|code| code.len() < 80 && crate::is_plain(code));
    let code = code.unwrap_or_else(|| head.status.canonical_reason().unwrap_or_default().to_owned());
    Err(StorageError::Refused { status: head.status.as_u16(), code })
}

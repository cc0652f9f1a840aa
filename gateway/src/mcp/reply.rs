//! An MCP server's response: decoded, and without the gateway's secrets.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use assent_mcp::{Kind, Message, without_nan};
use assent_sdk::json;
use futures::StreamExt;
use futures::stream::BoxStream;
use hyper::header::{self, HeaderMap, HeaderValue};
use reqwest::{Response, StatusCode};
use serde::Deserialize;

use super::events::{Event, Events};
use crate::error::Failure;
use crate::large::Ticket;
use crate::oauth::requester::Requester;
use crate::run::content;
use crate::secrets::{REPLACEMENT, Secrets};
use crate::web::body::Body;

/// Longest message in either direction; it may contain images.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;
/// The error for a server that is configured with the wrong transport.
pub const LEGACY_SERVER: &str = "the server speaks the HTTP+SSE transport of 2024-11-05; set transport = 'sse' for it in the gateway's configuration";

/// A message without secrets, and its place in the queue of large messages.
pub type Received = (String, Option<Ticket>);
/// The messages of a stream that a bridge serves.
pub type Messages = BoxStream<'static, Result<Received, Failure>>;

/// A response. Dropping it closes its stream.
pub struct Reply {
    /// The status.
    pub status: StatusCode,
    /// The headers that the client gets.
    pub headers: HeaderMap,
    /// Whether a stream that begins like one of HTTP+SSE is an error. No response would ever arrive on it.
    pub rejects_endpoint: bool,
    /// Whether the status proves that the request had no effect.
    pub has_no_effect: bool,
    source: Source,
    reader: Requester,
    /// An event that waits for the records of access tokens.
    held: Option<Event>,
}

enum Source {
    Http(Box<HttpBody>),
    Whole(Received),
    /// The mutex is never locked; it only makes the reply `Sync`.
    Bridged(Mutex<Messages>, Option<Ticket>),
}

struct HttpBody {
    content_type: String,
    body: Body,
    events: Events,
    ready: VecDeque<Event>,
    secrets: Secrets,
    /// Held until the caller comes back for the next message, or drops the reply.
    ticket: Ticket,
}

impl Reply {
    /// Wraps a response.
    pub fn new(response: Response, secrets: Secrets, ticket: Ticket) -> Result<Reply, Failure> {
        let text = |value: &HeaderValue| secrets.scrub_text(&String::from_utf8_lossy(value.as_bytes())).into_owned();
        let content_type =
            response.headers().get(header::CONTENT_TYPE).map(text).unwrap_or_default().to_ascii_lowercase();
        let passed = response
            .headers()
            .iter()
            .filter(|(name, _)| name.as_str().starts_with("mcp-") || *name == header::RETRY_AFTER);
        let mut headers: HeaderMap =
            passed.filter_map(|(name, value)| Some((name.clone(), text(value).parse().ok()?))).collect();
        // The body is passed on as UTF-8, whatever its charset was.
        let media_type = content_type.split(';').next().filter(|media_type| !media_type.is_empty());
        headers.extend(
            media_type
                .and_then(|media_type| Some((header::CONTENT_TYPE, media_type.trim().parse::<HeaderValue>().ok()?))),
        );
        let (status, body) = (response.status(), Body::new(response));
        if let Some(coding) = body.unknown_coding() {
            return Err(Failure::unknown(format!(
                "the response has the content encoding {coding}, which cannot be decoded"
            )));
        }
        let body = HttpBody { content_type, body, events: Events::default(), ready: VecDeque::new(), secrets, ticket };
        Ok(Reply::of(status, headers, Source::Http(Box::new(body))))
    }

    /// A bridge's response with a JSON body, which may be empty and has no secrets.
    pub fn local(status: StatusCode, body: Received) -> Reply {
        let media_type = (!body.0.is_empty()).then_some("application/json");
        Reply::bridged(status, media_type, Source::Whole(body))
    }

    /// A bridge's stream.
    pub fn stream(messages: Messages) -> Reply {
        Reply::bridged(StatusCode::OK, Some("text/event-stream"), Source::Bridged(Mutex::new(messages), None))
    }

    fn bridged(status: StatusCode, media_type: Option<&'static str>, source: Source) -> Reply {
        let headers = media_type.map(|media_type| (header::CONTENT_TYPE, HeaderValue::from_static(media_type)));
        Reply::of(status, headers.into_iter().collect(), source)
    }

    fn of(status: StatusCode, headers: HeaderMap, source: Source) -> Reply {
        Reply {
            status,
            headers,
            rejects_endpoint: false,
            has_no_effect: false,
            source,
            reader: Requester::default(),
            held: None,
        }
    }

    /// The same reply, which also lacks the access tokens of other replicas. `sent` are the request's headers.
    pub async fn read_by(mut self, reader: Requester, sent: &HeaderMap) -> Result<Reply, Failure> {
        let is_new = |(name, value)| name != header::CONTENT_TYPE && sent.get(name) != Some(value);
        if self.headers.iter().any(is_new) {
            reader.learn_tokens().await.map_err(Failure::unknown)?;
            for value in self.headers.values_mut() {
                let text = reader.rescrubbed(String::from_utf8_lossy(value.as_bytes()).into_owned());
                *value = text.parse().unwrap_or(HeaderValue::from_static(REPLACEMENT));
            }
        }
        Ok(Reply { reader, ..self })
    }

    /// Reads the records of access tokens, unless there is no text in which one could be.
    async fn learn_tokens(reader: &Requester, text: &str) -> Result<(), Failure> {
        if text.is_empty() { Ok(()) } else { Box::pin(reader.learn_tokens()).await.map_err(Failure::unknown) }
    }

    fn has_type(&self, media_type: &str) -> bool {
        self.headers.get(header::CONTENT_TYPE).is_some_and(|own| own.as_bytes().starts_with(media_type.as_bytes()))
    }

    /// Fails if the server has rejected the gateway's credentials. Only an operator can fix that, so it is also logged.
    pub fn check_credentials(&self, server: &str) -> Result<(), Failure> {
        if ![StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&self.status) {
            return Ok(());
        }
        tracing::warn!(server, status = self.status.as_u16(), "the server rejected the gateway's credentials");
        Err(self.failure(format!("{server} rejected the gateway's credentials ({})", self.status)))
    }

    /// The failure of a request that got this status.
    pub fn failure(&self, message: String) -> Failure {
        Failure::of_status(self.has_no_effect, !self.may_have_run(), message)
    }

    /// Whether the request may have had an effect. A transport refuses with the listed statuses before it calls a tool; a 400 or 422 can carry a
    /// tool's own error.
    fn may_have_run(&self) -> bool {
        !self.has_no_effect && !matches!(self.status.as_u16(), 401 | 403..=406 | 413 | 415 | 429)
    }

    /// Whether the server's transport refused the request before it called a tool. A result, or a stream that may hold one, outranks the status.
    pub fn is_refusal(&self, body: &str) -> bool {
        #[derive(Deserialize)]
        struct Error {
            code: i64,
        }
        match Message::read(body).map(|message| message.kind) {
            Ok(Kind::Answer { result: Some(_), .. }) => false,
            // Some servers refuse an unknown session like this, and not with a 404.
            Ok(Kind::Answer { id: None, error: Some(error), .. })
                if self.status == StatusCode::BAD_REQUEST && !self.has_no_effect =>
            {
                serde_json::from_str(error).is_ok_and(|error: Error| matches!(error.code, -32000 | -32001 | -32600))
            }
            // A truncated or malformed result does not parse.
            _ => !self.may_have_run() && !self.has_type("text/event-stream") && !body.contains(r#""result""#),
        }
    }

    /// Whether it is a stream of messages.
    pub fn is_stream(&self) -> bool {
        self.status.is_success() && self.has_type("text/event-stream")
    }

    /// Whether its body is JSON.
    pub fn is_json(&self) -> bool {
        self.has_type("application/json")
    }

    /// The next event of a stream; `None` at its end. It is cancel safe.
    pub async fn next(&mut self) -> Result<Option<Event>, Failure> {
        if self.held.is_none() {
            self.held = self.receive().await?;
        }
        Reply::learn_tokens(&self.reader, self.held.as_ref().map_or("", |event| &event.data)).await?;
        Ok(self.held.take().map(|event| Event { data: self.reader.rescrubbed(event.data), ..event }))
    }

    async fn receive(&mut self) -> Result<Option<Event>, Failure> {
        match &mut self.source {
            Source::Http(body) => {
                let Some(event) = body.next().await? else { return Ok(None) };
                if self.rejects_endpoint && event.is_endpoint {
                    tracing::warn!("an MCP request failed: {LEGACY_SERVER}");
                    return Err(Failure::presumed(LEGACY_SERVER));
                }
                self.rejects_endpoint &= event.data.is_empty();
                Ok(Some(Event { data: cleaned(&body.secrets, &event.data), ..event }))
            }
            Source::Bridged(messages, held) => {
                *held = None;
                let next = messages.get_mut().unwrap_or_else(PoisonError::into_inner).next().await;
                let Some((data, ticket)) = next.transpose()? else { return Ok(None) };
                *held = ticket;
                Ok(Some(Event { data, ..Event::default() }))
            }
            Source::Whole(_) => Ok(None),
        }
    }

    /// The URL with which a stream of HTTP+SSE begins. It may contain secrets.
    pub async fn endpoint(&mut self) -> Option<String> {
        let Source::Http(body) = &mut self.source else { return None };
        loop {
            let event = body.next().await.ok()??;
            if !event.data.is_empty() {
                return event.is_endpoint.then_some(event.data);
            }
        }
    }

    /// The last event's place in the queue of large messages, for a caller that passes the event on.
    pub fn take_ticket(&mut self) -> Option<Ticket> {
        if let Source::Http(body) = &mut self.source { Some(body.ticket.take()) } else { None }
    }

    /// The whole body of a response that is no stream.
    pub async fn whole(&mut self) -> Result<String, Failure> {
        let text = match &mut self.source {
            Source::Http(body) => body.whole().await?,
            Source::Whole((text, _)) => std::mem::take(text),
            Source::Bridged(..) => return Err(Failure::unknown("the response is a stream")),
        };
        Reply::learn_tokens(&self.reader, &text).await?;
        Ok(self.reader.rescrubbed(text))
    }
}

impl HttpBody {
    /// The next event, with any secrets in it.
    async fn next(&mut self) -> Result<Option<Event>, Failure> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return match event {
                    event if event.is_malformed => Err(Failure::unknown("the response is not UTF-8")),
                    event if event.data.len() > MESSAGE_BYTES_MAX => Err(too_long()),
                    event => Ok(Some(event)),
                };
            }
            if self.events.waiting() > MESSAGE_BYTES_MAX {
                return Err(too_long());
            }
            self.ticket.resize(self.events.waiting()).await;
            let Some(bytes) = self.body.next().await.map_err(Failure::unknown)? else { return Ok(None) };
            self.ready.extend(self.events.push(&bytes));
        }
    }

    async fn whole(&mut self) -> Result<String, Failure> {
        let mut bytes = Vec::new();
        while let Some(more) = self.body.next().await.map_err(Failure::unknown)? {
            if bytes.len() + more.len() > MESSAGE_BYTES_MAX {
                return Err(too_long());
            }
            self.ticket.resize(bytes.len() + more.len()).await;
            bytes.extend_from_slice(&more);
        }
        let text = content::decode(&bytes, content::charset(&self.content_type));
        let text = text.ok_or_else(|| Failure::unknown("the response is not valid text in its charset"))?;
        Ok(cleaned(&self.secrets, &text))
    }
}

/// A server's text without secrets, and with Python's `NaN` as the `null` that clients read.
pub fn cleaned(secrets: &Secrets, text: &str) -> String {
    let text = text.trim_start_matches('\u{feff}').trim();
    let repaired = (!json::is_valid(text)).then(|| String::from_utf8(without_nan(text.as_bytes())).ok()).flatten();
    secrets.scrub(repaired.as_deref().filter(|repaired| json::is_valid(repaired)).unwrap_or(text))
}

/// The failure of a message that is too long.
pub fn too_long() -> Failure {
    Failure::unknown(format!("a message is longer than the limit of {MESSAGE_BYTES_MAX} bytes"))
}

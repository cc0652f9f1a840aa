//! An MCP server's HTTP response: decoded, and without the gateway's secrets.

use std::collections::VecDeque;

use assent_mcp::without_nan;
use assent_sdk::json;
use hyper::header::{self, HeaderMap, HeaderValue};
use reqwest::{Response, StatusCode};

use super::events::{Event, Events};
use crate::error::Failure;
use crate::large::Ticket;
use crate::run::content;
use crate::secrets::Secrets;
use crate::web::body::Body;

/// Longest message in either direction; it may contain images.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;

/// A response. Dropping it closes its stream.
pub struct Reply {
    /// The status.
    pub status: StatusCode,
    /// The headers that the client gets.
    pub headers: HeaderMap,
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
        Ok(Reply {
            status,
            headers,
            content_type,
            body,
            events: Events::default(),
            ready: VecDeque::new(),
            secrets,
            ticket,
        })
    }

    /// Fails if the server has rejected the gateway's credentials. Only an operator can fix that, so it is also logged.
    pub fn check_credentials(&self, server: &str) -> Result<(), Failure> {
        if ![StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&self.status) {
            return Ok(());
        }
        tracing::warn!(server, status = self.status.as_u16(), "the server rejected the gateway's credentials");
        Err(format!("{server} rejected the gateway's credentials ({})", self.status).into())
    }

    /// Whether it is a stream of messages.
    pub fn is_stream(&self) -> bool {
        self.status.is_success() && self.content_type.starts_with("text/event-stream")
    }

    /// The next event of a stream; `None` at its end. It is cancel safe.
    pub async fn next(&mut self) -> Result<Option<Event>, Failure> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return match event {
                    event if event.is_malformed => Err(Failure::unknown("the response is not UTF-8")),
                    event if event.data.len() > MESSAGE_BYTES_MAX => Err(too_long()),
                    event => Ok(Some(Event { data: self.cleaned(&event.data), ..event })),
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

    /// The whole body of a response that is no stream.
    pub async fn whole(&mut self) -> Result<String, Failure> {
        let mut bytes = Vec::new();
        while let Some(more) = self.body.next().await.map_err(Failure::unknown)? {
            if bytes.len() + more.len() > MESSAGE_BYTES_MAX {
                return Err(too_long());
            }
            self.ticket.resize(bytes.len() + more.len()).await;
            bytes.extend_from_slice(&more);
        }
        let text = content::decode(&bytes, content::charset(&self.content_type));
        Ok(self.cleaned(&text.ok_or_else(|| Failure::unknown("the response is not valid text in its charset"))?))
    }

    /// The text without secrets, and with Python's `NaN` as the `null` that clients read.
    fn cleaned(&self, text: &str) -> String {
        let text = text.trim_start_matches('\u{feff}').trim();
        let repaired = (!json::is_valid(text)).then(|| String::from_utf8(without_nan(text.as_bytes())).ok()).flatten();
        self.secrets.scrub(repaired.as_deref().filter(|repaired| json::is_valid(repaired)).unwrap_or(text))
    }
}

fn too_long() -> Failure {
    Failure::unknown(format!("a message is longer than the limit of {MESSAGE_BYTES_MAX} bytes"))
}

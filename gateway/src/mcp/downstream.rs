//! The way back to an MCP client: one response, which may become a stream of events.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use tokio::sync::{mpsc, oneshot};

use super::events::written;
use crate::answer::json_response;
use crate::config::Config;

/// Events that wait for a slow client. Each may be as long as a message.
const EVENTS_AHEAD: usize = 2;
/// How long an event waits for a client that does not read.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);
/// A comment, which clients ignore.
const KEEP_ALIVE: &str = ":\n\n";
/// Longest interval between two of them.
const KEEP_ALIVE_MAX: Duration = Duration::from_secs(15);

/// The silence after which a stream needs a keep-alive comment.
pub fn keep_alive_interval(config: &Config) -> Duration {
    KEEP_ALIVE_MAX.min(Duration::from_secs(config.idle_seconds) / 3)
}

/// The state of the response.
pub enum Downstream {
    /// Nothing was sent yet.
    Waiting(oneshot::Sender<Response>),
    /// The headers of a stream were sent.
    Streaming(mpsc::Sender<String>),
    /// The response is complete, or the client has left.
    Closed,
}

impl Downstream {
    /// Sends the whole response.
    pub fn respond(&mut self, response: Response) {
        if let Downstream::Waiting(client) = std::mem::replace(self, Downstream::Closed) {
            // It fails when the client has left.
            let _ = client.send(response);
        }
    }

    /// Starts a stream.
    pub fn stream(&mut self, status: StatusCode, headers: HeaderMap) {
        let (sender, receiver) = mpsc::channel(EVENTS_AHEAD);
        let events = futures::stream::unfold(receiver, |mut receiver| async move {
            receiver.recv().await.map(|event: String| (Ok::<_, Infallible>(event), receiver))
        });
        self.respond((status, headers, Body::from_stream(events)).into_response());
        *self = Downstream::Streaming(sender);
    }

    /// Sends a message: as an event of the stream, or else as the whole response.
    pub async fn send(&mut self, message: String) {
        match self {
            Downstream::Streaming(client) => {
                if client.send_timeout(written(&message), SEND_TIMEOUT).await.is_err() {
                    *self = Downstream::Closed;
                }
            }
            _ => self.respond(json_response(StatusCode::OK, message)),
        }
    }

    /// Shows proxies and the listener that a silent stream is in use, and finds a client that has vanished.
    pub fn keep_alive(&self) {
        if let Downstream::Streaming(client) = self {
            // It fails when events are waiting anyway.
            let _ = client.try_send(KEEP_ALIVE.to_owned());
        }
    }

    /// Completes when the client has left.
    pub async fn left(&mut self) {
        match self {
            Downstream::Waiting(client) => client.closed().await,
            Downstream::Streaming(client) => client.closed().await,
            Downstream::Closed => {}
        }
    }
}

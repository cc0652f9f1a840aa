//! One session with a server that sends all its messages on one channel. Each message is assigned to the stream that streamable HTTP would use.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use assent_ledger::hash::{Hash, sha256};
use assent_mcp::{Alias, ClientMessage, Id, Kind, Line, Message, at, refusal, salvaged_id};
use assent_sdk::json;
use bytes::Bytes;
use futures::{FutureExt, StreamExt, future, stream};
use reqwest::StatusCode;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::sse::Endpoint;
use crate::error::Failure;
use crate::large::Ticket;
use crate::mcp::reply::{Messages, Received};
use crate::oauth::requester::Requester;

/// Bytes of the messages that wait for a stream.
const BACKLOG_BYTES_MAX: usize = 256 << 10;
/// How long such a message waits. It must not outlast the redactions of the call that caused it.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a session must be unused before a new one may replace it.
const REPLACEABLE_AFTER: Duration = Duration::from_secs(60);
/// Longest part of a line that is logged, in characters.
const SHOWN_CHARS: usize = 1_000;

/// The reason why a session does not take a message, with its HTTP status.
pub struct Refusal(pub StatusCode, pub String);

/// The way to the server.
pub enum Outgoing {
    /// Its standard input.
    Pipe(mpsc::Sender<Bytes>),
    /// Its endpoint of HTTP+SSE.
    Post(Endpoint),
}

/// A session.
pub struct Session {
    /// The server's name.
    pub server: String,
    /// The subject that opened it.
    pub subject: String,
    /// Cancelled when it ends.
    pub token: CancellationToken,
    idle: Duration,
    outgoing: Outgoing,
    state: Mutex<State>,
}

struct State {
    /// By their ids, which are the gateway's own.
    requests: BTreeMap<Id, Open>,
    /// The stream for messages that belong to no request.
    listener: Option<mpsc::Sender<Received>>,
    backlog: VecDeque<(Instant, String)>,
    /// The only end user that it serves, once that is known; empty for calls without one.
    end_user: Option<String>,
    used: Instant,
    count: u64,
}

/// A request that waits for its response.
struct Open {
    /// Its position among the session's requests.
    number: u64,
    /// A digest, because a token may be as long as a message.
    progress_token: Option<Hash>,
    /// Its run, if the server's own messages may be about it.
    run: Option<String>,
    caller: Requester,
    messages: mpsc::Sender<Received>,
    response: oneshot::Sender<Result<Received, Failure>>,
}

/// Gives a request up when its stream is dropped.
struct Waiting(Arc<Session>, Id);

impl Drop for Waiting {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.used = Instant::now();
        state.requests.remove(&self.1);
    }
}

/// The digest of the progress token at a path of member names.
fn progress_token(message: &str, path: &[&str]) -> Option<Hash> {
    let token = at(at(message, path)?, &["progressToken"])?;
    let token = serde_json::from_str(token).map_or_else(|_| token.to_owned(), |text: String| json::quoted(&text));
    Some(sha256(&[token.as_bytes()]))
}

impl State {
    fn take_backlog(&mut self) -> Vec<Received> {
        let recent = self.backlog.drain(..).filter(|(since, _)| since.elapsed() < BACKLOG_TIMEOUT);
        recent.map(|(_, text)| (text, None)).collect()
    }

    /// The stream for a request or notification of the server.
    fn stream_for(&self, method: &str, text: &str) -> Option<mpsc::Sender<Received>> {
        let listener = self.listener.as_ref().filter(|listener| !listener.is_closed());
        if method == "notifications/progress" {
            let token = progress_token(text, &["params"])?;
            let open = self.requests.values().find(|open| open.progress_token == Some(token));
            return open.map(|open| &open.messages).or(listener).cloned();
        }
        let newest = self.requests.values().filter(|open| open.run.is_some()).max_by_key(|open| open.number);
        let newest = newest.map(|open| &open.messages);
        let is_change = method.ends_with("/list_changed") || method == "notifications/resources/updated";
        if is_change { listener.or(newest) } else { newest.or(listener) }.cloned()
    }

    fn has_several_runs(&self) -> bool {
        self.requests.values().filter_map(|open| open.run.as_ref()).collect::<BTreeSet<_>>().len() > 1
    }
}

impl Session {
    /// A session that has no messages yet.
    pub fn new(server: &str, subject: &str, idle: Duration, outgoing: Outgoing, token: CancellationToken) -> Session {
        let state = Mutex::new(State {
            requests: BTreeMap::new(),
            listener: None,
            backlog: VecDeque::new(),
            end_user: None,
            used: Instant::now(),
            count: 0,
        });
        Session { server: server.to_owned(), subject: subject.to_owned(), token, idle, outgoing, state }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Checks that a request may use the session, and binds the session to its end user.
    pub fn admit(&self, end_user: Option<&str>, message: Option<&ClientMessage>) -> Result<(), Refusal> {
        let refusal = |text: &str| Err(Refusal(StatusCode::BAD_REQUEST, text.to_owned()));
        let mut state = self.state();
        // Clients that name the end user in `_meta` often do so only in calls.
        let end_user = end_user.or(message.is_some_and(|message| message.call.is_some()).then_some(""));
        if end_user.is_some_and(|name| state.end_user.get_or_insert_with(|| name.to_owned()) != name) {
            return refusal("a session of this server serves one end user; open a separate session for each");
        }
        state.used = Instant::now();
        Ok(())
    }

    /// Sends a message.
    pub async fn write(&self, message: Bytes, caller: &Requester) -> Result<(), Failure> {
        match &self.outgoing {
            Outgoing::Pipe(input) => {
                input.send(message).await.map_err(|_| format!("{} no longer reads its input", self.server).into())
            }
            Outgoing::Post(endpoint) => endpoint.post(message, caller, &self.token).await,
        }
    }

    /// Sends a request of a run. The stream has the server's messages for it, and then the response or a failure.
    pub fn request(
        self: &Arc<Self>,
        id: &Id,
        message: ClientMessage,
        run: &str,
        caller: Requester,
    ) -> Result<Messages, Failure> {
        let ((messages, mut received), (response, responded)) = (mpsc::channel(1), oneshot::channel());
        let (id, progress_token) = (id.clone(), progress_token(&message.text, &["params", "_meta"]));
        // The gateway also sends these itself, and then reads only the response.
        let is_plain = message.method.ends_with("/list") || ["initialize", "ping"].contains(&message.method.as_str());
        let mut state = self.state();
        if self.token.is_cancelled() {
            return Err(Failure::not_done("the session has ended"));
        }
        state.count += 1;
        let (number, run) = (state.count, (!is_plain).then(|| run.to_owned()));
        state
            .requests
            .insert(id.clone(), Open { number, progress_token, run, caller: caller.clone(), messages, response });
        let backlog = if is_plain { Vec::new() } else { state.take_backlog() };
        drop(state);
        let (session, waiting) = (self.clone(), Waiting(self.clone(), id.clone()));
        // Concurrently, because a server may send messages before it acknowledges a POST.
        let write = async move {
            let failure = session.write(message.text.into(), &caller).await.err()?;
            if !failure.may_have_run {
                session.state().requests.remove(&id).map(|open| open.response.send(Err(failure)));
                return None;
            }
            Some(Err(failure))
        };
        let response = async move {
            let _waiting = waiting;
            responded.await.unwrap_or_else(|_| Err(Failure::unknown("the session has ended")))
        };
        let messages = stream::iter(backlog).chain(stream::poll_fn(move |context| received.poll_recv(context)));
        let write = write.into_stream().filter_map(future::ready);
        Ok(stream::select(write, messages.map(Ok).chain(response.into_stream())).boxed())
    }

    /// The stream of the messages that belong to no request. It replaces an earlier one, whose client may have vanished.
    pub fn listen(&self) -> Messages {
        let ((sender, mut received), mut state) = (mpsc::channel(1), self.state());
        state.listener = (!self.token.is_cancelled()).then_some(sender);
        let live = stream::poll_fn(move |context| received.poll_recv(context));
        stream::iter(state.take_backlog()).chain(live).map(Ok).boxed()
    }

    /// Takes a line or an event of the server, without secrets. It waits for a slow client, which slows the server down.
    pub async fn receive(&self, text: String, mut ticket: Option<Ticket>) {
        if text.is_empty() {
            return;
        }
        match Line::read(&text) {
            Ok(line) if !line.messages.iter().any(Message::is_log_line) => {
                for message in &line.messages {
                    self.deliver(message, ticket.take()).await;
                }
            }
            Err(error) if salvaged_id(text.as_bytes(), text.as_bytes()).is_some() => {
                self.unreadable(text.as_bytes(), &error.to_string());
            }
            _ => {
                let text: String = text.chars().take(SHOWN_CHARS).collect();
                tracing::info!(server = self.server, text, "output that is no message");
            }
        }
    }

    /// Reports output that cannot be read. If it was meant as a response, its request fails instead of waiting.
    pub fn unreadable(&self, output: &[u8], cause: &str) {
        tracing::warn!(server = self.server, cause, "a message was not forwarded");
        if let Some((id, false)) = salvaged_id(output, output) {
            self.respond(&id, Err(Failure::unknown(format!("the server's response cannot be read: {cause}"))));
        }
    }

    fn respond(&self, id: &Id, response: Result<Received, Failure>) {
        let (id, mut state) = (Alias::number_of(id).map_or_else(|| id.clone(), Id::Number), self.state());
        state.used = Instant::now();
        if let Some(open) = state.requests.remove(&id) {
            let _ = open.response.send(response);
        }
    }

    async fn deliver(&self, message: &Message<'_>, ticket: Option<Ticket>) {
        let mut received = (message.text.to_owned(), ticket);
        let method = match &message.kind {
            Kind::Answer { id: Some(id), .. } => return self.respond(id, Ok(received)),
            Kind::Answer { id: None, .. } => "",
            Kind::Request { id, method, .. } if assent_mcp::reaches_in(method) && self.state().has_several_runs() => {
                let cause = "Calls of several runs are in flight, and it may belong to any of them.";
                tracing::warn!(server = self.server, "`{method}` of the server is not forwarded. {cause}");
                let newest =
                    self.state().requests.values().max_by_key(|open| open.number).map(|open| open.caller.clone());
                let (refusal, caller) = (refusal(id, method, cause), newest.unwrap_or_default());
                // A server that reads no input until its output is read must not block this reader.
                let _ = tokio::time::timeout(BACKLOG_TIMEOUT, self.write(refusal.into(), &caller)).await;
                return;
            }
            Kind::Request { method, .. } | Kind::Notification { method, .. } => method,
        };
        // A stream that closes meanwhile is not chosen again.
        while let Some(stream) = self.stream_or_backlog(method, &received.0) {
            match stream.send(received).await {
                Ok(()) => return,
                Err(unsent) => received = unsent.0,
            }
            tokio::task::yield_now().await;
        }
    }

    /// The stream for a message. Without one the message waits, because servers start to send before a client has opened its stream.
    fn stream_or_backlog(&self, method: &str, text: &str) -> Option<mpsc::Sender<Received>> {
        let mut state = self.state();
        let stream = state.stream_for(method, text);
        if stream.is_none() && method != "notifications/progress" {
            state.backlog.retain(|(since, _)| since.elapsed() < BACKLOG_TIMEOUT);
            let bytes: usize = state.backlog.iter().map(|(_, text)| text.len()).sum();
            if bytes + text.len() <= BACKLOG_BYTES_MAX {
                state.backlog.push_back((Instant::now(), text.to_owned()));
            }
        }
        stream
    }

    /// The time of its last use, if its client seems to have left without ending it.
    pub fn unused_since(&self) -> Option<Instant> {
        let state = self.state();
        let has_left =
            state.listener.as_ref().map_or(state.used.elapsed() >= REPLACEABLE_AFTER, mpsc::Sender::is_closed);
        (has_left && state.requests.is_empty()).then_some(state.used)
    }

    /// Completes when the session has ended, and ends it when it is idle for too long.
    pub async fn ended(&self) {
        let idle_at = || {
            let state = self.state();
            (if state.requests.is_empty() { state.used } else { Instant::now() }) + self.idle
        };
        while self.token.run_until_cancelled(sleep_until(idle_at())).await.is_some() {
            if idle_at() <= Instant::now() {
                self.end("the session was idle");
            }
        }
        self.end("the session has ended");
    }

    /// Ends the session because of a fault, unless it has ended already.
    pub fn fail(&self, cause: &str) {
        if !self.token.is_cancelled() {
            tracing::warn!(server = self.server, subject = self.subject, cause, "a session was lost");
        }
        self.end(cause);
    }

    /// Ends the session. The outcome of its open requests is unknown.
    pub fn end(&self, cause: &str) {
        let mut state = self.state();
        self.token.cancel();
        state.listener = None;
        for open in std::mem::take(&mut state.requests).into_values() {
            let _ = open.response.send(Err(Failure::unknown(cause)));
        }
    }
}

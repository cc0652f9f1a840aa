//! Makes a stdio or HTTP+SSE server look like one of streamable HTTP: each `initialize` gets a new process or stream, and a session id.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use assent_ledger::hash::sha256;
use assent_mcp::{ClientMessage, Id, Kind, Mediator, Message, protocol_error, text_of};
use assent_sdk::Client;
use bytes::Bytes;
use futures::{FutureExt, StreamExt, stream};
use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, StatusCode};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::process::Launcher;
use super::remote::Remote;
use super::session::{Outgoing, Refusal, Session};
use super::sse::{self, Endpoint};
use crate::config::Config;
use crate::config::mcp::{McpSettings, SESSIONS};
use crate::error::{Failure, GatewayError};
use crate::mcp::headers::SESSION;
use crate::mcp::reply::{Messages, Reply};
use crate::oauth::requester::Requester;
use crate::setup::Setup;

/// The default of `idle_seconds`.
const IDLE_SECONDS: u64 = 1_800;
/// How long a server may take to respond to `initialize`. Clients wait for a minute.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a request may be silent before its response becomes a stream, on which the client gets keep-alives.
const STREAM_AFTER: Duration = Duration::from_secs(25);
/// The JSON-RPC error of a refusal. A client of 2026-07-28 falls back to `initialize` after it.
pub const INVALID_REQUEST: i32 = -32600;
/// The header of an `initialize` whose session serves only one request.
pub const TEMPORARY: (HeaderName, HeaderValue) =
    (HeaderName::from_static("assent-temporary"), HeaderValue::from_static("1"));

/// The server behind a bridge.
pub enum Target {
    /// A program that speaks on its standard input and output.
    Program(Launcher),
    /// A server of HTTP+SSE.
    Sse(Arc<Remote>),
}

/// The sessions of one server on this replica.
pub struct Bridge {
    name: String,
    target: Target,
    /// The start of every session id, by which a replica recognizes its own.
    replica: String,
    most: u32,
    most_per_subject: u32,
    idle: Duration,
    start_timeout: Duration,
    sessions: Mutex<BTreeMap<String, Place>>,
    /// One for each process or stream, including those that are still ending.
    connections: Arc<Semaphore>,
    closed: CancellationToken,
}

/// A session's place in the limits. It is free again when its token is cancelled.
struct Place {
    subject: String,
    is_temporary: bool,
    token: CancellationToken,
    /// Absent during the handshake.
    session: Option<Arc<Session>>,
}

fn random() -> Result<String, String> {
    // Each id has more than 64 random bits.
    let ids: Result<String, _> = [(); 2].iter().map(|()| Client::request_id()).collect();
    Ok(format!("{:.32}", sha256(&[ids.map_err(|error| error.to_string())?.as_bytes()]).to_string()))
}

impl Refusal {
    /// The JSON-RPC error for a request.
    pub fn body(&self, id: Option<&Id>) -> String {
        protocol_error(id, INVALID_REQUEST, &self.1)
    }

    fn reply(&self, id: Option<&Id>) -> Reply {
        let mut reply = Reply::local(self.0, (self.body(id), None));
        reply.has_no_effect = true;
        if self.0 == StatusCode::TOO_MANY_REQUESTS {
            reply.headers.insert(header::RETRY_AFTER, HeaderValue::from_static("5"));
        }
        reply
    }
}

impl Bridge {
    /// A bridge without sessions.
    pub fn new(
        config: &Config,
        setup: &Setup<'_>,
        name: &str,
        settings: &McpSettings,
        target: Target,
    ) -> Result<Bridge, GatewayError> {
        let most = settings.sessions.unwrap_or(SESSIONS);
        let is_alone = config.subject.is_some() || (config.callers.len() == 1 && !config.workload_identity);
        Ok(Bridge {
            name: name.to_owned(),
            target,
            replica: format!("{:.8}", random().map_err(GatewayError)?),
            most,
            most_per_subject: settings.sessions_per_subject.unwrap_or(if is_alone { most } else { most.div_ceil(2) }),
            idle: Duration::from_secs(settings.idle_seconds.unwrap_or(IDLE_SECONDS)),
            // It passes before the request's own timeout, whose message would not name the likely cause.
            start_timeout: START_TIMEOUT.min(setup.time.mul_f32(0.9)),
            sessions: Mutex::default(),
            connections: Arc::new(Semaphore::new(most as usize)),
            closed: CancellationToken::new(),
        })
    }

    /// Checks the program or the address.
    pub fn check(&self) -> Result<(), GatewayError> {
        match &self.target {
            Target::Program(launcher) => launcher.program.check(),
            Target::Sse(remote) => remote.check(),
        }
    }

    /// The server, if it has a URL.
    pub fn remote(&self) -> Option<&Remote> {
        if let Target::Sse(remote) = &self.target { Some(remote) } else { None }
    }

    fn sessions(&self) -> MutexGuard<'_, BTreeMap<String, Place>> {
        let mut sessions = self.sessions.lock().unwrap_or_else(PoisonError::into_inner);
        sessions.retain(|_, place| !place.token.is_cancelled());
        sessions
    }

    /// The session of a request; `None` for one that opens a session.
    pub fn session(
        &self,
        mediator: &Mediator,
        headers: &HeaderMap,
        message: Option<&ClientMessage>,
    ) -> Result<Option<Arc<Session>>, Refusal> {
        let (name, invalid) = (&self.name, |text| Refusal(StatusCode::BAD_REQUEST, text));
        if message.is_some_and(|message| message.method == "initialize" && message.id.is_some()) {
            return Ok(None);
        }
        let id = headers.get(SESSION).ok_or_else(|| {
            invalid(format!("{name} needs a session: send `initialize`, with protocol version 2025-11-25 or older"))
        })?;
        let id = id.to_str().unwrap_or_default();
        if !id.starts_with(&self.replica) {
            let cause = format!(
                "this session of {name} was opened on another replica or before a restart; start a new one. \
                 With several replicas, the load balancer needs session affinity"
            );
            tracing::warn!(server = name, "{cause}");
            return Err(Refusal(StatusCode::NOT_FOUND, cause));
        }
        let session = self.sessions().get(id).and_then(|place| place.session.clone());
        let session = session.filter(|session| session.subject == mediator.scope.subject).ok_or_else(|| {
            Refusal(StatusCode::NOT_FOUND, format!("this session of {name} has ended; start a new one"))
        })?;
        session.admit(end_user(mediator, message).map_err(invalid)?.as_deref(), message)?;
        Ok(Some(session))
    }

    /// Responds to a request of streamable HTTP.
    pub async fn send(
        &self,
        mediator: &Mediator,
        method: &Method,
        headers: &HeaderMap,
        body: Option<Bytes>,
    ) -> Result<Reply, Failure> {
        let read = |body: Bytes| {
            ClientMessage::of(&text_of(&body).and_then(Message::read).map_err(|error| error.to_string())?)
        };
        let message = body.map(read).transpose()?;
        let id = message.as_ref().and_then(|message| message.id.clone());
        let session = match self.session(mediator, headers, message.as_ref()) {
            Ok(session) => session,
            Err(refusal) => return Ok(refusal.reply(id.as_ref())),
        };
        match (session, message, id) {
            (None, Some(message), Some(id)) => {
                self.open(mediator, &id, message, headers.contains_key(TEMPORARY.0)).await
            }
            (Some(session), Some(message), Some(id)) => {
                reply(session.request(&id, message, &mediator.scope.run, Requester::of(mediator))?).await
            }
            (Some(session), Some(message), None) => session
                .write(message.text.into(), &Requester::of(mediator))
                .await
                .map(|()| Reply::local(StatusCode::ACCEPTED, Default::default())),
            (Some(session), None, _) if method == Method::DELETE => {
                session.end("the client ended the session");
                Ok(Reply::local(StatusCode::OK, Default::default()))
            }
            (Some(session), None, _) => Ok(Reply::stream(session.listen())),
            (None, ..) => Err(Failure::not_done("the request has no session")),
        }
    }

    /// Takes a place for a new session. Many clients never end theirs, so at a limit it replaces an unused one: the subject's own, or else
    /// one of a subject that has more. A temporary session never costs another subject its session.
    fn reserve(&self, id: &str, subject: &str, is_temporary: bool) -> Result<CancellationToken, Refusal> {
        let mut sessions = self.sessions();
        // A lasting session waits for the process of another subject's temporary one to end.
        let counted =
            || sessions.values().filter(|place| is_temporary || !place.is_temporary || place.subject == subject);
        let count = |subject: &str| counted().filter(|place| place.subject == subject).count();
        let own = count(subject);
        let reached =
            [(own, self.most_per_subject, "sessions_per_subject"), (counted().count(), self.most, "sessions")];
        if let Some((_, most, setting)) = reached.into_iter().rfind(|(count, most, _)| *count >= *most as usize) {
            let is_replaceable = |other: &str| {
                other == subject
                    || (!is_temporary && own < self.most_per_subject as usize && (own == 0 || own + 1 < count(other)))
            };
            let unused = counted().filter_map(|place| place.session.as_ref());
            let unused =
                unused.filter_map(|session| Some(((session.subject != subject, session.unused_since()?), session)));
            let unused = unused.filter(|(_, session)| is_replaceable(&session.subject));
            let Some((_, oldest)) = unused.min_by_key(|(since, _)| *since) else {
                let cause = format!(
                    "{} has reached its limit, {setting} = {most}; end a session or try again later",
                    self.name
                );
                tracing::warn!(server = self.name, subject, "{cause}");
                return Err(Refusal(StatusCode::TOO_MANY_REQUESTS, cause));
            };
            oldest.end("a new session has replaced this one");
        }
        let token = self.closed.child_token();
        sessions.insert(
            id.to_owned(),
            Place { subject: subject.to_owned(), is_temporary, token: token.clone(), session: None },
        );
        Ok(token)
    }

    /// Opens a session, which lasts only if the server accepts the handshake.
    async fn open(
        &self,
        mediator: &Mediator,
        request: &Id,
        message: ClientMessage,
        is_temporary: bool,
    ) -> Result<Reply, Failure> {
        let (id, subject) = (format!("{}{}", self.replica, random()?), &mediator.scope.subject);
        let token = match self.reserve(&id, subject, is_temporary) {
            Ok(token) => token,
            Err(refusal) => return Ok(refusal.reply(Some(request))),
        };
        let unfinished = token.clone().drop_guard();
        let handshake = async {
            let session = self.connect(subject, &Requester::of(mediator), token).await?;
            session.admit(end_user(mediator, Some(&message))?.as_deref(), None).map_err(|refusal| refusal.1)?;
            let mut messages = session.request(request, message, "", Requester::of(mediator))?;
            while let Some((text, _)) = messages.next().await.transpose()? {
                if let Ok(Kind::Answer { result, .. }) = Message::read(&text).map(|message| message.kind) {
                    return Ok((result.map(|_| session), text));
                }
            }
            Err(Failure::not_done("the session has ended"))
        };
        let handshake = timeout(self.start_timeout, handshake).await.unwrap_or_else(|_| Err(self.silent().into()));
        let (session, response) = handshake.map_err(|failure| {
            tracing::warn!(server = self.name, cause = failure.message, "a session could not be opened");
            Failure::not_done(failure.message)
        })?;
        let mut reply = Reply::local(StatusCode::OK, (response, None));
        if let Some((place, session)) = self.sessions().get_mut(&id).zip(session) {
            place.session = Some(session);
            reply.headers.extend(id.parse().ok().map(|id: HeaderValue| (SESSION, id)));
            unfinished.disarm();
        }
        Ok(reply)
    }

    fn silent(&self) -> String {
        let advice = match self.target {
            Target::Program(_) => "check that its command starts a stdio server",
            Target::Sse(_) => "remove `transport` if it speaks streamable HTTP",
        };
        let seconds = self.start_timeout.as_secs_f32();
        format!("{} did not respond to `initialize` within {seconds:.0} s; {advice}", self.name)
    }

    /// Starts a process or opens a stream, with the task that serves it.
    async fn connect(
        &self,
        subject: &str,
        caller: &Requester,
        token: CancellationToken,
    ) -> Result<Arc<Session>, Failure> {
        let permit = self.connections.clone().acquire_owned().await.map_err(|error| error.to_string())?;
        let new = |outgoing| Arc::new(Session::new(&self.name, subject, self.idle, outgoing, token));
        let (session, serving) = match &self.target {
            Target::Program(launcher) => {
                let (process, input) = launcher.start()?;
                let session = new(Outgoing::Pipe(input));
                (session.clone(), async move { process.serve(&session).await }.boxed())
            }
            Target::Sse(remote) => {
                let (stream, url) = remote.listen(caller).await?;
                let session = new(Outgoing::Post(Endpoint(remote.clone(), url)));
                (session.clone(), async move { sse::serve(stream, &session).await }.boxed())
            }
        };
        tokio::spawn(serving.map(|()| drop(permit)));
        Ok(session)
    }

    /// Ends all sessions, and completes when their processes are gone.
    pub async fn close(&self) {
        self.closed.cancel();
        let _ = self.connections.acquire_many(self.most).await;
    }
}

/// The reply to a request: JSON if the response is its only message, because the official Python client refuses events of more than 1 MiB.
async fn reply(mut messages: Messages) -> Result<Reply, Failure> {
    let Ok(first) = timeout(STREAM_AFTER, messages.next()).await else { return Ok(Reply::stream(messages)) };
    let is_response =
        |text: &str| matches!(Message::read(text).map(|message| message.kind), Ok(Kind::Answer { id: Some(_), .. }));
    Ok(match first.transpose()? {
        Some(response) if is_response(&response.0) => Reply::local(StatusCode::OK, response),
        first => Reply::stream(stream::iter(first.map(Ok)).chain(messages).boxed()),
    })
}

/// The end user that a request's header or its message names.
fn end_user(mediator: &Mediator, message: Option<&ClientMessage>) -> Result<Option<String>, String> {
    let named = mediator.for_message(message.map_or("{}", |message| &message.text));
    Ok(named.map_err(|error| format!("not forwarded: {error}"))?.end_user().map(str::to_owned))
}

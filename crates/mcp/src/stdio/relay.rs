//! What the two directions of a server's traffic share: which requests are open, and what is still being recorded.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use assent_sdk::v1;
use tokio::sync::Notify;
use tokio::sync::mpsc::WeakSender;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::catalog::Catalog;
use super::lines::Sink;
use super::proxy::Proxy;
use super::visibility::Visibility;
use crate::{Alias, Id, Line, Mediator, PendingRequest, text_of};

/// How long what is still to be decided or recorded may take when the server has ended.
pub const RECORD_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a server may live on when its client has gone and nothing runs.
const ORPHAN_TIMEOUT: Duration = Duration::from_secs(10);
/// How much of a line is shown that cannot be read.
const SHOWN_CHARS: usize = 200;

/// A request of the client that has no answer yet. Answers to anything else do not pass: they could stand in for one that is to be recorded.
pub enum Open {
    /// It is being decided, so no response can be meant for it yet. Its alias tells it from a later request with the same id.
    Deciding(i64),
    /// The server has it.
    Sent(PendingRequest, Alias),
}

/// What becomes of one message of a line.
pub enum Part {
    /// It stays as it is.
    Same,
    /// This takes its place.
    Other(String),
    /// It is not passed on.
    Gone,
}

/// One server's traffic. Lines pass as they are, except for request ids; calls wait for their decision, and results until they are recorded.
pub struct Relay {
    pub(super) proxy: Proxy,
    mediator: Mutex<Mediator>,
    pub(super) catalog: Catalog,
    pub(super) to_client: Sink,
    /// Gone when the client is done: its end is then the server's.
    pub(super) to_server: WeakSender<Vec<u8>>,
    pub(super) server_exited: Notify,
    open: Mutex<BTreeMap<Id, Open>>,
    client_ids: Mutex<BTreeMap<i64, Id>>,
    visibility: Mutex<Visibility>,
    /// What is being recorded.
    recording: Mutex<JoinSet<()>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Relay {
    /// The client reads from `to_client`, and the server from `to_server`.
    pub fn new(proxy: Proxy, mediator: Mediator, to_client: Sink, to_server: &Sink) -> Arc<Relay> {
        Arc::new(Relay {
            mediator: Mutex::new(mediator),
            catalog: Catalog::new(proxy.clone()),
            proxy,
            to_client,
            to_server: to_server.downgrade(),
            server_exited: Notify::new(),
            open: Mutex::default(),
            client_ids: Mutex::default(),
            visibility: Mutex::default(),
            recording: Mutex::default(),
        })
    }

    /// The mediator, with the client's name as far as it is known.
    pub(super) fn mediator(&self) -> Mediator {
        lock(&self.mediator).clone()
    }

    /// The mediator for a server's own message. Standard output does not show which call caused it, so it is attributed to the running ones.
    pub(super) fn mediator_of_running_calls(&self) -> Mediator {
        let (mediator, open) = (self.mediator(), self.open());
        let sent = open.values().filter_map(|open| if let Open::Sent(sent, _) = open { Some(sent) } else { None });
        mediator.serving(sent.filter(|sent| sent.is_call()))
    }

    /// Notes the client's name and version.
    pub(super) fn introduce(&self, agent: v1::Agent) {
        lock(&self.mediator).scope.agent = Some(agent);
    }

    /// Sends a message to the client, unless it has gone.
    pub(super) async fn send_to_client(&self, message: &str) {
        let _ = self.to_client.send(format!("{message}\n").into_bytes()).await;
    }

    /// The open requests.
    pub(super) fn open(&self) -> MutexGuard<'_, BTreeMap<Id, Open>> {
        lock(&self.open)
    }

    /// The client's id for each alias of an open request. Lock `open` first.
    pub(super) fn client_ids(&self) -> MutexGuard<'_, BTreeMap<i64, Id>> {
        lock(&self.client_ids)
    }

    /// The client's view of the tools.
    pub(super) fn visibility(&self) -> MutexGuard<'_, Visibility> {
        lock(&self.visibility)
    }

    /// Does something that ends with a record, beside the traffic.
    pub(super) fn record(&self, work: impl Future<Output = ()> + Send + 'static) {
        let mut recording = lock(&self.recording);
        while recording.try_join_next().is_some() {}
        recording.spawn(work);
    }

    /// Records that a request will get no response.
    pub(super) fn lost(&self, pending: PendingRequest, cause: &'static str) {
        let mediator = self.mediator();
        self.record(async move { drop(mediator.on_failure(pending, true, cause).await) });
    }

    /// Comes when the client has gone, nothing runs any more, and the server does not end by itself.
    pub async fn orphaned(&self, client_is_done: impl Future) {
        client_is_done.await;
        loop {
            sleep(ORPHAN_TIMEOUT).await;
            let runs = |open: &Open| {
                matches!(open, Open::Deciding(_)) || matches!(open, Open::Sent(sent, _) if sent.is_call())
            };
            if !self.open().values().any(runs) {
                return;
            }
        }
    }

    /// Records what the server's end has left open, and waits for everything that is being recorded.
    pub async fn close(self: &Arc<Self>) {
        for open in std::mem::take(&mut *self.open()).into_values() {
            if let Open::Sent(pending, _) = open {
                self.lost(pending, "the server exited before its response");
            }
        }
        let mediator = self.mediator();
        self.record(async move { mediator.close().await });
        let recording = std::mem::take(&mut *lock(&self.recording));
        if timeout(RECORD_TIMEOUT, recording.join_all()).await.is_err() {
            self.proxy.warn(
                "not every outcome could be recorded in time; `assent intents list --status redeemed` lists the calls",
            );
        }
    }
}

/// The beginning of a line, for people.
pub fn shown(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(line.trim_ascii());
    text.chars().take(SHOWN_CHARS).collect()
}

/// The line that is left; nothing when all of it is gone.
pub fn assembled(line: Vec<u8>, parts: &[Part]) -> Option<Vec<u8>> {
    if parts.iter().all(|part| matches!(part, Part::Same)) {
        return Some(line);
    }
    let read = text_of(&line).and_then(Line::read).ok()?;
    let left = read.messages.iter().zip(parts).filter_map(|(message, part)| match part {
        Part::Same => Some(message.text),
        Part::Other(text) => Some(text.as_str()),
        Part::Gone => None,
    });
    let left: Vec<&str> = left.collect();
    let text = if read.is_batch { format!("[{}]\n", left.join(",")) } else { format!("{}\n", left.concat()) };
    (!left.is_empty()).then(|| text.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_its_bytes_unless_a_part_of_it_goes() {
        let line = b" [ {\"id\":1, \"method\":\"a\"} ,{\"method\":\"b\"}]\r\n".to_vec();
        let left = |parts: &[Part]| assembled(line.clone(), parts).map(|left| String::from_utf8(left).unwrap());
        assert_eq!(left(&[Part::Same, Part::Same]).unwrap().as_bytes(), line);
        assert_eq!(left(&[Part::Same, Part::Gone]).unwrap(), "[{\"id\":1, \"method\":\"a\"}]\n");
        assert_eq!(left(&[Part::Other("{}".to_owned()), Part::Gone]).unwrap(), "[{}]\n");
        assert_eq!(left(&[Part::Gone, Part::Gone]), None);
        assert_eq!(assembled(b"{\"method\":\"a\"}".to_vec(), &[Part::Other("{}".to_owned())]).unwrap(), b"{}\n");
        assert_eq!(assembled(b"no json".to_vec(), &[Part::Gone]), None);
    }

    #[test]
    fn of_what_cannot_be_read_the_beginning_is_shown() {
        assert_eq!(shown(b" \xffx\r\n"), "\u{fffd}x");
        assert_eq!(shown(&[b'a'; 9000]).len(), SHOWN_CHARS);
    }
}

//! Carries a client's cancellation to its request. It reaches another replica through a run whose name both derive from the session and the id.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_mcp::{Alias, Id, Mediator};
use assent_sdk::{Client, ClientError, v1};
use axum::http::HeaderValue;
use serde_json::json;
use tokio_util::sync::CancellationToken;

/// How long a request runs before the ledger is first read for it.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The pause between later reads.
const PAUSE: Duration = Duration::from_secs(2);
/// How often a session can cancel one id through the ledger. A run is opened only once, so each time has its own.
const REPEATS_MAX: usize = 100;

/// The start of a request's run names, and its alias. A client may give several requests the same id.
type Key = (String, i64);

/// The requests of one server that this replica can cancel. Clones share them.
#[derive(Clone)]
pub struct Cancellations {
    open: Arc<Mutex<BTreeMap<Key, CancellationToken>>>,
    /// Whether other replicas serve the same sessions.
    is_shared: bool,
}

/// Keeps a request cancellable until it is dropped.
pub struct Registration(Cancellations, Key);

impl Drop for Registration {
    fn drop(&mut self) {
        // This also ends the reads of the ledger.
        self.0.open().remove(&self.1).inspect(CancellationToken::cancel);
    }
}

/// A digest, because a session id may be a secret.
fn run_of(mediator: &Mediator, session: &HeaderValue, id: &Id) -> String {
    let request = json!(["assent mcp cancel", mediator.scope.environment, mediator.scope.subject, id.json()]);
    format!("mcp-cancel-{:.32}", sha256(&[request.to_string().as_bytes(), session.as_bytes()]).to_string())
}

impl Cancellations {
    /// Without `is_shared`, the ledger is not used.
    pub fn new(is_shared: bool) -> Cancellations {
        Cancellations { open: Arc::default(), is_shared }
    }

    fn open(&self) -> MutexGuard<'_, BTreeMap<Key, CancellationToken>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Cancels the token when the client cancels the request. `session` is the server's id.
    pub fn register(
        &self,
        mediator: &Mediator,
        session: &HeaderValue,
        alias: &Alias,
        token: &CancellationToken,
    ) -> Registration {
        let key = (run_of(mediator, session, alias.client_id()), alias.number());
        self.open().insert(key.clone(), token.clone());
        if self.is_shared {
            let (recorded, token) = (recorded(mediator, key.0.clone()), token.clone());
            tokio::spawn(async move { token.run_until_cancelled(recorded).await.inspect(|()| token.cancel()) });
        }
        Registration(self.clone(), key)
    }

    /// Cancels a request of this replica, or else records the cancellation for the others.
    pub async fn cancel(&self, mediator: &Mediator, session: &HeaderValue, id: &Id) {
        let run_id = run_of(mediator, session, id);
        let keys = (run_id.clone(), i64::MIN)..=(run_id.clone(), i64::MAX);
        let own: Vec<_> = self.open().range(keys).map(|(_, token)| token.clone()).collect();
        let is_elsewhere = self.is_shared && own.iter().all(CancellationToken::is_cancelled);
        own.iter().for_each(CancellationToken::cancel);
        if is_elsewhere && let Err(error) = record(mediator, &run_id, id).await {
            tracing::warn!(%error, "could not record a cancellation; if another replica still has the request, it goes on");
        }
    }
}

/// Records a cancellation in the first unused run.
async fn record(mediator: &Mediator, run: &str, id: &Id) -> Result<u64, ClientError> {
    let mut repeat = 0;
    loop {
        let step = v1::RecordStepRequest {
            run_id: format!("{run}-{repeat}"),
            subject: mediator.scope.subject.clone(),
            kind: v1::StepKind::Retrieval.into(),
            content: json!({"cancelled": id.json()}).to_string().into(),
            ..v1::RecordStepRequest::default()
        };
        repeat += 1;
        match mediator.guard.record_as_run(step).await {
            Err(ClientError::Refused { code, .. }) if code == "RUN_EXISTS" && repeat < REPEATS_MAX => {}
            recorded => return recorded,
        }
    }
}

/// Completes when one of the runs has a new entry. A client that reuses an id must not meet its earlier cancellation.
fn recorded(mediator: &Mediator, run: String) -> impl Future<Output = ()> + use<> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
    let (started, guard) = (Time(u64::try_from(now).unwrap_or_default()), mediator.guard.clone());
    async move {
        let send = |client: Client, query, deadline| async move { client.newest_entries_page(query, deadline).await };
        let mut repeat = 0;
        tokio::time::sleep(FIRST_PAUSE).await;
        loop {
            let query = v1::NewestEntriesRequest { run_id: format!("{run}-{repeat}"), limit: 1, ..Default::default() };
            let newest = guard.request(&query, send).await.unwrap_or_default().entries.pop();
            match newest.and_then(|record| Some(EntryView::parse(&record.leaf).ok()?.time)) {
                Some(time) if time >= started => return,
                Some(_) => repeat += 1,
                None => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}

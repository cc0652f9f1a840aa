//! A noisy tenant beside the one under test. It sends bursts and erases payloads while the operator changes its quota.
//!
//! Afterwards every node must agree with what it was told: no refused call is recorded, erased payloads are gone, and all others are readable.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use assent_chaos_tests::support::dice::Dice;
use assent_chaos_tests::support::raw_client::with_token;
use assent_chaos_tests::support::real_cluster::token_of;
use assent_ledger::entry::Entry;
use assent_ledger::hash::Hash;
use assent_ledger::receipt::Receipt;
use assent_sdk::v1;
use futures::future::join_all;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};
use v1::control_client::ControlClient;
use v1::ledger_client::LedgerClient;
use v1::state_client::StateClient;

use super::clients::{new_call, new_id};
use super::schedule::below;
use super::testbed::Operator;
use super::{PATIENCE, Totals, eventually};

pub const NEIGHBOUR: &str = "noisy";
/// The names of its credentials.
pub const AGENT: &str = "noisy-agent";
pub const ADMIN: &str = "noisy-admin";

const BURST: usize = 8;
const BURST_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(3);
/// The operator alternates between these limits of `requests_per_second`.
const LIMITS: [Option<u64>; 2] = [Some(2), None];

/// A call's entry and its arguments.
#[derive(Debug, Clone, Copy)]
struct Payload {
    seq: u64,
    commitment: Hash,
}

/// What the tenant and the operator were told. A payload whose erasure had an unknown outcome is in neither list.
#[derive(Default)]
struct Responses {
    kept: Vec<Payload>,
    erased: Vec<Payload>,
    /// Request ids that a quota refused.
    refused: BTreeSet<String>,
    quota_changes: usize,
    erasures_refused: usize,
}

#[derive(Clone)]
struct Actor {
    channels: Vec<Channel>,
    operator: Operator,
    responses: Arc<Mutex<Responses>>,
}

/// The running tenant.
pub struct Neighbour {
    actor: Actor,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Neighbour {
    pub fn start(channels: Vec<Channel>, operator: Operator, seed: u64) -> Self {
        let actor = Actor { channels, operator, responses: Arc::default() };
        let (stop, mut stopped) = oneshot::channel();
        let running = actor.clone();
        let task = tokio::spawn(async move {
            let mut dice = Dice::new(seed.rotate_left(32));
            while tokio::time::timeout(BURST_INTERVAL, &mut stopped).await.is_err() {
                let (node, changes_quota) = (below(&mut dice, running.channels.len()), dice.below(3) == 0);
                join_all((0..BURST).map(|n| running.call(node + n))).await;
                running.erase(node, &mut dice).await;
                if changes_quota {
                    running.change_quota(node).await;
                }
            }
        });
        Neighbour { actor, stop, task }
    }

    /// Stops once every kind of action has happened, and returns the counts and what the nodes disagree with.
    pub async fn finish(self) -> (Totals, Vec<String>) {
        let is_complete = eventually(PATIENCE, async || self.actor.totals().values().all(|count| *count > 0)).await;
        let _ = self.stop.send(());
        self.task.await.unwrap();
        let totals = self.actor.totals();
        let mut problems = Vec::from_iter((!is_complete).then(|| format!("an action never happened: {totals:?}")));
        let responses = std::mem::take(&mut *self.actor.responses.lock().unwrap());
        problems.extend((responses.erasures_refused > 0).then(|| "a quota refused an erasure".to_owned()));
        for node in 0..self.actor.channels.len() {
            let mut verdict = Ok(());
            // The node may still be catching up.
            eventually(PATIENCE, async || {
                verdict = self.actor.check(node, &responses).await;
                verdict.is_ok()
            })
            .await;
            problems.extend(verdict.err().map(|problem| format!("the neighbour on node {node}: {problem}")));
        }
        (totals, problems)
    }
}

fn has_code(status: &Status, expected: &str) -> bool {
    status.metadata().get("assent-code").is_some_and(|code| code == expected)
}

fn is_quota(status: &Status) -> bool {
    has_code(status, "QUOTA_EXCEEDED")
}

fn request<T>(credential: &str, message: T) -> Request<T> {
    with_token(&token_of(credential), message)
}

async fn in_time<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, Status> {
    let result = tokio::time::timeout(TIMEOUT, call).await;
    result.unwrap_or_else(|_| Err(Status::deadline_exceeded(""))).map(Response::into_inner)
}

impl Actor {
    fn channel(&self, node: usize) -> Channel {
        self.channels[node % self.channels.len()].clone()
    }

    fn totals(&self) -> Totals {
        let Responses { kept, erased, refused, quota_changes, .. } = &*self.responses.lock().unwrap();
        let counts = [
            ("payloads kept", kept.len()),
            ("payloads erased", erased.len()),
            ("calls refused by a quota", refused.len()),
            ("quota changes", *quota_changes),
        ];
        counts.into_iter().map(|(name, count)| (format!("neighbour: {name}"), count as u64)).collect()
    }

    async fn call(&self, node: usize) {
        let call = new_call("read", &new_id());
        match in_time(LedgerClient::new(self.channel(node)).evaluate(request(AGENT, call.clone()))).await {
            Ok(decision) => {
                let entry = Entry::parse(Receipt::parse(&decision.receipt).unwrap().leaf.as_bytes()).unwrap();
                let payload = Payload { seq: decision.seq, commitment: entry.payloads[0].commitment };
                self.responses.lock().unwrap().kept.push(payload);
            }
            Err(status) if is_quota(&status) => drop(self.responses.lock().unwrap().refused.insert(call.request_id)),
            Err(_) => {}
        }
    }

    async fn erase(&self, node: usize, dice: &mut Dice) {
        let mut pick = |kept: &mut Vec<Payload>| (!kept.is_empty()).then(|| kept.swap_remove(below(dice, kept.len())));
        let Some(payload) = pick(&mut self.responses.lock().unwrap().kept) else { return };
        let erasure = v1::ErasePayloadRequest {
            request_id: new_id(),
            tenant: NEIGHBOUR.to_owned(),
            seq: payload.seq,
            commitment: payload.commitment.0.to_vec().into(),
            justification: "requested".into(),
        };
        let result = in_time(ControlClient::new(self.channel(node)).erase_payload(request(ADMIN, erasure))).await;
        let mut responses = self.responses.lock().unwrap();
        responses.erasures_refused += usize::from(result.as_ref().is_err_and(is_quota));
        responses.erased.extend(result.is_ok().then_some(payload));
    }

    async fn change_quota(&self, node: usize) {
        let limit = LIMITS[self.responses.lock().unwrap().quota_changes % LIMITS.len()];
        let set = vec![v1::QuotaLimit { quota: "requests_per_second".to_owned(), limit, unlimited: limit.is_none() }];
        let change = v1::SetQuotasRequest { request_id: new_id(), tenant: NEIGHBOUR.to_owned(), set, clear: vec![] };
        let result = in_time(ControlClient::new(self.channel(node)).set_quotas(self.operator.request(change))).await;
        // An earlier attempt with an unknown outcome may have set this limit.
        let is_set = result.err().is_none_or(|status| has_code(&status, "UNCHANGED"));
        self.responses.lock().unwrap().quota_changes += usize::from(is_set);
    }

    async fn check(&self, node: usize, responses: &Responses) -> Result<(), String> {
        let decided = self.decided_requests(node).await.map_err(|status| status.to_string())?;
        if let Some(id) = decided.intersection(&responses.refused).next() {
            return Err(format!("request {id} was refused by a quota, and is recorded"));
        }
        let usage = v1::UsageRequest { tenant: NEIGHBOUR.to_owned(), from_day: yesterday(), ..Default::default() };
        let usage = in_time(StateClient::new(self.channel(node)).usage(request(ADMIN, usage))).await;
        let usage = usage.map_err(|status| status.to_string())?;
        let calls: u64 = usage.tenants.iter().flat_map(|tenant| &tenant.days).map(|day| day.calls).sum();
        if calls != decided.len() as u64 {
            return Err(format!("its usage has {calls} calls, and its entries have {}", decided.len()));
        }
        for (payloads, expected) in [(&responses.kept, Code::Ok), (&responses.erased, Code::NotFound)] {
            for Payload { seq, commitment } in payloads {
                let (commitment, tenant) = (commitment.0.to_vec().into(), NEIGHBOUR.to_owned());
                let read = request(ADMIN, v1::PayloadRequest { commitment, tenant, seq: *seq, ..Default::default() });
                let result = in_time(LedgerClient::new(self.channel(node)).payload(read)).await;
                if result.as_ref().map_or_else(Status::code, |_| Code::Ok) != expected {
                    return Err(format!("the payload of entry {seq} should give {expected:?}, but gives {result:?}"));
                }
            }
        }
        Ok(())
    }

    async fn decided_requests(&self, node: usize) -> Result<BTreeSet<String>, Status> {
        let (tenant, r#type) = (NEIGHBOUR.to_owned(), "dare.policy.decision".to_owned());
        let listing = request(ADMIN, v1::EntriesRequest { tenant, r#type, ..Default::default() });
        let mut stream = LedgerClient::new(self.channel(node)).entries(listing).await?.into_inner();
        let mut ids = BTreeSet::new();
        while let Some(record) = stream.message().await? {
            let entry = Entry::parse(&record.leaf).unwrap();
            ids.insert(entry.body.get("request_id").unwrap().as_str().unwrap().to_owned());
        }
        Ok(ids)
    }
}

/// A run can include midnight.
fn yesterday() -> String {
    let since_epoch = std::time::UNIX_EPOCH.elapsed().unwrap().saturating_sub(Duration::from_secs(86_400));
    assent_ledger::ids::Time(since_epoch.as_micros() as u64).to_string()[..10].to_owned()
}

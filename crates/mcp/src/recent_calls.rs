//! Reads the redactions of a subject's open and recent calls from the ledger, because another process may have handled those calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_sdk::guard::{Guard, Scope};
use assent_sdk::redaction::{REDACT, Redaction};
use assent_sdk::{Client, ClientError, v1};
use serde::Deserialize;

use super::entries::entry_at;
use super::redactions::LINGER;

/// How long one message waits for the ledger. What was read until then is kept for the next one.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Most decisions that are cached.
const DECISIONS_MAX: usize = 100_000;

/// The parameters of an obligation.
type Params = Vec<(String, String)>;

/// The reason why the redactions are not known.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error("its redactions could not be read from the ledger: {0}")]
    Ledger(#[from] ClientError),
    #[error("its redactions could not be read from the ledger within {} s", READ_TIMEOUT.as_secs())]
    Timeout,
    #[error("its redactions are not known, because entry {0} cannot be read")]
    Entry(u64),
}

/// A cache of entries, for one environment. Entries never change, so it changes no result.
#[derive(Default)]
pub(super) struct RecentCalls {
    outcomes: tokio::sync::Mutex<Outcomes>,
    decisions: Mutex<BTreeMap<u64, Arc<Decision>>>,
}

/// The recent outcomes that were redacted.
#[derive(Default)]
struct Outcomes {
    /// The first position that was not read.
    next_seq: u64,
    /// The time of each, by its subject and the position of its decision.
    times: BTreeMap<(String, u64), Time>,
}

/// A decision, reduced to its redactions in this environment.
#[derive(Clone, Default)]
struct Decision {
    subject: String,
    /// The `redact` obligations, by their index among all.
    redactions: BTreeMap<usize, Params>,
    /// The payload with the parameters that Rego generated, until it is read.
    detail: Option<Hash>,
}

#[derive(Deserialize)]
struct OutcomeBody {
    decision: String,
    #[serde(default)]
    fulfilled: Vec<Obligation>,
}

#[derive(Deserialize)]
struct DecisionBody {
    environment: String,
    #[serde(default)]
    effects: Effects,
}

#[derive(Default, Deserialize)]
struct Effects {
    #[serde(default)]
    obligations: Vec<Obligation>,
}

#[derive(Deserialize)]
struct Obligation {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    params: Vec<Param>,
}

#[derive(Deserialize)]
struct Param {
    name: String,
    value: String,
}

/// The payload `policy_detail`, which has the parameters that Rego generated.
#[derive(Default, Deserialize)]
struct Detail {
    #[serde(default)]
    obligations: Vec<GeneratedParams>,
}

#[derive(Deserialize)]
struct GeneratedParams {
    at: usize,
    params: Params,
}

impl RecentCalls {
    /// The redactions of the subject's calls that were open, or had recently ended, at the position `seq`.
    pub(super) async fn redaction(&self, guard: &Guard, scope: &Scope, seq: u64) -> Result<Redaction, ReadError> {
        tokio::time::timeout(READ_TIMEOUT, self.read(guard, scope, seq)).await.map_err(|_| ReadError::Timeout)?
    }

    async fn read(&self, guard: &Guard, scope: &Scope, seq: u64) -> Result<Redaction, ReadError> {
        // After this read, the node has every call that was decided before the message.
        let head = entry_at(guard, seq).await?.ok_or(ReadError::Entry(seq))?;
        let since = earlier(parse(&head)?.time, LINGER);
        // Intents come first, so that a call that ends in between is among the outcomes.
        let open = v1::ListRequest { subject: scope.subject.clone(), status: "redeemed".into(), ..Default::default() };
        let send =
            |client: Client, request, deadline| async move { client.all_intents(request, move || deadline).await };
        let open = guard.request(&open, send).await?.into_iter();
        let mut calls: Vec<u64> = open.filter(|it| it.environment == scope.environment).map(|it| it.seq).collect();
        calls.extend(self.ended(guard, scope, since).await?);
        let mut all = BTreeSet::new();
        for seq in calls {
            let mut decision = self.decision(guard, scope, seq).await?;
            if let Some(detail) = decision.detail {
                decision = self.keep(seq, decision.with_detail(guard, seq, detail).await?);
            }
            all.extend(decision.redactions.values().cloned());
        }
        let obligation = |params: Params| v1::Obligation {
            kind: REDACT.to_owned(),
            required: true,
            params: params.into_iter().map(|(name, value)| v1::Detail { name, value }).collect(),
        };
        let obligations = all.into_iter().map(obligation).collect();
        Ok(Redaction::of(&v1::DecisionTerms { obligations, ..Default::default() }))
    }

    /// The positions of the subject's decisions whose redacted outcome was recorded at or after a time.
    async fn ended(&self, guard: &Guard, scope: &Scope, since: Time) -> Result<Vec<u64>, ReadError> {
        // A concurrent message may ask for an earlier time.
        let (mut outcomes, from) = (self.outcomes.lock().await, earlier(since, 2 * READ_TIMEOUT));
        outcomes.times.retain(|_, time| *time >= from);
        let request =
            v1::EntriesRequest { from_seq: outcomes.next_seq, from_time: from.to_string(), ..Default::default() };
        let send = |client: Client, request, deadline| async move { client.entries(request, deadline).await };
        let mut records = guard.request(&request, send).await?;
        while let Some(record) = records.next().await? {
            let (entry, unreadable) = (parse(&record)?, || ReadError::Entry(record.seq));
            match entry.kind {
                _ if !entry.body.contains(REDACT) => {}
                // Its outcome then needs no request.
                kind::DECISION => drop(self.keep(record.seq, Decision::of(&entry, scope).ok_or_else(unreadable)?)),
                kind::OUTCOME => {
                    let body: OutcomeBody = serde_json::from_str(entry.body).map_err(|_| unreadable())?;
                    if body.fulfilled.iter().any(|obligation| obligation.kind == REDACT) {
                        let seq = body.decision.parse().map_err(|_| unreadable())?;
                        let subject = self.decision(guard, scope, seq).await?.subject.clone();
                        outcomes.times.insert((subject, seq), entry.time);
                    }
                }
                _ => {}
            }
            outcomes.next_seq = record.seq.saturating_add(1);
        }
        let of_subject = outcomes.times.range((scope.subject.clone(), 0)..=(scope.subject.clone(), u64::MAX));
        Ok(of_subject.filter(|(_, time)| **time >= since).map(|((_, seq), _)| *seq).collect())
    }

    fn decisions(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<Decision>>> {
        self.decisions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keep(&self, seq: u64, decision: Decision) -> Arc<Decision> {
        let (mut decisions, decision) = (self.decisions(), Arc::new(decision));
        if decisions.len() >= DECISIONS_MAX {
            decisions.pop_first();
        }
        decisions.insert(seq, decision.clone());
        decision
    }

    async fn decision(&self, guard: &Guard, scope: &Scope, seq: u64) -> Result<Arc<Decision>, ReadError> {
        if let Some(known) = self.decisions().get(&seq) {
            return Ok(known.clone());
        }
        let decision = match entry_at(guard, seq).await? {
            Some(record) => Decision::of(&parse(&record)?, scope).ok_or(ReadError::Entry(seq))?,
            // Only the intent of a call that ended long ago outlasts its entry.
            None => Decision::default(),
        };
        Ok(self.keep(seq, decision))
    }
}

impl Decision {
    fn of(entry: &EntryView<'_>, scope: &Scope) -> Option<Decision> {
        let DecisionBody { environment, effects } = serde_json::from_str(entry.body).ok()?;
        let all = effects.obligations.into_iter().enumerate();
        let own = all.filter(|(_, obligation)| obligation.kind == REDACT && environment == scope.environment);
        let redactions: BTreeMap<usize, Params> =
            own.map(|(at, it)| (at, it.params.into_iter().map(|it| (it.name, it.value)).collect())).collect();
        let detail = entry.payloads().find(|payload| payload.role == "policy_detail");
        let detail = detail.filter(|_| redactions.values().any(Vec::is_empty)).map(|payload| payload.commitment);
        Some(Decision { subject: entry.actor.as_deref().unwrap_or_default().to_owned(), redactions, detail })
    }

    async fn with_detail(&self, guard: &Guard, seq: u64, detail: Hash) -> Result<Decision, ReadError> {
        let (commitment, subject) = (detail.0.to_vec().into(), self.subject.clone());
        let request = v1::PayloadRequest { commitment, seq, subject, ..Default::default() };
        let send = |client: Client, request, deadline| async move { client.payload(request, deadline).await };
        let detail: Detail = match guard.request(&request, send).await {
            Ok(payload) => serde_json::from_slice(&payload.content).map_err(|_| ReadError::Entry(seq))?,
            // Erased, or not for this credential. An obligation without patterns redacts everything.
            Err(ClientError::Refused { .. }) => Detail::default(),
            Err(error) => return Err(error.into()),
        };
        let mut decision = Decision { detail: None, ..self.clone() };
        for generated in detail.obligations {
            decision.redactions.entry(generated.at).and_modify(|params| *params = generated.params);
        }
        Ok(decision)
    }
}

fn parse(record: &v1::EntryRecord) -> Result<EntryView<'_>, ReadError> {
    EntryView::parse(&record.leaf).map_err(|_| ReadError::Entry(record.seq))
}

const fn earlier(time: Time, by: Duration) -> Time {
    Time(time.0.saturating_sub(by.as_secs() * 1_000_000))
}

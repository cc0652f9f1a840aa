//! Health and metrics over plain HTTP. Live means that the process works; ready means that it should be sent requests.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

use super::Api;
use crate::consensus::leader_transfer::known_leader;
use crate::lifecycle::key_rotation;
use crate::membership::relocation;

/// A node is ready while it lacks at most this many Raft entries that it knows to be committed.
const LAG_MAX: u64 = 5000;
/// How far this node's clock may be off before it is worth a warning. Nothing else comes of it: the ledger's time is the voters' median.
const CLOCK_OFF_MAX: Duration = Duration::from_secs(2);
const JSON: [(header::HeaderName, &str); 1] = [(header::CONTENT_TYPE, "application/json")];

/// The routes.
pub fn router(api: Arc<Api>) -> Router {
    Router::new()
        .route("/health/live", get(live))
        .route("/health/ready", get(ready))
        .route("/metrics", get(metrics))
        .with_state(api)
}

/// What readiness depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Condition {
    /// Why the consensus core has ended, if it has.
    ended: Option<String>,
    leaving: bool,
    fenced: Option<String>,
    outdated: Option<String>,
    /// Sicknesses that make the node unready.
    sick: Vec<String>,
    member: bool,
    leader: Leader,
    /// Raft entries that are known to be committed and not applied yet.
    lag: u64,
    /// Why the ledger takes no new entries.
    held: Option<String>,
    /// What a node waits for that finds its cluster by itself.
    waits: Option<String>,
    /// Whether the ledger was created.
    created: bool,
}

/// Who leads, and whether that still holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leader {
    /// Nobody that this node knows of.
    Unknown,
    /// This node; whether a quorum has answered it lately.
    This { has_quorum: bool },
    /// Another node; whether it has reached this one lately.
    Other { was_heard: bool },
}

impl Condition {
    /// Why the node is not ready; empty when it is.
    pub(super) fn reasons(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        if let Some(why) = &self.ended {
            reasons.push(format!("consensus has stopped: {why}"));
        }
        if self.leaving {
            reasons.push("the node is stopping".to_owned());
        }
        if let Some(reason) = &self.fenced {
            reasons.push(format!("the node is fenced: {reason}"));
        }
        if let Some(reason) = &self.outdated {
            reasons.push(reason.clone());
        }
        reasons.extend(self.sick.iter().cloned());
        if let Some(why) = &self.waits {
            reasons.push(format!("the node is not a voter yet: {why}"));
        } else if !self.member {
            reasons.push("the node is not a member of a cluster; bootstrap one or add the node".to_owned());
        } else if !self.created {
            reasons.push("the cluster has no ledger yet: assent cluster bootstrap".to_owned());
        }
        match self.leader {
            Leader::Unknown => reasons.push("no leader is known".to_owned()),
            Leader::This { has_quorum: false } => {
                reasons.push(
                    "the node is the leader, but has had no recent contact with a majority of the voters".to_owned(),
                );
            }
            Leader::Other { was_heard: false } => {
                reasons.push(
                    "the node has had no recent contact with its leader: it is partitioned or was removed".to_owned(),
                );
            }
            Leader::This { has_quorum: true } | Leader::Other { was_heard: true } => {}
        }
        if self.lag > LAG_MAX {
            reasons.push(format!("{} committed Raft entries are not applied yet, more than {LAG_MAX}", self.lag));
        }
        reasons.extend(self.held.iter().map(|reason| format!("the ledger is not accepting new entries: {reason}")));
        reasons
    }
}

impl Api {
    pub(super) fn condition(&self) -> Condition {
        let (node, lately) = (&self.node, self.node.config().raft.lately());
        let metrics = node.raft_metrics();
        let known = metrics.cluster_committed.as_ref().or(metrics.local_committed.as_ref());
        let committed = known.map_or(0, |id| id.index);
        let applied = metrics.last_applied.as_ref().map_or(0, |id| id.index);
        let leader = match known_leader(&metrics) {
            None => Leader::Unknown,
            Some(id) if id == node.id().0 => Leader::This { has_quorum: node.leads_a_quorum() },
            Some(_) => Leader::Other { was_heard: node.network().peers().led_within(lately) },
        };
        let member = metrics.membership_config.get_node(&node.id().0).is_some();
        Condition {
            ended: metrics.running_state.as_ref().err().map(ToString::to_string),
            leaving: node.leaving(),
            fenced: node.fence().reason(),
            outdated: node.store().outdated().reason(),
            sick: self.sicknesses().0,
            member,
            leader,
            lag: committed.saturating_sub(applied),
            held: node.gate().reason().filter(|_| member),
            waits: node.formation().waits(),
            created: self.is_created(),
        }
    }

    /// The sicknesses that make the node unready, and those that are tolerated. A node whose apply is stuck can decide nothing.
    fn sicknesses(&self) -> (Vec<String>, Vec<String>) {
        let (sickness, is_tolerant) = (self.node.sickness(), self.node.lacks_sound_leader());
        let (all, stuck) =
            (sickness.messages().into_iter().chain(self.node.forwarding_trouble()), sickness.apply_stuck());
        all.partition(|message| !is_tolerant || Some(message) == stuck.as_ref())
    }

    /// What an operator should look at although the node works.
    pub(super) fn warnings(&self) -> Vec<String> {
        let clock = clock_warning(self.node.clock().ahead_micros(self.node.is_leader()));
        let endorse = (!self.node.is_endorsed()).then(|| {
            "this node's keys are not endorsed, so it cannot sign receipts or seals: assent cluster endorse".to_owned()
        });
        let (erasure, leads) = (self.node.erasure(), self.node.is_leader());
        let erasure = erasure.overdue(leads).into_iter().chain(erasure.earlier_backup().filter(|_| leads));
        let storage = super::archive::troubles(&self.node).into_iter().chain(self.node.backup().trouble());
        let (_, tolerated) = self.sicknesses();
        let sick = tolerated.into_iter().map(|why| format!("{why}. It keeps serving because no healthy node can lead"));
        let keys = self
            .node
            .tls()
            .trouble()
            .into_iter()
            .chain(endorse)
            .chain(self.node.too_few_signers())
            .chain(key_rotation::progress(&self.node.key_rotation()));
        let time = self.node.clock().trouble(!self.node.is_local.load(Ordering::Relaxed));
        let others = time.into_iter().chain(clock).chain(erasure).chain(storage).chain(keys);
        let tasks = self.node.tasks.warnings();
        let moved = relocation::warning(&self.node.discovery());
        sick.chain(self.node.formation().key_mismatch()).chain(moved).chain(others).chain(tasks).collect()
    }
}

fn clock_warning(ahead_micros: i64) -> Option<String> {
    let off = Duration::from_micros(ahead_micros.unsigned_abs());
    let side = if ahead_micros > 0 { "ahead of" } else { "behind" };
    let seconds = off.as_secs_f64().round();
    (off > CLOCK_OFF_MAX)
        .then(|| format!("this node's clock is {seconds} s {side} the ledger's time; check its time server"))
}

async fn live() -> Response {
    (StatusCode::OK, JSON, "{\"live\":true}\n").into_response()
}

async fn ready(State(api): State<Arc<Api>>) -> Response {
    let reasons = api.condition().reasons();
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let body = serde_json::json!({ "ready": reasons.is_empty(), "reasons": reasons, "warnings": api.warnings() });
    (status, JSON, format!("{body}\n")).into_response()
}

async fn metrics(State(api): State<Arc<Api>>) -> Response {
    api.scrape().into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_is_named_and_a_good_node_has_none() {
        let leader = Leader::Other { was_heard: true };
        let good = Condition {
            ended: None,
            leaving: false,
            fenced: None,
            outdated: None,
            sick: Vec::new(),
            member: true,
            leader,
            lag: LAG_MAX,
            held: None,
            waits: None,
            created: true,
        };
        assert!(good.reasons().is_empty());
        assert!(Condition { leader: Leader::This { has_quorum: true }, ..good.clone() }.reasons().is_empty());
        for (bad, word) in [
            (Condition { ended: Some("the disk failed".to_owned()), ..good.clone() }, "the disk failed"),
            (Condition { leaving: true, ..good.clone() }, "stopping"),
            (Condition { fenced: Some("root differs".to_owned()), ..good.clone() }, "root differs"),
            (Condition { outdated: Some("needs a newer release".to_owned()), ..good.clone() }, "newer release"),
            (Condition { sick: vec!["a write hangs".to_owned()], ..good.clone() }, "hangs"),
            (Condition { member: false, ..good.clone() }, "member"),
            (Condition { member: false, waits: Some("waits for n2".to_owned()), ..good.clone() }, "waits for n2"),
            (Condition { created: false, ..good.clone() }, "no ledger yet"),
            (Condition { leader: Leader::Unknown, ..good.clone() }, "no leader"),
            (Condition { leader: Leader::This { has_quorum: false }, ..good.clone() }, "majority"),
            (Condition { leader: Leader::Other { was_heard: false }, ..good.clone() }, "contact with its leader"),
            (Condition { lag: LAG_MAX + 1, ..good.clone() }, "not applied"),
            (Condition { held: Some("the anchors know more".to_owned()), ..good.clone() }, "know more"),
        ] {
            let reasons = bad.reasons();
            assert!(reasons.len() == 1 && reasons[0].contains(word), "{reasons:?}");
        }
    }

    #[test]
    fn a_clock_that_is_far_off_is_worth_a_warning() {
        assert_eq!(clock_warning(1_900_000), None);
        assert!(clock_warning(86_400_000_000).unwrap().contains("86400 s ahead of"));
        assert!(clock_warning(-3_000_000).unwrap().contains("3 s behind"));
    }
}

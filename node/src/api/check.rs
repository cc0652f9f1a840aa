//! Check: what a call would come to now. Nothing is recorded, nothing is charged, and no token comes of it.

use assent_kernel::command::{Caller, CommandBody, RequestId};
use assent_kernel::decide::Decision;
use assent_kernel::denial::Denial;
use assent_kernel::event::{Event, EventBody, PolicyDecision};
use assent_kernel::machine::decide_guarded;
use assent_kernel::state::StateRead;
use assent_kernel::verdict::Verdict;
use assent_proto::v1::{CheckResponse, EvaluateRequest};

use super::convert::answers::{reason, verdict};
use super::{Api, errors};
use crate::consensus::outcome::ApiError;
use crate::support::random;

impl Api {
    /// Decides a call on what is applied here, and keeps nothing of it. Any node answers; one that is behind answers as of its size.
    pub(super) fn check(&self, mut request: EvaluateRequest, caller: Caller) -> Result<CheckResponse, ApiError> {
        let stamp = self.node.stamp();
        // A fresh id: what an earlier request came to is not the question.
        request.request_id = RequestId::new(stamp.time.0 / 1000, random::bytes()).to_string();
        let command = self.evaluation(request, caller)?;
        let size = self.node.store().progress().borrow().size.0;
        let decided = decide_guarded(self.node.store().view().as_ref(), &command).map_err(|e| errors::refused(&e))?;
        let Decision::Events(events) = &decided else {
            return Err(ApiError::internal("a check did not produce a decision event"));
        };
        let found = events.iter().rev().find_map(decision);
        let (found, subject) = found.ok_or_else(|| ApiError::internal("a check produced no decision"))?;
        let CommandBody::Evaluate(evaluate) = &command.body else {
            return Err(ApiError::internal("a check did not contain a call"));
        };
        let (mut detail, mut closed) = (None, false);
        if found.verdict == Verdict::Deny {
            // The decision is the last event.
            let payloads = events.last().map(|event| event.payloads.as_slice()).unwrap_or_default();
            let payload = |role: &str| Some(payloads.iter().find(|payload| payload.role == role)?.bytes.clone());
            let (tenant, run_id) = (&command.caller.tenant, events.last().and_then(|event| event.run_id.as_deref()));
            detail = self.detail_for(&Denial { tenant, run_id, decision: found, payload: &payload });
            let bundle = found.bundle.and_then(|hash| self.node.store().view().bundle(&hash));
            let listed = evaluate.context.claimed.tool_schema;
            closed = !found.observe && bundle.is_some_and(|bundle| bundle.is_closed(subject, &found.tool, listed));
        }
        Ok(CheckResponse { detail: detail.unwrap_or_default(), closed, ..response(found, size) })
    }
}

/// A decision, and the subject that it is about.
fn decision(event: &Event) -> Option<(&PolicyDecision, &str)> {
    match &event.body {
        EventBody::Decision(decision) => Some((decision, event.actor.as_deref().unwrap_or_default())),
        _ => None,
    }
}

fn response(decision: &PolicyDecision, size: u64) -> CheckResponse {
    CheckResponse {
        verdict: verdict(decision.verdict).into(),
        effective: verdict(decision.effective).into(),
        codes: decision.codes.iter().map(reason).collect(),
        bundle_hash: decision.bundle.map(|hash| hash.0.to_vec()).unwrap_or_default().into(),
        rules: decision.rules.as_ref().map(|rules| rules.shown.clone()).unwrap_or_default(),
        rules_total: decision.rules.as_ref().map_or(0, |rules| rules.total),
        size,
        detail: String::new(),
        closed: false,
        pass_ratio_milli: decision.pass_ratio_milli,
    }
}

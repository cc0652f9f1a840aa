//! A decision is redeemed, its outcome known, or its time over.

use assent_ledger::ids::Seq;
use assent_ledger::seal::BodyError;

use super::Ruling;
use super::parts::{Codes, Labels, Ruled};
use crate::codec::json::{List, Nested, One, Plain, body, object};
use crate::reason::ReasonCode;
use crate::taint::TaintLabel;
use crate::terms::execution::{Completion, Fulfilled, Usage};
use crate::verdict::Verdict;

body! {
    /// A redemption: an executor asked to run what was allowed.
    "dare.tool.request" => struct ToolRequest {
        /// The executor that it says it is, if it says so.
        audience: Option<String>,
        /// The call's id, if it is not `decision_id`.
        call: Option<String>,
        /// Why, by ascending number, each once, at least one.
        codes: Vec<ReasonCode> as Codes,
        /// Position of the decision, as the executor states it.
        decision: Seq,
        /// Event id of the decision, as the executor states it.
        decision_id: String,
        /// Name of the credential that asked.
        redeemer: String,
        /// The tool, if the decision is known.
        tool: Option<String>,
        /// Whether it may run now: allow or deny.
        verdict: Verdict as Ruled,
    }

    /// What came of an execution.
    "dare.tool.response" => struct ToolResponse {
        /// The call's id, if it is not `decision_id`.
        call: Option<String>,
        /// Why it was taken in or not, by ascending number, each once, at least one.
        codes: Vec<ReasonCode> as Codes,
        /// Position of the decision, as the executor states it.
        decision: Seq,
        /// Event id of the decision, as the executor states it.
        decision_id: String,
        /// How long it took, in milliseconds, as the executor says.
        duration_ms: u64,
        /// Obligations that were fulfilled, with digests of the proofs.
        fulfilled: Vec<Fulfilled> as List<Nested>,
        /// Required obligations without a proof.
        missing: Vec<String> as List<Plain>,
        /// Name of the credential that reported it.
        redeemer: String,
        /// How it ended.
        status: Completion,
        /// Labels of the output, besides those that the tool always has.
        taint: Vec<TaintLabel> as Labels,
        /// The tool, if the decision is known.
        tool: Option<String>,
        /// What it used; absent when the executor does not know.
        usage: Option<Usage> as One<Nested>,
        /// Whether it was taken in: allow or deny.
        verdict: Verdict as Ruled,
    }

    /// Decisions that nobody redeemed in time, and suspended calls that nobody resumed.
    "assent.token.expired" => struct TokenExpired {
        /// They, by ascending position, at least one, at most 64.
        tokens: Vec<ExpiredToken> as List<Nested>,
    }
    where has_tokens;
}

/// A decision that nobody redeemed in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpiredToken {
    /// The call's id, if it is not `decision_id`.
    pub call: Option<String>,
    /// Its position.
    pub decision: Seq,
    /// Its event id.
    pub decision_id: String,
}

object! {
    "a token" ExpiredToken { call: Option<String>, decision: Seq, decision_id: String }
}

fn has_tokens(body: &TokenExpired) -> Result<(), BodyError> {
    if body.tokens.is_empty() {
        return Err(BodyError::Missing { field: "tokens" });
    }
    let ascends = body.tokens.is_sorted_by(|a, b| a.decision < b.decision);
    if ascends { Ok(()) } else { Err(BodyError::Invalid { field: "tokens", expected: "strictly ascending positions" }) }
}

impl ToolRequest {
    /// What the executor gets to know.
    pub fn ruling(&self) -> Ruling {
        let details = self.tool.iter().map(|tool| ("tool".to_owned(), tool.clone())).collect();
        Ruling { verdict: self.verdict, codes: self.codes.clone(), details }
    }
}

impl ToolResponse {
    /// The status that the executor reported, which tells a presumed failure from a known one.
    pub(crate) fn reported_status(&self) -> Completion {
        if self.codes.contains(&ReasonCode::FailurePresumed) { Completion::PresumedFailure } else { self.status }
    }

    /// What the executor gets to know.
    pub fn ruling(&self) -> Ruling {
        let details = self.missing.iter().map(|kind| ("missing_obligation".to_owned(), kind.clone())).collect();
        Ruling { verdict: self.verdict, codes: self.codes.clone(), details }
    }
}

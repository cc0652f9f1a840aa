//! What a command was answered with, besides where its entries lie: kept with the request, so that a retry gets the same.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use crate::codec::{List, Plain, Text, record};
use crate::event::{PayloadIntent, PolicyDecision, conditions, with_params};
use crate::limits::{NAME_BYTES_MAX, OBLIGATIONS_MAX, TEXT_BYTES_MAX};
use crate::reason::ReasonCode;
use crate::terms::execution::{Obligation, Pairs};
use crate::verdict::Verdict;

/// Reason codes; each can come once.
type Codes = List<Plain, { ReasonCode::ALL.len() }>;

record! {
    /// A decision as it is answered.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct DecidedRecord {
        /// The decision's event id.
        pub decision_id: String as Text<TEXT_BYTES_MAX>,
        /// The run, if the call got that far.
        pub run_id: Option<String> as Text<TEXT_BYTES_MAX>,
        /// The verdict.
        pub verdict: Verdict,
        /// The reasons, by ascending number.
        pub codes: Vec<ReasonCode> as Codes,
        /// The salt under which the leaf commits to the request's hash.
        pub request_salt: [u8; 32],
        /// Under which terms the call may run.
        pub terms: Box<DecisionTerms>,
    }

    /// Under which terms a call may run, as the decision's leaf says.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct DecisionTerms {
        /// What is enforced; differs from the verdict in observe mode only.
        pub effective: Verdict,
        /// Whether the decision is recorded without being enforced.
        pub observe: bool,
        /// Until when the decision can be redeemed; absent when it cannot.
        pub token_expires: Option<Time>,
        /// The only executor that can redeem it.
        pub audience: Option<String> as Text<NAME_BYTES_MAX>,
        /// What an approver tied it to: names and values. From kernel version 12 on, stored terms omit them; see `DecisionConditionsRecord`.
        pub constraints: Vec<(String, String)> as Pairs,
        /// What the enforcement point has to do besides.
        pub obligations: Vec<Obligation> as List<Plain, OBLIGATIONS_MAX>,
        /// The approval that it waits for.
        pub approval: Option<String> as Text<NAME_BYTES_MAX>,
        /// Commitment to what is to run in the call's place; its bytes are the payload `replacement` of the decision's entry.
        pub replacement: Option<Hash>,
        /// The tool that is to run in the call's place, when it is another one.
        pub replacement_tool: Option<String> as Text<NAME_BYTES_MAX>,
        /// Hash of the declaration of the tool that may run: with it an executor makes the request's hash from the bytes that it holds.
        pub tool_schema: Option<Hash>,
    }

    /// What a command was ruled to, when it is not a call but something else that an agent asks for: a redemption, a capability, a
    /// message, an access to memory.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RuledRecord {
        /// The ruling's entry.
        pub seq: Seq,
        /// The entry's event id.
        pub event_id: String as Text<TEXT_BYTES_MAX>,
        /// Allow or deny.
        pub verdict: Verdict,
        /// The reasons, by ascending number.
        pub codes: Vec<ReasonCode> as Codes,
        /// What else the caller needs to know: names and values.
        pub details: Vec<(String, String)> as Pairs,
    }

    /// The current status of an escalated decision: a retry of the call is answered from it.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct DecisionStatusRecord {
        /// The approval that it waits for, or waited for last.
        pub approval: String as Text<NAME_BYTES_MAX>,
        /// The decision that replaced it, once there is one.
        pub replaced: Option<ReplacedDecision>,
    }

    /// A later decision on the same request.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ReplacedDecision {
        /// Its entry.
        pub seq: Seq,
        /// What it came to.
        pub decided: DecidedRecord,
    }
}

impl DecisionTerms {
    /// The terms that a decision states, with what its payloads hold of them.
    pub fn of(body: &PolicyDecision, payloads: &[PayloadIntent]) -> DecisionTerms {
        let effects = &body.effects;
        DecisionTerms {
            effective: body.effective,
            observe: body.observe,
            token_expires: effects.token_expires,
            audience: effects.audience.clone(),
            constraints: conditions::among(payloads)
                .map_or_else(|| effects.constraints.clone(), |all| conditions::pairs(&all)),
            obligations: with_params(&effects.obligations, payloads),
            approval: effects.approval.clone(),
            replacement: effects.replacement,
            replacement_tool: effects.replacement_tool.clone(),
            tool_schema: effects.replacement_schema.or(body.tool_schema),
        }
    }

    /// Removes the conditions if they are a payload, because an erasure cannot reach the records that store terms.
    pub(crate) fn omit_erasable(&mut self, body: &PolicyDecision) {
        self.constraints.clone_from(&body.effects.constraints);
    }

    /// The terms of a decision under which nothing may run.
    pub const fn nothing(effective: Verdict) -> DecisionTerms {
        DecisionTerms {
            effective,
            observe: false,
            token_expires: None,
            audience: None,
            constraints: Vec::new(),
            obligations: Vec::new(),
            approval: None,
            replacement: None,
            replacement_tool: None,
            tool_schema: None,
        }
    }
}

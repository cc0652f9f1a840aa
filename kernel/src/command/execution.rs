//! Execution: an executor redeems a decision, and says what came of it. The subject's own credential may do it, or that of a gateway, which is an
//! agent's credential for the whole tenant.

use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;

use super::field::{MediaType, Name, Payload, Reason, Stated, part};
use super::rows::commands;
use crate::codec::{List, Plain};
use crate::limits::OBLIGATIONS_MAX;
use crate::refusal::Refusal;
use crate::taint::{Labels, TaintLabel};
use crate::terms::execution::{Completion, Ended, Fulfilled, Usage};
use crate::terms::request_id::RequestId;

commands! {
    /// What an executor asks for or reports.
    #[derive(Clone, PartialEq, Eq)]
    pub enum ExecutionCommand {
        /// Asks to run what was allowed; of all that ask, at most one may.
        17 "redeem" [Agent] Redeem(Redeem);
        /// Asks to run what does not wait any more. Only the record knows what became of it, which the node that is asked looks up.
        44 "redeem" since 4 [Agent] RedeemEnded {
            /// What is asked for.
            redeem: Redeem,
            /// What became of the decision.
            ended: Ended,
        };
        /// Reports what came of it.
        18 "complete" [Agent] Complete(Complete);
        /// Says what came of an execution whose executor does not know it, or cannot be asked any more.
        45 "settle" since 5 [TenantAdmin] Settle {
            /// Event id of the decision.
            decision_id: String as Name,
            /// Position of the decision.
            seq: Seq,
            /// What has been found out.
            status: Completion,
            /// How, in words; a payload of the entry.
            justification: Vec<u8> as Reason,
        };
        /// Asks to run the call that was evaluated under another request id. Both commands travel together: what was decided need not be known yet.
        46 "redeem" since 6 [Agent] RedeemEvaluated {
            /// The request id of the evaluation.
            evaluated: RequestId,
            /// The subject that the evaluation stated.
            subject: Option<String> as Stated,
            /// Which executor it is.
            audience: Option<String> as Name,
        };
    }
    where settles_with_an_end;
}

const fn settles_with_an_end(command: &ExecutionCommand) -> Result<(), Refusal> {
    match command {
        ExecutionCommand::Settle { status: Completion::Suspended | Completion::PresumedFailure, .. } => {
            Err(Refusal::Malformed { field: "status", expected: "success or failure" })
        }
        _ => Ok(()),
    }
}

part! {
    /// A request to run what was allowed.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Redeem {
        /// Event id of the decision.
        pub decision_id: String as Name,
        /// Position of the decision.
        pub seq: Seq,
        /// Digest of what is about to run, as `request_hash` makes it from the exact bytes.
        pub request_hash: Hash,
        /// The salt that came with the decision.
        pub request_salt: [u8; 32],
        /// Which executor it is.
        pub audience: Option<String> as Name,
    }

    /// The outcome of an execution.
    #[derive(Clone, PartialEq, Eq)]
    pub struct Complete {
        /// Event id of the decision.
        pub decision_id: String as Name,
        /// Position of the decision.
        pub seq: Seq,
        /// How it ended.
        pub status: Completion,
        /// How long it took, in milliseconds.
        pub duration_ms: u64,
        /// Media type of the output, redacted or not.
        pub content_type: String as MediaType,
        /// What the tool returned, exactly; empty when there is nothing.
        pub output: Vec<u8> as Payload,
        /// The same as it may be shown; `None` when nothing was redacted.
        pub redacted: Option<Vec<u8>> as Payload = "output",
        /// Labels of the output, besides those that the tool always has.
        pub taint: Vec<TaintLabel> as Labels,
        /// Obligations that were fulfilled.
        pub fulfilled: Vec<Fulfilled> as List<Plain, OBLIGATIONS_MAX>,
        /// What it used; `None` when that is not known: what was set aside counts as used then.
        pub usage: Option<Usage>,
    }
}

impl ExecutionCommand {
    /// The outcome that it reports.
    pub(super) fn outcome(&self) -> Option<Completion> {
        match self {
            ExecutionCommand::Complete(Complete { status, .. }) | ExecutionCommand::Settle { status, .. } => {
                Some(*status)
            }
            _ => None,
        }
    }
}

impl core::fmt::Debug for ExecutionCommand {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            ExecutionCommand::Redeem(redeem) => redeem.fmt(f),
            ExecutionCommand::RedeemEnded { redeem, ended } => write!(f, "{redeem:?} of what is {}", ended.name()),
            ExecutionCommand::Complete(complete) => complete.fmt(f),
            ExecutionCommand::RedeemEvaluated { evaluated, .. } => write!(f, "redeem({evaluated})"),
            // Justifications are free text: they never get into a log.
            ExecutionCommand::Settle { decision_id, status, .. } => {
                write!(f, "settle({decision_id} {})", status.name())
            }
        }
    }
}

impl core::fmt::Debug for Complete {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The output is data of the tool: its length is all that a log may show.
        f.debug_struct("Complete")
            .field("decision_id", &self.decision_id)
            .field("seq", &self.seq)
            .field("status", &self.status)
            .field("output_bytes", &self.output.len())
            .finish_non_exhaustive()
    }
}

//! Bodies of events about calls that wait for people: what was asked, what was answered, and why it came to nothing.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use super::parts::{ActionName, Codes};
use super::{Ruling, ruling_details};
use crate::codec::json::{Between, List, Plain, body};
use crate::limits::APPROVERS_MAX;
use crate::reason::ReasonCode;
use crate::terms::approval::{ApprovalStatus, Binding, VoidReason};
use crate::verdict::Verdict;

body! {
    /// A call waits for people. The decision that says so follows.
    "assent.approval.requested" => struct ApprovalRequested {
        /// The approval.
        approval: String,
        /// The conversation that it is restricted to; absent if an identical call in any run can use it.
        binding: Option<Binding>,
        /// On whose behalf the call is made, from the nearest to the origin.
        chain: Vec<String> as List<Plain>,
        /// The call's id, which is that of its first decision. Before kernel version 13 it is absent if that decision follows.
        decision: Option<String>,
        /// The environment.
        environment: String,
        /// From when on it is too late.
        expires: Time,
        /// Arguments that an approver may change; absent: any; `(none)`: none.
        fields: Vec<String> as List<Plain>,
        /// The policy that asks, as of `policy_hash`.
        policy: Hash,
        /// The same commitment to the request as in the decision.
        request_commitment: Hash,
        /// How many have to agree.
        required: u32 as Between<0, { APPROVERS_MAX as u32 }>,
        /// Roles of which each must be held by one of those who agree; absent: any approver.
        roles: Vec<String> as List<Plain>,
        /// Whose call it is.
        subject: String,
        /// The tool.
        tool: String,
    }

    /// A person answered. Justification and modified arguments are payloads.
    "dare.hitl.decision" => struct HitlDecision {
        /// The answer: one of `ApprovalAction::NAMES`.
        action: &'static str as ActionName,
        /// The approval.
        approval: String,
        /// Who answered.
        approver: String,
        /// Why it counts or not, by ascending number, at least one.
        codes: Vec<ReasonCode> as Codes,
        /// Under which conditions; from kernel version 12 on they are in the payload `conditions` instead.
        conditions: Vec<String> as List<Plain>,
        /// Whether the answer counts. One that does not has no effect but that it is recorded.
        counted: bool,
        /// Name of the credential with which the person answered: the answer does not outlive it.
        credential: String,
        /// The decision that waits.
        decision: String,
        /// In the vote that grants the approval, from kernel version 13 on: the deadline for starting the call.
        expires: Option<Time>,
        /// How many have to agree.
        required: u32,
        /// The roles in which the person agreed.
        roles: Vec<String> as List<Plain>,
        /// How far the approval is now.
        status: ApprovalStatus,
        /// Whose call it is.
        subject: String,
        /// The tool.
        tool: String,
        /// Allow when all have agreed, escalate when others still have to, deny otherwise.
        verdict: Verdict,
        /// How many agree to the call as it stands now.
        votes: u32,
    }

    /// An agent answered an approver's question. The answer is a payload.
    "assent.approval.answered" => struct QuestionAnswered {
        /// The approval.
        approval: String,
        /// The decision that waits.
        decision: String,
        /// Position of the question's entry.
        question: Seq,
        /// Whose call it is.
        subject: String,
    }

    /// Nobody answered in time.
    "assent.approval.expired" => struct ApprovalExpired {
        /// The approval.
        approval: String,
        /// The decision that waited.
        decision: String,
        /// Whose call it was.
        subject: String,
    }

    /// What an approval was asked for is no longer so.
    "assent.approval.void" => struct ApprovalVoid {
        /// The approval.
        approval: String,
        /// The decision that waited.
        decision: String,
        /// Why.
        reason: VoidReason,
        /// Whose call it was.
        subject: String,
    }
}

impl HitlDecision {
    /// What the person is answered.
    pub fn ruling(&self) -> Ruling {
        let details = [
            ("status", Some(self.status.name().to_owned())),
            ("counted", Some(self.counted.to_string())),
            ("votes", Some(self.votes.to_string())),
            ("required", Some(self.required.to_string())),
            ("expires", self.expires.map(|time| time.to_string())),
        ];
        Ruling { verdict: self.verdict, codes: self.codes.clone(), details: ruling_details(details) }
    }
}

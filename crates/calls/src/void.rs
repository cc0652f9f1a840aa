//! The rule for calls that become void without an entry of their own. It mirrors `not_open` and `stopped` in the kernel.

use assent_ledger::entry::EntryView;

use crate::approval::Vote;
use crate::body::Control;
use crate::kind;
use crate::record::CallRecord;
use crate::reference::Position;
use crate::state::{CallState, Expiry};

/// What an entry takes from a call.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    /// Its decision cannot be redeemed or resumed. A waiting or granted approval remains.
    Token,
    /// The same, until its run's restriction is lifted.
    TokenWhileRestricted,
    /// Nothing: the restriction is lifted.
    Nothing,
    /// Its approval. Before kernel version 13, a decision that rests on it can still be redeemed.
    Approval,
    /// Its decision and its approval, although the kernel can still continue the call: with new votes, or in a reopened run.
    Progress,
    /// Everything, permanently.
    Call,
}

/// The strictness of a run's mode.
fn rank(mode: &str) -> Option<usize> {
    ["restricted", "quarantined", "closed"].iter().position(|known| *known == mode)
}

impl CallRecord {
    fn loss(&self, entry: &EntryView<'_>, control: &Control) -> Option<Loss> {
        let is_waiting = self.state == CallState::Waiting;
        // An approval of a delegate keeps waiting while its delegator is stopped, but earlier votes lapse.
        let stopped = |subject: &String| {
            let is_delegator = !is_waiting && self.decision.effects.chain.contains(subject);
            (self.decision.subject == *subject || is_delegator).then_some(Loss::Call)
        };
        let run = entry.run_id.as_deref().unwrap_or_default();
        match entry.kind {
            kind::LEDGER_RESTORED => (!is_waiting).then_some(Loss::Progress),
            _ if self.tenant != entry.tenant || control.shadow => None,
            kind::TENANT_OFFBOARDED => Some(Loss::Call),
            kind::PRINCIPAL_DISABLED => stopped(&control.subject),
            kind::KILL_SWITCH_SET if control.engaged => match control.target.as_str() {
                "agent" => stopped(&control.name),
                "tool" => (self.effective_tool() == control.name).then_some(Loss::Token),
                _ => Some(Loss::Token),
            },
            kind::CAPABILITY_REVOKED => (self.lease.as_ref() == Some(&control.lease)).then_some(Loss::Token),
            kind::RUN_MODE if control.to == "quarantined" => stopped(&control.subject),
            kind::RUN_MODE | kind::RUN_CLOSED if self.run_id != run => None,
            kind::RUN_MODE if rank(&control.to) > rank(&self.mode) => Some(Loss::TokenWhileRestricted),
            kind::RUN_MODE => Some(Loss::Nothing),
            kind::RUN_CLOSED if self.binding == "run" && !self.has_started() => Some(Loss::Progress),
            kind::RUN_CLOSED => Some(Loss::Token),
            kind::PAYLOAD_ERASED if self.has_started() => (control.entry == Some(self.seq)).then_some(Loss::Call),
            kind::PAYLOAD_ERASED => {
                let is_basis = self.basis.iter().any(|payload| payload.commitment.to_string() == control.commitment);
                is_basis.then_some(Loss::Approval)
            }
            _ => None,
        }
    }

    /// The call after an entry that voids votes which the kernel has yet to rely on: a restore, or one that stops their voter.
    fn without_votes(&self, entry: &EntryView<'_>, control: &Control) -> Option<CallRecord> {
        let is_void = |vote: &Vote| match entry.kind {
            kind::LEDGER_RESTORED => true,
            _ if self.tenant != entry.tenant => false,
            kind::PRINCIPAL_DISABLED => vote.approver == control.subject,
            kind::KILL_SWITCH_SET => control.engaged && control.target == "agent" && vote.approver == control.name,
            _ => false,
        };
        let approval = self.approval().filter(|_| matches!(self.state, CallState::Waiting | CallState::Approved))?;
        let mut call = approval.votes.iter().any(is_void).then(|| self.clone())?;
        call.void_votes(is_void);
        (call != *self).then_some(call)
    }

    /// The call after an entry that can void it or its votes; `None` if it is unaffected.
    pub(crate) fn after(&self, entry: &EntryView<'_>, control: &Control) -> Option<CallRecord> {
        let Some(loss) = self.loss(entry, control) else { return self.without_votes(entry, control) };
        let mut call = self.clone();
        if let Some((state, until)) = call.unrestricted.filter(|_| loss != Loss::Approval) {
            call.enter(state, until);
        }
        let before = (call.state, call.until);
        match (loss, call.state) {
            // No outcome can be reported to an off-boarded tenant.
            (_, CallState::Running | CallState::Unknown) if entry.kind == kind::TENANT_OFFBOARDED => {
                call.end(entry, CallState::Unknown, None);
                call.call.is_closed = true;
            }
            (Loss::Token | Loss::TokenWhileRestricted, CallState::Allowed | CallState::Suspended) => {
                call.lapse(entry.time, Expiry::Void);
                call.unrestricted = (loss == Loss::TokenWhileRestricted).then_some(before);
            }
            (Loss::Approval, CallState::Allowed) if !call.rests_on_grant => call.start_by = None,
            (Loss::Approval | Loss::Progress | Loss::Call, state) if state.is_idle() => {
                // The outcome of a suspended call can still be reported.
                let until = call.until.max(call.start_by).filter(|_| loss == Loss::Progress || call.has_started());
                call.end(entry, CallState::Expired, Some(Expiry::Void));
                call.until = until;
            }
            _ => {}
        }
        if call.state == CallState::Expired {
            call.call.ended.get_or_insert(Position::of(entry));
        }
        (call != *self).then_some(call)
    }
}

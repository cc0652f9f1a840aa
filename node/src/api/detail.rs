//! What agents and approvers are told of a denied or waiting call besides the codes. The kernel words it; this reads the entries and payloads that it needs.

use assent_kernel::denial::{self, Denial};
use assent_kernel::event::{
    DETAIL_ROLE, END_USER_ROLE, EventBody, FACTS_ROLE, PolicyDetail, QUESTION_ROLE, REFUSAL_ROLE,
};
use assent_kernel::state::keys::{ApprovalDetailsRecord, ApprovalStatus};
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId};
use assent_proto::v1::{EvaluateResponse, FactReference};
use serde_json::Value;

use super::Api;

impl Api {
    /// In few words why the call at `seq` was denied, and what to change in it. For a call that waited, `seq` may be a person's refusal.
    pub(super) fn detail_of_stored(&self, seq: Seq) -> Option<String> {
        let leaf = self.node.store().entry(seq).ok()??;
        let entry = EntryView::parse(&leaf).ok()?;
        let tenant = TenantId::new(entry.tenant).ok()?;
        let payload = |role: &str| self.stored_payload(&entry, role);
        match EventBody::from_value(entry.kind, &entry.body_value().ok()?)?.ok()? {
            EventBody::Decision(decision) if decision.verdict == Verdict::Deny => {
                let run_id = entry.run_id.as_deref();
                self.detail_for(&Denial { tenant: &tenant, run_id, decision: &decision, payload: &payload })
            }
            EventBody::HitlDecision(answer) if answer.status == ApprovalStatus::Denied => {
                Some(denial::refusal(payload(REFUSAL_ROLE).as_deref(), None))
            }
            _ => None,
        }
    }

    /// The same for a decision that is at hand.
    pub(super) fn detail_for(&self, denial: &Denial<'_>) -> Option<String> {
        let Some(refusal) = &denial.decision.effects.refusal else {
            let bundles = [denial.decision.bundle, denial.decision.effects.baseline];
            let _turn = self.node.store().bundles().try_turn(denial.tenant, &bundles).ok()?;
            return denial.detail(self.node.store().view().as_ref());
        };
        let leaf = self.node.store().entry(refusal.entry).ok().flatten();
        let vote = leaf.as_ref().and_then(|leaf| EntryView::parse(leaf).ok());
        // A refusal that a call with an end user finds is that user's.
        let is_own =
            |vote: &EntryView<'_>| vote.run_id.as_deref() == denial.run_id || (denial.payload)(END_USER_ROLE).is_some();
        let message = vote.filter(is_own).and_then(|vote| self.stored_payload(&vote, REFUSAL_ROLE));
        Some(denial::refusal(message.as_deref(), Some(refusal.expires)))
    }

    /// The unanswered question about the approval that a call waits for.
    pub(super) fn question_for(&self, response: &EvaluateResponse) -> Option<String> {
        let id = response.terms.as_ref().map(|terms| terms.approval_id.as_str()).filter(|id| !id.is_empty())?;
        let leaf = self.node.store().entry(Seq(response.seq)).ok()??;
        let tenant = TenantId::new(EntryView::parse(&leaf).ok()?.tenant).ok()?;
        let details = ApprovalDetailsRecord::of(self.node.store().view().as_ref(), &tenant, id);
        self.stored_text(details.question.filter(|_| details.answer.is_none())?, QUESTION_ROLE)
    }

    /// The facts that the decision at `seq` relied on, and the reasons that were recorded with it.
    pub(super) fn grounds_of(&self, seq: Seq) -> Option<(Vec<FactReference>, Vec<String>)> {
        let leaf = self.node.store().entry(seq).ok()??;
        let entry = EntryView::parse(&leaf).ok()?;
        let detail = self.stored_payload(&entry, DETAIL_ROLE).and_then(|bytes| PolicyDetail::read(&bytes));
        let facts = self.stored_payload(&entry, FACTS_ROLE).and_then(|bytes| relied_on(&bytes));
        Some((facts.unwrap_or_default(), detail.unwrap_or_default().reasons))
    }

    /// The text of an entry's payload, unless it was erased.
    pub(super) fn stored_text(&self, seq: Seq, role: &str) -> Option<String> {
        let leaf = self.node.store().entry(seq).ok()??;
        Some(String::from_utf8_lossy(&self.stored_payload(&EntryView::parse(&leaf).ok()?, role)?).into_owned())
    }

    /// An entry's payload of a role, unless it was erased.
    fn stored_payload(&self, entry: &EntryView<'_>, role: &str) -> Option<Vec<u8>> {
        let commitment = entry.payloads().find(|payload| payload.role == role)?.commitment;
        Some(self.node.store().payload(&TenantId::new(entry.tenant).ok()?, &commitment).ok()??.bytes.to_vec())
    }
}

/// Reads the payload `facts`.
fn relied_on(payload: &[u8]) -> Option<Vec<FactReference>> {
    let reference = |read: &Value| {
        let text = |name: &str| read.get(name).and_then(Value::as_str).map(str::to_owned);
        let seq = read.get("entry").and_then(Value::as_u64).unwrap_or(0);
        FactReference { fact: text("fact").unwrap_or_default(), key: text("key"), seq, value: String::new() }
    };
    Some(serde_json::from_slice::<Value>(payload).ok()?.get("relied_on")?.as_array()?.iter().map(reference).collect())
}

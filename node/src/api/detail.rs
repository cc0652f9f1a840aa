//! What an agent is told of a denied call besides the codes, so that it can mend it. It is made from the decision's payloads and is in no leaf: the
//! arguments may have to be erased.

use assent_kernel::bundle::detail_in_context;
use assent_kernel::command::CallContext;
use assent_kernel::event::{CONTEXT_ROLE, DETAIL_ROLE, EventBody, INPUT_ROLE, PolicyDecision, PolicyDetail};
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::StateRead;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId};

use super::Api;

impl Api {
    /// In few words why the call at `seq` was denied, and what to change in it.
    pub(super) fn detail_of_stored(&self, seq: Seq) -> Option<String> {
        let store = self.node.store();
        let leaf = store.entry(seq).ok()??;
        let entry = EntryView::parse(&leaf).ok()?;
        let Some(Ok(EventBody::Decision(decision))) = EventBody::from_value(entry.kind, &entry.body_value().ok()?)
        else {
            return None;
        };
        let tenant = TenantId::new(entry.tenant).ok()?;
        self.detail_for(&decision, |role| {
            let commitment = entry.payloads().find(|payload| payload.role == role)?.commitment;
            Some(store.payload(&tenant, &commitment).ok()??.bytes.to_vec())
        })
    }

    /// The same for a decision that is at hand. `payload` returns the decision's payload of a role.
    pub(super) fn detail_for(
        &self,
        decision: &PolicyDecision,
        payload: impl Fn(&str) -> Option<Vec<u8>>,
    ) -> Option<String> {
        let inputs = payload(INPUT_ROLE)?;
        // A case variant may be one of any layer's names, so the kernel records which argument it is.
        if decision.codes.contains(&ReasonCode::ArgumentsInvalid)
            && !decision.codes.contains(&ReasonCode::ComputeRejected)
            && let Some(reason) = payload(DETAIL_ROLE).and_then(|bytes| PolicyDetail::read(&bytes)?.reasons.pop())
        {
            return Some(reason);
        }
        let context = payload(CONTEXT_ROLE).and_then(|bytes| CallContext::decode(&bytes).ok()).unwrap_or_default();
        let bundle = decision.bundle.and_then(|hash| self.node.store().view().bundle(&hash));
        let rules = decision.rules.as_ref().map(|rules| rules.shown.as_slice()).unwrap_or_default();
        detail_in_context(bundle.as_deref(), (&decision.tool, &inputs, &context), &decision.codes, rules)
            // Nothing about this call in particular: what the main reason means for every call.
            .or_else(|| decision.codes.first().map(|code| code.description().to_owned()))
    }
}

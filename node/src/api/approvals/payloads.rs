//! The payloads that an approver may read: those of one call that it is asked about or has voted on.

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::grant_deadline;
use assent_kernel::decide::people::Person;
use assent_kernel::event::{
    ANSWER_ROLE, CONDITIONS_ROLE, EventBody, INPUT_ROLE, JUSTIFICATION_ROLE, MODIFIED_ROLE, QUESTION_ROLE, REFUSAL_ROLE,
};
use assent_kernel::rules::knows_people;
use assent_kernel::state::keys::ApprovalStatus;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;
use assent_proto::v1::PayloadRequest;

use super::sees_text;
use crate::api::scans::Scan;
use crate::api::{Api, errors};
use crate::consensus::outcome::ApiError;

/// The payloads that make up a request and its discussion. Outputs and the policy's own payloads are not among them.
const ROLES: [&str; 7] =
    [INPUT_ROLE, MODIFIED_ROLE, JUSTIFICATION_ROLE, REFUSAL_ROLE, CONDITIONS_ROLE, QUESTION_ROLE, ANSWER_ROLE];

/// Whether an approver asks for a payload of the call of the request's `approval_id` or `vote_seq`, without its key.
pub(in crate::api) async fn is_of_own_call(
    scan: &Scan,
    commitment: Hash,
    request: &PayloadRequest,
) -> Result<bool, ApiError> {
    let names_call = !request.approval_id.is_empty() || request.vote_seq != 0;
    if scan.caller.role != Role::Approver || !names_call || request.with_key {
        return Ok(false);
    }
    let (caller, request) = (scan.caller.clone(), request.clone());
    let check = move |api: &Api| {
        if !knows_people(api.node.store().view().as_ref()) {
            return Ok(false);
        }
        let entry = |seq| api.node.store().entry(Seq(seq)).map_err(errors::storage);
        let own = match request.vote_seq {
            0 => waiting_call(api, &caller, &request.approval_id),
            seq => entry(seq)?.and_then(|leaf| voted_call(api, &caller, &leaf)),
        };
        Ok(own.is_some() && own == entry(request.seq)?.and_then(|leaf| call_of_payload(&caller, &leaf, commitment)))
    };
    scan.slice(check).await
}

/// The call of an approval that concerns the caller and can still be granted or withdrawn.
fn waiting_call(api: &Api, caller: &Caller, id: &str) -> Option<String> {
    let (view, now) = (api.node.store().view(), api.node.now());
    let record = view.get(&StateKey::Approval(caller.tenant.clone(), id.to_owned()))?;
    let Record::Approval(known) = &*record else { return None };
    let is_open = (known.status == ApprovalStatus::Pending && known.expires > now)
        || grant_deadline(view.as_ref(), &caller.tenant, id, now).is_some();
    (is_open && sees_text(view.as_ref(), caller, id)).then(|| known.decision.clone())
}

/// The call on which an entry records a counted vote of the caller. Anybody can cast a vote that does not count.
fn voted_call(api: &Api, caller: &Caller, leaf: &[u8]) -> Option<String> {
    let (_, EventBody::HitlDecision(vote)) = parse(caller, leaf)? else { return None };
    let person = Person::of(api.node.store().view().as_ref(), &caller.tenant, caller.subject.as_deref()?);
    (vote.counted && person.has_subject(&vote.approver)).then_some(vote.decision)
}

/// The call that an entry is about, if it commits to the payload in one of the [`ROLES`].
fn call_of_payload(caller: &Caller, leaf: &[u8], commitment: Hash) -> Option<String> {
    let (entry, body) = parse(caller, leaf)?;
    entry.payloads().find(|payload| payload.commitment == commitment && ROLES.contains(&&*payload.role))?;
    match body {
        EventBody::Decision(decision) if decision.effects.approval.is_some() => {
            let later = decision.effects.call.as_ref().or(decision.effects.replaces.as_ref());
            Some(later.cloned().unwrap_or_else(|| entry.event_id.to_string()))
        }
        EventBody::HitlDecision(vote) => Some(vote.decision),
        EventBody::QuestionAnswered(answer) => Some(answer.decision),
        _ => None,
    }
}

/// An entry of the caller's tenant.
fn parse<'a>(caller: &Caller, leaf: &'a [u8]) -> Option<(EntryView<'a>, EventBody)> {
    let entry = EntryView::parse(leaf).ok().filter(|entry| entry.tenant == caller.tenant.as_str())?;
    let body = EventBody::from_value(entry.kind, &entry.body_value().ok()?)?.ok()?;
    Some((entry, body))
}

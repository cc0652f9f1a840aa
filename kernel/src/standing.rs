//! Approvals that stand for a call. A call is known by what it says, so that it finds its approval under whatever request id it is asked again.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;

use crate::codec::Writer;
use crate::command::Evaluate;
use crate::state::keys::EndUsersRecord;
use crate::state::{Record, StateKey, StateRead};
use crate::value::parse_object;

/// What tells a call from others for the people who approve it: whose it is, on whose behalf, where, and what its arguments say, however they
/// are written. `None` when they are no JSON object.
pub(crate) fn digest_of_approved(subject: &str, evaluate: &Evaluate) -> Option<Hash> {
    let args = parse_object(&evaluate.inputs).ok()?;
    let mut call = Writer::new();
    call.fixed(b"assent approved call/1\n");
    call.text(&evaluate.environment);
    call.text(subject);
    call.count(evaluate.context.on_behalf_of.len());
    evaluate.context.on_behalf_of.iter().for_each(|subject| call.text(subject));
    call.text(&evaluate.tool);
    // Other roots make it another call: a decision under an agent's own roots must not answer a gateway's request.
    evaluate.context.path_roots().for_each(|root| call.text(root));
    Some(sha256(&[&call.finish(), &args.canonical_bytes()]))
}

/// The key of a call's approval and refusal if they are bound to a run. Unbound ones are under the call's digest itself.
pub(crate) fn in_run(call: &Hash, run_id: &str) -> Hash {
    sha256(&[b"assent call in run/1\n", &call.0, run_id.as_bytes()])
}

/// The same if they are bound to an end user; `None` if that user has neither.
pub(crate) fn for_end_user(state: &impl StateRead, tenant: &TenantId, call: &Hash, end_user: &str) -> Option<Hash> {
    let found = state.get(&StateKey::EndUsers(tenant.clone(), *call))?;
    let Record::EndUsers(known) = &*found else { return None };
    known.aliases.iter().find(|(user, _)| user == end_user).map(|(_, alias)| for_alias(call, alias))
}

pub(crate) fn for_alias(call: &Hash, alias: &str) -> Hash {
    sha256(&[b"assent call of end user/1\n", &call.0, alias.as_bytes()])
}

/// The end users who have an approval or a refusal of a call.
pub(crate) fn end_users(state: &impl StateRead, tenant: &TenantId, call: &Hash) -> EndUsersRecord {
    match state.get(&StateKey::EndUsers(tenant.clone(), *call)).as_deref() {
        Some(Record::EndUsers(known)) => known.clone(),
        _ => EndUsersRecord::default(),
    }
}

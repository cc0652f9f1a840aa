//! Approvals that stand for a call. A call is known by what it says, so that it finds its approval under whatever request id it is asked again.

use assent_ledger::hash::{Hash, sha256};

use crate::codec::Writer;
use crate::command::Evaluate;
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

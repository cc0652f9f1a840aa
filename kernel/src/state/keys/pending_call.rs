//! The call that an approval is about. It goes when the approval ends, or when one of its payloads is erased.

use assent_ledger::hash::Hash;

use crate::codec::{Bytes, List, Pair, Plain, Text, record};
use crate::command::Evaluate;
use crate::limits::{BUDGETS_PER_CALL_MAX, INPUTS_BYTES_MAX, LATCHES_MAX, NAME_BYTES_MAX, TEXT_BYTES_MAX};
use crate::terms::request_id::RequestId;

/// Most payloads that a waiting call is made up of: arguments and context as they were asked for, other arguments that were asked about, and those that
/// an approver has put in their place; and one more for an end user.
const PAYLOADS_MAX: usize = 5;

record! {
    /// A call that waits.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct PendingCall {
        /// The call as it was asked for. Its subject is the one that was found, whether proven or stated.
        pub evaluate: Evaluate,
        /// Whether the subject was proven.
        pub attested: bool,
        /// The caller's id of the request.
        pub request_id: RequestId,
        /// The arguments that an approver put in place of the caller's.
        pub modified: Option<Vec<u8>> as Bytes<INPUTS_BYTES_MAX>,
        /// The latches that the call moved when it was asked for, and to which step: it does not move them again.
        pub latches: Vec<(String, u8)> as List<Pair<Text<TEXT_BYTES_MAX>, Plain>, { 2 * LATCHES_MAX }>,
        /// Keys of the rates that the call was taken from when it was asked for: it is not taken from them again.
        pub rates: Vec<String> as List<Text<TEXT_BYTES_MAX>, BUDGETS_PER_CALL_MAX>,
        /// Commitments of the payloads that the call is made up of. With any of them erased there is nothing to agree to.
        pub payloads: Vec<Hash> as List<Plain, PAYLOADS_MAX>,
    }

    /// That a payload is part of a waiting call, or holds conditions of its approval.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct PendingPayloadRecord {
        /// The call's approval.
        pub approval: String as Text<NAME_BYTES_MAX>,
    }
}

impl PendingCall {
    /// An approver puts other arguments in the place of what was asked for.
    pub(crate) fn modify(&mut self, inputs: Vec<u8>, payload: Option<Hash>) {
        self.modified = Some(inputs);
        // What the caller asked for comes first, and stays. Of arguments that others took the place of, a commitment may stay with it: that
        // they are erased voids a call that is not about them any more, which is safe.
        self.payloads.truncate(PAYLOADS_MAX - 2 + usize::from(self.evaluate.context.end_user().is_some()));
        self.payloads.extend(payload);
    }
}

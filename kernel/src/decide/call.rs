//! A call that is to be decided, and what it was asked for before.

use crate::bundle::{ApprovalNeed, Granted};
use crate::command::{Caller, Command, Evaluate, RequestId, VerifiedIdentity};
use crate::state::keys::PendingCall;
use crate::value::Object;

/// A call that is to be decided. It need not be the command's own: an approval decides the call that it was asked for.
#[derive(Clone, Copy)]
pub(super) struct CallRequest<'a> {
    /// Who asked.
    pub(super) caller: &'a Caller,
    /// The caller's verified identity, if it exchanged a token.
    pub(super) identity: Option<&'a VerifiedIdentity>,
    /// The caller's id of the request.
    pub(super) request_id: RequestId,
    /// The call.
    pub(super) evaluate: &'a Evaluate,
    /// Its arguments, if they are parsed already.
    pub(super) arguments: Option<&'a Object>,
    /// When the call was asked for before and waited for people: what it was taken into then, once, and is not taken into again.
    pub(super) again: Option<EarlierAttempt<'a>>,
    /// The approval that was given for exactly this call.
    pub(super) approved_by: Option<GrantedApproval<'a>>,
}

/// What a call that waited for people was taken into when it was asked for.
#[derive(Clone, Copy, Default)]
pub(super) struct EarlierAttempt<'a> {
    /// The latches that it moved, and to which step.
    pub(super) latches: &'a [(String, u8)],
    /// Keys of the rates that it was taken from.
    pub(super) rates: &'a [String],
    /// Whether people have put other arguments in the place of the caller's.
    pub(super) modified: bool,
    /// Whether the caller requests it again before people have answered.
    pub(super) still_waits: bool,
    /// The approval that the call waits for with modified arguments. The policy's view of the caller's own then does not matter.
    pub(super) modified_under: Option<&'a ApprovalNeed>,
    /// The call's id if it has started, so that it holds its budgets and idempotency key.
    pub(super) started: Option<&'a str>,
}

/// An approval that enough people have given.
#[derive(Clone, Copy)]
pub(super) struct GrantedApproval<'a> {
    /// The approval.
    pub(super) approval: &'a str,
    /// Who has agreed: it satisfies what asks for no more than that.
    pub(super) granted: Granted<'a>,
    /// What they tie their word to.
    pub(super) conditions: &'a [String],
    /// Whether the approval demanded signed votes.
    pub(super) signed: bool,
    /// Whether the call was added to the contract's sums before kernel version 13, which cannot be undone.
    pub(super) is_charged: bool,
}

impl<'a> EarlierAttempt<'a> {
    /// The attempt that opened an approval.
    pub(super) fn of(pending: &'a PendingCall) -> Self {
        EarlierAttempt { latches: &pending.latches, rates: &pending.rates, ..EarlierAttempt::default() }
    }
}

impl<'a> CallRequest<'a> {
    /// A call that this command asks for, and that has not waited for people.
    pub(super) fn of(command: &'a Command, evaluate: &'a Evaluate) -> Self {
        let Command { caller, request_id, .. } = command;
        CallRequest {
            caller,
            identity: None,
            request_id: *request_id,
            evaluate,
            arguments: None,
            again: None,
            approved_by: None,
        }
    }

    /// Whether a suspended call is only checked against a new policy.
    pub(super) fn has_started(&self) -> bool {
        self.again.is_some_and(|again| again.started.is_some())
    }

    /// Whether the contract's sums already include the call.
    pub(super) fn is_charged(&self) -> bool {
        self.has_started() || self.approved_by.is_some_and(|given| given.is_charged)
    }

    /// The credential's subject, or the one that a tenant-wide credential states.
    pub(super) fn subject(&self) -> Option<&'a str> {
        self.caller.subject.as_deref().or(self.evaluate.subject.as_deref())
    }
}

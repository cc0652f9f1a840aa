//! Events that are plain: the body says how the state changes, and which command it came from. Both stand beside the body.

use assent_ledger::ids::{TenantId, Time};

use crate::command::CommandBody;
use crate::state::StateWrite;

/// A plain event.
pub(crate) trait Plain {
    /// Makes it so.
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, at: Time);

    /// The command that it came from, for a replay; `justification` is its reason in words or its name, or a stand-in when that was erased.
    fn command(&self, tenant: TenantId, at: Time, justification: Vec<u8>) -> CommandBody;
}

//! What requests of the protocol ask the kernel for. A node makes commands of what clients send; a scenario makes the same commands of its steps.
//!
//! Only what the kernel cannot see is checked here: the shapes of the wire. What a field may hold is said once, where the kernel declares its
//! command, and `Command::check` asks for it.

mod call;
mod control;
mod envelope;
mod events;
mod execution;
pub mod field;
mod grants;
mod identity;
mod memory;
mod messages;
mod object;
mod quotas;
mod registry;
mod retention;
mod runs;
mod signals;
mod signing;
mod token;

pub use envelope::{ToolRequestEnvelope, differing_claim};
pub use events::event_commands;
pub use execution::{RedeemEvaluated, decisions_seq};
pub use identity::{issuer_message, issuer_message_with};
pub use quotas::quota_infos;
pub use registry::{created, endorsement, role};
pub use signing::vote_terms;
pub use token::{NamedCall, arguments, call_hash};

use assent_kernel::command::{CommandBody, RequestId};

/// A field that is not what it must be; the text names the field, what is wrong with it and what would be right.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Malformed(pub String);

/// A request's id and what it asks for.
pub type CommandParts = Result<(RequestId, CommandBody), Malformed>;

/// A request that asks for a command.
pub trait Ask {
    /// Makes the command.
    fn ask(self) -> CommandParts;
}

#[cfg(test)]
mod testing {
    use assent_kernel::command::{Caller, Command, Role};
    use assent_kernel::stamp::Stamp;
    use assent_ledger::ids::{TenantId, Time};

    use super::CommandParts;

    pub(crate) const ID: &str = "018bcfe5-6800-7909-8909-090909090909";

    /// What a node answers to a request that it refuses at its door.
    pub(crate) fn refusal(asked: CommandParts) -> String {
        let (request_id, body) = match asked {
            Ok(parts) => parts,
            Err(malformed) => return malformed.0,
        };
        let tenant = TenantId::new("acme").unwrap();
        let caller = Caller { tenant, subject: None, attested: false, role: Role::Agent, credential: "c".to_owned() };
        let stamp = Stamp { time: Time(5), seed: [1; 32] };
        Command { request_id, stamp, caller, body }.check().unwrap_err().to_string()
    }
}

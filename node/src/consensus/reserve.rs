//! The commands that may use the disk reserve: those that stop a tenant or erase its data, and those without which nothing can be pruned.

use assent_kernel::command::{
    Batch, Command, CommandBody, ControlCommand, GrantCommand, IdentityCommand, RetentionCommand, Role, SigningCommand,
};
use assent_ledger::signing::Change;
use openraft::EntryPayload;

use super::outcome::ApiError;
use crate::store::disk_space::Room;
use crate::store::replication::types::Entry;

/// Whether a command engages a kill switch, revokes or erases.
pub(crate) fn is_protective(body: &CommandBody) -> bool {
    match body {
        CommandBody::RevokeCredential { .. } | CommandBody::DisablePrincipal { .. } => true,
        CommandBody::Control(command) => matches!(
            **command,
            ControlCommand::KillSwitch { engaged: true, .. }
                | ControlCommand::SetTenantDisabled { disabled: true, .. }
                | ControlCommand::ErasePayload { .. }
        ),
        CommandBody::Grant(command) => matches!(**command, GrantCommand::Revoke { .. }),
        CommandBody::Identity(command) => {
            matches!(**command, IdentityCommand::RemoveIssuer { .. } | IdentityCommand::ExpireCredential { .. })
        }
        CommandBody::Signing(command) => {
            matches!(&**command, SigningCommand::ChangeSigners { change, .. } if matches!(change.change, Change::Revoke(_)))
        }
        CommandBody::Retention(command) => matches!(**command, RetentionCommand::Offboard { .. }),
        _ => false,
    }
}

/// Seals advance ledger time and archive the open span, and ticks end the decisions that pruning would have to keep.
fn enables_pruning(command: &Command) -> bool {
    command.caller.role == Role::Node
        && match &command.body {
            CommandBody::Seal { .. } | CommandBody::Cosigned(_) | CommandBody::Anchored(_) | CommandBody::Tick => true,
            CommandBody::Control(control) => matches!(**control, ControlCommand::SetDefaultRetention { .. }),
            _ => false,
        }
}

fn may_use_reserve(command: &Command) -> bool {
    is_protective(&command.body) || enables_pruning(command)
}

impl Room {
    /// Whether the leader may propose a command. The API has already charged a protective command to its tenant's share.
    pub(crate) fn admit_command(&self, command: &Command) -> Result<(), ApiError> {
        self.admit().or_else(|full| if self.has_reserve() && may_use_reserve(command) { Ok(()) } else { Err(full) })
    }

    /// Whether a follower may append these entries.
    pub(crate) fn admits_entries(&self, entries: &[Entry]) -> bool {
        let is_reserved = |entry: &Entry| match &entry.payload {
            EntryPayload::Normal(batch) => {
                Batch::decode(&batch.bytes).is_ok_and(|batch| batch.commands.iter().all(may_use_reserve))
            }
            // A new leader commits nothing before its first, empty entry.
            _ => true,
        };
        entries.is_empty()
            || self.is_enough_to_follow()
            || (self.has_reserve_to_follow() && entries.iter().all(is_reserved))
    }
}

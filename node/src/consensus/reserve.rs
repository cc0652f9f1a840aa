//! The commands that may use the disk reserve: those that stop a tenant or erase its data, and those without which nothing can be pruned.

use assent_kernel::command::{
    ApprovalAction, ApprovalCommand, Batch, Command, CommandBody, ControlCommand, GrantCommand, IdentityCommand,
    MemoryCommand, RetentionCommand, Role, RunCommand, SigningCommand, VerifiedToken,
};
use assent_kernel::terms::run::RunMode;
use assent_ledger::signing::Change;
use openraft::EntryPayload;

use super::leadership::Leadership;
use super::outcome::ApiError;
use crate::store::disk_space::{Claim, Room};
use crate::store::replication::types::Entry;

/// Whether a command engages a kill switch, revokes, erases, denies or withdraws an approval, quarantines, or places a legal hold.
pub(crate) fn is_protective(body: &CommandBody) -> bool {
    let denies =
        |vote: &ApprovalCommand| matches!(vote.action, ApprovalAction::Deny | ApprovalAction::DenyWithMessage(_));
    match body {
        CommandBody::Approval(vote) => denies(vote),
        CommandBody::Run(command) => {
            matches!(**command, RunCommand::SetRunMode { mode, .. } if mode != RunMode::Normal)
        }
        CommandBody::Memory(command) => matches!(&**command, MemoryCommand::Quarantine(change) if change.quarantined),
        CommandBody::RevokeCredential { .. } | CommandBody::DisablePrincipal { .. } => true,
        CommandBody::Control(command) => matches!(
            **command,
            ControlCommand::KillSwitch { engaged: true, .. }
                | ControlCommand::SetTenantDisabled { disabled: true, .. }
                | ControlCommand::ErasePayload { .. }
        ),
        CommandBody::Grant(command) => matches!(**command, GrantCommand::Revoke { .. }),
        CommandBody::Identity(command) => {
            matches!(
                **command,
                IdentityCommand::RemoveIssuer { .. }
                    | IdentityCommand::ExpireCredential { .. }
                    | IdentityCommand::EndRoles { .. }
            )
        }
        CommandBody::Signing(command) => match &**command {
            SigningCommand::ChangeSigners { change, .. } => matches!(change.change, Change::Revoke(_)),
            SigningCommand::Vote { vote, .. } => denies(vote),
            _ => false,
        },
        CommandBody::Retention(command) => {
            matches!(**command, RetentionCommand::Offboard { .. } | RetentionCommand::PlaceHold { .. })
        }
        _ => false,
    }
}

/// The token of a token exchange.
pub(crate) fn exchanged_token(body: &CommandBody) -> Option<&VerifiedToken> {
    let CommandBody::Identity(command) = body else { return None };
    command.token()
}

/// How much of its tenant's share a command may use; `None` if it may use none.
pub(crate) fn share_claim(command: &Command) -> Option<Claim> {
    if let Some(token) = exchanged_token(&command.body) {
        return matches!(token.role, Role::TenantAdmin | Role::Approver | Role::Operator)
            .then_some(Claim::AdminExchange);
    }
    is_protective(&command.body).then(|| match &command.body {
        _ if command.caller.role == Role::Agent => Claim::Agent,
        CommandBody::Control(control) if matches!(**control, ControlCommand::KillSwitch { .. }) => Claim::KillSwitch,
        _ => Claim::Protective,
    })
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
    share_claim(command).is_some() || enables_pruning(command)
}

impl Leadership {
    /// Whether every majority of responding voters includes one that is short of space. An ordinary entry could then block all later ones.
    pub(crate) fn quorum_lacks_space(&self) -> bool {
        let (peers, lately) = (self.network.peers(), self.config.raft.lately());
        let short = peers.short_of_space(lately);
        if short.is_empty() {
            return false;
        }
        let voters = self.voters();
        let has_space = |id: &&u64| **id == self.id.0 || peers.has_space(**id, lately);
        short.iter().any(|id| voters.contains_key(id)) && 2 * voters.keys().filter(has_space).count() <= voters.len()
    }
}

impl Room {
    /// Whether the leader may propose a command. The API has already charged a protective command to its tenant's share.
    pub(crate) fn admit_command(&self, command: &Command) -> Result<(), ApiError> {
        self.admit().or_else(|full| if self.has_reserve() && may_use_reserve(command) { Ok(()) } else { Err(full) })
    }

    /// Whether a follower may append these entries.
    pub(crate) fn admits_entries(&self, entries: &[Entry]) -> bool {
        let is_reserved = |batch: Batch| batch.commands.iter().all(may_use_reserve);
        let ordinary_bytes = |entry: &Entry| match &entry.payload {
            EntryPayload::Normal(batch) if !Batch::decode(&batch.bytes).is_ok_and(is_reserved) => {
                batch.bytes.len() as u64
            }
            // This includes a new leader's first, empty entry, before which it commits nothing.
            _ => 0,
        };
        entries.is_empty()
            || self.is_enough_to_follow()
            || (self.has_reserve_to_follow() && self.take_catch_up(entries.iter().map(ordinary_bytes).sum()))
    }
}

//! Chooses the lost entries that a restore applies again: those that restrict. Whatever grants is left to the operator, because a restore may
//! be the response to an intruder.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

use assent_kernel::command::{CommandBody, ControlCommand, RetentionCommand};
use assent_kernel::event::{EventBody, HoldPlaced, MemoryOp};
use assent_kernel::state::keys::ApprovalStatus;
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::{Seq, TenantId, Time, TreeSize};
use assent_ledger::signing::Change;

/// An administrative entry that was anchored and lost.
pub(super) struct LostEntry {
    pub seq: Seq,
    pub tenant: TenantId,
    /// What it is about.
    pub subject: String,
    pub body: EventBody,
    /// An earlier restore lost it too and did not repeat it unchanged, perhaps on purpose.
    pub was_left_out: bool,
}

impl LostEntry {
    /// Whether it destroys payload keys.
    pub const fn destroys(&self) -> bool {
        matches!(self.body, EventBody::PayloadErased(_) | EventBody::TenantOffboarded(_))
    }
}

impl fmt::Display for LostEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text =
            format!("entry {}, tenant {}: {} {}", self.seq, self.tenant, self.body.kind(), self.subject.escape_debug());
        write!(f, "{}{}", text.trim_end(), if self.was_left_out { " (already lost by an earlier restore)" } else { "" })
    }
}

/// What an entry is about; `None` unless an operator may have to repeat it.
pub(super) fn subject_of(body: &EventBody) -> Option<String> {
    Some(match body {
        EventBody::CredentialRegistered(it) => it.name.clone(),
        EventBody::CredentialRevoked(it) => it.name.clone(),
        EventBody::CredentialExpirySet(it) => it.name.clone(),
        EventBody::PrincipalRegistered(it) => it.subject.clone(),
        EventBody::PrincipalDisabled(it) => it.subject.clone(),
        EventBody::PrincipalEnabled(it) => it.subject.clone(),
        EventBody::RolesEnded(it) => it.subject.clone(),
        EventBody::OwnerSet(it) => it.subject.clone(),
        EventBody::PersonLinked(it) => format!("{} {}", it.subject, it.other),
        EventBody::PersonUnlinked(it) => it.subject.clone(),
        EventBody::IssuerSet(it) => it.issuer.name.clone(),
        EventBody::IssuerRemoved(it) => it.name.clone(),
        EventBody::HoldPlaced(it) => it.name.clone(),
        EventBody::HoldReleased(it) => it.name.clone(),
        EventBody::KeyEndorsed(it) if it.node.is_none() => it.key_name.clone(),
        EventBody::KeyRetired(it) => format!("{} {}", it.role, it.key_name),
        EventBody::BundleActivated(it) => format!("{} {}", it.environment, it.bundle),
        EventBody::RuntimeRulesSet(it) => it.environment.clone(),
        EventBody::KillSwitchSet(it) => format!("{} engaged={}", it.target.key(), it.engaged),
        EventBody::TenantDisabled(it) => format!("disabled={}", it.disabled),
        EventBody::PayloadErased(it) => format!("a payload of entry {}", it.entry),
        EventBody::RetentionSet(it) => format!("{} days", it.days),
        EventBody::KernelActivated(it) => format!("version {}", it.version),
        EventBody::CapabilityRevoked(it) => it.lease.clone(),
        EventBody::HitlDecision(it) if it.counted && it.status == ApprovalStatus::Denied => {
            format!("denied {}", it.approval)
        }
        EventBody::MemoryAccess(it)
            if it.effective == Verdict::Allow && matches!(it.op, MemoryOp::Forget | MemoryOp::Quarantine) =>
        {
            format!("{} {} {}", it.op.name(), it.namespace, it.key.as_deref().unwrap_or_default())
        }
        EventBody::TenantCreated(it) if it.named.is_some() => String::new(),
        EventBody::RunModeChanged(_)
        | EventBody::TenantOffboarded(_)
        | EventBody::TenantConfigured(_)
        | EventBody::RetentionConfigured(_)
        | EventBody::RetentionEnded(_)
        | EventBody::QuotasSet(_)
        | EventBody::SignersChanged(_)
        | EventBody::AgentKeyRegistered(_)
        | EventBody::AgentKeyRotated(_) => String::new(),
        _ => return None,
    })
}

/// The circumstances of a restore.
pub(super) struct Restore<'a> {
    /// The size of the restored ledger.
    pub size: TreeSize,
    pub now: Time,
    /// Whether all lost entries could be read.
    pub is_complete: bool,
    pub skip: &'a [RangeInclusive<u64>],
}

/// The entries in the order of their application, each with its command, or `None` if it is left to the operator.
pub(super) fn plan<'a>(entries: &'a [LostEntry], restore: &Restore<'_>) -> Vec<(&'a LostEntry, Option<CommandBody>)> {
    let (mut disabled, mut destroying, mut steps) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    // Backwards, because some entries are repeated only if a later one needs them.
    for entry in entries.iter().rev() {
        let is_wanted = match &entry.body {
            // The key of a lost payload is lost too, and its position will be reused.
            EventBody::PayloadErased(it) if it.entry.0 >= restore.size.0 => continue,
            _ if entry.was_left_out || restore.skip.iter().any(|range| range.contains(&entry.seq.0)) => false,
            // A person needs no registration to sign in, but does need one to be disabled.
            EventBody::PrincipalRegistered(it) => disabled.contains(&(&entry.tenant, &it.subject)),
            // An entry that cannot be read may have placed the hold again.
            EventBody::HoldReleased(_) => restore.is_complete && destroying.contains(&entry.tenant),
            _ => true,
        };
        match &entry.body {
            EventBody::PrincipalDisabled(it) if is_wanted => disabled.extend([(&entry.tenant, &it.subject)]),
            _ if is_wanted && entry.destroys() => destroying.extend([entry.tenant.clone(), TenantId::system()]),
            _ => {}
        }
        steps.push((entry, command(entry, restore).filter(|_| is_wanted)));
    }
    steps.reverse();
    rename_replaced_holds(&mut steps);
    // A disabled tenant refuses some commands, and it may have been enabled for them.
    steps.sort_by_key(|(entry, _)| matches!(entry.body, EventBody::TenantDisabled(_)));
    steps
}

/// A hold whose release is not repeated keeps its name, so a later hold with that name needs another, and a later release must not end it.
fn rename_replaced_holds(steps: &mut [(&LostEntry, Option<CommandBody>)]) {
    let mut kept = BTreeSet::new();
    for (entry, command) in steps.iter_mut().filter(|(entry, _)| !entry.was_left_out) {
        if let EventBody::HoldReleased(it) = &entry.body {
            let hold = (entry.tenant.clone(), it.name.clone());
            if command.is_none() || kept.contains(&hold) {
                *command = None;
                kept.insert(hold);
            }
        } else if let Some(CommandBody::Retention(command)) = command
            && let RetentionCommand::PlaceHold { tenant, name, .. } = &mut **command
            && kept.contains(&(tenant.clone(), name.clone()))
        {
            *name = format!("{name:.40}-{}", entry.seq);
        }
    }
}

fn command(entry: &LostEntry, restore: &Restore<'_>) -> Option<CommandBody> {
    let tenant = entry.tenant.clone();
    let is_repeated = match &entry.body {
        EventBody::PrincipalDisabled(it) => {
            return Some(CommandBody::DisablePrincipal { tenant, subject: it.subject.clone() });
        }
        EventBody::KillSwitchSet(it) if it.engaged => {
            let switch = ControlCommand::KillSwitch {
                tenant,
                target: it.target.clone(),
                engaged: true,
                justification: Vec::new(),
            };
            return Some(CommandBody::Control(Box::new(switch)));
        }
        EventBody::CredentialExpirySet(it) if it.expires <= restore.now => {
            return Some(CommandBody::RevokeCredential { tenant, name: it.name.clone() });
        }
        // It covers all future entries, which now begin at an earlier position.
        EventBody::HoldPlaced(it) if it.through.is_none() => {
            let hold = HoldPlaced { from: it.from.min(Seq(restore.size.0)), ..(**it).clone() };
            return EventBody::from(hold).plain_command(tenant, restore.now, Vec::new());
        }
        EventBody::RetentionConfigured(it) => !it.destroy_expired,
        EventBody::TenantDisabled(it) => it.disabled,
        EventBody::SignersChanged(it) => matches!(it.change, Change::Revoke(_)),
        EventBody::CredentialRevoked(_)
        | EventBody::CredentialExpirySet(_)
        | EventBody::IssuerRemoved(_)
        | EventBody::RolesEnded(_)
        | EventBody::PrincipalRegistered(_)
        | EventBody::HoldPlaced(_)
        | EventBody::HoldReleased(_)
        | EventBody::PayloadErased(_)
        | EventBody::TenantOffboarded(_) => true,
        _ => false,
    };
    entry.body.plain_command(tenant, restore.now, Vec::new()).filter(|_| is_repeated)
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::event::{
        CredentialExpirySet, HoldReleased, PayloadErased, PrincipalDisabled, PrincipalRegistered, TenantDisabled,
    };
    use assent_ledger::hash::Hash;

    fn commands(bodies: Vec<EventBody>, is_complete: bool) -> Vec<CommandBody> {
        let entry = |(body, seq)| LostEntry {
            seq: Seq(seq),
            tenant: "acme".parse().unwrap(),
            subject: subject_of(&body).unwrap(),
            body,
            was_left_out: false,
        };
        let entries: Vec<_> = bodies.into_iter().zip(10..).map(entry).collect();
        let restore = Restore { size: TreeSize(10), now: Time(100), is_complete, skip: &[] };
        plan(&entries, &restore).into_iter().filter_map(|(_, command)| command).collect()
    }

    fn names(bodies: Vec<EventBody>) -> Vec<&'static str> {
        commands(bodies, true).iter().map(CommandBody::name).collect()
    }

    #[test]
    fn nothing_is_granted_and_a_tenant_is_disabled_last() {
        let registered = |subject: &str| PrincipalRegistered { subject: subject.into(), owner: None }.into();
        let tenant = |disabled| TenantDisabled { disabled }.into();
        let disabled = PrincipalDisabled { subject: "leaver".into() }.into();
        let bodies = vec![tenant(true), tenant(false), registered("joiner"), registered("leaver"), disabled];
        assert_eq!(names(bodies), ["register-principal", "disable-principal", "disable-tenant"]);
    }

    #[test]
    fn a_past_expiry_revokes_and_a_reused_position_is_not_erased() {
        let expiry =
            |at| CredentialExpirySet { expires: Time(at), name: "a".into(), token_hash: Hash::default() }.into();
        let erased = |seq| PayloadErased { commitment: Hash::default(), entry: Seq(seq) }.into();
        let bodies = vec![expiry(101), expiry(100), erased(9), erased(10)];
        assert_eq!(names(bodies), ["expire-credential", "revoke-credential", "erase-payload"]);
    }

    #[test]
    fn an_open_hold_covers_reused_positions_and_is_released_only_for_an_erasure() {
        let placed = HoldPlaced { from: Seq(15), name: "case".into(), through: None }.into();
        let erased = PayloadErased { commitment: Hash::default(), entry: Seq(1) }.into();
        let bodies = vec![placed, HoldReleased { name: "case".into() }.into(), erased];
        assert_eq!(names(bodies.clone()), ["place-hold", "release-hold", "erase-payload"]);
        assert_eq!(commands(bodies.clone(), false).len(), 2, "a gap keeps the hold");
        let (tenant, name) = ("acme".parse().unwrap(), "case".into());
        let hold =
            RetentionCommand::PlaceHold { tenant, name, from: Seq(10), through: None, justification: Vec::new() };
        assert_eq!(commands(bodies[..2].to_vec(), true), [hold.into()]);
    }

    #[test]
    fn a_replaced_hold_stays_beside_its_successor() {
        let placed = HoldPlaced { from: Seq(0), name: "case".into(), through: None }.into();
        let (tenant, name) = ("acme".parse().unwrap(), "case-11".into());
        let hold = RetentionCommand::PlaceHold { tenant, name, from: Seq(0), through: None, justification: Vec::new() };
        assert_eq!(commands(vec![HoldReleased { name: "case".into() }.into(), placed], true), [hold.into()]);
    }
}

//! What a request needs, and whether it is exempt. Where that depends on the decision, the kernel makes a trial decision that is not recorded.

use std::hash::{DefaultHasher, Hash, Hasher};

use assent_kernel::command::{
    Command, CommandBody, ControlCommand, ExecutionCommand, GrantCommand, IdentityCommand, KillTarget, MemoryCommand,
    MessageCommand,
};
use assent_kernel::decide::{Decision, EffectiveLimits};
use assent_kernel::event::{Event, EventBody, PayloadErased};
use assent_kernel::machine::decide_guarded;
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::terms::quota::Quota;
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TenantId;

use super::limits::EXEMPT_COMMAND_BYTES_MAX;
use super::meter::{Demand, Exemption, Key};
use crate::consensus::reserve::is_protective;
use crate::store::Store;
use crate::support::runtime::run_blocking;

/// The tenant whose quotas apply; `None` for the operator's and the nodes' own commands.
pub(super) fn tenant_of(command: &Command) -> Option<&TenantId> {
    Some(command.charged_tenant()).filter(|tenant| !tenant.is_system())
}

fn key(parts: impl Hash) -> Key {
    let mut hasher = DefaultHasher::new();
    parts.hash(&mut hasher);
    hasher.finish()
}

/// The demand of a request, with every limited resource that its commands might add.
pub(super) fn estimate(state: &impl StateRead, limits: &EffectiveLimits, commands: &[&Command]) -> Demand {
    let mut demand = Demand::default();
    for command in commands {
        demand.commands += 1;
        demand.bytes += command.encode().len() as u64;
        demand.policy_bytes += policy_of(&command.body).len() as u64;
        demand.adds.extend(may_add(command).filter(|(quota, _)| limits.limit(*quota).is_some()));
        if limits.limit(Quota::OpenRuns).is_some() {
            demand.adds.extend(may_open_run(state, command).map(|run| (Quota::OpenRuns, run)));
        }
    }
    demand
}

fn policy_of(body: &CommandBody) -> &[u8] {
    match body {
        CommandBody::OfferBundle(offer) => &offer.source,
        CommandBody::Control(control) => match &**control {
            ControlCommand::SetRuntimeRules { source, .. } => source,
            _ => &[],
        },
        _ => &[],
    }
}

/// The counted resource, other than a run, that a command may add.
fn may_add(command: &Command) -> Option<(Quota, Key)> {
    let quota = match &command.body {
        CommandBody::Evaluate(_) => Quota::WaitingCalls,
        CommandBody::Execution(execution) if outcome_target(execution).is_none() => Quota::RunningCalls,
        CommandBody::Memory(memory) => {
            let MemoryCommand::Write(write) = &**memory else { return None };
            return Some((Quota::MemoryValues, key((&write.act.environment, &write.act.namespace, &write.key))));
        }
        CommandBody::RegisterCredential(_) => Quota::Credentials,
        CommandBody::Identity(identity)
            if matches!(**identity, IdentityCommand::ExchangeToken(_) | IdentityCommand::RegisterExpiring { .. }) =>
        {
            Quota::Credentials
        }
        _ => return None,
    };
    // Callers choose request ids, so the key includes the leader's randomness.
    Some((quota, key(command.stamp.seed)))
}

/// The run in which a command acts, unless it exists.
fn may_open_run(state: &impl StateRead, command: &Command) -> Option<Key> {
    let run_id = match &command.body {
        CommandBody::OpenRun(run) => Some(run.run_id.as_str()),
        CommandBody::Evaluate(call) => call.run_id.as_deref(),
        CommandBody::Run(run) => Some(run.run_id()).filter(|id| !id.is_empty()),
        CommandBody::Message(message) => match &**message {
            MessageCommand::Record(record) => record.run_id.as_deref(),
            _ => return None,
        },
        CommandBody::Grant(grant) => match &**grant {
            GrantCommand::Request { terms, .. } | GrantCommand::Delegate { terms, .. } => terms.run_id.as_deref(),
            GrantCommand::Revoke { .. } => return None,
        },
        CommandBody::Memory(memory) => match &**memory {
            MemoryCommand::Write(write) => write.act.run_id.as_deref(),
            MemoryCommand::Read(read) => read.act.run_id.as_deref(),
            MemoryCommand::Release(release) => release.act.run_id.as_deref(),
            MemoryCommand::Forget { act, .. } => act.run_id.as_deref(),
            MemoryCommand::Quarantine(_) => return None,
        },
        _ => return None,
    };
    let tenant = &command.caller.tenant;
    match run_id {
        Some(id) => state.named(StateKey::Run, tenant, &[id]).is_none().then(|| key(("run", id))),
        None => {
            let subject = command.subject()?;
            state.named(StateKey::ImplicitRun, tenant, &[subject]).is_none().then(|| key(("subject", subject)))
        }
    }
}

/// Removes from a demand what its request would not add. A redemption is tried only if its evaluation is already recorded.
pub(super) fn confirm(state: &impl StateRead, commands: &[&Command], demand: &mut Demand) {
    let mut trials = commands.iter().map(|command| trial(state, command));
    // Evaluating a policy can take milliseconds.
    let events = run_blocking(|| trials.find(|events| !events.is_empty())).unwrap_or_default();
    demand.adds.retain(|(quota, _)| events.iter().map(|event| change(*quota, &event.body)).sum::<i32>() > 0);
    demand.is_confirmed = true;
}

/// How an event changes a count.
fn change(quota: Quota, event: &EventBody) -> i32 {
    match (quota, event) {
        (Quota::OpenRuns, EventBody::RunOpened(_))
        | (Quota::WaitingCalls, EventBody::ApprovalRequested(_))
        | (Quota::Credentials, EventBody::CredentialRegistered(_) | EventBody::CredentialExchanged(_)) => 1,
        (Quota::OpenRuns, EventBody::RunClosed(_)) | (Quota::WaitingCalls, EventBody::ApprovalVoid(_)) => -1,
        (Quota::RunningCalls, EventBody::ToolRequest(redemption)) => (redemption.verdict == Verdict::Allow).into(),
        // A resumed call has been counted since its first redemption.
        (Quota::RunningCalls, EventBody::Decision(decision)) => {
            (decision.effects.token_expires.is_some() && decision.effects.resumes.is_none()).into()
        }
        (Quota::MemoryValues, EventBody::MemoryAccess(write)) => {
            write.value.as_ref().is_some_and(|value| value.version == 1 || write.quarantined).into()
        }
        _ => 0,
    }
}

/// The events that a command would record now; none if it is refused or repeats a request.
pub(super) fn trial(state: &impl StateRead, command: &Command) -> Vec<Event> {
    match decide_guarded(state, command) {
        Ok(Decision::Events(events)) => events,
        _ => Vec::new(),
    }
}

/// The call whose outcome a command reports.
fn outcome_target(command: &ExecutionCommand) -> Option<Key> {
    match command {
        ExecutionCommand::Complete(outcome) => Some(key(outcome.seq.0)),
        ExecutionCommand::Settle { seq, .. } => Some(key(seq.0)),
        _ => None,
    }
}

/// The exemption of a command that would take effect, and its target.
pub(super) fn exemption(store: &Store, command: &Command, demand: &Demand) -> Option<(Exemption, Key)> {
    let effect = || trial(store.view().as_ref(), command).into_iter().next();
    if let CommandBody::Execution(execution) = &command.body {
        let target = outcome_target(execution)?;
        let is_accepted = matches!(effect()?.body, EventBody::ToolResponse(it) if it.verdict == Verdict::Allow);
        return is_accepted.then_some((Exemption::Outcome, target));
    }
    let event = is_protective(&command.body).then(effect).flatten()?;
    let is_finite = demand.bytes <= EXEMPT_COMMAND_BYTES_MAX && is_finite(store, &event);
    let target = key((event.body.kind(), event.body.to_value().to_bytes().ok()));
    Some((if is_finite { Exemption::Finite } else { Exemption::Allowance }, target))
}

/// Whether a protective event ends something that an ordinary request created.
fn is_finite(store: &Store, event: &Event) -> bool {
    match &event.body {
        EventBody::KillSwitchSet(switch) => match &switch.target {
            KillTarget::Tenant => true,
            KillTarget::Agent(subject) => store.view().named(StateKey::Principal, &event.tenant, &[subject]).is_some(),
            KillTarget::Tool(_) => false,
        },
        // An erasure's justification is itself a payload that can be erased. Such entries are never pruned.
        EventBody::PayloadErased(erased) => {
            let leaf = store.local_entry(erased.entry).ok().flatten().unwrap_or_default();
            !EntryView::parse(&leaf).is_ok_and(|entry| entry.kind == PayloadErased::KIND)
        }
        // An expiry can be moved forward again and again.
        EventBody::CredentialExpirySet(_) => false,
        _ => true,
    }
}

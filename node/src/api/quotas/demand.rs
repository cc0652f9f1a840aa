//! What a request needs, and whether it is exempt. Where that depends on the decision, the kernel makes a trial decision that is not recorded.

use std::hash::{DefaultHasher, Hash, Hasher};

use assent_kernel::command::{
    Command, CommandBody, Completion, ControlCommand, ExecutionCommand, GrantCommand, IdentityCommand, KillTarget,
    MemoryCommand, MessageCommand, Role,
};
use assent_kernel::decide::{Decision, EffectiveLimits};
use assent_kernel::event::{Event, EventBody, PayloadErased};
use assent_kernel::machine::decide_guarded;
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::keys::OutstandingRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::terms::quota::Quota;
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId};

use super::limits::EXEMPT_COMMAND_BYTES_MAX;
use super::meter::{Demand, Exemption, Key};
use crate::consensus::reserve::{exchanged_token, is_protective};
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
            if identity.token().is_some() || matches!(**identity, IdentityCommand::RegisterExpiring { .. }) =>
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
    demand.adds.retain(|(quota, _)| events.iter().map(|event| change(state, *quota, &event.body)).sum::<i32>() > 0);
    demand.is_confirmed = true;
}

/// Whether the call of a decision is outstanding and passes a test.
fn call_is(state: &impl StateRead, decision: Seq, test: impl FnOnce(&OutstandingRecord) -> bool) -> bool {
    matches!(state.get(&StateKey::Outstanding(decision.0)).as_deref(), Some(Record::Outstanding(call)) if test(call))
}

/// How an event changes a count.
fn change(state: &impl StateRead, quota: Quota, event: &EventBody) -> i32 {
    // A resumed call has been counted since its first redemption.
    let is_counted = |decision| call_is(state, decision, OutstandingRecord::is_running);
    match (quota, event) {
        (Quota::OpenRuns, EventBody::RunOpened(_))
        | (Quota::WaitingCalls, EventBody::ApprovalRequested(_))
        | (Quota::Credentials, EventBody::CredentialRegistered(_) | EventBody::CredentialExchanged(_)) => 1,
        (Quota::OpenRuns, EventBody::RunClosed(_)) | (Quota::WaitingCalls, EventBody::ApprovalVoid(_)) => -1,
        (Quota::RunningCalls, EventBody::ToolRequest(redemption)) => {
            (redemption.verdict == Verdict::Allow && !is_counted(redemption.decision)).into()
        }
        (Quota::RunningCalls, EventBody::Decision(decision)) => {
            (decision.effects.token_expires.is_some() && !decision.effects.resumes.is_some_and(is_counted)).into()
        }
        (Quota::MemoryValues, EventBody::MemoryAccess(write)) => {
            write.value.as_ref().is_some_and(|value| value.version == 1 || write.quarantined).into()
        }
        _ => 0,
    }
}

/// The events that a command would record now; none if it is refused or repeats a request.
fn trial(state: &impl StateRead, command: &Command) -> Vec<Event> {
    match decide_guarded(state, command) {
        Ok(Decision::Events(events)) => events,
        _ => Vec::new(),
    }
}

/// The first event of a command that would take effect. A vote that does not count is recorded too, but changes nothing.
pub(super) fn first_effect(state: &impl StateRead, command: &Command) -> Option<Event> {
    let events = trial(state, command);
    if events.iter().any(|event| matches!(&event.body, EventBody::HitlDecision(vote) if !vote.counted)) {
        return None;
    }
    events.into_iter().next()
}

/// The call whose outcome a command reports.
fn outcome_target(command: &ExecutionCommand) -> Option<Key> {
    match command {
        ExecutionCommand::Complete(outcome) => Some(key(outcome.seq.0)),
        ExecutionCommand::Settle { seq, .. } => Some(key(seq.0)),
        _ => None,
    }
}

/// The call that a command would start, if it is a redemption that the kernel would allow.
pub(super) fn redeemed_call(state: &impl StateRead, command: &Command) -> Option<Key> {
    if !matches!(may_add(command), Some((Quota::RunningCalls, _))) {
        return None;
    }
    let event = trial(state, command).into_iter().next()?;
    let EventBody::ToolRequest(redemption) = &event.body else { return None };
    (redemption.verdict == Verdict::Allow).then(|| key(("redeem", redemption.decision.0)))
}

/// Why a redemption, an outcome or a vote against a call would be denied even within the quotas.
pub(super) fn denial_reason(state: &impl StateRead, command: &Command) -> Option<ReasonCode> {
    match command.body {
        CommandBody::Execution(_) => {}
        CommandBody::Approval(_) | CommandBody::Signing(_) if only_ends(&command.body) => {}
        _ => return None,
    }
    trial(state, command).iter().find_map(|event| match &event.body {
        EventBody::ToolRequest(redemption) if redemption.verdict != Verdict::Allow => redemption.codes.first().copied(),
        EventBody::ToolResponse(outcome) if outcome.verdict != Verdict::Allow => outcome.codes.first().copied(),
        EventBody::HitlDecision(vote) if !vote.counted => vote.codes.first().copied(),
        _ => None,
    })
}

/// Whether a command only stops or removes something. A quota never hides the kernel's refusal of such a command.
pub(super) fn only_ends(body: &CommandBody) -> bool {
    is_protective(body) || matches!(body, CommandBody::CloseRun(_))
}

/// The exemption of a command that would take effect, and its target.
pub(super) fn exemption(store: &Store, command: &Command, demand: &Demand) -> Option<(Exemption, Key)> {
    let view = store.view();
    let effect = || first_effect(view.as_ref(), command);
    if let CommandBody::Execution(execution) = &command.body {
        let target = outcome_target(execution)?;
        return Some((outcome_exemption(view.as_ref(), &effect()?.body)?, target));
    }
    if let Some(token) = exchanged_token(&command.body) {
        let has_running_calls = || view.usage(&token.tenant).used(Quota::RunningCalls, command.stamp.time) > Some(0);
        let exemption = match token.role {
            Role::TenantAdmin | Role::Approver => Exemption::AdminExchange,
            Role::Agent if has_running_calls() => Exemption::AgentExchange,
            _ => return None,
        };
        return effect().map(|_| (exemption, key(token.token_hash.0)));
    }
    let event = only_ends(&command.body).then(effect).flatten()?;
    // Holds and quarantines can be placed without end.
    let is_repeatable =
        matches!(command.body, CommandBody::Retention(_) | CommandBody::Run(_) | CommandBody::Memory(_));
    let is_finite = demand.bytes <= EXEMPT_COMMAND_BYTES_MAX && !is_repeatable && is_finite(store, &event);
    let target = key((event.body.kind(), &event.run_id, event.body.to_value().to_bytes().ok()));
    let allowance = if command.caller.role == Role::Agent { Exemption::AgentAllowance } else { Exemption::Allowance };
    Some((if is_finite { Exemption::Finite } else { allowance }, target))
}

/// An unknown outcome leaves its call outstanding, so only the first is exempt. Resuming a suspended call takes an ordinary request.
fn outcome_exemption(state: &impl StateRead, event: &EventBody) -> Option<Exemption> {
    let EventBody::ToolResponse(outcome) = event else { return None };
    match outcome.status {
        _ if outcome.verdict != Verdict::Allow => None,
        Completion::Unknown if call_is(state, outcome.decision, |call| call.progress.has_unknown_outcome) => None,
        Completion::Unknown if call_is(state, outcome.decision, |call| call.progress.id.is_empty()) => {
            Some(Exemption::UntrackedOutcome)
        }
        _ => Some(Exemption::Outcome),
    }
}

/// Whether an event ends something that an ordinary request created.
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

//! `decide`: what a command comes to, given the state. It reads and returns; it changes nothing.
//!
//! A decision reads its own tenant's state and the system's only. Every command is checked again here, whatever the leader
//! found when it accepted it: that was advice, this is what happens.

mod acting;
mod application;
mod approvals;
mod budgets;
mod call;
mod caller;
mod check;
mod conduct;
mod context;
mod control;
mod credentials;
mod effects;
mod evaluate;
mod execution;
mod genesis;
mod grants;
pub mod grounds;
mod holds;
mod idle_runs;
mod issuers;
mod keys;
mod memory;
mod messages;
pub mod people;
mod policy;
mod precompile;
mod principals;
mod quotas;
mod retention;
mod run_commands;
mod runs;
mod signals;
mod signers;
mod spans;
mod subjects;
mod tenants;
mod tick;

use assent_ledger::ids::Time;

use crate::command::{Command, CommandBody, SigningCommand};
use crate::event::Event;
use crate::refusal::Refusal;
use crate::state::keys::RequestRecord;
use crate::state::{Record, StateKey, StateRead};
use crate::value::Object;
use crate::{idempotency, rules};

pub use crate::classes::signed_days;
pub(crate) use application::event_key;
pub use application::event_payloads;
pub(crate) use approvals::policy_hash;
pub use approvals::{
    DecisionState, caller_roles, counting_votes, decision_state, denial_after_vote, grant_deadline, has_agreed,
    held_roles, successor, successor_of_answered, voting_roles, with_conditions,
};
pub use budgets::{ChargedCall, Charges, charges};
pub use check::{CheckAnswer, check};
use context::Context;
pub use context::now;
pub(crate) use context::{ledger, progress};
pub use control::{is_erased, killed, killed_since, settings};
pub(crate) use effects::digest_of_effect;
pub use effects::effect_seen;
pub use evaluate::{fault, request_hash};
pub use execution::is_void;
pub use holds::{holds_on, is_held};
pub use idle_runs::run_digest;
pub use keys::recorded_keyring;
pub(crate) use policy::active_bundle;
pub(crate) use policy::environments;
pub use precompile::{check_offer, policy_tenant, precompile};
pub use quotas::{EffectiveLimits, default_limits, effective_limits};
pub use retention::{class_ranges, expired_ranges, is_offboarded};
pub use signals::signals_of;
pub use spans::{SealIntent, awaiting_anchor, retention_days};

/// What a command comes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// It was decided before: nothing new, the same answer.
    Repeat(Box<RequestRecord>),
    /// These happen, in this order; never empty.
    Events(Vec<Event>),
    /// The open span is sealed. The machine completes the seal: only it sees the tree.
    Seal(SealIntent),
}

/// Decides a command. A refusal means that nothing is recorded.
pub fn decide(state: &impl StateRead, command: &Command) -> Result<Decision, Refusal> {
    match prepare(state, command)? {
        Some(row) => Ok(Decision::Repeat(Box::new(row))),
        None => decide_new(state, command),
    }
}

/// What comes before every decision: shape, time, caller, and whether the request was decided before.
pub fn prepare(state: &impl StateRead, command: &Command) -> Result<Option<RequestRecord>, Refusal> {
    command.check()?;
    Ok(match prepare_checked(state, command)? {
        Novelty::Repeat(row) => Some(*row),
        Novelty::New | Novelty::Start => None,
    })
}

/// Whether a request was decided before.
pub(crate) enum Novelty {
    New,
    /// It was, and gets this response.
    Repeat(Box<RequestRecord>),
    /// It was escalated, and now starts its approved call. Its record stays as it is: retries find the new decision through the approval.
    Start,
}

/// [`prepare`] for a command whose shape was checked.
pub(crate) fn prepare_checked(state: &impl StateRead, command: &Command) -> Result<Novelty, Refusal> {
    let now = now(state, command);
    if now > Time::MAX {
        return Err(Refusal::TimeOutOfRange);
    }
    rules::admits(state, &command.body)?;
    let is_genesis = matches!(command.body, CommandBody::Genesis(_));
    let is_created = matches!(state.get(&StateKey::Ledger).as_deref(), Some(Record::Ledger(_)));
    if !is_created && !is_genesis {
        return Err(Refusal::NotCreated);
    }
    caller::check(state, command, now)?;
    let row = idempotency::lookup(state, command, now)?;
    if row.is_none() || !command.caller.tenant.is_system() {
        retention::refuse_offboarded(state, command)?;
    }
    let tenant = &command.caller.tenant;
    Ok(match row {
        None => {
            application::redelivered(state, command, now).map_or(Novelty::New, |row| Novelty::Repeat(Box::new(row)))
        }
        Some(row) if approvals::starts(&Context::new(state, command, now), &row) => Novelty::Start,
        Some(row) => {
            Novelty::Repeat(Box::new(approvals::current(state, tenant, with_conditions(state, tenant, row), now)))
        }
    })
}

/// Decides a command that `prepare` let pass as new.
pub fn decide_new(state: &impl StateRead, command: &Command) -> Result<Decision, Refusal> {
    decide_read(state, command, None)
}

/// The same with a call's arguments, where they are parsed already.
pub(crate) fn decide_read(
    state: &impl StateRead,
    command: &Command,
    arguments: Option<&Object>,
) -> Result<Decision, Refusal> {
    let ctx = Context::new(state, command, now(state, command));
    let events = match &command.body {
        CommandBody::Genesis(genesis) => genesis::create(&ctx, genesis),
        CommandBody::CreateTenant(new) => tenants::create(&ctx, new),
        CommandBody::RegisterPrincipal { tenant, subject, owner } => {
            principals::register(&ctx, tenant, subject, owner.as_deref())
        }
        CommandBody::DisablePrincipal { tenant, subject } => principals::disable(&ctx, tenant, subject),
        CommandBody::RegisterCredential(new) => credentials::register(&ctx, new),
        CommandBody::RevokeCredential { tenant, name } => credentials::revoke(&ctx, tenant, name),
        CommandBody::OfferBundle(offer) => policy::offer(&ctx, offer),
        CommandBody::ActivateBundle { tenant, environment, bundle_hash } => {
            policy::activate(&ctx, tenant, environment, *bundle_hash)
        }
        CommandBody::OpenRun(run) => runs::open(&ctx, run),
        CommandBody::CloseRun(run) => runs::close(&ctx, run),
        CommandBody::Evaluate(evaluate) => evaluate::evaluate(&ctx, evaluate, arguments),
        CommandBody::EndorseKey(body) => keys::endorse(&ctx, body),
        CommandBody::RetireKey(body) => keys::retire(&ctx, body),
        CommandBody::Seal { reason, expected_start } => {
            return spans::seal(&ctx, *reason, *expected_start).map(Decision::Seal);
        }
        CommandBody::Cosigned(body) => spans::cosigned(&ctx, body),
        CommandBody::Anchored(body) => spans::anchored(&ctx, body),
        CommandBody::Control(asked) => control::control(&ctx, asked),
        CommandBody::Grant(asked) => grants::grant(&ctx, asked),
        CommandBody::Approval(asked) => approvals::resolve(&ctx, asked, None),
        CommandBody::AnswerQuestion(answer) => approvals::answer(&ctx, answer),
        CommandBody::Signing(asked) => match &**asked {
            SigningCommand::RequestKey { key } => signers::request(&ctx, key),
            SigningCommand::EnrolFirstKey { tenant, change } | SigningCommand::ChangeSigners { tenant, change } => {
                signers::change(&ctx, tenant, change)
            }
            SigningCommand::Vote { vote, salt, signature } => approvals::resolve(&ctx, vote, Some((salt, signature))),
        },
        CommandBody::Execution(asked) => execution::execution(&ctx, asked),
        CommandBody::Message(asked) => messages::message(&ctx, asked),
        CommandBody::Memory(asked) => memory::memory(&ctx, asked),
        CommandBody::Run(asked) => run_commands::run(&ctx, asked),
        CommandBody::Signal(asked) => signals::report(&ctx, asked),
        CommandBody::Identity(asked) => issuers::decide(&ctx, asked),
        CommandBody::Retention(asked) => retention::decide(&ctx, asked).map(|event| vec![event]),
        CommandBody::Quota(asked) => quotas::decide(&ctx, asked).map(|event| vec![event]),
        CommandBody::RecordEvent(event) => application::record(&ctx, event),
        CommandBody::RecordRefusedRequests(count) => control::record_refusals(&ctx, count),
        CommandBody::Tick => tick::tick(&ctx),
    }?;
    Ok(Decision::Events(events))
}

//! What those who run a ledger, a tenant or a node asked for, as commands again.

use super::payload::{bytes, end_user, stand_in};
use crate::command::{CommandBody, ControlCommand, Genesis, NewEvent, NewTenant, OfferedSource};
use crate::event::{
    ATTRIBUTES_ROLE, ApplicationEvent, BUNDLE_ROLE, CredentialRegistered, DATA_ROLE, EventBody, JUSTIFICATION_ROLE,
    KillSwitchSet, RuntimeRulesSet,
};
use crate::replay::finding::Why;
use crate::replay::recorded::{Payloads, Recorded};

/// The bundle that an entry took in.
pub(super) fn offer(recorded: &Recorded, payloads: &impl Payloads) -> Result<CommandBody, Why> {
    let source = bytes(recorded, BUNDLE_ROLE, payloads)?;
    Ok(CommandBody::OfferBundle(OfferedSource { tenant: recorded.entry.tenant.clone(), source }))
}

/// The runtime rules that an entry set.
pub(super) fn runtime(
    recorded: &Recorded,
    body: &RuntimeRulesSet,
    payloads: &impl Payloads,
) -> Result<CommandBody, Why> {
    let source = bytes(recorded, BUNDLE_ROLE, payloads)?;
    let (tenant, environment) = (recorded.entry.tenant.clone(), body.environment.clone());
    Ok(CommandBody::Control(Box::new(ControlCommand::SetRuntimeRules { tenant, environment, source })))
}

/// Commands whose leaf says everything.
pub(super) fn plain(window: &[Recorded], recorded: &Recorded, body: &EventBody) -> Option<CommandBody> {
    let tenant = || recorded.entry.tenant.clone();
    Some(match body {
        EventBody::LedgerCreated(_) => CommandBody::Genesis(Box::new(genesis(window)?)),
        EventBody::KeyEndorsed(key) => CommandBody::EndorseKey(key.clone()),
        EventBody::KeyRetired(key) => CommandBody::RetireKey(key.clone()),
        EventBody::TenantCreated(created) => {
            let named = created.named.clone()?;
            // The tenant's key is not on the record, and no decision reads it.
            let new = NewTenant { tenant: named.tenant, tenant_key: [0; 32], blind: named.blind };
            CommandBody::CreateTenant(Box::new(new))
        }
        EventBody::PrincipalDisabled(body) => {
            CommandBody::DisablePrincipal { tenant: tenant(), subject: body.subject.clone() }
        }
        EventBody::BundleActivated(body) => CommandBody::ActivateBundle {
            tenant: tenant(),
            environment: body.environment.clone(),
            bundle_hash: body.bundle,
        },
        EventBody::SpanSealed(body) => {
            let expected_start = assent_ledger::ids::TreeSize(body.span_start.0);
            CommandBody::Seal { reason: body.reason, expected_start }
        }
        EventBody::SpanCosigned(body) => CommandBody::Cosigned(body.clone()),
        EventBody::SpanAnchored(body) => CommandBody::Anchored(body.clone()),
        _ => return None,
    })
}

/// A kill switch. No decision reads its justification: one that is gone is as good as any other of its length.
pub(super) fn kill_switch(recorded: &Recorded, body: &KillSwitchSet, payloads: &impl Payloads) -> CommandBody {
    let tenant = recorded.entry.tenant.clone();
    let justification = stand_in(recorded, JUSTIFICATION_ROLE, payloads).unwrap_or_default();
    let (target, engaged) = (body.target.clone(), body.engaged);
    CommandBody::Control(Box::new(ControlCommand::KillSwitch { tenant, target, engaged, justification }))
}

/// The creation of the ledger: parameters, the first keys, and last the first operator.
fn genesis(window: &[Recorded]) -> Option<Genesis> {
    let mut bodies = window.iter().map(|recorded| recorded.body.as_ref());
    let Some(EventBody::LedgerCreated(created)) = bodies.next()? else { return None };
    let mut endorsements = Vec::new();
    loop {
        match bodies.next()?? {
            EventBody::KeyEndorsed(key) => endorsements.push((**key).clone()),
            EventBody::CredentialRegistered(operator) => {
                let CredentialRegistered { name, token_hash, .. } = (**operator).clone();
                let created = (**created).clone();
                return Some(Genesis { created, endorsements, operator: name, operator_token_hash: token_hash });
            }
            _ => return None,
        }
    }
}

/// An application event, with stand-ins for its erased payloads.
pub(super) fn application_event(recorded: &Recorded, body: &ApplicationEvent, payloads: &impl Payloads) -> CommandBody {
    let data = recorded.entry.payloads.iter().find(|payload| payload.role == DATA_ROLE);
    CommandBody::RecordEvent(Box::new(NewEvent {
        end_user: end_user(recorded, payloads),
        content_type: data.map(|payload| payload.content_type.clone()),
        data: stand_in(recorded, DATA_ROLE, payloads),
        attributes: stand_in(recorded, ATTRIBUTES_ROLE, payloads),
        ..body.without_payloads()
    }))
}

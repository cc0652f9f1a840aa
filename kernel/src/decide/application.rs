//! Application events. An event's id is remembered like an effect's key, so that a redelivery is recorded once.

use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};

use super::context::{Context, actor_of};
use crate::command::{Command, CommandBody, NewEvent};
use crate::event::{ATTRIBUTES_ROLE, ApplicationEvent, DATA_ROLE, END_USER_ROLE, Event, PayloadIntent};
use crate::refusal::Refusal;
use crate::state::keys::RequestRecord;
use crate::state::{Record, StateKey, StateRead};

const JSON: &str = "application/json";

pub(super) fn record<S: StateRead>(ctx: &Context<'_, S>, event: &NewEvent) -> Result<Vec<Event>, Refusal> {
    let tenant = &ctx.command.caller.tenant;
    ctx.enabled_tenant(tenant)?;
    Ok(vec![Event { payloads: event_payloads(event), ..ctx.event(tenant, ApplicationEvent::from(event)) }])
}

/// The payloads of an application event's entry.
pub fn event_payloads(event: &NewEvent) -> Vec<PayloadIntent> {
    let payload = |role, content_type: &str, bytes: &Option<Vec<u8>>| {
        Some(PayloadIntent { role, content_type: content_type.to_owned(), bytes: bytes.clone()? })
    };
    let data = payload(DATA_ROLE, event.content_type.as_deref().unwrap_or(JSON), &event.data);
    let end_user = event.end_user.as_deref().map(|name| PayloadIntent::text(END_USER_ROLE, name));
    [payload(ATTRIBUTES_ROLE, JSON, &event.attributes), data, end_user].into_iter().flatten().collect()
}

/// The key that remembers an event's id. It names the recorder, so that no other can occupy the id. No part contains a zero byte.
pub(crate) fn event_key(tenant: &TenantId, recorder: &str, source: Option<&str>, id: &str) -> StateKey {
    let source = source.unwrap_or_default().as_bytes();
    let digest = sha256(&[b"assent event id/1\n", recorder.as_bytes(), &[0], source, &[0], id.as_bytes()]);
    StateKey::EffectKey(tenant.clone(), digest)
}

/// The first result of an event whose id is known. The state has no digest of its payloads, so the node compares the content.
pub(super) fn redelivered(state: &impl StateRead, command: &Command, now: Time) -> Option<RequestRecord> {
    let CommandBody::RecordEvent(event) = &command.body else { return None };
    let caller = &command.caller;
    let key = event_key(&caller.tenant, &actor_of(caller), event.source.as_deref(), event.id.as_deref()?);
    match state.get(&key).as_deref() {
        Some(Record::EffectKey(known)) if known.expires > now => {
            let content = command.content_hash();
            Some(RequestRecord { content, first_seq: known.seq, count: 1, order: 0, decided: None, ruled: None })
        }
        _ => None,
    }
}

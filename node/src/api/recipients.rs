//! Reading a message as its recipient.
//!
//! The recipient inherited the sender's taint when the message was accepted. A denied message passed on no taint, and the taint of an expired
//! one may have lapsed, so neither is returned.

use assent_kernel::command::{AgentMessage, Role};
use assent_kernel::event::{AgentMessageChecked, ENVELOPE_ROLE, EventBody, MESSAGE_ROLE};
use assent_kernel::replay::Recorded;
use assent_kernel::state::keys::pair_text;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::taint::TaintLabel;
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, TenantId};
use assent_proto::v1;

use super::scans::Scan;
use super::{Api, authors, errors};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;

/// A message for its recipient.
pub(super) async fn read(scan: &Scan, request: v1::ReadMessageRequest) -> Result<v1::ReadMessageResponse, ApiError> {
    let reader = reader(scan, request.subject).await?;
    scan.api.reach(request.seq.saturating_add(1)).await?;
    let (tenant, seq) = (scan.caller.tenant.clone(), Seq(request.seq));
    let open = move |api: &Api| {
        let (entry, body) = find(api, &tenant, seq)?;
        if body.recipient != reader {
            return Err(ApiError::forbidden(format!("message {seq} is for {}, not for {reader}", body.recipient)));
        }
        if body.verdict != Verdict::Allow {
            let codes: Vec<&str> = body.codes.iter().map(|code| code.name()).collect();
            return Err(ApiError::conflict(format!("message {seq} was denied ({})", codes.join(", "))));
        }
        if body.expires_at <= api.node.now() {
            let at = body.expires_at;
            return Err(ApiError::conflict(format!("message {seq} expired at {at}; the sender must send a new one")));
        }
        response(api, &tenant, &entry, &body)
    };
    let response = scan.slice(open).await?;
    let disclosure = Disclosure { payloads: 2, ..Disclosure::default() };
    scan.api.node.count_payload_reads(&scan.caller.tenant, &scan.caller, disclosure);
    Ok(response)
}

/// The subject whose messages the caller may read. A tenant-wide credential cannot assert a subject that has its own credential.
async fn reader(scan: &Scan, asserted: String) -> Result<String, ApiError> {
    let caller = &scan.caller;
    if caller.role != Role::Agent {
        return Err(ApiError::forbidden("only its recipient may read a message; use the recipient's agent credential"));
    }
    match &caller.subject {
        Some(own) if asserted.is_empty() || asserted == *own => Ok(own.clone()),
        Some(own) => Err(ApiError::forbidden(format!("this credential may read only the messages for {own}"))),
        None if asserted.is_empty() => {
            Err(ApiError::malformed("subject is missing; a tenant-wide credential must specify the recipient"))
        }
        None if !authors::may_assert(scan.api.node.store().view().as_ref(), caller)
            || authors::has_credential(scan, &caller.tenant, &asserted).await? =>
        {
            Err(ApiError::forbidden("a tenant-wide credential may not read for this subject; use the subject's own"))
        }
        None => Ok(asserted),
    }
}

/// The entry of a message. Another tenant's entry looks like one that is no message.
fn find(api: &Api, tenant: &TenantId, seq: Seq) -> Result<(Entry, AgentMessageChecked), ApiError> {
    let leaf = api.node.store().entry(seq).map_err(errors::storage)?.unwrap_or_default();
    match Recorded::read(&leaf) {
        Ok(Recorded { entry, body: Some(EventBody::AgentMessage(body)), .. }) if entry.tenant == *tenant => {
            Ok((entry, *body))
        }
        _ => Err(ApiError::not_found(format!("entry {seq} is not a message of tenant {tenant}"))),
    }
}

fn response(
    api: &Api,
    tenant: &TenantId,
    entry: &Entry,
    body: &AgentMessageChecked,
) -> Result<v1::ReadMessageResponse, ApiError> {
    let (store, seq) = (api.node.store(), entry.seq);
    let payload = |role: &str| {
        let found = entry.payloads.iter().find(|payload| payload.role == role);
        let opened = found.map(|found| store.payload(tenant, &found.commitment)).transpose();
        let bytes = opened.map_err(errors::storage)?.flatten().map(|opened| opened.bytes.to_vec());
        bytes.ok_or_else(|| ApiError::not_found(format!("the content of message {seq} was erased")))
    };
    let message = AgentMessage::from_parts(&payload(ENVELOPE_ROLE)?, payload(MESSAGE_ROLE)?)
        .map_err(|error| ApiError::internal(format!("the envelope of message {seq}: {error}")))?;
    let view = store.view();
    let key = view.get(&StateKey::AgentKey(tenant.clone(), pair_text(&body.sender, &body.key_id)));
    let (Some(Record::AgentKey(key)), Some(ledger)) = (key.as_deref(), view.ledger()) else {
        return Err(ApiError::internal(format!("the key that signed message {seq} is missing")));
    };
    Ok(v1::ReadMessageResponse {
        seq: seq.0,
        event_id: entry.event_id.clone(),
        origin: ledger.origin.to_string(),
        tenant: tenant.to_string(),
        message: Some(submitted(message)),
        public_key: key.public_key.to_vec().into(),
        key_retired: key.retired.map(|time| time.to_string()).unwrap_or_default(),
        taint: body.taint.iter().map(label).collect(),
    })
}

fn submitted(message: AgentMessage) -> v1::RecordMessageRequest {
    v1::RecordMessageRequest {
        request_id: String::new(),
        schema_version: message.schema_version,
        time: message.time.to_string(),
        run_id: message.run_id.unwrap_or_default(),
        trace_id: message.trace_id.unwrap_or_default(),
        protocol: message.protocol,
        capabilities: message.capabilities,
        nonce: message.nonce,
        expires_at: message.expires_at.to_string(),
        sender_instance: message.sender_instance.unwrap_or_default(),
        sender: message.sender,
        recipient: message.recipient,
        recipient_run_id: message.recipient_run.unwrap_or_default(),
        content_type: message.content_type,
        payload: message.payload.into(),
        payload_hash: message.payload_hash.0.to_vec().into(),
        key_id: message.key_id,
        signature: message.signature.to_vec().into(),
        taint: message.taint.iter().map(label).collect(),
    }
}

fn label(label: &TaintLabel) -> v1::TaintLabel {
    v1::TaintLabel {
        source: label.source.name().to_owned(),
        origin: label.origin.clone(),
        confidence_milli: Some(label.confidence_milli.into()),
        propagated_from: label.propagated_from.clone().unwrap_or_default(),
    }
}

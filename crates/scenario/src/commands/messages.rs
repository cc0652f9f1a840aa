//! Messages between the subjects of a scenario, each of whom has a key of its own.

use assent_kernel::command::{CommandBody, MessageCommand};
use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::keys::SecretKey;
use assent_requests::Ask;
use assent_sdk::{RequestId, v1};

use super::{Moment, StepCredential, StepError, TEXT};
use crate::model::{MessageStep, Scenario};
use crate::request::StepRequest;

const KEY_ID: &str = "scenario";
const SECOND_MICROS: u64 = 1_000_000;

/// The key of a subject; the same in every run, and known to nobody but scenarios.
fn key_of(subject: &str) -> SecretKey {
    SecretKey::from_seed(&sha256(&[b"scenario key of ", subject.as_bytes()]).0)
}

/// Registers every subject's key.
pub(super) fn registrations(scenario: &Scenario, tenant: &TenantId) -> Vec<Box<dyn StepRequest>> {
    let register = |subject: &str| v1::RegisterAgentKeyRequest {
        tenant: tenant.to_string(),
        subject: subject.to_owned(),
        key_id: KEY_ID.to_owned(),
        public_key: key_of(subject).public().as_bytes().to_vec().into(),
        ..Default::default()
    };
    let subjects = scenario.subjects.iter().filter(|subject| !subject.wide);
    subjects.map(|subject| Box::new(register(&subject.name)) as Box<dyn StepRequest>).collect()
}

/// The request of a `message` step.
pub(super) fn message(
    step: &MessageStep,
    who: &StepCredential,
    moment: &Moment<'_>,
) -> Result<Box<dyn StepRequest>, StepError> {
    let StepCredential::Subject(own, _) = who else { return Err(StepError::SenderNotSubject) };
    let expires_in = step.expires_in.unwrap_or(60).saturating_mul(SECOND_MICROS);
    let unsigned = v1::RecordMessageRequest {
        // The signature does not cover it.
        request_id: RequestId::from_parts(0, [0; 10]).to_string(),
        schema_version: "v1".to_owned(),
        time: moment.now.to_string(),
        run_id: step.run.clone().unwrap_or_default(),
        protocol: step.version.clone().unwrap_or_else(|| "1.0".to_owned()),
        capabilities: vec!["delegate_task".to_owned()],
        // A nonce has at least sixteen characters.
        nonce: format!("scenario-nonce-{}", step.nonce.as_deref().unwrap_or(moment.drawn)),
        expires_at: Time(moment.now.0.saturating_add(expires_in)).to_string(),
        sender: step.claim_sender.clone().unwrap_or_else(|| own.clone()),
        recipient: step.to.clone(),
        recipient_run_id: step.to_run.clone().unwrap_or_default(),
        content_type: TEXT.to_owned(),
        payload_hash: sha256(&[step.content.as_bytes()]).0.to_vec().into(),
        payload: step.content.clone().into(),
        key_id: KEY_ID.to_owned(),
        signature: vec![0; 64].into(),
        ..Default::default()
    };
    let (_, body) = unsigned.clone().ask()?;
    let CommandBody::Message(command) = body else { return Err(StepError::NotAMessage) };
    let MessageCommand::Record(message) = *command else { return Err(StepError::NotAMessage) };
    let key = if step.wrong_key { key_of("nobody at all") } else { key_of(own) };
    let signature = key.sign(&message.text(moment.origin, moment.tenant).to_bytes()).to_vec().into();
    Ok(Box::new(v1::RecordMessageRequest { signature, ..unsigned }))
}

//! Messages between agents (DARE's `AgentMessageEnvelope`), and the keys with which agents sign them.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TenantId, Time};
use assent_ledger::keys::SIGNATURE_BYTES;
use assent_ledger::message::MessageText;

use super::field::{MediaType, Name, Payload, Stated, Subject, part};
use super::rows::commands;
use crate::codec::{CodecError, Coded, List, Reader, Writer};
use crate::limits::{MESSAGE_CAPABILITIES_MAX, NONCE_BYTES_MIN};
use crate::refusal::Refusal;
use crate::taint::{Labels, TaintLabel};

commands! {
    /// A command about messages.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum MessageCommand {
        /// Records a message before it is sent.
        26 "record-message" [Agent] Record(Box<AgentMessage>);
        /// Makes a key known with which a subject signs.
        36 "register-agent-key" [Operator, TenantAdmin] RegisterKey(NewAgentKey);
        /// Puts a key in the place of another one, which vouches for it. The subject, operator or the tenant's admin.
        37 "rotate-agent-key" [Operator, TenantAdmin, Agent] RotateKey(AgentKeyRotation);
    }
}

part! {
    /// A message from one agent to another of its tenant.
    #[derive(Clone, PartialEq, Eq)]
    pub struct AgentMessage {
        /// Version of the envelope's shape.
        pub schema_version: String as Name,
        /// When it was written.
        pub time: Time,
        /// The sender's run; `None` for the sender's implicit run.
        pub run_id: Option<String> as Name,
        /// The sender's trace.
        pub trace_id: Option<String> as Name,
        /// Version of the protocol.
        pub protocol: String as Name = "protocol.version",
        /// What the sender lets the recipient do.
        pub capabilities: Vec<String> as List<Name, MESSAGE_CAPABILITIES_MAX> = "protocol.capabilities",
        /// Never used twice by the sender.
        pub nonce: String as Name = "protocol.nonce",
        /// From when on the message is not accepted any more.
        pub expires_at: Time,
        /// The sending instance.
        pub sender_instance: Option<String> as Name = "sender.agent_instance_id",
        /// Who sends.
        pub sender: String as Stated = "sender.subject_id",
        /// Who is to receive.
        pub recipient: String as Subject = "recipient.subject_id",
        /// The run in which the recipient is to act on it.
        pub recipient_run: Option<String> as Name = "recipient_run_id",
        /// Media type of the payload.
        pub content_type: String as MediaType,
        /// SHA-256 of them, as the sender has it.
        pub payload_hash: Hash,
        /// The key that signs.
        pub key_id: String as Name = "signature.key_id",
        /// Its signature.
        pub signature: [u8; SIGNATURE_BYTES],
        /// Labels of what the message holds, besides those of the run. Not signed: they only ever add.
        pub taint: Vec<TaintLabel> as Labels,
        /// The exact bytes. They come last, so that the rest alone is the envelope.
        pub payload: Vec<u8> as Payload,
    }
    where is_current;

    /// The registration of a key.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct NewAgentKey {
        /// The tenant.
        pub tenant: TenantId,
        /// Whose key it is.
        pub subject: String as Subject,
        /// Its name, unique for the subject.
        pub key_id: String as Name,
        /// The Ed25519 public key.
        pub public_key: [u8; 32],
    }

    /// A key that takes over.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct AgentKeyRotation {
        /// The new key.
        pub new: NewAgentKey,
        /// The key that ends.
        pub old_key_id: String as Name,
        /// The old key's signature over `assent_ledger::message::RotationText`.
        pub signature: [u8; SIGNATURE_BYTES],
    }
}

fn is_current(message: &AgentMessage) -> Result<(), Refusal> {
    if message.nonce.len() < NONCE_BYTES_MIN {
        let expected = "at least 16 randomly generated characters";
        return Err(Refusal::Malformed { field: "protocol.nonce", expected });
    }
    if message.time > Time::MAX || message.expires_at > Time::MAX {
        return Err(Refusal::Malformed { field: "time", expected: "before the year 10000" });
    }
    Ok(())
}

impl core::fmt::Debug for AgentMessage {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The payload is the agents' data: its length is all that a log may show.
        write!(f, "AgentMessage({} to {}, {} bytes)", self.sender, self.recipient, self.payload.len())
    }
}

const ENVELOPE_VERSION: u8 = 1;

impl AgentMessage {
    /// What the sender signs.
    pub fn text<'a>(&'a self, origin: &'a Origin, tenant: &'a TenantId) -> MessageText<'a> {
        MessageText {
            origin,
            tenant,
            schema_version: &self.schema_version,
            time: self.time,
            run_id: self.run_id.as_deref(),
            trace_id: self.trace_id.as_deref(),
            protocol: &self.protocol,
            capabilities: &self.capabilities,
            nonce: &self.nonce,
            expires_at: self.expires_at,
            sender_instance: self.sender_instance.as_deref(),
            sender: &self.sender,
            recipient: &self.recipient,
            recipient_run: self.recipient_run.as_deref(),
            content_type: &self.content_type,
            payload_hash: self.payload_hash,
        }
    }

    /// The message without its payload's bytes, as the payload of role `envelope` holds it: hash and signature could give the payload
    /// away, so that no leaf may.
    pub fn envelope(&self) -> Vec<u8> {
        let mut w = Writer::versioned(ENVELOPE_VERSION);
        self.write(&mut w);
        let mut bytes = w.finish();
        bytes.truncate(bytes.len().saturating_sub(NO_PAYLOAD.len() + self.payload.len()));
        bytes
    }

    /// The message that an envelope and a payload make; any bytes are safe.
    pub fn from_parts(envelope: &[u8], payload: Vec<u8>) -> Result<AgentMessage, CodecError> {
        let (what, bytes) = ("an envelope", [envelope, &NO_PAYLOAD].concat());
        let mut r = Reader::versioned(&bytes, what, ENVELOPE_VERSION)?;
        let message = AgentMessage::read(&mut r, what)?;
        r.finish()?;
        if message.payload.is_empty() {
            Ok(AgentMessage { payload, ..message })
        } else {
            Err(CodecError::Invalid { what })
        }
    }
}

/// The length of a payload without bytes.
const NO_PAYLOAD: [u8; 4] = [0; 4];

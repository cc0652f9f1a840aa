//! Commands: what the leader commits and every replica decides. Their fields are what a caller asked for, never what was decided.

mod application;
mod approval;
mod batch;
mod body;
mod call;
mod control;
mod conversation;
mod execution;
mod field;
mod grant;
mod identity;
mod layout;
mod memory;
mod message;
mod path_roots;
mod payload_reads;
mod quota;
mod refused_requests;
mod retention;
mod rows;
mod run;
mod signal;
mod signing;

pub use crate::terms::archive::WriteOnce;
pub use crate::terms::execution::{Completion, Ended, Fulfilled, Usage};
pub use crate::terms::issuer::{Issuer, RoleMapping, VerifiedIdentity};
pub use crate::terms::request_id::{RequestId, RequestIdError};
pub use crate::terms::role::Role;
pub use crate::terms::signal::Signals;
pub use crate::terms::target::{KillTarget, SignalScope};
pub use crate::terms::tenant::TenantSettings;
pub use application::NewEvent;
pub use approval::{ApprovalAction, ApprovalCommand, QuestionAnswer, split_condition};
pub use batch::Batch;
pub use body::{AnchoredSpan, CommandBody, CosignedSpan, Genesis, NewCredential, NewTenant, OfferedSource, RunRequest};
pub use call::{Agent, CallContext, CallerBudgets, ClaimedTool, Evaluate};
pub use control::ControlCommand;
pub use conversation::Conversation;
pub use execution::{Complete, ExecutionCommand, Redeem};
pub use grant::{GrantCommand, GrantTerms};
pub use identity::{IdentityCommand, TokenGrants, VerifiedToken};
pub use layout::{offered_sources, policy_commands};
pub(crate) use memory::Items;
pub use memory::{
    MemoryAct, MemoryCommand, MemoryQuarantine, MemoryRead, MemoryRelease, MemoryTarget, MemoryWrite, RetrievedItem,
};
pub use message::{AgentKeyRotation, AgentMessage, MessageCommand, NewAgentKey};
pub use payload_reads::PayloadReadCount;
pub use quota::QuotaCommand;
pub use refused_requests::RefusalCount;
pub use retention::RetentionCommand;
pub use run::RunCommand;
pub use signal::ReportSignal;
pub use signing::SigningCommand;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;

use crate::codec::{CodecError, Coded, Plain, Reader, Writer, record};
use crate::refusal::Refusal;
use crate::stamp::Stamp;
use field::{FieldRule, Name, Subject, part};

/// Version byte of an encoded command.
const COMMAND_VERSION: u8 = 2;

part! {
    /// Who sent a command, as the node authenticated it. `decide` checks it again against the recorded credential.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Caller {
        /// The credential's tenant.
        pub tenant: TenantId,
        /// The credential's subject; `None` for a tenant-wide one.
        pub subject: Option<String> as Subject = "the caller's subject",
        /// Whether the subject was proven (by a certificate or a credential of its own) and not merely stated.
        pub attested: bool,
        /// The credential's role.
        pub role: Role,
        /// The credential's name.
        pub credential: String as Name = "the caller's credential",
    }
}

impl Caller {
    /// `assentd restore`, which records its entries before the ledger serves.
    pub fn restore() -> Caller {
        let (tenant, credential) = (TenantId::system(), Caller::RESTORE.to_owned());
        Caller { tenant, subject: None, attested: true, role: Role::Node, credential }
    }

    pub(crate) const RESTORE: &'static str = "node/restore";
}

record! {
    /// One command.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Command {
        /// The caller's id of the request.
        pub request_id: RequestId,
        /// Time and randomness.
        pub stamp: Stamp,
        /// Who asks.
        pub caller: Caller,
        /// What for.
        pub body: CommandBody,
    }
}

impl Command {
    /// The command's bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::versioned(COMMAND_VERSION);
        self.write(&mut writer);
        writer.finish()
    }

    /// Reads a command strictly; any bytes are safe.
    pub fn decode(bytes: &[u8]) -> Result<Command, CodecError> {
        let mut reader = Reader::versioned(bytes, "a command", COMMAND_VERSION)?;
        let command = Command::read(&mut reader, "a command")?;
        reader.finish()?;
        Ok(command)
    }

    /// Checks the shape of every field: the node does before it accepts a command, and `decide` does again.
    pub fn check(&self) -> Result<(), Refusal> {
        <Plain as FieldRule<Caller>>::check(&self.caller, "caller")?;
        self.body.check()
    }

    /// Digest of who asked for what: two commands with the same request id and the same digest are the same request.
    /// It leaves out everything that the leader drew at random, for a retry meets another leader; and the credential's name, for a
    /// retry may come after the credential was replaced. Whether the subject was proven stays in: who merely states a subject is not
    /// told what was answered to it.
    pub fn content_hash(&self) -> Hash {
        self.content_hash_in(&mut Writer::new())
    }

    pub(crate) fn content_hash_in(&self, scratch: &mut Writer) -> Hash {
        let content = scratch.anew(|writer| {
            writer.text(self.caller.tenant.as_str());
            writer.text_opt(self.subject());
            writer.bool(self.caller.attested && self.caller.subject.is_some());
            writer.u8(self.caller.role.number());
            self.body.without_randomness().write(writer);
        });
        sha256(&[b"assent command/2\n", content])
    }

    /// Whose request ids this command's id lives among: the effective subject, or the credential where there is none.
    pub fn principal(&self) -> String {
        match self.subject() {
            Some(subject) => principal_of_subject(subject),
            None => principal_of_credential(&self.caller.credential),
        }
    }

    /// The tenant whose work this is: the caller's, or the token's for an exchange, which a node proposes on that tenant's behalf.
    pub fn charged_tenant(&self) -> &TenantId {
        match &self.body {
            CommandBody::Identity(asked) if self.caller.role == Role::Node => {
                asked.target().unwrap_or(&self.caller.tenant)
            }
            _ => &self.caller.tenant,
        }
    }

    /// The credential's subject, or the one that a tenant-wide credential asserts.
    pub fn subject(&self) -> Option<&str> {
        self.caller.subject.as_deref().or_else(|| self.body.asserted_subject())
    }
}

/// The principal under which a subject's request ids are remembered.
pub fn principal_of_subject(subject: &str) -> String {
    ["subject:", subject].concat()
}

/// The principal under which the request ids of a credential without a subject are remembered.
pub fn principal_of_credential(name: &str) -> String {
    ["credential:", name].concat()
}

#[cfg(test)]
mod tests;

//! What a command asks for. The rows here are those of the ledger, its tenants, policy and calls; areas with more commands have files of their own.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, TreeSize};
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated, SealReason, SpanAnchored, SpanCosigned};

use super::application::NewEvent;
use super::approval::{ApprovalAction, ApprovalCommand, QuestionAnswer};
use super::call::Evaluate;
use super::control::ControlCommand;
use super::conversation::Conversation;
use super::execution::ExecutionCommand;
use super::field::{Name, NameOrAny, Source, Stated, Subject, part};
use super::grant::GrantCommand;
use super::identity::IdentityCommand;
use super::memory::MemoryCommand;
use super::message::MessageCommand;
use super::payload_reads::PayloadReadCount;
use super::quota::QuotaCommand;
use super::refused_requests::RefusalCount;
use super::retention::RetentionCommand;
use super::rows::commands;
use super::run::RunCommand;
use super::signal::ReportSignal;
use super::signing::SigningCommand;
use crate::codec::{CodecError, Coded, List, Plain, Reader, Writer};
use crate::limits::GENESIS_ENDORSEMENTS_MAX;
use crate::refusal::Refusal;
use crate::terms::execution::Completion;
use crate::terms::role::Role;

commands! {
    /// What a command asks for.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum CommandBody {
        /// Creates the ledger; exactly once, as the first command.
        1 "genesis" [Operator] Genesis(Box<Genesis>);
        /// Creates a tenant.
        2 "create-tenant" [Operator] CreateTenant(Box<NewTenant>);
        /// Makes a subject known to its tenant.
        3 "register-principal" [Operator, TenantAdmin] RegisterPrincipal {
            /// The tenant.
            tenant: TenantId,
            /// The subject.
            subject: String as Subject,
            /// The person or group that answers for it.
            owner: Option<String> as Subject,
        };
        /// Stops a subject from being allowed anything.
        4 "disable-principal" [Operator, TenantAdmin] DisablePrincipal {
            /// The tenant.
            tenant: TenantId,
            /// The subject.
            subject: String as Subject,
        };
        /// Makes a credential known.
        5 "register-credential" [Operator, TenantAdmin] RegisterCredential(Box<NewCredential>);
        /// Ends a credential.
        6 "revoke-credential" [Operator, TenantAdmin] RevokeCredential {
            /// The tenant.
            tenant: TenantId,
            /// The credential's name.
            name: String as Name,
        };
        /// Hands in a policy bundle; it is compiled now and refused if it does not. `offered.rs` finds it by its number.
        7 "offer-bundle" [Operator, TenantAdmin] OfferBundle(OfferedSource);
        /// Makes an offered bundle the one that decides.
        8 "activate-bundle" [Operator, TenantAdmin] ActivateBundle {
            /// The tenant.
            tenant: TenantId,
            /// The environment.
            environment: String as NameOrAny,
            /// The bundle.
            bundle_hash: Hash,
        };
        /// Opens a run.
        9 "open-run" [Agent] OpenRun(RunRequest);
        /// Closes a run.
        10 "close-run" [Agent] CloseRun(RunRequest);
        /// Decides one call.
        11 "evaluate" [Agent] Evaluate(Box<Evaluate>);
        /// Records an endorsement by the root key.
        12 "endorse-key" [Operator] EndorseKey(Box<KeyEndorsed>);
        /// Records a retirement by the root key.
        13 "retire-key" [Operator] RetireKey(Box<KeyRetired>);
        /// Seals the open span.
        14 "seal" [Node, Operator] Seal {
            /// Why.
            reason: SealReason,
            /// The open span's start as the proposer saw it; another start makes the seal stale.
            expected_start: TreeSize,
        };
        /// Records the quorum's cosignatures of the last seal.
        15 "cosigned" [Node] Cosigned(Box<CosignedSpan>);
        /// Records that a cosigned span is in WORM storage.
        16 "anchored" [Node] Anchored(Box<AnchoredSpan>);
        /// Answers for a call that waits for people; whether this person may is decided and recorded.
        24 "resolve-approval" [Approver, TenantAdmin, Agent, Reviewer] Approval(Box<ApprovalCommand>);
        /// Says how risky or busy a run, a subject or the tenant is.
        28 "report-signal" [Reporter] Signal(Box<ReportSignal>);
        /// Makes an entry of what has ended: unredeemed decisions, approvals, leases, memory.
        39 "tick" [Node] Tick;
        /// Answers an approver's question about a waiting call.
        69 "answer-question" since 13 [Agent] AnswerQuestion(Box<QuestionAnswer>);
        /// Records an application event in the caller's tenant.
        81 "record-event" since 13 [Recorder, TenantAdmin] RecordEvent(Box<NewEvent>);
        /// Records how many requests of a credential a node refused.
        82 "record-refused-requests" since 13 [Node] RecordRefusedRequests(Box<RefusalCount>);
    }
    areas {
        /// Sets a switch or a setting, erases a payload, changes the kernel's version.
        Control(ControlCommand);
        /// Asks for a capability, passes one on, takes one back.
        Grant(GrantCommand);
        /// Redeems a decision, or says what came of it.
        Execution(ExecutionCommand);
        /// Records a message between agents, or a key with which they sign.
        Message(MessageCommand);
        /// Keeps, reads, releases or drops memory.
        Memory(MemoryCommand);
        /// Changes a run's mode, taint or record.
        Run(RunCommand);
        /// Trusts an issuer, exchanges its token, or makes a credential expire.
        Identity(IdentityCommand);
        /// Enrols or revokes an approver's key, or casts a signed vote.
        Signing(SigningCommand);
        /// Places or releases a legal hold, ends retention, closes an idle run, or off-boards a tenant.
        Retention(RetentionCommand);
        /// Sets quotas, or counts their refusals.
        Quota(QuotaCommand);
    }
    where is_for_everybody;
}

/// The cosigned span, as it will be recorded.
pub type CosignedSpan = SpanCosigned;
/// The anchored span, as it will be recorded.
pub type AnchoredSpan = SpanAnchored;

part! {
    /// The creation of a ledger.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Genesis {
        /// Parameters and root key.
        pub created: LedgerCreated,
        /// The first keys, each signed by the root key.
        pub endorsements: Vec<KeyEndorsed> as List<Plain, GENESIS_ENDORSEMENTS_MAX>,
        /// Name of the first operator's credential.
        pub operator: String as Name = "the operator's name",
        /// SHA-256 of the first operator's token.
        pub operator_token_hash: Hash,
    }
    where can_begin;

    /// The creation of a tenant.
    #[derive(Clone, PartialEq, Eq)]
    pub struct NewTenant {
        /// The name.
        pub tenant: TenantId,
        /// Wraps the tenant's data keys; drawn by the leader, never in an entry and never in the kernel's state.
        pub tenant_key: [u8; 32],
        /// Hides the name in the tenant map; drawn by the leader.
        pub blind: [u8; 32],
    }
    where is_no_system;

    /// The registration of a credential.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct NewCredential {
        /// The tenant that it belongs to.
        pub tenant: TenantId,
        /// Its name, unique within the tenant.
        pub name: String as Name,
        /// SHA-256 of the 256-bit random token; the token itself never gets here.
        pub token_hash: Hash,
        /// What it may do.
        pub role: Role,
        /// The subject that it stands for; `None` for a tenant-wide one.
        pub subject: Option<String> as Subject,
    }

    /// A policy bundle's source.
    #[derive(Clone, PartialEq, Eq)]
    pub struct OfferedSource {
        /// The tenant.
        pub tenant: TenantId,
        /// The exact bytes.
        pub source: Vec<u8> as Source,
    }

    /// A run of the caller's tenant.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RunRequest {
        /// The run.
        pub run_id: String as Name,
        /// The asserted subject; only honoured for tenant-wide credentials.
        pub subject: Option<String> as Stated,
        /// The run that caused this one to be opened; read when a run is opened, ignored when it is closed.
        pub parent_run_id: Option<String> as Name,
    }
}

/// Only an operator's baseline may hold in every environment.
fn is_for_everybody(body: &CommandBody) -> Result<(), Refusal> {
    match body {
        CommandBody::ActivateBundle { tenant, environment, .. } if environment == "*" && !tenant.is_system() => {
            Err(Refusal::Malformed { field: "environment", expected: "a name; * is for the operator's baseline" })
        }
        _ => Ok(()),
    }
}

fn is_no_system(new: &NewTenant) -> Result<(), Refusal> {
    let expected = "a name other than the system tenant's";
    if new.tenant.is_system() { Err(Refusal::Malformed { field: "tenant", expected }) } else { Ok(()) }
}

fn can_begin(genesis: &Genesis) -> Result<(), Refusal> {
    let created = &genesis.created;
    let counts = [created.quorum, created.seal_entries, created.seal_seconds, created.interval_max_seconds];
    if counts.contains(&0) {
        return Err(Refusal::Malformed { field: "quorum and seal intervals", expected: "positive" });
    }
    if created.seal_seconds > created.interval_max_seconds {
        return Err(Refusal::Malformed { field: "seal_seconds", expected: "at most interval_max_seconds" });
    }
    Ok(())
}

impl core::fmt::Debug for NewTenant {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "NewTenant({})", self.tenant)
    }
}

impl core::fmt::Debug for OfferedSource {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "OfferedSource({}, {} bytes)", self.tenant, self.source.len())
    }
}

impl From<RetentionCommand> for CommandBody {
    fn from(command: RetentionCommand) -> CommandBody {
        CommandBody::Retention(Box::new(command))
    }
}

impl From<QuotaCommand> for CommandBody {
    fn from(command: QuotaCommand) -> CommandBody {
        CommandBody::Quota(Box::new(command))
    }
}

impl Coded for CommandBody {
    fn write(&self, w: &mut Writer) {
        w.u8(self.number());
        self.write_fields(w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<CommandBody, CodecError> {
        let number = r.u8(what)?;
        CommandBody::read_fields(number, r)?.ok_or(CodecError::Choice { what, got: u64::from(number) })
    }
}

impl CommandBody {
    /// The first kernel version that knows it.
    pub(crate) fn since_version(&self) -> u32 {
        match self {
            CommandBody::Evaluate(call) if call.context.conversation != Conversation::default() => {
                return Conversation::SINCE;
            }
            CommandBody::Evaluate(call) if call.context.is_tool_unavailable() => return 13,
            CommandBody::Execution(asked)
                if matches!(asked.outcome(), Some(Completion::Suspended | Completion::PresumedFailure)) =>
            {
                return 13;
            }
            CommandBody::Run(asked) if asked.records_user_input() => return 13,
            CommandBody::RegisterCredential(new) if new.role.needs_version_13() => return 13,
            CommandBody::Identity(asked) if asked.needs_version_13() => return 13,
            _ => {}
        }
        if let CommandBody::Control(control) = self
            && matches!(&**control, ControlCommand::ConfigureTenant { settings, .. } if settings.opened_runs)
        {
            return 4;
        }
        if let CommandBody::Execution(asked) = self
            && asked.outcome() == Some(Completion::NotObserved)
        {
            return 6;
        }
        if matches!(self, CommandBody::Evaluate(call) if call.context.path_roots().next().is_some()) {
            return 12;
        }
        if matches!(self, CommandBody::Approval(answer) if matches!(answer.action, ApprovalAction::DenyWithMessage(_)))
        {
            return 12;
        }
        if matches!(self, CommandBody::RegisterCredential(new) if new.role == Role::Monitor) {
            return 12;
        }
        self.known_since()
    }

    /// The count, if this command records payload reads.
    pub fn payload_reads(&self) -> Option<&PayloadReadCount> {
        let CommandBody::Control(control) = self else { return None };
        let ControlCommand::RecordPayloadReads(count) = &**control else { return None };
        Some(count)
    }

    /// Whether this command records a node's count of payload reads or of refusals. Deciding it twice would count twice.
    pub fn is_node_count(&self) -> bool {
        self.payload_reads().is_some()
            || matches!(self, CommandBody::RecordRefusedRequests(_))
            || matches!(self, CommandBody::Quota(command) if matches!(**command, QuotaCommand::RecordRefusals { .. }))
    }

    /// The same request without what may differ between its retries: the leader's randomness, and hints.
    pub(super) fn without_randomness(&self) -> std::borrow::Cow<'_, CommandBody> {
        match self {
            CommandBody::CreateTenant(new) => {
                let plain = NewTenant { tenant: new.tenant.clone(), tenant_key: [0; 32], blind: [0; 32] };
                std::borrow::Cow::Owned(CommandBody::CreateTenant(Box::new(plain)))
            }
            CommandBody::Evaluate(call) if call.context.conversation.has_hints() => {
                let mut plain = call.clone();
                plain.context.conversation.clear_hints();
                std::borrow::Cow::Owned(CommandBody::Evaluate(plain))
            }
            other => std::borrow::Cow::Borrowed(other),
        }
    }
}

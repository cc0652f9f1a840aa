//! Events: what a decision records. Each has a typed body with one JSON form, and whose event it is, in whose run.

mod application;
mod approval;
mod archive;
mod bodies;
pub(crate) mod conditions;
mod control;
mod decision;
mod detail;
mod effects;
mod execution;
mod expiry;
mod grant;
mod identity;
mod memory;
mod message;
mod orchestration;
mod parts;
mod payload;
mod payload_reads;
mod person;
mod plain;
mod quota;
mod recovery;
mod refused_requests;
mod retention;
mod run;
mod signal;
mod signing;

pub use crate::terms::approval::{Binding, VoidReason};
pub use crate::terms::execution::{Obligation, Reservation};
pub use crate::terms::memory::MemoryOp;
pub use crate::terms::run::{ModeTrigger, RunCloseReason, StepKind};
pub use application::ApplicationEvent;
pub use approval::{ApprovalExpired, ApprovalRequested, ApprovalVoid, HitlDecision, QuestionAnswered};
pub use archive::{RetentionSet, StorageChecked};
pub use assent_ledger::seal::BodyError;
pub use bodies::{
    BundleActivated, BundleOffered, CredentialRegistered, CredentialRevoked, NamedTenant, ParentRun, PrincipalDisabled,
    PrincipalRegistered, RunClosed, RunOpened, TenantCreated,
};
pub use control::{
    KernelActivated, KillSwitchSet, PayloadErased, PrincipalEnabled, RuntimeRulesSet, TenantConfigured, TenantDisabled,
};
pub use decision::{PolicyDecision, ShownRules};
pub use detail::PolicyDetail;
pub(crate) use detail::{add_reason, with_params};
pub use effects::{Effects, ShadowVote, StandingRefusal};
pub use execution::{ExpiredToken, TokenExpired, ToolRequest, ToolResponse};
pub use expiry::ExpirySwept;
pub use grant::{CapabilityDelegated, CapabilityExpired, CapabilityGranted, CapabilityRevoked, GrantRuled};
pub use identity::{CredentialExchanged, CredentialExpirySet, IssuerRemoved, IssuerSet};
pub use memory::{MemoryAccess, MemoryAsked, MemoryValue};
pub use message::{AgentKeyRegistered, AgentKeyRotated, AgentMessageChecked};
pub use orchestration::OrchestrationAdjusted;
pub use payload::{
    ACCUMULATE_ROLE, ANSWER_ROLE, ATTRIBUTES_ROLE, BUNDLE_ROLE, CONDITIONS_ROLE, CONSTRAINTS_ROLE, CONTEXT_ROLE,
    DATA_ROLE, DETAIL_ROLE, END_USER_ROLE, ENVELOPE_ROLE, FACTS_ROLE, INPUT_ROLE, ITEMS_ROLE, JUSTIFICATION_ROLE,
    KEY_ROLE, MESSAGE_ROLE, MODIFIED_ROLE, NAME_ROLE, OUTPUT_REDACTED_ROLE, OUTPUT_ROLE, PAYLOAD_ROLES, PayloadIntent,
    QUERY_ROLE, QUESTION_ROLE, REFUSAL_ROLE, REPLACEMENT_ROLE, SALT_ROLE, STEP_ROLE, VALUE_ROLE,
};
pub use payload_reads::PayloadsRead;
pub use person::{OwnerSet, PersonLinked, PersonNamed, PersonUnlinked, RolesEnded};
pub use quota::{QuotaExceeded, QuotasSet};
pub use recovery::{EntriesLost, LedgerRestored, OperatorRecovered};
pub use refused_requests::RequestsRefused;
pub use retention::{HoldPlaced, HoldReleased, RetentionConfigured, RetentionEnded, TenantOffboarded, TenantSwept};
pub use run::{RunModeChanged, RunStep, TaintAttached};
pub use signal::SignalReported;
pub use signing::{ApproverKeyRequested, SignatureDemandSet};

use assent_ledger::base::BaseMarked;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::json::{Borrowed, Value};
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated, SpanAnchored, SpanCosigned, SpanSealed};
use assent_ledger::signing::{SignersChanged, VoteSigned};

use crate::codec::json::Fielded;
use crate::command::CommandBody;
use crate::limits::{DECISION_BYTES_MAX, PAYLOAD_BYTES_MAX};
use crate::reason::ReasonCode;
use crate::state::StateWrite;
use crate::verdict::Verdict;

use plain::Plain;

/// One event, before it becomes an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Whose event it is; the system's events name no tenant.
    pub tenant: TenantId,
    /// Who acted.
    pub actor: Option<String>,
    /// The run that it belongs to.
    pub run_id: Option<String>,
    /// The caller's trace.
    pub trace_id: Option<String>,
    /// What happened.
    pub body: EventBody,
    /// What is to be encrypted and committed to.
    pub payloads: Vec<PayloadIntent>,
}

impl Event {
    /// Whether a decision can be recorded; of other events, whose parts are bounded by their commands, this says nothing. Encoding an
    /// entry only in order to measure it would cost as much as the decision, so that usual ones are seen to fit by their counts.
    pub(crate) fn fits(&self) -> bool {
        let EventBody::Decision(body) = &self.body else { return true };
        let payloads = self.payloads.iter().all(|payload| payload.bytes.len() <= PAYLOAD_BYTES_MAX);
        let usual = || body.to_value().to_bytes().is_ok_and(|bytes| bytes.len() <= DECISION_BYTES_MAX);
        payloads && (body.effects.is_small() || usual())
    }

    /// Whether this is a decision whose leaf cannot be too long, so that nobody has to write it in order to know.
    pub(crate) fn is_short_decision(&self) -> bool {
        matches!(&self.body, EventBody::Decision(body) if body.effects.has_at_most(effects::FEW_PARTS_MAX))
    }
}

macro_rules! event_bodies {
    (plain { $($plain:ident($plain_body:ident),)* } others { $($other:ident($other_body:ident),)* }) => {
        event_bodies! { $($plain($plain_body),)* $($other($other_body),)* }

        /// The pattern of plain events: what they change and where they come from is said beside their bodies.
        macro_rules! plain_events {
            () => { $($crate::event::EventBody::$plain(_))|* };
        }

        impl EventBody {
            /// Makes a plain event so; what others change is in `evolve`.
            pub(crate) fn evolve_plain(&self, state: &mut impl StateWrite, tenant: &TenantId, at: Time) {
                match self {
                    $(EventBody::$plain(body) => body.evolve(state, tenant, at),)*
                    $(EventBody::$other(_) => {})*
                }
            }

            /// The command that an administrative event came from, if its body alone determines that.
            pub fn plain_command(&self, tenant: TenantId, at: Time, justification: Vec<u8>) -> Option<CommandBody> {
                match self {
                    $(EventBody::$plain(body) => Some(body.command(tenant, at, justification)),)*
                    $(EventBody::$other(_) => None,)*
                }
            }
        }
    };
    ($($variant:ident($body:ident),)*) => {
        /// What happened. Each variant has one event type and one JSON form.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum EventBody {
            $(#[doc = concat!("See [`", stringify!($body), "`].")] $variant(Box<$body>),)*
        }

        impl EventBody {
            /// Every event type.
            pub const KINDS: &'static [&'static str] = &[$($body::KIND),*];

            /// The event's type.
            pub const fn kind(&self) -> &'static str {
                match self {
                    $(EventBody::$variant(_) => $body::KIND,)*
                }
            }

            /// The body as JSON.
            pub fn to_value(&self) -> Value {
                match self {
                    $(EventBody::$variant(body) => body.to_value(),)*
                }
            }

            /// Reads the body of an event type strictly; `None` when this kernel does not know the type.
            pub fn from_value(kind: &str, value: &Value) -> Option<Result<EventBody, BodyError>> {
                match kind {
                    $($body::KIND => Some($body::from_value(value).map(|b| EventBody::$variant(Box::new(b)))),)*
                    _ => None,
                }
            }
        }

        $(impl From<$body> for EventBody {
            fn from(body: $body) -> EventBody {
                EventBody::$variant(Box::new(body))
            }
        })*
    };
}

event_bodies! {
    plain {
        PrincipalRegistered(PrincipalRegistered),
        CredentialRegistered(CredentialRegistered),
        CredentialRevoked(CredentialRevoked),
        TenantConfigured(TenantConfigured),
        TenantDisabled(TenantDisabled),
        PrincipalEnabled(PrincipalEnabled),
        PayloadErased(PayloadErased),
        KernelActivated(KernelActivated),
        AgentKeyRegistered(AgentKeyRegistered),
        AgentKeyRotated(AgentKeyRotated),
        SignalReported(SignalReported),
        RetentionSet(RetentionSet),
        StorageChecked(StorageChecked),
        OperatorRecovered(OperatorRecovered),
        LedgerRestored(LedgerRestored),
        PayloadsRead(PayloadsRead),
        HoldPlaced(HoldPlaced),
        HoldReleased(HoldReleased),
        RetentionConfigured(RetentionConfigured),
        RetentionEnded(RetentionEnded),
        TenantOffboarded(TenantOffboarded),
        TenantSwept(TenantSwept),
        IssuerSet(IssuerSet),
        IssuerRemoved(IssuerRemoved),
        CredentialExchanged(CredentialExchanged),
        CredentialExpirySet(CredentialExpirySet),
        ApproverKeyRequested(ApproverKeyRequested),
        SignersChanged(SignersChanged),
        QuotasSet(QuotasSet),
        QuotaExceeded(QuotaExceeded),
        EntriesLost(EntriesLost),
        PersonLinked(PersonLinked),
        PersonUnlinked(PersonUnlinked),
        PersonNamed(PersonNamed),
        OwnerSet(OwnerSet),
        RolesEnded(RolesEnded),
        RequestsRefused(RequestsRefused),
    }
    others {
        LedgerCreated(LedgerCreated),
        KeyEndorsed(KeyEndorsed),
        KeyRetired(KeyRetired),
        TenantCreated(TenantCreated),
        PrincipalDisabled(PrincipalDisabled),
        BundleOffered(BundleOffered),
        BundleActivated(BundleActivated),
        RunOpened(RunOpened),
        RunClosed(RunClosed),
        Decision(PolicyDecision),
        RunModeChanged(RunModeChanged),
        TaintAttached(TaintAttached),
        RunStep(RunStep),
        KillSwitchSet(KillSwitchSet),
        RuntimeRulesSet(RuntimeRulesSet),
        AgentMessage(AgentMessageChecked),
        MemoryAccess(MemoryAccess),
        BaseMarked(BaseMarked),
        SpanSealed(SpanSealed),
        SpanCosigned(SpanCosigned),
        SpanAnchored(SpanAnchored),
        ToolRequest(ToolRequest),
        ToolResponse(ToolResponse),
        TokenExpired(TokenExpired),
        ExpirySwept(ExpirySwept),
        CapabilityGranted(CapabilityGranted),
        CapabilityDelegated(CapabilityDelegated),
        CapabilityRevoked(CapabilityRevoked),
        CapabilityExpired(CapabilityExpired),
        ApprovalRequested(ApprovalRequested),
        HitlDecision(HitlDecision),
        ApprovalExpired(ApprovalExpired),
        ApprovalVoid(ApprovalVoid),
        OrchestrationAdjusted(OrchestrationAdjusted),
        SignatureDemandSet(SignatureDemandSet),
        VoteSigned(VoteSigned),
        QuestionAnswered(QuestionAnswered),
        ApplicationEvent(ApplicationEvent),
    }
}

pub(crate) use plain_events;

/// What an agent gets to know about something that it asked for and that is not a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ruling {
    /// Allow or deny.
    pub verdict: Verdict,
    /// The reasons, by ascending number.
    pub codes: Vec<ReasonCode>,
    /// What else it needs to know: names and values, at most 32.
    pub details: Vec<(String, String)>,
}

/// The details that there are.
fn ruling_details<const N: usize>(details: [(&str, Option<String>); N]) -> Vec<(String, String)> {
    details.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

impl EventBody {
    /// The body for its leaf. The entries of a call are most of a ledger, and copy nothing on their way.
    pub(crate) fn borrowed(&self) -> Borrowed<'_> {
        match self {
            EventBody::Decision(body) => body.to_object(),
            EventBody::ToolRequest(body) => body.to_object(),
            EventBody::ToolResponse(body) => body.to_object(),
            EventBody::TokenExpired(body) => body.to_object(),
            other => Borrowed::Owned(other.to_value()),
        }
    }

    /// The ruling, if the event rules on what an agent asked for and is not a decided call; the command is answered with it.
    pub fn ruling(&self) -> Option<Ruling> {
        match self {
            EventBody::ToolRequest(body) => Some(body.ruling()),
            EventBody::ToolResponse(body) => Some(body.ruling()),
            EventBody::MemoryAccess(body) => {
                Some(Ruling { verdict: body.effective, codes: body.codes.clone(), details: body.details() })
            }
            EventBody::AgentMessage(body) => {
                Some(Ruling { verdict: body.verdict, codes: body.codes.clone(), details: Vec::new() })
            }
            EventBody::CapabilityGranted(body) => Some(body.ruled.ruling()),
            EventBody::CapabilityDelegated(body) => Some(body.ruled.ruling()),
            EventBody::HitlDecision(body) => Some(body.ruling()),
            _ => None,
        }
    }
}

impl Event {
    /// The bytes of its payload of a role.
    pub(crate) fn payload(&self, role: &str) -> Option<&[u8]> {
        self.payloads.iter().find(|payload| payload.role == role).map(|payload| payload.bytes.as_slice())
    }

    /// An event without run, trace and payloads.
    pub fn new(tenant: TenantId, actor: Option<String>, body: impl Into<EventBody>) -> Event {
        Event { tenant, actor, run_id: None, trace_id: None, body: body.into(), payloads: Vec::new() }
    }
}

#[cfg(test)]
mod tests;

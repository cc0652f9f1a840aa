//! The numbered reasons of a decision. Numbers are append-only; the smaller the number, the higher the precedence.

use core::fmt;

use assent_ledger::json::{Borrowed, Value};

use crate::codec::json::Json;
use crate::codec::{CodecError, Coded, Reader, Writer};

macro_rules! reason_codes {
    ($($variant:ident = $number:literal, $name:literal, $text:literal;)*) => {
        /// Why a call was denied or allowed. Ordered by precedence: the first code of a decision is its main reason.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u16)]
        pub enum ReasonCode {
            $(#[doc = $text] $variant = $number,)*
        }

        impl ReasonCode {
            /// Every code, by ascending number.
            pub const ALL: &'static [ReasonCode] = &[$(ReasonCode::$variant),*];

            /// The code's number, as stored.
            pub const fn number(self) -> u16 {
                self as u16
            }

            /// The code with this number, if there is one.
            pub const fn from_number(number: u16) -> Option<ReasonCode> {
                match number {
                    $($number => Some(ReasonCode::$variant),)*
                    _ => None,
                }
            }

            /// The code's name, in capitals.
            pub const fn name(self) -> &'static str {
                match self {
                    $(ReasonCode::$variant => $name,)*
                }
            }

            /// One line saying what the code means.
            pub const fn description(self) -> &'static str {
                match self {
                    $(ReasonCode::$variant => $text,)*
                }
            }
        }
    };
}

reason_codes! {
    KernelFault = 100, "KERNEL_FAULT", "the kernel failed on this call and denied it without changing any state";
    EffectRepeated = 105, "EFFECT_REPEATED", "an effect with this idempotency key was already allowed";
    TenantDisabled = 110, "TENANT_DISABLED", "the tenant is disabled";
    KillSwitchTenant = 111, "KILL_SWITCH_TENANT", "the tenant's kill switch is engaged";
    KillSwitchAgent = 112, "KILL_SWITCH_AGENT", "this agent's kill switch is engaged";
    KillSwitchTool = 113, "KILL_SWITCH_TOOL", "this tool's kill switch is engaged";
    SubjectMismatch = 120, "SUBJECT_MISMATCH", "the asserted subject differs from the credential's subject";
    PrincipalUnknown = 121, "PRINCIPAL_UNKNOWN", "no principal is registered under this subject";
    PrincipalDisabled = 122, "PRINCIPAL_DISABLED", "the principal is disabled";
    EnvelopeMismatch = 123, "ENVELOPE_MISMATCH", "a category, risk tier or bundle hash that the caller claims is wrong";
    DelegationInvalid = 124, "DELEGATION_INVALID", "the delegation does not exist or does not lead to the caller";
    RunNotOwned = 130, "RUN_NOT_OWNED", "the run belongs to another subject";
    RunClosed = 131, "RUN_CLOSED", "the run is closed";
    RunQuarantined = 132, "RUN_QUARANTINED", "the run is quarantined and the tool is not safe in quarantine";
    RunRestricted = 133, "RUN_RESTRICTED", "the run is restricted to reading and the call is not read-only";
    RunNotOpened = 134, "RUN_NOT_OPENED", "the tenant requires explicitly opened runs, and the call does not name one";
    NoActiveBundle = 140, "NO_ACTIVE_BUNDLE", "no policy bundle is active for this tenant and environment";
    UnknownTool = 150, "UNKNOWN_TOOL", "the active bundle does not declare this tool, or the gateway does not have it";
    ToolPinMismatch = 151, "TOOL_PIN_MISMATCH", "the tool's declaration differs from the one that the bundle pins";
    InputsNotJson = 160, "INPUTS_NOT_JSON", "the inputs are not a single strict JSON object";
    ArgumentsInvalid = 161, "ARGUMENTS_INVALID", "the arguments do not match the tool's declared inputs";
    DecisionUnknown = 170, "DECISION_UNKNOWN", "no decision with this id can be redeemed";
    AlreadyRedeemed = 171, "ALREADY_REDEEMED", "the decision was already redeemed and is single-use";
    TokenExpired = 172, "TOKEN_EXPIRED", "the decision's token has expired";
    RequestMismatch = 173, "REQUEST_MISMATCH", "the call to be executed differs from the call that was decided";
    AudienceMismatch = 174, "AUDIENCE_MISMATCH", "the token was issued for another enforcement point";
    TokenVoid = 175, "TOKEN_VOID", "a run mode, a revocation, a kill switch or a restore has voided the token since it was issued";
    MessageExpired = 180, "MESSAGE_EXPIRED", "the message has expired";
    NonceReplayed = 181, "NONCE_REPLAYED", "a message with this nonce was already received, or the message is older than a restore";
    SignatureInvalid = 182, "SIGNATURE_INVALID", "the signature does not verify with the sender's registered key";
    RecipientUnknown = 183, "RECIPIENT_UNKNOWN", "the recipient is not a registered principal";
    ProtocolUnsupported = 184, "PROTOCOL_UNSUPPORTED", "the message's protocol or version is not supported";
    ApprovalUnknown = 190, "APPROVAL_UNKNOWN", "no approval with this id exists";
    ApprovalExpired = 191, "APPROVAL_EXPIRED", "the approval expired before it was resolved or used";
    ApprovalVoid = 192, "APPROVAL_VOID", "the request, the policy or the run has changed since the approval was requested";
    ApprovalConsumed = 193, "APPROVAL_CONSUMED", "the approval was already used and is single-use";
    SeparationOfDuties = 194, "SEPARATION_OF_DUTIES", "the approver took part in the request or owns the agent that made it";
    ApproverNotPermitted = 195, "APPROVER_NOT_PERMITTED", "the approver lacks the role that this approval requires";
    ConditionUnknown = 196, "CONDITION_UNKNOWN", "the approval has a condition that cannot be enforced";
    ApprovalDenied = 197, "APPROVAL_DENIED", "an approver denied the request";
    ArgumentLocked = 198, "ARGUMENT_LOCKED", "the approver changed an argument that the policy does not allow to be changed";
    SignatureMissing = 199, "SIGNATURE_MISSING", "the policy demands signed votes, and this vote has no signature";
    CapabilityMissing = 200, "CAPABILITY_MISSING", "no capability of the subject covers the tool's class and actions";
    CapabilityConstraint = 201, "CAPABILITY_CONSTRAINT", "the call violates the constraints of the subject's capability";
    LeaseRequired = 202, "LEASE_REQUIRED", "the capability requires a lease and the subject has none";
    LeaseExpired = 203, "LEASE_EXPIRED", "the lease has expired";
    LeaseExhausted = 204, "LEASE_EXHAUSTED", "the lease has no calls left";
    LeaseRevoked = 205, "LEASE_REVOKED", "the lease was revoked, or is older than a restore";
    LeaseTainted = 206, "LEASE_TAINTED", "the run is tainted by an untrusted source and the class is too risky for a lease";
    CapabilityNotGrantable = 207, "CAPABILITY_NOT_GRANTABLE", "the bundle gives the subject no capability that covers the lease";
    DelegationTooDeep = 208, "DELEGATION_TOO_DEEP", "the delegation chain is longer than allowed";
    RateExceeded = 210, "RATE_EXCEEDED", "the call rate exceeds its limit";
    TooManyWaiting = 211, "TOO_MANY_WAITING", "too many calls of the subject are waiting for approval";
    BudgetExceeded = 220, "BUDGET_EXCEEDED", "the call would exceed a policy budget";
    CallerBudgetExceeded = 221, "CALLER_BUDGET_EXCEEDED", "the call would exceed a budget that the caller set for itself";
    ContractViolated = 300, "CONTRACT_VIOLATED", "a hard contract rule is violated";
    ContractRatioLow = 301, "CONTRACT_RATIO_LOW", "the fraction of satisfied contract predicates is below a soft rule's threshold";
    BaselineDenied = 305, "BASELINE_DENIED", "the operator's baseline denies the call";
    FactMissing = 308, "FACT_MISSING", "the policy needs a fact that the run has not looked up, or that is incomplete";
    RuleDenied = 310, "RULE_DENIED", "a policy rule denies the call";
    RegoDenied = 315, "REGO_DENIED", "the Rego policy denies the call";
    RegoUndefined = 316, "REGO_UNDEFINED", "the Rego policy returns no decision for the call";
    NoMatchingRule = 320, "NO_MATCHING_RULE", "no policy rule matches the call, or nothing in the bundle allows it";
    PolicyError = 330, "POLICY_ERROR", "the policy could not be evaluated";
    PolicyBudget = 331, "POLICY_BUDGET", "policy evaluation exceeded the budget of the call or its tenant, or the run's counters are full";
    ComputeConflict = 335, "COMPUTE_CONFLICT", "two parts of the policy replace the call with different calls";
    ComputeRejected = 336, "COMPUTE_REJECTED", "the replacement call is not allowed";
    BehaviourSequence = 400, "BEHAVIOUR_SEQUENCE", "the call would complete a forbidden sequence of actions";
    BehaviourLoop = 401, "BEHAVIOUR_LOOP", "the same call was repeated too often";
    BehaviourDepth = 402, "BEHAVIOUR_DEPTH", "calls are nested too deeply";
    BehaviourFanOut = 403, "BEHAVIOUR_FAN_OUT", "one call caused too many other calls";
    BehaviourCascade = 404, "BEHAVIOUR_CASCADE", "the chain of agents triggering other agents is too long";
    BehaviourParent = 405, "BEHAVIOUR_PARENT", "the call names a parent that is not executing in its run";
    ObligationUnsupported = 500, "OBLIGATION_UNSUPPORTED", "the enforcement point cannot fulfil a required obligation";
    MemoryAcl = 600, "MEMORY_ACL", "the memory's access list does not include the subject";
    MemoryQuarantined = 601, "MEMORY_QUARANTINED", "the memory is quarantined";
    MemoryExpired = 602, "MEMORY_EXPIRED", "the memory has expired";
    MemoryUnknown = 603, "MEMORY_UNKNOWN", "no memory is stored under this key";
    MemoryTainted = 604, "MEMORY_TAINTED", "the memory has a taint that this use does not permit";
    MemoryClassification = 605, "MEMORY_CLASSIFICATION", "the memory's classification is higher than this use permits";
    ApprovalRequired = 800, "APPROVAL_REQUIRED", "a person must approve the call first";
    ApprovalRequiredBySignal = 801, "APPROVAL_REQUIRED_BY_SIGNAL", "a person must approve the call because of the reported signals";
    ApprovalRequiredByBaseline = 802, "APPROVAL_REQUIRED_BY_BASELINE", "the operator's baseline requires a person's approval";
    SignaturesRequired = 803, "SIGNATURES_REQUIRED", "approvers must sign their votes with enrolled keys";
    ArgumentsReplaced = 850, "ARGUMENTS_REPLACED", "the policy replaces arguments of the call";
    ToolReplaced = 851, "TOOL_REPLACED", "the policy replaces the call's tool";
    AllowedRulesPassed = 900, "ALLOWED_RULES_PASSED", "every evaluated check allows the call";
    AllowlistMatch = 901, "ALLOWLIST_MATCH", "a policy rule allows the call";
    ContractSatisfied = 902, "CONTRACT_SATISFIED", "every matching hard contract rule is satisfied";
    BudgetOk = 903, "BUDGET_OK", "the call is within its budgets";
    RegoAllowed = 904, "REGO_ALLOWED", "the Rego policy allows the call";
    Approved = 905, "APPROVED", "an approval that the policy requires was granted";
    LeaseValid = 906, "LEASE_VALID", "a valid lease covers the call";
    Redeemed = 907, "REDEEMED", "the decision was redeemed";
    MemoryAllowed = 908, "MEMORY_ALLOWED", "the memory access is allowed";
    MessageAccepted = 909, "MESSAGE_ACCEPTED", "the message was verified and recorded";
    CapabilityGranted = 910, "CAPABILITY_GRANTED", "the capability was granted as a lease";
    Resumed = 911, "RESUMED", "the call continues an identical call that was suspended";
    ConfirmAtKeyboard = 912, "CONFIRM_AT_KEYBOARD", "the call may run only if the person at the keyboard confirms it, which is not an approver's vote";
    FailurePresumed = 913, "FAILURE_PRESUMED", "the executor inferred the failure from the service's response, so the call's amount stays charged";
}

impl ReasonCode {
    /// Whether the code stands for an allow (numbers from 900).
    pub const fn is_allow(self) -> bool {
        self.number() >= 900
    }

    /// Whether the code is a structural refusal (numbers below 300): final, and never a matter of policy votes.
    pub const fn is_structural(self) -> bool {
        self.number() < 300
    }

    /// Whether a denial for this reason is a strike against its run: what was tried lacked a capability, or was forbidden by policy, for
    /// its behaviour, or by the memory firewall. That something is used up, gone or broken says nothing about who asks.
    pub const fn is_strike(self) -> bool {
        (matches!(self.number(), 200..=209 | 300..=499)
            && !matches!(self, ReasonCode::PolicyBudget | ReasonCode::FactMissing))
            || matches!(self, ReasonCode::MemoryAcl | ReasonCode::MemoryTainted | ReasonCode::MemoryClassification)
    }

    /// Whether the code stands for an approval that is still missing (numbers from 800 to 849).
    pub const fn is_escalate(self) -> bool {
        matches!(self.number(), 800..=849)
    }

    /// Whether the code stands for a replaced call (numbers from 850 to 899).
    pub const fn is_compute(self) -> bool {
        matches!(self.number(), 850..=899)
    }

    /// Whether the code stands for a deny: structural, or by policy (numbers below 800).
    pub const fn is_deny(self) -> bool {
        self.number() < 800
    }

    /// The code with this name, if there is one.
    pub fn from_name(name: &str) -> Option<ReasonCode> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }
}

impl Coded for ReasonCode {
    fn write(&self, w: &mut Writer) {
        w.u16(self.number());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<ReasonCode, CodecError> {
        let number = r.u16(what)?;
        ReasonCode::from_number(number).ok_or(CodecError::Choice { what, got: u64::from(number) })
    }
}

impl Json for ReasonCode {
    const EXPECTED: &'static str = "a known reason code";

    fn to_json(&self) -> Borrowed<'_> {
        Borrowed::owned(u32::from(self.number()))
    }

    fn from_json(value: &Value) -> Option<ReasonCode> {
        ReasonCode::from_number(u16::try_from(value.as_int()?).ok()?)
    }
}

impl fmt::Display for ReasonCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_ascend_and_round_trip() {
        assert!(ReasonCode::ALL.is_sorted_by(|a, b| a.number() < b.number()));
        for code in ReasonCode::ALL {
            assert_eq!(ReasonCode::from_number(code.number()), Some(*code));
            assert_eq!(ReasonCode::from_name(code.name()), Some(*code));
            assert!(!code.description().is_empty() && !code.description().ends_with('.'));
            let kinds = [code.is_deny(), code.is_escalate(), code.is_compute(), code.is_allow()];
            assert_eq!(kinds.into_iter().filter(|is| *is).count(), 1, "{code} is of exactly one kind");
        }
        assert_eq!(ReasonCode::from_number(0), None);
    }

    #[test]
    fn numbers_are_frozen() {
        let frozen = [
            100, 105, 110, 111, 112, 113, 120, 121, 122, 123, 124, 130, 131, 132, 133, 134, 140, 150, 151, 160, 161,
            170, 171, 172, 173, 174, 175, 180, 181, 182, 183, 184, 190, 191, 192, 193, 194, 195, 196, 197, 198, 199,
            200, 201, 202, 203, 204, 205, 206, 207, 208, 210, 211, 220, 221, 300, 301, 305, 308, 310, 315, 316, 320,
            330, 331, 335, 336, 400, 401, 402, 403, 404, 405, 500, 600, 601, 602, 603, 604, 605, 800, 801, 802, 803,
            850, 851, 900, 901, 902, 903, 904, 905, 906, 907, 908, 909, 910, 911, 912, 913,
        ];
        assert!(ReasonCode::ALL.iter().map(|c| c.number()).eq(frozen));
    }
}

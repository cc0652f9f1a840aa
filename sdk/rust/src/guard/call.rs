//! The data that the guard takes and returns.

use std::time::Instant;

use assent_ledger::entry::EntryView;
use assent_ledger::receipt::Receipt;
use assent_proto::v1;

use crate::error::ClientError;
use crate::json::{self, Ambiguity};
use crate::redaction::Redaction;

/// Longest arguments that the ledger decides, in bytes.
pub const ARGUMENTS_BYTES_MAX: usize = 256 << 10;
/// Refusals by the ledger that the request caused, so that a retry is pointless.
const BAD_REQUEST: [&str; 3] = ["MALFORMED", "TOO_LARGE", "LEAF_TOO_LARGE"];

/// The caller, and the policy that applies to it.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    /// The environment whose policy decides.
    pub environment: String,
    /// The subject; empty when the credential names it.
    pub subject: String,
    /// The run; empty for the subject's implicit run.
    pub run: String,
    /// The client's name and version, if it has sent them.
    pub agent: Option<v1::Agent>,
}

/// The party that parses a call's arguments after the decision.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Reader {
    /// The enforcement point itself, which keeps every digit.
    Exact,
    /// Another program, which may round numbers.
    #[default]
    Foreign,
}

/// A call of a tool.
#[derive(Debug, Clone, Default)]
pub struct CallRequest {
    /// The tool's own name; the policy sees its [`policy_name`](super::policy_name).
    pub tool: String,
    /// The arguments, as they were sent.
    pub arguments: String,
    /// The party that parses them.
    pub reader: Reader,
    /// Whether the result passes through the guard, so that it can be redacted.
    pub can_redact: bool,
    /// Names the effect, so that it does not happen twice.
    pub idempotency_key: String,
    /// SHA-256 of the tool's declaration, where a server declares it.
    pub declaration_digest: Vec<u8>,
    /// The absolute names of the directory against which the tool resolves relative paths.
    pub path_roots: Vec<String>,
}

impl CallRequest {
    /// Refuses a call that is too large, or that the tool could read differently from the policy.
    pub fn check(&self) -> Result<(), Rejection> {
        let length = self.arguments.len();
        if length > ARGUMENTS_BYTES_MAX {
            let limit = format!("its arguments have {length} bytes, and the limit is {ARGUMENTS_BYTES_MAX}");
            return Err(Rejection::refused(&limit));
        }
        let checked = json::check_names(&self.arguments, &[]).and_then(|()| match self.reader {
            Reader::Exact => Ok(()),
            Reader::Foreign => json::check_precision(&self.arguments),
        });
        match checked {
            // The kernel denies these in every mode, and that leaves a record.
            Ok(()) | Err(Ambiguity::Syntax(_) | Ambiguity::Duplicate(_)) => Ok(()),
            Err(ambiguity) => Err(Rejection::refused(&format!("its arguments are ambiguous: {ambiguity}"))),
        }
    }
}

/// The start of the message for a call that a quota refuses.
const OVER_QUOTA: &str = "This call did not run, because of a quota (QUOTA_EXCEEDED)";

/// The reason why a call must not run. Each message is written for the model.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The policy denies it, or its decision cannot be redeemed.
    #[error("{0}")]
    Denied(String),
    /// A person has to approve it first.
    #[error("{message}")]
    Waits {
        /// The approval.
        approval_id: String,
        /// The instruction for the model.
        message: String,
    },
    /// The request is malformed, too large or ambiguous. A retry gets the same answer.
    #[error("{0}")]
    Refused(String),
    /// The ledger did not decide it.
    #[error("{0}")]
    Undecided(String),
}

impl Rejection {
    /// A bad request, with its cause.
    pub fn refused(cause: &str) -> Rejection {
        Rejection::Refused(format!("This call did not run: {cause}."))
    }

    /// Whether a quota of the tenant kept the ledger from deciding the call.
    pub fn is_quota_exceeded(&self) -> bool {
        matches!(self, Rejection::Undecided(message) if message.starts_with(OVER_QUOTA))
    }
}

impl From<ClientError> for Rejection {
    fn from(error: ClientError) -> Rejection {
        match &error {
            ClientError::Refused { code, .. } if BAD_REQUEST.contains(&code.as_str()) => {
                Rejection::refused(&error.to_string())
            }
            ClientError::NotAccepted { message, .. } | ClientError::Refused { message, .. }
                if error.is_quota_exceeded() =>
            {
                Rejection::Undecided(format!("{OVER_QUOTA}: {message}. Tell the user."))
            }
            _ => Rejection::Undecided(format!(
                "This call did not run, because the ledger did not decide it: {error}. Tell the user."
            )),
        }
    }
}

/// Permission to run one call, once. Its intent stays open until the guard records an outcome.
#[derive(Debug)]
pub struct Permit {
    pub(super) decision_id: String,
    pub(super) seq: u64,
    pub(super) since: Instant,
    /// The receipt of the decision; empty for a token.
    pub(super) receipt: Vec<u8>,
    /// The receipt of the redemption.
    pub(super) redemption: prost::bytes::Bytes,
    pub(super) is_resumed: bool,
    pub(super) needs_confirmation: bool,
    pub(super) notice: Option<String>,
    /// The run in which the call was decided.
    pub run: String,
    /// The tool that may run.
    pub tool: String,
    /// The arguments that were decided; no others may run.
    pub arguments: String,
    /// Whether the policy replaced the requested call with this one.
    pub is_replaced: bool,
    /// The parts of the result that the agent may not read.
    pub redaction: Redaction,
}

impl Permit {
    /// If an approver or a rule has changed the call, a text that tells the model what runs instead. Give it to the model with the result.
    pub fn notice(&self) -> Option<&str> {
        self.notice.as_deref()
    }

    /// Whether it continues a [suspended](super::Guard::suspend) call, whose earlier parts may have had an effect.
    pub const fn is_resumed(&self) -> bool {
        self.is_resumed
    }

    /// Whether the call may count towards a sum. The outcome `failure` then returns its amount, so report that only if the call surely had no effect.
    /// `presumed-failure` keeps the amount.
    pub fn may_have_amount(&self) -> bool {
        self.is_resumed || self.has_payload("accumulate") != Some(false)
    }

    /// Whether the policy declares the requested tool without `category: read`. It says nothing about a replacement, and is `false` for a
    /// resumed call, without a receipt, and before kernel version 12.
    pub fn is_declared_as_write(&self) -> bool {
        self.declared_effect() == Some(true)
    }

    /// Whether the receipt shows that the policy declares the tool with `category: read`, and the call is neither replaced nor resumed. Before
    /// kernel version 12, every declared tool counts.
    pub fn is_declared_as_read(&self) -> bool {
        !self.is_replaced && !self.is_resumed && self.declared_effect() == Some(false)
    }

    /// Whether the decision says that the requested tool acts; `None` without a receipt or a declaration.
    fn declared_effect(&self) -> Option<bool> {
        let body = self.read_entry(|entry| entry.body_value().ok()).flatten();
        let declared = body.filter(|body| body.get("tool_schema").is_some())?;
        Some(declared.get("effects").and_then(|effects| effects.get("acts")?.as_bool()) == Some(true))
    }

    /// Whether the decision's entry has a payload of this role; `None` without a receipt.
    pub(super) fn has_payload(&self, role: &str) -> Option<bool> {
        self.read_entry(|entry| entry.payloads().any(|payload| payload.role == role))
    }

    fn read_entry<T>(&self, read: impl FnOnce(&EntryView<'_>) -> T) -> Option<T> {
        let receipt = Receipt::parse(&self.receipt).ok()?;
        let entry = EntryView::parse(receipt.leaf.as_bytes()).ok()?;
        Some(read(&entry))
    }
}

/// The outcome of a call, for the record.
#[derive(Debug, Clone, Default)]
pub struct Outcome {
    /// Whether the call had its effect.
    pub status: v1::Completion,
    /// The result, or what is known about the failure.
    pub output: String,
    /// The sources of the output.
    pub labels: Vec<v1::TaintLabel>,
}

impl Outcome {
    /// A call that never started.
    pub fn not_started(cause: &str) -> Outcome {
        Outcome { status: v1::Completion::Failure, output: cause.to_owned(), labels: Vec::new() }
    }
}

/// A record error: the reason why the ledger did not record an outcome. The result must be withheld.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "The result is withheld, because the ledger did not record it: {0}. The call may have had its effect: do not repeat it, and tell the user."
)]
pub struct RecordError(pub String);

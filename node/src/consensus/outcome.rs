//! The one table of errors: code, what it means for the write, and how it looks on the wire.

use core::fmt;
use std::borrow::Cow;
use std::time::Duration;

use assent_kernel::refusal::{Refusal, beginning};
use assent_proto::v1::{Failure, Write};
use tonic::{Code, Status};

use crate::store::cold::ColdError;

/// Longest text of an error, in bytes: it travels in a header, where others have to fit, too.
const TEXT_BYTES_MAX: usize = 3 << 10;

/// A text of an error, cut where it is longer than one may be.
pub fn shortened(text: &str) -> Cow<'_, str> {
    beginning(text, TEXT_BYTES_MAX)
}

/// Whether the thing that was asked for happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// Nothing was recorded, and the same request would be refused again.
    Refused,
    /// Nothing was recorded; try again.
    NotAccepted,
    /// It may or may not have been recorded: ask for the status, or retry with the same request id only.
    Unknown,
}

impl WriteOutcome {
    /// The word in the metadata `assent-write`.
    pub const fn as_str(self) -> &'static str {
        match self {
            WriteOutcome::Refused => "refused",
            WriteOutcome::NotAccepted => "not-accepted",
            WriteOutcome::Unknown => "outcome-unknown",
        }
    }

    /// The sentence that ends every message.
    const fn sentence(self) -> &'static str {
        match self {
            WriteOutcome::Refused => "nothing was recorded",
            WriteOutcome::NotAccepted => "nothing was recorded, try again",
            WriteOutcome::Unknown => "the outcome is unknown, retry with the same request id only",
        }
    }
}

/// Why a call failed.
#[derive(Clone, Debug)]
pub struct ApiError {
    /// A stable name in capitals.
    pub code: &'static str,
    /// What is wrong and what to do, in words.
    pub message: String,
    /// What happened to the write.
    pub write: WriteOutcome,
    grpc: Code,
    retry_after_ms: u32,
}

impl ApiError {
    const fn new(code: &'static str, grpc: Code, write: WriteOutcome, message: String, retry_after_ms: u32) -> Self {
        ApiError { code, message, write, grpc, retry_after_ms }
    }

    /// No token, or one that nobody registered.
    pub fn unauthenticated(message: &str) -> Self {
        Self::new("UNAUTHENTICATED", Code::Unauthenticated, WriteOutcome::Refused, message.to_owned(), 0)
    }

    /// The caller's role or tenant does not permit it.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new("FORBIDDEN", Code::PermissionDenied, WriteOutcome::Refused, message.into(), 0)
    }

    /// The request has not the right shape.
    pub fn malformed(message: impl Into<String>) -> Self {
        Self::new("MALFORMED", Code::InvalidArgument, WriteOutcome::Refused, message.into(), 0)
    }

    /// The request is larger than anything that can be recorded.
    pub fn too_large(message: impl Into<String>) -> Self {
        Self::new("TOO_LARGE", Code::OutOfRange, WriteOutcome::Refused, message.into(), 0)
    }

    /// There is no such thing.
    pub fn not_found(message: impl Into<String>) -> Self {
        Self::new("NOT_FOUND", Code::NotFound, WriteOutcome::Refused, message.into(), 0)
    }

    /// A command of a batch has a credential that this node does not know yet, or that does not exist.
    pub(crate) fn send_alone() -> Self {
        let message = "this node does not know the command's token; send the command with its own method".to_owned();
        Self::new("SEND_ALONE", Code::Unavailable, WriteOutcome::NotAccepted, message, 0)
    }

    /// The queue is full.
    pub fn overloaded() -> Self {
        let message = "the node is overloaded".to_owned();
        Self::new("OVERLOADED", Code::ResourceExhausted, WriteOutcome::NotAccepted, message, 100)
    }

    /// The same from a queue in which a command waits this long: there is hardly room before.
    pub fn overloaded_for(wait: Duration) -> Self {
        let retry_after_ms = u32::try_from(wait.as_millis()).unwrap_or(u32::MAX).clamp(100, 5_000);
        ApiError { retry_after_ms, ..Self::overloaded() }
    }

    /// A tenant is past a quota. Without `retry_after`, the same request cannot succeed.
    pub(crate) fn quota_exceeded(cause: &str, retry_after: Option<Duration>) -> Self {
        let (advice, write, retry_after_ms) = match retry_after {
            Some(wait) => {
                let millis = u32::try_from(wait.as_micros().div_ceil(1_000)).unwrap_or(u32::MAX).max(1);
                (format!("retry in {} s", millis.div_ceil(1_000)), WriteOutcome::NotAccepted, millis)
            }
            None => ("retrying cannot help unless the operator raises it".to_owned(), WriteOutcome::Refused, 0),
        };
        Self::new("QUOTA_EXCEEDED", Code::ResourceExhausted, write, format!("{cause}; {advice}"), retry_after_ms)
    }

    /// The disk is nearly full; `free` and `reserve` are bytes.
    pub fn disk_full(free: u64, reserve: u64) -> Self {
        let message = format!(
            "the node's disk has {} MiB free, and {} MiB are reserved for existing data; an operator must free up disk space",
            free >> 20,
            reserve >> 20
        );
        Self::new("DISK_FULL", Code::Unavailable, WriteOutcome::NotAccepted, message, 1000)
    }

    /// No leader is known.
    pub fn no_leader() -> Self {
        let message = "the cluster currently has no leader".to_owned();
        Self::new("NO_LEADER", Code::Unavailable, WriteOutcome::NotAccepted, message, 200)
    }

    /// This node has lost contact with the leader, so its state may be stale.
    pub fn cut_off() -> Self {
        let message =
            "this node has no contact with a leader or a majority, so its data may be stale; try another node";
        ApiError { message: message.to_owned(), ..Self::no_leader() }
    }

    /// This node has applied fewer entries than the caller needs.
    pub fn behind(size: u64, needed: u64) -> Self {
        let message = format!("this node has applied only {size} of {needed} entries; try another node");
        ApiError { code: "BEHIND", message, ..Self::no_leader() }
    }

    /// This node may not serve: its record contradicts the quorum's.
    pub fn fenced(reason: &str) -> Self {
        let message = format!("this node is fenced ({reason}); try another node");
        Self::new("FENCED", Code::Unavailable, WriteOutcome::NotAccepted, message, 0)
    }

    /// The ledger here may lack entries that were recorded already.
    pub fn held(reason: &str) -> Self {
        let message = format!("the ledger is not accepting new entries: {reason}");
        Self::new("HELD", Code::Unavailable, WriteOutcome::NotAccepted, message, 1000)
    }

    /// This node does not apply what is committed, because a newer release wrote it.
    pub fn outdated(reason: &str) -> Self {
        Self::new("OUTDATED", Code::Unavailable, WriteOutcome::NotAccepted, format!("{reason}; try another node"), 0)
    }

    /// An issuer's keys are needed and cannot be fetched.
    pub fn issuer_unavailable(cause: &str) -> Self {
        let message = format!("cannot get the issuer's keys: {cause}");
        Self::new("ISSUER_UNAVAILABLE", Code::Unavailable, WriteOutcome::NotAccepted, message, 1000)
    }

    /// Pruned data cannot be read from the archive. Another node may still have it.
    pub fn cold(error: &ColdError) -> Self {
        let pruned = format!("this node has pruned the requested data, and {error}");
        match error {
            ColdError::Unavailable(_) => Self::new(
                "ARCHIVE_UNAVAILABLE",
                Code::Unavailable,
                WriteOutcome::NotAccepted,
                pruned + "; a listing that starts later (--since) may not need it",
                1000,
            ),
            ColdError::Damaged { .. } => ApiError { code: "ARCHIVE_DAMAGED", ..Self::internal(pruned) },
            ColdError::Expired(_) => Self::not_found(error.to_string()),
        }
    }

    /// The node is stopping.
    pub fn stopping() -> Self {
        let message = "this node is stopping; try another node".to_owned();
        Self::new("STOPPING", Code::Unavailable, WriteOutcome::NotAccepted, message, 100)
    }

    /// This node has no ledger: it has not been created yet, or the node is new to its cluster and another one has it.
    pub fn not_bootstrapped() -> Self {
        let message =
            "this node has no ledger yet; try another node, or run `assent cluster bootstrap` if no node has one";
        Self::new("NOT_BOOTSTRAPPED", Code::Unavailable, WriteOutcome::NotAccepted, message.to_owned(), 200)
    }

    /// The operation does not fit the present state.
    pub fn conflict(message: impl Into<String>) -> Self {
        Self::new("CONFLICT", Code::FailedPrecondition, WriteOutcome::Refused, message.into(), 0)
    }

    /// It was proposed, and nobody can say what became of it.
    pub fn unknown(message: impl Into<String>) -> Self {
        Self::new("OUTCOME_UNKNOWN", Code::Unavailable, WriteOutcome::Unknown, message.into(), 200)
    }

    /// Something inside is broken; reads only.
    pub fn internal(message: impl Into<String>) -> Self {
        Self::new("INTERNAL", Code::Internal, WriteOutcome::Refused, message.into(), 0)
    }

    /// For an answer about one request among several.
    pub fn to_failure(&self, request_id: &str) -> Failure {
        let write = match self.write {
            WriteOutcome::Refused => Write::Refused,
            WriteOutcome::NotAccepted => Write::NotAccepted,
            WriteOutcome::Unknown => Write::OutcomeUnknown,
        };
        Failure {
            request_id: request_id.to_owned(),
            code: self.code.to_owned(),
            message: self.to_string(),
            write: write.into(),
            retry_after_ms: self.retry_after_ms,
        }
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", shortened(&self.message), self.write.sentence())
    }
}

impl From<&Refusal> for ApiError {
    fn from(refusal: &Refusal) -> Self {
        use WriteOutcome::{NotAccepted, Refused};
        let (grpc, write, retry_after_ms) = match refusal {
            Refusal::Malformed { .. } => (Code::InvalidArgument, Refused, 0),
            Refusal::CredentialNotValid | Refusal::TokenRefused { .. } => (Code::Unauthenticated, Refused, 0),
            Refusal::OtherTenant | Refusal::RoleNotPermitted { .. } => (Code::PermissionDenied, Refused, 0),
            Refusal::RequestIdReused => (Code::AlreadyExists, Refused, 0),
            // What only has to wait is told apart from what would be refused again.
            Refusal::SealPending { .. } | Refusal::SpanFull => (Code::Unavailable, NotAccepted, 100),
            Refusal::TooManyRequests => (Code::ResourceExhausted, NotAccepted, 1_000),
            _ => (Code::FailedPrecondition, Refused, 0),
        };
        // Every message ends by saying what happened to the write; the kernel's own texts do so, too.
        let text = refusal.to_string();
        let text = text.strip_suffix("; nothing was recorded").unwrap_or(&text);
        Self::new(refusal.name(), grpc, write, text.to_owned(), retry_after_ms)
    }
}

impl From<ApiError> for Status {
    fn from(error: ApiError) -> Self {
        let mut status = Status::new(error.grpc, error.to_string());
        let metadata = status.metadata_mut();
        if let Ok(code) = error.code.parse() {
            metadata.insert("assent-code", code);
        }
        if let Ok(write) = error.write.as_str().parse() {
            metadata.insert("assent-write", write);
        }
        if error.retry_after_ms > 0 {
            metadata.insert("assent-retry-after-ms", error.retry_after_ms.into());
        }
        status
    }
}

/// The same error in other words.
pub fn with_message(mut error: ApiError, message: impl Into<String>) -> ApiError {
    error.message = message.into();
    error
}

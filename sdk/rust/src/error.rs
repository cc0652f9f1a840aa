//! How a call fails, and whether anything was recorded.

use std::time::Duration;

use assent_ledger::hash::HashParseError;
use assent_platform::backoff::Backoff;
use assent_proto::v1;
use tonic::{Code, Status};

use crate::trust::error::TrustError;

/// The code of a request that a quota of its tenant refuses.
const QUOTA_EXCEEDED: &str = "QUOTA_EXCEEDED";

/// The explanation of `UNIMPLEMENTED`, which a node sends without a message.
const OLDER_NODE: &str = "the node runs an older release that lacks this feature; upgrade the cluster";

/// Why a call failed. Every variant says whether the write happened.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The configuration cannot be used; nothing was sent.
    #[error("the client cannot be set up: {0}; nothing was sent")]
    Config(String),
    /// The operating system gives no randomness; nothing was sent.
    #[error("the system's random number generator failed: {0}; nothing was sent")]
    Randomness(String),
    /// Nothing was recorded, and asking again in the same way will be refused again.
    #[error("refused ({code}): {message}; nothing was recorded")]
    Refused {
        /// A name from the table of errors, or the gRPC code's.
        code: String,
        /// What to do, in words.
        message: String,
    },
    /// Nothing was recorded within the deadline.
    #[error("not accepted after {attempts} attempts ({code}): {message}; nothing was recorded, try again")]
    NotAccepted {
        /// A name from the table of errors, or the client's own `UNREACHABLE`.
        code: String,
        /// The last attempt's failure.
        message: String,
        /// How many attempts were made.
        attempts: u32,
    },
    /// Something may have been recorded.
    #[error(
        "outcome unknown after {attempts} attempts ({code}): {message}; it may be recorded, {}",
        retry_advice(request_id)
    )]
    OutcomeUnknown {
        /// The id to retry with, or to ask `status` about; `-` for calls that have none.
        request_id: String,
        /// A name from the table of errors, or the client's own `TIMEOUT` or `CONNECTION_LOST`.
        code: String,
        /// The last attempt's failure.
        message: String,
        /// How many attempts were made.
        attempts: u32,
    },
    /// A call that records nothing got no answer within the deadline.
    #[error("no response after {attempts} attempts ({code}): {message}; this call records nothing, try again")]
    Unavailable {
        /// A name from the table of errors, or the client's own.
        code: String,
        /// The last attempt's failure.
        message: String,
        /// How many attempts were made.
        attempts: u32,
    },
    /// The answer is not proven; it must not be acted upon. It may be recorded.
    #[error("the response is not proven and must not be acted upon: {0}")]
    Untrusted(#[from] Box<TrustError>),
    /// The answer lacks something that the protocol promises; it must not be acted upon. It may be recorded.
    #[error("the node's response violates the protocol: {0}")]
    Protocol(String),
}

fn retry_advice(request_id: &str) -> String {
    match request_id {
        "-" => "check before you retry".to_owned(),
        id => format!("retry with request id {id} only"),
    }
}

impl From<TrustError> for ClientError {
    fn from(error: TrustError) -> Self {
        ClientError::Untrusted(Box::new(error))
    }
}

impl From<HashParseError> for ClientError {
    fn from(error: HashParseError) -> Self {
        ClientError::Protocol(error.to_string())
    }
}

impl ClientError {
    /// Whether anything may be on the record because of the call, as far as the client can know.
    pub const fn may_be_recorded(&self) -> bool {
        matches!(self, ClientError::OutcomeUnknown { .. } | ClientError::Untrusted(_) | ClientError::Protocol(_))
    }

    /// Whether a quota of the tenant refused the request, and nothing was recorded. The message names the quota and says when to retry.
    pub fn is_quota_exceeded(&self) -> bool {
        matches!(self, ClientError::NotAccepted { code, .. } | ClientError::Refused { code, .. } if code == QUOTA_EXCEEDED)
    }
}

/// What one attempt left behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Nothing, for good.
    Refused,
    /// Nothing, this time.
    NotAccepted,
    /// Nobody knows.
    Unknown,
}

/// One failed attempt.
#[derive(Debug, Clone)]
pub(crate) struct Failure {
    pub(crate) effect: Effect,
    pub(crate) code: String,
    pub(crate) message: String,
    pub(crate) retry_after: Duration,
    /// Whether the node itself answered: then the connection is good.
    pub(crate) answered: bool,
}

impl Failure {
    /// No connection came up, so nothing was sent.
    pub(crate) fn unreachable(message: String) -> Self {
        let code = "UNREACHABLE".to_owned();
        Failure { effect: Effect::NotAccepted, code, message, retry_after: Duration::ZERO, answered: false }
    }

    /// A certificate is not accepted, so nothing was sent, and no other attempt will do better.
    pub(crate) fn certificate(message: String) -> Self {
        let code = "CERTIFICATE".to_owned();
        Failure { effect: Effect::Refused, code, message, retry_after: Duration::ZERO, answered: false }
    }

    /// The node belongs to another ledger, so nothing was sent.
    pub(crate) fn other_origin(message: String) -> Self {
        Failure { code: "OTHER_ORIGIN".to_owned(), ..Failure::certificate(message) }
    }

    /// An embedded ledger was closed, so nothing was sent, and a retry cannot succeed.
    pub(crate) fn closed() -> Self {
        let (code, message) = ("CLOSED".to_owned(), "the embedded ledger was closed or dropped".to_owned());
        Failure { effect: Effect::Refused, code, message, retry_after: Duration::ZERO, answered: false }
    }

    /// Whether no connection came up.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.code == "UNREACHABLE"
    }

    /// Whether the node refused the bearer token.
    pub(crate) fn is_about_credential(&self) -> bool {
        matches!(self.code.as_str(), "UNAUTHENTICATED" | "CREDENTIAL_NOT_VALID")
    }

    /// Whether a quota refused the request. The node is healthy, and another node would respond in the same way.
    pub(crate) fn is_quota_exceeded(&self) -> bool {
        self.code == QUOTA_EXCEEDED
    }

    /// The time before which a retry cannot succeed. Other failures' delays are only estimates.
    pub(crate) fn quota_delay(&self) -> Duration {
        if self.is_quota_exceeded() { self.retry_after } else { Duration::ZERO }
    }

    /// The pause before the next attempt.
    pub(crate) fn pause(&self, backoff: &mut Backoff) -> Duration {
        backoff.jittered_pause(self.retry_after).max(self.quota_delay())
    }

    /// A batch ended without a result for this command.
    pub(crate) fn missing_result() -> Self {
        let message = "the batch has no result for this request id".to_owned();
        Failure { code: "OUTCOME_UNKNOWN".to_owned(), message, ..Failure::timeout() }
    }

    /// No answer came in time.
    pub(crate) fn timeout() -> Self {
        let message = "no response in time".to_owned();
        let (effect, code) = (Effect::Unknown, "TIMEOUT".to_owned());
        Failure { effect, code, message, retry_after: Duration::ZERO, answered: false }
    }

    /// Reads a gRPC status with its `assent-write` and `assent-code`; without them only codes that the node gives
    /// before it does anything count as refused.
    pub(crate) fn from_status(status: &Status) -> Self {
        let text = |key: &str| status.metadata().get(key).and_then(|v| v.to_str().ok());
        let stated = text("assent-write").and_then(|write| match write {
            "refused" => Some(Effect::Refused),
            "not-accepted" => Some(Effect::NotAccepted),
            "outcome-unknown" => Some(Effect::Unknown),
            _ => None,
        });
        let effect = stated.unwrap_or(match status.code() {
            Code::InvalidArgument
            | Code::Unauthenticated
            | Code::PermissionDenied
            | Code::Unimplemented
            | Code::NotFound
            | Code::FailedPrecondition
            | Code::AlreadyExists => Effect::Refused,
            _ => Effect::Unknown,
        });
        let lost = stated.is_none() && effect == Effect::Unknown;
        let fallback = if lost && status.code() == Code::Unavailable {
            "CONNECTION_LOST".to_owned()
        } else {
            format!("GRPC_{:?}", status.code()).to_ascii_uppercase()
        };
        let code = text("assent-code").map_or(fallback, str::to_owned);
        let retry_after = text("assent-retry-after-ms").and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
        Failure {
            effect,
            code,
            message: describe(status),
            retry_after: retry_after.unwrap_or_default(),
            answered: stated.is_some() || effect == Effect::Refused,
        }
    }

    /// Reads one item's failure in an answer to several requests. An item that does not say what was recorded is
    /// unknown.
    pub(crate) fn from_item(item: &v1::Failure) -> Self {
        let effect = match item.write() {
            v1::Write::Refused => Effect::Refused,
            v1::Write::NotAccepted => Effect::NotAccepted,
            v1::Write::OutcomeUnknown | v1::Write::Unspecified => Effect::Unknown,
        };
        Failure {
            effect,
            code: item.code.clone(),
            message: without_outcome(&item.message).to_owned(),
            retry_after: Duration::from_millis(u64::from(item.retry_after_ms)),
            answered: true,
        }
    }
}

/// A node's message without its last sentence, which says what became of the write: the client says so itself, after all attempts.
fn without_outcome(message: &str) -> &str {
    let known = [
        "nothing was recorded",
        "nothing was recorded, try again",
        "the outcome is unknown, retry with the same request id only",
    ];
    let ends = |sentence: &&str| message.strip_suffix(*sentence)?.strip_suffix("; ");
    known.iter().find_map(ends).unwrap_or(message)
}

/// The status's message with the transport's own cause, which tonic keeps apart.
fn describe(status: &Status) -> String {
    let text = with_causes(without_outcome(status.message()).to_owned(), status);
    match status.code() {
        Code::Unimplemented if text.is_empty() => OLDER_NODE.to_owned(),
        Code::Unimplemented => format!("{OLDER_NODE} ({text})"),
        _ => text,
    }
}

/// A text about an error, followed by those of the error's causes that say more.
pub(crate) fn with_causes(mut text: String, error: &dyn std::error::Error) -> String {
    let mut cause = error.source();
    while let Some(error) = cause {
        let more = error.to_string();
        if !text.contains(&more) {
            text.push_str(": ");
            text.push_str(&more);
        }
        cause = error.source();
    }
    text
}

/// What a call is to the record: decides what its failures mean and whether it may be sent again.
#[derive(Debug, Clone)]
pub(crate) enum Kind {
    /// Records nothing.
    Read,
    /// Recorded under this request id at most once, however often it is sent.
    Write(String),
    /// Has an effect and no request id: sent again only when nothing can have happened.
    Once,
}

/// Everything that the attempts so far amount to.
#[derive(Debug, Default)]
pub(crate) struct History {
    pub(crate) attempts: u32,
    pub(crate) maybe_recorded: bool,
}

impl History {
    pub(crate) fn note(&mut self, failure: &Failure) {
        self.attempts = self.attempts.saturating_add(1);
        self.maybe_recorded |= failure.effect == Effect::Unknown;
    }

    /// The error to give up with. A refusal after an attempt whose outcome is unknown says nothing about that earlier
    /// attempt.
    pub(crate) fn give_up(&self, kind: &Kind, last: Failure) -> ClientError {
        let Failure { effect, code, message, .. } = last;
        let attempts = self.attempts;
        match kind {
            Kind::Read if effect == Effect::Refused => ClientError::Refused { code, message },
            Kind::Read if code != QUOTA_EXCEEDED => ClientError::Unavailable { code, message, attempts },
            Kind::Write(_) | Kind::Once if self.maybe_recorded => {
                let request_id = if let Kind::Write(id) = kind { id.clone() } else { "-".to_owned() };
                ClientError::OutcomeUnknown { request_id, code, message, attempts }
            }
            _ if effect == Effect::Refused => ClientError::Refused { code, message },
            _ => ClientError::NotAccepted { code, message, attempts },
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    fn status(code: Code, write: Option<&str>) -> Status {
        let mut status = Status::new(code, "words");
        if let Some(write) = write {
            status.metadata_mut().insert("assent-write", write.parse().unwrap());
            status.metadata_mut().insert("assent-code", "SOME_CODE".parse().unwrap());
        }
        status
    }

    #[test]
    fn what_became_of_the_write_is_said_once() {
        for (said, left) in [
            ("the disk is full; nothing was recorded, try again", "the disk is full"),
            ("the tool is not known; nothing was recorded", "the tool is not known"),
            ("no answer; the outcome is unknown, retry with the same request id only", "no answer"),
            ("nothing was recorded", "nothing was recorded"),
        ] {
            assert_eq!(Failure::from_status(&Status::new(Code::Unavailable, said)).message, left);
        }
    }

    #[test]
    fn a_missing_method_advises_an_upgrade_and_keeps_its_code() {
        assert_eq!(Failure::from_status(&Status::unimplemented("")).message, OLDER_NODE);
        let failure = Failure::from_status(&status(Code::Unimplemented, Some("refused")));
        assert_eq!((failure.effect, failure.code.as_str()), (Effect::Refused, "SOME_CODE"));
        assert_eq!(failure.message, format!("{OLDER_NODE} (words)"));
    }

    #[test]
    fn metadata_says_what_was_recorded() {
        let cases =
            [("refused", Effect::Refused), ("not-accepted", Effect::NotAccepted), ("outcome-unknown", Effect::Unknown)];
        for (text, effect) in cases {
            let failure = Failure::from_status(&status(Code::Unavailable, Some(text)));
            assert_eq!((failure.effect, failure.code.as_str()), (effect, "SOME_CODE"));
            assert!(failure.answered);
        }
    }

    #[test]
    fn without_metadata_doubt_is_unknown() {
        // Out of range is an answer that is too large to send: what was asked for may well have happened.
        for code in [
            Code::Unavailable,
            Code::Internal,
            Code::DeadlineExceeded,
            Code::Unknown,
            Code::Cancelled,
            Code::OutOfRange,
        ] {
            assert_eq!(Failure::from_status(&status(code, None)).effect, Effect::Unknown, "{code:?}");
        }
        assert_eq!(Failure::from_status(&status(Code::PermissionDenied, None)).effect, Effect::Refused);
        assert_eq!(Failure::from_status(&status(Code::Aborted, Some("nonsense"))).effect, Effect::Unknown);
    }

    #[test]
    fn only_the_delay_of_a_quota_may_exceed_the_longest_pause() {
        let (minute, longest) = (Duration::from_secs(60), Duration::from_millis(500));
        let failure =
            |code: &str| Failure { code: code.to_owned(), retry_after: minute, ..Failure::unreachable(String::new()) };
        let mut backoff = Backoff::new(longest, longest);
        assert_eq!(failure(QUOTA_EXCEEDED).pause(&mut backoff), minute);
        assert_eq!(failure("OVERLOADED").pause(&mut backoff), longest);
        for kind in [Kind::Read, Kind::Write("id".to_owned())] {
            assert!(History::default().give_up(&kind, failure(QUOTA_EXCEEDED)).is_quota_exceeded());
            assert!(!History::default().give_up(&kind, failure("OVERLOADED")).is_quota_exceeded());
        }
    }

    #[test]
    fn a_refusal_after_an_unknown_attempt_stays_unknown() {
        let mut history = History::default();
        history.note(&Failure::timeout());
        let refused = Failure::from_status(&status(Code::FailedPrecondition, Some("refused")));
        history.note(&refused);
        let error = history.give_up(&Kind::Write("id".to_owned()), refused);
        assert!(matches!(error, ClientError::OutcomeUnknown { attempts: 2, .. }));
        assert!(error.may_be_recorded());
    }
}

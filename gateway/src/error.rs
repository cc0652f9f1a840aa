//! The two kinds of error: a gateway that cannot start, and a tool that returns no result.

use serde_json::value::RawValue;

/// The reason why the gateway cannot start, or why a configuration does not pass `check`.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct GatewayError(pub String);

/// A call without a successful result.
#[derive(Debug)]
pub struct Failure {
    /// Whether the call may have had an effect: `unknown` rather than `failed`.
    pub may_have_run: bool,
    /// Whether only a service's response suggests that the call had no effect. It is then `failed`, but keeps its amount.
    pub is_presumed: bool,
    /// The cause, for the agent and the record.
    pub message: String,
    /// Whatever the tool returned all the same, such as an error page or standard output.
    pub output: Option<Box<RawValue>>,
}

impl Failure {
    /// The call definitely had no effect.
    pub fn not_done(message: impl Into<String>) -> Failure {
        Failure { may_have_run: false, is_presumed: false, message: message.into(), output: None }
    }

    /// A service refused the call, which does not prove that it had no effect.
    pub fn presumed(message: impl Into<String>) -> Failure {
        Failure { is_presumed: true, ..Failure::not_done(message) }
    }

    /// The call may have had an effect.
    pub fn unknown(message: impl Into<String>) -> Failure {
        Failure { may_have_run: true, ..Failure::not_done(message) }
    }

    /// The failure for a response's status. One that `looks_refused` proves nothing: a service may act, and then pass on the error of another.
    pub(crate) fn of_status(has_no_effect: bool, looks_refused: bool, message: String) -> Failure {
        match (has_no_effect, looks_refused) {
            (true, _) => Failure::not_done(message),
            (false, true) => Failure::presumed(message),
            (false, false) => Failure::unknown(message),
        }
    }

    /// The same failure with the tool's output.
    pub fn with_output(self, output: Box<RawValue>) -> Failure {
        Failure { output: Some(output), ..self }
    }
}

impl From<String> for Failure {
    /// A fault that is found before anything is done.
    fn from(message: String) -> Failure {
        Failure::not_done(message)
    }
}

/// An error with all of its causes: libraries put the useful part, such as a TLS alert, last.
pub fn causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |cause| cause.source()).map(ToString::to_string) {
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

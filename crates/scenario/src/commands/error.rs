//! Errors in building a step's request.

use assent_requests::Malformed;

/// An error that prevents a step from becoming a request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StepError {
    #[error("no subject is named {0}")]
    UnknownSubject(String),
    #[error("`tool_pin` must be hexadecimal, and cannot be combined with `tool_schema_of`")]
    ToolPin,
    #[error("the scenario has no subjects")]
    NoSubjects,
    #[error("`{0}` is not a role")]
    UnknownRole(String),
    #[error("`activate` needs either `text` or `append`")]
    BundleSource,
    #[error("`{0}` is not a tenant mode; use enforce or observe")]
    UnknownTenantMode(String),
    #[error("this driver does not support {0}")]
    UnsupportedAction(String),
    #[error("no step with a decision was saved as `{0}`")]
    NoSavedDecision(String),
    #[error("no step with a lease was saved as `{0}`")]
    NoSavedLease(String),
    #[error("no query was saved as `{0}`")]
    NoSavedQuery(String),
    #[error("`{0}` is not a call")]
    NotACall(String),
    #[error("`{0}` is not a valid call")]
    InvalidCall(String),
    #[error("`status` must be success, failure, presumed-failure, unknown or suspended")]
    UnknownStatus,
    #[error("give either `args` or `inputs`")]
    ArgsAndInputs,
    #[error("`{0}` is not an approval action, or `inputs` is wrong: only `modify` takes it, and requires it")]
    InvalidResolution(String),
    #[error("`{0}` opened no approval")]
    NoApproval(String),
    #[error("`seconds` exceeds the maximum duration of a lease")]
    LeaseTooLong,
    #[error("only subjects send messages")]
    SenderNotSubject,
    #[error("the message request was converted to a different command")]
    NotAMessage,
    #[error(transparent)]
    Malformed(#[from] Malformed),
}

/// The public `Driver` trait reports errors as strings.
impl From<StepError> for String {
    fn from(error: StepError) -> String {
        error.to_string()
    }
}

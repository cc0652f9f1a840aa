//! The causes of `POLICY_ERROR` and of an oversized replacement. From kernel version 13, they are recorded with its reasons.

use crate::limits::{APPROVERS_MAX, BUDGETS_PER_CALL_MAX, INPUTS_BYTES_MAX, OBLIGATIONS_MAX};

/// The start of a recorded cause.
pub(crate) const CAUSE_REASON: &str = "policy error: ";

/// Why a policy could not be applied to a call.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ErrorCause<'a> {
    /// The condition of the rule with this id.
    Condition(&'a str),
    Rego,
    Compute,
    ReplacementSize,
    Obligations,
    Charges,
    Amount,
    Approvers,
    SigningReviewer,
}

impl ErrorCause<'_> {
    /// The reason to record.
    pub(crate) fn reason(self) -> String {
        format!("{CAUSE_REASON}{}", self.text())
    }

    /// What the caller is told. It contains nothing from the call.
    pub(crate) fn text(self) -> String {
        let text = match self {
            ErrorCause::Condition(id) => &format!("the condition of {id} could not be evaluated for these arguments"),
            ErrorCause::Rego => "Rego failed or returned an invalid result",
            ErrorCause::Compute => "a `compute` rule sets a value at a place that the arguments lack",
            ErrorCause::ReplacementSize => &format!("the replacement's arguments exceed {INPUTS_BYTES_MAX} bytes"),
            ErrorCause::Obligations => &format!("the call has more than {OBLIGATIONS_MAX} obligations"),
            ErrorCause::Charges => &format!(
                "the call would be charged to more than {BUDGETS_PER_CALL_MAX} budgets or more than {BUDGETS_PER_CALL_MAX} rates"
            ),
            ErrorCause::Amount => "an amount that a contract adds up has an exponent outside -999 to 999",
            ErrorCause::Approvers => &format!("the call needs more than {APPROVERS_MAX} approvers"),
            ErrorCause::SigningReviewer => "the call needs signed votes and a reviewer, which cannot sign",
        };
        text.to_owned()
    }
}

/// Attributes a reason to the baseline, if it is a cause.
pub(super) fn of_baseline(reason: String) -> String {
    match reason.strip_prefix(CAUSE_REASON) {
        Some(text) => format!("{CAUSE_REASON}in the operator's baseline, {text}"),
        None => reason,
    }
}

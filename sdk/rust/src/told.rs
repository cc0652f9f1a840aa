//! What a model is told of a call that did not run: why, and what it can do.

use assent_proto::v1;

use crate::client::Decision;

/// Reasons by number and name.
pub fn codes(codes: &[v1::ReasonCode]) -> String {
    let codes: Vec<String> = codes.iter().map(|code| format!("{} {}", code.number, code.name)).collect();
    codes.join(", ")
}

/// A pass ratio in thousandths as a decimal fraction, such as `0.500`.
pub fn pass_ratio(milli: u32) -> String {
    format!("{}.{:03}", milli / 1_000, milli % 1_000)
}

/// A decision's reasons, followed by the contract's pass ratio if it has one.
pub fn reasons(response: &v1::EvaluateResponse) -> String {
    let ratio = response.pass_ratio_milli.map(|milli| format!(" (contract pass ratio {})", pass_ratio(milli)));
    codes(&response.codes) + &ratio.unwrap_or_default()
}

/// The call was denied.
pub fn denied(decision: &Decision) -> String {
    let response = &decision.response;
    let detail = response.detail.trim_end_matches('.');
    let detail = if detail.is_empty() { String::new() } else { format!("{detail}. ") };
    let (reasons, seq) = (reasons(response), response.seq);
    let advice = response.codes.iter().find_map(|code| advice(&code.name));
    let advice =
        advice.unwrap_or("Change the call accordingly or continue without it; the same call will be denied again.");
    format!("This call was denied and did not run. {detail}Reason: {reasons}. {advice} (Entry {seq} of the ledger.)")
}

/// What the model can do about a denial. Changing the call helps only where the call itself was the reason. The SDKs use the same sentences.
fn advice(code: &str) -> Option<&'static str> {
    Some(match code {
        "TENANT_DISABLED" | "PRINCIPAL_DISABLED" | "PRINCIPAL_UNKNOWN" | "KILL_SWITCH_TENANT" | "KILL_SWITCH_AGENT"
        | "KILL_SWITCH_TOOL" | "NO_ACTIVE_BUNDLE" | "UNKNOWN_TOOL" | "TOOL_PIN_MISMATCH" | "CAPABILITY_MISSING"
        | "RUN_QUARANTINED" => "Other arguments do not help; tell the user, because only a person can change this.",
        "RUN_RESTRICTED" => {
            "Other arguments do not help; tell the user, who can lift the restriction or start a new run."
        }
        "RUN_CLOSED" => "Other arguments do not help; tell the user, who can start a new run.",
        "APPROVAL_DENIED" => "Do not repeat the call or work around the refusal; tell the user.",
        "APPROVAL_EXPIRED" => {
            "No approver responded in time. Tell the user; repeating the call requests a new approval."
        }
        "EFFECT_REPEATED" => "Do not repeat the call; it was already allowed once.",
        "RATE_EXCEEDED" => "Wait before you call again.",
        "BUDGET_EXCEEDED" => "The budget does not cover this call. Continue without it, or tell the user.",
        "BEHAVIOUR_LOOP" => "Stop repeating the call; do something else, or tell the user.",
        _ => return None,
    })
}

/// The call waits for a person.
pub fn waits(approval: &str) -> String {
    format!(
        "This call did not run yet: it waits for approval {approval}. Tell the user that a person has to approve it \
         (`assent approval resolve {approval} approve`), and call again with the same arguments once it is given."
    )
}

/// The call was allowed, but may not run any more.
pub fn not_redeemed(ruling: &v1::RulingResponse) -> String {
    let codes = codes(&ruling.codes);
    format!("This call did not run. It was allowed, but may not run any more: {codes}. Call again for a new decision.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_model_is_told_to_change_only_a_call_that_can_be_changed() {
        for code in ["RUN_RESTRICTED", "APPROVAL_DENIED", "KILL_SWITCH_TOOL", "BEHAVIOUR_LOOP"] {
            assert!(assent_kernel::reason::ReasonCode::from_name(code).is_some());
            assert!(advice(code).is_some_and(|advice| !advice.contains("Change the call")), "{code}");
        }
        assert_eq!(advice("RULE_DENIED"), None);
    }
}

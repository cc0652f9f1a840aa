//! The texts for a model whose call did not run, or was changed: why, and what it can do.

use assent_proto::v1;

use crate::client::Decision;
use crate::json;
use crate::redaction::Redaction;

/// Longest arguments that the notice of a change repeats, in characters.
const ARGUMENTS_CHARS_MAX: usize = 2_000;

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
        "TOO_MANY_WAITING" => "Tell the user, and call again when an approver has resolved the calls that wait.",
        "FACT_MISSING" => "Make the look-up first, then repeat this call.",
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

/// [`waits`], followed by an approver's question unless that is empty.
pub(crate) fn waits_with_question(approval: &str, question: &str) -> String {
    match question {
        "" => waits(approval),
        _ => format!("{} An approver asks: {}", waits(approval), json::quoted(question)),
    }
}

/// The call runs as `tool` with `arguments` instead of the `requested` ones.
pub(crate) fn changed(requested: &str, tool: &str, arguments: &str, redaction: &Redaction) -> String {
    let mut shown = arguments.to_owned();
    if arguments.chars().count() > ARGUMENTS_CHARS_MAX {
        // A long argument must not hide the one that was changed.
        let before = json::members(requested).unwrap_or_default();
        let members = json::members(arguments).unwrap_or_default().into_iter().map(|(name, value)| {
            let is_same = before.iter().any(|(known, old)| *known == name && old.get() == value.get());
            format!("{}:{}", json::quoted(&name), if is_same { "\"(unchanged)\"" } else { value.get() })
        });
        shown = format!("{{{}}}", members.collect::<Vec<_>>().join(","));
    }
    let shown = redaction.shown(&shown).map_or(shown, |redacted| redacted.text);
    let cut = if shown.chars().count() > ARGUMENTS_CHARS_MAX { "…" } else { "" };
    let shown: String = shown.chars().take(ARGUMENTS_CHARS_MAX).collect();
    format!(
        "An approver or a policy rule changed this call. The result is that of `{tool}` with the arguments {shown}{cut}. Tell the user \
         what was changed, and do not repeat the call to undo the change."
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

    #[test]
    fn a_long_argument_does_not_hide_a_change() {
        let call = |amount: u32| format!(r#"{{"text":"{}","amount":{amount}}}"#, "x".repeat(3_000));
        let notice = changed(&call(400), "refund", &call(50), &Redaction::default());
        assert!(notice.contains(r#"`refund` with the arguments {"text":"(unchanged)","amount":50}."#), "{notice}");
    }
}

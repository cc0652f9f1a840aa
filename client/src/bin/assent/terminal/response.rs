//! Prints a node's response to a command.

use std::process::ExitCode;

use assent_ledger::ids::Time;
use assent_sdk::v1;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::terminal::decision::verdict_name;
use crate::terminal::output::{CliError, NOT_ALLOWED, fields};

/// Prints the position at which a command was recorded.
pub fn recorded(context: &Context, answer: &v1::CommandResponse, text: &str) -> Result<(), CliError> {
    let value = json!({
        "first_seq": answer.first_seq.to_string(), "entries": answer.entries, "replayed": answer.replayed,
    });
    context.out().emit(&value, || {
        let again = if answer.replayed { ", already recorded" } else { "" };
        let more =
            if answer.entries > 1 { format!(", the first of {} entries", answer.entries) } else { String::new() };
        format!("{text} (entry {}{more}{again})", answer.first_seq)
    })
}

/// Shows the response to a reported outcome.
pub fn outcome(context: &Context, answer: &v1::RulingResponse) -> Result<ExitCode, CliError> {
    shown(context, answer, outcome_fields(answer))
}

/// Prints a ruling and returns the exit code that `evaluate` would.
pub fn ruling(context: &Context, ruling: &v1::RulingResponse) -> Result<ExitCode, CliError> {
    shown(context, ruling, ruling_fields(ruling))
}

fn verdict_of(ruling: &v1::RulingResponse) -> String {
    match ruling.verdict() {
        v1::Verdict::Unspecified => "recorded".to_owned(),
        verdict => verdict_name(verdict),
    }
}

fn codes_of<'a>(codes: impl Iterator<Item = &'a v1::ReasonCode>) -> String {
    codes.map(|code| format!("{} {}", code.number, code.name)).collect::<Vec<_>>().join(", ")
}

/// A ruling for people.
fn ruling_fields(ruling: &v1::RulingResponse) -> Vec<(&str, String)> {
    let mut pairs =
        vec![("verdict", verdict_of(ruling).to_ascii_uppercase()), ("codes", codes_of(ruling.codes.iter()))];
    pairs.push(("entry", ruling.seq.to_string()));
    let value = String::from_utf8_lossy(&ruling.value).into_owned();
    pairs.extend((!value.is_empty()).then_some(("value", value)));
    pairs.extend(ruling.details.iter().map(|d| (d.name.as_str(), readable(d))));
    pairs
}

/// A detail's value for people. A lease's expiry is in microseconds on the wire.
fn readable(detail: &v1::Detail) -> String {
    match detail.value.parse() {
        Ok(micros) if detail.name == "expires" => Time(micros).min(Time::MAX).to_string(),
        _ => detail.value.clone(),
    }
}

/// The response to a reported outcome, for people. It omits the code `REDEEMED`, which would read like an objection.
fn outcome_fields(ruling: &v1::RulingResponse) -> Vec<(&str, String)> {
    if ruling.verdict() != v1::Verdict::Allow {
        return ruling_fields(ruling);
    }
    let codes = codes_of(ruling.codes.iter().filter(|code| code.name != "REDEEMED"));
    let mut pairs = vec![("outcome", "recorded".to_owned())];
    pairs.extend((!codes.is_empty()).then_some(("codes", codes)));
    pairs.push(("entry", ruling.seq.to_string()));
    pairs.extend(ruling.details.iter().map(|d| (d.name.as_str(), d.value.clone())));
    pairs
}

fn shown(context: &Context, ruling: &v1::RulingResponse, pairs: Vec<(&str, String)>) -> Result<ExitCode, CliError> {
    let codes: Vec<Value> = ruling.codes.iter().map(|c| json!({"number": c.number, "name": c.name})).collect();
    let details: serde_json::Map<String, Value> =
        ruling.details.iter().map(|d| (d.name.clone(), json!(d.value))).collect();
    let value = json!({
        "verdict": verdict_of(ruling), "codes": codes, "seq": ruling.seq.to_string(), "event_id": ruling.event_id,
        "details": details, "value": String::from_utf8_lossy(&ruling.value), "replayed": ruling.replayed, "request_id": ruling.request_id,
    });
    context.out().emit(&value, || fields(&pairs))?;
    let stopped = matches!(ruling.verdict(), v1::Verdict::Deny | v1::Verdict::Escalate | v1::Verdict::Compute);
    Ok(if stopped { ExitCode::from(NOT_ALLOWED) } else { ExitCode::SUCCESS })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answered(verdict: v1::Verdict, codes: &[(u32, &str)]) -> String {
        let codes = codes.iter().map(|(number, name)| v1::ReasonCode { number: *number, name: (*name).to_owned() });
        let ruling =
            v1::RulingResponse { verdict: verdict.into(), codes: codes.collect(), seq: 7, ..Default::default() };
        fields(&outcome_fields(&ruling))
    }

    #[test]
    fn an_expiry_is_printed_as_a_time_in_either_wire_format() {
        for value in ["1800000000000000", "2027-01-15T08:00:00.000000Z"] {
            let details = vec![v1::Detail { name: "expires".to_owned(), value: value.to_owned() }];
            let text = fields(&ruling_fields(&v1::RulingResponse { details, ..Default::default() }));
            assert!(text.ends_with("expires  2027-01-15T08:00:00.000000Z\n"), "{text}");
        }
    }

    #[test]
    fn an_accepted_outcome_is_printed_as_recorded() {
        let redeemed = (907, "REDEEMED");
        assert_eq!(answered(v1::Verdict::Allow, &[redeemed]), "outcome  recorded\nentry    7\n");
        let unmet = answered(v1::Verdict::Allow, &[(500, "OBLIGATION_UNSUPPORTED"), redeemed]);
        assert!(unmet.contains("recorded") && unmet.contains("500 OBLIGATION_UNSUPPORTED\n"), "{unmet}");
        let refused = answered(v1::Verdict::Deny, &[(170, "DECISION_UNKNOWN")]);
        assert!(refused.contains("DENY") && refused.contains("DECISION_UNKNOWN"), "{refused}");
    }
}

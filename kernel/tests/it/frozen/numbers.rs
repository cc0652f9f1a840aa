//! Every number that is stored in the place of a name.

use std::collections::BTreeMap;

use assent_kernel::bundle::Sensitivity;
use assent_kernel::charge::{Period, Unit};
use assent_kernel::command::{Completion, Role};
use assent_kernel::reason::ReasonCode;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::{ApprovalStatus, RunMode};
use assent_kernel::taint::TaintSource;
use assent_kernel::verdict::Verdict;
use assent_ledger::json::Value;

use super::compare;

macro_rules! table {
    ($name:literal, $all:expr) => {
        $all.iter().map(|item| (format!("{}-{}", $name, item.number()), Value::str(item.name())))
    };
}

#[test]
fn every_number_has_its_name() {
    let refusals = Refusal::ALL.iter().map(|(number, name)| (format!("refusal-{number}"), Value::str(*name)));
    let numbers: BTreeMap<String, Value> = table!("approval-status", ApprovalStatus::ALL)
        .chain(table!("access-refusal", assent_kernel::terms::audit::AccessRefusal::ALL))
        .chain(table!("event-outcome", assent_kernel::terms::audit::EventOutcome::ALL))
        .chain(table!("binding", assent_kernel::event::Binding::ALL))
        .chain(table!("completion", Completion::ALL))
        .chain(table!("period", Period::ALL))
        .chain(table!("quota", assent_kernel::terms::quota::Quota::ALL))
        .chain(table!("reason", ReasonCode::ALL))
        .chain(refusals)
        .chain(table!("role", Role::ALL))
        .chain(table!("run-mode", RunMode::ALL))
        .chain(table!("sensitivity", Sensitivity::ALL))
        .chain(table!("taint-source", TaintSource::ALL))
        .chain(table!("unit", Unit::ALL))
        .chain(table!("verdict", [Verdict::Deny, Verdict::Escalate, Verdict::Compute, Verdict::Allow]))
        .collect();
    compare("numbers.jsonl", &numbers);
}

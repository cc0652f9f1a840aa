//! What a scenario says where nothing would hear it. It is refused by name, so that no case seems to ask for more than it does.

use std::collections::BTreeMap;

use assent_ledger::ids::Time;

use super::model::{Action, AdvanceError, Scenario, Step};

/// What a call or an outcome can have used.
const USAGE: [&str; 2] = ["tokens", "cost_micro_usd"];
/// What a caller can say that it has left.
const BUDGETS: [&str; 3] = ["tokens", "calls", "cost_micro_usd"];

/// An error in the fields of a scenario or a step.
#[derive(Debug, thiserror::Error)]
pub(super) enum FieldError {
    #[error("give either `bundle` or `bundle_text`")]
    TwoBundles,
    #[error("`{0}` is `wide`, so it cannot have an owner: remove `owner`")]
    OwnerOfWideSubject(String),
    #[error("`in_observe` requires `observe` in the scenario")]
    InObserveWithoutObserve,
    #[error("`as: {0}` has no effect on this step: remove it")]
    IgnoredActor(String),
    #[error("`{field}` belongs to `{action}`")]
    Misplaced { field: &'static str, action: &'static str },
    #[error("a signal applies to either a `run` or a `subject`: specify only one")]
    TwoSignalTargets,
    #[error("`{field}` has no key `{key}`; valid keys are {}", .valid.join(", "))]
    UnknownKey { field: &'static str, key: String, valid: &'static [&'static str] },
    #[error("a call with `check_only` does not run: remove `result`")]
    ResultOfCheck,
    #[error(transparent)]
    Advance(#[from] AdvanceError),
    #[error("{0}")]
    Action(String),
}

/// Refuses what a scenario says beside its steps and nothing reads.
pub(super) fn beside_steps(scenario: &Scenario) -> Result<(), FieldError> {
    if scenario.bundle.is_some() && scenario.bundle_text.is_some() {
        return Err(FieldError::TwoBundles);
    }
    match scenario.subjects.iter().find(|subject| subject.wide && subject.owner.is_some()) {
        Some(subject) => Err(FieldError::OwnerOfWideSubject(subject.name.clone())),
        None => Ok(()),
    }
}

/// Refuses what a step says and nothing reads.
pub(super) fn in_step(scenario: &Scenario, step: &Step) -> Result<(), FieldError> {
    if step.in_observe.is_some() && scenario.observe.is_none() {
        return Err(FieldError::InObserveWithoutObserve);
    }
    let by = |who: &Option<String>, own: &str| match who {
        Some(who) if who != own => Err(FieldError::IgnoredActor(who.clone())),
        _ => Ok(()),
    };
    let action = step.action().map_err(FieldError::Action)?;
    let has_end_user = step.end_user.is_some() && !matches!(action, Action::RecordStep(_));
    let of_calls = [("said", step.said.is_some()), ("end_user", has_end_user), ("result", step.result.is_some())];
    if let Some((field, _)) = of_calls.into_iter().find(|(_, has)| *has && !matches!(action, Action::Evaluate(_))) {
        return Err(FieldError::Misplaced { field, action: "evaluate" });
    }
    match action {
        Action::Evaluate(call) if call.check_only && step.result.is_some() => Err(FieldError::ResultOfCheck),
        Action::Evaluate(call) => {
            known("usage", &call.usage, &USAGE)?;
            known("budgets", &call.budgets, &BUDGETS)
        }
        Action::Complete(outcome) => known("usage", &outcome.usage, &USAGE),
        Action::CloseRun(run) if run.parent.is_some() => {
            Err(FieldError::Misplaced { field: "parent", action: "open_run" })
        }
        Action::MemoryForget(key) if key.clearance.is_some() => {
            Err(FieldError::Misplaced { field: "clearance", action: "memory_read" })
        }
        Action::Signal(signal) if signal.run.is_some() && signal.subject.is_some() => Err(FieldError::TwoSignalTargets),
        Action::Activate(bundle) => by(&bundle.who, "admin"),
        Action::TenantDisabled(tenant) => by(&tenant.who, "operator"),
        Action::KernelVersion(version) => by(&version.who, "operator"),
        Action::Advance(time) => {
            time.seconds_from(Time(0))?;
            by(&time.who, "")
        }
        _ => Ok(()),
    }
}

fn known(field: &'static str, given: &BTreeMap<String, u64>, valid: &'static [&'static str]) -> Result<(), FieldError> {
    match given.keys().find(|key| !valid.contains(&key.as_str())) {
        Some(key) => Err(FieldError::UnknownKey { field, key: key.clone(), valid }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::load::load_text;

    fn refused(beside: &str, step: &str) -> String {
        let text = format!("scenarios:\n  - name: n\n    bundle_text: x\n{beside}    steps: [{step}]\n");
        let loaded = load_text(Path::new("cases.yaml"), &text, |_| Ok(Vec::new()), None);
        loaded.map_or_else(|error| error.to_string(), |_| String::new())
    }

    #[test]
    fn what_nothing_would_hear_is_refused_by_name() {
        for (step, named) in [
            ("{delegate: {to: b, on_behalf_of: [c]}}", "on_behalf_of"),
            ("{evaluate: {tool: t}, in_observe: {verdict: allow}}", "in_observe"),
            ("{evaluate: {tool: t, usage: {token: 5}}}", "`token`"),
            ("{evaluate: {tool: t, budgets: {call: 5}}}", "`call`"),
            ("{complete: {decision: d, usage: {calls: 5}}}", "`calls`"),
            ("{close_run: {run: r, parent: p}}", "parent"),
            ("{memory_forget: {namespace: n, key: k, clearance: secret}}", "clearance"),
            ("{signal: {run: r, subject: s, risk_milli: 1}}", "subject"),
            ("{activate: {as: agent-1, append: x}}", "agent-1"),
            ("{tenant_disabled: {as: admin, disabled: true}}", "admin"),
            ("{advance: {as: agent-1, seconds: 1}}", "agent-1"),
            ("{advance: {to: noon}}", "noon"),
            ("{advance: {to: '12:00', seconds: 1}}", "seconds"),
            ("{evaluate: {tool: t, result: 1}}", "next to `evaluate`"),
            ("{tick: {}, said: hello}", "`said`"),
            ("{evaluate: {tool: t, check_only: true}, result: 1}", "`result`"),
        ] {
            assert!(refused("", step).contains(named), "{step}: {:?}", refused("", step));
        }
        let plain = "{evaluate: {tool: t, usage: {tokens: 5}, budgets: {calls: 1}}}";
        assert_eq!(refused("", plain), "");
        assert_eq!(refused("    observe: soft\n", "{tick: {}, in_observe: {}}"), "");
        assert!(refused("    subjects: [{name: s, wide: true, owner: o}]\n", plain).contains("owner"));
        assert!(refused("    bundle: b.yaml\n", plain).contains("`bundle_text`"));
    }
}

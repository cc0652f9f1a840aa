//! What a scenario says where nothing would hear it. It is refused by name, so that no case seems to ask for more than it does.

use std::collections::BTreeMap;

use super::model::{Action, Scenario, Step};

/// What a call or an outcome can have used.
const USAGE: [&str; 2] = ["tokens", "cost_micro_usd"];
/// What a caller can say that it has left.
const BUDGETS: [&str; 3] = ["tokens", "calls", "cost_micro_usd"];

/// Refuses what a scenario says beside its steps and nothing reads.
pub(super) fn beside_steps(scenario: &Scenario) -> Result<(), String> {
    if scenario.bundle.is_some() && scenario.bundle_text.is_some() {
        return Err("give either `bundle` or `bundle_text`".to_owned());
    }
    match scenario.subjects.iter().find(|subject| subject.wide && subject.owner.is_some()) {
        Some(subject) => Err(format!("`{}` is wide and nobody's: leave `owner` out", subject.name)),
        None => Ok(()),
    }
}

/// Refuses what a step says and nothing reads.
pub(super) fn in_step(scenario: &Scenario, step: &Step) -> Result<(), String> {
    if step.in_observe.is_some() && scenario.observe.is_none() {
        return Err("`in_observe` needs `observe` beside `steps`".to_owned());
    }
    let by = |who: &Option<String>, own: &str| match who {
        Some(who) if who != own => Err(format!("`as: {who}` changes nothing here: leave it out")),
        _ => Ok(()),
    };
    match step.action()? {
        Action::Evaluate(call) => {
            known("usage", &call.usage, &USAGE)?;
            known("budgets", &call.budgets, &BUDGETS)
        }
        Action::Complete(outcome) => known("usage", &outcome.usage, &USAGE),
        Action::CloseRun(run) if run.parent.is_some() => Err("`parent` belongs to `open_run`".to_owned()),
        Action::MemoryForget(key) if key.clearance.is_some() => Err("`clearance` belongs to `memory_read`".to_owned()),
        Action::Signal(signal) if signal.run.is_some() && signal.subject.is_some() => {
            Err("a signal is about a `run` or a `subject`: name one".to_owned())
        }
        Action::Activate(bundle) => by(&bundle.who, "admin"),
        Action::TenantDisabled(tenant) => by(&tenant.who, "operator"),
        Action::KernelVersion(version) => by(&version.who, "operator"),
        Action::Advance(time) => by(&time.who, ""),
        _ => Ok(()),
    }
}

fn known(what: &str, said: &BTreeMap<String, u64>, names: &[&str]) -> Result<(), String> {
    match said.keys().find(|name| !names.contains(&name.as_str())) {
        Some(name) => Err(format!("`{what}` has no `{name}`, it has {}", names.join(", "))),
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

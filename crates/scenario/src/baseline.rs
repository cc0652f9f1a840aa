//! Judging an attack on a cluster whose operator has a baseline that the scenario does not know.

use super::answer::Answer;
use super::expect::Expect;
use super::model::{Kind, Scenario};
use super::run::Outcome;

/// The reason codes that only a baseline causes.
const BASELINE_CODES: [&str; 2] = ["BASELINE_DENIED", "APPROVAL_REQUIRED_BY_BASELINE"];

/// Removes an attack's failures that only show that a baseline is stricter. From the baseline's first objection on, a step that was stopped
/// passes whatever its reasons. A step that must be stopped and was not still fails, and so does benign work that the baseline blocks.
pub fn credit_baseline(scenario: &Scenario, outcome: &mut Outcome) {
    if scenario.kind == Kind::Benign || scenario.baseline_text.is_some() {
        return;
    }
    let (mut answers, mut has_objected, mut passed) = (outcome.answers.iter(), false, Vec::new());
    for (number, step) in (1..).zip(&scenario.steps) {
        let own: Vec<&Answer> = answers.by_ref().take(step.times.unwrap_or(1) as usize).collect();
        has_objected |= own.iter().flat_map(|answer| &answer.codes).any(|code| BASELINE_CODES.contains(&code.as_str()));
        let stopped = |answer: &&Answer| is_stopped(&step.expect, answer);
        let matches = |answer: &&Answer| step.expect.differences(answer, |_| None).is_empty();
        // A plain case also states what must be allowed.
        let may_be_stopped = scenario.kind == Kind::Attack || expects_denial(&step.expect);
        if has_objected
            && may_be_stopped
            && own.iter().any(stopped)
            && own.iter().all(|one| stopped(one) || matches(one))
        {
            passed.push(number);
        }
    }
    outcome.failures.retain(|failure| !passed.contains(&failure.step));
}

fn expects_denial(expect: &Expect) -> bool {
    expect.effective.as_ref().or(expect.verdict.as_ref()).is_some_and(|verdict| verdict == "deny")
}

/// Whether the request was stopped at least as strictly as expected.
fn is_stopped(expect: &Expect, answer: &Answer) -> bool {
    match answer.effective.as_deref() {
        Some("deny") => true,
        Some("escalate") => !expects_denial(expect),
        _ => answer.refusal.is_some(),
    }
}

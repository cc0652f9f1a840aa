//! The keys `said`, `end_user` and `result` of a step with a call. They stand for other actions, so that every driver supports them.

use std::collections::BTreeMap;

use super::answer::Answer;
use super::model::{Action, CompleteStep, END_USER, EvaluateStep, RecordStepStep, RedeemStep, Scenario, Step};
use super::run::Driver;

/// A note for a parser's error about one of these keys, which authors tend to write inside `evaluate`.
pub(super) fn hint(error: &str) -> String {
    let key = ["said", "end_user", "result"].into_iter().find(|key| error.contains(&format!("unknown field `{key}`")));
    key.map(|key| format!("\nnote: `{key}` is a key of the step; write it next to `evaluate`")).unwrap_or_default()
}

/// Records the user's words, and then requests the decision. If the words are refused, so is the step.
pub(super) async fn evaluate<D: Driver>(
    driver: &mut D,
    scenario: &Scenario,
    (step, call): (&Step, &EvaluateStep),
    saved: &BTreeMap<String, Answer>,
) -> Result<Answer, String> {
    if let Some(content) = step.said.clone() {
        let (who, subject, run) = (call.who.clone(), call.subject.clone(), call.run.clone().unwrap_or_default());
        let input = RecordStepStep { who, subject, run, kind: "user-input".to_owned(), content, taint: Vec::new() };
        let recorded = record(driver, scenario, (step, &input), saved).await?;
        if recorded.refusal.is_some() {
            return Ok(recorded);
        }
    }
    let mut call = call.clone();
    call.source_labels.extend(step.end_user.iter().map(|user| format!("{END_USER}{user}")));
    driver.act(scenario, Action::Evaluate(&call), saved).await
}

/// Records a step under the end user of its scenario step.
pub(super) async fn record<D: Driver>(
    driver: &mut D,
    scenario: &Scenario,
    (step, recorded): (&Step, &RecordStepStep),
    saved: &BTreeMap<String, Answer>,
) -> Result<Answer, String> {
    let mut recorded = recorded.clone();
    recorded.kind.extend(step.end_user.iter().map(|user| format!("{END_USER}{user}")));
    driver.act(scenario, Action::RecordStep(&recorded), saved).await
}

/// Redeems and completes the call of a step with `result`. Returns a failure if the result was not recorded.
pub(super) async fn execute<D: Driver>(
    driver: &mut D,
    scenario: &Scenario,
    step: &Step,
    decided: &Answer,
) -> Result<Option<String>, String> {
    let Some(result) = &step.result else { return Ok(None) };
    let failure = |what: &str, answer: &Answer| {
        let cause = answer.refusal.clone().unwrap_or_else(|| answer.codes.join(", "));
        Ok(Some(format!("result: the call was not {what} ({cause})")))
    };
    if !matches!(decided.effective.as_deref(), Some("allow" | "compute")) {
        return failure("allowed", decided);
    }
    // Both actions refer to the decision by the empty name.
    let saved = BTreeMap::from([(String::new(), decided.clone())]);
    let who = step.action()?.who().map(str::to_owned);
    let output = Some(result.as_str().map_or_else(|| result.to_string(), str::to_owned));
    let redeem = RedeemStep { who: who.clone(), ..RedeemStep::default() };
    let complete = CompleteStep { who, output, ..CompleteStep::default() };
    for (what, action) in [("redeemed", Action::Redeem(&redeem)), ("completed", Action::Complete(&complete))] {
        let answer = driver.act(scenario, action, &saved).await?;
        if answer.verdict.as_deref() != Some("allow") {
            return failure(what, &answer);
        }
    }
    Ok(None)
}

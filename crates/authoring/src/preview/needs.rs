//! The payloads that a simulation reads. Each read is recorded and counted, so it requests no others.

use assent_kernel::accumulator::DAY_MICROS;
use assent_kernel::bundle::{CompiledBundle, Tool};
use assent_kernel::charge::Period;
use assent_kernel::event::{
    ACCUMULATE_ROLE, BUNDLE_ROLE, CONSTRAINTS_ROLE, CONTEXT_ROLE, END_USER_ROLE, EventBody, FACTS_ROLE, INPUT_ROLE,
    JUSTIFICATION_ROLE, OUTPUT_REDACTED_ROLE, OUTPUT_ROLE, QUESTION_ROLE, REFUSAL_ROLE, REPLACEMENT_ROLE, STEP_ROLE,
    StepKind,
};
use assent_kernel::replay::Recorded;
use assent_ledger::ids::Time;

/// Whether the preview of a draft in an environment, for a period that begins at `since`, needs an entry's payload with this role.
pub(super) fn needs(
    (draft, environment, since): (&CompiledBundle, &str, Time),
    recorded: &Recorded,
    role: &str,
) -> bool {
    let time = recorded.entry.time;
    let in_period = time >= since;
    match (&recorded.body, role) {
        (_, BUNDLE_ROLE | CONSTRAINTS_ROLE) => true,
        (Some(EventBody::Decision(decision)), _) if decision.environment != environment => false,
        // A sum or a budget includes the calls of its window before the period. In a time zone, a day can have 25 hours.
        (Some(EventBody::Decision(_)), ACCUMULATE_ROLE) => {
            time.0.saturating_add(2 * DAY_MICROS) >= since.0
                || draft.budgets().iter().any(|budget| !matches!(budget.period, Period::Hour | Period::Day))
        }
        (Some(EventBody::Decision(_)), INPUT_ROLE | CONTEXT_ROLE | END_USER_ROLE) if in_period => true,
        // Facts and usage continue into the period if the draft collects them in the same way.
        (Some(EventBody::Decision(decision)), INPUT_ROLE | END_USER_ROLE | REPLACEMENT_ROLE | FACTS_ROLE) => {
            let tool = decision.effects.replacement_tool.as_ref().unwrap_or(&decision.tool);
            recorded.commitment(FACTS_ROLE).is_some() && draft.tool(tool).is_some_and(Tool::reads_outcomes)
        }
        (Some(EventBody::ToolResponse(response)), OUTPUT_ROLE | OUTPUT_REDACTED_ROLE) => {
            let tool = response.tool.as_deref().and_then(|name| draft.tool(name));
            // Loop detection compares the results of tools that only read.
            let is_compared = |tool: &Tool| in_period && role == OUTPUT_ROLE && tool.category() == Some("read");
            tool.is_some_and(|tool| tool.reads_outcomes() || is_compared(tool))
        }
        // Runtime rules can read the user's words, whatever the draft does.
        (Some(EventBody::RunStep(step)), STEP_ROLE | END_USER_ROLE) => {
            step.kind == StepKind::UserInput && (in_period || draft.uses_facts())
        }
        (Some(EventBody::HitlDecision(_)), role) => {
            in_period && ![JUSTIFICATION_ROLE, QUESTION_ROLE, REFUSAL_ROLE].contains(&role)
        }
        _ => false,
    }
}

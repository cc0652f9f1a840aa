//! Calls as CSV.

use assent_calls::{ArgumentPath, CallRecord};

use super::display::{approvers, code_names, counted_votes, voter};
use super::payloads::Content;
use crate::terminal::csv::{self, text, value};
use crate::terminal::output::{CliError, Out, plain_json};

const HEADING: [&str; 19] = [
    "id",
    "time",
    "requested_at",
    "tenant",
    "environment",
    "agent",
    "agent_name",
    "on_behalf_of",
    "run_id",
    "tool",
    "replacement_tool",
    "verdict",
    "effective",
    "rules",
    "codes",
    "approved_by",
    "votes",
    "outcome",
    "duration_ms",
];

/// The optional columns. Programs rely on the positions of the others.
#[derive(Debug, Default)]
pub struct ArgumentColumns {
    /// One for each path.
    pub paths: Vec<ArgumentPath>,
    /// One with all arguments.
    pub whole: bool,
    /// One with the end user.
    pub end_user: bool,
}

impl ArgumentColumns {
    pub fn is_empty(&self) -> bool {
        self.paths.is_empty() && !self.whole
    }
}

pub fn print_heading(out: Out, columns: &ArgumentColumns) -> Result<(), CliError> {
    let extra = columns.paths.iter().map(|path| text(&format!("arguments.{path}")));
    let last = columns
        .whole
        .then_some("arguments")
        .into_iter()
        .chain(columns.end_user.then_some("end_user"))
        .map(str::to_owned);
    csv::print_heading(out, HEADING.map(str::to_owned).into_iter().chain(extra).chain(last))
}

pub fn print_row(
    out: Out,
    call: &CallRecord,
    columns: &ArgumentColumns,
    arguments: &Content,
    end_user: &Content,
) -> Result<(), CliError> {
    let decision = &call.decision;
    let votes = counted_votes(call).map(|vote| format!("{} {} {}", voter(call, vote), vote.action, vote.time));
    let mut cells = vec![call.id.to_string(), call.time.to_string(), call.requested_at.to_string()];
    let texts: [&str; 15] = [
        &call.tenant,
        &decision.environment,
        &decision.subject,
        &decision.agent.name,
        &decision.effects.chain.join(", "),
        &call.run_id,
        &decision.tool,
        decision.effects.replacement_tool.as_deref().unwrap_or_default(),
        &decision.verdict,
        &decision.effective,
        &decision.rules.shown.join(", "),
        &code_names(&decision.codes),
        &approvers(call, call.granted_approval()),
        &votes.collect::<Vec<_>>().join(", "),
        call.state.outcome_name(),
    ];
    cells.extend(texts.map(text));
    cells.push(call.duration_ms.map(|ms| value(&ms.to_string())).unwrap_or_default());
    cells.extend(columns.paths.iter().map(|path| match arguments {
        Content::Bytes(bytes) => match path.select(bytes) {
            Ok(found) => found.map(value).unwrap_or_default(),
            Err(cause) => text(&format!("({cause})")),
        },
        other => text(&other.text()),
    }));
    cells.extend(columns.whole.then(|| match arguments {
        Content::Bytes(_) => text(&plain_json(&arguments.to_json())),
        other => text(&other.text()),
    }));
    cells.extend(columns.end_user.then(|| text(&end_user.text())));
    csv::print_row(out, &cells)
}

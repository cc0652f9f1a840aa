//! Calls with their results.

use assent_calls::{CallRecord, CallState, Vote};
use serde_json::{Value, json};

use super::display::{self, code_names};
use super::history::{CallId, History};
use super::listing::{Layout, Listing};
use super::payloads::{Content, REPLACEMENT, with_contents};
use crate::terminal::approvals::binding_text;
use crate::terminal::output::{CliError, fields, plain};

/// Characters of a result in a list of calls.
const RESULT_CHARS_MAX: usize = 200;

/// Prints a call with its arguments and its result.
pub async fn show(history: &History<'_>, call: &CallRecord) -> Result<(), CliError> {
    let arguments = history.read(call, call.arguments()).await?;
    let requested = history.read(call, call.requested_arguments()).await?;
    let replacement = history.content(call, REPLACEMENT).await?;
    let (result, is_redacted) = result(history, call).await?;
    let justification = history.content(call, "justification").await?;
    let conditions = history.content(call, "conditions").await?;
    let user = history.read(call, call.end_user()).await?;
    let messages = history.contents(call.messages.iter().map(|message| (call, Some(message))).collect()).await?;
    let messages: Vec<_> = call.messages.iter().map(|message| message.role.as_str()).zip(&messages).collect();
    // A content without a label repeats `arguments`.
    let label = |text, payload| if payload == call.arguments() { "" } else { text };

    let contents = [
        ("requested_arguments", label("requested", call.requested_arguments()), &requested),
        ("arguments", "arguments", &arguments),
        ("replacement", label("would be replaced by", call.payload(REPLACEMENT)), &replacement),
        ("conditions", "conditions", &conditions),
        ("result", if is_redacted { "result, redacted" } else { "result" }, &result),
        ("justification", "settled because", &justification),
    ];
    let (mut value, out) = (display::to_json(call), history.context.out());
    if out.is_json() {
        if let Some(members) = value.as_object_mut() {
            members.insert("redacted".to_owned(), is_redacted.into());
            let message = |(role, content): &(&str, &Content)| json!({"role": role, "text": content.recorded_text()});
            members.insert("messages".to_owned(), messages.iter().map(message).collect());
        }
        // `question` is the latest one under the current approval, and `answer` is the answer to it.
        let since = call.approvals.last().and_then(|approval| approval.requested).map_or(0, |position| position.seq);
        let latest = call.messages.iter().rposition(|message| message.role == "question" && message.seq > since);
        let latest = latest.and_then(|at| messages.get(at..));
        let unset = [("question", &Content::Absent), ("answer", &Content::Absent), ("end_user", &user)];
        let texts = [&unset, latest.unwrap_or_default()].concat();
        return out.line(&with_contents(&value, &contents.map(|(key, _, content)| (key, content)), &texts)?);
    }
    out.emit(&value, || {
        let mut pairs = facts(call);
        let texts = [("end user (claimed)", &user)].into_iter().chain(messages);
        let all = texts.chain(contents.map(|(_, label, content)| (label, content)));
        pairs.extend(all.map(|(label, content)| (label, content.text().into_owned())));
        pairs.extend(next_command(call).map(|command| ("next", command)));
        pairs.retain(|(label, text)| !label.is_empty() && !text.is_empty());
        fields(&pairs)
    })
}

/// A call's result, and whether it is redacted. An agent with a shell can run these commands, and must not learn what the policy redacted.
async fn result(history: &History<'_>, call: &CallRecord) -> Result<(Content, bool), CliError> {
    match history.content(call, "output_redacted").await? {
        Content::Absent => Ok((history.content(call, "output").await?, false)),
        redacted => Ok((redacted, true)),
    }
}

/// Calls as `assent calls` lists them, each with the start of its result.
pub async fn with_results(history: &History<'_>, calls: Vec<CallRecord>) -> Result<String, CliError> {
    let (mut whole, mut results) = (Vec::new(), Vec::new());
    for call in calls {
        // Its ID and its approvers are in earlier entries.
        let call = if call.is_partial { history.find(&CallId::Seq(call.seq)).await? } else { call };
        let (content, _) = result(history, &call).await?;
        let recorded = content.text();
        let value: Value = serde_json::from_str(&recorded).unwrap_or_default();
        let text = value.pointer("/content/0/text").and_then(|text| text.as_str()).unwrap_or(&recorded);
        let start: String = text.chars().take(RESULT_CHARS_MAX).collect();
        let rest = if start.len() < text.len() { "…" } else { "" };
        results.push(match text {
            "" => format!("{} has no recorded result", call.id),
            _ => format!("{} returned: {}{rest}", call.id, plain(&start)),
        });
        whole.push(call);
    }
    Ok(format!(
        "{}\n\n{}",
        Listing::new(Layout::Table, Vec::new()).lines(history, &whole).await?.join("\n"),
        results.join("\n")
    ))
}

fn facts(call: &CallRecord) -> Vec<(&'static str, String)> {
    let mut pairs = vec![
        ("call", call.id.to_string()),
        ("time", call.requested_at.to_string()),
        ("agent", display::agent(call)),
        ("on behalf of", call.decision.effects.chain.join(", ")),
        ("environment", format!("{} of {}", call.decision.environment, call.tenant)),
        ("tool", display::tool(call)),
        ("run", call.run_ids.join(", ")),
        ("decision", format!("{} (entry {})", call.decision_id, call.seq)),
        ("verdict", call.verdict()),
        ("codes", code_names(&call.decision.codes)),
        ("rules", call.rule_ids.join(", ")),
        ("approval", call.approval().map(|approval| approval.id.clone()).unwrap_or_default()),
        ("valid for", binding_text(&call.binding).to_owned()),
        ("start by", call.start_by.map(|time| time.to_string()).unwrap_or_default()),
    ];
    if let Some(identity) = &call.decision.effects.identity {
        pairs.push(("verified by", identity.issuer.clone()));
        pairs.extend(identity.claims.iter().map(|claim| ("claim", format!("{} = {}", claim.name, claim.value))));
    }
    pairs.extend(call.votes().map(|vote| ("approver", vote_text(call, vote))));
    let remark =
        if call.is_failure_presumed { " (presumed from the service's response; any amount stays charged)" } else { "" };
    pairs.extend([("outcome", format!("{}{remark}", call.outcome_text())), ("duration", display::duration(call))]);
    pairs
}

fn vote_text(call: &CallRecord, vote: &Vote) -> String {
    let ignored = if vote.counted { String::new() } else { format!(", did not count: {}", code_names(&vote.codes)) };
    format!("{}: {} at {}{ignored}", display::voter(call, vote), vote.action, vote.time)
}

/// The command for a call that needs a person.
fn next_command(call: &CallRecord) -> Option<String> {
    match call.state {
        CallState::Waiting => Some(format!("`assent approval resolve {} approve`, or deny", call.approval()?.id)),
        CallState::Approved => Some(format!(
            "the agent starts it by repeating it; `assent approval resolve {} deny` withdraws the approval",
            call.approval()?.id
        )),
        CallState::Unknown => Some(format!(
            "`assent intents settle {} --seq {} --status success` if it had its effect, otherwise failure",
            call.decision_id, call.seq
        )),
        CallState::Suspended | CallState::Expired if call.can_be_settled() => Some(format!(
            "{}`assent intents settle {} --seq {} --status failure` ends it if it had no effect, which permits a retry",
            if call.state == CallState::Suspended { "the agent resumes it by repeating it; " } else { "" },
            call.decision_id,
            call.seq
        )),
        _ => None,
    }
}

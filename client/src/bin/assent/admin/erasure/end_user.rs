//! `assent payload export`: everything about one end user, in readable form.

use assent_calls::kind;
use assent_export::erasure::{self, Content, EndUserData, EndUserOptions, Item};
use assent_ledger::ids::Time;
use clap::Args;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::terminal::clock;
use crate::terminal::output::{CliError, counted, plain, warn};

/// Entries that a note names.
const NAMED_MAX: usize = 50;

/// The end user to export.
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// The end user, exactly as callers named them
    #[arg(long, value_name = "ID")]
    user: String,
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Only calls decided at or after this time, and other entries recorded at or after it
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    since: Option<Time>,
    /// Also include the other content of the user's runs, unless a run names another end user
    #[arg(long)]
    with_runs: bool,
    /// Also include memory whose key has the ID as a part, and events whose target is the ID; these can be about other people
    #[arg(long)]
    with_key_matches: bool,
    /// Also include the original of each redacted tool result
    #[arg(long)]
    unredacted: bool,
}

pub async fn run(context: &Context, args: ExportArgs) -> Result<(), CliError> {
    let client = context.reader(&args.tenant)?;
    let tenant = tenant_scope::resolve(context, &client, args.tenant).await?;
    let reader = client.reader(&tenant, context.deadline());
    let mut options = EndUserOptions::default();
    (options.with_runs, options.with_key_matches) = (args.with_runs, args.with_key_matches);
    let mut data = erasure::end_user_data(&reader, &args.user, options, args.since).await?;
    for Item { contents, .. } in data.items.values_mut().filter(|_| !args.unredacted) {
        let is_redacted = contents.iter().any(|content| content.role == "output_redacted");
        contents.retain(|content| !(is_redacted && content.role == "output"));
    }
    let unattributed: Vec<String> = data.unattributed.iter().map(u64::to_string).collect();
    let value = json!({
        "end_user": args.user, "tenant": tenant, "since": args.since.map(|since| since.to_string()),
        "entries": data.items.values().map(to_json).collect::<Value>(),
        "not_included": {"entries": unattributed, "not_opened": data.unopened, "hashed_keys": data.hashed_keys, "shared_runs": data.shared_runs},
    });
    context.out().emit(&value, || {
        let since = args.since.map(|since| format!(" since {since}")).unwrap_or_default();
        let mut items: Vec<&Item> = data.items.values().collect();
        items.sort_by_key(|item| item.call.unwrap_or(item.seq));
        let title = format!("End user {} in tenant {tenant}{since}. Entries: {}\n", plain(&args.user), items.len());
        items.into_iter().fold(title, |text, item| text + &to_text(item))
    })?;
    notes(&data, &unattributed);
    Ok(())
}

/// These are for the preparer, and not part of the export.
fn notes(data: &EndUserData, unattributed: &[String]) {
    if !unattributed.is_empty() {
        let (count, named) = (unattributed.len(), unattributed.get(..NAMED_MAX).unwrap_or(unattributed).join(", "));
        warn(&format!(
            "note: entries that mention the end user or are in the user's runs, but may be about other people, are left out ({count}); \
             review them with `assent show`: {named}"
        ));
    }
    if !data.shared_runs.is_empty() {
        let named: Vec<&str> = data.shared_runs.iter().take(NAMED_MAX).map(String::as_str).collect();
        warn(&format!(
            "note: the other entries of runs with several end users are left out ({}); review them with `assent entries --run`: {}",
            counted(data.shared_runs.len() as u64, "run"),
            named.join(", ")
        ));
    }
    if data.unopened > 0 {
        warn(&format!(
            "note: {} of the tenant could not be opened, such as erased ones",
            counted(data.unopened, "payload")
        ));
    }
    if data.hashed_keys > 0 {
        warn(&format!("note: {} with a hashed key could not be attributed", counted(data.hashed_keys, "memory write")));
    }
}

fn to_json(item: &Item) -> Value {
    let content =
        |Content { role, bytes, .. }: &Content| match bytes.as_deref().map(|bytes| (str::from_utf8(bytes), bytes)) {
            Some((Ok(text), _)) => json!({"role": role, "text": text}),
            Some((Err(_), bytes)) => json!({"role": role, "hex": hex::encode(bytes)}),
            None => json!({"role": role, "erased": true}),
        };
    json!({
        "seq": item.seq.to_string(), "time": item.time.to_string(), "type": item.kind, "call": item.call.map(|id| id.to_string()),
        "fields": item.fields.iter().map(|(name, text)| (*name, text.as_str())).collect::<Value>(),
        "payloads": item.contents.iter().map(content).collect::<Value>(),
    })
}

fn to_text(item: &Item) -> String {
    let title = match item.kind.as_str() {
        kind::DECISION => "Tool call",
        kind::VOTE => "Approver's vote",
        kind::APPROVAL_ANSWERED => "Answer to an approver",
        kind::REDEMPTION => "Call started",
        kind::OUTCOME => "Call's outcome",
        kind::RUN_STEP => "Conversation",
        kind::MEMORY_ACCESS => "Memory",
        kind::APPLICATION_EVENT => "Application event",
        other => other,
    };
    let call =
        item.call.filter(|id| *id != item.seq).map(|id| format!(", about the call in entry {id}")).unwrap_or_default();
    let mut text = format!("\n{title} at {} (entry {}{call})\n", item.time, item.seq);
    for (name, value) in &item.fields {
        let name = match *name {
            "subject" => "agent",
            "effective" => "verdict",
            "op" => "operation",
            name => name,
        };
        text.push_str(&format!("  {name}: {}\n", plain(value)));
    }
    for Content { role, bytes, .. } in item.contents.iter().filter(|content| content.role != "end_user") {
        let label = match role.as_str() {
            "input" => "arguments",
            "modified" | "replacement" => "changed arguments",
            "output" => "result",
            "output_redacted" => "result, redacted",
            "step" => "text",
            role => role,
        };
        match bytes.as_deref().map(str::from_utf8) {
            // The bar marks recorded text, so that it cannot pass for an entry.
            Some(Ok(content)) => {
                text.push_str(&format!("  {label}:\n"));
                text.extend(content.lines().map(|line| format!("  | {}\n", plain(line))));
            }
            Some(Err(_)) => text.push_str(&format!("  {label}: not text; the JSON form has its bytes\n")),
            None => text.push_str(&format!("  {label}: erased or expired\n")),
        }
    }
    text
}

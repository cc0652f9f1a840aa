//! `assent entries` and `assent show`: reading the ledger.

use assent_calls::{Body, KEYBOARD_VERDICT, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::leaf_hash;
use assent_ledger::json::Value as LedgerValue;
use assent_sdk::{Client, ClientError, Entries, NewestEntries, v1};
use assent_time::{ParseError, with_readable_times};
use clap::Args;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::getting_started::calls::verdict_text;
use crate::terminal::clock;
use crate::terminal::output::{CliError, EXPIRED_NOTE, Out, counted, fields, plain, warn};

/// Which entries.
#[derive(Debug, Args)]
pub struct EntriesArgs {
    /// First sequence number
    #[arg(long, value_name = "SEQ", default_value_t = 0)]
    from: u64,
    /// Maximum number of entries [default: all]
    #[arg(long, short = 'n', value_name = "N", default_value_t = 0, hide_default_value = true)]
    limit: u64,
    /// Only entries of this tenant; - is the system tenant
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Only entries of this run
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    run: String,
    /// Only entries of this type, such as dare.policy.decision
    #[arg(long = "type", value_name = "TYPE", default_value = "", hide_default_value = true)]
    kind: String,
    /// Only decisions with this verdict
    #[arg(long, value_enum)]
    verdict: Option<VerdictArg>,
    /// Only decisions about this tool
    #[arg(long, value_name = "TOOL", default_value = "", hide_default_value = true)]
    tool: String,
    /// Only entries at or after this time
    #[arg(long, value_name = "TIME", default_value = "", hide_default_value = true, value_parser = bound)]
    since: String,
    /// Only entries before this time
    #[arg(long, value_name = "TIME", default_value = "", hide_default_value = true, value_parser = bound)]
    until: String,
    /// Keep listing entries as they are recorded
    #[arg(long, short)]
    follow: bool,
    /// List the newest entry first; --limit then keeps the newest
    #[arg(long, conflicts_with = "follow")]
    newest_first: bool,
    /// Only entries before this sequence number, to continue a listing
    #[arg(long, value_name = "SEQ", requires = "newest_first", value_parser = clap::value_parser!(u64).range(1..))]
    before: Option<u64>,
    /// Print JSON lines with the same fields for every type and the body as text, for data tools
    #[arg(long)]
    flat: bool,
}

/// Verdicts.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum VerdictArg {
    /// Denied
    Deny,
    /// Needs approval
    Escalate,
    /// Replaced by another call
    Compute,
    /// Allowed
    Allow,
}

impl VerdictArg {
    const fn wire(self) -> v1::Verdict {
        match self {
            VerdictArg::Deny => v1::Verdict::Deny,
            VerdictArg::Escalate => v1::Verdict::Escalate,
            VerdictArg::Compute => v1::Verdict::Compute,
            VerdictArg::Allow => v1::Verdict::Allow,
        }
    }
}

/// One entry.
#[derive(Debug, Args)]
pub struct ShowArgs {
    /// Sequence number
    #[arg(value_name = "SEQ")]
    seq: u64,
}

/// A bound of a period. Scripts pass an empty one for none.
fn bound(text: &str) -> Result<String, ParseError> {
    if text.is_empty() { Ok(String::new()) } else { clock::timestamp(text) }
}

/// Entries in either order.
enum Listing {
    OldestFirst(Entries),
    NewestFirst(NewestEntries),
}

impl Listing {
    async fn open(context: &Context, client: &Client, args: EntriesArgs) -> Result<Self, ClientError> {
        let EntriesArgs { from: from_seq, limit, tenant, run: run_id, kind: r#type, tool, follow, .. } = args;
        let (from_time, until_time) = (args.since, args.until);
        let verdict = args.verdict.map_or(v1::Verdict::Unspecified, VerdictArg::wire).into();
        let mut reader = client.reader(&tenant, context.deadline());
        reader.filter = v1::EntriesRequest {
            from_seq,
            limit,
            tenant,
            run_id,
            r#type,
            follow,
            verdict,
            tool,
            from_time,
            until_time,
        };
        match args.newest_first {
            true => reader.newest_first(args.before.unwrap_or_default()).await.map(Listing::NewestFirst),
            false => reader.entries().await.map(Listing::OldestFirst),
        }
    }

    const fn omits_expired(&self) -> bool {
        match self {
            Listing::OldestFirst(entries) => entries.first_expired().is_some(),
            Listing::NewestFirst(entries) => entries.omits_expired(),
        }
    }

    async fn next(&mut self) -> Result<Option<v1::EntryRecord>, ClientError> {
        match self {
            Listing::OldestFirst(entries) => entries.next().await,
            Listing::NewestFirst(entries) => entries.next().await,
        }
    }
}

pub async fn list(context: &Context, args: EntriesArgs) -> Result<(), CliError> {
    if clock::time(&args.since).ok().zip(clock::time(&args.until).ok()).is_some_and(|(since, until)| since > until) {
        return Err(CliError::Usage("--until must be later than --since".to_owned()));
    }
    // A run is looked up in a tenant, which the local operator does not have.
    let client = if args.run.is_empty() { context.client()? } else { context.reader(&args.tenant)? };
    let mut note = note_if_empty(&args);
    let is_flat = args.flat;
    let out = if is_flat { Out::new(true) } else { context.out() };
    let mut entries = Listing::open(context, &client, args).await?;
    if !out.is_json() {
        out.line(&row(["SEQ", "TIME", "TENANT", "TYPE", "VERDICT", "TOOL OR ACTOR"]))?;
    }
    while let Some(record) = entries.next().await? {
        let value = if is_flat { flat(&record)? } else { to_json(&record)? };
        let text = if record.leaf.is_empty() { hidden(&record) } else { line(&record.leaf)? };
        out.emit(&value, || text)?;
        note = None;
    }
    if entries.omits_expired() {
        note = Some(EXPIRED_NOTE.to_owned());
    }
    note.inspect(|note| warn(note));
    Ok(())
}

/// The likely cause of an empty listing. An unknown type is no error, because a newer node may have it.
fn note_if_empty(args: &EntriesArgs) -> Option<String> {
    let kind = &args.kind;
    if !kind.is_empty() && !assent_calls::kind::ALL.iter().copied().any(|known| known == kind) {
        let lower = kind.to_lowercase();
        let similar: Vec<&str> = assent_calls::kind::ALL
            .iter()
            .copied()
            .filter(|known| known.contains(&lower) || lower.contains(known))
            .collect();
        let hint = if similar.is_empty() { String::new() } else { format!("; did you mean {}?", similar.join(", ")) };
        return Some(format!("note: --type {kind:?} is not an entry type of this release{hint}"));
    }
    let has_names = !args.tool.is_empty() || !args.run.is_empty();
    has_names.then(|| "note: no entry matches; --tool and --run are compared exactly, including case".to_owned())
}

pub async fn show(context: &Context, args: ShowArgs) -> Result<(), CliError> {
    let record = context.client()?.reader("", context.deadline()).starting_at(args.seq).first().await?;
    let Some(record) = record.filter(|record| record.seq == args.seq) else {
        return Err(CliError::Failed(format!(
            "there is no entry {} that this credential may read, or it has expired",
            args.seq
        )));
    };
    let value = to_json(&record)?;
    if record.leaf.is_empty() {
        return context.out().emit(&value, || hidden(&record));
    }
    let text = full(&record.leaf)?;
    context.out().emit(&value, || text)
}

/// The record as JSON; the leaf stands in it as the object that it is, and its bytes are canonical already.
pub fn to_json(record: &v1::EntryRecord) -> Result<Value, CliError> {
    if record.leaf.is_empty() {
        return Ok(json!({"seq": record.seq.to_string(), "leaf_hash": hex::encode(&record.leaf_hash)}));
    }
    let hash = leaf_hash(&record.leaf).to_string();
    let leaf: Value = serde_json::from_slice(&record.leaf).map_err(|e| malformed(record.seq, &e.to_string()))?;
    Ok(json!({"seq": record.seq.to_string(), "leaf_hash": hash, "leaf": leaf}))
}

/// The record with one type for each field. Bodies differ by entry type, and readers such as Arrow refuse a field whose type changes.
/// The run is JSON text too, because DuckDB refuses a named run in a column that began with UUIDs.
fn flat(record: &v1::EntryRecord) -> Result<Value, CliError> {
    if record.leaf.is_empty() {
        return Ok(json!({"seq": record.seq, "leaf_hash": hex::encode(&record.leaf_hash)}));
    }
    let view = EntryView::parse(&record.leaf).map_err(|e| malformed(record.seq, &e.to_string()))?;
    let [actor, run_id, trace_id] =
        [&view.actor, &view.run_id, &view.trace_id].map(|text| text.as_deref().unwrap_or_default());
    Ok(json!({
        "seq": record.seq, "leaf_hash": leaf_hash(&record.leaf).to_string(), "time": view.time.to_string(), "tenant": view.tenant,
        "type": view.kind, "event_id": view.event_id, "actor": actor, "body": view.body,
        "context": json!({"run_id": run_id, "trace_id": trace_id}).to_string(),
    }))
}

fn malformed(seq: u64, what: &str) -> CliError {
    CliError::Failed(format!("entry {seq} is malformed: {what}"))
}

fn hidden(record: &v1::EntryRecord) -> String {
    let hash = hex::encode(&record.leaf_hash);
    format!("{:>8}  {hash}  (belongs to another tenant: only the hash is shown)", record.seq)
}

fn row(cells: [&str; 6]) -> String {
    let [seq, time, tenant, kind, verdict, what] = cells;
    format!("{seq:>8}  {time:<27}  {tenant:<16}  {kind:<28}  {verdict:<20}  {what}").trim_end().to_owned()
}

fn line(leaf: &[u8]) -> Result<String, CliError> {
    let view = EntryView::parse(leaf).map_err(|e| CliError::Failed(format!("an entry is malformed: {e}")))?;
    let body = view.body_value().map_err(|e| malformed(view.seq.0, &e.to_string()))?;
    let text = |field: &str| body.get(field).and_then(LedgerValue::as_str).unwrap_or_default().to_owned();
    // The actor of a count of payload reads is the node, which is of less interest than the reader.
    let named = ["tool", "reader"].into_iter().map(text).find(|name| !name.is_empty());
    let labelled =
        |label: &str, field| Some(text(field)).filter(|text| !text.is_empty()).map(|text| format!(" {label} {text}"));
    let asks_keyboard = matches!(Body::of(&view), Ok(Body::Decision(decision, _)) if decision.asks_keyboard());
    let (verdict, what) = match view.kind {
        kind::APPLICATION_EVENT => {
            let parts = [Some(text("type")), labelled("by", "actor"), labelled("on", "target")];
            (text("outcome"), parts.into_iter().flatten().collect())
        }
        kind::REQUESTS_REFUSED => {
            let count = body.get("count").and_then(LedgerValue::as_int).unwrap_or_default();
            (text("reason"), format!("{count} × {} by {}", text("method"), text("credential")))
        }
        _ => (
            match asks_keyboard {
                true => KEYBOARD_VERDICT.to_owned(),
                false => verdict_text(&text("verdict"), &text("effective"), true),
            },
            named.unwrap_or_else(|| view.actor.as_deref().unwrap_or_default().to_owned()),
        ),
    };
    let (seq, time) = (view.seq.to_string(), view.time.to_string());
    Ok(row([&seq, &time, view.tenant, view.kind, &verdict, &plain(&what)]))
}

fn full(leaf: &[u8]) -> Result<String, CliError> {
    let view = EntryView::parse(leaf).map_err(|e| CliError::Failed(format!("the entry is malformed: {e}")))?;
    let mut pairs = vec![
        ("seq", view.seq.to_string()),
        ("time", view.time.to_string()),
        ("type", view.kind.to_owned()),
        ("tenant", format!("{} (number {} of its entries)", view.tenant, view.tseq)),
        ("event", view.event_id.to_string()),
    ];
    let optional = [("run", &view.run_id), ("trace", &view.trace_id), ("actor", &view.actor)];
    pairs.extend(optional.into_iter().filter_map(|(name, text)| text.as_ref().map(|text| (name, text.to_string()))));
    pairs.extend([
        ("prev", view.prev.to_string()),
        ("tprev", view.tprev.to_string()),
        ("leaf hash", leaf_hash(leaf).to_string()),
    ]);
    for payload in view.payloads() {
        let text = format!(
            "{} {} ({}, {})",
            payload.role,
            payload.commitment,
            payload.content_type,
            counted(payload.length, "byte")
        );
        pairs.push(("payload", text));
    }
    if view.kind == kind::DECISION {
        pairs.push(("call", format!("`assent calls show {}` prints its arguments and its result", view.seq)));
    }
    let body: Value =
        serde_json::from_str(&with_readable_times(view.body)).map_err(|e| malformed(view.seq.0, &e.to_string()))?;
    Ok(format!("{}body {body:#}", fields(&pairs)))
}

//! `assent record`: application events, from flags or from a file.

mod input;

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use assent_sdk::{Client, ClientError, Event, v1};
use clap::Args;
use serde_json::json;
use tokio::sync::mpsc;

use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, cannot, counted, warn};

/// Most events, and most bytes, that are sent in one request.
const CHUNK_EVENTS_MAX: usize = 1_000;
const CHUNK_BYTES_MAX: usize = 3 << 20;

/// One event, or a file of them.
#[derive(Debug, Args)]
pub struct RecordArgs {
    /// What happened, such as deploy.finished
    #[arg(long = "type", value_name = "TYPE", required_unless_present = "file")]
    kind: Option<String>,
    /// Who acted; permanent
    #[arg(long, value_name = "NAME")]
    actor: Option<String>,
    /// What was acted on; permanent
    #[arg(long, value_name = "NAME")]
    target: Option<String>,
    /// How it ended
    #[arg(long, ignore_case = true, value_parser = ["success", "failure", "denied", "unknown"])]
    outcome: Option<String>,
    /// Person whom the event concerns; erasable
    #[arg(long, alias = "user", value_name = "NAME")]
    end_user: Option<String>,
    /// Details as JSON, or @FILE; erasable
    #[arg(long, value_name = "JSON|@FILE")]
    data: Option<String>,
    /// System in which it happened; permanent
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// The event's ID within its source; for 24 hours, a known ID is not recorded again
    #[arg(long)]
    id: Option<String>,
    /// When it happened, in RFC 3339, if that is not now
    #[arg(long)]
    time: Option<String>,
    /// File of events or CloudEvents, as JSON lines or a JSON list; - for standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = ["kind", "actor", "target", "outcome", "end_user", "data", "source", "id", "time"])]
    #[allow(clippy::doc_markdown, reason = "help text")]
    file: Option<PathBuf>,
    /// Write the receipts to a new file, one on each line
    #[arg(long, value_name = "FILE")]
    receipt_out: Option<PathBuf>,
}

pub async fn run(context: &Context, mut args: RecordArgs) -> Result<(), CliError> {
    files::refuse_existing(args.receipt_out.as_deref())?;
    let (receipt_out, file) = (args.receipt_out.take(), args.file.take());
    let is_pipe = file.as_deref() == Some(Path::new("-"));
    let events = match &file {
        None => input::spawn(std::io::Cursor::new(event(args)?.to_json())),
        Some(_) if is_pipe => input::spawn(std::io::stdin()),
        Some(path) => input::spawn(File::open(path).map_err(cannot("read", path))?),
    };
    // A pipe may stay open for longer than a request id is remembered, so each of its requests gets a new one.
    let request_id = match context.request_id() {
        given if given.is_empty() && !is_pipe => Client::request_id()?,
        given => given,
    };
    let mut import = Import { request_id, receipt_out, ..Import::default() };
    match import.run(context, events).await {
        Ok(()) => import.print(context, file.is_none()),
        Err(error) if import.done == 0 => Err(error),
        Err(error) => Err(CliError::Partial(import.progress(), Box::new(error))),
    }
}

fn event(args: RecordArgs) -> Result<Event, CliError> {
    let mut event = Event::new(args.kind.unwrap_or_default());
    (event.actor, event.target, event.outcome) = (args.actor, args.target, args.outcome);
    (event.source, event.id, event.time, event.end_user) = (args.source, args.id, args.time, args.end_user);
    if let Some(data) = args.data {
        let data = serde_json::from_slice(&files::json_of(data)?);
        event.data = Some(data.map_err(|error| CliError::Usage(format!("--data is not JSON: {error}")))?);
    }
    Ok(event)
}

/// The progress of recording a sequence of events.
#[derive(Default)]
struct Import {
    request_id: String,
    receipt_out: Option<PathBuf>,
    receipts: Option<File>,
    /// The events that the ledger has confirmed.
    done: u64,
    /// Those of them that it already had.
    replayed: u64,
    last_seq: Option<u64>,
}

impl Import {
    async fn run(&mut self, context: &Context, mut events: mpsc::Receiver<input::Item>) -> Result<(), CliError> {
        let (client, mut pending, mut chunk_max) = (context.client()?, VecDeque::new(), CHUNK_EVENTS_MAX);
        let mut request_id = String::new();
        loop {
            if pending.is_empty() {
                let mut arrived = Vec::new();
                if events.recv_many(&mut arrived, CHUNK_EVENTS_MAX).await == 0 {
                    return Ok(());
                }
                pending.extend(arrived);
                request_id = if self.request_id.is_empty() { Client::request_id()? } else { self.request_id.clone() };
            }
            if let Some(Err(cause)) = pending.front() {
                return Err(CliError::Failed(format!("cannot read event {}: {cause}", self.done + 1)));
            }
            let request_id = request_id.clone();
            let request = v1::RecordEventsRequest { request_id, offset: self.done, ..chunk(&pending, chunk_max) };
            let count = request.events.len();
            match client.record_events(request, context.deadline()).await {
                Ok(results) => {
                    pending.drain(..count);
                    self.confirm(&results)?;
                }
                // The tenant's rate is too low for this many within the deadline.
                Err(ClientError::OutcomeUnknown { code, .. }) if code == "QUOTA_EXCEEDED" && count > 1 => {
                    chunk_max = count / 2
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn confirm(&mut self, results: &[v1::RecordedEvent]) -> Result<(), CliError> {
        let (before, long) = (self.done, CHUNK_EVENTS_MAX as u64);
        self.done += results.len() as u64;
        self.replayed += results.iter().filter(|result| result.replayed).count() as u64;
        self.last_seq = results.last().map(|result| result.seq);
        if before <= long && self.done > long && !self.request_id.is_empty() {
            warn(&format!("if this is interrupted, run it again with --request-id {}", self.request_id));
        }
        let Some(path) = &self.receipt_out else { return Ok(()) };
        let file = self.receipts.take().map_or_else(|| File::create_new(path), Ok).map_err(cannot("create", path))?;
        let lines: Vec<&[u8]> = results.iter().flat_map(|result| [result.receipt.as_ref(), b"\n"]).collect();
        self.receipts.insert(file).write_all(&lines.concat()).map_err(cannot("write", path))
    }

    fn progress(&self) -> String {
        let retry = match self.request_id.as_str() {
            "" => String::new(),
            id => format!("; to record the rest, run it again with --request-id {id}"),
        };
        format!("stopped after recording {}{retry}", counted(self.done, "event"))
    }

    fn print(&self, context: &Context, is_single: bool) -> Result<(), CliError> {
        let (recorded, seq) = (self.done - self.replayed, self.last_seq.map(|seq| seq.to_string()));
        let value = json!({"recorded": recorded, "replayed": self.replayed, "last_seq": seq});
        context.out().emit(&value, || match (seq, self.replayed) {
            (Some(seq), 0) if is_single => format!("event recorded (entry {seq})"),
            (Some(seq), _) if is_single => format!("event already recorded (entry {seq})"),
            (_, 0) => format!("recorded {}", counted(recorded, "event")),
            (_, replayed) => format!("recorded {}; {replayed} already recorded", counted(recorded, "event")),
        })
    }
}

/// A request with the first pending events that fit.
fn chunk(pending: &VecDeque<input::Item>, events_max: usize) -> v1::RecordEventsRequest {
    let (mut request, mut bytes) = (v1::RecordEventsRequest::default(), 0);
    for event in pending.iter().take(events_max).map_while(|item| item.as_ref().ok()) {
        bytes += event.len();
        if bytes > CHUNK_BYTES_MAX && !request.events.is_empty() {
            break;
        }
        request.events.push(event.clone().into());
    }
    request
}

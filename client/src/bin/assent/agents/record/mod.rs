//! `assent record`: application events, from flags or from a file.

mod input;

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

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
/// A busy ledger remembers a request id for only ten minutes, so a long run takes a new one in time.
const REQUEST_ID_AGE_MAX: Duration = Duration::from_secs(120);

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
    /// Skip the first N events of the file, to continue an interrupted run
    #[arg(long, value_name = "N", requires = "file", default_value_t = 0, hide_default_value = true)]
    skip: u64,
    /// Write the receipts to a new file, one on each line
    #[arg(long, value_name = "FILE")]
    receipt_out: Option<PathBuf>,
}

pub async fn run(context: &Context, mut args: RecordArgs) -> Result<(), CliError> {
    files::refuse_existing(args.receipt_out.as_deref())?;
    let (receipt_out, file, skip) = (args.receipt_out.take(), args.file.take(), args.skip);
    let is_pipe = file.as_deref() == Some(Path::new("-"));
    let events = match &file {
        None => input::spawn(std::io::Cursor::new(event(args)?.to_json())),
        Some(_) if is_pipe => input::spawn(std::io::stdin()),
        Some(path) => input::spawn(File::open(path).map_err(cannot("read", path))?),
    };
    let mut import =
        Import { request_id: context.request_id(), receipt_out, is_pipe, done: skip, skip, ..Import::default() };
    let stopped = crate::auditors::feed::stop_signal()?;
    let (result, is_interrupted) = tokio::select! {
        result = import.run(context, events) => (result, false),
        _ = stopped => (Err(CliError::Failed("interrupted; a request in flight may be recorded".to_owned())), true),
    };
    let may_have_recorded = import.done > 0 || import.is_in_doubt || is_interrupted;
    match result {
        Ok(()) => import.print(context, file.is_none()),
        Err(error) if import.request_id.is_empty() || !import.has_skipped || !may_have_recorded => Err(error),
        Err(error) => Err(CliError::Partial(import.progress(&error), Box::new(error))),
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
    is_pipe: bool,
    /// Whether the user was told the current request id.
    is_announced: bool,
    /// Whether a request has ended with an unknown outcome.
    is_in_doubt: bool,
    skip: u64,
    has_skipped: bool,
    /// The events that were skipped, or that the ledger has confirmed.
    done: u64,
    /// The events that the ledger already had.
    replayed: u64,
    last_seq: Option<u64>,
    /// The first position that a new event can have.
    next_seq: u64,
}

impl Import {
    async fn run(&mut self, context: &Context, mut events: mpsc::Receiver<input::Item>) -> Result<(), CliError> {
        let (client, mut pending, mut chunk_max) = (context.client()?, VecDeque::new(), CHUNK_EVENTS_MAX);
        for skipped in 0..self.skip {
            let too_few = || Err(format!("the input has only {}", counted(skipped, "event")));
            events
                .recv()
                .await
                .unwrap_or_else(too_few)
                .map_err(|cause| CliError::Failed(format!("--skip: {cause}")))?;
        }
        self.has_skipped = true;
        self.next_seq = client.cluster_info(context.deadline()).await?.size;
        let (is_id_given, mut id_since) = (!self.request_id.is_empty(), None::<Instant>);
        loop {
            if pending.is_empty() {
                let mut arrived = Vec::new();
                if events.recv_many(&mut arrived, CHUNK_EVENTS_MAX).await == 0 {
                    return Ok(());
                }
                pending.extend(arrived);
                // Every event that was sent is confirmed here, so none depends on the old id.
                if !is_id_given && id_since.is_none_or(|since| since.elapsed() > REQUEST_ID_AGE_MAX) {
                    (self.request_id, self.is_announced, id_since) =
                        (Client::request_id()?, false, Some(Instant::now()));
                }
            }
            if let Some(Err(cause)) = pending.front() {
                return Err(CliError::Failed(format!("cannot read event {}: {cause}", self.done + 1)));
            }
            if !self.is_pipe
                && self.done >= self.skip + CHUNK_EVENTS_MAX as u64
                && !std::mem::replace(&mut self.is_announced, true)
            {
                warn(&format!(
                    "if this is interrupted before the next such line, run it again with {}",
                    self.resumption()
                ));
            }
            let request_id = self.request_id.clone();
            let request = v1::RecordEventsRequest { request_id, offset: self.done, ..chunk(&pending, chunk_max) };
            let count = request.events.len();
            match client.record_events(request, context.deadline()).await {
                Ok(results) => {
                    pending.drain(..count);
                    self.confirm(&results)?;
                }
                // The tenant's rate is too low for this many within the deadline.
                Err(ClientError::OutcomeUnknown { code, .. }) if code == "QUOTA_EXCEEDED" && count > 1 => {
                    (chunk_max, self.is_in_doubt) = (count / 2, true);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn confirm(&mut self, results: &[v1::RecordedEvent]) -> Result<(), CliError> {
        self.done += results.len() as u64;
        // The response to this run's own retry also says `replayed`, so the position decides.
        for result in results {
            self.replayed += u64::from(result.replayed && result.seq < self.next_seq);
            self.next_seq = self.next_seq.max(result.seq + 1);
        }
        self.last_seq = results.last().map(|result| result.seq);
        let Some(path) = &self.receipt_out else { return Ok(()) };
        let file = self.receipts.take().map_or_else(|| File::create_new(path), Ok).map_err(cannot("create", path))?;
        let lines: Vec<&[u8]> = results.iter().flat_map(|result| [result.receipt.as_ref(), b"\n"]).collect();
        self.receipts.insert(file).write_all(&lines.concat()).map_err(cannot("write", path))
    }

    fn resumption(&self) -> String {
        let receipts = if self.receipt_out.is_some() { " and another --receipt-out" } else { "" };
        let skip = if self.done > 0 { format!("--skip {} ", self.done) } else { String::new() };
        format!("{skip}--request-id {}{receipts}", self.request_id)
    }

    fn progress(&self, error: &CliError) -> String {
        let is_too_old =
            matches!(error, CliError::Client(ClientError::Refused { code, .. }) if code == "REQUEST_ID_TOO_OLD");
        let input = if self.is_pipe { "the same input from its start, " } else { "" };
        let advice = match (is_too_old, self.done > self.skip + self.replayed) {
            (false, _) => format!("To record the rest, run it again with {input}{}", self.resumption()),
            (true, true) => {
                format!("To record the rest, run it again with {input}--skip {} and no --request-id", self.done)
            }
            (true, false) => {
                "An earlier run may have recorded more; find its last event with `assent entries`, and --skip up to it"
                    .to_owned()
            }
        };
        format!("Before that, {} had been recorded. {advice}", counted(self.done, "event"))
    }

    fn print(&self, context: &Context, is_single: bool) -> Result<(), CliError> {
        let (recorded, seq) = (self.done - self.skip - self.replayed, self.last_seq.map(|seq| seq.to_string()));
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

//! `assent message read` and `list`: the recipient's side of signed messages.

use std::path::PathBuf;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::{Client, v1};
use clap::Args;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files;
use crate::files::key_files::public_key;
use crate::terminal::clock::now;
use crate::terminal::output::{CliError, counted, fields, table};

/// The longest life of a message.
const LIFE_MICROS: u64 = 24 * 3_600 * 1_000_000;

/// The recipient.
#[derive(Debug, Args)]
pub struct RecipientArgs {
    /// Subject of the recipient; required with a tenant-wide credential [default: the credential's subject]
    #[arg(long, value_name = "SUBJECT")]
    recipient: Option<String>,
}

/// A message to read.
#[derive(Debug, Args)]
pub struct ReadArgs {
    /// Entry of the message, as `send` and `list` print it
    seq: u64,
    #[command(flatten)]
    reader: RecipientArgs,
    /// Fail unless this subject sent it
    #[arg(long, value_name = "SUBJECT")]
    sender: Option<String>,
    /// Fail unless this key signed it: hexadecimal or a .pub file [default: the key that the ledger has for the sender]
    #[arg(long, value_name = "PUB")]
    public_key: Option<String>,
    /// Also write the payload's exact bytes to a new file
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl RecipientArgs {
    /// A client with an agent's credential, and the subject that it reads for.
    async fn connect(self, context: &Context) -> Result<(Client, String), CliError> {
        let client = context.client_as(LocalRole::Agent, "")?;
        let subject = match self.recipient {
            Some(subject) => subject,
            None => client.whoami(context.deadline()).await?.subject,
        };
        if subject.is_empty() {
            let message = "the credential has no subject; use the recipient's credential, or specify --recipient";
            return Err(CliError::Usage(message.to_owned()));
        }
        Ok((client, subject))
    }
}

pub async fn read(context: &Context, args: ReadArgs) -> Result<(), CliError> {
    let key = args.public_key.map(|key| public_key("--public-key", &key)).transpose()?;
    let ((client, subject), seq) = (args.reader.connect(context).await?, args.seq);
    let mut response = client.read_message(v1::ReadMessageRequest { seq, subject }, context.deadline()).await?;
    let message = response.message.take().unwrap_or_default();
    if let Some(sender) = args.sender.filter(|sender| *sender != message.sender) {
        return Err(CliError::Failed(format!("message {seq} is from {}, not from {sender}", message.sender)));
    }
    if let Some(key) = key.filter(|key| response.public_key != key.as_bytes().as_slice()) {
        let signer = hex::encode(&response.public_key);
        return Err(CliError::Failed(format!("message {seq} is signed by the key {signer}, not by {key}")));
    }
    if let Some(path) = &args.out {
        files::write_secret(path, &message.payload)?;
    }
    context.out().emit(&to_json(&response, &message), || to_text(&response, &message))
}

fn labels(response: &v1::ReadMessageResponse) -> Vec<String> {
    response.taint.iter().map(|label| format!("{}:{}", label.source, label.origin)).collect()
}

fn to_json(response: &v1::ReadMessageResponse, message: &v1::RecordMessageRequest) -> Value {
    let text = str::from_utf8(&message.payload).ok();
    json!({
        "seq": response.seq.to_string(), "event_id": response.event_id, "verified": true,
        "sender": message.sender, "run_id": message.run_id, "trace_id": message.trace_id,
        "recipient": message.recipient, "recipient_run_id": message.recipient_run_id,
        "time": message.time, "expires_at": message.expires_at, "nonce": message.nonce,
        "capabilities": message.capabilities, "taint": labels(response),
        "key_id": message.key_id, "public_key": hex::encode(&response.public_key), "key_retired": response.key_retired,
        "content_type": message.content_type, "payload": text,
        "payload_hex": text.is_none().then(|| hex::encode(&message.payload)),
    })
}

fn to_text(response: &v1::ReadMessageResponse, message: &v1::RecordMessageRequest) -> String {
    let binary = |_| format!("{}, not UTF-8; save the payload with --out", counted(message.payload.len(), "byte"));
    let mut pairs = vec![
        ("signature", format!("verified: key {}, {}", message.key_id, hex::encode(&response.public_key))),
        ("key replaced", response.key_retired.clone()),
        ("entry", response.seq.to_string()),
        ("sender", message.sender.clone()),
        ("recipient", message.recipient.clone()),
        ("for run", message.recipient_run_id.clone()),
        ("sent", message.time.clone()),
        ("expires", message.expires_at.clone()),
        ("capabilities", message.capabilities.join(", ")),
        ("taint", labels(response).join(", ")),
        ("type", message.content_type.clone()),
        ("payload", str::from_utf8(&message.payload).map_or_else(binary, str::to_owned)),
    ];
    pairs.retain(|(_, value)| !value.is_empty());
    fields(&pairs)
}

pub async fn list(context: &Context, args: RecipientArgs) -> Result<(), CliError> {
    let ((client, subject), now) = (args.connect(context).await?, now());
    let from_time = Time(now.0.saturating_sub(LIFE_MICROS)).to_string();
    let request = v1::EntriesRequest { r#type: kind::AGENT_MESSAGE.to_owned(), from_time, ..Default::default() };
    let (mut entries, mut rows) = (client.entries(request, context.deadline()).await?, Vec::new());
    while let Some(record) = entries.next().await? {
        let malformed = |error: String| CliError::Failed(format!("entry {} is malformed: {error}", record.seq));
        let entry = EntryView::parse(&record.leaf).map_err(|error| malformed(error.to_string()))?;
        let body = entry.body_value().map_err(|error| malformed(error.to_string()))?;
        let text = |field: &str| body.get(field).and_then(|value| value.as_str()).unwrap_or_default().to_owned();
        let (sender, expires) = (text("sender"), text("expires_at"));
        let is_current = Time::parse(expires.as_bytes()).is_some_and(|expires| expires > now);
        if text("recipient") != subject || text("verdict") != "allow" || !is_current {
            continue;
        }
        let (seq, time) = (record.seq.to_string(), entry.time.to_string());
        if context.out().is_json() {
            let value = json!({"seq": seq, "time": time, "expires_at": expires, "sender": sender});
            context.out().emit(&value, String::new)?;
        } else {
            rows.push(vec![seq, time, expires, sender]);
        }
    }
    if context.out().is_json() {
        return Ok(());
    }
    context.out().line(table(&["ENTRY", "RECORDED", "EXPIRES", "SENDER"], &rows).trim_end())
}

//! `assent message`: signed messages between agents, and the keys that sign them.

mod inbox;

use std::path::PathBuf;
use std::process::ExitCode;

use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::message::{MessageText, RotationText};
use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::files::key_files::public_key;
use crate::files::{self, json_of};
use crate::terminal::clock::{self, now};
use crate::terminal::output::CliError;
use crate::terminal::response::ruling;

const SCHEMA_VERSION: &str = "v1";
const PROTOCOL: &str = "1.0";
const CONTENT_TYPE: &str = "application/json";

/// Message commands.
#[derive(Debug, Subcommand)]
pub enum Message {
    /// Sign a message and record it before delivery
    Send(SendArgs),
    /// Verify and print a message as its recipient
    Read(inbox::ReadArgs),
    /// List the accepted, unexpired messages for a recipient
    List(inbox::RecipientArgs),
    /// Register an agent's public signing key
    RegisterKey(KeyArgs),
    /// Replace an agent's key; the old key signs the new one
    RotateKey(RotateArgs),
}

/// A message.
#[derive(Debug, Args)]
pub struct SendArgs {
    /// Tenant of the sender and the recipient
    #[arg(long)]
    tenant: String,
    /// Subject of the sender
    #[arg(long)]
    sender: String,
    /// Subject of the recipient
    #[arg(long)]
    recipient: String,
    /// Content as JSON, or @FILE; sent as UTF-8 without a byte order mark, otherwise unchanged
    #[arg(long, value_name = "JSON|@FILE")]
    payload: String,
    /// Sender's run [default: its implicit run]
    #[arg(long, value_name = "ID")]
    run: Option<String>,
    /// Run in which the recipient handles the message
    #[arg(long, value_name = "ID")]
    recipient_run: Option<String>,
    /// Capability that the sender grants the recipient; repeatable
    #[arg(long = "capability", value_name = "NAME")]
    capabilities: Vec<String>,
    /// How long the message is valid
    #[arg(long, alias = "expires", value_name = "DURATION", default_value = "5m", value_parser = clock::seconds)]
    ttl: u64,
    /// ID of the registered key
    #[arg(long)]
    key_id: String,
    /// File with the secret signing key (64 hexadecimal digits, mode 0600)
    #[arg(long, alias = "signing-key", value_name = "FILE")]
    sign_with: PathBuf,
}

/// An agent's key.
#[derive(Debug, Args)]
pub struct KeyArgs {
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// Subject of the agent
    #[arg(long)]
    subject: String,
    /// Key ID, unique per agent
    #[arg(long)]
    key_id: String,
    /// Public key: hexadecimal or a .pub file
    #[arg(long, value_name = "PUB")]
    public_key: String,
}

/// A key that takes over.
#[derive(Debug, Args)]
pub struct RotateArgs {
    #[command(flatten)]
    new: KeyArgs,
    /// ID of the key to replace
    #[arg(long)]
    old_key_id: String,
    /// File with the secret key to replace (64 hexadecimal digits, mode 0600)
    #[arg(long, value_name = "FILE")]
    old_key: PathBuf,
}

pub async fn run(context: &Context, command: Message) -> Result<ExitCode, CliError> {
    match command {
        Message::Read(args) => inbox::read(context, args).await.map(|()| ExitCode::SUCCESS),
        Message::List(args) => inbox::list(context, args).await.map(|()| ExitCode::SUCCESS),
        Message::Send(args) => {
            let request = signed(context, args)?;
            ruling(context, &context.client()?.record_message(request, context.deadline()).await?)
        }
        Message::RegisterKey(args) => {
            let public_key = public_key("--public-key", &args.public_key)?;
            let request = v1::RegisterAgentKeyRequest {
                request_id: context.request_id(),
                tenant: args.tenant,
                subject: args.subject,
                key_id: args.key_id,
                public_key: public_key.as_bytes().to_vec().into(),
            };
            ruling(context, &context.client()?.register_agent_key(request, context.deadline()).await?)
        }
        Message::RotateKey(args) => {
            let request = rotation(context, args)?;
            ruling(context, &context.client()?.rotate_agent_key(request, context.deadline()).await?)
        }
    }
}

fn tenant(text: &str) -> Result<TenantId, CliError> {
    TenantId::new(text).map_err(|e| CliError::Usage(format!("--tenant: {e}")))
}

fn signed(context: &Context, args: SendArgs) -> Result<v1::RecordMessageRequest, CliError> {
    context.must_be_fresh("each attempt signs the message with a new nonce")?;
    let (origin, _) = context.pinned()?;
    let (tenant, key) = (tenant(&args.tenant)?, files::read_signing_key(&args.sign_with)?);
    let payload = json_of(args.payload)?;
    let (time, payload_hash) = (now(), sha256(&[&payload]));
    let expires_at = Time(time.0.saturating_add(args.ttl.saturating_mul(1_000_000)));
    let nonce = hex::encode(*files::random()?);
    let text = MessageText {
        origin: &origin,
        tenant: &tenant,
        schema_version: SCHEMA_VERSION,
        time,
        run_id: args.run.as_deref(),
        trace_id: None,
        protocol: PROTOCOL,
        capabilities: &args.capabilities,
        nonce: &nonce,
        expires_at,
        sender_instance: None,
        sender: &args.sender,
        recipient: &args.recipient,
        recipient_run: args.recipient_run.as_deref(),
        content_type: CONTENT_TYPE,
        payload_hash,
    };
    let signature = key.sign(&text.to_bytes());
    Ok(v1::RecordMessageRequest {
        request_id: context.request_id(),
        schema_version: SCHEMA_VERSION.to_owned(),
        time: time.to_string(),
        run_id: args.run.unwrap_or_default(),
        trace_id: String::new(),
        protocol: PROTOCOL.to_owned(),
        capabilities: args.capabilities,
        nonce,
        expires_at: expires_at.to_string(),
        sender_instance: String::new(),
        sender: args.sender,
        recipient: args.recipient,
        recipient_run_id: args.recipient_run.unwrap_or_default(),
        content_type: CONTENT_TYPE.to_owned(),
        payload: payload.into(),
        payload_hash: payload_hash.as_bytes().to_vec().into(),
        key_id: args.key_id,
        signature: signature.to_vec().into(),
        taint: Vec::new(),
    })
}

fn rotation(context: &Context, args: RotateArgs) -> Result<v1::RotateAgentKeyRequest, CliError> {
    let (origin, _) = context.pinned()?;
    let (tenant, old) = (tenant(&args.new.tenant)?, files::read_signing_key(&args.old_key)?);
    let new_key = public_key("--public-key", &args.new.public_key)?;
    let text = RotationText {
        origin: &origin,
        tenant: &tenant,
        subject: &args.new.subject,
        old_key_id: &args.old_key_id,
        new_key_id: &args.new.key_id,
        new_key,
    };
    let signature = old.sign(&text.to_bytes());
    Ok(v1::RotateAgentKeyRequest {
        request_id: context.request_id(),
        tenant: args.new.tenant,
        subject: args.new.subject,
        key_id: args.new.key_id,
        public_key: new_key.as_bytes().to_vec().into(),
        old_key_id: args.old_key_id,
        signature: signature.to_vec().into(),
    })
}

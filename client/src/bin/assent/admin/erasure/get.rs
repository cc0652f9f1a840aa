//! `assent payload get`: one payload's bytes, verified against its commitment.

use std::path::PathBuf;

use assent_ledger::hash::Hash;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::files;
use crate::terminal::output::{CliError, counted};

/// The payload to read.
#[derive(Debug, Args)]
pub struct GetArgs {
    /// Commitment of the payload, as `assent show` prints it
    #[arg(value_name = "HASH")]
    commitment: Hash,
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Sequence number of its entry; needed by an agent that reads its own older payload
    #[arg(long)]
    seq: Option<u64>,
    /// Write the exact bytes to this new file
    #[arg(long, short, value_name = "FILE")]
    out: Option<PathBuf>,
}

pub async fn run(context: &Context, args: GetArgs) -> Result<(), CliError> {
    let GetArgs { commitment, tenant, seq, out } = args;
    files::refuse_existing(out.as_deref())?;
    let client = context.reader(&tenant)?;
    let tenant = tenant_scope::resolve(context, &client, tenant).await?;
    let found = client.verified_payload((&tenant, seq.unwrap_or(0)), &commitment, context.deadline()).await?;
    let absent =
        || format!("tenant {tenant} has no readable payload {commitment}; it may have been erased or have expired");
    let bytes = found.ok_or_else(|| CliError::Failed(absent()))?.content;
    match (out, str::from_utf8(&bytes)) {
        (Some(path), _) => {
            files::write_secret(&path, &bytes)?;
            let text = || format!("{} written to {}", counted(bytes.len() as u64, "byte"), path.display());
            context.out().emit(&json!({"file": path, "length": bytes.len()}), text)
        }
        (None, Ok(text)) if context.out().is_json() => context.out().line(&json!({"text": text}).to_string()),
        (None, Ok(text)) => context.out().line(text),
        (None, Err(_)) => Err(CliError::Failed("the payload is not UTF-8 text; save it with --out FILE".to_owned())),
    }
}

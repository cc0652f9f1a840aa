//! `assent payload`: finding payloads by their text, exporting an end user's, erasing them, and checking the receipt.

mod bulk;

mod end_user;

mod findings;

mod get;

mod search;

use std::path::{Path, PathBuf};

use assent_export::erasure::{Contents, ErasureError, Receipt};
use assent_ledger::hash::Hash;
use assent_sdk::v1;
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::files;
use crate::terminal::output::{CliError, counted, warn};
use crate::terminal::response::recorded;
use crate::terminal::shell::word;
use bulk::BulkArgs;

use search::SearchOptions;

/// Payload commands.
#[derive(Debug, Subcommand)]
pub enum Payload {
    /// Find the payloads that contain a text, such as a person's name, and the other payloads of their calls
    Find(FindArgs),
    /// Print one payload, after checking it against its commitment
    Get(get::GetArgs),
    /// Print everything about one end user: calls, approvals, results, the user's words, memory and application events
    Export(end_user::ExportArgs),
    /// Erase one payload, or all that a search finds, permanently; all proofs remain valid
    Erase(EraseArgs),
    /// Check that the ledger records every erasure in a receipt
    CheckReceipt {
        /// The receipt of `assent payload erase`
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

/// The texts to find.
#[derive(Debug, Args)]
pub struct FindArgs {
    /// Texts, any of which is a match; case, escapes and Unicode forms are ignored
    #[arg(value_name = "TEXT", required = true)]
    texts: Vec<String>,
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    #[command(flatten)]
    options: SearchOptions,
    /// Write the result as a plan for `assent payload erase --receipt`; it contains no text
    #[arg(long, short, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// The payloads to erase, and the reason.
#[derive(Debug, Args)]
pub struct EraseArgs {
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// Sequence number of the entry that commits to the payload
    #[arg(long, required_unless_present_any = ["matching", "receipt"], requires = "commitment")]
    #[arg(conflicts_with_all = ["matching", "receipt", "dry_run", "scope", "partial", "since"])]
    seq: Option<u64>,
    /// Commitment of the payload, as `assent show` prints it
    #[arg(long, value_name = "HASH", requires = "seq", conflicts_with_all = ["matching", "receipt"])]
    commitment: Option<Hash>,
    #[command(flatten)]
    bulk: BulkArgs,
    /// Reason, recorded as a payload of each erasure's entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

impl From<ErasureError> for CliError {
    fn from(error: ErasureError) -> CliError {
        match error {
            ErasureError::Client(error) => error.into(),
            ErasureError::Text(error) => CliError::Usage(error.to_string()),
            error => CliError::Failed(error.to_string()),
        }
    }
}

pub async fn run(context: &Context, command: Payload) -> Result<(), CliError> {
    match command {
        Payload::Find(args) => find(context, args).await,
        Payload::Get(args) => get::run(context, args).await,
        Payload::Export(args) => end_user::run(context, args).await,
        Payload::Erase(args) => erase(context, args).await,
        Payload::CheckReceipt { file } => check(context, &file).await,
    }
}

async fn find(context: &Context, args: FindArgs) -> Result<(), CliError> {
    let texts = search::texts(&args.texts)?;
    files::refuse_existing(args.out.as_deref())?;
    let client = context.reader(&args.tenant)?;
    let tenant = tenant_scope::resolve(context, &client, args.tenant).await?;
    let findings = args.options.search(&client.reader(&tenant, context.deadline()), &texts).await?;
    if let Some(path) = &args.out {
        let origin = client.cluster_info(context.deadline()).await?.origin;
        Receipt::open(path, &origin, &tenant)?.plan(&findings)?;
    }
    context.out().emit(&findings.to_json(), || findings::to_text(&findings))?;
    if let Some(path) = args.out.filter(|_| !context.out().is_json()) {
        let (tenant, path) = (word(&tenant), path.to_string_lossy());
        warn(&format!("To erase them: `assent payload erase --tenant {tenant} --receipt {}`", word(&path)));
    }
    Ok(())
}

async fn erase(context: &Context, args: EraseArgs) -> Result<(), CliError> {
    let Some((seq, commitment)) = args.seq.zip(args.commitment) else {
        return bulk::erase(context, &args.tenant, &args.bulk, &args.because).await;
    };
    let request = v1::ErasePayloadRequest {
        request_id: context.request_id(),
        tenant: args.tenant,
        seq,
        commitment: commitment.as_bytes().to_vec().into(),
        justification: args.because.into_bytes().into(),
    };
    let response = context.client()?.erase_payload(request, context.deadline()).await?;
    recorded(context, &response, &format!("payload {commitment} of entry {seq} erased"))
}

async fn check(context: &Context, path: &Path) -> Result<(), CliError> {
    let (receipt, (client, _)) = (Contents::read(path)?, context.verifying_client()?);
    receipt.check(&client, &context.pinned()?.0, context.deadline()).await?;
    let Contents { origin, tenant, planned, .. } = &receipt;
    let value = json!({"valid": true, "origin": origin, "tenant": tenant, "erasures": planned.len()});
    context.out().emit(&value, || {
        let count = counted(planned.len() as u64, "erasure");
        format!("VALID: {count} of tenant {tenant}, each proven under a cosigned checkpoint of {origin}")
    })
}

//! `assent anchor`: the archive in write-once storage.

mod fetch;
pub mod holds;
mod kept;
mod links;
pub mod lock_probe;

use assent_sdk::v1;
use assent_storage::{Location, Storage, span_of};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::output::{CliError, counted, fields};

/// Requests to storage at once.
const AT_ONCE: usize = 8;
/// How long the leader may take to tell its own view.
const LEADER_WAIT: std::time::Duration = std::time::Duration::from_secs(2);

/// Commands about the archive.
#[derive(Debug, Subcommand)]
pub enum Anchor {
    /// Show the archive's location, progress and errors
    Status,
    /// Download the archive, or one tenant's part, for assent-verify; resumable
    Fetch(fetch::FetchArgs),
    /// Set or release a legal hold on spans in S3, using your AWS credentials, and record it for the whole ledger
    Hold(HoldArgs),
}

/// Which spans.
#[derive(Debug, Args)]
pub struct HoldArgs {
    /// Bucket URL [default: the one that the nodes use]
    #[arg(long, value_name = "URL")]
    storage: Option<Location>,
    /// Only the spans up to the one with this entry; verifying a span needs all earlier spans
    #[arg(long, value_name = "SEQ")]
    through: Option<u64>,
    /// Release the hold
    #[arg(long)]
    release: bool,
}

pub async fn run(context: &Context, command: Anchor) -> Result<(), CliError> {
    match command {
        Anchor::Status => status(context).await,
        Anchor::Fetch(args) => fetch::run(context, args).await,
        Anchor::Hold(args) => holds::run(context, args).await,
    }
}

async fn status(context: &Context) -> Result<(), CliError> {
    let mut client = context.client()?;
    let mut s = client.archive_status(context.deadline()).await?;
    // Only the leader uploads, and knows what is in the way. It may be out of reach from here.
    let cluster = client.cluster_info(context.deadline()).await?;
    if let Some(leader) =
        cluster.members.iter().find(|member| member.node_id == cluster.leader_id && member.node_id != cluster.node_id)
    {
        client = context.client_at(&leader.client_address)?;
        s = client.archive_status(assent_sdk::Deadline::after(LEADER_WAIT)).await.unwrap_or(s);
    }
    let backlog = s.cosigned_size.saturating_sub(s.anchored_size);
    let value = json!({
        "storage": s.storage, "url": s.url, "lock_mode": s.lock_mode, "anchored_size": s.anchored_size.to_string(),
        "backlog": backlog.to_string(), "backlog_since": s.backlog_since, "retain_until": s.retain_until,
        "write_once": s.write_once, "reason": s.reason, "checked": s.checked, "troubles": s.troubles,
    });
    context.out().emit(&value, || {
        let backlog = if backlog == 0 {
            "none".to_owned()
        } else {
            format!("{}, since {}", counted(backlog, "entry"), s.backlog_since)
        };
        let mut shown = vec![
            ("storage", s.storage.clone()),
            ("write-once", write_once(&s)),
            ("anchored", format!("up to size {}", s.anchored_size)),
            ("backlog", backlog),
        ];
        if !s.retain_until.is_empty() {
            shown.push(("newest span", format!("locked until {} or longer", s.retain_until)));
        }
        shown.extend(s.troubles.iter().map(|trouble| ("problem", trouble.clone())));
        fields(&shown)
    })
}

/// What the ledger knows of its storage, in words.
fn write_once(status: &v1::ArchiveStatusResponse) -> String {
    let v1::ArchiveStatusResponse { reason, checked, .. } = status;
    match status.write_once.as_str() {
        "failed" => format!("NO ({reason}), tested {checked}"),
        _ if status.storage.starts_with("s3:") && status.lock_mode.is_empty() => "no lock is configured".to_owned(),
        "proven" => format!("proven ({reason}), {checked}"),
        _ if status.storage.starts_with("file:") => "depends on the file system".to_owned(),
        _ if status.storage.starts_with("s3:") => "configured, not proven".to_owned(),
        _ => "depends on the container's policy, not proven".to_owned(),
    }
}

/// The storage that was named, or the nodes' bucket.
async fn open(context: &Context, named: Option<Location>) -> Result<Storage, CliError> {
    let location = match named {
        Some(Location::Folder(path)) if !path.is_dir() => {
            return Err(CliError::Usage(format!("{} is not a directory", path.display())));
        }
        Some(location) => location,
        None => context.client()?.archive_status(context.deadline()).await?.url.parse().map_err(|_| {
            CliError::Failed("the nodes do not disclose a bucket to this credential; use --storage URL (file:///PATH for a directory), or --tenant to fetch one tenant".to_owned())
        })?,
    };
    Ok(Storage::open(&location).await?)
}

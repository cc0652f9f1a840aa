//! `assent export`: copies the ledger into a directory and verifies the copy against a cosigned checkpoint.
//!
//! `entries.jsonl` has one line per entry: the leaf's bytes, or nothing if the credential cannot read that tenant. `leaves` has all leaf
//! hashes, 32 bytes each, `checkpoint` is the signed note, and `keys.jsonl` has the keys that verify it. An interrupted export resumes: an
//! entry counts once its hash is in `leaves`.
//!
//! `--payloads` writes `payloads`, with hexadecimal lines of `<commitment> <salt> <bytes>` for `assent-verify replay`. `--payload-keys`
//! writes `payload-keys`, with lines of `<commitment> <data key>` for `assent-verify --payload-keys`. Both are rewritten each time, because
//! a payload may have been erased. They include the kernel state at bases: in `bases`, or as its keys.

mod bases;
mod copy;
#[cfg(feature = "policy")]
pub mod dare;
mod errors;
mod gaps;
mod hashes;
mod payloads;
mod start;

use std::path::PathBuf;

use assent_export::Source;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::evidence::KEYS;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::Origin;
use assent_ledger::ids::Time;
use assent_platform::files;
use assent_sdk::TenantReader;
use clap::{Args, ValueEnum};
use serde_json::json;

use self::copy::{LedgerCopy, Tally};
use self::errors::failed;
use self::gaps::Gaps;
use self::hashes::LeafHashes;
use crate::connection::context::Context;
use crate::terminal::output::{CliError, counted, warn};

/// Arguments of `assent export`.
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// The directory to create or resume; with `--format dare`, the file to create, or - for standard output
    #[arg(value_name = "PATH")]
    out: PathBuf,
    /// What to write
    #[arg(long, value_enum, default_value_t = Format::Ledger)]
    format: Format,
    /// Also export the decrypted payloads and base states that the credential can read
    #[arg(long)]
    payloads: bool,
    /// Also export the keys of those payloads and states, for `assent-verify --payload-keys`
    #[arg(long)]
    payload_keys: bool,
    /// Export payloads and keys only for this tenant and the system; with `--format dare`, the tenant to export
    #[arg(long, value_name = "TENANT")]
    tenant: Option<String>,
    /// DARE records of this run only
    #[arg(long, value_name = "ID")]
    run: Option<String>,
    /// Begin at the newest base before this time; with `--format dare`, at this time
    #[arg(long, value_name = "TIME", value_parser = crate::terminal::clock::time)]
    since: Option<Time>,
    /// DARE records before this time
    #[arg(long, value_name = "TIME", value_parser = crate::terminal::clock::time)]
    until: Option<Time>,
    /// Write DARE records as YAML instead of JSON lines; implied by a .yaml or .yml file name
    #[arg(long)]
    yaml: bool,
}

/// The formats of an export.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Format {
    /// A verified copy of the ledger
    Ledger,
    /// One tenant's DARE records
    #[cfg(feature = "policy")]
    Dare,
}

pub async fn run(context: &Context, args: ExportArgs) -> Result<(), CliError> {
    match args.format {
        Format::Ledger => copy_ledger(context, args).await,
        #[cfg(feature = "policy")]
        Format::Dare => dare::run(context, &args).await,
    }
}

async fn copy_ledger(context: &Context, args: ExportArgs) -> Result<(), CliError> {
    if args.run.is_some() || args.until.is_some() || args.yaml {
        return Err(CliError::Usage("--run, --until and --yaml require --format dare".to_owned()));
    }
    if args.tenant.is_some() && !args.payloads && !args.payload_keys {
        return Err(CliError::Usage("--tenant requires --payloads, --payload-keys or --format dare".to_owned()));
    }
    let (client, trust) = context.verifying_client()?;
    let note = client.checkpoint(context.deadline()).await?.note;
    let checked = trust.checkpoint(&client, &note).await?;
    let checkpoint = checked.verified.checkpoint();
    std::fs::create_dir_all(&args.out).map_err(|e| failed(&args.out, &e))?;
    let kept = std::fs::read_to_string(args.out.join("checkpoint")).unwrap_or_default();
    let kept = kept.lines().next().and_then(|line| line.parse::<Origin>().ok());
    if let Some(other) = kept.filter(|origin| *origin != checkpoint.origin) {
        return Err(failed(&args.out, &format!("it is an export of the ledger {other}, not {}", checkpoint.origin)));
    }
    let ledger = client.reader("", context.deadline());
    start::write(&ledger, &args, checkpoint.size.0).await?;
    let frontier = start::read(&args.out)?;
    let start = frontier.size().0;
    let gaps = Gaps::starting_at(&ledger, start).await?;
    let mut copy = LedgerCopy::open(&args.out, checkpoint.size.0, frontier, gaps)?;
    let resumed = copy.tally().count;
    let has_expired = download(&ledger, &mut copy, checkpoint.size.0).await?;
    copy.tally().check_gaps()?;
    check_root(copy.tally(), checkpoint)?;
    let source =
        Source { client: client.clone(), payload_reader: client.clone(), timeout: context.deadline().remaining() };
    for (name, bytes) in [(KEYS, &source.keys().await?[..]), ("checkpoint", &note)] {
        let path = args.out.join(name);
        files::replace(&path, bytes, files::ORDINARY).map_err(|e| failed(&path, &e))?;
    }
    let opened = match args.payloads || args.payload_keys {
        true => Some(payloads::export(context, &client, &args, start).await?),
        false => None,
    };
    for (file, is_rewritten) in [("payloads", args.payloads), ("payload-keys", args.payload_keys)] {
        if !is_rewritten && args.out.join(file).exists() {
            warn(&format!(
                "note: {file} is from an earlier export and may disclose erased payloads; add --{file} to rewrite it"
            ));
        }
    }
    let &Tally { count, hashes_only, .. } = copy.tally();
    let value = json!({
        "start": start.to_string(), "entries": (count - start).to_string(),
        "new": (count - resumed).to_string(), "hashes_only": hashes_only.to_string(),
        "size": checkpoint.size.to_string(), "root": checkpoint.root.to_string(), "folder": args.out,
        "payloads": opened.as_ref().map(|opened| opened.written.to_string()),
        "payloads_gone": opened.as_ref().map(|opened| opened.gone.to_string()),
    });
    context.out().emit(&value, || {
        let (new, directory, Checkpoint { root, size, .. }) = (count - resumed, args.out.display(), checkpoint);
        let entries = counted(count - start, "entry");
        let mut text = format!("{entries} ({new} new) in {directory}; root {root} verified at size {size}");
        if start > 0 {
            text.push_str(&format!("; begins at entry {start}"));
        }
        if hashes_only > 0 {
            text.push_str(&hashes_only_note(hashes_only, has_expired || copy.tally().gaps.exist));
        }
        if let Some(opened) = &opened {
            let written = counted(opened.written, "payload");
            text.push_str(&format!("; {written} opened, {} erased or not readable", opened.gone));
        }
        text
    })
}

fn hashes_only_note(count: u64, has_expired: bool) -> String {
    let (singular, plural) =
        if has_expired { ("that has expired or belongs to", "that have expired or belong to") } else { ("of", "of") };
    match count {
        1 => format!("; 1 entry {singular} another tenant is a hash only"),
        _ => format!("; {count} entries {plural} other tenants are hashes only"),
    }
}

/// Returns whether the node skipped expired entries.
async fn download(ledger: &TenantReader, copy: &mut LedgerCopy, sealed: u64) -> Result<bool, CliError> {
    let mut hashes = LeafHashes::default();
    let mut entries = ledger.starting_at(copy.resume_from()).entries().await?;
    while let Some(record) = entries.next().await? {
        let hash = leaf_hash(&record.leaf);
        if record.seq < copy.tally().count {
            copy.confirm(record.seq, hash)?;
            continue;
        }
        // The listing skips other tenants and expired entries. The last sealed entry belongs to the system, so no gap remains below the checkpoint.
        for seq in copy.tally().count..record.seq {
            copy.append(&[], hashes.get(ledger, seq, sealed.max(record.seq)).await?)?;
        }
        copy.append(&record.leaf, hash)?;
    }
    copy.flush().map(|()| entries.first_expired().is_some())
}

fn check_root(tally: &Tally, checkpoint: &Checkpoint) -> Result<(), CliError> {
    let Checkpoint { size, root: signed, .. } = checkpoint;
    Err(CliError::Failed(match tally.root {
        Some(root) if root == *signed => return Ok(()),
        Some(root) => {
            format!("NOT VALID: the entries give root {root} at size {size}, but the signed root is {signed}")
        }
        None => {
            format!("the node returned {}, fewer than the checkpoint's {size}; retry", counted(tally.count, "entry"))
        }
    }))
}

//! `assent evidence`: a signed folder with some entries, what they commit to, and all that proves them, and a page that people read.
//!
//! What is in it, file by file: `docs/formats/evidence.md`. `assent-verify evidence` checks it without a node.

mod attested;
mod page;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use assent_ledger::entry::EntryView;
use assent_ledger::evidence::{CONTENTS, Contents, ENTRIES, KEYS, Listed, PAYLOADS, SALTS};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};
use assent_ledger::witness;
use assent_sdk::{CheckedCheckpoint, Client, TlogProof, Trust, v1};
use clap::Args;
use serde_json::json;

use crate::context::Context;
use crate::files;
use crate::output::CliError;
use crate::payload;

/// So many files fit into one signed list.
const FILES_MAX: usize = 7_000;
/// How long to wait between two looks for a checkpoint.
const LOOK_EVERY: std::time::Duration = std::time::Duration::from_millis(500);

/// Of what, and by whom.
#[derive(Debug, Args)]
#[command(
    after_help = "The folder holds payloads as far as the credential may read them: it is as confidential as they are."
)]
pub struct EvidenceArgs {
    /// The tenant
    #[arg(long)]
    tenant: String,
    /// Of this run
    #[arg(long, value_name = "ID")]
    run: Option<String>,
    /// Of this decision: what led to it and what came of it
    #[arg(long, value_name = "ID", conflicts_with = "run")]
    decision: Option<String>,
    /// From this time on, such as 2026-01-02T03:04:05.000000Z
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Before this time
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Who makes it, and why: a line for whoever reads it
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// The key that signs the folder: 64 hexadecimal digits, as `assent keys log` makes them
    #[arg(long, value_name = "FILE")]
    sign_with: PathBuf,
    /// The new folder
    #[arg(value_name = "DIR")]
    out: PathBuf,
}

/// An entry with its place.
pub struct Proven {
    /// Its position.
    pub seq: u64,
    /// Its bytes.
    pub leaf: Vec<u8>,
}

/// What can be shown of payloads, by commitment.
#[derive(Default)]
pub struct Opened {
    /// Salt and bytes.
    pub shown: BTreeMap<Hash, (Vec<u8>, Vec<u8>)>,
    /// The entry that says that it was erased.
    pub erased: BTreeMap<Hash, u64>,
}

pub async fn run(context: &Context, args: EvidenceArgs) -> Result<(), CliError> {
    files::refuse_existing([args.out.as_path()])?;
    let key = files::read_signing_key(&args.sign_with)?;
    let (client, trust) = context.verifying_client()?;
    let mut entries = about(context, &client, &args).await?;
    let Some(last) = entries.last().map(|entry| entry.seq) else {
        return Err(CliError::Failed("there is no entry about this that you may see".to_owned()));
    };
    entries.extend(erasures(context, &client, &args.tenant, &entries).await?);
    entries.sort_by_key(|entry| entry.seq);
    let last = entries.last().map_or(last, |entry| entry.seq);
    let newest = covering(context, &client, &trust, last).await?;
    let (checkpoint, attested) =
        attested::covering(context, &client, &trust, last).await.unwrap_or((newest, Vec::new()));
    let opened = open(context, &context.reader(&args.tenant)?, &args.tenant, &entries).await?;
    if entries.len() + opened.shown.len() > FILES_MAX {
        let text = format!(
            "{} entries with {} payloads are too many for one folder; choose a part",
            entries.len(),
            opened.shown.len()
        );
        return Err(CliError::Usage(text));
    }

    let mut folder = BTreeMap::new();
    for entry in &entries {
        let proof = prove(context, &client, &checkpoint, entry).await?;
        folder.insert(format!("{ENTRIES}/{}.tlog-proof", entry.seq), proof.to_bytes());
    }
    folder.extend(attested.iter().map(|one| (format!("{}/{}", witness::FOLDER, one.name), one.bytes.clone())));
    let mut salts = String::new();
    for (commitment, (salt, bytes)) in &opened.shown {
        salts.push_str(&format!("{commitment} {}\n", hex::encode(salt)));
        folder.insert(format!("{PAYLOADS}/{commitment}"), bytes.clone());
    }
    folder.insert(SALTS.to_owned(), salts.into_bytes());
    folder.insert(KEYS.to_owned(), keys(context, &client).await?);
    let contents = |folder: &BTreeMap<String, Vec<u8>>| Contents {
        origin: trust.origin().clone(),
        signer: key.public(),
        about: custody(&args),
        files: folder.iter().map(|(path, bytes)| Listed::new(path.clone(), bytes)).collect(),
    };
    let page = page::write(&contents(&folder), &checkpoint, &attested, &entries, &opened)?;
    folder.insert("index.html".to_owned(), page.into_bytes());
    let signed = contents(&folder).sign(&key);
    folder.insert(CONTENTS.to_owned(), signed.map_err(|e| CliError::Failed(format!("cannot sign the folder: {e}")))?);
    write(&args.out, &folder)?;

    let (shown, erased) = (opened.shown.len(), opened.erased.len());
    let value = json!({
        "folder": args.out, "entries": entries.len(), "payloads": shown, "erased": erased,
        "size": checkpoint.verified.size().to_string(), "signer": key.public().to_string(),
    });
    context.out().emit(&value, || {
        format!(
            "{} entries and {shown} payloads in {}, {erased} erased before\nread {}, check it with: assent-verify evidence {} --root-key FILE",
            entries.len(),
            args.out.display(),
            args.out.join("index.html").display(),
            args.out.display()
        )
    })
}

/// How the folder came about.
fn custody(args: &EvidenceArgs) -> Vec<(String, String)> {
    let seconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let made = Time(seconds.saturating_mul(1_000_000)).to_string();
    // A line of a signed text.
    let line = |text: &str| text.split(char::is_control).collect::<Vec<_>>().join(" ");
    let given = [("run", &args.run), ("decision", &args.decision), ("since", &args.since), ("until", &args.until)];
    let mut about = vec![("tenant".to_owned(), line(&args.tenant))];
    about.extend(given.into_iter().filter_map(|(word, text)| Some((word.to_owned(), line(text.as_deref()?)))));
    about.push(("made".to_owned(), made));
    about.push(("because".to_owned(), line(&args.because)));
    about.push(("with".to_owned(), format!("assent {}", env!("CARGO_PKG_VERSION"))));
    about
}

async fn fetch(context: &Context, client: &Client, request: v1::EntriesRequest) -> Result<Vec<Proven>, CliError> {
    let (mut found, mut entries) = (Vec::new(), client.entries(request, context.deadline()).await?);
    while let Some(record) = entries.next().await? {
        if !record.leaf.is_empty() {
            found.push(Proven { seq: record.seq, leaf: record.leaf.to_vec() });
        }
    }
    Ok(found)
}

/// The entries that were asked for.
async fn about(context: &Context, client: &Client, args: &EvidenceArgs) -> Result<Vec<Proven>, CliError> {
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    let request = v1::EntriesRequest {
        tenant: args.tenant.clone(),
        run_id: text(&args.run),
        from_time: text(&args.since),
        until_time: text(&args.until),
        ..v1::EntriesRequest::default()
    };
    let mut entries = fetch(context, client, request).await?;
    if let Some(decision) = &args.decision {
        let ids = linked(decision, &entries);
        entries.retain(|entry| mentions(entry, &ids));
    }
    Ok(entries)
}

/// The ids of everything that belongs to a decision: the question to people names its approval, and a decision that came after it names it.
fn linked(decision: &str, entries: &[Proven]) -> BTreeSet<String> {
    let mut ids = BTreeSet::from([decision.to_owned()]);
    loop {
        let known = ids.len();
        for entry in entries {
            let Some(view) = EntryView::parse(&entry.leaf).ok().filter(|_| mentions(entry, &ids)) else { continue };
            ids.extend(words::approval(&view));
            ids.insert(view.event_id.into_owned());
        }
        if ids.len() == known {
            return ids;
        }
    }
}

fn mentions(entry: &Proven, ids: &BTreeSet<String>) -> bool {
    let leaf = String::from_utf8_lossy(&entry.leaf);
    ids.iter().any(|id| leaf.contains(id))
}

/// The entries that erased payloads of these, which may be of another run and time.
async fn erasures(
    context: &Context,
    client: &Client,
    tenant: &str,
    entries: &[Proven],
) -> Result<Vec<Proven>, CliError> {
    let commitments: Vec<String> =
        entries.iter().flat_map(|entry| commitments(&entry.leaf)).map(|c| c.to_string()).collect();
    let there: BTreeSet<u64> = entries.iter().map(|entry| entry.seq).collect();
    let (tenant, kind) = (tenant.to_owned(), words::ERASED.to_owned());
    let request = v1::EntriesRequest { tenant, r#type: kind, ..v1::EntriesRequest::default() };
    let mut found = fetch(context, client, request).await?;
    found.retain(|erasure| {
        let leaf = String::from_utf8_lossy(&erasure.leaf);
        !there.contains(&erasure.seq) && commitments.iter().any(|commitment| leaf.contains(commitment))
    });
    Ok(found)
}

fn commitments(leaf: &[u8]) -> Vec<Hash> {
    EntryView::parse(leaf).map(|view| view.payloads().map(|payload| payload.commitment).collect()).unwrap_or_default()
}

/// The newest checkpoint, once it covers an entry: a ledger seals what is new within seconds.
async fn covering(context: &Context, client: &Client, trust: &Trust, seq: u64) -> Result<CheckedCheckpoint, CliError> {
    let until = context.deadline();
    loop {
        let note = client.checkpoint(context.deadline()).await?.note;
        let checkpoint = trust.checkpoint(client, &note).await?;
        if checkpoint.verified.size().0 > seq {
            return Ok(checkpoint);
        }
        if until.remaining().is_zero() {
            let text = format!("entry {seq} is under no co-signed checkpoint yet; seal, or try again later");
            return Err(CliError::Failed(text));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn prove(
    context: &Context,
    client: &Client,
    checkpoint: &CheckedCheckpoint,
    entry: &Proven,
) -> Result<TlogProof, CliError> {
    let answer = client.inclusion_proof(entry.seq, checkpoint.verified.size().0, context.deadline()).await?;
    let path = answer.path.iter().map(|hash| hash.as_ref().try_into().map(Hash)).collect::<Result<_, _>>();
    let path = path.map_err(|_| CliError::Failed(format!("the proof of entry {} is malformed", entry.seq)))?;
    let note = checkpoint.verified.note().to_bytes();
    let proof = TlogProof { extra: Some(entry.leaf.clone()), index: Seq(entry.seq), path, checkpoint: note };
    let proven = proof.verify(&checkpoint.verified, None);
    proven.map_err(|e| CliError::Failed(format!("NOT VALID: entry {}: {e}", entry.seq)))?;
    Ok(proof)
}

/// Opens the payloads, as far as they are there and the credential may read them.
async fn open(context: &Context, client: &Client, tenant: &str, entries: &[Proven]) -> Result<Opened, CliError> {
    let mut opened = Opened::default();
    for entry in entries {
        if let Some(commitment) = words::erased(&entry.leaf) {
            opened.erased.insert(commitment, entry.seq);
        }
    }
    for commitment in entries.iter().flat_map(|entry| commitments(&entry.leaf)) {
        if let Some(answer) = payload::fetch(context, client, tenant, &commitment, false).await? {
            opened.shown.insert(commitment, (answer.salt.to_vec(), answer.content.to_vec()));
        }
    }
    Ok(opened)
}

/// The ledger's creation and all endorsements and retirements of keys, a line each.
async fn keys(context: &Context, client: &Client) -> Result<Vec<u8>, CliError> {
    let mut found = Vec::new();
    for kind in ["assent.ledger.created", "assent.key.endorsed", "assent.key.retired"] {
        let request = v1::EntriesRequest { tenant: "-".to_owned(), r#type: kind.to_owned(), ..Default::default() };
        found.extend(fetch(context, client, request).await?);
    }
    found.sort_by_key(|entry| entry.seq);
    Ok(found.into_iter().flat_map(|entry| [entry.leaf, b"\n".to_vec()].concat()).collect())
}

/// Only the folder's maker reads it, until he decides otherwise. It takes its name when everything is in it.
fn write(out: &Path, folder: &BTreeMap<String, Vec<u8>>) -> Result<(), CliError> {
    let failed = |path: &Path, error: std::io::Error| CliError::Failed(format!("{}: {error}", path.display()));
    let mut name = out.file_name().unwrap_or_default().to_owned();
    name.push(".unfinished");
    let unfinished = out.with_file_name(name);
    if unfinished.exists() {
        std::fs::remove_dir_all(&unfinished).map_err(|e| failed(&unfinished, e))?;
    }
    for (path, bytes) in folder {
        let path = unfinished.join(path);
        let parent = path.parent().unwrap_or(&unfinished);
        std::fs::create_dir_all(parent).map_err(|e| failed(parent, e))?;
        files::write_secret(&path, bytes)?;
    }
    std::fs::rename(&unfinished, out).map_err(|e| failed(out, e))
}

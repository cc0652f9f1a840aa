//! The payloads of an export, or their keys: fetched one by one, checked against their commitments, written as text.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::payload::commit;
use assent_sdk::{Client, ClientError, v1};

use super::{ExportArgs, failed};
use crate::context::Context;
use crate::mcp::LocalNode;
use crate::output::CliError;

/// The tenant under which the ledger keeps its own entries.
const LEDGER: &str = "-";

/// What became of the payloads.
#[derive(Default)]
pub struct Opened {
    /// Payloads that were written, or whose keys were.
    pub written: u64,
    /// Payloads that were erased, or that this credential may not read.
    pub gone: u64,
}

/// A file of an export that is made anew; it takes its name when it is complete.
struct Lines {
    path: PathBuf,
    tmp: PathBuf,
    out: BufWriter<File>,
}

/// Fetches the payloads of all exported entries, or of one tenant's and the ledger's own, and writes them and their keys into the folder, as far as
/// they are asked for.
pub async fn export(context: &Context, client: &Client, args: &ExportArgs) -> Result<Opened, CliError> {
    let entries = args.out.join("entries.jsonl");
    let mut lines = BufReader::new(File::open(&entries).map_err(|e| failed(&entries, &e))?);
    let mut payloads = args.payloads.then(|| Lines::begin(&args.out, "payloads", 0o666)).transpose()?;
    let mut keys = args.payload_keys.then(|| Lines::begin(&args.out, "payload-keys", 0o600)).transpose()?;
    // The local operator sees every entry, but not the tenant's payloads.
    let local = context.reader(LocalNode::TENANT)?;
    let (mut line, mut opened) = (Vec::new(), Opened::default());
    loop {
        line.clear();
        if lines.read_until(b'\n', &mut line).map_err(|e| failed(&entries, &e))? == 0 {
            break;
        }
        let leaf = line.strip_suffix(b"\n").unwrap_or(&line);
        if leaf.is_empty() {
            continue;
        }
        let view = EntryView::parse(leaf).map_err(|e| failed(&entries, &e))?;
        if args.tenant.as_ref().is_some_and(|tenant| view.tenant != tenant && view.tenant != LEDGER) {
            continue;
        }
        let client = if view.tenant == LocalNode::TENANT { &local } else { client };
        for payload in view.payloads() {
            let Some(answer) = fetch(context, client, view.tenant, &payload.commitment, keys.is_some()).await? else {
                opened.gone += 1;
                continue;
            };
            opened.written += 1;
            if let Some(payloads) = &mut payloads {
                payloads.add(&[&payload.commitment.0, &answer.salt, &answer.content])?;
            }
            if let Some(keys) = &mut keys {
                keys.add(&[&payload.commitment.0, &answer.data_key])?;
            }
        }
    }
    payloads.into_iter().chain(keys).try_for_each(Lines::finish)?;
    Ok(opened)
}

impl Lines {
    fn begin(folder: &Path, name: &str, mode: u32) -> Result<Lines, CliError> {
        let (path, tmp) = (folder.join(name), folder.join(format!("{name}.tmp")));
        let file = OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&tmp);
        let out = BufWriter::new(file.map_err(|e| failed(&tmp, &e))?);
        Ok(Lines { path, tmp, out })
    }

    /// Adds a line of fields in hexadecimal.
    fn add(&mut self, parts: &[&[u8]]) -> Result<(), CliError> {
        let parts: Vec<String> = parts.iter().map(hex::encode).collect();
        writeln!(self.out, "{}", parts.join(" ")).map_err(|e| failed(&self.tmp, &e))
    }

    fn finish(mut self) -> Result<(), CliError> {
        let flushed = self.out.flush().and_then(|()| self.out.get_ref().sync_all());
        flushed.and_then(|()| std::fs::rename(&self.tmp, &self.path)).map_err(|e| failed(&self.path, &e))
    }
}

/// The bytes of one payload; `None` when it is erased or not for this credential.
pub async fn payload(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitment: &Hash,
) -> Result<Option<Vec<u8>>, CliError> {
    let answer = fetch(context, client, tenant, commitment, false).await?;
    Ok(answer.map(|answer| answer.content.to_vec()))
}

/// One payload, which is what the entry commits to; `None` when it is erased or not for this credential.
pub async fn fetch(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitment: &Hash,
    with_key: bool,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    let request = v1::PayloadRequest { tenant: tenant.to_owned(), with_key, ..Default::default() };
    checked(context, client, request, commitment).await
}

/// Like [`fetch`], with the position of the entry that commits to the payload: its writer can then read it at any age.
pub async fn fetch_of_entry(
    context: &Context,
    client: &Client,
    (tenant, seq): (&str, u64),
    commitment: &Hash,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    checked(context, client, v1::PayloadRequest { tenant: tenant.to_owned(), seq, ..Default::default() }, commitment)
        .await
}

async fn checked(
    context: &Context,
    client: &Client,
    request: v1::PayloadRequest,
    commitment: &Hash,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    let with_key = request.with_key;
    let request = v1::PayloadRequest { commitment: commitment.as_bytes().to_vec().into(), ..request };
    let answer = match client.payload(request, context.deadline()).await {
        Ok(answer) => answer,
        // Erased, or another tenant's: the export goes on without it, and says how many there were.
        Err(ClientError::Refused { .. }) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let salt = <[u8; 32]>::try_from(answer.salt.as_ref()).ok();
    if salt.is_none_or(|salt| commit(&salt, &answer.content) != *commitment) {
        let text = format!("the node gave bytes for payload {commitment} that it does not commit to");
        return Err(CliError::Failed(text));
    }
    if with_key && answer.data_key.len() != 32 {
        return Err(CliError::Failed("the node gives no keys of payloads: it runs an older release".to_owned()));
    }
    Ok(Some(answer))
}

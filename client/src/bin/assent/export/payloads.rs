//! The payloads of an export, or their keys: fetched one by one, checked against their commitments, written as text.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use assent_ledger::entry::EntryView;
use assent_sdk::Client;

use super::{ExportArgs, failed};
use crate::context::Context;
use crate::local_node::LocalNode;
use crate::output::CliError;
use crate::payload::fetch;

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

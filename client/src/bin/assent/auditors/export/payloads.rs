//! The payloads of an export, or their keys: fetched in batches, checked against their commitments, written as text.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};

use std::path::{Path, PathBuf};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_platform::files::{AtomicFile, PRIVATE};
use assent_sdk::{Client, TenantReader};

use super::ExportArgs;
use super::bases::{self, TenantBases};
use super::errors::failed;
use crate::auditors::payload::fetch_many;
use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::output::CliError;

/// The tenant under which the ledger keeps its own entries.
const LEDGER: &str = "-";
/// A batch is fetched when it has this many payloads, or this many bytes.
const BATCH_PAYLOADS: usize = 1024;
const BATCH_BYTES: u64 = 16 << 20;

/// What became of the payloads.
#[derive(Default)]
pub struct Opened {
    /// Payloads that were written, or whose keys were.
    pub written: u64,
    /// Payloads that were erased, or that this credential may not read.
    pub gone: u64,
}

/// An export file that is rewritten in full. It gets its final name when it is complete.
struct Lines {
    path: PathBuf,
    out: BufWriter<AtomicFile>,
}

/// Fetches the payloads of all exported entries, or of one tenant's and the ledger's own, and writes them and their keys into the folder, as far as
/// they are asked for.
pub async fn export(context: &Context, client: &Client, args: &ExportArgs, start: u64) -> Result<Opened, CliError> {
    let entries = args.out.join("entries.jsonl");
    let lines = BufReader::new(File::open(&entries).map_err(|e| failed(&entries, &e))?);
    let mut batch = Batch {
        context,
        client,
        // The local operator sees every entry, but not the tenant's payloads.
        local: context.reader(LocalNode::TENANT)?,
        commitments: BTreeMap::new(),
        count: 0,
        bytes: 0,
        payloads: args.payloads.then(|| Lines::begin(&args.out, "payloads")).transpose()?,
        keys: args.payload_keys.then(|| Lines::begin(&args.out, "payload-keys")).transpose()?,
        opened: Opened::default(),
    };
    let mut tenants = BTreeSet::new();
    for leaf in lines.split(b'\n').filter(|leaf| !leaf.as_ref().is_ok_and(Vec::is_empty)) {
        let leaf = leaf.map_err(|e| failed(&entries, &e))?;
        let view = EntryView::parse(&leaf).map_err(|e| failed(&entries, &e))?;
        if args.tenant.as_ref().is_some_and(|tenant| view.tenant != tenant && view.tenant != LEDGER) {
            continue;
        }
        if !tenants.contains(view.tenant) {
            tenants.insert(view.tenant.to_owned());
        }
        for payload in view.payloads() {
            batch.commitments.entry(view.tenant.to_owned()).or_default().push(payload.commitment);
            (batch.count, batch.bytes) = (batch.count + 1, batch.bytes + payload.length);
        }
        if batch.count >= BATCH_PAYLOADS || batch.bytes >= BATCH_BYTES {
            batch.write().await?;
        }
    }
    batch.write().await?;
    batch.write_bases(&args.out, &tenants, start).await?;
    batch.payloads.into_iter().chain(batch.keys).try_for_each(Lines::finish)?;
    Ok(batch.opened)
}

/// The payloads to fetch next, and the files that they go into.
struct Batch<'a> {
    context: &'a Context,
    client: &'a Client,
    local: Client,
    /// By tenant.
    commitments: BTreeMap<String, Vec<Hash>>,
    count: usize,
    bytes: u64,
    payloads: Option<Lines>,
    keys: Option<Lines>,
    opened: Opened,
}

impl Batch<'_> {
    fn reader(&self, tenant: &str) -> TenantReader {
        let client = if tenant == LocalNode::TENANT { &self.local } else { self.client };
        client.reader(tenant, self.context.deadline())
    }

    async fn write_bases(&mut self, out: &Path, tenants: &BTreeSet<String>, start: u64) -> Result<(), CliError> {
        let mut lists = Vec::new();
        for tenant in tenants {
            lists.push(TenantBases::list(self.reader(tenant), start, self.keys.is_some()).await?);
        }
        if let Some(keys) = &mut self.keys {
            bases::keys(&lists).into_iter().try_for_each(|(id, key)| keys.add(&[id, key]))?;
        }
        if self.payloads.is_some() {
            bases::export(out, &lists).await?;
        }
        Ok(())
    }

    async fn write(&mut self) -> Result<(), CliError> {
        (self.count, self.bytes) = (0, 0);
        for (tenant, commitments) in std::mem::take(&mut self.commitments) {
            let answers = fetch_many(&self.reader(&tenant), &commitments, self.keys.is_some()).await?;
            for (commitment, answer) in commitments.iter().zip(answers) {
                let Some(answer) = answer else {
                    self.opened.gone += 1;
                    continue;
                };
                self.opened.written += 1;
                if let Some(payloads) = &mut self.payloads {
                    payloads.add(&[&commitment.0, &answer.salt, &answer.content])?;
                }
                if let Some(keys) = &mut self.keys {
                    keys.add(&[&commitment.0, &answer.data_key])?;
                }
            }
        }
        Ok(())
    }
}

impl Lines {
    fn begin(folder: &Path, name: &str) -> Result<Lines, CliError> {
        let path = folder.join(name);
        let file =
            AtomicFile::with_temporary(&path, path.with_extension("tmp"), PRIVATE).map_err(|e| failed(&path, &e))?;
        Ok(Lines { path, out: BufWriter::new(file) })
    }

    /// Adds a line of fields in hexadecimal.
    fn add(&mut self, parts: &[&[u8]]) -> Result<(), CliError> {
        let parts: Vec<String> = parts.iter().map(hex::encode).collect();
        writeln!(self.out, "{}", parts.join(" ")).map_err(|e| failed(&self.path, &e))
    }

    fn finish(self) -> Result<(), CliError> {
        self.out.into_inner().map_err(Into::into).and_then(AtomicFile::commit).map_err(|e| failed(&self.path, &e))
    }
}

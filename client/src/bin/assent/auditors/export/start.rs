//! The file `start` of an export that begins at a base: the tree's frontier, which replaces the hashes of all earlier entries.

use std::path::Path;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::tree::Frontier;
use assent_platform::files;
use assent_sdk::TenantReader;

use super::ExportArgs;
use super::errors::failed;

use crate::terminal::output::{CliError, warn};

/// The frontier at an export's first line. The checkpoint's root verifies it later.
pub fn read(directory: &Path) -> Result<Frontier, CliError> {
    let path = directory.join("start");
    let bytes = match std::fs::read(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Frontier::new()),
        read => read.map_err(|e| failed(&path, &e))?,
    };
    let Some((size, (roots, []))) = bytes.split_first_chunk().map(|(size, rest)| (*size, rest.as_chunks())) else {
        return Err(failed(&path, &"it is malformed; export into a new directory"));
    };
    Frontier::from_parts(TreeSize(u64::from_be_bytes(size)), roots.iter().copied().map(Hash).collect())
        .map_err(|e| failed(&path, &e))
}

/// With `--since`, makes a new export begin at the marker of the newest base before that time, if there is one.
pub async fn write(ledger: &TenantReader, args: &ExportArgs, sealed: u64) -> Result<(), CliError> {
    let Some(since) = args.since else { return Ok(()) };
    if args.out.join("leaves").metadata().is_ok_and(|leaves| leaves.len() > 0) {
        warn("note: a resumed export keeps its start; --since applies only to a new directory");
        return Ok(());
    }
    let bases = ledger.client.bases("", false, ledger.deadline()).await?;
    let earlier =
        bases.iter().filter(|base| base.size <= sealed && base.time.parse().is_ok_and(|time: Time| time < since));
    let marker = earlier.max_by_key(|base| (!base.destroyed, base.size)).map_or(0, |base| base.size.saturating_sub(2));
    // The path of a tree's last leaf consists of the subtrees before it, the smallest first.
    let proof =
        ledger.client.inclusion_proof(marker, marker + 1, ledger.deadline()).await.map_err(super::errors::expired)?;
    let bytes: Vec<u8> = marker.to_be_bytes().into_iter().chain(proof.path.into_iter().rev().flatten()).collect();
    let path = args.out.join("start");
    files::replace(&path, &bytes, files::ORDINARY).map_err(|e| failed(&path, &e))
}

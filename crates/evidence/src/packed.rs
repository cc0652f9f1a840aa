//! The packed layout of a large directory, in which one file per entry and payload would not fit in the signed list.
//!
//! Consecutive entries are in chain files, as in a report, and only the last has its own proof. Payloads are lines in pack files.

use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, hex32, leaf_hash};
use assent_ledger::payload::commit;

use crate::error::EvidenceError;
use crate::record::Record;
use crate::report::chain_path;
use crate::report::limits::CHAIN_FILE_BYTES;
use crate::{FILES_MAX, Files};

pub(crate) const DIRECTORIES: [&str; 2] = ["chain", "packs"];

/// Whether a directory with this many entries and payloads is packed.
pub const fn is_packed(items: usize) -> bool {
    items > FILES_MAX
}

fn pack_path(index: usize) -> String {
    format!("packs/{index:04}.txt")
}

/// Adds the chain files for consecutive entries of a tenant. The last entry also needs a proof.
pub fn add_chain(files: &mut Files, records: &[Record]) {
    add_lines(files, chain_path, records.iter().map(|record| &record.leaf));
}

/// Adds the pack files for payloads, each given by its salt and content.
pub fn add_packs(files: &mut Files, payloads: impl IntoIterator<Item = ([u8; 32], Vec<u8>)>) {
    let line = |(salt, content): ([u8; 32], Vec<u8>)| {
        format!("{} {} {}", commit(&salt, &content), hex::encode(salt), hex::encode(&content))
    };
    add_lines(files, pack_path, payloads.into_iter().map(line));
}

fn add_lines(files: &mut Files, path: fn(usize) -> String, lines: impl Iterator<Item = impl AsRef<[u8]>>) {
    let (mut lines, mut index) = (lines.peekable(), 0);
    while lines.peek().is_some() {
        let mut file = Vec::new();
        while file.len() < CHAIN_FILE_BYTES
            && let Some(line) = lines.next()
        {
            file.extend_from_slice(line.as_ref());
            file.push(b'\n');
        }
        files.insert(path(index), file);
        index += 1;
    }
}

/// Passes each line of the numbered files in a subdirectory to `take`.
fn read_lines(
    files: &Files,
    (directory, path): (&str, fn(usize) -> String),
    mut take: impl FnMut(&[u8]) -> Result<(), String>,
) -> Result<(), EvidenceError> {
    let count = files.keys().filter(|path| path.split_once('/').is_some_and(|(name, _)| name == directory)).count();
    for path in (0..count).map(path) {
        let bytes = files.get(&path).ok_or_else(|| EvidenceError::Missing(path.clone()))?;
        let lines =
            bytes.strip_suffix(b"\n").ok_or_else(|| EvidenceError::file(&path, "the last line is incomplete"))?;
        lines
            .split(|byte| *byte == b'\n')
            .try_for_each(&mut take)
            .map_err(|reason| EvidenceError::file(&path, reason))?;
    }
    Ok(())
}

/// Adds the chain's entries to those that have a proof, in ledger order.
pub(crate) fn read_chain(files: &Files, proven: &mut Vec<Record>) -> Result<(), EvidenceError> {
    let (mut chain, mut last) = (Vec::new(), None);
    read_lines(files, ("chain", chain_path), |leaf| {
        let entry = EntryView::parse(leaf).map_err(|error| error.to_string())?;
        if last.replace(leaf_hash(leaf)).is_some_and(|previous| previous != entry.tprev) {
            return Err(format!("entry {} does not follow the line before it", entry.seq));
        }
        chain.push(Record::of(&entry, leaf).map_err(|error| error.to_string())?);
        Ok(())
    })?;
    if let Some(last) = chain.last().filter(|last| proven.iter().all(|record| record.leaf != last.leaf)) {
        return Err(EvidenceError::file("chain", format_args!("no proof covers its last entry, {}", last.seq)));
    }
    chain.append(proven);
    chain.sort_by_key(|record| record.seq);
    chain.dedup_by_key(|record| record.seq);
    *proven = chain;
    Ok(())
}

/// Passes the commitment and content of each packed payload to `take`, which returns whether an entry commits to it.
pub(crate) fn read_packs(files: &Files, mut take: impl FnMut(Hash, Vec<u8>) -> bool) -> Result<(), EvidenceError> {
    let parse = |line: &[u8]| {
        let (name, rest) = str::from_utf8(line).ok()?.split_once(' ')?;
        let (salt, content) = rest.split_once(' ')?;
        let content = hex::decode(content).ok()?;
        Some((commit(&hex32(salt)?, &content), content)).filter(|(commitment, _)| commitment.to_string() == name)
    };
    read_lines(files, ("packs", pack_path), |line| {
        let is_committed = parse(line).is_some_and(|(commitment, content)| take(commitment, content));
        if is_committed { Ok(()) } else { Err("no entry commits to the content of a line".to_owned()) }
    })
}

//! What `assent export` wrote: leaves, their hashes and a checkpoint. The client verified the checkpoint's signatures when it wrote them; here
//! the entries are held against the hashes, and the hashes against the checkpoint.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::TreeSize;
use assent_ledger::note::Note;
use assent_ledger::tree::Frontier;

use super::ReplayError;

/// Checks an export; says what it is.
pub fn check(dir: &Path) -> Result<String, ReplayError> {
    let open = |name: &str| {
        let path = dir.join(name);
        let opened = File::open(&path);
        opened
            .map(|file| (path.clone(), BufReader::with_capacity(1 << 18, file)))
            .map_err(|source| ReplayError::Io { path, source })
    };
    let checkpoint = read_checkpoint(&dir.join("checkpoint"))?;
    let ((path, mut lines), (hashes_path, mut hashes)) = (open("entries.jsonl")?, open("leaves")?);
    let mut frontier = read_start(&dir.join("start"))?;
    let (mut root, mut line, mut count) = (None, Vec::new(), 0u64);
    let mut loss = "";
    loop {
        line.clear();
        let read =
            lines.read_until(b'\n', &mut line).map_err(|source| ReplayError::Io { path: path.clone(), source })?;
        let mut hash = [0u8; 32];
        let got = hashes.read_exact(&mut hash);
        if read == 0 {
            break;
        }
        got.map_err(|source| ReplayError::Io { path: hashes_path.clone(), source })?;
        let leaf = line.strip_suffix(b"\n").unwrap_or(&line);
        if !leaf.is_empty() && leaf_hash(leaf) != Hash(hash) {
            return Err(malformed(&path, format!("line {} does not match its exported hash", count + 1)));
        }
        if EntryView::parse(leaf).is_ok_and(|entry| crate::losses::recorded(&entry, leaf).is_some()) {
            loss = crate::losses::SUMMARY;
        }
        frontier.append(Hash(hash));
        count += 1;
        if frontier.size() == checkpoint.size {
            root = Some(frontier.root());
        }
    }
    if root != Some(checkpoint.root) {
        return Err(malformed(dir, "the exported hashes do not match the root of the exported checkpoint".to_owned()));
    }
    Ok(format!(
        "the export agrees with its checkpoint of {} at size {}, whose signatures were not checked here{loss}",
        checkpoint.origin, checkpoint.size
    ))
}

/// The frontier before the first line. Only an export that begins at a base has the file.
fn read_start(path: &Path) -> Result<Frontier, ReplayError> {
    let bytes = match crate::layout::read_capped(path, 1 << 12) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Frontier::new()),
        read => read.map_err(|source| ReplayError::Io { path: path.to_path_buf(), source })?.unwrap_or_default(),
    };
    let Some((size, (roots, []))) = bytes.split_first_chunk().map(|(size, rest)| (*size, rest.as_chunks())) else {
        return Err(malformed(path, "it is not a size followed by hashes".to_owned()));
    };
    Frontier::from_parts(TreeSize(u64::from_be_bytes(size)), roots.iter().copied().map(Hash).collect())
        .map_err(|error| malformed(path, error.to_string()))
}

fn read_checkpoint(path: &Path) -> Result<Checkpoint, ReplayError> {
    let bytes = crate::layout::read_capped(path, 1 << 20);
    let bytes = bytes.map_err(|source| ReplayError::Io { path: path.to_path_buf(), source })?;
    let bytes = bytes.ok_or_else(|| malformed(path, "it is too long for a checkpoint".to_owned()))?;
    let note = Note::parse(&bytes).map_err(|error| malformed(path, error.to_string()))?;
    Checkpoint::parse(note.text()).map_err(|error| malformed(path, error.to_string()))
}

fn malformed(path: &Path, reason: String) -> ReplayError {
    ReplayError::Malformed { path: PathBuf::from(path), reason }
}

//! The two append-only files of an export, and the checks of what an earlier run left in them.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::tree::Frontier;

use super::errors::failed;
use super::gaps::Gaps;
use crate::terminal::output::CliError;

const LINES: &str = "entries.jsonl";
const HASHES: &str = "leaves";
/// Entries between two flushes.
const FLUSH_ENTRIES: u64 = 4096;

/// An export's entries and leaf hashes.
pub struct LedgerCopy {
    directory: PathBuf,
    lines: BufWriter<File>,
    hashes: File,
    /// Hashes that are not written yet. They must not reach the disk before their lines.
    pending: Vec<u8>,
    tally: Tally,
    /// The position of the first line.
    start: u64,
    /// Positions whose lines an earlier run left empty.
    kept_empty: Vec<Range<u64>>,
    /// Hashes that an earlier run wrote beyond the checkpoint, which no signature covers yet.
    kept_unsealed: Vec<Hash>,
}

/// Running totals over all positions of an export.
#[derive(Default)]
pub struct Tally {
    /// The position after the last line.
    pub count: u64,
    /// Number of positions with only a hash.
    pub hashes_only: u64,
    /// The root at the checkpoint's size, once that is reached.
    pub root: Option<Hash>,
    checkpoint_size: u64,
    frontier: Frontier,
    /// The entries that are missing from visible chains.
    pub gaps: Gaps,
}

impl Tally {
    /// Fails if a visible tenant's numbering has a gap that the end of retention does not explain.
    pub fn check_gaps(&self) -> Result<(), CliError> {
        self.gaps.unexplained().map_or(Ok(()), |(tenant, seq)| {
            Err(not_valid(&format!("an entry of tenant {tenant} before entry {seq} is missing from {LINES}")))
        })
    }

    /// Adds a position. An empty leaf stands for another tenant's entry or an expired one.
    fn add(&mut self, leaf: &[u8], hash: Hash) -> Result<(), CliError> {
        let seq = self.count;
        if leaf.is_empty() {
            self.hashes_only += 1;
        } else {
            let view = EntryView::parse(leaf).map_err(|e| not_valid(&format!("entry {seq} is malformed: {e}")))?;
            self.gaps.add(&view);
        }
        self.frontier.append(hash);
        self.count += 1;
        if self.count == self.checkpoint_size {
            self.root = Some(self.frontier.root());
        }
        Ok(())
    }
}

impl LedgerCopy {
    /// Creates or resumes an export. Every kept line is hashed again; lines without a hash, which a crash leaves, are truncated.
    pub fn open(directory: &Path, checkpoint_size: u64, frontier: Frontier, gaps: Gaps) -> Result<Self, CliError> {
        let io = |error: std::io::Error| failed(directory, &error);
        let open = |name: &str| {
            let path = directory.join(name);
            let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path);
            file.map_err(|e| failed(&path, &e))
        };
        let (lines, hashes) = (open(LINES)?, open(HASHES)?);
        let start = frontier.size().0;
        let mut tally = Tally { checkpoint_size, count: start, frontier, gaps, ..Tally::default() };
        let (mut kept_empty, mut kept_unsealed) = (Vec::<Range<u64>>::new(), Vec::new());
        let (mut line_reader, mut hash_reader) = (BufReader::new(&lines), BufReader::new(&hashes));
        let (mut line, mut hash, mut offset) = (Vec::new(), Hash([0; 32]), 0);
        for seq in start..start + hashes.metadata().map_err(io)?.len() / 32 {
            hash_reader.read_exact(&mut hash.0).map_err(io)?;
            line.clear();
            offset += line_reader.read_until(b'\n', &mut line).map_err(io)? as u64;
            let leaf = check_line(&line, seq, seq - start + 1, hash)?;
            match kept_empty.last_mut() {
                _ if !leaf.is_empty() => {}
                Some(range) if range.end == seq => range.end += 1,
                _ => kept_empty.push(seq..seq + 1),
            }
            kept_unsealed.extend((seq >= checkpoint_size).then_some(hash));
            tally.add(leaf, hash)?;
        }
        truncate(&lines, offset).and_then(|()| truncate(&hashes, (tally.count - start) * 32)).map_err(io)?;
        let (directory, lines) = (directory.to_owned(), BufWriter::new(lines));
        Ok(LedgerCopy { directory, lines, hashes, pending: Vec::new(), tally, start, kept_empty, kept_unsealed })
    }

    pub const fn tally(&self) -> &Tally {
        &self.tally
    }

    /// The first position to request from the node. The checkpoint vouches neither for empty lines nor for lines beyond it.
    pub fn resume_from(&self) -> u64 {
        let sealed = self.tally.count.min(self.tally.checkpoint_size);
        self.kept_empty.first().map_or(sealed, |range| range.start.min(sealed))
    }

    /// Compares an entry from the node with the kept line at its position.
    pub fn confirm(&self, seq: u64, hash: Hash) -> Result<(), CliError> {
        let next_empty = self.kept_empty.get(self.kept_empty.partition_point(|range| range.end <= seq));
        if next_empty.is_some_and(|range| range.contains(&seq)) {
            let cause = "it was removed, or exported with another credential";
            return Err(not_valid(&format!(
                "line {} of {LINES} (entry {seq}) is empty: {cause}",
                seq - self.start + 1
            )));
        }
        let unsealed = seq.checked_sub(self.tally.checkpoint_size).and_then(|index| usize::try_from(index).ok());
        if unsealed.and_then(|index| self.kept_unsealed.get(index)).is_some_and(|kept| *kept != hash) {
            return Err(not_valid(&format!(
                "line {} of {LINES} (entry {seq}) differs from the ledger",
                seq - self.start + 1
            )));
        }
        Ok(())
    }

    /// Appends the next position. The leaf is empty if the credential cannot read the entry.
    pub fn append(&mut self, leaf: &[u8], hash: Hash) -> Result<(), CliError> {
        self.tally.add(leaf, hash)?;
        let written = self.lines.write_all(leaf).and_then(|()| self.lines.write_all(b"\n"));
        written.map_err(|e| failed(&self.directory, &e))?;
        self.pending.extend_from_slice(hash.as_bytes());
        if self.tally.count.is_multiple_of(FLUSH_ENTRIES) { self.flush() } else { Ok(()) }
    }

    /// Writes lines before hashes: a crash in between leaves lines without hashes, which the next run truncates.
    pub fn flush(&mut self) -> Result<(), CliError> {
        let io = |error: std::io::Error| failed(&self.directory, &error);
        self.lines.flush().and_then(|()| self.lines.get_ref().sync_data()).map_err(io)?;
        self.hashes.write_all(&self.pending).and_then(|()| self.hashes.sync_data()).map_err(io)?;
        self.pending.clear();
        Ok(())
    }
}

/// The leaf in a kept line, which must be empty or match its hash.
fn check_line(line: &[u8], seq: u64, number: u64, hash: Hash) -> Result<&[u8], CliError> {
    let matches = |leaf: &&[u8]| leaf.is_empty() || leaf_hash(leaf) == hash;
    let problem = match line.strip_suffix(b"\n") {
        Some(leaf) if matches(&leaf) => return Ok(leaf),
        Some(leaf) if leaf.strip_suffix(b"\r").as_ref().is_some_and(matches) => "has a converted line ending (CRLF)",
        Some(_) => "was altered",
        None => "is missing or truncated",
    };
    Err(not_valid(&format!("line {number} of {LINES} (entry {seq}) {problem}")))
}

fn not_valid(problem: &str) -> CliError {
    CliError::Failed(format!("NOT VALID: {problem}; keep this copy and export into an empty directory"))
}

fn truncate(mut file: &File, length: u64) -> std::io::Result<()> {
    file.set_len(length)?;
    file.seek(SeekFrom::Start(length)).map(drop)
}

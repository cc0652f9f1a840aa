//! Reads a directory that `assent export` wrote: compares its entries with its hashes, and the hashes with its checkpoint.

use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::TreeSize;
use assent_ledger::limits::{LEAF_BYTES_MAX, NOTE_BYTES_MAX};
use assent_ledger::note::Note;
use assent_ledger::tree::Frontier;

use crate::layout::read_capped;
use crate::side_files::LINE_ENDINGS;
use crate::system::fs::File;

pub const LINES: &str = "entries.jsonl";
pub const HASHES: &str = "leaves";
pub const CHECKPOINT: &str = "checkpoint";
pub const START: &str = "start";

/// Why an export does not match its checkpoint.
pub enum ExportError {
    Io(PathBuf, io::Error),
    Malformed(PathBuf, String),
}

/// An export's checkpoint, whose signatures are not verified yet.
pub struct Export {
    directory: PathBuf,
    pub note: Vec<u8>,
    pub checkpoint: Checkpoint,
    /// The tree before the first line.
    pub start: Frontier,
}

fn malformed(path: &Path, reason: impl ToString) -> ExportError {
    ExportError::Malformed(path.to_owned(), reason.to_string())
}

impl Export {
    pub fn open(directory: &Path) -> Result<Export, ExportError> {
        let path = directory.join(CHECKPOINT);
        let note = read_capped(&path, NOTE_BYTES_MAX).map_err(|error| ExportError::Io(path.clone(), error))?;
        let note = note.ok_or_else(|| malformed(&path, "it is too long for a checkpoint"))?;
        if note.ends_with(b"\r\n") {
            return Err(malformed(&path, LINE_ENDINGS));
        }
        let text = Note::parse(&note).map_err(|error| malformed(&path, error))?.text().to_owned();
        let checkpoint = Checkpoint::parse(&text).map_err(|error| malformed(&path, error))?;
        Ok(Export { directory: directory.to_owned(), note, checkpoint, start: read_start(&directory.join(START))? })
    }

    /// Passes each line, its hash and the tree up to it to `visit`. A line is empty if the export has only its hash. Nothing is proven
    /// until this succeeds, and the lines after the checkpoint never are.
    pub fn read(&self, mut visit: impl FnMut(&[u8], &Hash, &Frontier)) -> Result<(), ExportError> {
        let open = |name: &str| {
            let path = self.directory.join(name);
            let file = File::open(&path).map_err(|error| ExportError::Io(path.clone(), error))?;
            Ok((path, BufReader::with_capacity(1 << 18, file)))
        };
        let ((path, mut lines), (hashes_path, mut hashes)) = (open(LINES)?, open(HASHES)?);
        let (mut tree, mut root, mut line, mut hash) = (self.start.clone(), None, Vec::new(), Hash::default());
        for number in 1u64.. {
            line.clear();
            let read = (&mut lines).take(LEAF_BYTES_MAX as u64 + 2).read_until(b'\n', &mut line);
            if read.map_err(|error| ExportError::Io(path.clone(), error))? == 0 {
                break;
            }
            hashes.read_exact(&mut hash.0).map_err(|error| ExportError::Io(hashes_path.clone(), error))?;
            let leaf = line.strip_suffix(b"\n").unwrap_or(&line);
            if !leaf.is_empty() && leaf_hash(leaf) != hash {
                let cause = if leaf.ends_with(b"\r") { format!("; {LINE_ENDINGS}") } else { String::new() };
                return Err(malformed(&path, format_args!("line {number} does not match its exported hash{cause}")));
            }
            tree.append(hash);
            root = root.or_else(|| (tree.size() == self.checkpoint.size).then(|| tree.root()));
            visit(leaf, &hash, &tree);
        }
        if root != Some(self.checkpoint.root) {
            return Err(malformed(
                &self.directory,
                "the exported hashes do not match the root of the exported checkpoint",
            ));
        }
        Ok(())
    }
}

/// Only an export that begins at a base has the file.
fn read_start(path: &Path) -> Result<Frontier, ExportError> {
    let bytes = match read_capped(path, 1 << 12) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Frontier::new()),
        read => read.map_err(|error| ExportError::Io(path.to_owned(), error))?.unwrap_or_default(),
    };
    let Some((size, (roots, []))) = bytes.split_first_chunk().map(|(size, rest)| (*size, rest.as_chunks())) else {
        return Err(malformed(path, "it is not a size followed by hashes"));
    };
    Frontier::from_parts(TreeSize(u64::from_be_bytes(size)), roots.iter().copied().map(Hash).collect())
        .map_err(|error| malformed(path, error))
}

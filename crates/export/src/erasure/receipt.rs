//! The receipt of a bulk erasure: a file of JSON lines that is also its plan and its journal. It contains no text from the search or the payloads.
//!
//! A plan is on disk before its first erasure, because a repeated search cannot find the payloads that are related to an erased match. The
//! `search` line completes the `planned` lines before it. After a crash, a partial line or an incomplete plan is dropped.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use assent_calls::as_text;
use assent_ledger::hash::Hash;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ErasureError;
use super::findings::{Findings, Reason};
use super::limits::RECEIPT_LINE_BYTES_MAX;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Line {
    #[serde(rename = "assent/erasure-receipt/1")]
    Header {
        origin: String,
        tenant: String,
    },
    Planned(Planned),
    Search {
        time: String,
        result: Value,
    },
    Erased {
        #[serde(with = "as_text")]
        commitment: Hash,
        #[serde(with = "as_text")]
        erasure_seq: u64,
    },
}

/// A payload to erase.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Planned {
    /// The position of its entry.
    #[serde(with = "as_text")]
    pub seq: u64,
    /// Its role.
    pub role: String,
    /// Its commitment.
    #[serde(with = "as_text")]
    pub commitment: Hash,
    /// Why it was selected.
    pub reason: Reason,
}

/// The content of a receipt.
#[derive(Default)]
pub struct Contents {
    /// The ledger's name.
    pub origin: String,
    /// The tenant.
    pub tenant: String,
    /// Whether it has a complete plan, even an empty one.
    pub has_plan: bool,
    /// The payloads to erase, by commitment.
    pub planned: BTreeMap<Hash, Planned>,
    /// The positions of the erasures' entries.
    pub erased: BTreeMap<Hash, u64>,
    /// The bytes of the complete records.
    length: u64,
}

impl Contents {
    /// Reads a receipt without locking it.
    pub fn read(path: &Path) -> Result<Contents, ErasureError> {
        File::open(path)
            .and_then(|file| Contents::parse(&file))
            .map_err(|error| ErasureError::Receipt(path.to_owned(), error))
    }

    fn parse(file: &File) -> io::Result<Contents> {
        let (mut reader, mut contents, mut plan) = (BufReader::new(file), Contents::default(), Vec::new());
        let mut length = 0;
        for number in 1.. {
            let mut line = Vec::new();
            length += reader.by_ref().take(RECEIPT_LINE_BYTES_MAX).read_until(b'\n', &mut line)? as u64;
            let is_torn = number > 1 && !line.ends_with(b"\n") && reader.fill_buf()?.is_empty();
            if line.is_empty() || is_torn {
                break;
            }
            match (serde_json::from_slice(&line), number == 1) {
                (Ok(Line::Header { origin, tenant }), true) if line.ends_with(b"\n") => {
                    (contents.origin, contents.tenant) = (origin, tenant);
                }
                (Ok(Line::Planned(payload)), false) => plan.push((payload.commitment, payload)),
                (Ok(Line::Search { .. }), false) => {
                    contents.planned.extend(plan.drain(..));
                    contents.has_plan = true;
                }
                (Ok(Line::Erased { commitment, erasure_seq }), false) if contents.planned.contains_key(&commitment) => {
                    contents.erased.insert(commitment, erasure_seq);
                }
                (_, true) => return Err(io::Error::other("it is not an erasure receipt")),
                (_, false) => return Err(io::Error::other(format!("line {number} is malformed"))),
            }
            contents.length = if plan.is_empty() { length } else { contents.length };
        }
        Ok(contents)
    }

    /// The planned payloads without a recorded erasure.
    pub fn pending(&self) -> impl Iterator<Item = &Planned> {
        self.planned.values().filter(|payload| !self.erased.contains_key(&payload.commitment))
    }
}

/// A receipt that this process writes. The file is created with its first record.
pub struct Receipt {
    /// Its records so far.
    pub contents: Contents,
    path: PathBuf,
    file: Option<File>,
}

impl Receipt {
    /// Opens and locks the receipt if it exists, and checks that it is about this ledger and tenant.
    pub fn open(path: &Path, origin: &str, tenant: &str) -> Result<Receipt, ErasureError> {
        let file = match File::options().read(true).write(true).open(path).and_then(locked) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            file => Some(file.map_err(|error| ErasureError::Receipt(path.to_owned(), error))?),
        };
        let contents = file
            .as_ref()
            .map(Contents::parse)
            .transpose()
            .map_err(|error| ErasureError::Receipt(path.to_owned(), error))?;
        let (origin, tenant) = (origin.to_owned(), tenant.to_owned());
        let contents = match contents.filter(|contents| contents.length > 0) {
            Some(contents) if (&contents.origin, &contents.tenant) != (&origin, &tenant) => {
                let about = format!("it is about tenant {} of the ledger {}", contents.tenant, contents.origin);
                return Err(ErasureError::Receipt(path.to_owned(), io::Error::other(about)));
            }
            Some(contents) => contents,
            None => Contents { origin, tenant, ..Contents::default() },
        };
        Ok(Receipt { contents, path: path.to_owned(), file })
    }

    /// Adds the payloads of a search to the plan.
    pub fn plan(&mut self, findings: &Findings) -> Result<(), ErasureError> {
        let Contents { origin, tenant, planned, length, .. } = &mut self.contents;
        let header = (*length == 0).then(|| Line::Header { origin: origin.clone(), tenant: tenant.clone() });
        let mut lines = Vec::from_iter(header);
        for (&(seq, commitment), (reason, finding)) in &findings.selected {
            let payload = Planned { seq, role: finding.payload.role.clone(), commitment, reason: *reason };
            if planned.insert(commitment, payload.clone()).is_none() {
                lines.push(Line::Planned(payload));
            }
        }
        lines.push(Line::Search { time: assent_time::now().to_string(), result: findings.summary() });
        self.contents.has_plan = true;
        self.append(&lines).map_err(|error| ErasureError::Receipt(self.path.clone(), error))
    }

    /// Records erasures: each a commitment and the position of its erasure's entry.
    pub(super) fn record(&mut self, erasures: &[(Hash, u64)]) -> Result<(), ErasureError> {
        self.contents.erased.extend(erasures.iter().copied());
        let lines = erasures.iter().map(|&(commitment, erasure_seq)| Line::Erased { commitment, erasure_seq });
        self.append(&lines.collect::<Vec<_>>()).map_err(|error| ErasureError::Receipt(self.path.clone(), error))
    }

    fn append(&mut self, lines: &[Line]) -> io::Result<()> {
        let mut bytes = Vec::new();
        for line in lines {
            serde_json::to_writer(&mut bytes, line)?;
            bytes.push(b'\n');
        }
        let file = match self.file.take() {
            Some(file) => file,
            None => {
                let file = locked(File::create_new(&self.path)?)?;
                assent_platform::files::sync_parent(&self.path)?;
                file
            }
        };
        let file = self.file.insert(file);
        file.set_len(self.contents.length)?;
        file.write_all_at(&bytes, self.contents.length)?;
        self.contents.length += bytes.len() as u64;
        file.sync_data()
    }
}

fn locked(file: File) -> io::Result<File> {
    match file.try_lock() {
        Err(std::fs::TryLockError::WouldBlock) => Err(io::Error::other("another process is writing it")),
        // Some network file systems have no locks.
        _ => Ok(file),
    }
}

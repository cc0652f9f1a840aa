//! Receipts that were kept outside: each must be in the archive at its position with the same leaf, signed by an endorsed key.

mod excerpt;

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use assent_ledger::endorse::Keyring;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::Time;
use assent_ledger::lineage::Lineage;
use assent_ledger::receipt::{RECEIPT_BYTES_MAX, Receipt, ReceiptError};

use crate::VerifyError;
use crate::finding::{Finding, Kind};
use crate::gaps::Gap;
use crate::system::fs::File;
use crate::terminal::counted;

/// One receipt, as far as it matters for the comparison.
#[derive(Debug, Clone, Copy)]
struct Claim {
    seq: u64,
    leaf: Hash,
    file: usize,
    line: usize,
    found: Option<bool>,
    /// The entry's time; `None` if the leaf is malformed or of another ledger than an excerpt's.
    time: Option<Time>,
}

/// Receipts in the order of their positions.
#[derive(Debug, Default)]
pub struct Receipts {
    files: Vec<PathBuf>,
    claims: Vec<Claim>,
    next: usize,
    /// For an excerpt: each claim's index and the predecessor that it names, by tenant and position in that tenant's chain.
    by_tenant: BTreeMap<String, BTreeMap<u64, (usize, Hash)>>,
}

/// What became of the receipts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Checked {
    /// How many were given.
    pub given: u64,
    /// How many are in the archive, with a verified signature.
    pub confirmed: u64,
}

/// Where the archive ends, and what must lie behind that.
#[derive(Debug, Clone, Copy)]
pub struct End<'a> {
    /// Entries that were verified: those before this size.
    pub size: u64,
    /// When the next seal was due at the latest.
    pub sealed_by: Time,
    /// The largest size that a known checkpoint proves.
    pub proven: u64,
    /// The entries before the end that cannot be compared.
    pub gaps: &'a [Gap],
}

impl Receipts {
    /// Reads files of one receipt a line; 100,000 receipts take some megabytes.
    pub fn load(files: &[PathBuf]) -> Result<Self, VerifyError> {
        let mut claims = Vec::new();
        for (file, path) in files.iter().enumerate() {
            each_line(path, |line, bytes| {
                let malformed = |e: String| VerifyError::Receipt { path: path.clone(), line, reason: e };
                let receipt = Receipt::parse(bytes).map_err(|e| malformed(e.to_string()))?;
                let seq = receipt.first_seq.0.checked_add(receipt.index);
                let seq = seq.ok_or_else(|| malformed("its position exceeds 2^64".to_owned()))?;
                claims.push(Claim {
                    seq,
                    leaf: leaf_hash(receipt.leaf.as_bytes()),
                    file,
                    line,
                    found: None,
                    time: None,
                });
                Ok(())
            })?;
            if claims.last().is_none_or(|claim: &Claim| claim.file != file) {
                return Err(VerifyError::NoReceipt { path: path.clone() });
            }
        }
        claims.sort_by_key(|c| (c.seq, c.file, c.line));
        Ok(Receipts { files: files.to_vec(), claims, next: 0, by_tenant: BTreeMap::new() })
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.claims.is_empty()
    }

    /// Whether one is of an entry before `size`.
    pub fn precede(&self, size: u64) -> bool {
        self.claims.first().is_some_and(|claim| claim.seq < size)
    }

    /// Compares those within a verified span, given its leaf hashes.
    pub fn compare(&mut self, start: u64, leaves: &[Hash]) {
        self.next = self.next.max(self.claims.partition_point(|claim| claim.seq < start));
        while let Some(claim) = self.claims.get_mut(self.next) {
            let Some(at) = claim.seq.checked_sub(start).and_then(|i| usize::try_from(i).ok()) else { return };
            let Some(leaf) = leaves.get(at) else { return };
            claim.found = Some(*leaf == claim.leaf);
            self.next += 1;
        }
    }

    /// Counts those in each gap.
    pub fn not_compared(&self, gaps: &[Gap]) -> impl Iterator<Item = String> {
        gaps.iter().filter_map(|gap| {
            let index = |seq| self.claims.partition_point(|claim| claim.seq < seq);
            let claims = self.claims.get(index(gap.positions.start)..index(gap.positions.end))?;
            let (count, first, last) = (claims.len(), claims.first()?.seq, claims.last()?.seq);
            Some(format!("{}, for entries {first} to {last}: their spans have expired", counted(count, "receipt")))
        })
    }

    /// Verifies every signature and says what contradicts the archive.
    pub fn finish(
        &self,
        keyring: &Keyring,
        end: End<'_>,
        losses: &[Lineage],
    ) -> Result<(Checked, Vec<Finding>), VerifyError> {
        let mut checked = Checked { given: self.claims.len() as u64, confirmed: 0 };
        let mut findings: Vec<Finding> = Vec::new();
        for (file, path) in self.files.iter().enumerate() {
            let mut claims: Vec<&Claim> = self.claims.iter().filter(|c| c.file == file).collect();
            claims.sort_by_key(|c| c.line);
            let mut claims = claims.into_iter();
            each_line(path, |line, bytes| {
                let Some(claim) = claims.next() else { return Ok(()) };
                let verified = Receipt::parse(bytes).and_then(|r| r.verify_with(keyring));
                let found = judge(claim, verified.err(), bytes, end);
                match found.map(|finding| crate::losses::explain(losses, claim.seq, finding)) {
                    None => checked.confirmed += u64::from(claim.found.is_some()),
                    Some(finding) => keep_first(&mut findings, finding.at(format!("{}:{line}", path.display()))),
                }
                Ok(())
            })?;
        }
        findings.sort_by_key(|f| (f.kind.verdict() != crate::Verdict::Diverged, f.seq));
        Ok((checked, findings))
    }
}

/// One finding of each kind is kept: that of the lowest position.
fn keep_first(findings: &mut Vec<Finding>, finding: Finding) {
    match findings.iter_mut().find(|f| f.kind == finding.kind) {
        Some(kept) if kept.seq <= finding.seq => {}
        Some(kept) => *kept = finding,
        None => findings.push(finding),
    }
}

fn unverified(seq: u64, error: &ReceiptError) -> Finding {
    match error {
        ReceiptError::OtherLedger { .. } => Finding::new(Kind::ReceiptForeign, seq, error.to_string()),
        _ => Finding::new(Kind::ReceiptUntrusted, seq, format!("the receipt does not verify: {error}")),
    }
}

fn judge(claim: &Claim, error: Option<ReceiptError>, bytes: &[u8], end: End<'_>) -> Option<Finding> {
    if let Some(error) = error {
        return Some(unverified(claim.seq, &error));
    }
    match claim.found {
        Some(true) => None,
        Some(false) => {
            let detail = format!("a signed receipt contains leaf {}, but the archive has a different leaf", claim.leaf);
            Some(Finding::new(Kind::ReceiptContradicts, claim.seq, detail))
        }
        None => {
            let leaf = Receipt::parse(bytes).ok().map(|r| r.leaf);
            let time = leaf.as_deref().and_then(|l| EntryView::parse(l.as_bytes()).ok().map(|v| v.time));
            let (time, End { size, sealed_by, proven, gaps }) = (time.unwrap_or_default(), end);
            if let Some(Gap { sealed, .. }) = gaps.iter().find(|gap| gap.positions.contains(&claim.seq)) {
                // Time never decreases, so this exposes a history that was backdated to look expired.
                let detail = format!("a signed receipt is of {time}, but the archive has a later entry of {sealed}");
                return (time > *sealed).then(|| Finding::new(Kind::ReceiptContradicts, claim.seq, detail));
            }
            let detail = format!("a signed receipt of {time} proves entry {}; the archive ends at {size}", claim.seq);
            if time > sealed_by || claim.seq < proven {
                return Some(Finding::new(Kind::TailCut, size, detail));
            }
            let detail = format!("{detail}; it had to be sealed by {sealed_by}");
            Some(Finding::new(Kind::ReceiptNotSealed, size, detail))
        }
    }
}

/// Hands out each line that is not empty, with its number from 1; no line longer than a receipt can be is kept.
fn each_line(
    path: &Path,
    mut use_line: impl FnMut(usize, &[u8]) -> Result<(), VerifyError>,
) -> Result<(), VerifyError> {
    let failed = |source: io::Error| VerifyError::Io { path: path.to_path_buf(), source };
    let mut reader = BufReader::with_capacity(1 << 18, File::open(path).map_err(failed)?);
    let mut line = Vec::new();
    let limit = RECEIPT_BYTES_MAX as u64 + 2;
    for number in 1.. {
        line.clear();
        if (&mut reader).take(limit).read_until(b'\n', &mut line).map_err(failed)? == 0 {
            break;
        }
        let text = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line).trim_ascii();
        if !text.is_empty() {
            use_line(number, text)?;
        }
    }
    Ok(())
}

//! Finds the losses that a page does not declare, from the reader's signed lineages and the directory's entries.

use std::io;
use std::path::Path;

use assent_evidence::{Loss, PageFormat, Proven, Record, Statement, kind};
use assent_ledger::limits::LINEAGE_BYTES_MAX;
use assent_ledger::lineage::{Lineage, LineageNote};

use super::lines::Lines;
use super::task::Task;
use crate::layout::read_capped;

/// All known losses in the period, and their output lines. `chain` is what [`note`] kept of a report's chain.
pub fn check(
    task: &Task,
    proven: &Proven,
    statement: Option<&Statement>,
    chain: &[Record],
    declared: &[Loss],
) -> io::Result<(Vec<Loss>, Lines)> {
    let lineages = task.lineages.iter().map(|path| read(path, proven)).collect::<io::Result<Vec<Lineage>>>()?;
    // A checkpoint that ends before the loss claims nothing about it.
    let lossy = lineages.iter().filter(|it| it.lost.is_some() && it.size.0 < proven.checkpoint.size.0);
    let mut starts: Vec<(u32, u64)> = lossy.map(|it| (it.number, it.size.0)).collect();
    let mut lines = Lines::new();
    let before = |seq: u64| proven.records.iter().chain(chain).filter(|it| it.seq < seq).max_by_key(|it| it.seq);
    let is_report_v1 = statement.is_some_and(|statement| statement.format == PageFormat::ReportV1);
    for restore in proven.records.iter().filter(|record| is_report_v1 && record.kind == kind::RESTORED) {
        let number = Loss::lineage_of(restore).unwrap_or_default();
        let is_recorded = chain.iter().filter_map(Loss::recorded).any(|loss| loss.lineage() == number);
        if is_recorded || lineages.iter().any(|lineage| lineage.number == number) {
            continue;
        }
        if proven.records.iter().any(|it| it.kind == kind::ANCHORED && Loss::lineage_of(it) == Some(number)) {
            starts.push((number, restore.seq));
        } else if statement
            .is_some_and(|it| Loss::between(number, before(restore.seq), Some(restore)).affects(&it.selector))
        {
            lines.push((
                "not checked",
                format!("whether the restore at entry {} lost entries (--lineage)", restore.seq),
            ));
        }
    }
    let mut losses = declared.to_vec();
    for (number, size) in starts {
        let after = proven.records.iter().chain(chain).filter(|it| it.seq >= size).min_by_key(|it| it.seq);
        let loss = Loss::between(number, before(size), after);
        if statement.is_none_or(|statement| loss.affects(&statement.selector)) {
            losses.retain(|declared| declared.lineage() != number);
            losses.push(loss);
        }
    }
    for loss in proven.records.iter().chain(chain).filter_map(Loss::recorded) {
        let is_new = losses.iter().all(|known| known.lineage() != loss.lineage());
        if is_new && statement.is_none_or(|statement| loss.affects(&statement.selector)) {
            losses.push(loss);
        }
    }
    lines.extend(losses.iter().map(|loss| ("loss", loss.to_string())));
    Ok((losses, lines))
}

/// Keeps the first entry of a report's chain, and those that record a loss.
pub fn note(chain: &mut Vec<Record>, leaves: &[u8]) {
    for leaf in String::from_utf8_lossy(leaves).split('\n') {
        if chain.is_empty() || leaf.contains(kind::ENTRIES_LOST) {
            let record = Record::parse(leaf.as_bytes()).ok();
            chain.extend(record.filter(|record| chain.is_empty() || record.kind == kind::ENTRIES_LOST));
        }
    }
}

fn read(path: &Path, proven: &Proven) -> io::Result<Lineage> {
    let invalid = |reason: String| io::Error::other(format!("--lineage {}: {reason}", path.display()));
    let bytes = read_capped(path, LINEAGE_BYTES_MAX).map_err(|error| invalid(error.to_string()))?;
    let note = LineageNote::parse(&bytes.unwrap_or_default()).map_err(|error| invalid(error.to_string()))?;
    if note.verify(&proven.root_key).is_err() || note.lineage.origin != proven.checkpoint.origin {
        return Err(invalid("the root key did not sign it for this ledger".to_owned()));
    }
    Ok(note.lineage)
}

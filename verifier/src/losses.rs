//! The losses of an archive: those that lineages declare, and those that only an entry records.

use std::collections::BTreeSet;
use std::path::PathBuf;

use assent_evidence::{Loss, Record, kind};
use assent_ledger::archive::ledger_prefix;
use assent_ledger::entry::EntryView;
use assent_ledger::keys::PublicKey;
use assent_ledger::limits::LINEAGE_BYTES_MAX;
use assent_ledger::lineage::{self, Lineage, LineageNote};

use crate::finding::{Finding, Kind};
use crate::layout::{self, LedgerDir, read_capped};
use crate::system::{self, fs};

/// Follows the verdict of a history with a loss.
pub const SUMMARY: &str = "; a restore lost entries";

/// What follows the verdict. Only the notice of an unauthorized archive is at entry 0, and it proves no loss.
pub fn summary(findings: &[Finding]) -> String {
    let has = |is_loss| findings.iter().any(|it| it.kind == Kind::EntriesLost && (it.seq > 0) == is_loss);
    [has(true).then_some(SUMMARY), has(false).then_some("; a later archive was not read")]
        .into_iter()
        .flatten()
        .collect()
}

/// The lineages that lost anchored entries, newest first. Each needs the root key's signature, or anybody who can write here could hide
/// entries behind an older copy.
pub fn declared(first: &LedgerDir, root_key: &PublicKey) -> Vec<Lineage> {
    let read = |file: fs::DirEntry| {
        let bytes = read_capped(&file.path(), LINEAGE_BYTES_MAX).ok()??;
        let lineage = LineageNote::parse(&bytes).ok().filter(|note| note.verify(root_key).is_ok())?.lineage;
        let is_this = file.file_name() == *lineage.number.to_string() && ledger_prefix(&lineage.origin) == first.prefix;
        (is_this && lineage.lost.is_some()).then_some(lineage)
    };
    let files = fs::read_dir(first.dir.join(lineage::NOTES)).into_iter().flatten().flatten();
    let mut lineages: Vec<_> = files.filter(|file| system::is_file(&file.path())).filter_map(read).collect();
    lineages.sort_by_key(|lineage| std::cmp::Reverse(lineage.number));
    lineages
}

/// A notice for each declared loss, and for each later archive that no lineage authorizes.
pub fn notices(ledger: &LedgerDir) -> Vec<Finding> {
    let mut notices = Vec::new();
    let newest = ledger.losses.first().map_or(0, |lineage| lineage.number);
    let archives = layout::later_archives(&ledger.of_lineage((newest > 0).then_some(0)).dir);
    let number = |dir: &PathBuf| dir.file_name()?.to_str()?.strip_prefix("from-")?.parse().ok();
    let numbers: BTreeSet<u32> =
        archives.iter().filter_map(number).chain(ledger.losses.iter().map(|lineage| lineage.number)).collect();
    for Lineage { number, size, lost, .. } in &ledger.losses {
        let Some(lost) = lost.map(|lost| lost.size) else { continue };
        let before = numbers.range(..*number).next_back().copied().unwrap_or(0);
        let older = ledger.of_lineage(Some(before)).with_shared().and_then(|older| layout::list_spans(&older));
        let spans = older.unwrap_or_default().0.into_iter().map(|folder| folder.span);
        let reached = spans.fold(*size, |end, span| if span.start.0 <= end.0 { end.max(span.end) } else { end });
        let absent = if reached < lost { "; this copy lacks spans with those entries" } else { "" };
        let detail = format!(
            "lineage {number} continues from here without the entries that were anchored up to size {lost}: a restore left them out, and \
             the root key authorized this{absent}"
        );
        notices.push(Finding::new(Kind::EntriesLost, size.0, detail));
    }
    notices.extend(numbers.last().filter(|number| **number > newest).map(|number| {
        let detail = format!(
            "from-{number} was not read, because lineage/{number} is missing or invalid; request that file, since a restore may have \
             abandoned the end of this history"
        );
        Finding::new(Kind::EntriesLost, 0, detail)
    }));
    notices
}

/// The lineage whose loss an entry shows, and its notice. Before kernel version 13 only the anchor entries of its new archive show it.
pub fn recorded(view: &EntryView<'_>, leaf: &[u8]) -> Option<(u32, Finding)> {
    let record = matches!(view.kind, kind::ENTRIES_LOST | kind::ANCHORED).then(|| Record::parse(leaf).ok())??;
    let number = Loss::recorded(&record).map(|loss| loss.lineage()).or_else(|| Loss::lineage_of(&record))?;
    let detail = format!("this entry belongs to lineage {number}, and shows that its restore lost entries");
    Some((number, Finding::new(Kind::EntriesLost, record.seq, detail)))
}

/// Tells the holder of a receipt that failed if its position was lost.
pub fn explain(losses: &[Lineage], seq: u64, mut finding: Finding) -> Finding {
    let covers = |lineage: &&Lineage| lineage.lost.is_some_and(|lost| (lineage.size.0..lost.size.0).contains(&seq));
    let numbers: Vec<_> = losses.iter().rev().filter(covers).map(|lineage| lineage.number.to_string()).collect();
    if !numbers.is_empty() && finding.kind != Kind::ReceiptForeign {
        finding.detail = format!(
            "{}; its position is inside a signed loss of lineage {}: keep the receipt, and compare it with the older archive",
            finding.detail,
            numbers.join(" or ")
        );
    }
    finding
}

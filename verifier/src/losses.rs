//! The losses of an archive: those that lineages declare, and those that only an entry records.

use std::fs;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::json::Value;
use assent_ledger::keys::PublicKey;
use assent_ledger::limits::LINEAGE_BYTES_MAX;
use assent_ledger::lineage::{self, Lineage, LineageNote};

use crate::finding::{Finding, Kind};
use crate::layout::{self, LedgerDir, read_capped};

/// Follows the verdict of a history with a loss.
pub const SUMMARY: &str = "; a restore lost entries";

/// What follows the verdict. Only the notice of an unauthorized archive is at entry 0, and it proves no loss.
pub fn summary(findings: &[Finding]) -> &'static str {
    match findings.iter().filter(|it| it.kind == Kind::EntriesLost).map(|it| it.seq).max() {
        None => "",
        Some(0) => "; a later archive was not read",
        Some(_) => SUMMARY,
    }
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
    let mut lineages: Vec<_> = files.filter(|file| file.path().is_file()).filter_map(read).collect();
    lineages.sort_by_key(|lineage| std::cmp::Reverse(lineage.number));
    lineages
}

/// A notice for each declared loss, and for each later archive that no lineage authorizes.
pub fn notices(ledger: &LedgerDir) -> Vec<Finding> {
    let mut notices = Vec::new();
    let before = ledger.losses.iter().skip(1).map(|lineage| lineage.number).chain([0]);
    for (Lineage { number, size, lost, .. }, before) in ledger.losses.iter().zip(before) {
        let Some(lost) = lost.map(|lost| lost.size) else { continue };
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
    let newest = ledger.losses.first().map_or(0, |lineage| lineage.number);
    let archives = layout::later_archives(&ledger.of_lineage((newest > 0).then_some(0)).dir);
    let numbers = archives.iter().filter_map(|dir| dir.file_name()?.to_str()?.strip_prefix("from-")?.parse().ok());
    notices.extend(numbers.filter(|number: &u32| *number > newest).max().map(|number| {
        let detail = format!(
            "from-{number} was not read, because lineage/{number} is missing or invalid; a restore may have abandoned the end of this history"
        );
        Finding::new(Kind::EntriesLost, 0, detail)
    }));
    notices
}

/// The notice for the body of an `assent.ledger.entries-lost` entry, unless a lineage declares that loss.
pub fn recorded(ledger: &LedgerDir, body: &Value) -> Option<Finding> {
    let (number, from) = (body.get("lineage")?.as_int()?, body.get("from")?.as_decimal()?);
    let detail = format!("lineage {number} continues from here, and the ledger records that its restore lost entries");
    let is_declared = ledger.losses.iter().any(|lineage| u64::from(lineage.number) == number);
    (!is_declared).then(|| Finding::new(Kind::EntriesLost, from, detail))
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

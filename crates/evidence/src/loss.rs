//! Restores that lost anchored entries, and the periods that they affect.
//!
//! A restored ledger reuses the lost positions, so a tenant's chain shows no gap. A loss only weakens what a page claims, so it needs no proof.

use core::fmt;

use assent_ledger::ids::Time;
use assent_ledger::lineage::archive_folder;

use crate::Files;
use crate::error::EvidenceError;
use crate::record::{Record, kind};
use crate::scope::Selector;
use crate::statement::PageFormat;

/// A restore that lost anchored entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Loss {
    lineage: u32,
    /// No lost entry is older.
    since: Option<Time>,
    /// No lost entry is newer.
    until: Option<Time>,
}

impl Loss {
    /// The file in which a directory's maker declares losses.
    pub const FILE: &'static str = "losses";
    /// The completeness of a period with a loss, for a terminal.
    pub const SUMMARY: &'static str = "NOT COMPLETE: a restore lost entries that may belong to the period";

    /// The loss of a lineage that began between two entries. An unknown entry leaves that end open.
    pub fn between(lineage: u32, before: Option<&Record>, after: Option<&Record>) -> Loss {
        Loss { lineage, since: before.map(|record| record.time), until: after.map(|record| record.time) }
    }

    /// The loss that an entry records, from kernel version 13 on.
    pub fn recorded(record: &Record) -> Option<Loss> {
        let lineage = u32::try_from(record.number("lineage")).ok().filter(|_| record.kind == kind::ENTRIES_LOST)?;
        Some(Loss { lineage, since: Time::parse(record.text("since").as_bytes()), until: Some(record.time) })
    }

    /// The number of the lineage that began with this loss.
    pub const fn lineage(&self) -> u32 {
        self.lineage
    }

    /// The lineage that a restore entry begins, or whose archive an anchor entry names. Only a lineage with a loss starts an archive.
    pub fn lineage_of(record: &Record) -> Option<u32> {
        if record.kind == kind::RESTORED {
            return u32::try_from(record.number("lineage")).ok();
        }
        archive_lineage(record.text("sink_uri"))
    }

    /// Whether a lost entry can belong to the selector's period.
    pub fn affects(&self, selector: &Selector) -> bool {
        let is_later = self.since.zip(selector.until).is_some_and(|(lost, end)| lost >= end);
        let is_earlier = self.until.zip(selector.since).is_some_and(|(lost, start)| lost < start);
        !is_later && !is_earlier
    }

    /// Adds the file that declares these losses, if there are any.
    pub fn declare(losses: &[Loss], files: &mut Files) {
        if !losses.is_empty() {
            files.insert(Loss::FILE.to_owned(), to_file(losses));
        }
    }

    /// Removes and parses that file. In a format without it, the file stays for [`crate::Proven`] to reject.
    pub fn take_declared(format: PageFormat, files: &mut Files) -> Result<Vec<Loss>, EvidenceError> {
        if !matches!(format, PageFormat::EvidenceV4 | PageFormat::ReportV2) {
            return Ok(Vec::new());
        }
        let Some(bytes) = files.remove(Loss::FILE) else { return Ok(Vec::new()) };
        let losses: Vec<Loss> = String::from_utf8_lossy(&bytes).lines().filter_map(parse_line).collect();
        if losses.is_empty() || to_file(&losses) != bytes {
            return Err(EvidenceError::file(Loss::FILE, "expected lines of <lineage> <since> <until>"));
        }
        Ok(losses)
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = self.since.map(|time| format!(" from {time}")).unwrap_or_default();
        let until = self.until.map(|time| format!(" until {time}")).unwrap_or_default();
        write!(f, "the restore that began lineage {} lost entries that were recorded{since}{until}", self.lineage)
    }
}

fn archive_lineage(uri: &str) -> Option<u32> {
    let number: u32 = uri.rsplit_once('-')?.1.parse().ok()?;
    (uri.rsplit_once('/')?.1 == archive_folder(number)).then_some(number)
}

fn to_file(losses: &[Loss]) -> Vec<u8> {
    let text = |time: Option<Time>| time.map_or("-".to_owned(), |time| time.to_string());
    let line = |loss: &Loss| format!("{} {} {}\n", loss.lineage, text(loss.since), text(loss.until)).into_bytes();
    losses.iter().flat_map(line).collect()
}

fn parse_line(line: &str) -> Option<Loss> {
    let (lineage, times) = line.split_once(' ')?;
    let (since, until) = times.split_once(' ')?;
    Some(Loss {
        lineage: lineage.parse().ok()?,
        since: Time::parse(since.as_bytes()),
        until: Time::parse(until.as_bytes()),
    })
}

/// The box that replaces a page's statement of completeness, if there is a loss.
pub(crate) fn html(losses: &[Loss]) -> Option<String> {
    let named: Vec<String> = losses.iter().map(Loss::to_string).collect();
    (!named.is_empty()).then(|| {
        format!(
            "<p class=\"box bad\"><strong>Not complete: a restore of the ledger lost entries.</strong> The preparer states that {}. \
             This page cannot show whether any of them belong here. Ask the ledger&#39;s operator for the older archive.</p>\n",
            named.join(", and that ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scope::Subject;

    const LOSS: Loss = Loss { lineage: 2, since: Some(Time(10)), until: Some(Time(20)) };

    #[test]
    fn a_loss_affects_the_periods_that_overlap_it() {
        for (since, until, expected) in [(0, 10, false), (0, 11, true), (12, 13, true), (20, 30, true), (21, 30, false)]
        {
            let (since, until) = (Some(Time(since)), Some(Time(until)));
            let selector = Selector { tenant: "acme".to_owned(), subject: Subject::Period, since, until };
            assert_eq!(LOSS.affects(&selector), expected, "{selector:?}");
            assert!(Loss::between(1, None, None).affects(&selector));
        }
    }

    #[test]
    fn only_a_lineages_archive_shows_a_loss() {
        assert_eq!(archive_lineage("s3://bucket/ledger/from-12"), Some(12));
        assert_eq!(archive_lineage("s3://from-1/ledger-1"), None);
    }

    #[test]
    fn only_current_formats_declare_losses() {
        let (losses, mut files) = ([LOSS, Loss { since: None, ..LOSS }], Files::new());
        Loss::declare(&losses, &mut files);
        assert!(Loss::take_declared(PageFormat::ReportV1, &mut files).unwrap().is_empty());
        assert_eq!(Loss::take_declared(PageFormat::ReportV2, &mut files).unwrap(), losses);
        files.insert(Loss::FILE.to_owned(), b"1 yesterday -\n".to_vec());
        assert!(Loss::take_declared(PageFormat::EvidenceV4, &mut files).is_err());
    }
}

//! Packs that may be missing because their signed retention class has ended.
//!
//! The log key alone signs a span's classes. A quorum vouches for them through the next span, which records the manifest's digest.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_ledger::archive::{Layout, SpanFolder, SpanMap, SpanObject};
use assent_ledger::base::BaseMarked;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use crate::content::Content;
use crate::finding::{Finding, Kind};
use crate::layout::{LedgerDir, SpanDir, open_span};
use crate::stream::Bundle;
use crate::walk::{Walker, concerns};

const DAY_MICROS: u64 = 86_400 * 1_000_000;
/// The end of a retention that never ends.
pub(crate) const NEVER: Time = Time(u64::MAX);

/// The entries that were not read because their retention has ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Expired {
    /// The positions that verification skipped to resume at a base, in ascending order.
    pub gaps: Vec<Range<u64>>,
    /// By opaque tenant id, the end of the last verified span that lacks the tenant's pack.
    pub tenants: BTreeMap<Hash, u64>,
    /// The number of entries in the missing packs of verified spans.
    pub entries: u64,
}

/// The last two system entries of a span, read ahead of its verification.
pub(crate) struct SpanTail {
    pub sealed: Time,
    pub marker: Option<BaseMarked>,
}

impl SpanTail {
    pub fn read(span: &SpanDir, system: &Hash) -> Option<SpanTail> {
        let object = Some(SpanObject::TenantBundle(*system)).filter(|object| span.has(object))?;
        let (mut bundle, mut marker) = (Bundle::open(&span.place(&object), Vec::new()).ok()?, None);
        loop {
            let view = EntryView::parse(bundle.next_leaf().ok()??).ok()?;
            match span.end().checked_sub(view.seq.0)? {
                1 => return Some(SpanTail { sealed: view.time, marker }),
                2 if view.kind == BaseMarked::KIND => marker = BaseMarked::from_value(&view.body_value().ok()?).ok(),
                _ => {}
            }
        }
    }
}

/// The two clocks by which a retention must have ended. The operator controls the first, and a stale copy ages by the second.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Horizon {
    last_seal: Time,
    now: Time,
}

impl Horizon {
    /// Reads the last seal's time ahead. If that time is forged, the last span fails when its turn comes.
    pub fn read(ledger: &LedgerDir, folders: &[SpanFolder], system: &Hash) -> Horizon {
        let last = folders.iter().rev().find_map(|folder| SpanTail::read(&open_span(ledger, *folder).ok()?, system));
        Horizon { last_seal: last.map(|tail| tail.sealed).unwrap_or_default(), now: crate::system::now() }
    }

    pub fn has_passed(self, until: Time) -> bool {
        until <= self.last_seal.min(self.now)
    }

    /// Completes "must be retained" for a time that has not passed.
    pub fn describe(self, until: Time) -> String {
        match until {
            NEVER => "permanently".to_owned(),
            _ if until > self.now => format!("until {until}"),
            _ => format!("until {until}, and the archive's last seal is of {}", self.last_seal),
        }
    }
}

/// The end of a class that counts from a seal.
pub(crate) fn class_end(sealed: Time, days: u32) -> Time {
    let end = Time(sealed.0.saturating_add(u64::from(days).saturating_mul(DAY_MICROS)));
    if days == 0 || end > Time::MAX { NEVER } else { end }
}

/// The missing packs of one class.
struct MissingPacks {
    positions: Range<u64>,
    count: u64,
    ended: Time,
}

/// A span with missing packs whose manifest no later entry has confirmed yet.
#[derive(Clone)]
pub(crate) struct UnconfirmedSpan {
    pub start: u64,
    pub shown: String,
    /// When those packs would expire under their tenants' previous classes.
    pub until: Time,
}

assent_evidence::stored! { UnconfirmedSpan { start, shown, until } }

/// The retention of the spans that were verified so far.
#[derive(Default)]
pub(crate) struct Retention {
    pub horizon: Horizon,
    /// By the span's end.
    pub unconfirmed: BTreeMap<u64, UnconfirmedSpan>,
    /// Each tenant's class in its last span.
    pub classes: BTreeMap<Hash, u32>,
    /// The start and expiry of each span whose tenants' entries outlive those of all later spans.
    pub outliving: Vec<(Seq, Time)>,
    missing: BTreeMap<u32, MissingPacks>,
}

impl Retention {
    /// A marker must not let any verified entry expire before its class ends.
    pub fn check_marker(&self, span: &SpanDir, marker: &BaseMarked) -> Option<Finding> {
        self.outliving.iter().find_map(|(start, until)| {
            let stated = marker.retained_until(*start).filter(|stated| stated < until)?;
            let detail = format!("the marker lets the span at entry {start} expire at {stated}, before its class ends");
            Some(Finding::new(Kind::SealMismatch, span.end().saturating_sub(2), detail).at(span.shown.clone()))
        })
    }

    /// One notice for each class with missing packs.
    pub fn notices(&self) -> impl Iterator<Item = Finding> {
        self.missing.iter().map(|(days, MissingPacks { positions, count, ended })| {
            let detail = format!("pack-{days} is missing from {count} spans; the last of them expired at {ended}");
            Finding::new(Kind::PackExpired, positions.start, detail).until(positions.end)
        })
    }
}

impl Walker<'_> {
    /// The missing packs that this view needs, each with the end of its class if that can be known.
    fn missing_packs(&self, span: &SpanDir) -> BTreeMap<u32, Time> {
        let lines = span.packs.map().map(SpanMap::tenants).unwrap_or_default();
        let classes = lines.iter().filter(|line| concerns(self, &line.id)).filter_map(|line| Some(line.parts?.days));
        let mut missing = classes.filter(|days| !span.has(&SpanObject::Pack(*days))).peekable();
        let sealed = missing.peek().and_then(|_| SpanTail::read(span, &self.system)).map(|tail| tail.sealed);
        missing.filter_map(|days| Some((days, if days == 0 { NEVER } else { class_end(sealed?, days) }))).collect()
    }

    /// Marks the missing packs that have expired, so that no check asks for them.
    pub(crate) fn excuse_packs(&self, span: &mut SpanDir) {
        let ended = self.missing_packs(span).into_iter().filter(|(_, until)| self.retention.horizon.has_passed(*until));
        span.packs.expired = ended.map(|(days, _)| days).collect();
    }

    /// Adds the date to the findings about packs that are missing early.
    pub(crate) fn date_findings(&self, span: &SpanDir, findings: &mut [Finding]) {
        for (days, until) in self.missing_packs(span) {
            let path = Some(span.shown(&SpanObject::Pack(days)));
            for finding in findings.iter_mut().filter(|finding| finding.path == path) {
                let until = self.retention.horizon.describe(until);
                finding.detail = format!("{}; pack-{days} must be retained {until}", finding.detail);
            }
        }
    }

    /// Records the classes and the missing packs of a verified span.
    pub(crate) fn record_retention(&mut self, span: &SpanDir, content: &Content) {
        let (retention, sealed) = (&mut self.retention, content.last_time);
        let mut longest = if span.layout == Layout::Packed { Time(0) } else { NEVER };
        for line in span.packs.map().map(SpanMap::tenants).unwrap_or_default() {
            let Some(days) = line.parts.map(|parts| parts.days).filter(|_| line.id != self.system) else { continue };
            longest = longest.max(class_end(sealed, days));
            let before = retention.classes.insert(line.id, days).unwrap_or(days);
            let Some(entries) = content.expired.get(&line.id) else { continue };
            self.coverage.expired.tenants.insert(line.id, span.end());
            self.coverage.expired.entries = self.coverage.expired.entries.saturating_add(*entries);
            self.audits.interrupt(line.id);
            let new = || UnconfirmedSpan { start: span.start(), shown: span.shown.clone(), until: Time(0) };
            let unconfirmed = retention.unconfirmed.entry(span.end()).or_insert_with(new);
            unconfirmed.until = unconfirmed.until.max(class_end(sealed, before));
        }
        while retention.outliving.pop_if(|(_, until)| *until <= longest).is_some() {}
        retention.outliving.push((span.name.start, longest));
        for days in &span.packs.expired {
            let first = MissingPacks { positions: span.start()..span.end(), count: 0, ended: sealed };
            let packs = retention.missing.entry(*days).or_insert(first);
            (packs.positions.end, packs.count, packs.ended) = (span.end(), packs.count + 1, class_end(sealed, *days));
        }
    }

    /// Judges the missing packs for which only the log key vouches. It must not have shortened a tenant's class.
    pub(crate) fn unconfirmed_classes(&mut self) -> Vec<Finding> {
        let (horizon, mut findings) = (self.retention.horizon, Vec::new());
        for UnconfirmedSpan { start, shown, until } in self.retention.unconfirmed.values() {
            if horizon.has_passed(*until) {
                let note = format!("the classes of the missing packs of {shown}: only the log key vouches for them");
                self.coverage.not_checked.push(note);
                continue;
            }
            let detail = format!(
                "no remaining entry confirms the shortened class of a missing pack; under its previous class it must be retained {}",
                horizon.describe(*until)
            );
            findings.push(Finding::new(Kind::ObjectMissing, *start, detail).at(shown.clone()));
        }
        findings
    }
}

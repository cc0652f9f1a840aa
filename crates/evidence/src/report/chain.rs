//! Checks that a report's entries are an unbroken part of the tenant's hash chain.
//!
//! Each entry contains the hash of the tenant's previous entry, so one inclusion proof for the last entry proves them all.

use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::Time;

use crate::error::EvidenceError;
use crate::scope::{Completeness, Selector};

/// An entry's place in time relative to the period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Before,
    Within,
    After,
}

impl Phase {
    pub fn of(selector: &Selector, time: Time) -> Phase {
        match (selector.since, selector.until) {
            (Some(since), _) if time < since => Phase::Before,
            (_, Some(until)) if time >= until => Phase::After,
            _ => Phase::Within,
        }
    }
}

/// One entry of the chain.
#[derive(Debug, Clone, Copy)]
pub struct Link {
    pub seq: u64,
    pub tseq: u64,
    pub time: Time,
    pub hash: Hash,
    pub phase: Phase,
}

/// The ends of the entries that were read.
#[derive(Debug, Clone, Default)]
pub struct Chain {
    pub first: Option<Link>,
    pub last: Option<Link>,
    /// The first and the last entry within the period.
    pub within: Option<(Link, Link)>,
}

impl Chain {
    /// Checks the next entry.
    pub fn append<'a>(
        &mut self,
        selector: &Selector,
        path: &str,
        leaf: &'a [u8],
    ) -> Result<(EntryView<'a>, Phase), EvidenceError> {
        let entry = EntryView::parse(leaf).map_err(|error| EvidenceError::file(path, error))?;
        let (seq, phase) = (entry.seq.0, Phase::of(selector, entry.time));
        let link = Link { seq, tseq: entry.tseq.0, time: entry.time, hash: leaf_hash(leaf), phase };
        if entry.tenant != selector.tenant {
            return Err(EvidenceError::OutOfScope { seq, scope: "tenant" });
        }
        match self.last {
            None if link.tseq > 0 && phase != Phase::Before => return Err(EvidenceError::Gap { seq }),
            None => self.first = Some(link),
            Some(last) if last.phase == Phase::After => return Err(EvidenceError::OutOfScope { seq, scope: "period" }),
            Some(last) if link.tseq > last.tseq.saturating_add(1) => return Err(EvidenceError::Gap { seq }),
            Some(last) if entry.tprev != last.hash => {
                let reason = format!("entry {seq} does not follow entry {}; one of them was altered", last.seq);
                return Err(EvidenceError::file(path, reason));
            }
            Some(_) => {}
        }
        if phase == Phase::Within {
            self.within = Some((self.within.map_or(link, |(first, _)| first), link));
        }
        self.last = Some(link);
        Ok((entry, phase))
    }

    /// A tenant's times never decrease, so an entry after the period leaves no room for another in it.
    pub fn completeness(&self) -> Completeness {
        match self.last {
            Some(Link { phase: Phase::After, .. }) => Completeness::Complete,
            Some(Link { phase: Phase::Within, seq, time, .. }) => Completeness::Through { seq, time },
            _ => Completeness::Unproven,
        }
    }

    /// Whether the tenant's first entry is after the period.
    pub fn predates_tenant(&self) -> bool {
        self.first.is_some_and(|first| first.tseq == 0 && first.phase == Phase::After)
    }

    /// Number of entries within the period.
    pub fn entries(&self) -> u64 {
        self.within.map_or(0, |(first, last)| last.tseq.saturating_sub(first.tseq).saturating_add(1))
    }
}

//! Gaps in the numbering of a visible tenant's entries. Only expiry may cause one.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{TenantId, Time};
use assent_sdk::TenantReader;

use crate::terminal::output::CliError;

const DAY_MICROS: u64 = 86_400_000_000;

struct Gap {
    /// The positions among which entries are missing.
    positions: Range<u64>,
    /// The time of the entry before them.
    after: Time,
    has_own_class: bool,
}

#[derive(Default)]
struct Chain {
    next_tseq: u64,
    next_seq: u64,
    time: Time,
    has_own_class: bool,
    /// The shortest retention class so far. The system's is the ledger's default.
    shortest_days: Option<u64>,
    /// The gaps for which no end of retention was recorded so far.
    gaps: Vec<Gap>,
}

/// The gaps of all visible chains.
#[derive(Default)]
pub struct Gaps {
    chains: BTreeMap<String, Chain>,
    /// The export's first position.
    start: u64,
    /// Whether any entry is missing.
    pub exist: bool,
}

impl Gaps {
    /// For an export that begins at `start`, with the retention classes that were set before it.
    pub async fn starting_at(ledger: &TenantReader, start: u64) -> Result<Gaps, CliError> {
        let mut gaps = Gaps { start, ..Gaps::default() };
        if start > 0 {
            let mut entries = ledger.of_kind(kind::RETENTION_SET).entries().await?;
            while let Some(record) = entries.next().await?.filter(|record| record.seq < start) {
                gaps.add(&EntryView::parse(&record.leaf).map_err(|e| CliError::Failed(e.to_string()))?);
            }
        }
        Ok(gaps)
    }

    /// Takes the next visible entry.
    pub fn add(&mut self, entry: &EntryView<'_>) {
        let chain = self.chains.entry(entry.tenant.to_owned()).or_default();
        // A replay checks a chain's first line after a later start against the base.
        if chain.next_tseq != entry.tseq.0 && (self.start == 0 || chain.next_seq > self.start) {
            self.exist = true;
            // A chain's first entry never expires from a node.
            let after = if chain.next_tseq == 0 { Time(u64::MAX) } else { chain.time };
            chain.gaps.push(Gap { positions: chain.next_seq..entry.seq.0, after, has_own_class: chain.has_own_class });
        }
        (chain.next_tseq, chain.next_seq, chain.time) =
            (entry.tseq.0.saturating_add(1), entry.seq.0.saturating_add(1), entry.time);
        if entry.kind == kind::RETENTION_SET {
            let days = number(entry, "days").filter(|days| *days > 0);
            chain.has_own_class = days.is_some();
            chain.shortest_days = chain.shortest_days.into_iter().chain(days).min();
        } else if entry.kind == kind::RETENTION_ENDED
            && let Some((from, through)) = number(entry, "from").zip(number(entry, "through"))
        {
            chain.gaps.retain(|gap| gap.positions.end <= from || through < gap.positions.start);
        }
    }

    /// The tenant and the end of a gap that is neither in an ended range nor old enough for the archive to have deleted its entries.
    pub fn unexplained(&self) -> Option<(&str, u64)> {
        let system = self.chains.get(TenantId::system().as_str());
        let (default, now) = system.map(|system| (system.shortest_days, system.time)).unwrap_or_default();
        let now = now.max(assent_time::now());
        self.chains.iter().find_map(|(tenant, chain)| {
            let is_old = |gap: &Gap| {
                let mut classes = chain.shortest_days.into_iter().chain(default.filter(|_| !gap.has_own_class));
                classes.any(|days| gap.after.0.saturating_add(days.saturating_mul(DAY_MICROS)) <= now.0)
            };
            chain.gaps.iter().find(|gap| !is_old(gap)).map(|gap| (tenant.as_str(), gap.positions.end))
        })
    }
}

fn number(entry: &EntryView<'_>, field: &str) -> Option<u64> {
    let body = entry.body_value().ok()?;
    body.get(field).and_then(|value| value.as_int().or_else(|| value.as_decimal()))
}

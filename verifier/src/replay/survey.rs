//! The first pass over a record: its bases, the gaps that expiry left in its chains, and where the selected period begins.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_kernel::event::EventBody;
use assent_kernel::replay::Recorded;
use assent_ledger::ids::{Seq, TenantId};

use super::Task;

/// The entries that the record has of one chain.
#[derive(Default)]
pub struct Chain {
    /// The position of the chain's very first entry, if the record has it.
    pub created: Option<Seq>,
    /// The position in the chain from which no entry is missing.
    pub contiguous_from: u64,
    /// The position of the last entry before that gap.
    pub gap_after: Seq,
    /// The position of the last entry.
    pub last: Seq,
    /// Ranges from a payload's entry to its erasure. The state at a seal within one may hold the payload.
    pub erasures: Vec<Range<Seq>>,
    /// Whether the task selects any of its entries.
    pub is_selected: bool,
    next: u64,
}

/// A base in the record.
pub struct Base {
    /// Its seal.
    pub seal: Recorded,
    /// The number of selected decisions before it.
    pub decisions_before: u64,
}

/// The result of the first pass.
#[derive(Default)]
pub struct Survey {
    /// By tenant.
    pub chains: BTreeMap<TenantId, Chain>,
    /// Oldest first.
    pub bases: Vec<Base>,
    /// The first entry that the task selects.
    pub period_start: Option<Seq>,
    decisions: u64,
    follows_marker: bool,
}

impl Survey {
    /// Takes the next entry.
    pub fn add(&mut self, task: &Task, recorded: Recorded) {
        let (entry, selection) = (&recorded.entry, &task.selection);
        let chain = self.chains.entry(entry.tenant.clone()).or_default();
        if entry.tseq.0 == 0 {
            chain.created = Some(entry.seq);
        } else if entry.tseq.0 != chain.next {
            (chain.contiguous_from, chain.gap_after) = (entry.tseq.0, chain.last);
        }
        (chain.next, chain.last) = (entry.tseq.0.saturating_add(1), entry.seq);
        if selection.from.is_none_or(|from| entry.time >= from)
            && (selection.run.is_none() || selection.run == entry.run_id)
        {
            self.period_start.get_or_insert(entry.seq);
            chain.is_selected = true;
        }
        let is_marker = matches!(recorded.body, Some(EventBody::BaseMarked(_)));
        match &recorded.body {
            Some(EventBody::Decision(decision)) => self.decisions += u64::from(selection.takes(&recorded, decision)),
            Some(EventBody::PayloadErased(erased)) => chain.erasures.push(erased.entry..entry.seq),
            Some(EventBody::SpanSealed(_)) if self.follows_marker => {
                self.bases.push(Base { seal: recorded, decisions_before: self.decisions });
            }
            _ => {}
        }
        self.follows_marker = is_marker;
    }
}

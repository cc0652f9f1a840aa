//! The second decision about an external store: which of the items that a query has found may be used.

use super::checks::Checks;
use super::{MemoryAccess, MemoryEntry, PayloadIntent, ReasonCode, Sensitivity, StateRead, from};
use crate::codec::{Form, Writer};
use crate::command::{Items, MemoryRelease, RetrievedItem};
use crate::decide::acting::few;
use crate::event::ITEMS_ROLE;
use crate::taint::TaintLabel;

/// The items as a payload: their ids may say something about what was found.
pub(super) fn payload(asked: &MemoryRelease) -> PayloadIntent {
    let mut w = Writer::versioned(1);
    Items::write(&asked.items, &mut w);
    super::payload(ITEMS_ROLE, "application/vnd.assent.memory-items", &w.finish())
}

/// Releases what is neither quarantined, expired nor classified too high. With nothing to use, it is a deny.
pub(super) fn release<S: StateRead>(
    checks: &mut Checks<'_, '_, S>,
    asked: &MemoryRelease,
    body: &mut MemoryAccess,
) -> Result<(), ReasonCode> {
    checks.actor.admits(true)?;
    checks.reader()?;
    let clearance = checks.query(&asked.query)?;
    let mut labels: Vec<TaintLabel> = Vec::new();
    let mut highest = Sensitivity::None;
    for (place, item) in (0u32..).zip(&asked.items) {
        match usable(checks, item, clearance) {
            Ok(written) => {
                body.released.push(place);
                highest = highest.max(classification(item, written.as_ref()));
                if let Some(MemoryEntry { taint, event_id, .. }) = written {
                    labels.extend(taint.into_iter().map(|label| from(label, &event_id)));
                }
                labels.extend(item.labels.iter().cloned().map(|label| from(label, &checks.id)));
            }
            Err(code) => body.withheld.push((place, code)),
        }
    }
    body.classification = Some(highest);
    if let (true, Some(code)) = (body.released.is_empty(), body.withheld.iter().map(|(_, code)| *code).min()) {
        return Err(code);
    }
    if !body.released.is_empty() {
        labels.extend(checks.labels_of_space(&checks.id));
    }
    body.taint = few(labels.into_iter().chain(checks.actor.inbox.iter().cloned()));
    Ok(())
}

/// Checks one item, and returns the record of its write if there is one.
fn usable<S: StateRead>(
    checks: &mut Checks<'_, '_, S>,
    item: &RetrievedItem,
    clearance: Sensitivity,
) -> Result<Option<MemoryEntry>, ReasonCode> {
    checks.not_quarantined(&item.id)?;
    let written = if checks.honours_writes() { written(checks, &item.id)? } else { None };
    if classification(item, written.as_ref()) > clearance {
        checks.object(ReasonCode::MemoryClassification)?;
    }
    Ok(written)
}

/// The record of an item's write; `None` for an item that was never written through the ledger.
///
/// The external store may return a value that was kept aside even if an earlier value of the same id is in order. Such an id is therefore withheld,
/// although a read would return the earlier value.
fn written<S: StateRead>(checks: &Checks<'_, '_, S>, id: &str) -> Result<Option<MemoryEntry>, ReasonCode> {
    let entry = checks.entry(id);
    match checks.aside_entry(id) {
        Some(aside) if aside.expires > checks.ctx.now => Err(ReasonCode::MemoryQuarantined),
        Some(aside) if aside.external && entry.as_ref().is_none_or(|entry| entry.seq < aside.seq) => {
            Err(ReasonCode::MemoryExpired)
        }
        _ => entry.map(|_| checks.live_entry(id)).transpose(),
    }
}

/// The caller can raise the recorded classification, but not lower it.
fn classification(item: &RetrievedItem, written: Option<&MemoryEntry>) -> Sensitivity {
    written.map_or(item.classification, |entry| entry.classification.max(item.classification))
}

//! Fetches the entries of an evidence directory: the selected ones, and those that bound or explain them.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::CallTracker;
use assent_evidence::{DecisionLinks, FILES_MAX, Record, Selector, Subject, VoterNames, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_sdk::TenantReader;

use super::limits::{PERIOD_ENTRIES_MAX, RESERVED_FILES};
use crate::entries::{collect, list, parse};
use crate::error::ExportError;

/// The entries of a directory.
pub struct Selection {
    /// The entries that match the selector, in ledger order.
    pub selected: Vec<Record>,
    /// The other entries that the page shows with their payloads, by position.
    pub related: BTreeMap<u64, Record>,
    /// The tenant's entries just before and just after the period. Their payloads are not disclosed.
    pub bounds: Vec<Record>,
    /// Whether entries of the selected run have expired.
    pub has_expired: bool,
    /// The number of erasures whose proofs do not fit in the directory.
    pub omitted_erasures: usize,
}

/// Whether a call among a run's entries was requested in another run, or may have started in one. Looking for it costs the whole period.
fn continues_elsewhere(run: &[Record]) -> bool {
    let mut tracker = CallTracker::default();
    let changed = run.iter().filter_map(|record| tracker.apply(&EntryView::parse(&record.leaf).ok()?).ok());
    let calls: BTreeMap<_, _> = changed.flatten().map(|call| (call.id, call)).collect();
    calls.values().any(|call| call.is_partial || (call.granted_approval().is_some() && !call.has_started()))
}

/// Resolves `--decision`: a number is an entry's position, and anything else is an event id.
pub async fn decision_id(entries: &TenantReader, given: &str) -> Result<String, ExportError> {
    let Ok(seq) = given.parse::<u64>() else { return Ok(given.to_owned()) };
    match parse(entries.starting_at(seq).first().await?)? {
        Some(record) if record.seq == seq && record.kind == kind::DECISION => Ok(record.event_id),
        _ => Err(ExportError::Failed(format!("entry {seq} is not a decision of tenant {}", entries.filter.tenant))),
    }
}

pub async fn select(entries: &TenantReader, selector: &Selector, with_policy: bool) -> Result<Selection, ExportError> {
    let is_period = selector.subject == Subject::Period;
    // Fetched first: once an entry after the period exists, no entry can be added to the period.
    let after = match selector.until.filter(|_| is_period) {
        Some(until) => parse(entries.during(Some(until), None).first().await?)?,
        None => None,
    };
    let (selected, has_expired) = selected(entries, selector).await?;
    let Some(first) = selected.first().or(after.as_ref()) else {
        return Err(ExportError::Failed(format!(
            "no entry of tenant {} matches; expired entries are not listed",
            entries.filter.tenant
        )));
    };
    let before = if is_period && first.tseq > 0 { predecessor(entries, first).await? } else { None };
    let mut erasures = erasures(entries, &selected).await?;
    if is_period && after.is_none() {
        // An erasure that arrived after the listing would look like a gap in the period.
        erasures.retain(|erasure| selected.last().is_some_and(|last| erasure.seq <= last.seq));
    }
    let policies = policies(entries, &selected, with_policy).await?;
    let keys = key_history(entries, &selected).await?;
    let names = names(entries, &selected).await?;
    let proofs = policies.len() + keys.len() + names.len() + if is_period { 0 } else { selected.len() };
    let capacity = FILES_MAX.saturating_sub(RESERVED_FILES + proofs);
    let omitted_erasures = erasures.len().saturating_sub(capacity);
    let related = erasures.into_iter().take(capacity).chain(policies).chain(keys).chain(names);
    let related = related.filter(|record| !contains(&selected, record)).map(|record| (record.seq, record)).collect();
    Ok(Selection {
        selected,
        related,
        bounds: before.into_iter().chain(after).collect(),
        has_expired,
        omitted_erasures,
    })
}

fn contains(selected: &[Record], record: &Record) -> bool {
    selected.binary_search_by_key(&record.seq, |known| known.seq).is_ok()
}

/// The selected entries, and whether a run has others that have expired.
async fn selected(entries: &TenantReader, selector: &Selector) -> Result<(Vec<Record>, bool), ExportError> {
    let period = entries.during(selector.since, selector.until);
    match &selector.subject {
        Subject::Period => Ok((collect(&mut period.entries().await?, PERIOD_ENTRIES_MAX, |_| true).await?, false)),
        Subject::Run(id) => {
            let mut run = period.in_run(id).entries().await?;
            let mut selected = collect(&mut run, FILES_MAX, |_| true).await?;
            if continues_elsewhere(&selected) {
                selected = linked(&period, DecisionLinks::of_approvals(&selected), Some(id)).await?;
            }
            Ok((selected, run.first_expired().is_some()))
        }
        Subject::Decision(id) => {
            let linked = linked(&period, DecisionLinks::new(id), None).await?;
            if linked.iter().any(|record| record.kind == kind::DECISION && record.event_id == *id) {
                return Ok((linked, false));
            }
            let text =
                format!("tenant {} has no decision {id:?}; give its full id or its entry number", selector.tenant);
            Err(ExportError::Failed(text))
        }
    }
}

/// The entries of some calls, and those of a run.
async fn linked(
    entries: &TenantReader,
    mut links: DecisionLinks,
    run: Option<&String>,
) -> Result<Vec<Record>, ExportError> {
    loop {
        let known = links.clone();
        let selects = |record: &Record| links.follow(record) || (run.is_some() && record.run.as_ref() == run);
        let linked = list(entries, selects).await?;
        if links == known {
            return Ok(linked);
        }
    }
}

/// The tenant's entry before this one, found by bisection over positions.
async fn predecessor(entries: &TenantReader, record: &Record) -> Result<Option<Record>, ExportError> {
    let (mut low, mut high) = (0, record.seq);
    while low < high {
        let from_seq = low.midpoint(high);
        match parse(entries.starting_at(from_seq).first().await?)? {
            Some(found) if found.tseq.checked_add(1) == Some(record.tseq) => return Ok(Some(found)),
            Some(found) if (from_seq..high).contains(&found.seq) => low = found.seq + 1,
            _ => high = from_seq,
        }
    }
    Ok(None)
}

/// Erasures of the selected entries' payloads, which can be in any run or period.
async fn erasures(entries: &TenantReader, selected: &[Record]) -> Result<Vec<Record>, ExportError> {
    let payloads: BTreeSet<Hash> = selected.iter().flat_map(|r| &r.payloads).map(|p| p.commitment).collect();
    let is_wanted =
        |r: &Record| r.hash("commitment").is_some_and(|hash| payloads.contains(&hash)) && !contains(selected, r);
    // The number of payloads limits the result.
    collect(&mut entries.of_kind(kind::ERASED).entries().await?, usize::MAX, is_wanted).await
}

/// The changes of the tenant's signers up to the last selected entry, if a selected entry depends on them.
async fn key_history(entries: &TenantReader, selected: &[Record]) -> Result<Vec<Record>, ExportError> {
    let is_needed = selected.iter().any(|record| [kind::VOTE, kind::SIGNERS].contains(&record.kind.as_str()));
    let Some(last) = selected.last().filter(|_| is_needed) else { return Ok(Vec::new()) };
    list(&entries.of_kind(kind::SIGNERS), |record| record.seq <= last.seq).await
}

/// The entries that give the selected votes their voters' display names.
async fn names(entries: &TenantReader, selected: &[Record]) -> Result<Vec<Record>, ExportError> {
    let votes = || selected.iter().filter(|record| record.kind == kind::VOTE);
    let Some(last) = votes().next_back() else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for kind in [kind::PERSON_NAMED, kind::PERSON_LINKED, kind::PERSON_UNLINKED, kind::CREDENTIAL_EXCHANGED] {
        // Few of these enter the directory, so its limit does not apply.
        let mut listing = entries.of_kind(kind).entries().await?;
        while let Some(record) = parse(listing.next().await?)?.filter(|record| record.seq < last.seq) {
            found.extend((kind == kind::PERSON_NAMED || VoterNames::is_link(&record)).then_some(record));
        }
        // Without a name, no link matters.
        if found.is_empty() {
            break;
        }
    }
    Ok(VoterNames::new(&found, votes()).entries().cloned().collect())
}

/// The activation behind each selected decision, and optionally the bundles' sources.
async fn policies(entries: &TenantReader, selected: &[Record], with_source: bool) -> Result<Vec<Record>, ExportError> {
    let decisions = || selected.iter().filter(|record| record.kind == kind::DECISION);
    let bundles: BTreeSet<Hash> = decisions().filter_map(|record| record.hash("bundle")).collect();
    let is_used = |record: &Record| record.hash("bundle").is_some_and(|bundle| bundles.contains(&bundle));
    let activations = list(&entries.of_kind(kind::ACTIVATED), is_used).await?;
    let in_force = decisions().filter_map(|decision| {
        let matches = |a: &Record| ["bundle", "environment"].iter().all(|key| a.text(key) == decision.text(key));
        activations.iter().rfind(|activation| activation.seq < decision.seq && matches(activation))
    });
    let in_force: BTreeMap<u64, &Record> = in_force.map(|activation| (activation.seq, activation)).collect();
    let mut policies: Vec<Record> = in_force.into_values().cloned().collect();
    if with_source {
        policies.extend(list(&entries.of_kind(kind::OFFERED), is_used).await?);
    }
    Ok(policies)
}

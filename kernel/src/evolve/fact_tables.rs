//! Changes to the tables of a run's facts, which keep them ordered, within their limits, and honest about what they lack.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::ids::{Seq, Time};

use crate::bundle::{Extraction, Remember};
use crate::command::Completion;
use crate::facts::FactView;
use crate::limits::{EXCLUDED_ROWS_MAX, FACT_BYTES_MAX, RUN_FACT_TABLES_MAX, RUNNING_FACT_CALLS_MAX};
use crate::state::keys::FactsRecord;
use crate::state::keys::facts::{Change, FactDefinition, FactRow, FactTable, FactValue, RunningCall};

/// The outcome of a call whose tool remembers or forgets.
pub(super) struct CallOutcome<'a> {
    pub(super) call: &'a str,
    pub(super) status: Completion,
    /// The name of the credential that reported it.
    pub(super) reporter: &'a str,
    pub(super) extraction: &'a Extraction<'a>,
    /// A row of this outcome without key and value.
    pub(super) template: FactRow,
}

/// Empties the tables of redefined facts, creates the missing ones of `facts`, and returns the names of both.
pub(super) fn prepare<'a>(
    record: &mut FactsRecord,
    view: &FactView,
    facts: impl Iterator<Item = &'a str>,
) -> BTreeSet<String> {
    // Only the look-up of a list that no other tool adds to makes up for the calls before its definition.
    let is_late = |definition: &FactDefinition| definition.is_list && definition.time > view.opened;
    record.tables.retain(|table| table.environment != view.environment || view.definitions.contains_key(&table.name));
    let mut names = BTreeSet::new();
    for table in record.tables.iter_mut().filter(|table| table.environment == view.environment) {
        let Some(new) = view.definitions.get(&table.name).filter(|new| new.since != table.since) else { continue };
        // A write that is still running can make rows of the new definition untrue, even if its tool has lost its clauses.
        table.running.retain(|call| call.change != Change::Adds);
        (table.since, table.rows, table.is_incomplete) = (new.since, Vec::new(), is_late(new));
        table.listing = None;
        names.insert(table.name.clone());
    }
    for fact in facts {
        let Some(definition) = view.definitions.get(fact).filter(|_| table_of(record, view, fact).is_none()) else {
            continue;
        };
        if record.tables.len() >= RUN_FACT_TABLES_MAX {
            record.lacks_tables = true;
            continue;
        }
        let (environment, name) = (view.environment.clone(), fact.to_owned());
        let (since, is_incomplete) = (definition.since, is_late(definition));
        record.tables.push(FactTable { environment, name, since, is_incomplete, ..FactTable::default() });
        names.insert(fact.to_owned());
    }
    names
}

fn table_of<'r>(record: &'r mut FactsRecord, view: &FactView, fact: &str) -> Option<&'r mut FactTable> {
    record.tables.iter_mut().find(|table| table.name == fact && table.environment == view.environment)
}

/// Notes a call that will change a fact.
pub(super) fn start(record: &mut FactsRecord, view: &FactView, fact: &str, call: RunningCall, entry: Seq) {
    let has_space = record.tables.iter().map(|table| table.running.len()).sum::<usize>() < RUNNING_FACT_CALLS_MAX;
    match table_of(record, view, fact) {
        Some(table) if has_space => table.running.push(call),
        Some(table) if call.change == Change::Adds => lose(table, entry),
        _ => abandon(record, view, fact, entry),
    }
}

/// Removes what a table has noted about a running call.
pub(super) fn untrack(record: &mut FactsRecord, view: &FactView, fact: &str, call: &str) {
    table_of(record, view, fact).into_iter().for_each(|table| table.running.retain(|running| running.call != call));
}

/// The end of a write will go unnoticed, so no later result is known to be newer.
pub(super) fn abandon(record: &mut FactsRecord, view: &FactView, fact: &str, entry: Seq) {
    if let Some(table) = table_of(record, view, fact) {
        (table.rows, table.forgotten) = (Vec::new(), Seq(u64::MAX));
        lose(table, entry);
    }
}

/// Applies an outcome: first what the call forgets, whatever its status, then what it remembers.
pub(super) fn end(record: &mut FactsRecord, view: &FactView, outcome: &CallOutcome<'_>) {
    let entry = outcome.template.entry;
    // They come from the clauses and not from `running`, because a second outcome can follow an unknown one.
    let (forgets, writes): (Vec<_>, Vec<_>) =
        outcome.extraction.targets().partition(|(.., change)| *change == Change::Forgets);
    let mut tables = Vec::new();
    for table in record.tables.iter_mut().filter(|table| table.environment == view.environment) {
        let name = table.name.clone();
        let is_list = outcome.extraction.replaces(&name);
        let is_tracked = table.running.iter().any(|call| call.call == outcome.call && call.change != Change::Forgets);
        let has_failed = outcome.status == Completion::Failure
            && outcome.extraction.remembering(&name).all(|clause| clause.trusts(outcome.reporter));
        let overwrites = || writes.iter().filter(|(fact, _, change)| *fact == name && *change == Change::Overwrites);
        // A write that started before its clause, or was erased while it ran.
        for (_, key, change) in overwrites().filter(|_| !is_tracked && !has_failed) {
            lose_effect(table, (key.as_deref(), *change), entry);
        }
        // A call with an unknown outcome can still take effect. An erased write that overwrites is noted as one that forgets.
        let holds =
            outcome.extraction.holds(&name, Change::Forgets, true) || (!is_tracked && overwrites().next().is_some());
        let is_over = |call: &mut RunningCall| {
            call.call == outcome.call
                && (outcome.status != Completion::Unknown || (call.change == Change::Forgets && !holds))
        };
        let ended: Vec<RunningCall> = table.running.extract_if(.., is_over).collect();
        let remembering: Vec<&RunningCall> = ended.iter().filter(|call| call.change != Change::Forgets).collect();
        // A list may lack what another call has added while it was read.
        let newest = table.rows.iter().filter(|_| is_list).map(FactRow::updated).fold(table.forgotten, Seq::max);
        let is_stale = ended.first().is_some_and(|call| newest > call.decision);
        let replaced = is_list.then(|| take_list(table, &outcome.template));
        for (_, key, _) in forgets.iter().filter(|(fact, ..)| *fact == name) {
            if !is_list && table.rows.extract_if(.., |row| key.as_ref().is_none_or(|key| *key == row.key)).count() > 0 {
                table.changed = entry;
            }
            // What another tool forgets is not thereby off the list.
            if table.listing.take_if(|_| !is_list).is_some() {
                table.changed = entry;
            }
            table.forgotten = table.forgotten.max(entry);
        }
        if outcome.extraction.forgets_unknown_key(&name) {
            lose(table, entry);
        }
        let clauses = outcome.extraction.remembering(&name).filter(|_| !remembering.is_empty());
        let are_read: Vec<bool> =
            clauses.filter_map(|clause| remember(table, view, outcome, (clause, &remembering), is_stale)).collect();
        if let Some(replaced) = replaced {
            let is_read = !is_stale && !are_read.is_empty() && !are_read.contains(&false);
            end_list(table, outcome, replaced, ended.first().filter(|_| is_read));
        }
        let omission = remembering.first().filter(|_| !are_read.is_empty()).map(|call| Omission {
            decision: call.decision,
            is_unreadable: are_read.contains(&false) && outcome.status == Completion::Success,
            is_shared: view.has_keys(&name),
        });
        tables.push((table, omission));
    }
    outcome.extraction.restart();
    for (table, omission) in tables {
        omission.into_iter().for_each(|omission| outdate(table, outcome, omission));
        table.rows.retain(|row| !row.is_excluded || may_return(&table.running, &row.key));
    }
    evict(record, entry);
}

/// Ends a write in the tables for which its tool has no clause, and drops the rows that it may have changed.
pub(super) fn release(record: &mut FactsRecord, is_orphan: impl Fn(&str, &RunningCall) -> bool, entry: Seq) {
    for table in &mut record.tables {
        for call in table.running.extract_if(.., |call| is_orphan(&table.name, call)).collect::<Vec<_>>() {
            lose_effect(table, (call.key.as_deref(), Change::Overwrites), entry);
        }
    }
}

/// Makes every row unknown before a complete list replaces them, and removes and returns those of its end user.
fn take_list(table: &mut FactTable, template: &FactRow) -> Vec<FactRow> {
    for row in &mut table.rows {
        (row.value, row.changed, table.changed) = (None, template.entry, template.entry);
    }
    table.rows.extract_if(.., |row| row.end_user == template.end_user).collect()
}

/// A list that was not read has not found the `replaced` rows gone. One that was makes up for the earlier calls of its tool.
fn end_list(table: &mut FactTable, outcome: &CallOutcome<'_>, replaced: Vec<FactRow>, read_by: Option<&RunningCall>) {
    let ages = outcome.extraction.remembering(&table.name).map(|clause| until(clause, read_by, &outcome.template));
    let until = ages.min().unwrap_or(outcome.template.until);
    let listing = read_by.filter(|_| outcome.extraction.is_unfiltered());
    let listing = listing.map(|call| FactRow { decision: call.decision, until, ..outcome.template.clone() });
    if listing.as_ref().map(|new| &new.end_user) != table.listing.as_ref().map(|old| &old.end_user) {
        table.changed = outcome.template.entry;
    }
    table.listing = listing;
    if read_by.is_none() {
        table.rows.extend(replaced);
        table.rows.sort_by(|a, b| (&a.key, &a.end_user).cmp(&(&b.key, &b.end_user)));
        table.rows.dedup_by(|a, b| (&a.key, &a.end_user) == (&b.key, &b.end_user));
        lose(table, outcome.template.entry);
    } else if table.listing.is_some() && outcome.extraction.is_only_source(&table.name) {
        table.is_incomplete = false;
        // A look-up that forgets nothing any more has ended with an unknown outcome.
        let forgetting = table.running.iter().filter(|call| call.change == Change::Forgets);
        let mut running: BTreeSet<String> = forgetting.map(|call| call.call.clone()).collect();
        // An earlier look-up may never end. If it does, it finds that it is not running, and the list becomes unknown.
        let is_superseded = |call: &&RunningCall| {
            call.change != Change::Forgets && read_by.is_some_and(|own| call.started < own.started)
        };
        table.running.iter().filter(is_superseded).for_each(|call| _ = running.remove(&call.call));
        table.running.retain(|call| running.contains(&call.call));
    }
}

fn until(clause: &Remember, call: Option<&RunningCall>, template: &FactRow) -> Time {
    let started = call.map_or(template.time, |call| call.started);
    clause.max_age.map_or(template.until, |age| Time(started.0.saturating_add(age)))
}

/// Stores the rows of one clause, and returns whether it could read them; `None` if the call has failed.
fn remember(
    table: &mut FactTable,
    view: &FactView,
    outcome: &CallOutcome<'_>,
    (clause, calls): (&Remember, &[&RunningCall]),
    is_stale: bool,
) -> Option<bool> {
    let rows = match outcome.status {
        _ if !clause.trusts(outcome.reporter) => None,
        Completion::Failure => return None,
        Completion::Success => outcome.extraction.rows(clause),
        _ => None,
    };
    let is_read = rows.is_some();
    let rows: Vec<_> = match rows {
        Some(rows) => rows.into_iter().map(|(key, value)| (key, (!is_stale).then_some(value))).collect(),
        None => {
            for call in calls.iter().filter(|call| call.key.is_none()) {
                lose_effect(table, (None, call.change), outcome.template.entry);
            }
            let keys: BTreeSet<String> = calls.iter().filter_map(|call| call.key.clone()).collect();
            keys.into_iter().map(|key| (key, None)).collect()
        }
    };
    let until = until(clause, calls.first().copied(), &outcome.template);
    let decision = calls.first().map_or(outcome.template.decision, |call| call.decision);
    // If a row is missing, it may have been the first.
    let is_list = outcome.extraction.replaces(&table.name);
    let is_first_known = is_list || (!table.is_incomplete && view.has_all_rows(&table.name));
    let is_shared = view.has_keys(&table.name) && !clause.keeps_first && !is_list;
    for (key, value) in rows {
        let mut row = FactRow { key, value, decision, until, ..outcome.template.clone() };
        // Another end user's call overlapped with this one, and may have changed the row.
        let others = table.rows.iter().skip(table.rows.partition_point(|known| known.key < row.key));
        let mut others = others.take_while(|other| other.key == row.key).filter(|other| other.end_user != row.end_user);
        if is_shared && others.any(|other| other.updated() > decision && other.value != row.value) {
            row.value = None;
        }
        let place = table.rows.binary_search_by(|known| (&known.key, &known.end_user).cmp(&(&row.key, &row.end_user)));
        match place.ok().and_then(|index| table.rows.get_mut(index)) {
            Some(known) if known.value == row.value => *known = FactRow { changed: known.changed, ..row },
            Some(_) if clause.keeps_first => {}
            // An earlier item or clause of this result has made it unknown.
            Some(known) if known.entry == row.entry && known.value.is_none() => {}
            // The two calls overlapped, so either value can be the newer one.
            Some(known) if known.decision != decision && known.updated() > decision => {
                (table.changed, *known) = (row.entry, FactRow { value: None, ..row });
            }
            Some(known) => (table.changed, *known) = (row.entry, row),
            None => {
                row.value = row.value.filter(|_| is_first_known || !clause.keeps_first);
                table.changed = row.entry;
                table.rows.insert(place.unwrap_or_else(|index| index), row);
            }
        }
    }
    Some(is_read)
}

/// How an outcome affects the earlier rows that it names without confirming them.
#[derive(Clone, Copy)]
struct Omission {
    decision: Seq,
    /// Whether its result did not fit a clause. If the keys cannot be read either, it may name any row.
    is_unreadable: bool,
    /// Whether the rows of other end users are about the same things.
    is_shared: bool,
}

/// Such a row becomes unknown and never absent, because `when` also excludes errors, and an error must not lift a denial.
fn outdate(table: &mut FactTable, outcome: &CallOutcome<'_>, omission: Omission) {
    let (FactRow { entry, end_user, .. }, decision) = (&outcome.template, omission.decision);
    let is_earlier = |row: &FactRow| row.entry < *entry && (omission.is_shared || row.end_user == *end_user);
    if table.running.is_empty() && !table.rows.iter().any(is_earlier) {
        return;
    }
    let clauses = outcome.extraction.remembering(&table.name).filter(|clause| !clause.keeps_first);
    let keys = clauses.map(|clause| outcome.extraction.keys(clause, omission.is_unreadable));
    let keys: Option<BTreeSet<String>> =
        keys.collect::<Option<Vec<_>>>().map(|all| all.into_iter().flatten().collect());
    let new = table.rows.iter().filter(|row| row.entry == *entry);
    let new: BTreeMap<String, FactValue> = new.filter_map(|row| Some((row.key.clone(), row.value.clone()?))).collect();
    let is_outdated = |row: &FactRow| {
        let is_confirmed = row.value.is_some() && row.value.as_ref() == new.get(&row.key);
        is_earlier(row) && !is_confirmed && keys.as_ref().is_none_or(|keys| keys.contains(&row.key))
    };
    for row in table.rows.iter_mut().filter(|row| is_outdated(row)) {
        (row.value, row.changed, table.changed) = (None, *entry, *entry);
    }
    let Some(mut keys) = keys else {
        table.forgotten = table.forgotten.max(*entry);
        return;
    };
    // A slower look-up must not add what this one has excluded.
    for row in table.rows.iter().filter(|row| row.end_user == *end_user) {
        keys.remove(&row.key);
    }
    keys.retain(|key| may_return(&table.running, key));
    if keys.len() > EXCLUDED_ROWS_MAX {
        table.forgotten = table.forgotten.max(*entry);
    } else {
        let row = |key| FactRow { key, decision, is_excluded: true, ..outcome.template.clone() };
        table.rows.extend(keys.into_iter().map(row));
        table.rows.sort_by(|a, b| (&a.key, &a.end_user).cmp(&(&b.key, &b.end_user)));
    }
}

fn may_return(running: &[RunningCall], key: &str) -> bool {
    running.iter().any(|call| call.key.as_deref().is_none_or(|own| own == key))
}

/// Keeps the record within its limit by removing the oldest rows of the largest table, so that a new look-up always has space.
fn evict(record: &mut FactsRecord, entry: Seq) {
    let bytes = |table: &FactTable| table.rows.iter().map(FactRow::bytes).sum::<usize>();
    let mut excess = record.tables.iter().map(bytes).sum::<usize>().saturating_sub(FACT_BYTES_MAX);
    while excess > 0 {
        let Some(table) = record.tables.iter_mut().max_by_key(|table| bytes(table)) else { return };
        table.rows.sort_by_key(|row| core::cmp::Reverse(row.entry));
        while let Some(oldest) = table.rows.pop_if(|_| excess > 0) {
            excess = excess.saturating_sub(oldest.bytes());
            table.forgotten = table.forgotten.max(oldest.updated());
        }
        table.rows.sort_by(|a, b| (&a.key, &a.end_user).cmp(&(&b.key, &b.end_user)));
        lose(table, entry);
    }
}

/// Removes content by the entry that it came from and its time, which a running call does not have.
pub(super) fn remove(record: &mut FactsRecord, entry: Seq, is_gone: impl Fn(Seq, Option<Time>) -> bool) {
    for table in &mut record.tables {
        let has_gone_source =
            |row: &mut FactRow| is_gone(row.decision, Some(row.time)) || is_gone(row.entry, Some(row.time));
        let listing = table.listing.take_if(has_gone_source);
        if let Some(newest) = table.rows.extract_if(.., has_gone_source).chain(listing).map(|row| row.updated()).max() {
            table.forgotten = table.forgotten.max(newest);
            lose(table, entry);
        }
        let is_gone_call = |call: &mut RunningCall| call.change != Change::Forgets && is_gone(call.decision, None);
        for call in table.running.extract_if(.., is_gone_call).collect::<Vec<_>>() {
            lose_effect(table, (call.key.as_deref(), call.change), entry);
            // It can still make a newer look-up untrue.
            let is_write = call.change == Change::Overwrites;
            table.running.extend(is_write.then_some(RunningCall { change: Change::Forgets, ..call }));
        }
        table.running.iter_mut().filter(|call| is_gone(call.decision, None)).for_each(|call| call.key = None);
    }
    let messages = record.messages.extract_if(.., |message| is_gone(message.entry, Some(message.time))).count();
    record.lacks_messages |= messages > 0;
}

/// What a call has done will never be known, so neither are the rows that it may have overwritten.
fn lose_effect(table: &mut FactTable, (key, change): (Option<&str>, Change), entry: Seq) {
    if change == Change::Overwrites {
        table.rows.retain(|row| key.is_some_and(|key| key != row.key));
        table.forgotten = table.forgotten.max(entry);
    }
    lose(table, entry);
}

const fn lose(table: &mut FactTable, entry: Seq) {
    (table.is_incomplete, table.changed) = (true, entry);
}

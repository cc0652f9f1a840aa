//! A run's facts as one call sees them: those of its environment and end user, with what is unknown told apart from what is absent.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_ledger::ids::{Seq, TenantId, Time};

use crate::state::keys::facts::{Change, FactDefinition, FactRow, FactTable, RunningCall, UserMessage};
use crate::state::keys::{FactDefinitionsRecord, FactsRecord};
use crate::state::{Record, StateKey, StateRead};
use crate::value::Value;

/// The facts that a call can read. The default defines none, so that everything is unknown.
#[derive(Debug, Default)]
pub(crate) struct FactView {
    pub(crate) definitions: BTreeMap<String, FactDefinition>,
    pub(crate) record: Option<Arc<Record>>,
    pub(crate) environment: String,
    /// Empty if the call has none.
    pub(crate) end_user: String,
    /// When the run was opened.
    pub(crate) opened: Time,
    pub(crate) now: Time,
    /// The id of the call itself, if it has started. It must not wait for its own outcome.
    pub(crate) own_call: Option<String>,
}

/// What is known about one key.
#[derive(Clone, Copy)]
pub(crate) enum Lookup<'a> {
    Known(&'a FactRow, &'a Value),
    /// No call of the run has produced it, or a later one has forgotten it.
    Absent,
    Unknown,
}

impl FactView {
    /// The view of a call in a run. A run that is not stored yet opens now.
    pub(crate) fn of(
        state: &impl StateRead,
        tenant: &TenantId,
        (environment, run_id): (&str, &str),
        end_user: &str,
        now: Time,
    ) -> FactView {
        let opened = match state.named(StateKey::Run, tenant, &[run_id]).as_deref() {
            Some(Record::Run(run)) => run.opened,
            _ => now,
        };
        FactView {
            definitions: FactDefinitionsRecord::of(state, tenant, environment).facts,
            record: state.named(StateKey::Facts, tenant, &[run_id]),
            environment: environment.to_owned(),
            end_user: end_user.to_owned(),
            opened,
            now,
            own_call: None,
        }
    }

    fn stored(&self) -> Option<&FactsRecord> {
        match self.record.as_deref() {
            Some(Record::Facts(known)) => Some(known),
            _ => None,
        }
    }

    /// A fact's table, unless it is empty or was filled under another definition.
    fn table(&self, name: &str) -> Option<&FactTable> {
        let since = self.definitions.get(name)?.since;
        let is_it = |table: &&FactTable| table.name == name && table.environment == self.environment;
        self.stored()?.tables.iter().find(is_it).filter(|table| table.since == since)
    }

    /// Whether the table has a row for every result of the run that has arrived.
    pub(crate) fn has_all_rows(&self, name: &str) -> bool {
        // The table of a list that is newer than the run starts as incomplete.
        self.definitions.get(name).is_some_and(|definition| definition.is_list || definition.time <= self.opened)
            && !self.stored().is_some_and(|record| record.lacks_tables)
            && !self.has_lost_rows(name)
            && !self.lacks_listing(name)
    }

    pub(crate) fn has_lost_rows(&self, name: &str) -> bool {
        self.table(name).is_some_and(|table| table.is_incomplete)
    }

    /// Whether the fact is a list that this end user has not recently received whole.
    pub(crate) fn lacks_listing(&self, name: &str) -> bool {
        let listing = self.table(name).and_then(|table| table.listing.as_ref());
        self.definitions.get(name).is_some_and(|definition| definition.is_list)
            && !listing.is_some_and(|listing| listing.end_user == self.end_user && listing.until > self.now)
    }

    pub(crate) fn has_keys(&self, name: &str) -> bool {
        self.definitions.get(name).is_none_or(|definition| definition.has_keys)
    }

    fn running<'a>(&'a self, table: &'a FactTable) -> impl Iterator<Item = &'a RunningCall> {
        table.running.iter().filter(|call| self.own_call.as_ref() != Some(&call.call))
    }

    /// The ids of the open calls that may change a fact's rows, the latest first.
    pub(crate) fn open_writes(&self, name: &str) -> Vec<&str> {
        let running = self.table(name).into_iter().flat_map(|table| self.running(table));
        let mut ids: Vec<&str> = running.filter(|call| call.change != Change::Adds).map(|call| &*call.call).collect();
        ids.dedup();
        ids.reverse();
        ids
    }

    pub(crate) fn lookup(&self, name: &str, key: &str) -> Lookup<'_> {
        let table = self.table(name);
        let running = table.into_iter().flat_map(|table| self.running(table));
        let mut running = running.filter(|call| call.key.as_deref().is_none_or(|changed| changed == key));
        let rows = table.map_or(&[][..], |table| &table.rows);
        let rows = rows.get(rows.partition_point(|row| row.key.as_str() < key)..).unwrap_or_default();
        let mut rows = rows.iter().take_while(|row| row.key == key);
        if let Some(row) = rows.clone().find(|row| row.end_user == self.end_user) {
            let value =
                row.value.as_ref().filter(|_| row.until > self.now && !running.any(|call| call.change != Change::Adds));
            return value.map_or(Lookup::Unknown, |value| Lookup::Known(row, value.get()));
        }
        // Another end user's row is neither shown nor denied, or claiming a new end user would reset "once only".
        let is_foreign = self.has_keys(name) && rows.next().is_some();
        if is_foreign || running.next().is_some() || !self.has_all_rows(name) {
            Lookup::Unknown
        } else {
            Lookup::Absent
        }
    }

    /// The known rows in the order of their keys, and whether there can be no others.
    pub(crate) fn rows(&self, name: &str) -> (Vec<(&FactRow, &Value)>, bool) {
        let Some(table) = self.table(name) else { return (Vec::new(), self.has_all_rows(name)) };
        let own = table.rows.iter().filter(|row| row.end_user == self.end_user);
        let known = own.filter_map(|row| match self.lookup(name, &row.key) {
            Lookup::Known(row, value) => Some((row, value)),
            _ => None,
        });
        let known: Vec<_> = known.collect();
        let is_whole =
            self.running(table).next().is_none() && known.len() == table.rows.len() && self.has_all_rows(name);
        (known, is_whole)
    }

    /// How many rows and running calls a pass over a table visits.
    pub(crate) fn size(&self, name: &str) -> usize {
        self.table(name).map_or(0, |table| table.rows.len() * (1 + table.running.len() / 16))
    }

    /// Whether any row of a table has changed after an entry.
    pub(crate) fn has_changed(&self, name: &str, after: Seq) -> bool {
        self.table(name).is_some_and(|table| table.changed > after)
    }

    /// The user's messages, and whether they are all.
    pub(crate) fn messages(&self) -> (&[UserMessage], bool) {
        self.stored().map_or((&[], true), |record| (&record.messages, !record.lacks_messages))
    }
}

//! The rows that a batch changes. They are kept in memory and written once, however many of its entries change them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use assent_calls::CallRecord;
use assent_ledger::ids::Time;
use rusqlite::{Connection, OptionalExtension, Statement};
use serde_json::Value;

use super::call::CallRow;
use super::rollup::Deltas;
use super::run::RunRow;
use super::store::Store;
use crate::feed::database::{Result, signed};

/// A call, with the shape under which it is stored and counted; `None` for a new call.
pub(super) struct PendingCall {
    pub(super) row: CallRow,
    pub(super) stored_shape: Option<u32>,
}

/// The changed rows of one transaction.
pub(super) struct Pending<'a> {
    connection: &'a Connection,
    read_call: Statement<'a>,
    read_run: Statement<'a>,
    pub(super) calls: BTreeMap<u64, PendingCall>,
    /// By tenant and id.
    pub(super) runs: BTreeMap<(String, String), RunRow>,
    /// The tracker's latest state of each changed call.
    pub(super) tracked: BTreeMap<u64, CallRecord>,
    /// The position and time of an entry, and its call.
    pub(super) parts: Vec<(u64, Time, u64)>,
    /// The position and time of an entry, its run, and its items.
    pub(super) items: Vec<(u64, Time, u64, Vec<Value>)>,
}

impl<'a> Pending<'a> {
    pub(super) fn new(connection: &'a Connection) -> Result<Self> {
        Ok(Pending {
            connection,
            read_call: connection.prepare("SELECT shape, data FROM calls WHERE seq = ?")?,
            read_run: connection.prepare("SELECT data FROM runs WHERE tenant = ? AND id = ?")?,
            calls: BTreeMap::new(),
            runs: BTreeMap::new(),
            tracked: BTreeMap::new(),
            parts: Vec::new(),
            items: Vec::new(),
        })
    }

    /// Removes a call for changing. `None` if it has been pruned.
    pub(super) fn take_call(&mut self, seq: u64) -> Result<Option<PendingCall>> {
        if let Some(call) = self.calls.remove(&seq) {
            return Ok(Some(call));
        }
        let stored: Option<(u32, String)> = self.read_call.query_row([signed(seq)], |row| row.try_into()).optional()?;
        let Some((shape, data)) = stored else { return Ok(None) };
        Ok(Some(PendingCall { row: serde_json::from_str(&data)?, stored_shape: Some(shape) }))
    }

    /// A run for changing. If it is unknown, `create` may supply it.
    pub(super) fn run(
        &mut self,
        tenant: &str,
        id: &str,
        create: impl FnOnce() -> Option<RunRow>,
    ) -> Result<Option<&mut RunRow>> {
        match self.runs.entry((tenant.to_owned(), id.to_owned())) {
            Entry::Occupied(run) => Ok(Some(run.into_mut())),
            Entry::Vacant(place) => {
                let data: Option<String> = self.read_run.query_row((tenant, id), |row| row.get(0)).optional()?;
                let stored = data.as_deref().map(serde_json::from_str).transpose()?;
                Ok(stored.or_else(create).map(|run| place.insert(run)))
            }
        }
    }

    /// Writes the rows and their rollups.
    pub(super) fn write(self, store: &Store) -> Result<()> {
        self.write_calls(store)?;
        let mut write = self.connection.prepare("INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?, ?, ?, ?, ?)")?;
        for run in self.runs.values() {
            let (last_seq, last_time, data) =
                (signed(run.last_seq), signed(run.last_time.0), serde_json::to_string(run)?);
            write.execute((
                signed(run.key),
                &run.tenant,
                &run.id,
                &run.agent,
                run.mode(),
                last_seq,
                last_time,
                data,
            ))?;
        }
        let mut write = self.connection.prepare("INSERT OR REPLACE INTO open_calls VALUES (?, ?, ?)")?;
        let mut delete = self.connection.prepare("DELETE FROM open_calls WHERE seq = ?")?;
        for (seq, call) in &self.tracked {
            if !call.is_closed {
                write.execute((signed(*seq), signed(call.requested_at.0), serde_json::to_string(call)?))?;
            } else if self.calls.get(seq).is_none_or(|call| call.stored_shape.is_some()) {
                delete.execute([signed(*seq)])?;
            }
        }
        let mut write = self.connection.prepare("INSERT OR IGNORE INTO parts VALUES (?, ?, ?)")?;
        for (seq, time, call) in &self.parts {
            write.execute([*seq, time.0, *call].map(signed))?;
        }
        let mut write = self.connection.prepare("INSERT INTO items VALUES (?, ?, ?, ?)")?;
        for (seq, time, run, items) in &self.items {
            write.execute((signed(*seq), signed(time.0), signed(*run), serde_json::to_string(items)?))?;
        }
        Ok(())
    }

    fn write_calls(&self, store: &Store) -> Result<()> {
        let mut deltas = Deltas::default();
        let mut insert = self.connection.prepare("INSERT INTO calls VALUES (?, ?, ?, ?, ?)")?;
        let mut update = self.connection.prepare("UPDATE calls SET shape = ?, data = ? WHERE seq = ?")?;
        for PendingCall { row, stored_shape } in self.calls.values() {
            let (shape, data) = (self.shape_id(store, row)?, serde_json::to_string(row)?);
            if let Some(old) = stored_shape {
                update.execute((shape, data, signed(row.seq)))?;
                deltas.add(&row.tenant, row.time, *old, -1);
            } else {
                let run = row.run.clone().and_then(|id| self.runs.get(&(row.tenant.clone(), id)));
                insert.execute((signed(row.seq), signed(row.time.0), shape, run.map(|run| signed(run.key)), data))?;
            }
            deltas.add(&row.tenant, row.time, shape, 1);
        }
        deltas.write(self.connection)
    }

    /// A new shape enters the catalog before the commit, so that a query knows every shape in its snapshot.
    fn shape_id(&self, store: &Store, call: &CallRow) -> Result<u32> {
        let found = store.catalog().find(&call.tenant, &call.shape, call.is_declared);
        found.or_else(|shape| {
            let id = store.catalog().next_id;
            let row = (id, &call.tenant, serde_json::to_string(&shape)?);
            self.connection.execute("INSERT INTO shapes VALUES (?, ?, ?)", row)?;
            store.catalog_mut().insert(&call.tenant, *shape, id);
            Ok(id)
        })
    }
}

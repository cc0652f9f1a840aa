//! Queries of the index. Each one reads a [`Snapshot`], which restricts it to the tenants of its scope.

mod calls;
mod counts;
mod filter;
#[cfg(test)]
mod plans;
mod policy;
mod runs;
mod selection;

use assent_ledger::ids::Time;
use rusqlite::{Connection, OptionalExtension};

pub(crate) use self::filter::Filter;
pub(crate) use self::policy::PolicyEntries;
pub(crate) use self::runs::{RunFilter, TimelinePage};

use super::store::Store;
use super::writer::MARK;
use crate::feed::Mark;
use crate::feed::database::{Result, meta, signed, unsigned};

const FIRST_CALL_FROM: &str = "SELECT seq, time FROM calls WHERE seq >= ? ORDER BY seq LIMIT 1";

/// The tenants whose entries a query may use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Scope {
    All,
    Tenant(String),
}

impl Scope {
    pub(crate) fn includes(&self, tenant: &str) -> bool {
        match self {
            Scope::All => true,
            Scope::Tenant(own) => own == tenant,
        }
    }
}

/// A consistent view of the index for one scope.
pub(crate) struct Snapshot<'a> {
    connection: &'a Connection,
    store: &'a Store,
    scope: Scope,
    /// The start of the retained period. Older rows may not have been deleted yet.
    oldest: Time,
    /// The position after the last indexed entry.
    position: u64,
    /// The later of the clock and the last entry's time.
    now: Time,
}

impl<'a> Snapshot<'a> {
    pub(super) fn new(connection: &'a Connection, store: &'a Store, scope: Scope, oldest: Time) -> Result<Self> {
        let mark: Option<Mark> = meta(connection, MARK)?;
        let (position, last_time) = mark.map_or((0, Time(0)), |mark| (mark.seq + 1, mark.time));
        Ok(Snapshot { connection, store, scope, oldest, position, now: crate::feed::now().max(last_time) })
    }

    fn tenants(&self) -> Result<Vec<String>> {
        if let Scope::Tenant(tenant) = &self.scope {
            return Ok(vec![tenant.clone()]);
        }
        let mut statement = self.connection.prepare("SELECT name FROM tenants")?;
        Ok(statement.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<_>>()?)
    }

    /// A position that separates the calls before `time` from the others. Time never decreases, so bisection replaces an index.
    fn position_at(&self, time: u64) -> Result<u64> {
        let mut first = self.connection.prepare(FIRST_CALL_FROM)?;
        let (mut low, mut high) = (0, self.position);
        while low < high {
            let middle = low.midpoint(high);
            match first.query_row([signed(middle)], |row| Ok((unsigned(row, 0)?, unsigned(row, 1)?))).optional()? {
                Some((seq, found)) if found < time => low = seq + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }
}

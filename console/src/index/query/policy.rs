//! The positions of a tenant's policy changes, which a node could find only by scanning.

use super::{Scope, Snapshot};
use crate::feed::Mark;
use crate::feed::database::{Result, meta, signed, unsigned};
use crate::index::writer::{COVERAGE, Coverage, GAPLESS_FROM, MARK};

/// All of a tenant's policy entries from `first` up to and including `last`.
#[derive(Debug)]
pub(crate) struct PolicyEntries {
    pub(crate) first: u64,
    pub(crate) last: Mark,
    pub(crate) positions: Vec<u64>,
}

impl Snapshot<'_> {
    /// The policy entries of the scope's tenant at or after `from`; `None` if the index covers none of that range.
    pub(crate) fn policy_entries(&self, from: u64) -> Result<Option<PolicyEntries>> {
        let Scope::Tenant(tenant) = &self.scope else { return Ok(None) };
        let coverage: Option<Coverage> = meta(self.connection, COVERAGE)?;
        let is_covered = coverage.is_some_and(|coverage| coverage.tenant.is_none_or(|own| own == *tenant));
        let bounds = meta::<u64>(self.connection, GAPLESS_FROM)?.zip(meta::<Mark>(self.connection, MARK)?);
        let Some((first, last)) = bounds.filter(|(_, last)| is_covered && last.seq >= from) else { return Ok(None) };
        let first = first.max(from);
        let mut statement = self.connection.prepare("SELECT seq FROM policy_entries WHERE tenant = ? AND seq >= ?")?;
        let positions = statement.query_map((tenant, signed(first)), |row| unsigned(row, 0))?;
        Ok(Some(PolicyEntries { first, last, positions: positions.collect::<rusqlite::Result<_>>()? }))
    }
}

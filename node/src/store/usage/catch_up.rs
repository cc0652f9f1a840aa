//! Loading the usage table, and counting what an older release applied: before an upgrade, during a rollback, or in the snapshot or backup
//! that the database came from.

use assent_kernel::decide::is_offboarded;
use assent_kernel::event::{EventBody, PolicyDecision, QuotaExceeded, RequestsRefused};
use assent_kernel::state::{StateKey, StateRead};
use assent_ledger::chain::Head;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};

use super::limits::CATCH_UP_ENTRIES_MAX;
use super::{Activity, Day, TenantUsage, Update, rows};
use crate::store::StoreError;
use crate::store::columns::{Column, entry_key};
use crate::store::generation::Generation;
use crate::store::load::LoadError;

impl Generation {
    /// Loads the usage table of a database whose ledger ends at `head`. Call it before anything is applied.
    ///
    /// Catching up is one write. A crash before it is flushed leaves the rows behind, and the next start catches up again.
    pub(in crate::store) fn load_usage(&self, head: &Head) -> Result<(), LoadError> {
        let stored = rows::table(&self.db)?;
        let covered = stored.coverage.size;
        self.usage.change(|table| *table = stored);
        if covered == head.size.0 {
            return Ok(());
        }
        let mut update = Update::new(self);
        self.recount_records(&mut update);
        let from = covered.max(self.floor()?.0).max(head.size.0.saturating_sub(CATCH_UP_ENTRIES_MAX));
        let incomplete_through = match self.count_entries(&mut update, Seq(from)) {
            Ok(first) => (from > covered).then(|| first.unwrap_or(Day::of(head.time))),
            Err(error) => {
                tracing::warn!(%error, "entries cannot be read, so daily usage is incomplete");
                Some(Day::of(head.time))
            }
        };
        update.coverage.size = head.size.0;
        update.coverage.incomplete_through = update.coverage.incomplete_through.max(incomplete_through);
        update.tenants.values_mut().flatten().for_each(|usage| usage.since_open = Activity::default());
        let mut batch = self.db.batch();
        update.put(&mut batch)?;
        batch.write()?;
        update.publish();
        tracing::info!(from, size = head.size.0, "counted the usage of entries that an older release applied");
        Ok(())
    }

    /// Replaces every tenant's numbers of records with those of the state.
    fn recount_records(&self, update: &mut Update<'_>) {
        for (tenant, usage) in self.usages() {
            let reset = (!is_offboarded(self, &tenant)).then(|| TenantUsage { held: Default::default(), ..usage });
            update.tenants.insert(tenant, reset);
        }
        let named =
            [StateKey::Run, StateKey::Approval, StateKey::Memory].map(|key| key(TenantId::system(), String::new()));
        for kind in named.iter().chain([&StateKey::Credential(Hash::default()), &StateKey::Outstanding(0)]) {
            self.scan(&[kind.number()], &mut |key, record| {
                update.count_record(key, None, Some(record));
                true
            });
        }
    }

    /// Counts the entries from a position on, and returns the day of the first.
    fn count_entries(&self, update: &mut Update<'_>, from: Seq) -> Result<Option<Day>, StoreError> {
        let mut first = None;
        for row in self.db.scan(Column::Entries, &entry_key(from), &[])? {
            let (_, leaf) = row?;
            let entry = EntryView::parse(&leaf).map_err(|_| StoreError::Malformed("entry"))?;
            let tenant = TenantId::new(entry.tenant).map_err(|_| StoreError::Malformed("entry"))?;
            let is_needed = matches!(entry.kind, PolicyDecision::KIND | QuotaExceeded::KIND | RequestsRefused::KIND);
            let body = is_needed.then(|| EventBody::from_value(entry.kind, &entry.body_value().ok()?)?.ok()).flatten();
            let payloads: u64 = entry.payloads().map(|payload| payload.length).sum();
            update.count_entry(&tenant, entry.time, leaf.len() as u64 + payloads, body.as_ref());
            first.get_or_insert(Day::of(entry.time));
        }
        Ok(first)
    }
}

//! Bodies of events about the archive: retention classes, and trials of its storage.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::body;
use crate::command::{CommandBody, ControlCommand};
use crate::state::keys::{RetentionRecord, StorageCheckRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::archive::WriteOnce;

body! {
    /// The tenant's part of this span and of later ones has this retention class.
    "assent.retention.set" => struct RetentionSet {
        /// The class; 0 is the nodes' default.
        days: u32,
    }

    /// An operator tried whether the archive's storage is write-once.
    "assent.storage.checked" => struct StorageChecked {
        /// Why, in a word.
        reason: String,
        /// The storage.
        storage: String,
        /// The result.
        write_once: WriteOnce,
    }
}

impl Plain for RetentionSet {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let since = crate::decide::progress(state).span_start;
        let open = StateKey::Retention(tenant.clone(), RetentionRecord::OPEN);
        if let Some(Record::Retention(before)) = state.get(&open).as_deref()
            && before.since < since
        {
            state.put(StateKey::Retention(tenant.clone(), since.0), Record::Retention(before.clone()));
        }
        state.put(open, Record::Retention(RetentionRecord { days: self.days, since }));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::SetRetention { tenant, days: self.days }))
    }
}

impl Plain for StorageChecked {
    fn evolve(&self, state: &mut impl StateWrite, _: &TenantId, checked: Time) {
        let StorageChecked { reason, storage, write_once } = self.clone();
        let record = StorageCheckRecord { storage, write_once, reason, checked };
        state.put(StateKey::StorageCheck, Record::StorageCheck(record));
    }

    fn command(&self, _: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let StorageChecked { reason, storage, write_once } = self.clone();
        CommandBody::Control(Box::new(ControlCommand::RecordStorageCheck { storage, write_once, reason }))
    }
}

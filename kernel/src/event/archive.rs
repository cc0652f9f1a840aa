//! Bodies of events about the archive: retention classes, and trials of its storage.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::body;
use crate::command::{CommandBody, ControlCommand};
use crate::state::keys::StorageCheckRecord;
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::archive::WriteOnce;

body! {
    /// The tenant's part of this span and of later ones has this retention class. In the system's chain it sets the default class.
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
        crate::classes::set(state, tenant, self.days);
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let days = self.days;
        CommandBody::Control(Box::new(match tenant.is_system() {
            true => ControlCommand::SetDefaultRetention { days },
            false => ControlCommand::SetRetention { tenant, days },
        }))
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

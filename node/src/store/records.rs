//! Writes the state records that a batch changed, encrypting those that hold payload text.

use assent_kernel::codec::Writer;
use assent_kernel::machine::AppliedBatch;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::columns::Column;
use super::commit::{CommitError, inconsistent};
use super::db::{Batch, Db};
use super::erasure::marks;

/// `encrypts` says whether the kernel version in force after the batch has encrypted records.
pub(super) fn put(batch: &mut Batch<'_>, applied: &AppliedBatch, encrypts: bool) -> Result<(), CommitError> {
    let (mut keys, mut records) = (Writer::new(), Writer::new());
    for (key, record) in &applied.state {
        debug_assert!(!record.as_ref().is_some_and(|record| record.holds_payload_text()) || marks::covers(key));
        let key = keys.anew(|writer| key.write(writer));
        match record.as_ref().map(|record| (record, records.anew(|writer| record.write(writer)))) {
            Some((record, bytes)) if encrypts && record.holds_payload_text() => batch.put_encrypted(key, bytes)?,
            Some((_, bytes)) => batch.put(Column::State, key, bytes)?,
            None => batch.delete(Column::State, key)?,
        }
    }
    Ok(())
}

/// Encrypts the rows that earlier versions stored in plain text. Call before [`put`], whose changes must win.
/// Returns whether the files need a purge: they hold such rows, or payloads that older programs erased.
///
/// Remembered requests are left out: there can be millions, and each is dropped within a day.
pub(super) fn migrate(batch: &mut Batch<'_>, db: &Db) -> Result<bool, CommitError> {
    let named = [StateKey::PendingCall, StateKey::RuntimeRules, StateKey::Lease, StateKey::DecisionStatus];
    let kinds = named.map(|key| key(TenantId::system(), String::new()));
    let erased = StateKey::ErasedPayload(TenantId::system(), Hash::default()).number();
    let mut needs_purge = db.range(Column::State, vec![erased]..vec![erased + 1])?.next().is_some();
    for kind in kinds.iter().chain([&StateKey::Bundle(Hash::default())]).map(StateKey::number) {
        for row in db.range(Column::State, vec![kind]..vec![kind + 1])? {
            let (key, value) = row?;
            let record = StateKey::decode(&key).and_then(|key| Record::decode(&key, &value)).map_err(inconsistent)?;
            if record.holds_payload_text() {
                batch.put_encrypted(&key, &value)?;
                needs_purge = true;
            }
        }
    }
    Ok(needs_purge)
}

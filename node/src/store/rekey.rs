//! Brings a database under the active storage key when it is opened: at a start, and when it arrives as a snapshot or from a backup. All
//! other code therefore needs only the active key. Payloads are not rewritten, because the storage key only wraps their tenants' keys.

use std::path::Path;

use assent_ledger::ids::TenantId;

use super::columns::{Column, meta};
use super::db::{Db, DbError};
use super::record_cipher::{RecordCipher, is_encrypted};
use crate::config::storage_key::StorageKey;

/// Bytes of re-encrypted rows per write.
const BATCH_BYTES: usize = 4 << 20;

/// Opens a database, and re-encrypts the rows that are under another of the node's keys. Fails if a row needs a key that the node lacks.
///
/// A crash in between leaves rows under both keys and an empty mark, so the next start continues.
pub(super) fn open(path: &Path, key: &StorageKey) -> Result<Db, DbError> {
    let db = Db::open(path, false)?;
    let (mark, active) = (db.get(Column::Meta, meta::STORAGE_KEY)?, key.id().to_string());
    let is_current = match &mark {
        Some(mark) => mark == active.as_bytes(),
        // The database has never been re-encrypted, so one row shows the key of all.
        None => match db.last(Column::TenantKeys) {
            Ok(Some((name, row))) => rewrap(key, &name, &row) == Some(None),
            // A node with a damaged table still starts, and reports the damage.
            Ok(None) | Err(_) => key.all().count() == 1,
        },
    };
    if !is_current {
        let needed = mark.filter(|mark| !mark.is_empty()).map(|mark| format!(" ({})", String::from_utf8_lossy(&mark)));
        let lacks_key = || DbError {
            path: path.to_owned(),
            message: format!(
                "it is encrypted under a storage key{} that keys.storage lacks; use the cluster's file, or add the key as a `previous` key",
                needed.as_deref().unwrap_or_default()
            ),
        };
        let ciphers: Vec<RecordCipher> = key.all().map(RecordCipher::new).collect();
        let tenants = rewrite(&db, Column::TenantKeys, |name, row| rewrap(key, name, row).ok_or_else(lacks_key))?;
        let records = rewrite(&db, Column::State, |name, row| reencrypt(&ciphers, name, row).ok_or_else(lacks_key))?;
        let mut batch = db.batch();
        batch.put(Column::Meta, meta::STORAGE_KEY, active.as_bytes())?;
        batch.write()?;
        db.sync()?;
        // The state's old tables are larger; `key_rotation` replaces them while the node serves.
        if db.damage().is_none() {
            db.compact(Column::TenantKeys)?;
        }
        tracing::info!(tenants, records, key = active, "re-encrypted the database under the active storage key");
    }
    Ok(db.with_key(key))
}

/// The new value of a row; `None` if it stays as it is.
type Change = Option<Vec<u8>>;

/// Applies `change` to every row of a column; returns the number of changed rows.
fn rewrite(db: &Db, column: Column, change: impl Fn(&[u8], &[u8]) -> Result<Change, DbError>) -> Result<u64, DbError> {
    let (mut batch, mut bytes, mut changed) = (db.batch(), 0, 0);
    for row in db.scan(column, &[], &[])? {
        let (name, value) = row?;
        let Some(value) = change(&name, &value)? else { continue };
        if changed == 0 {
            batch.put(Column::Meta, meta::STORAGE_KEY, &[])?;
        }
        batch.put(column, &name, &value)?;
        (bytes, changed) = (bytes + name.len() + value.len(), changed + 1);
        if bytes >= BATCH_BYTES {
            std::mem::replace(&mut batch, db.batch()).write()?;
            bytes = 0;
        }
    }
    batch.write().map(|()| changed)
}

/// `None` if no key opens the tenant's key.
fn rewrap(key: &StorageKey, name: &[u8], row: &[u8]) -> Option<Change> {
    let tenant = TenantId::new(str::from_utf8(name).ok()?).ok()?;
    let (position, opened) = key.all().enumerate().find_map(|(at, key)| Some((at, key.unwrap(&tenant, row).ok()?)))?;
    Some((position > 0).then(|| key.wrap(&tenant, &opened)))
}

/// `None` if no cipher opens the record. The first cipher is the active key's.
fn reencrypt(ciphers: &[RecordCipher], name: &[u8], row: &[u8]) -> Option<Change> {
    let (active, others) = ciphers.split_first()?;
    if !is_encrypted(row) || active.decrypt(name, row).is_some() {
        return Some(None);
    }
    active.encrypt(name, &others.iter().find_map(|cipher| cipher.decrypt(name, row))?).map(Some)
}

#[cfg(test)]
mod tests {
    use assent_kms::KeyFile;

    use super::*;

    /// An active key and previous ones, each of one repeated byte.
    fn keys(bytes: &[u8]) -> StorageKey {
        let lines: Vec<String> = bytes.iter().map(|byte| hex::encode([*byte; 32])).collect();
        StorageKey::open(&KeyFile::parse(lines.join("\nprevious ").as_bytes()).unwrap()).unwrap()
    }

    /// Writes a tenant's key under one storage key, and more than a batch of records under another.
    fn write(path: &Path, tenant_key: u8, record_key: u8, mark: Option<&[u8]>) {
        let db = Db::open(path, true).unwrap().with_key(&keys(&[record_key]));
        let mut batch = db.batch();
        let wrapped = keys(&[tenant_key]).wrap(&TenantId::new("acme").unwrap(), &[9; 32]);
        batch.put(Column::TenantKeys, b"acme", &wrapped).unwrap();
        batch.put(Column::State, b"plain", b"\x01plain").unwrap();
        (0..3).for_each(|row| batch.put_encrypted(&[row], &vec![row; BATCH_BYTES / 2]).unwrap());
        mark.into_iter().for_each(|mark| batch.put(Column::Meta, meta::STORAGE_KEY, mark).unwrap());
        batch.write().unwrap();
        db.sync().unwrap();
    }

    fn assert_opens_with_only(path: &Path, byte: u8) {
        let key = keys(&[byte]);
        let db = open(path, &key).unwrap();
        let wrapped = db.get(Column::TenantKeys, b"acme").unwrap().unwrap();
        assert_eq!(*key.unwrap(&TenantId::new("acme").unwrap(), &wrapped).unwrap(), [9; 32]);
        assert!((0..3).all(|row| db.get(Column::State, &[row]).unwrap() == Some(vec![row; BATCH_BYTES / 2])));
        assert_eq!(db.get(Column::State, b"plain").unwrap().unwrap(), b"\x01plain");
    }

    fn refusal(path: &Path, bytes: &[u8]) -> String {
        open(path, &keys(bytes)).err().unwrap().to_string()
    }

    #[test]
    fn a_database_moves_to_the_active_key_and_a_missing_key_changes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        write(folder.path(), 1, 1, None);
        assert!(refusal(folder.path(), &[2, 3]).contains("keys.storage lacks"));
        assert_opens_with_only(folder.path(), 1);
        drop(open(folder.path(), &keys(&[2, 3, 1])).unwrap());
        assert!(refusal(folder.path(), &[1]).contains(&keys(&[2]).id().to_string()));
        assert_opens_with_only(folder.path(), 2);
    }

    #[test]
    fn an_interrupted_rotation_is_completed_or_reversed() {
        for order in [[2, 1], [1, 2]] {
            let folder = tempfile::tempdir().unwrap();
            write(folder.path(), 2, 1, Some(b""));
            assert!(refusal(folder.path(), &order[..1]).contains("keys.storage lacks"));
            drop(open(folder.path(), &keys(&order)).unwrap());
            assert_opens_with_only(folder.path(), order[0]);
        }
    }
}

//! A database in which a checksum has failed. The mark is a file in the database's directory: it survives restarts, no checkpoint carries it,
//! and it goes only together with the tables.

use std::path::Path;

use super::super::families::Family;
use super::{Db, DbError, wrap};
use crate::support::files;
use crate::support::runtime::run_blocking;

const MARK: &str = "DAMAGED";

/// The damage that an earlier process recorded.
pub(super) fn recorded(path: &Path) -> Option<String> {
    std::fs::read(path.join(MARK)).ok().map(|text| String::from_utf8_lossy(&text).trim_end().to_owned())
}

impl Db {
    /// The first corruption that was found in this database, by this process or an earlier one.
    pub fn damage(&self) -> Option<&str> {
        self.damage.get().map(String::as_str)
    }

    /// Records a corruption, and stops compactions: RocksDB refuses all writes after a compaction has met a bad checksum.
    pub fn mark_damaged(&self, damage: &str) {
        if self.read_only || self.damage.set(damage.to_owned()).is_err() {
            return;
        }
        tracing::error!(damage, "the database is corrupt; replace this node");
        if let Err(error) = files::write_durably(&self.path.join(MARK), format!("{damage}\n").as_bytes(), 0o600) {
            tracing::error!(%error, "could not record the corruption, so it will not be remembered after a restart");
        }
        for family in Family::all().filter_map(|family| self.handle(family).ok()) {
            // If this fails, the next start disables them.
            let _ = run_blocking(|| self.inner.set_options_cf(&family, &[("disable_auto_compactions", "true")]));
        }
    }

    /// Converts every error of an open database. A corruption is recorded first, because the caller may end the process.
    pub(super) fn failed(&self, error: rocksdb::Error) -> DbError {
        if error.kind() == rocksdb::ErrorKind::Corruption {
            self.mark_damaged(error.as_ref());
        }
        wrap(&self.path, error)
    }
}

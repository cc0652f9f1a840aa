//! The index file: its schema, and the connections on which queries run.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Instant;

use rusqlite::{Connection, OpenFlags};

use super::limits::{QUERY_TIMEOUT, READERS};
use super::shape::Catalog;
use crate::feed::database::{self, DatabaseError, Result};

/// Increase it with any change to the schema or to a stored JSON value. An index of another version is rebuilt.
const VERSION: u32 = 5;
const SCHEMA: &str = "
    CREATE TABLE tenants (name TEXT PRIMARY KEY) WITHOUT ROWID;
    CREATE TABLE shapes (id INTEGER PRIMARY KEY, tenant TEXT NOT NULL, data TEXT NOT NULL);
    CREATE TABLE calls (seq INTEGER PRIMARY KEY, time INTEGER NOT NULL, shape INTEGER NOT NULL, run INTEGER, data TEXT NOT NULL);
    CREATE INDEX calls_by_shape ON calls (shape, seq);
    CREATE INDEX calls_by_run ON calls (run, seq, shape, time);
    -- The call of each later entry.
    CREATE TABLE parts (seq INTEGER PRIMARY KEY, time INTEGER NOT NULL, call INTEGER NOT NULL);
    -- Only positions, which name nobody and are therefore never deleted.
    CREATE TABLE policy_entries (tenant TEXT NOT NULL, seq INTEGER NOT NULL, PRIMARY KEY (tenant, seq)) WITHOUT ROWID;
    -- The tracker's state.
    CREATE TABLE open_calls (seq INTEGER PRIMARY KEY, time INTEGER NOT NULL, data TEXT NOT NULL);
    CREATE TABLE rollups (
        tenant TEXT NOT NULL, width INTEGER NOT NULL, start INTEGER NOT NULL, counts BLOB NOT NULL, UNIQUE (tenant, width, start));
    CREATE TABLE runs (
        key INTEGER PRIMARY KEY, tenant TEXT NOT NULL, id TEXT NOT NULL, agent TEXT, mode TEXT NOT NULL,
        last_seq INTEGER NOT NULL, last_time INTEGER NOT NULL, data TEXT NOT NULL);
    CREATE UNIQUE INDEX runs_by_id ON runs (tenant, id);
    CREATE INDEX runs_by_recency ON runs (tenant, last_seq, id);
    CREATE INDEX runs_by_mode ON runs (tenant, mode, last_seq, id);
    CREATE INDEX runs_by_agent ON runs (tenant, agent, last_seq, mode, id);
    CREATE TABLE items (seq INTEGER PRIMARY KEY, time INTEGER NOT NULL, run INTEGER NOT NULL, data TEXT NOT NULL);
    CREATE INDEX items_by_run ON items (run, seq);";
/// SQLite instructions between two checks of a query's deadline.
const DEADLINE_STEPS: i32 = 100_000;

/// One index file. A rebuild replaces the whole store, so a running query never mixes two files.
pub(super) struct Store {
    path: PathBuf,
    inode: u64,
    readers: Mutex<Vec<Connection>>,
    catalog: RwLock<Catalog>,
    is_damaged: AtomicBool,
}

impl Store {
    /// Opens or creates the file, and returns the store with its only writing connection.
    pub(super) fn open(path: &Path) -> Result<(Store, Connection)> {
        let writer = database::open(path, SCHEMA, VERSION)?;
        // A power failure may lose the last transactions, with their position. They are then read again.
        writer.execute_batch(
            "PRAGMA synchronous = NORMAL; PRAGMA cache_size = -65536; PRAGMA wal_autocheckpoint = 8000",
        )?;
        let mut catalog = Catalog::default();
        {
            let mut statement = writer.prepare("SELECT id, tenant, data FROM shapes")?;
            for row in statement.query_map([], |row| <(u32, String, String)>::try_from(row))? {
                let (id, tenant, data) = row?;
                catalog.insert(&tenant, serde_json::from_str(&data)?, id);
            }
        }
        let reader = |_| {
            let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
            let connection = Connection::open_with_flags(path, flags)?;
            // The read opens the write-ahead log now, while the path still names this file.
            connection.execute_batch("PRAGMA cache_size = -16384; SELECT count(*) FROM meta")?;
            Ok(connection)
        };
        let store = Store {
            path: path.to_owned(),
            inode: path.metadata()?.ino(),
            readers: Mutex::new((0..READERS).map(reader).collect::<Result<_>>()?),
            catalog: RwLock::new(catalog),
            is_damaged: AtomicBool::new(false),
        };
        Ok((store, writer))
    }

    /// Fails if the file was deleted or replaced, or if a query found damage.
    pub(super) fn check(&self) -> Result<()> {
        if self.is_damaged.load(Ordering::Relaxed) {
            return Err(DatabaseError::Unusable("a query found damage"));
        }
        match self.path.metadata() {
            Ok(file) if file.ino() == self.inode && file.len() > 0 => Ok(()),
            _ => Err(DatabaseError::Unusable("the file was deleted or replaced")),
        }
    }

    pub(super) fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.catalog.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn catalog_mut(&self) -> RwLockWriteGuard<'_, Catalog> {
        self.catalog.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a query in one read transaction. At most [`READERS`] threads may call this concurrently.
    pub(super) fn read<T>(&self, query: impl FnOnce(&Connection) -> Result<T>) -> Result<T> {
        let readers = || self.readers.lock().unwrap_or_else(PoisonError::into_inner);
        let reader = readers().pop();
        let result = reader.ok_or(DatabaseError::Unusable("a connection was lost")).and_then(|mut connection| {
            let result = with_deadline(&mut connection, query);
            readers().push(connection);
            result
        });
        if let Err(error) = &result
            && error.is_damage()
        {
            tracing::warn!(%error, "a query of the index failed");
            self.is_damaged.store(true, Ordering::Relaxed);
        }
        result
    }
}

fn with_deadline<T>(connection: &mut Connection, query: impl FnOnce(&Connection) -> Result<T>) -> Result<T> {
    let started = Instant::now();
    connection.progress_handler(DEADLINE_STEPS, Some(move || started.elapsed() > QUERY_TIMEOUT))?;
    let transaction = connection.transaction()?;
    query(&transaction)
}

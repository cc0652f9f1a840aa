//! SQLite helpers that the index and the notification outbox share.

use std::fs::{DirBuilder, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rusqlite::{Connection, ErrorCode, OptionalExtension};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A failed operation on a database.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DatabaseError {
    /// SQLite failed.
    #[error("{0}")]
    Sqlite(#[from] rusqlite::Error),
    /// A stored value cannot be decoded.
    #[error("a stored value is damaged: {0}")]
    Value(#[from] serde_json::Error),
    /// The file cannot be used any more.
    #[error("{0}")]
    Unusable(&'static str),
    /// The file system failed.
    #[error("{0}")]
    Io(#[from] io::Error),
}

impl DatabaseError {
    /// Whether only replacing the file helps, unlike with a full disk or a timeout.
    pub(crate) fn is_damage(&self) -> bool {
        match self {
            DatabaseError::Sqlite(error) => matches!(
                error.sqlite_error_code(),
                None | Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::Unknown)
            ),
            DatabaseError::Value(_) | DatabaseError::Unusable(_) => true,
            DatabaseError::Io(_) => false,
        }
    }
}

/// The result of an operation on a database.
pub(crate) type Result<T> = std::result::Result<T, DatabaseError>;

/// Opens a database for writing, and creates it from `schema` if it is empty. Only its owner can read it.
pub(crate) fn open(path: &Path, schema: &str, version: u32) -> Result<Connection> {
    // Closing a second descriptor of an existing file would release SQLite's POSIX locks on it.
    if !path.exists() {
        remove(path)?;
        path.parent().map(|parent| DirBuilder::new().recursive(true).mode(0o700).create(parent)).transpose()?;
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    }
    let connection = Connection::open(path)?;
    connection.execute_batch("PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 67108864")?;
    match connection.query_row("PRAGMA user_version", [], |row| row.get::<_, u32>(0))? {
        0 => connection.execute_batch(&format!(
            "BEGIN; CREATE TABLE meta (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
             {schema} PRAGMA user_version = {version}; COMMIT"
        ))?,
        found if found == version => {}
        _ => return Err(DatabaseError::Unusable("it was written by another version of the console")),
    }
    Ok(connection)
}

/// Removes a database with its write-ahead log.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    for suffix in ["", "-wal", "-shm"] {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        match std::fs::remove_file(PathBuf::from(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// Reads a value of the `meta` table.
pub(crate) fn meta<T: DeserializeOwned>(connection: &Connection, name: &str) -> Result<Option<T>> {
    let sql = "SELECT value FROM meta WHERE name = ?";
    let text: Option<String> = connection.query_row(sql, [name], |row| row.get(0)).optional()?;
    Ok(text.as_deref().map(serde_json::from_str).transpose()?)
}

/// Writes a value of the `meta` table.
pub(crate) fn set_meta(connection: &Connection, name: &str, value: &impl Serialize) -> Result<()> {
    connection.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", (name, serde_json::to_string(value)?))?;
    Ok(())
}

/// A position, time or count as SQLite stores it.
pub(crate) fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A position, time or count from a row.
pub(crate) fn unsigned(row: &rusqlite::Row<'_>, column: usize) -> rusqlite::Result<u64> {
    row.get::<_, i64>(column).map(i64::unsigned_abs)
}

/// Runs database work off the async threads.
pub(crate) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?
}

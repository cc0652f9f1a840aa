//! The state directory: the stored position, the list of rejected events, and the lock that admits one process.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

use serde_json::Value;

use super::lines;
use super::position::{Position, Scope};
use crate::terminal::output::CliError;

const POSITION: &str = "position.json";
const REJECTED: &str = "rejected.jsonl";

/// An open, locked state directory.
pub struct State {
    path: PathBuf,
    directory: File,
    /// Held until the process exits. NFS grants an exclusive lock only on a file that is open for writing.
    _lock: File,
}

impl State {
    /// Creates the directory if necessary, and locks it.
    pub fn open(path: PathBuf) -> Result<State, CliError> {
        let failed = |error: io::Error| CliError::Failed(format!("cannot use {} for --state: {error}", path.display()));
        let directory = fs::create_dir_all(&path).and_then(|()| File::open(&path)).map_err(failed)?;
        let lock = File::create(path.join("lock")).map_err(failed)?;
        match lock.try_lock() {
            Ok(()) => Ok(State { path, directory, _lock: lock }),
            Err(TryLockError::Error(error)) => Err(failed(error)),
            Err(TryLockError::WouldBlock) => Err(CliError::Failed(format!(
                "another feed is using {}; give each feed a separate --state directory",
                path.display()
            ))),
        }
    }

    /// The stored position, which must belong to `scope`; `None` for a new feed.
    pub fn load(&self, scope: &Scope) -> Result<Option<Position>, CliError> {
        let path = self.path.join(POSITION);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| CliError::Failed(format!("cannot read {}: {error}", path.display())))?,
        };
        let position: Position = serde_json::from_slice(&bytes).map_err(|error| {
            CliError::Failed(format!(
                "{} is not a feed position ({error}); delete it, and give --from with the last position that the receiver has",
                path.display()
            ))
        })?;
        if position.scope != *scope {
            return Err(CliError::Usage(format!(
                "{} belongs to a feed with {}; give these flags, or use another --state directory",
                self.path.display(),
                position.scope
            )));
        }
        Ok(Some(position))
    }

    /// Replaces the position atomically. A crash leaves the old one, so the last delivery is repeated.
    pub fn save(&self, position: &Position) -> Result<(), CliError> {
        let (path, temporary) = (self.path.join(POSITION), self.path.join("position.tmp"));
        let write = || {
            let mut file = File::create(&temporary)?;
            file.write_all(&serde_json::to_vec_pretty(position)?)?;
            file.sync_all()?;
            fs::rename(&temporary, &path)?;
            self.directory.sync_all()
        };
        write().map_err(|error| CliError::Failed(format!("cannot write {}: {error}", path.display())))
    }

    /// Durably appends a line to the list of rejected events, and returns the list's path.
    pub fn record_rejection(&self, rejection: &Value) -> Result<PathBuf, CliError> {
        let path = self.path.join(REJECTED);
        match lines::append(&path, &format!("{rejection}\n")) {
            Ok(()) => Ok(path),
            Err(error) => Err(CliError::Failed(format!("cannot write {}: {error}", path.display()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auditors::feed::position::{Cursor, Start};

    #[test]
    fn a_position_is_for_one_process_and_one_scope_and_damage_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("new/state");
        let state = State::open(path.clone()).unwrap();
        assert!(State::open(path.clone()).err().unwrap().to_string().starts_with("another feed is using"));
        let scope = Scope { tenant: Some("acme".to_owned()), ..Scope::default() };
        assert_eq!(state.load(&scope).unwrap(), None);

        let (start, cursor) = (Start { seq: 7, time: None }, Cursor::default());
        let position = Position { origin: "ledger.example".to_owned(), scope: scope.clone(), start, cursor };
        state.save(&position).unwrap();
        assert_eq!(state.load(&scope).unwrap(), Some(position));
        assert!(state.load(&Scope::default()).unwrap_err().to_string().contains("a feed with --tenant acme;"));
        fs::write(path.join(POSITION), "").unwrap();
        assert!(state.load(&scope).unwrap_err().to_string().contains("is not a feed position"));
    }
}

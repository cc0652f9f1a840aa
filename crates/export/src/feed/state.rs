//! The state directory: the stored position, the list of rejected events, and the lock that admits one process.

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use assent_platform::files::{AtomicFile, ORDINARY};
use serde_json::Value;

use super::position::{Position, Scope};
use super::{FeedError, lines};

const POSITION: &str = "position.json";
const REJECTED: &str = "rejected.jsonl";

/// An open, locked state directory.
pub struct State {
    path: PathBuf,
    /// Held until the process exits. NFS grants an exclusive lock only on a file that is open for writing.
    _lock: File,
}

impl State {
    /// Creates the directory if necessary, and locks it.
    pub fn open(path: PathBuf) -> Result<State, FeedError> {
        let failed = |error| FeedError::Io(format!("use {} for --state", path.display()), error);
        let lock = fs::create_dir_all(&path).and_then(|()| File::create(path.join("lock"))).map_err(failed)?;
        match lock.try_lock() {
            Ok(()) => Ok(State { path, _lock: lock }),
            Err(TryLockError::Error(error)) => Err(failed(error)),
            Err(TryLockError::WouldBlock) => Err(FeedError::Locked(path)),
        }
    }

    /// The stored position, which must belong to `scope`; `None` for a new feed.
    pub fn load(&self, scope: &Scope) -> Result<Option<Position>, FeedError> {
        let path = self.path.join(POSITION);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| FeedError::Io(format!("read {}", path.display()), error))?,
        };
        let position: Position = serde_json::from_slice(&bytes).map_err(|error| FeedError::Position(path, error))?;
        if position.scope != *scope {
            return Err(FeedError::OtherScope(self.path.clone(), position.scope));
        }
        Ok(Some(position))
    }

    /// Replaces the position atomically. A crash leaves the old one, so the last delivery is repeated.
    pub fn save(&self, position: &Position) -> Result<(), FeedError> {
        let path = self.path.join(POSITION);
        let written = AtomicFile::with_temporary(&path, path.with_extension("tmp"), ORDINARY).and_then(|mut file| {
            file.write_all(&serde_json::to_vec_pretty(position)?)?;
            file.commit()
        });
        written.map_err(|error| FeedError::Io(format!("write {}", path.display()), error))
    }

    /// Durably appends a line to the list of rejected events, and returns the list's path.
    pub fn record_rejection(&self, rejection: &Value) -> Result<PathBuf, FeedError> {
        let path = self.path.join(REJECTED);
        let failed = |error| FeedError::Io(format!("write {}", path.display()), error);
        lines::append(&path, &format!("{rejection}\n")).map_err(failed)?;
        Ok(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feed::position::{Cursor, Start};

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

    #[test]
    fn a_position_of_release_0_1_loads_and_is_written_back_unchanged() {
        let stored = serde_json::json!({
            "origin": "ledger.example", "scope": {"tenant": null, "types": [], "excluded_types": []},
            "start": {"seq": 0, "time": null},
            "cursor": {"last_entry": {"seq": 9, "time": 1_795_197_600_012_456u64, "leaf_hash": "ab"}, "last_event_seq": 8},
        });
        let directory = tempfile::tempdir().unwrap();
        let (state, path) = (State::open(directory.path().to_owned()).unwrap(), directory.path().join(POSITION));
        fs::write(&path, stored.to_string()).unwrap();
        state.save(&state.load(&Scope::default()).unwrap().unwrap()).unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&fs::read(path).unwrap()).unwrap(), stored);
    }
}

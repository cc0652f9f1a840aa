//! What a witness keeps: its key, and the last checkpoint that it cosigned of each ledger.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::cosignature::cosign;
use assent_ledger::hash::sha256;
use assent_ledger::keys::{Algorithm, SecretKey};
use assent_ledger::note::{Note, NoteKey};
use assent_ledger::witness::{AddCheckpoint, WitnessRefusal};
use assent_platform::files::{ORDINARY, replace};

use crate::files;
use crate::terminal::output::{CliError, warn};

pub struct WitnessState {
    pub public: NoteKey,
    key: SecretKey,
    logs: Vec<NoteKey>,
    path: PathBuf,
    /// Locked: two processes with one key could cosign two histories.
    _directory: File,
}

#[derive(Debug, thiserror::Error)]
pub enum NotCosigned {
    #[error(transparent)]
    Refused(#[from] WitnessRefusal),
    #[error(transparent)]
    Disk(#[from] io::Error),
}

impl WitnessState {
    pub fn open(path: PathBuf, name: &str, logs: Vec<NoteKey>) -> Result<WitnessState, CliError> {
        let failed = |error: &dyn core::fmt::Display| CliError::Failed(format!("{}: {error}", path.display()));
        let directory = fs::create_dir_all(&path).and_then(|()| File::open(&path)).map_err(|error| failed(&error))?;
        directory.try_lock().map_err(|_| failed(&"another witness is using this directory"))?;
        let file = path.join("witness.key");
        if !file.exists() {
            files::create_secret(&file)?;
        }
        let key = files::read_signing_key(&file)?;
        let public = NoteKey::new(name, Algorithm::CosignatureV1, key.public());
        Ok(WitnessState {
            public: public.map_err(|error| CliError::Usage(format!("--name: {error}")))?,
            key,
            logs,
            path,
            _directory: directory,
        })
    }

    /// The cosignature for a request. Its checkpoint is on disk first: a crash in between leaves a promise without a signature, never the reverse.
    pub fn add(&mut self, body: &[u8]) -> Result<String, NotCosigned> {
        let request = AddCheckpoint::parse(body).ok_or(WitnessRefusal::Malformed)?;
        let new = request.signed(&self.logs)?;
        let file = self.path.join(format!("{}.checkpoint", sha256(&[new.origin.as_str().as_bytes()])));
        let checked = request.continues(last(&file)?.as_ref(), &new);
        if let Err(why @ (WitnessRefusal::OtherRoot(_) | WitnessRefusal::Inconsistent)) = checked {
            warn(&format!("{why}; this may be evidence of a fork: {:?}", String::from_utf8_lossy(body)));
        }
        checked?;
        replace(&file, &request.note.to_bytes(), ORDINARY)?;
        let line = cosign(request.note.text(), self.public.name(), &self.key, assent_storage::now().unix_seconds());
        Ok(format!("{}\n", line.map_err(io::Error::other)?))
    }
}

/// A file that cannot be read is an error: a witness that forgot would cosign any history.
fn last(file: &Path) -> io::Result<Option<Checkpoint>> {
    let bytes = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        bytes => bytes?,
    };
    let checkpoint = Note::parse(&bytes).ok().and_then(|note| Checkpoint::parse(note.text()).ok());
    checkpoint.map(Some).ok_or_else(|| io::Error::other(format!("{} does not contain a checkpoint", file.display())))
}

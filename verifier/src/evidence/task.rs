//! The options that evidence directories and reports share.

use std::path::PathBuf;

use assent_ledger::evidence::Contents;
use assent_ledger::keys::PublicKey;

use super::directory::Directory;
use super::failure::Failure;
use crate::Attesters;
use crate::args::{self, UsageError};
use crate::words::Words;

/// A directory to verify, and the keys to trust.
#[derive(Debug)]
pub struct Task {
    dir: PathBuf,
    pub(super) root_key: PublicKey,
    pub(super) signer: Option<PublicKey>,
    pub(super) require_page: bool,
    pub(super) attesters: Attesters,
    pub(super) lineages: Vec<PathBuf>,
}

impl Task {
    pub(super) fn of(words: &Words) -> Result<Task, UsageError> {
        let root_key = args::key_of(words, "--root-key")?.ok_or(UsageError::RootKey)?;
        Ok(Task {
            dir: words.dir()?.into(),
            root_key,
            signer: args::key_of(words, "--signer")?,
            require_page: words.has("--require-page"),
            attesters: Attesters::of(words)?,
            lineages: words.files("--lineage"),
        })
    }

    /// The directory and its signed list.
    pub(super) fn open(&self) -> Result<(Directory, Contents), Failure> {
        let directory = Directory::open(&self.dir)?;
        let contents = directory.contents()?;
        if self.signer.is_some_and(|signer| signer != contents.signer) {
            return Err(Failure::Signer(contents.signer.to_string()));
        }
        Ok((directory, contents))
    }
}

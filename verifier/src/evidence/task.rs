//! The options that exports, evidence directories and reports share.

use std::path::{Path, PathBuf};

use assent_ledger::evidence::Contents;
use assent_ledger::keys::PublicKey;

use super::directory::Directory;
use super::failure::Failure;
use crate::Options;
use crate::args::{self, Format, UsageError};
use crate::input::Input;
use crate::words::Words;

/// A directory to verify, and the keys and records to trust.
#[derive(Debug)]
pub struct Task {
    pub(super) options: Options,
    pub(super) archive: Option<PathBuf>,
    pub(super) signer: Option<PublicKey>,
    pub(crate) require_page: bool,
    pub(super) lineages: Vec<PathBuf>,
    pub(super) format: Format,
}

impl Task {
    pub(crate) fn of(words: &Words) -> Result<Task, UsageError> {
        let (options, archive) = (args::trust(words)?, words.get("--archive").map(PathBuf::from));
        if options.as_of.is_some() && archive.is_none() {
            return Err(UsageError::Invalid {
                option: "--as-of",
                reason: "it applies to an archive; add --archive".to_owned(),
            });
        }
        Ok(Task {
            options,
            archive,
            signer: args::key_of(words, "--signer")?,
            require_page: words.has("--require-page"),
            lineages: words.files("--lineage"),
            format: Format::of(words),
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.options.dir
    }

    /// The directory and its signed list.
    pub(super) fn open(&self, input: &Input) -> Result<(Directory, Contents), Failure> {
        let directory = Directory::open(input)?;
        let contents = directory.contents()?;
        if self.signer.is_some_and(|signer| signer != contents.signer) {
            return Err(Failure::Signer(contents.signer.to_string()));
        }
        Ok((directory, contents))
    }
}

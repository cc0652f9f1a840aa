//! `assent keys rotate`: the three edits of the storage key's file that replace the key. Each takes effect with a rolling restart.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use assent_kms::{KeyFile, Kms, Purpose, StoredKey};
use assent_platform::files::{AtomicFile, PRIVATE};
use clap::Subcommand;

use super::wrap;
use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, cannot, warn};

/// The steps of a rotation, in order.
#[derive(Debug, Subcommand)]
pub enum Rotate {
    /// Step 1: add a new key that nodes can read with, but do not write with yet
    Add {
        /// The storage key's file, which is changed
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Wrap the new key with this key of a KMS [default: the one that wraps the active key, if any]
        #[arg(long, value_name = "KEY")]
        kms: Option<Kms>,
    },
    /// Step 2: make the new key active, once every node has it; nodes then re-encrypt their data and the backup
    Activate {
        /// The storage key's file, which is changed
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Step 3: remove the previous key, once every node reports that it is no longer needed
    Finish {
        /// The storage key's file, which is changed
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Output file with the old and the new key, to restore older backups with
        #[arg(long, value_name = "FILE")]
        save: PathBuf,
    },
}

pub fn run(context: &Context, step: &Rotate) -> Result<(), CliError> {
    let (Rotate::Add { file: path, .. } | Rotate::Activate { file: path } | Rotate::Finish { file: path, .. }) = step;
    let mut file = wrap::read(path, Purpose::Storage)?;
    let advice = match (step, file.next.take(), file.previous.is_empty()) {
        (Rotate::Add { kms, .. }, None, true) => {
            let kms = kms.as_ref().or(file.active.wrapped().map(|wrapped| &wrapped.kms));
            file.next = Some(StoredKey::new(files::random()?, Purpose::Storage, kms)?);
            "when every node reports the next key, run `assent keys rotate activate`"
        }
        (Rotate::Activate { .. }, Some(next), _) => {
            file.previous.insert(0, std::mem::replace(&mut file.active, next));
            "when every node reports that it no longer needs the previous key, run `assent keys rotate finish`"
        }
        (Rotate::Finish { save, .. }, None, false) => {
            files::write_secret(save, file.to_text().as_bytes())?;
            file.previous.clear();
            "keep the saved file away from the nodes, for as long as you keep older backups"
        }
        (_, next, has_no_previous) => {
            let (state, step) = match (next, has_no_previous) {
                (Some(_), _) => ("has a next key", "activate"),
                (None, false) => ("has a previous key", "finish"),
                (None, true) => ("has only one key", "add"),
            };
            return Err(CliError::Usage(format!("{} {state}, so the next step is `{step}`", path.display())));
        }
    };
    replace(path, &file).map_err(cannot("replace", path))?;
    wrap::print(context, &file)?;
    warn(&format!("copy {} to every node and do a rolling restart; {advice}", path.display()));
    Ok(())
}

/// Replaces the file, or the target of a link, and keeps its owner and mode. A crash leaves the old content or the new.
fn replace(path: &Path, file: &KeyFile) -> io::Result<()> {
    let target = path.canonicalize()?;
    let (old, mut new) = (fs::metadata(&target)?, AtomicFile::new(&target, PRIVATE)?);
    new.write_all(file.to_text().as_bytes())?;
    new.copy_owner(&old)?;
    new.file().set_permissions(old.permissions())?;
    new.commit()
}

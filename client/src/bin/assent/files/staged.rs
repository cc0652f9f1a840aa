//! A directory that gets its name only when it is complete.

use std::fs;
use std::path::{Path, PathBuf};

use crate::files;
use crate::terminal::output::{CliError, cannot};

/// A directory under a temporary name. It is deleted unless it is published.
pub struct StagedDirectory {
    out: PathBuf,
    unfinished: PathBuf,
}

impl StagedDirectory {
    /// Replaces what an interrupted attempt left.
    pub fn create(out: &Path) -> Result<StagedDirectory, CliError> {
        let mut name = out.file_name().unwrap_or_default().to_owned();
        name.push(".unfinished");
        let unfinished = out.with_file_name(name);
        if unfinished.exists() {
            fs::remove_dir_all(&unfinished).map_err(cannot("write", &unfinished))?;
        }
        fs::create_dir_all(&unfinished).map_err(cannot("write", &unfinished))?;
        Ok(StagedDirectory { out: out.to_owned(), unfinished })
    }

    /// Writes a file that only its owner can read.
    pub fn write(&self, path: &str, bytes: &[u8]) -> Result<(), CliError> {
        let path = self.unfinished.join(path);
        let parent = path.parent().unwrap_or(&self.unfinished);
        fs::create_dir_all(parent).map_err(cannot("write", parent))?;
        files::write_secret(&path, bytes)
    }

    pub fn publish(self) -> Result<(), CliError> {
        assent_platform::files::rename(&self.unfinished, &self.out).map_err(cannot("write", &self.out))
    }
}

impl Drop for StagedDirectory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.unfinished);
    }
}

//! Reads an evidence directory and checks its files against the signed list.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{io, mem};

use assent_evidence::{EvidenceError, Files, file_bytes_max};
use assent_ledger::evidence::{CONTENTS, Contents, Listed};

use super::failure::Failure;
use crate::input::{Beside, Input, list, unreadable};
use crate::layout::read_capped;
use crate::side_files::{LINE_ENDINGS, line_ending_variants};

/// The names in an evidence directory.
pub struct Directory {
    root: PathBuf,
    /// Relative paths, without side files.
    paths: BTreeSet<String>,
    pub side_files: Vec<String>,
    pub beside: Beside,
}

impl Directory {
    /// Lists the directory that has the signed list.
    pub fn open(input: &Input) -> io::Result<Directory> {
        let root = input.find_one(&[CONTENTS])?.unwrap_or_else(|| input.directory().to_owned());
        let mut beside = input.beside(&root)?;
        let mut directory =
            Directory { root, paths: BTreeSet::new(), side_files: mem::take(&mut beside.side_files), beside };
        directory.collect("")?;
        Ok(directory)
    }

    fn collect(&mut self, prefix: &str) -> io::Result<()> {
        let (entries, side_files) = list(&self.root.join(prefix))?;
        self.side_files.extend(side_files.iter().map(|name| format!("{prefix}{name}")));
        for (name, kind) in entries {
            let path = format!("{prefix}{name}");
            if kind.is_dir() && prefix.is_empty() {
                self.collect(&format!("{path}/"))?;
            } else if kind.is_file() || kind.is_dir() {
                // The format has no deeper directories, so one is reported as unlisted.
                self.paths.insert(path);
            } else {
                // A pipe would block the reader, and a link can lead out of the directory.
                return Err(io::Error::other(format!("{path} is not a regular file")));
            }
        }
        Ok(())
    }

    /// The list of files, after checking its signature by the key that it names.
    pub fn contents(&self) -> Result<Contents, Failure> {
        let bytes = self.read(CONTENTS)?;
        Contents::verify(&bytes).map_err(|error| {
            let is_converted = line_ending_variants(&bytes).iter().any(|bytes| Contents::verify(bytes).is_ok());
            EvidenceError::file(CONTENTS, if is_converted { LINE_ENDINGS.to_owned() } else { error.to_string() }).into()
        })
    }

    /// The listed files. The directory must contain exactly these.
    pub fn files(&self, contents: &Contents) -> Result<Files, Failure> {
        self.check_listing(contents)?;
        let files = contents.files.iter().map(|listed| Ok((listed.path.clone(), self.file(listed)?)));
        files.collect()
    }

    /// One listed file.
    pub fn file(&self, listed: &Listed) -> Result<Vec<u8>, Failure> {
        let bytes = self.read(&listed.path)?;
        let matches = |bytes: &[u8]| Listed::new(listed.path.clone(), bytes) == *listed;
        if matches(&bytes) {
            return Ok(bytes);
        }
        let is_converted = line_ending_variants(&bytes).iter().any(|bytes| matches(bytes));
        let reason = if is_converted { LINE_ENDINGS } else { "the file was altered" };
        Err(EvidenceError::file(&listed.path, reason).into())
    }

    /// Checks that every file is listed, and none twice.
    pub fn check_listing(&self, contents: &Contents) -> Result<(), EvidenceError> {
        let mut listed = BTreeSet::new();
        if let Some(twice) = contents.files.iter().find(|file| !listed.insert(file.path.as_str())) {
            return Err(EvidenceError::file(&twice.path, "the file is listed twice"));
        }
        match self.paths.iter().find(|path| *path != CONTENTS && !listed.contains(path.as_str())) {
            Some(path) => Err(EvidenceError::file(path, "the file was added after the directory was signed")),
            None => Ok(()),
        }
    }

    /// Reads only paths that the listing found, so a forged list cannot name a file outside the directory.
    fn read(&self, path: &str) -> Result<Vec<u8>, Failure> {
        if !self.paths.contains(path) {
            return Err(EvidenceError::Missing(path.to_owned()).into());
        }
        let (file, max) = (self.root.join(path), file_bytes_max(path));
        let bytes = read_capped(&file, max).map_err(|error| unreadable(&file, &error))?;
        bytes.ok_or_else(|| EvidenceError::file(path, format_args!("the file is longer than {max} bytes")).into())
    }
}

//! Reads an evidence directory and checks its files against the signed list.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use assent_evidence::{EvidenceError, Files, file_bytes_max};
use assent_ledger::evidence::{CONTENTS, Contents, Listed};

use super::failure::Failure;
use crate::layout::read_capped;
use crate::side_files::{LINE_ENDINGS, is_side_file, line_ending_variants};

/// Levels of wrapping directories, as unpacking a zip file creates, that are skipped.
const WRAPPERS_MAX: usize = 3;

/// The names in an evidence directory.
pub struct Directory {
    root: PathBuf,
    /// Relative paths, without side files.
    paths: BTreeSet<String>,
    pub side_files: Vec<String>,
}

impl Directory {
    /// Lists a directory. If its only content is another directory, lists that one: no file is left outside the verdict.
    pub fn open(path: &Path) -> io::Result<Directory> {
        if path.is_file() {
            let advice = "if it is a zip or tar archive, unpack it and verify the directory";
            return Err(io::Error::other(format!("{} is a file, not a directory; {advice}", path.display())));
        }
        let mut directory = Directory { root: path.to_owned(), paths: BTreeSet::new(), side_files: Vec::new() };
        for _ in 0..WRAPPERS_MAX {
            let (entries, side_files) = list(&directory.root)?;
            let [(name, kind)] = entries.as_slice() else { break };
            if !kind.is_dir() {
                break;
            }
            directory.root.push(name);
            directory.side_files.extend(side_files);
        }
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
        let inner = self.paths.iter().find_map(|path| path.strip_suffix(CONTENTS)?.strip_suffix('/'));
        if let Some(inner) = inner.filter(|_| !self.paths.contains(CONTENTS)) {
            let (outer, inner) = (self.root.display(), self.root.join(inner));
            let text = format!("{outer} is not an evidence directory, but {} may be; verify that one", inner.display());
            return Err(io::Error::other(text).into());
        }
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

/// A name in a directory and its type.
type Item = (String, fs::FileType);

/// A directory's entries, and separately the names of its side files.
fn list(dir: &Path) -> io::Result<(Vec<Item>, Vec<String>)> {
    let (mut entries, mut side_files) = (Vec::new(), Vec::new());
    for entry in fs::read_dir(dir).map_err(|error| unreadable(dir, &error))? {
        let entry = entry?;
        match entry.file_name().to_string_lossy().into_owned() {
            name if is_side_file(&name) => side_files.push(name),
            name => entries.push((name, entry.file_type()?)),
        }
    }
    Ok((entries, side_files))
}

fn unreadable(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot read {}: {error}", path.display()))
}

//! The path on the command line: a directory, or a zip or tar file that is unpacked first, and the directory in it that has the content.

mod unpack;

use std::io;
use std::path::{Path, PathBuf};

use crate::side_files::is_side_file;
use crate::system::{TempDir, fs, is_file};

/// Levels below the given directory that are searched. Unpacking a zip file adds one or two.
pub const SEARCH_DEPTH_MAX: usize = 3;

/// A directory to read.
pub enum Input {
    Given(PathBuf),
    /// It is deleted when this is dropped.
    Unpacked(TempDir),
}

impl Input {
    pub fn open(path: &Path) -> io::Result<Input> {
        if !is_file(path) {
            return Ok(Input::Given(path.to_owned()));
        }
        let unpacked =
            unpack::unpack(path).map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
        Ok(Input::Unpacked(unpacked))
    }

    pub fn directory(&self) -> &Path {
        match self {
            Input::Given(path) => path,
            Input::Unpacked(directory) => directory.path(),
        }
    }

    /// The topmost directories that contain one of these files. Links are not followed.
    pub fn find(&self, files: &[&str]) -> io::Result<Vec<PathBuf>> {
        let mut level = vec![self.directory().to_owned()];
        for _ in 0..=SEARCH_DEPTH_MAX {
            let found = level.iter().filter(|directory| files.iter().any(|file| is_file(&directory.join(file))));
            let found: Vec<PathBuf> = found.cloned().collect();
            if !found.is_empty() {
                return Ok(found);
            }
            let entries = level
                .iter()
                .flat_map(|directory| list(directory).unwrap_or_default().0.into_iter().map(move |it| (directory, it)));
            level =
                entries.filter(|(_, (_, kind))| kind.is_dir()).map(|(parent, (name, _))| parent.join(name)).collect();
        }
        list(self.directory()).map(|_| Vec::new())
    }

    /// The one directory that [`Input::find`] finds, if any.
    pub fn find_one(&self, files: &[&str]) -> io::Result<Option<PathBuf>> {
        let mut found = self.find(files)?;
        if let [one, other, ..] = found.as_slice() {
            let (count, one, other) = (found.len(), self.relative(one), self.relative(other));
            return Err(io::Error::other(format!(
                "it contains {count} directories to verify, such as {one} and {other}; name one"
            )));
        }
        Ok(found.pop())
    }

    pub fn relative(&self, inner: &Path) -> String {
        inner.strip_prefix(self.directory()).unwrap_or(inner).display().to_string()
    }

    /// Everything outside the directory `inner`.
    pub fn beside(&self, inner: &Path) -> io::Result<Beside> {
        let mut beside = Beside { inner: self.relative(inner), ..Beside::default() };
        for child in
            inner.ancestors().take_while(|child| child.starts_with(self.directory()) && *child != self.directory())
        {
            let parent = child.parent().unwrap_or(self.directory());
            let (entries, side_files) = list(parent)?;
            let paths = entries.iter().map(|(name, _)| parent.join(name)).filter(|path| path != child);
            beside.files.extend(paths.map(|path| self.relative(&path)));
            beside.side_files.extend(side_files.iter().map(|name| self.relative(&parent.join(name))));
        }
        Ok(beside)
    }
}

/// The files and directories that were given with the verified directory.
#[derive(Debug, Default)]
pub struct Beside {
    /// The verified directory; all paths are relative to the given one.
    pub inner: String,
    pub files: Vec<String>,
    pub side_files: Vec<String>,
}

impl Beside {
    /// `None` if there are none.
    pub fn notice(&self) -> Option<String> {
        (!self.files.is_empty()).then(|| format!("not part of {}, and unverified: {}", self.inner, named(&self.files)))
    }
}

/// The first few paths.
pub fn named(paths: &[String]) -> String {
    const NAMED_MAX: usize = 10;
    let (named, more) = paths.split_at(paths.len().min(NAMED_MAX));
    named.join(", ") + &if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) }
}

/// A name in a directory and its type.
pub type Item = (String, fs::FileType);

/// A directory's entries in order, and separately the names of its side files.
pub fn list(dir: &Path) -> io::Result<(Vec<Item>, Vec<String>)> {
    let (mut entries, mut side_files) = (Vec::new(), Vec::new());
    for entry in fs::read_dir(dir).map_err(|error| unreadable(dir, &error))? {
        let entry = entry?;
        match entry.file_name().to_string_lossy().into_owned() {
            name if is_side_file(&name) => side_files.push(name),
            name => entries.push((name, entry.file_type()?)),
        }
    }
    entries.sort_by(|one, other| one.0.cmp(&other.0));
    Ok((entries, side_files))
}

pub fn unreadable(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot read {}: {error}", path.display()))
}

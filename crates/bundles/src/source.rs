//! A policy bundle as people keep it: one file, or a folder whose Rego modules and data lie beside the `bundle.yaml`.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use flate2::{Compression, GzBuilder};

use crate::text::without_utf16;

/// The files that hold the sections of a bundle.
pub(crate) const OWN_FILES: [&str; 2] = ["bundle.yaml", "assent.yaml"];
/// The data documents of OPA.
const DATA_FILES: [&str; 3] = ["data.json", "data.yaml", "data.yml"];
/// What only means something at the top of a bundle.
const TOP_FILES: [&str; 2] = [".manifest", ".signatures.json"];
/// Most bytes of a bundle's files together: the kernel unpacks no more.
const BYTES_MAX: u64 = 4 << 20;
/// Most bytes of a source that is offered.
const OFFERED_BYTES_MAX: u64 = 1 << 20;
/// Deepest folder in which data may lie.
const DEPTH_MAX: usize = 8;

/// What is offered of a bundle, and what is not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BundleSource {
    /// The file's bytes, with UTF-16 converted to UTF-8; an archive where a folder has more than one file of the bundle.
    pub bytes: Vec<u8>,
    /// Files and folders in the bundle's folder that are no part of it.
    pub ignored: Vec<PathBuf>,
}

impl BundleSource {
    /// Reads a bundle's file, or the folder in which it lies.
    pub fn read(path: &Path) -> io::Result<BundleSource> {
        if !path.is_dir() {
            return Ok(BundleSource { bytes: without_utf16(fs::read(path)?), ignored: Vec::new() });
        }
        let Some(own) = OWN_FILES.iter().find(|name| path.join(name).is_file()) else {
            return Err(io::Error::new(
                ErrorKind::NotFound,
                "the directory has neither a bundle.yaml nor an assent.yaml",
            ));
        };
        let (mut files, mut ignored) = (Vec::new(), Vec::new());
        collect(path, Path::new(""), &mut files, &mut ignored)?;
        let is_alone = files.iter().all(|file| file.as_os_str() == *own);
        let bytes = if is_alone { without_utf16(fs::read(path.join(own))?) } else { pack(path, &files)? };
        Ok(BundleSource { bytes, ignored })
    }
}

/// Sorts what lies in a folder by whether it belongs to the bundle. Hidden files are passed over; neither are those that Kubernetes keeps
/// behind the links of a mounted ConfigMap.
fn collect(root: &Path, folder: &Path, files: &mut Vec<PathBuf>, ignored: &mut Vec<PathBuf>) -> io::Result<()> {
    let entries: io::Result<Vec<_>> = fs::read_dir(root.join(folder))?.collect();
    let mut names: Vec<_> = entries?.into_iter().map(|entry| entry.file_name()).collect();
    names.sort();
    let is_top = folder.as_os_str().is_empty();
    for name in names {
        let path = folder.join(&name);
        let full = root.join(&path);
        let is = |known: &[&str]| known.iter().any(|known| name == **known);
        if name.as_encoded_bytes().starts_with(b".") && !(is_top && is(&TOP_FILES)) {
            continue;
        }
        if full.is_dir() {
            let is_other_bundle = OWN_FILES.iter().any(|own| full.join(own).is_file());
            if is_other_bundle || path.components().count() > DEPTH_MAX {
                ignored.push(full);
            } else {
                collect(root, &path, files, ignored)?;
            }
        } else if (is_top && (is(&OWN_FILES) || is(&TOP_FILES)))
            || is(&DATA_FILES)
            || path.extension() == Some(OsStr::new("rego"))
        {
            files.push(path);
        } else if !is(&["Thumbs.db", "desktop.ini"]) {
            ignored.push(full);
        }
    }
    Ok(())
}

/// The same files always make the same archive, so that they have the same hash: it knows no times and no owners, and is compressed only where
/// it would be too large.
fn pack(root: &Path, files: &[PathBuf]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    let mut left = BYTES_MAX;
    for path in files {
        let mut content = Vec::new();
        File::open(root.join(path))?.take(left.saturating_add(1)).read_to_end(&mut content)?;
        let size = u64::try_from(content.len()).unwrap_or(u64::MAX);
        left = left.checked_sub(size).ok_or_else(|| {
            io::Error::new(ErrorKind::FileTooLarge, format!("the bundle's files have more than {BYTES_MAX} bytes"))
        })?;
        let content = without_utf16(content);
        let mut header = tar::Header::new_ustar();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, content.as_slice())?;
    }
    let archive = archive.into_inner()?;
    let fits = u64::try_from(archive.len()).is_ok_and(|size| size < OFFERED_BYTES_MAX - OFFERED_BYTES_MAX / 64);
    let level = if fits { Compression::none() } else { Compression::best() };
    let mut packed = Vec::new();
    GzBuilder::new().read(archive.as_slice(), level).read_to_end(&mut packed)?;
    Ok(packed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(files: &[&str]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for name in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("of {name}")).unwrap();
        }
        folder
    }

    fn names(archive: &[u8]) -> Vec<String> {
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(archive));
        let names = archive.entries().unwrap().map(|entry| entry.unwrap().path().unwrap().display().to_string());
        names.collect()
    }

    #[test]
    fn a_bundle_without_other_files_is_its_file() {
        let folder = folder(&[
            "bundle.yaml",
            "README.md",
            ".git/data.json",
            "cases/a.yaml",
            "other/bundle.yaml",
            "other/x.rego",
        ]);
        let read = BundleSource::read(folder.path()).unwrap();
        assert_eq!(read.bytes, b"of bundle.yaml");
        let ignored = ["README.md", "cases/a.yaml", "other"].map(|name| folder.path().join(name));
        assert_eq!(read.ignored, ignored);
        assert_eq!(BundleSource::read(&folder.path().join("bundle.yaml")).unwrap().bytes, read.bytes);
    }

    #[test]
    fn what_lies_beside_a_bundle_is_packed_with_it() {
        let files =
            ["bundle.yaml", ".manifest", "limits/data.json", "m.rego", "lib/m.rego", "lib/.manifest", ".DS_Store"];
        let read = BundleSource::read(folder(&files).path()).unwrap();
        assert_eq!(names(&read.bytes), [".manifest", "bundle.yaml", "lib/m.rego", "limits/data.json", "m.rego"]);
        assert!(read.ignored.is_empty(), "{:?}", read.ignored);
        assert_eq!(BundleSource::read(folder(&files).path()).unwrap().bytes, read.bytes, "the same bytes each time");
    }

    #[test]
    fn a_folder_without_a_bundle_says_so() {
        let error = BundleSource::read(folder(&["m.rego"]).path()).unwrap_err();
        assert!(error.to_string().contains("bundle.yaml"), "{error}");
        let large = folder(&["bundle.yaml", "data.json"]);
        File::create(large.path().join("data.json")).unwrap().set_len(BYTES_MAX + 1).unwrap();
        assert_eq!(BundleSource::read(large.path()).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }
}

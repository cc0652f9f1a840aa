//! The archive's directory: which ledgers, spans and objects are there. Lists names and lengths; never follows symbolic links.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use assent_ledger::archive::{Base, Layout, SharedSpans, SpanFolder, SpanName, SpanObject, ledger_prefix};
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::keys::PublicKey;
use assent_ledger::limits::{LINEAGE_BYTES_MAX, NOTE_BYTES_MAX};
use assent_ledger::lineage::{self, Lineage};
use assent_ledger::witness;

use crate::VerifyError;
use crate::input::SEARCH_DEPTH_MAX;
use crate::packs::Packs;
use crate::side_files::is_side_file;
use crate::stream::Place;
use crate::system::{self, fs};

/// One ledger's directory.
#[derive(Debug, Clone)]
pub struct LedgerDir {
    /// How findings call it.
    pub prefix: String,
    /// The directory that holds the layouts' folders.
    pub dir: PathBuf,
    /// The lineages that lost anchored entries, newest first. The newest began this archive.
    pub losses: Vec<Lineage>,
    /// The part of this archive that is in earlier archives.
    shared: SharedSpans,
}

impl LedgerDir {
    /// A directory that shares nothing.
    pub fn new(prefix: String, dir: PathBuf) -> LedgerDir {
        LedgerDir { prefix, dir, losses: Vec::new(), shared: SharedSpans::default() }
    }

    /// The archive with the span, base and attestations of a checkpoint size.
    pub fn at(&self, size: TreeSize) -> LedgerDir {
        self.of_lineage(self.shared.lineage_at(size))
    }

    /// The entries of a subdirectory, with the shared ones. `size_of` gives the checkpoint size that a name belongs to.
    pub fn entries(&self, name: &str, size_of: fn(&str) -> Option<TreeSize>) -> Result<Vec<fs::DirEntry>, VerifyError> {
        let mut found = Vec::new();
        for lineage in self.shared.lineages_from(TreeSize(0)).into_iter().map(Some).chain([None]) {
            let dir = self.of_lineage(lineage).dir.join(name);
            let failed = |source| VerifyError::Io { path: dir.clone(), source };
            for entry in is_dir(&dir).then(|| fs::read_dir(&dir)).transpose().map_err(failed)?.into_iter().flatten() {
                let entry = entry.map_err(failed)?;
                let size = entry.file_name().to_str().and_then(size_of);
                found.extend(size.is_none_or(|size| self.shared.lineage_at(size) == lineage).then_some(entry));
            }
        }
        Ok(found)
    }

    /// An earlier archive, or this one for `None`.
    pub fn of_lineage(&self, lineage: Option<u32>) -> LedgerDir {
        let Some(number) = lineage else { return LedgerDir::new(self.prefix.clone(), self.dir.clone()) };
        let (ledger, dir) = (self.prefix.split('/').next().unwrap_or_default(), self.dir.join(".."));
        if number == 0 {
            return LedgerDir::new(ledger.to_owned(), dir);
        }
        let folder = lineage::archive_folder(number);
        LedgerDir::new(format!("{ledger}/{folder}"), dir.join(folder))
    }

    /// Reads the list of shared spans.
    pub fn with_shared(self) -> Result<LedgerDir, VerifyError> {
        let path = self.dir.join(SharedSpans::FILE);
        // The ledger's first archive, which has the lineage notes, shares nothing.
        if !is_file(&path) || (self.losses.is_empty() && is_dir(&self.dir.join(lineage::NOTES))) {
            return Ok(self);
        }
        let size_max = self.losses.first().map_or(TreeSize(u64::MAX), |lineage| lineage.size);
        let malformed = || {
            io::Error::other(
                "the list of shared spans is malformed, exceeds its lineage, or has converted line endings",
            )
        };
        let parse =
            |bytes: Option<Vec<u8>>| bytes.and_then(|bytes| SharedSpans::parse(&bytes, size_max)).ok_or_else(malformed);
        let shared = read_capped(&path, LINEAGE_BYTES_MAX).and_then(parse);
        Ok(LedgerDir { shared: shared.map_err(|source| VerifyError::Io { path, source })?, ..self })
    }
}

/// One span's directory and what lies in it.
#[derive(Debug, Clone)]
pub struct SpanDir {
    /// First entry and checkpoint size, as the directory's name states them.
    pub name: SpanName,
    /// How it is laid out.
    pub layout: Layout,
    /// The directory.
    pub dir: PathBuf,
    /// Path for findings.
    pub shown: String,
    /// The objects that are there. Tenants' bundles and payloads are among them whether they are files or parts of packs.
    pub present: Vec<SpanObject>,
    /// The parts of the packs; nothing in the first layout.
    pub packs: Packs,
    /// What is there and has no name of an object.
    pub unknown: Vec<String>,
    /// Side files and unfinished uploads.
    pub debris: Vec<String>,
}

impl SpanDir {
    /// The path of an object for findings: that of the pack for what lies in one.
    pub fn shown(&self, object: &SpanObject) -> String {
        match self.packs.part(object) {
            Some((pack, _)) => format!("{}/{pack}", self.shown),
            None => format!("{}/{object}", self.shown),
        }
    }

    /// Where an object's bytes lie.
    pub fn place(&self, object: &SpanObject) -> Place {
        match self.packs.part(object) {
            Some((pack, part)) => Place { path: self.path(&pack), part: Some((part.offset, part.length)) },
            None => Place::whole(self.path(object)),
        }
    }

    /// The path of a file on disk.
    pub fn path(&self, object: &SpanObject) -> PathBuf {
        self.dir.join(object.to_string())
    }

    /// Whether the object is there.
    pub fn has(&self, object: &SpanObject) -> bool {
        self.present.binary_search(object).is_ok()
    }

    /// First entry.
    pub const fn start(&self) -> u64 {
        self.name.start.0
    }

    /// Entry after the last.
    pub const fn end(&self) -> u64 {
        self.name.end.0
    }
}

/// Chooses the ledger: the one of `origin`, or the only one. `dir` is a ledger's own directory or one above it. `None` if there is no ledger.
pub fn find_ledger(
    dir: &Path,
    origin: Option<&Origin>,
    root_key: &PublicKey,
) -> Result<Option<LedgerDir>, VerifyError> {
    if system::is_file(dir) {
        let source = io::Error::other("this command needs a directory; unpack the file first");
        return Err(VerifyError::Io { path: dir.to_path_buf(), source });
    }
    let mut level = subdirectories(dir).map_err(|source| VerifyError::Io { path: dir.to_path_buf(), source })?;
    let mut found = Vec::from_iter(is_ledger(dir).then(|| renamed_ledger(dir)));
    for _ in 0..SEARCH_DEPTH_MAX {
        if !found.is_empty() {
            break;
        }
        let named = |dir: &PathBuf| Some(LedgerDir::new(dir.file_name()?.to_str()?.to_owned(), dir.clone()));
        found = level.iter().filter(|dir| is_ledger(dir)).filter_map(named).collect();
        if found.is_empty() {
            level = level.iter().flat_map(|dir| subdirectories(dir).unwrap_or_default()).collect();
        }
    }
    found.sort_by(|a, b| a.prefix.cmp(&b.prefix));
    if let Some(origin) = origin {
        let prefix = ledger_prefix(origin);
        found.retain(|l| l.prefix == prefix);
    }
    if found.len() > 1 {
        let names = found.iter().map(|l| l.prefix.as_str()).collect::<Vec<_>>().join(", ");
        return Err(VerifyError::SeveralLedgers { names });
    }
    found.pop().map(|ledger| newest_archive(ledger, root_key).with_shared()).transpose()
}

fn is_ledger(dir: &Path) -> bool {
    let shares_spans = is_file(&dir.join(SharedSpans::FILE)) && has_spans(&dir.join(".."));
    has_spans(dir) || shares_spans || (is_dir(&dir.join(lineage::NOTES)) && !later_archives(dir).is_empty())
}

/// Whether the format defines a name in a ledger's directory.
pub fn is_ledger_entry(name: &str) -> bool {
    let is_later_archive = name.strip_prefix("from-").is_some_and(|number| number.parse::<u32>().is_ok());
    let folders = [Base::FOLDER, witness::FOLDER, lineage::NOTES, SharedSpans::FILE];
    is_later_archive || folders.contains(&name) || Layout::ALL.iter().any(|layout| layout.folder() == name)
}

fn has_spans(dir: &Path) -> bool {
    Layout::ALL.iter().any(|layout| is_dir(&dir.join(layout.folder())))
}

/// The archives of later lineages, which remain when all spans of the first have expired.
pub fn later_archives(dir: &Path) -> Vec<PathBuf> {
    subdirectories(dir).unwrap_or_default().into_iter().filter(|dir| has_spans(dir)).collect()
}

fn subdirectories(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir)?.collect::<io::Result<Vec<_>>>()?;
    let entries = entries.iter().filter(|entry| !is_side_file(&entry.file_name().to_string_lossy()));
    Ok(entries.map(fs::DirEntry::path).filter(|path| system::is_dir(path)).collect())
}

/// A ledger's own directory, which may have any name. Its prefix, which selects the lineage notes, comes from its first checkpoint or a base.
fn renamed_ledger(dir: &Path) -> LedgerDir {
    let ledger = LedgerDir::new(".".to_owned(), dir.to_path_buf());
    let origin = || {
        let span = open_span(&ledger, *list_spans(&ledger).ok()?.0.first()?).ok()?;
        let path = span.has(&SpanObject::Checkpoint).then(|| span.path(&SpanObject::Checkpoint))?;
        String::from_utf8(read_capped(&path, NOTE_BYTES_MAX).ok()??).ok()?.lines().next()?.parse::<Origin>().ok()
    };
    let from_base = |dir| crate::bases::origin(&LedgerDir { dir, ..ledger.clone() });
    match origin().or_else(|| [dir.to_path_buf()].into_iter().chain(later_archives(dir)).find_map(from_base)) {
        Some(origin) => LedgerDir { prefix: ledger_prefix(&origin), ..ledger },
        None => ledger,
    }
}

/// Whether the text object at a finding's path, or the manifest of the span at that path, has Windows line endings.
pub fn has_converted_line_endings(ledger: &LedgerDir, shown: &str) -> bool {
    let Some(path) = shown.strip_prefix(&ledger.prefix).and_then(|path| path.strip_prefix('/')) else { return false };
    let path = ledger.dir.join(path);
    let path = if is_dir(&path) { path.join(SpanObject::Manifest.to_string()) } else { path };
    if !is_file(&path) {
        return false;
    }
    let text = read_capped(&path, NOTE_BYTES_MAX).ok().flatten().and_then(|bytes| String::from_utf8(bytes).ok());
    text.is_some_and(|text| text.ends_with("\r\n"))
}

/// The archive in which the ledger continues: each lineage that lost anchored entries has begun one.
fn newest_archive(ledger: LedgerDir, root_key: &PublicKey) -> LedgerDir {
    let losses = crate::losses::declared(&ledger, root_key);
    let Some(folder) = losses.first().map(|newest| lineage::archive_folder(newest.number)) else { return ledger };
    LedgerDir { losses, ..LedgerDir::new(format!("{}/{folder}", ledger.prefix), ledger.dir.join(&folder)) }
}

pub fn is_file(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_file())
}

fn is_dir(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir())
}

/// The spans' directories of both layouts in the order of the spans, and what else lies beside them.
pub fn list_spans(ledger: &LedgerDir) -> Result<(Vec<SpanFolder>, Vec<String>), VerifyError> {
    let (mut folders, mut unknown) = (Vec::new(), Vec::new());
    for layout in Layout::ALL {
        for entry in ledger.entries(layout.folder(), |name| Some(name.parse::<SpanName>().ok()?.end))? {
            let text = entry.file_name().to_string_lossy().into_owned();
            match text.parse::<SpanName>() {
                Ok(span) if entry.file_type().is_ok_and(|t| t.is_dir()) => folders.push(SpanFolder { span, layout }),
                _ => unknown.push(text),
            }
        }
    }
    folders.sort_unstable();
    unknown.sort_unstable();
    Ok((folders, unknown))
}

/// Lists one span's objects.
pub fn open_span(ledger: &LedgerDir, folder: SpanFolder) -> Result<SpanDir, VerifyError> {
    let SpanFolder { span: name, layout } = folder;
    let ledger = ledger.at(name.end);
    let dir = ledger.dir.join(folder.to_string());
    let shown = format!("{}/{folder}", ledger.prefix);
    let (present, unknown, debris, packs) = (Vec::new(), Vec::new(), Vec::new(), Packs::default());
    let mut span = SpanDir { name, layout, dir: dir.clone(), shown, present, packs, unknown, debris };
    collect(&dir, "", 0, &mut span)?;
    if layout == Layout::Packed {
        span.packs = Packs::read(&span)?;
        span.present.extend(span.packs.present());
    }
    span.present.sort_unstable();
    span.unknown.sort_unstable();
    Ok(span)
}

/// Objects lie at most two directories deep: `tenants/<id>/<object>`.
fn collect(dir: &Path, prefix: &str, depth: u8, span: &mut SpanDir) -> Result<(), VerifyError> {
    let failed = |source| VerifyError::Io { path: dir.to_path_buf(), source };
    for entry in fs::read_dir(dir).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
        let kind = entry.file_type().map_err(failed)?;
        if is_side_file(&entry.file_name().to_string_lossy()) {
            span.debris.push(path);
            continue;
        }
        if kind.is_dir() && depth < 2 {
            collect(&entry.path(), &format!("{path}/"), depth + 1, span)?;
            continue;
        }
        match path.parse::<SpanObject>() {
            Ok(object) if kind.is_file() && span.layout.has(&object) => span.present.push(object),
            _ if kind.is_file() && is_staged(&path) => span.debris.push(path),
            _ => span.unknown.push(path),
        }
    }
    Ok(())
}

/// Whether a file is named `<object>#<number>`, as an interrupted upload leaves it.
fn is_staged(path: &str) -> bool {
    path.rsplit_once('#').is_some_and(|(object, number)| {
        object.parse::<SpanObject>().is_ok() && !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit())
    })
}

/// Reads a file of at most `max` bytes; `Ok(None)` when it is longer.
pub fn read_capped(path: &Path, max: usize) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    let limit = u64::try_from(max).unwrap_or(u64::MAX).saturating_add(1);
    let read = fs::File::open(path)?.take(limit).read_to_end(&mut bytes);
    // As any other failed allocation does. A caller could take the error for a missing or damaged file, and give a verdict.
    if cfg!(target_family = "wasm") && read.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::OutOfMemory) {
        std::process::abort();
    }
    read?;
    Ok((bytes.len() <= max).then_some(bytes))
}

/// Tenants that have a bundle in the span, by opaque id.
pub fn tenant_bundles(span: &SpanDir) -> BTreeMap<assent_ledger::hash::Hash, SpanObject> {
    let bundle = |o: &SpanObject| match o {
        SpanObject::TenantBundle(id) => Some((*id, *o)),
        _ => None,
    };
    span.present.iter().filter_map(bundle).collect()
}

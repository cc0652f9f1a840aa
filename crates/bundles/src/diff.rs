//! Line diffs of the sources of two bundles, file by file.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::time::Duration;

use flate2::read::GzDecoder;
use serde::Serialize;
use similar::{ChangeTag, DiffOp, TextDiff};

use crate::source::OWN_FILES;

/// The path of a source that is a single file.
const SINGLE_FILE: &str = "bundle.yaml";
/// Unpacked bytes of an archive that are read: twice what the kernel accepts.
const ARCHIVE_BYTES_MAX: u64 = 8 << 20;
/// Unchanged lines around a change.
const CONTEXT_LINES: usize = 3;
/// The time after which a file's diff is no longer minimized. It is still correct.
const DIFF_TIME_MAX: Duration = Duration::from_secs(1);

/// The changes in one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FileDiff {
    /// The path in the bundle.
    pub path: String,
    /// The number of added lines.
    pub added: usize,
    /// The number of removed lines.
    pub removed: usize,
    /// The changes, in order.
    pub hunks: Vec<Hunk>,
}

/// Nearby changes with their context.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Hunk {
    /// The number of its first line in the old file, from 1.
    pub before_line: usize,
    /// The same in the new file.
    pub after_line: usize,
    /// The YAML section and item of its first change, such as `rules > large-payout`; may be empty.
    pub section: String,
    /// Its lines.
    pub lines: Vec<Line>,
}

/// A line of a hunk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Line {
    /// Its change.
    pub kind: LineKind,
    /// Its text, without the line ending.
    pub text: String,
}

/// The change of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LineKind {
    /// Only in the new file.
    Add,
    /// Only in the old file.
    Remove,
    /// In both.
    Same,
}

/// The texts of a source's files, by path. An empty source has none.
pub fn files(source: &[u8]) -> BTreeMap<String, String> {
    let single = || BTreeMap::from([(SINGLE_FILE.to_owned(), String::from_utf8_lossy(source).into_owned())]);
    match source {
        [] => BTreeMap::new(),
        [0x1f, 0x8b, ..] => unpack(source).unwrap_or_else(|_| single()),
        _ => single(),
    }
}

/// The sections of a bundle, from its [`files`]. They are only parsed, not checked.
pub fn document(files: &BTreeMap<String, String>) -> Option<serde_json::Value> {
    let text = OWN_FILES.iter().find_map(|name| files.get(*name))?;
    let options = serde_saphyr::options! { strict_booleans: true };
    serde_saphyr::from_str_with_options(text.trim_start_matches('\u{feff}'), options).ok()
}

/// The text of a bundle's Rego modules, inline or in its [`files`], to search for the names that they quote.
pub fn rego(files: &BTreeMap<String, String>) -> String {
    let modules =
        files.iter().filter(|(path, _)| path.rsplit_once('.').is_some_and(|(_, extension)| extension == "rego"));
    let inline = document(files).and_then(|document| Some(document.get("rego")?.to_string().replace("\\\"", "\"")));
    modules.map(|(_, text)| text.clone()).chain(inline).collect()
}

fn unpack(source: &[u8]) -> io::Result<BTreeMap<String, String>> {
    let (mut archive, mut files) = (tar::Archive::new(GzDecoder::new(source).take(ARCHIVE_BYTES_MAX)), BTreeMap::new());
    for entry in archive.entries()? {
        let mut entry = entry?;
        if entry.header().entry_type().is_file() {
            let path = entry.path()?.to_string_lossy().trim_start_matches("./").trim_start_matches('/').to_owned();
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            files.insert(path, String::from_utf8_lossy(&content).into_owned());
        }
    }
    Ok(files)
}

/// The files that differ between two sources. Line endings are ignored.
pub fn diff(before: &[u8], after: &[u8]) -> Vec<FileDiff> {
    let (before, after) = (files(before), files(after));
    let paths: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let diffs = paths.into_iter().map(|path| {
        let [old, new] = [&before, &after].map(|files| files.get(path).map_or("", String::as_str));
        file_diff(path, old, new)
    });
    diffs.filter(|diff| !diff.hunks.is_empty()).collect()
}

fn file_diff(path: &str, before: &str, after: &str) -> FileDiff {
    let [old, new] = [before, after].map(|text| text.lines().collect::<Vec<_>>());
    let diff = TextDiff::configure().timeout(DIFF_TIME_MAX).diff_slices(&old, &new);
    let is_yaml = path.ends_with(".yaml") || path.ends_with(".yml");
    let [old_sections, new_sections] = [&old, &new].map(|lines| if is_yaml { sections(lines) } else { Vec::new() });
    let hunk = |operations: Vec<DiffOp>| {
        let changes: Vec<_> = operations.iter().flat_map(|operation| diff.iter_changes(operation)).collect();
        let first = changes.iter().find(|change| change.tag() != ChangeTag::Equal)?;
        let section = match first.new_index() {
            Some(index) => new_sections.get(index),
            None => old_sections.get(first.old_index()?),
        };
        let lines = changes.iter().map(|change| {
            let kind = match change.tag() {
                ChangeTag::Insert => LineKind::Add,
                ChangeTag::Delete => LineKind::Remove,
                ChangeTag::Equal => LineKind::Same,
            };
            Line { kind, text: change.value().to_string() }
        });
        Some(Hunk {
            before_line: operations.first()?.old_range().start + 1,
            after_line: operations.first()?.new_range().start + 1,
            section: section.map_or_else(String::new, |(key, item)| match item {
                Some(item) => format!("{key} > {item}"),
                None => (*key).to_owned(),
            }),
            lines: lines.collect(),
        })
    };
    let hunks: Vec<Hunk> = diff.grouped_ops(CONTEXT_LINES).into_iter().filter_map(hunk).collect();
    let count = |kind| hunks.iter().flat_map(|hunk| &hunk.lines).filter(|line| line.kind == kind).count();
    FileDiff { path: path.to_owned(), added: count(LineKind::Add), removed: count(LineKind::Remove), hunks }
}

/// For each line, the top-level key and the name of the list item that it belongs to. It only guides the reader, so it need not parse YAML.
fn sections<'a>(lines: &[&'a str]) -> Vec<(&'a str, Option<&'a str>)> {
    let (mut key, mut item, mut item_indent) = ("", None, None);
    let mut section = |line: &'a str| {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        if line.starts_with(char::is_alphabetic) {
            (key, item, item_indent) = (line.split(':').next().unwrap_or_default(), None, None);
        } else if let Some(first) = text.strip_prefix("- ").filter(|_| *item_indent.get_or_insert(indent) == indent) {
            let first = first.trim_start_matches(['{', ' ']);
            let name = ["id:", "name:", "subject:", "tool:"].iter().find_map(|key| first.strip_prefix(key));
            item = name.and_then(|name| name.split([',', '}']).next()).map(|name| name.trim_matches([' ', '"', '\'']));
        }
        (key, item)
    };
    lines.iter().map(|line| section(line)).collect()
}

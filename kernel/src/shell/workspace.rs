//! Where a command runs, and the resolution of its paths.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::flow::{Analysis, State};
use super::limits::{ITEM_STEPS, PATH_BYTES_MAX, PATHS_MAX};
use super::syntax::{Parsed, require};
use super::text::{DEEP, ONE, STAR, TEXT, WORDS, is_literal, is_unknown, listed};
use super::{Access, Part, PathUse};
use crate::value::Value;

/// The directories and files that a caller reports. All paths are absolute and normalized.
#[derive(Debug, Clone)]
pub(crate) struct Workspace {
    pub(crate) cwd: String,
    pub(crate) home: String,
    pub(crate) project: Option<String>,
    pub(crate) temporary: Vec<String>,
    pub(crate) protected: Vec<String>,
    /// Directories of the project that exist.
    pub(crate) directories: BTreeSet<String>,
    /// The targets of paths that pass a symbolic link. A key may contain `..`.
    pub(crate) links: BTreeMap<String, String>,
    /// The operands of `git checkout` that exist as files or directories.
    pub(super) files: BTreeSet<String>,
    /// The scripts that have changed during the conversation, with their text if it is known. That of a compiled program is empty.
    pub(super) scripts: BTreeMap<String, Option<Rc<str>>>,
}

impl Workspace {
    pub(crate) const MEMBERS: [&str; 9] =
        ["cwd", "project", "home", "temporary", "protected", "directories", "links", "files", "scripts"];

    /// A workspace with these directories. One that is not absolute is unknown.
    pub(crate) fn new(cwd: &str, home: &str) -> Workspace {
        Workspace {
            cwd: absolute(cwd).unwrap_or(TEXT.into()),
            home: absolute(home).unwrap_or(format!("/{TEXT}")),
            project: None,
            temporary: Vec::new(),
            protected: Vec::new(),
            directories: BTreeSet::new(),
            links: BTreeMap::new(),
            files: BTreeSet::new(),
            scripts: BTreeMap::new(),
        }
    }

    /// `None` if a member is of the wrong type, or a path is not absolute.
    pub(crate) fn read(value: &Value) -> Option<Workspace> {
        let Value::Object(members) = value else { return None };
        let member = |name: &str| members.get(name).filter(|value| **value != Value::Null);
        let one = |name: &str| member(name).map_or(Some(None), |path| absolute(path.as_str()?).map(Some));
        let many = |name: &str| -> Option<Vec<String>> {
            member(name).map_or(Some(Vec::new()), |list| texts(list)?.into_iter().map(absolute).collect())
        };
        let pairs = |name: &str| match member(name) {
            None => Some(Vec::new()),
            Some(Value::Object(pairs)) => Some(pairs.iter().collect()),
            Some(_) => None,
        };
        let link = |(path, target): (&str, &Value)| Some((path.to_owned(), absolute(target.as_str()?)?));
        let script = |(path, text): (&str, &Value)| {
            Some((absolute(path)?, text.as_str().filter(|text| is_literal(text) && !text.contains('\0')).map(Rc::from)))
        };
        Some(Workspace {
            project: one("project")?,
            temporary: many("temporary")?,
            protected: many("protected")?,
            directories: many("directories")?.into_iter().collect(),
            links: pairs("links")?.into_iter().map(link).collect::<Option<_>>()?,
            files: many("files")?.into_iter().collect(),
            scripts: pairs("scripts")?.into_iter().map(script).collect::<Option<_>>()?,
            ..Workspace::new(&one("cwd")?.unwrap_or_default(), &one("home")?.unwrap_or_default())
        })
    }

    /// The value of `$TMPDIR`. If only the system's directories are listed, the variable is probably not set.
    pub(super) fn tmpdir(&self) -> Option<&str> {
        let system = "/tmp /var/tmp /private/tmp /private/var/tmp /dev/shm";
        self.temporary.iter().map(String::as_str).find(|directory| !listed(system, directory))
    }
}

/// The items of a list of strings.
pub(crate) fn texts(list: &Value) -> Option<Vec<&str>> {
    let Value::Array(items) = list else { return None };
    items.iter().map(Value::as_str).collect()
}

/// The normal form of a path that a caller reports, if it is absolute.
fn absolute(path: &str) -> Option<String> {
    (path.starts_with('/') && path.len() <= PATH_BYTES_MAX && is_literal(path)).then(|| normalize(path))
}

/// Removes `.`, `..` and repeated slashes. The result begins with a slash or with unknown text.
pub(super) fn normalize(path: &str) -> String {
    let mut segments: Vec<&str> = Vec::new();
    for segment in path.split('/') {
        match segment {
            "" | "." => {}
            ".." if segments.last().is_some_and(|last| is_unknown(last) || *last == DEEP) => segments.push("\u{fdd0}"),
            ".." => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    // In older shells, `.*` and `.?` also match `..`.
    let may_ascend = |segment: &str| {
        segment
            .strip_prefix('.')
            .is_some_and(|rest| !rest.is_empty() && rest.chars().all(|c| [STAR, ONE, '.'].contains(&c)))
            && !is_literal(segment)
    };
    for segment in segments.iter_mut().rev().skip(1).filter(|segment| may_ascend(segment)) {
        *segment = "\u{fdd0}";
    }
    [if path.starts_with('/') { "/" } else { "" }, &segments.join("/")].concat()
}

/// The targets of a path by the longest of its beginnings that is a link.
fn target(links: &BTreeMap<String, String>, path: &str) -> Option<String> {
    let ends = path.match_indices('/').map(|(at, _)| at).chain([path.len()]).rev();
    let mut splits = ends.filter_map(|at| path.split_at_checked(at));
    splits.find_map(|(link, rest)| Some(normalize(&[links.get(link)?, rest].concat())))
}

impl Analysis<'_> {
    /// The paths that a word may name: one for each directory of the command, and their targets if they pass a link.
    pub(super) fn resolve(&mut self, word: &str, state: &State) -> Parsed<Vec<String>> {
        let is_relative = !word.starts_with(['/', TEXT, WORDS]);
        let mut paths = Vec::new();
        for directory in state.directories.iter().take(if is_relative { usize::MAX } else { 1 }) {
            let joined = if is_relative { format!("{directory}/{word}") } else { word.to_owned() };
            self.spend(ITEM_STEPS + 2 * joined.len())?;
            if joined.len() > PATH_BYTES_MAX {
                paths.push(TEXT.into());
                continue;
            }
            let normal = normalize(&joined);
            // After a link, `..` leads elsewhere than in the normal form.
            let physical = if joined.split('/').any(|segment| segment == "..") { joined } else { normal.clone() };
            self.name(&physical);
            if !self.links.is_empty() {
                // The line's own links are known by their normal form, and may lead through one that the caller reports.
                let direct = physical.split('/').filter(|segment| *segment != ".").collect::<Vec<_>>().join("/");
                let found = [self.follow(&direct, true)?, self.follow(&normal, true)?];
                for path in found.into_iter().flatten().collect::<BTreeSet<_>>() {
                    self.name(&path);
                    paths.extend(self.follow(&path, false)?);
                    paths.push(path);
                }
            }
            paths.extend(self.follow(&physical, false)?);
            paths.push(normal);
        }
        Ok(paths)
    }

    /// Notes a path that the caller should check for links.
    fn name(&mut self, path: &str) {
        if self.questions.is_some() {
            let known: Vec<&str> = path.split('/').take_while(|segment| is_literal(segment)).collect();
            self.ask("links", &known.join("/"));
        }
    }

    /// Notes a path that the caller should look up for this member of the workspace.
    pub(super) fn ask(&mut self, member: &'static str, path: &str) {
        if let Some(questions) = self.questions.as_mut().filter(|_| path.starts_with('/') && is_literal(path)) {
            questions.insert((member, path.to_owned()));
        }
    }

    /// The target of a path, by the line's own links or by those that the caller reports.
    fn follow(&mut self, path: &str, is_own: bool) -> Parsed<Option<String>> {
        let links = if is_own { &self.links } else { &self.workspace.links };
        if links.is_empty() {
            return Ok(None);
        }
        let found = target(links, path);
        self.spend(path.len() * (1 + path.matches('/').count() / 8) + 2 * found.as_ref().map_or(0, String::len))?;
        Ok(found)
    }

    /// Adds what a word names to a part's paths. With `is_tree`, the access includes everything below it.
    pub(super) fn touch(&mut self, part: &mut Part, word: &str, (access, is_tree): Use, state: &State) -> Parsed<()> {
        if word.is_empty() {
            return Ok(());
        }
        let is_stream = |path: &str| {
            let is_descriptor = path.strip_prefix("/dev/fd/").is_some_and(|number| number.parse::<u8>().is_ok());
            is_descriptor || listed("/dev/null /dev/stdin /dev/stdout /dev/stderr /dev/tty", path)
        };
        if !is_tree && access != Access::Delete && is_stream(word) {
            return Ok(());
        }
        for path in self.resolve(word, state)? {
            self.paths += 1;
            require(self.paths <= PATHS_MAX)?;
            if access == Access::Delete || (access == Access::Write && is_tree) {
                self.existing.clear();
            }
            part.paths.push(PathUse { path, access, is_tree });
        }
        Ok(())
    }
}

/// An access, and whether it includes everything below the path.
pub(super) type Use = (Access, bool);

pub(super) const READ: Use = (Access::Read, false);
pub(super) const READ_TREE: Use = (Access::Read, true);
pub(super) const WRITE: Use = (Access::Write, false);
pub(super) const WRITE_TREE: Use = (Access::Write, true);
pub(super) const RUN: Use = (Access::Run, false);

//! The `file` executor: files below a directory. A path is resolved before the decision, and opened afterwards without following any link, so the file
//! that is touched is the one that the policy saw.

use std::collections::{BTreeSet, BinaryHeap};
use std::fs::Permissions;
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Component, Path, PathBuf};

use cap_std::ambient_authority;
use cap_std::fs::{Dir, MetadataExt};
use rustix::fs::{Mode, OFlags, openat};
use serde_json::{Value, json};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout_at};

use super::content::text_or_base64;
use super::invocation::{Invocation, RunResult, raw};
use crate::arguments::{Argument, Arguments};
use crate::config::tools::{FileAction, FileSettings};
use crate::error::{Failure, GatewayError};
use crate::setup::Setup;

/// Most names in one listing.
const NAMES_MAX: usize = 10_000;
/// Longest path, in bytes.
const PATH_BYTES_MAX: usize = 4_096;
/// Longest root that the ledger takes, in bytes.
const ROOT_BYTES_MAX: usize = 1_024;
/// Options of other file tools. Ignoring one would destroy data; any other unknown argument is there for the policy.
const UNSUPPORTED: [&str; 5] = ["append", "offset", "recursive", "dry_run", "dryRun"];
/// Opens a directory that may be searchable without being readable.
#[cfg(target_os = "linux")]
const SEARCH: OFlags = OFlags::PATH;
#[cfg(not(target_os = "linux"))]
const SEARCH: OFlags = OFlags::RDONLY;

/// Runs the calls of one tool.
#[derive(Clone)]
pub struct File {
    /// Opened for each call, since a deployment may replace the directory.
    root: PathBuf,
    /// The absolute paths of the root: as it is configured, and without links.
    root_paths: Vec<PathBuf>,
    action: FileAction,
    name: String,
}

impl File {
    /// Opens the root directory.
    pub fn new(setup: &Setup<'_>, settings: &FileSettings) -> Result<File, GatewayError> {
        let path = setup.path(&settings.root);
        let unusable =
            |error: io::Error| GatewayError(format!("cannot open the directory {}: {error}", path.display()));
        Dir::open_ambient_dir(&path, ambient_authority()).map_err(unusable)?;
        let configured =
            Some(path.components().collect::<PathBuf>()).filter(|path| path.is_absolute() && !has_parent_step(path));
        let mut root_paths: Vec<PathBuf> =
            [path.canonicalize().map_err(unusable)?].into_iter().chain(configured).collect();
        root_paths.dedup();
        let name = path.file_name().map_or_else(|| "root".to_owned(), |name| name.to_string_lossy().into_owned());
        Ok(File { root: path, root_paths, action: settings.action, name })
    }

    /// Whether the action changes nothing.
    pub const fn only_reads(&self) -> bool {
        matches!(self.action, FileAction::Read | FileAction::List)
    }

    /// The names by which a policy's directory rules may know the root: `/`, and its real paths.
    pub fn path_roots(&self) -> Vec<String> {
        // With only some of them, a rule that denies a directory by another name would not apply. Without any, directory rules fail closed.
        let real = self.root_paths.iter().map(|path| path.to_str().filter(|path| path.len() <= ROOT_BYTES_MAX));
        let all: Option<BTreeSet<&str>> = real.chain([Some("/")]).collect();
        all.into_iter().flatten().map(str::to_owned).collect()
    }

    /// The argument `path` in its one spelling, if it is written otherwise: relative to the root, without `.`, `..` or links.
    pub async fn normalized(&self, arguments: &Arguments, deadline: Instant) -> Option<(String, String)> {
        let Argument::Text(path) = arguments.get("path")?.clone() else { return None };
        let tool = self.clone();
        let resolving = spawn_blocking(move || tool.resolve(&path).filter(|resolved| *resolved != path));
        Some(("path".to_owned(), timeout_at(deadline, resolving).await.ok()?.ok()??))
    }

    fn resolve(&self, text: &str) -> Option<String> {
        let path = (text.len() <= PATH_BYTES_MAX).then_some(Path::new(text))?;
        let root = self.open_root().ok()?;
        let below_root = self.root_paths.iter().find_map(|root| path.strip_prefix(root).ok());
        let path = Path::new(".").join(below_root.or(path.strip_prefix("/").ok()).unwrap_or(path));
        // `remove` takes a link itself, and `write` may name a file that does not exist yet.
        let whole = (self.action != FileAction::Remove).then_some(&path).and_then(|path| root.canonicalize(path).ok());
        let by_parent = || Some(root.canonicalize(path.parent()?).ok()?.join(path.file_name()?));
        let resolved = whole.or_else(by_parent).or(Some(path.clone()).filter(|path| !has_parent_step(path)))?;
        let names: Option<Vec<&str>> = resolved.iter().filter(|name| *name != ".").map(|name| name.to_str()).collect();
        Some(match names?.join("/") {
            root if root.is_empty() => ".".to_owned(),
            directory if text.ends_with('/') => format!("{directory}/"),
            file => file,
        })
    }

    /// Runs one call.
    pub async fn run(&self, invocation: &Invocation) -> RunResult {
        let (tool, arguments, most) = (self.clone(), invocation.arguments.clone(), invocation.output_bytes);
        invocation.label("tool-output", &self.name);
        match timeout_at(invocation.deadline, spawn_blocking(move || tool.act(&arguments, most))).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) | Err(_) => Err(Failure::unknown("the file system did not respond in time")),
        }
    }

    /// The path of a call, if its arguments fit the action.
    pub fn path_of(&self, arguments: &Arguments) -> Result<String, String> {
        let is_set = |name: &&&str| !matches!(arguments.get(name), None | Some(Argument::Null | Argument::Bool(false)));
        if let Some(name) = UNSUPPORTED.iter().find(is_set).filter(|_| !self.only_reads()) {
            return Err(format!("the argument {name} is not supported: this tool replaces or removes one whole file"));
        }
        match self.action {
            FileAction::List if arguments.get("path").is_none() => Ok(".".to_owned()),
            FileAction::Write => arguments.scalar("path").and_then(|path| arguments.scalar("content").map(|_| path)),
            _ => arguments.scalar("path"),
        }
    }

    fn act(&self, arguments: &Arguments, output_bytes: usize) -> RunResult {
        let (path, is_list) = (self.path_of(arguments)?, self.action == FileAction::List);
        let not_done = |error: io::Error| Failure::not_done(format!("{path}: {}", described(&error)));
        let (directory, name) =
            self.parent_of(if is_list { path.strip_suffix('/').unwrap_or(&path) } else { &path }).map_err(not_done)?;
        match self.action {
            FileAction::Read => {
                read(&directory, name, output_bytes).map(|bytes| text_or_base64(&bytes)).map_err(not_done)
            }
            FileAction::List => {
                let directory = Dir::from_std_file(open(&directory, name, OFlags::DIRECTORY, 0).map_err(not_done)?);
                list(&directory, arguments, output_bytes)
            }
            FileAction::Write => {
                let content = arguments.scalar("content")?;
                replace(&directory, name, &content).map_err(not_done)?;
                // The new name is in place; only its survival of a power loss is in doubt.
                let synced = open(&directory, ".", OFlags::DIRECTORY, 0).and_then(|directory| directory.sync_all());
                if let Err(error) = synced {
                    tracing::warn!(%error, "a directory was not synced after a write");
                }
                Ok(raw(&json!({"bytes": content.len()})))
            }
            FileAction::Remove => directory.remove_file(name).map(|()| raw(&Value::Null)).map_err(not_done),
        }
    }

    fn open_root(&self) -> io::Result<Dir> {
        Dir::open_ambient_dir(&self.root, ambient_authority())
    }

    /// The directory that has the last name of a path, and that name.
    fn parent_of<'a>(&self, path: &'a str) -> io::Result<(Dir, &'a str)> {
        let is_plain = path.len() <= PATH_BYTES_MAX && path.split('/').all(|name| !["", ".", ".."].contains(&name));
        if !is_plain && path != "." {
            return Err(io::Error::other("the path must name a file below the tool's root, without . or .."));
        }
        let mut names = path.split('/');
        let last = names.next_back().unwrap_or(path);
        let descend =
            |directory: Dir, name| open(&directory, name, SEARCH | OFlags::DIRECTORY, 0).map(Dir::from_std_file);
        Ok((names.try_fold(self.open_root()?, descend)?, last))
    }
}

fn has_parent_step(path: &Path) -> bool {
    path.components().any(|component| component == Component::ParentDir)
}

/// Opens one name in a directory, unless it is a link.
fn open(directory: &Dir, name: &str, flags: OFlags, mode: rustix::fs::RawMode) -> io::Result<std::fs::File> {
    match openat(directory, name, flags | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::from_raw_mode(mode)) {
        Ok(file) => Ok(file.into()),
        Err(_) if directory.symlink_metadata(name).is_ok_and(|file| file.is_symlink()) => Err(link_error()),
        Err(error) => Err(error.into()),
    }
}

fn link_error() -> io::Error {
    io::Error::other("it passes through a link that does not lead to a file below the tool's root")
}

fn read(directory: &Dir, name: &str, most: usize) -> io::Result<Vec<u8>> {
    // A pipe would keep the reader waiting.
    let file = open(directory, name, OFlags::NONBLOCK, 0)?;
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    let mut bytes = Vec::new();
    file.take(most as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > most {
        Err(io::Error::other(format!("it is longer than the limit of {most} bytes")))
    } else {
        Ok(bytes)
    }
}

/// The sorted names after `after`, at most `limit` of them. Without `limit` a listing is complete or fails.
fn list(directory: &Dir, arguments: &Arguments, output_bytes: usize) -> RunResult {
    let given = |name: &str| {
        arguments.get(name).filter(|value| **value != Argument::Null).map(|_| arguments.scalar(name)).transpose()
    };
    let limit = given("limit")?.map(|limit| limit.parse().ok().filter(|limit| (1..=NAMES_MAX).contains(limit)));
    let limit = limit
        .map(|limit| limit.ok_or_else(|| format!("the argument limit must be between 1 and {NAMES_MAX}")))
        .transpose()?;
    let (after, mut first) = (given("after")?.unwrap_or_default(), BinaryHeap::new());
    for entry in directory.entries().map_err(|error| described(&error))? {
        let entry = entry.map_err(|error| described(&error))?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name > after {
            first.push((name, entry.file_type().is_ok_and(|kind| kind.is_dir())));
        }
        match limit {
            Some(limit) if first.len() > limit => drop(first.pop()),
            None if first.len() > NAMES_MAX => break,
            _ => {}
        }
    }
    let names: Vec<Value> = first
        .into_sorted_vec()
        .into_iter()
        .map(|(name, is_folder)| json!({"name": name, "folder": is_folder}))
        .collect();
    let listing = raw(&names);
    if names.len() > NAMES_MAX || listing.get().len() > output_bytes {
        let advice = "list it in pages: use a smaller `limit`, and pass the last name of each page as `after`";
        return Err(format!(
            "the listing has more than the limit of {NAMES_MAX} names or {output_bytes} bytes; {advice}"
        )
        .into());
    }
    Ok(listing)
}

/// Writes a draft and renames it, so that a reader sees the old content or the new one. A replaced file keeps its mode, and its owner if the gateway
/// may set it. `AtomicFile` takes paths, so it would not stay confined to the directory handle.
fn replace(directory: &Dir, name: &str, content: &str) -> io::Result<()> {
    let old = match directory.symlink_metadata(name) {
        Ok(old) if old.is_symlink() => return Err(link_error()),
        Ok(old) if !old.is_file() => return Err(io::Error::other("it is not a file")),
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        old => old.ok(),
    };
    // A unique name: concurrent writers do not meet, and a draft that a crash left behind blocks nobody.
    let draft = format!(".assent-{}.new", assent_sdk::Client::request_id().map_err(io::Error::other)?);
    let mut file = open(
        directory,
        &draft,
        OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL,
        if old.is_some() { 0o600 } else { 0o666 },
    )?;
    let mut finish = || {
        file.write_all(content.as_bytes())?;
        if let Some(old) = &old {
            let keeps_group = fchown(&file, Some(old.uid()), Some(old.gid()))
                .or_else(|_| fchown(&file, None, Some(old.gid())))
                .is_ok();
            // Another group gets no more than everybody had.
            let mode = if keeps_group { old.mode() } else { (old.mode() & 0o707) | ((old.mode() & 0o007) << 3) };
            file.set_permissions(Permissions::from_mode(mode & 0o777))?;
        }
        file.sync_all()?;
        directory.rename(&draft, directory, name)
    };
    finish().inspect_err(|_| drop(directory.remove_file(&draft)))
}

fn described(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file or directory".to_owned(),
        ErrorKind::PermissionDenied => "the gateway lacks permission to access it".to_owned(),
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn tool(root: &Path, action: FileAction) -> File {
        let (secrets, time) = (&Default::default(), std::time::Duration::from_secs(9));
        File::new(
            &Setup { directory: root, secrets, time, only_reads: None, oauth: None },
            &FileSettings { root: root.to_owned(), action },
        )
        .unwrap()
    }

    async fn run(root: &Path, action: FileAction, arguments: Value) -> Result<Value, String> {
        let output = tool(root, action).run(&Invocation::of(arguments, 100)).await;
        output.map(|output| serde_json::from_str(output.get()).unwrap()).map_err(|failure| failure.message)
    }

    #[tokio::test]
    async fn files_are_written_read_listed_and_removed() {
        let directory = tempfile::tempdir().unwrap();
        let (root, name) = (directory.path(), "a.txt");
        for text in ["one", "two \u{20ac}"] {
            run(root, FileAction::Write, json!({"path": name, "content": text})).await.unwrap();
            assert_eq!(run(root, FileAction::Read, json!({"path": name})).await.unwrap(), text);
        }
        assert_eq!(run(root, FileAction::List, json!({})).await.unwrap(), json!([{"name": name, "folder": false}]));
        run(root, FileAction::Remove, json!({"path": name})).await.unwrap();
        assert!(run(root, FileAction::Read, json!({"path": name})).await.unwrap_err().contains("no such file"));
        run(root, FileAction::Write, json!({"path": "n".repeat(255), "content": "x".repeat(101)})).await.unwrap();
        assert!(run(root, FileAction::Read, json!({"path": "n".repeat(255)})).await.unwrap_err().contains("100 bytes"));
    }

    #[tokio::test]
    async fn a_write_lands_in_the_current_root_and_ignores_no_option() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("root");
        std::fs::create_dir(&root).unwrap();
        let write = tool(&root, FileAction::Write);
        std::fs::rename(&root, directory.path().join("old")).unwrap();
        std::fs::create_dir(&root).unwrap();
        write.run(&Invocation::of(json!({"path": "a", "content": "first", "append": false}), 9)).await.unwrap();
        assert!(write.run(&Invocation::of(json!({"path": "a", "content": "more", "append": true}), 9)).await.is_err());
        assert_eq!(std::fs::read_to_string(root.join("a")).unwrap(), "first");
    }

    #[tokio::test]
    async fn a_replaced_file_keeps_its_mode() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::fs::write(&path, "old").unwrap();
        for mode in [0o600, 0o755, 0o444] {
            std::fs::set_permissions(&path, Permissions::from_mode(mode)).unwrap();
            run(directory.path(), FileAction::Write, json!({"path": "file", "content": "new"})).await.unwrap();
            assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, mode);
        }
    }

    #[tokio::test]
    async fn a_long_listing_fails_or_is_paged() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        ["e", "a", "d", "b", "c"].iter().for_each(|name| std::fs::write(root.join(name), "").unwrap());
        assert!(run(root, FileAction::List, json!({})).await.unwrap_err().contains("pages"));
        let page = run(root, FileAction::List, json!({"limit": 2, "after": "b"})).await.unwrap();
        assert_eq!(page, json!([{"name": "c", "folder": false}, {"name": "d", "folder": false}]));
    }

    #[tokio::test]
    async fn only_the_resolved_spelling_of_a_path_is_opened() {
        let above = tempfile::tempdir().unwrap();
        let root = above.path().join("root");
        ["public", "private"].iter().for_each(|name| std::fs::create_dir_all(root.join(name)).unwrap());
        [root.join("private/pay"), above.path().join("secret")]
            .iter()
            .for_each(|path| std::fs::write(path, "secret").unwrap());
        for (target, link) in
            [("../private/pay", "public/file"), ("../private", "public/all"), ("../secret", "out"), ("..", "up")]
        {
            symlink(target, root.join(link)).unwrap();
        }
        let (real, outside) = (root.join("private/pay"), above.path().join("secret"));
        let inside = [
            "./private/pay",
            "/private/pay",
            "private//pay",
            "public/../private/pay",
            "public/file",
            "public/all/pay",
            real.to_str().unwrap(),
        ];
        for path in inside {
            assert_eq!(tool(&root, FileAction::Read).resolve(path).unwrap(), "private/pay", "{path}");
        }
        assert_eq!(tool(&root, FileAction::Write).resolve("public/all/new").unwrap(), "private/new");
        assert_eq!(tool(&root, FileAction::Remove).resolve("./public/file").unwrap(), "public/file");
        for path in inside.into_iter().chain(["../secret", "out", "up/secret", outside.to_str().unwrap(), "", "."]) {
            for action in [FileAction::Read, FileAction::Write] {
                assert!(run(&root, action, json!({"path": path, "content": "x"})).await.is_err(), "{path}");
            }
        }
        assert!([real, outside].iter().all(|path| std::fs::read_to_string(path).unwrap() == "secret"));
    }
}

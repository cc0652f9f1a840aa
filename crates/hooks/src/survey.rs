//! What the kernel needs to know about this machine's files to decide a command line.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File, Metadata};
use std::io::Read;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::Path;

use assent_ledger::hash::sha256;
use serde_json::{Value, json};

use crate::limits::{OPEN_CALL_AGE_MAX, PATH_BYTES_MAX, SCRIPTS_BYTES_MAX};
use crate::open_calls::age;
use crate::workspace::{normalized, target, text};

/// The kernel's `shell::questions`. The command line passes it in, so that this crate does not link the kernel.
pub type Parser = fn(&str, &str) -> Vec<(&'static str, String)>;

/// The time of a file's last change, in seconds and nanoseconds. Unlike the modification time, no program can set it.
pub type Stamp = (i64, i64);

/// How ELF and Mach-O programs begin.
const PROGRAM_HEADERS: [&[u8]; 3] = [b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe"];

fn stamp(file: &Metadata) -> Stamp {
    (file.ctime(), file.ctime_nsec())
}

/// When a conversation made its first call, which leaves an empty file in Assent's data directory. If that fails, every script counts as changed.
pub fn conversation_start(data: &Path, run: &str) -> Stamp {
    let directory = data.join("conversations");
    let marker = directory.join(sha256(&[run.as_bytes()]).to_string());
    if !marker.exists() {
        let _ =
            DirBuilder::new().recursive(true).mode(0o700).create(&directory).and_then(|()| File::create_new(&marker));
        let others = fs::read_dir(&directory).into_iter().flatten().flatten().map(|entry| entry.path());
        others.filter(|path| age(path) > OPEN_CALL_AGE_MAX).for_each(|path| _ = fs::remove_file(path));
    }
    fs::metadata(marker).map(|marker| stamp(&marker)).unwrap_or_default()
}

/// Adds the links, directories, files and changed scripts of a command line to its `workspace`.
pub fn survey(
    workspace: &mut Value,
    (command, project): (&str, &Path),
    parser: Parser,
    start: Stamp,
) -> Result<(), String> {
    let (mut asked, mut room) = (BTreeSet::new(), SCRIPTS_BYTES_MAX);
    let (mut links, mut scripts, mut directories, mut files) =
        (BTreeMap::new(), BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    // A link or a script's text can lead to more paths. The parser's limits end this.
    loop {
        let known = (links.len(), room);
        for (member, name) in parser(command, &workspace.to_string()) {
            // A longer word is not a path that the system accepts.
            if name.len() > PATH_BYTES_MAX || name.contains('\0') || !asked.insert((member, name.clone())) {
                continue;
            }
            let path = Path::new(&name);
            match member {
                "scripts" | "changes" | "executables" => {
                    // An approval is for one version of a script.
                    if let Some(file) = fs::metadata(path).ok().filter(|file| !file.is_dir() && stamp(file) >= start) {
                        let is_wanted = member == "scripts" || (member == "executables" && file.mode() & 0o111 != 0);
                        // Opening a named pipe would block.
                        let text = || script_text(path, member == "executables", &mut room);
                        let script = (is_wanted && file.is_file()).then(text).flatten();
                        let changed = json!({"changed": format!("{}.{:09}", file.ctime(), file.ctime_nsec())});
                        scripts.entry(name.clone()).or_insert(changed);
                        scripts.extend(script.map(|script| (name, json!(script))));
                    }
                }
                "files" => files.extend(path.symlink_metadata().is_ok().then_some(name)),
                _ => {
                    let (real, plain) = (target(path)?, normalized(path));
                    // Directories only matter to a line that leaves one with `..`.
                    if command.contains("..") && plain.starts_with(project) && plain.is_dir() {
                        directories.insert(text(&plain));
                    }
                    links.extend((real != plain).then(|| (name, text(&real))));
                }
            }
        }
        let members = [
            ("links", json!(links)),
            ("scripts", json!(scripts)),
            ("directories", json!(directories)),
            ("files", json!(files)),
        ];
        let members = members.into_iter().filter(|(_, value)| *value != json!([]) && *value != json!({}));
        if let Some(workspace) = workspace.as_object_mut() {
            workspace.extend(members.map(|(name, value)| (name.to_owned(), value)));
        }
        if (links.len(), room) == known {
            return Ok(());
        }
    }
}

/// A script's text, if it fits in the remaining bytes. That of a compiled program is empty. A file that `may_be_data`, such as a key, needs a `#!` line.
fn script_text(path: &Path, may_be_data: bool, room: &mut usize) -> Option<String> {
    let real = path.canonicalize().ok()?;
    let name = real.file_name()?.to_string_lossy();
    let mut bytes = Vec::new();
    File::open(&real).ok()?.take(*room as u64 + 16).read_to_end(&mut bytes).ok()?;
    // Without a NUL at its start, a shell would run a malformed program as a script.
    if PROGRAM_HEADERS.iter().any(|header| bytes.starts_with(header))
        && bytes.iter().take(16).take_while(|byte| **byte != b'\n').any(|byte| *byte == 0)
    {
        return Some(String::new());
    }
    let may_be_secret = name.starts_with('.') || name.ends_with(".env") || (may_be_data && !bytes.starts_with(b"#!"));
    let script = String::from_utf8(bytes).ok().filter(|script| !may_be_secret && !script.contains('\0'))?;
    *room = room.checked_sub(assent_sdk::json::quoted(&script).len())?;
    Some(script)
}

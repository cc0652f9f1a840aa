//! The directories around a call, and the files that its paths reach on this machine.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

use serde_json::{Value, json};

use crate::agent::Agent;
use crate::limits::{LINKS_MAX, PATH_BYTES_MAX, PATHS_MAX};
use crate::payload::Payload;

/// Links that lead to the hook's own process and streams, and not to the tool's. Only the root directory is the same.
const OWN_LINKS: [&str; 6] = ["/proc/self", "/proc/thread-self", "/dev/fd", "/dev/stdin", "/dev/stdout", "/dev/stderr"];

/// The directories of a call, without links.
pub struct Workspace {
    pub cwd: PathBuf,
    pub project: PathBuf,
    pub home: PathBuf,
    /// The project and the home directory as the agent may spell them, each with its name above.
    aliases: [(PathBuf, PathBuf); 2],
}

impl Workspace {
    /// The directories that a payload and the agent's environment name.
    pub fn of(payload: &Payload) -> Result<Workspace, String> {
        let home =
            std::env::home_dir().filter(|home| home.is_absolute()).ok_or("the home directory is unknown; set HOME")?;
        let roots = payload.value(&["workspace_roots"]);
        let mut roots: Vec<PathBuf> = strings(&roots).map(PathBuf::from).collect();
        if payload.agent == Agent::ClaudeCode {
            // Its `cwd` follows the model's `cd`.
            roots.extend(std::env::var_os("CLAUDE_PROJECT_DIR").map(PathBuf::from));
        }
        roots.retain(|root| root.is_absolute());
        let cwd = payload.text(&["cwd"]).map(PathBuf::from).or_else(|| roots.first().cloned());
        let cwd = cwd.filter(|cwd| cwd.is_absolute()).ok_or("the hook's input names no absolute working directory")?;
        let project = roots.iter().find(|root| cwd.starts_with(root)).or(roots.first()).unwrap_or(&cwd);
        Workspace::new(&cwd, project, &home)
    }

    /// The workspace of three absolute paths.
    pub fn new(cwd: &Path, project: &Path, home: &Path) -> Result<Workspace, String> {
        let aliases = [(normalized(project), target(project)?), (normalized(home), target(home)?)];
        let [(_, project), (_, home)] = aliases.clone();
        Ok(Workspace { cwd: target(cwd)?, project, home, aliases })
    }

    /// A path as the agent's tools read it: relative to the working directory, or after `~/` to the home directory.
    pub fn absolute(&self, written: &str) -> PathBuf {
        Path::new(written).strip_prefix("~").map_or_else(|_| self.cwd.join(written), |rest| self.home.join(rest))
    }

    /// The absolute, normalized names of these paths, and the targets of those that pass a link.
    pub fn paths(&self, written: &[String]) -> Result<Vec<String>, String> {
        check_count(written.len())?;
        let (mut seen, mut paths) = (BTreeSet::new(), Vec::new());
        for path in written.iter().map(|path| self.absolute(path)) {
            let plain = normalized(&path);
            let alias = self.aliases.iter().find_map(|(alias, real)| Some(real.join(plain.strip_prefix(alias).ok()?)));
            // Some tools remove `..` before the system follows links, and some do not.
            for name in [alias.map_or_else(|| plain.clone(), |name| normalized(&name)), target(&plain)?, target(&path)?]
            {
                if seen.insert(name.clone()) {
                    paths.push(text(&name));
                }
            }
        }
        Ok(paths)
    }

    /// The member `workspace` of a call.
    pub fn to_json(&self, protected: &[PathBuf]) -> Value {
        let both = |paths: &[PathBuf]| -> BTreeSet<String> {
            let names = paths.iter().flat_map(|path| [Some(normalized(path)), target(path).ok()]);
            names.flatten().map(|path| text(&path)).collect()
        };
        let mut temporary = vec![PathBuf::from("/tmp"), PathBuf::from("/var/tmp")];
        temporary.extend(Some(std::env::temp_dir()).filter(|own| own.is_absolute() && !self.home.starts_with(own)));
        json!({
            "cwd": text(&self.cwd), "project": text(&self.project), "home": text(&self.home),
            "temporary": both(&temporary), "protected": both(protected),
        })
    }
}

/// A string, or the strings of a list.
pub fn strings(value: &Value) -> impl Iterator<Item = &str> {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice).iter().filter_map(Value::as_str)
}

/// Refuses a call with too many paths.
pub fn check_count(paths: usize) -> Result<(), String> {
    if paths > PATHS_MAX { Err(format!("it names more than {PATHS_MAX} paths; split it")) } else { Ok(()) }
}

/// A path as text.
pub fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

/// An absolute path without `.` and `..`, whatever the file system contains.
pub fn normalized(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    plain
}

/// The file that an absolute path reaches. Unlike `canonicalize`, it also follows a link to a file that does not exist yet.
pub fn target(path: &Path) -> Result<PathBuf, String> {
    let bytes = path.as_os_str().as_encoded_bytes();
    if bytes.len() > PATH_BYTES_MAX || bytes.contains(&0) {
        return Err(format!("a path has a NUL or more than {PATH_BYTES_MAX} bytes"));
    }
    let parts = |path: &Path| path.components().rev().map(|part| part.as_os_str().to_owned()).collect::<Vec<_>>();
    let (mut real, mut rest, mut links) = (PathBuf::new(), parts(path), 0);
    while let Some(part) = rest.pop() {
        if part == ".." {
            real.pop();
        } else if part != "." {
            real.push(part);
            let is_own = OWN_LINKS.iter().any(|own| real.starts_with(own)) && !real.ends_with("root");
            let Some(next) = fs::read_link(&real).ok().filter(|_| !is_own) else {
                continue;
            };
            links += 1;
            // The system cannot open such a path either.
            if links > LINKS_MAX {
                return Ok(normalized(path));
            }
            real.pop();
            rest.extend(parts(&next));
        }
    }
    Ok(real)
}

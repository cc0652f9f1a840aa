//! The configuration files of MCP clients, and how they are read, copied and replaced.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::connection::local_node::{LocalNode, SERVERS};
use crate::files;
use crate::terminal::output::CliError;

/// Largest configuration file.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// The known clients, each with its user-wide file.
fn clients() -> Result<[(&'static str, PathBuf); 3], CliError> {
    let home = std::env::home_dir().filter(|home| home.is_absolute());
    let home = home
        .ok_or_else(|| CliError::Usage("there is no home directory; give the configuration file's path".to_owned()))?;
    let xdg = std::env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let applications = match cfg!(target_os = "macos") {
        true => home.join("Library/Application Support"),
        false => xdg.unwrap_or_else(|| home.join(".config")),
    };
    Ok([
        ("claude-desktop", applications.join("Claude/claude_desktop_config.json")),
        ("cursor", home.join(".cursor/mcp.json")),
        ("vscode", applications.join("Code/User/mcp.json")),
    ])
}

/// The file of a client or a path; without either, the files of all known clients that exist.
pub fn find(target: Option<PathBuf>) -> Result<Vec<PathBuf>, CliError> {
    let Some(target) = target else {
        let (found, missing): (Vec<_>, Vec<_>) =
            clients()?.map(|(_, path)| path).into_iter().partition(|path| path.exists());
        let missing: Vec<_> = missing.iter().map(|path| path.to_string_lossy()).collect();
        let none = || {
            CliError::Failed(format!(
                "none of these files exists; give your configuration file's path: {}",
                missing.join(", ")
            ))
        };
        return if found.is_empty() { Err(none()) } else { Ok(found) };
    };
    match clients().into_iter().flatten().find(|(name, _)| target.as_os_str() == *name) {
        Some((_, path)) => Ok(vec![path]),
        None if target.exists() => Ok(vec![target]),
        None => Err(CliError::Usage(format!(
            "{} is not a file, nor one of claude-desktop, cursor and vscode",
            target.display()
        ))),
    }
}

/// Whether a file is that of a known client for all projects.
pub fn is_user_wide(path: &Path) -> bool {
    let is_same =
        |known: &Path| known.canonicalize().is_ok_and(|known| path.canonicalize().is_ok_and(|path| path == known));
    clients().into_iter().flatten().any(|(_, known)| is_same(&known))
}

/// Reads a configuration file.
pub fn read(path: &Path) -> Result<Vec<u8>, CliError> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|e| CliError::Failed(format!("cannot read {}: {e}", path.display())))? as u64 > FILE_BYTES_MAX {
        return Err(CliError::Failed(format!("{} has more than {FILE_BYTES_MAX} bytes", path.display())));
    }
    Ok(bytes)
}

/// Replaces a file that still has the content `before`, and returns the path of a copy of that content.
pub fn replace(path: &Path, before: &[u8], after: &[u8]) -> Result<PathBuf, CliError> {
    let failed = |e: io::Error| CliError::Failed(format!("cannot write {}: {e}", path.display()));
    // A link stays a link.
    let file = path.canonicalize().map_err(failed)?;
    let metadata = fs::metadata(&file).map_err(failed)?;
    if metadata.permissions().readonly() {
        return Err(CliError::Failed(format!("{} is read-only, and was not changed", path.display())));
    }
    if read(&file)? != before {
        return Err(CliError::Failed(format!("{} has changed in the meantime; run the command again", path.display())));
    }
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
    let name = format!("{now}-{}", file.file_name().unwrap_or_default().to_string_lossy());
    // Not next to the file: it holds tokens, and a project would commit the copy.
    let copies = LocalNode::of_user()?.path(SERVERS).join("backups");
    fs::create_dir_all(&copies).map_err(failed)?;
    let (copy, draft) = (copies.join(&name), file.with_file_name(format!(".{name}")));
    files::write_secret(&copy, before)?;
    files::write_secret(&draft, after)?;
    // Only root can give a file away, and only root needs to.
    let _ = std::os::unix::fs::chown(&draft, Some(metadata.uid()), Some(metadata.gid()));
    let replaced = fs::set_permissions(&draft, metadata.permissions()).and_then(|()| fs::rename(&draft, &file));
    replaced.inspect_err(|_| drop(fs::remove_file(&draft))).map_err(failed)?;
    Ok(copy)
}

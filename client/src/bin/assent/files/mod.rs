//! Files: secrets that only their owner may read, never overwritten; public files, never overwritten by accident.

pub mod key_files;
pub mod staged;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use assent_bundles::text::decode;
use assent_ledger::keys::SecretKey;
use assent_platform::files;
use assent_sdk::settings;
use zeroize::Zeroizing;

use crate::terminal::output::{CliError, cannot};

/// Another of Assent's programs: the one in the same directory as this one, or else on the PATH.
pub fn find_program(name: &str) -> Result<PathBuf, CliError> {
    let own = std::env::current_exe().and_then(|own| own.canonicalize()).map(|own| own.with_file_name(name));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path =
        std::env::split_paths(&path).filter(|directory| directory.is_absolute()).map(|directory| directory.join(name));
    own.into_iter().chain(on_path).find(|program| program.is_file()).ok_or_else(|| {
        CliError::Failed(format!(
            "{name} is neither in the same directory as assent nor on the PATH; install it from the same package, or build it with `make programs`"
        ))
    })
}

/// Writes a new file that only its owner may read, and syncs it. An existing file is an error.
pub fn write_secret(path: &Path, bytes: &[u8]) -> Result<(), CliError> {
    created(path, files::create(path, bytes, files::PRIVATE))
}

/// Writes a new file that everybody may read, and syncs it. An existing file is an error.
pub fn write_public(path: &Path, bytes: &[u8]) -> Result<(), CliError> {
    created(path, files::create(path, bytes, 0o644))
}

/// Like [`write_secret`], with a new token or key.
pub fn create_secret(path: &Path) -> Result<(), CliError> {
    created(path, settings::create_secret(path))
}

fn created(path: &Path, result: io::Result<()>) -> Result<(), CliError> {
    result.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CliError::Failed(error.to_string()),
        _ => cannot("create", path)(error),
    })
}

/// Refuses when any of the files exists, before the first of them is written.
pub fn refuse_existing<'a>(paths: impl IntoIterator<Item = &'a Path>) -> Result<(), CliError> {
    match paths.into_iter().find(|path| path.exists()) {
        Some(path) => Err(CliError::Failed(format!("{} already exists; nothing was written", path.display()))),
        None => Ok(()),
    }
}

/// Reads a file that need not be secret.
pub fn read(path: &Path) -> Result<Vec<u8>, CliError> {
    Ok(settings::read(path)?)
}

/// The bytes of an argument: the text itself, or the content of `@FILE`.
pub fn bytes_of(text: String) -> Result<Vec<u8>, CliError> {
    match text.strip_prefix('@') {
        Some(path) => read(Path::new(path)),
        None => Ok(text.into_bytes()),
    }
}

/// The bytes of a JSON argument, as UTF-8 without a byte order mark. Bytes that are not text are unchanged.
pub fn json_of(text: String) -> Result<Vec<u8>, CliError> {
    let bytes = bytes_of(text)?;
    Ok(decode(&bytes).map_or(bytes, |(text, _)| text.into_bytes()))
}

/// The bytes of an argument that has a media type; an empty type means JSON. Only JSON is re-encoded.
pub fn content_of(text: String, media_type: &str) -> Result<Vec<u8>, CliError> {
    let essence = media_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    let is_json = essence.is_empty() || essence == "application/json" || essence.ends_with("+json");
    if is_json { json_of(text) } else { bytes_of(text) }
}

/// Reads a text file in UTF-8 or UTF-16, without its byte order mark.
pub fn read_text(path: &Path) -> Result<String, CliError> {
    let decoded = decode(&read(path)?).map_err(|e| CliError::Usage(format!("{}: {e}", path.display())))?;
    Ok(decoded.0)
}

/// Reads a signing key: one line of 64 lower-case hexadecimal characters.
pub fn read_signing_key(path: &Path) -> Result<SecretKey, CliError> {
    key_files::refuse_public(path)?;
    signing_key(path, &settings::read_secret(path)?)
}

/// The signing key in the `bytes` that were read from `path`.
pub fn signing_key(path: &Path, bytes: &[u8]) -> Result<SecretKey, CliError> {
    let key = key_files::secret_of(bytes).ok_or_else(|| {
        CliError::Usage(format!("{} must contain one line of 64 lower-case hexadecimal characters", path.display()))
    })?;
    key_files::refuse_copy_of_public(&key, path, &[])?;
    Ok(key)
}

/// The directory that `assent mcp --data-dir` has named.
static DATA_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Makes this the [`data_folder`] of the process.
pub fn pin_data_folder(directory: PathBuf) {
    DATA_FOLDER.get_or_init(|| directory);
}

/// Where the user's own node is kept: the pinned directory, `$XDG_DATA_HOME/assent` or `~/.local/share/assent`.
pub fn data_folder() -> Option<PathBuf> {
    let xdg = || std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    DATA_FOLDER.get().cloned().or_else(|| Some(xdg()?.join("assent"))).or_else(default_data_folder)
}

/// `~/.local/share/assent`. Without HOME the system's list of users names the home directory.
pub fn default_data_folder() -> Option<PathBuf> {
    std::env::home_dir().filter(|home| home.is_absolute()).map(|home| home.join(".local/share/assent"))
}

/// Thirty-two fresh random bytes.
pub fn random() -> Result<Zeroizing<[u8; 32]>, CliError> {
    let mut bytes = Zeroizing::new([0u8; 32]);
    getrandom::fill(bytes.as_mut_slice())
        .map_err(|e| CliError::Failed(format!("cannot get random bytes from the operating system: {e}")))?;
    Ok(bytes)
}

/// A key file's line: lower-case hexadecimal and a newline.
pub fn hex_line(bytes: &[u8; 32]) -> Zeroizing<Vec<u8>> {
    let text = Zeroizing::new(hex::encode(bytes));
    let mut line = Zeroizing::new(Vec::with_capacity(text.len() + 1));
    line.extend_from_slice(text.as_bytes());
    line.push(b'\n');
    line
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn secrets_are_private_and_never_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("x.key");
        write_secret(&path, &hex_line(&[7; 32])).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(read_signing_key(&path).unwrap().public(), SecretKey::from_seed(&[7; 32]).public());
        assert!(write_secret(&path, b"other").is_err());
        assert!(refuse_existing([path.as_path()]).is_err());
        for (mode, is_read) in [(0o440, true), (0o640, true), (0o660, false), (0o644, false), (0o604, false)] {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(read_signing_key(&path).is_ok(), is_read, "{mode:o}");
        }
    }
}

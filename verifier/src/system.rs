//! The file system and the clock. WebAssembly has neither, so there the files are in memory and the caller sets the time.
//!
//! The rest of the crate uses only this module, not `std::fs` or methods such as `Path::is_file`. `browser/clippy.toml` enforces that.

#[cfg(target_family = "wasm")]
pub mod memory;

use std::path::Path;

#[cfg(target_family = "wasm")]
pub use self::memory::{self as fs, TempDir, now, private_directory, replace_private};
#[cfg(not(target_family = "wasm"))]
pub use self::native::{TempDir, fs, now, private_directory, replace_private};

/// Follows symbolic links, as `Path::is_file` does.
pub fn is_file(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.is_file())
}

/// Follows symbolic links, as `Path::is_dir` does.
pub fn is_dir(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.is_dir())
}

#[cfg(not(target_family = "wasm"))]
mod native {
    pub use std::fs;
    use std::io;
    use std::os::unix::fs::PermissionsExt as _;
    use std::path::Path;

    use assent_platform::files;
    pub use assent_time::now;
    pub use tempfile::TempDir;

    /// Creates a temporary directory that only its owner can read.
    pub fn private_directory() -> io::Result<TempDir> {
        tempfile::Builder::new().prefix("assent-verify-").permissions(fs::Permissions::from_mode(0o700)).tempdir()
    }

    /// Atomically writes a file that only its owner can read.
    pub fn replace_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
        files::replace(path, bytes, files::PRIVATE)
    }
}

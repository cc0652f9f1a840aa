//! The I/O that Assent's programs share: the HTTP client and the delivery loop (feature `http`), the response to a Prometheus scrape
//! (`metrics`), atomic file writes, backoff, and operating system calls.
//!
//! The functions at the root differ between Linux and other Unix systems. Each tries Linux's way first (`linux`) and falls back at run time to
//! one that needs only POSIX and `ps` (`portable`). The tests run both on Linux.

pub mod backoff;
#[cfg(feature = "http")]
pub mod delivery;
pub mod files;
#[cfg(feature = "http")]
pub mod http;
mod linux;
#[cfg(feature = "metrics")]
pub mod metrics;
mod portable;
pub mod process_group;
pub mod version;

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

pub use linux::{bytes_written, pin_to_last_core, system_file};

/// `OPEN_MAX` of macOS, which reports no hard limit of open files but may refuse a soft limit above this.
const OPEN_FILES_FALLBACK: u64 = 10_240;

/// Whether a process is running with all of these arguments. The program's file name counts as one; a zombie has none.
pub fn runs_with(pid: u32, arguments: &[impl AsRef<OsStr>]) -> bool {
    let arguments: Vec<&[u8]> = arguments.iter().map(|argument| argument.as_ref().as_encoded_bytes()).collect();
    if linux::has_proc() { linux::runs_with(pid, &arguments) } else { portable::runs_with(pid, &arguments) }
}

/// A process's resident memory, in bytes.
pub fn resident_bytes(pid: u32) -> Option<u64> {
    if linux::has_proc() { linux::status_bytes(pid, "VmRSS:") } else { portable::resident_bytes(pid) }
}

/// A process's highest resident memory so far, in bytes. Only Linux reports it.
pub fn peak_resident_bytes(pid: u32) -> Option<u64> {
    linux::status_bytes(pid, "VmHWM:")
}

/// A process's CPU time, user and system. The fallback may be accurate to a second only.
pub fn cpu_time(pid: u32) -> Option<Duration> {
    if linux::has_proc() { linux::cpu_time(pid) } else { portable::cpu_time(pid) }
}

/// The number of this process's open files.
pub fn open_files() -> Option<usize> {
    linux::open_files().or_else(portable::open_files)
}

/// A path that starts this program again. On Linux it stays valid when an upgrade replaces the binary.
///
/// # Errors
/// The system does not report the program's path.
pub fn own_executable() -> io::Result<PathBuf> {
    linux::own_executable().map_or_else(std::env::current_exe, Ok)
}

/// Allocates `bytes` of disk space for an empty file. The fallback writes zeros, which a compressing file system does not store.
///
/// # Errors
/// The disk is full, or the file cannot be written.
pub fn allocate(file: &File, bytes: u64) -> io::Result<()> {
    linux::allocate(file, bytes).unwrap_or_else(|| portable::allocate(file, bytes))
}

/// Raises the soft limit of open files as far as the system permits.
///
/// # Errors
/// The limit stays below the hard limit and is unchanged.
pub fn raise_open_files_limit() -> io::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    if limit.current == limit.maximum {
        return Ok(());
    }
    let raise = |current| setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    raise(limit.maximum).or_else(|error| lesser_limit(limit).map_or(Err(error), |lesser| raise(Some(lesser))))?;
    Ok(())
}

/// The soft limit to ask for when the hard limit is refused, unless that would not be a raise.
fn lesser_limit(Rlimit { current, maximum }: Rlimit) -> Option<u64> {
    let lesser = maximum.map_or(OPEN_FILES_FALLBACK, |maximum| maximum.min(OPEN_FILES_FALLBACK));
    current.filter(|current| *current < lesser).map(|_| lesser)
}

#[cfg(test)]
mod tests;

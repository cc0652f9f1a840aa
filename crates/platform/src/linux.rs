//! Linux's interfaces: `/proc`, `/sys`, `fallocate` and CPU affinity. On other systems they report nothing.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Ticks of `/proc/<pid>/stat` in a second, on every usual architecture.
const TICKS_PER_SECOND: u64 = 100;
/// The unit of a disk's statistics, whatever its own sector size is.
const SECTOR_BYTES: u64 = 512;

/// Whether Linux's `/proc` is mounted.
pub fn has_proc() -> bool {
    Path::new("/proc/self/stat").exists()
}

/// A file below `/proc`, such as `loadavg`, for reports that can do without it.
pub fn system_file(name: &str) -> Option<String> {
    fs::read_to_string(Path::new("/proc").join(name)).ok()
}

pub fn runs_with(pid: u32, arguments: &[&[u8]]) -> bool {
    let Ok(line) = fs::read(format!("/proc/{pid}/cmdline")) else { return false };
    let words = line.split(|byte| *byte == 0);
    let program = words.clone().next().and_then(|path| path.rsplit(|byte| *byte == b'/').next());
    arguments.iter().all(|argument| words.clone().chain(program).any(|word| word == *argument))
}

/// A size in `/proc/<pid>/status`, such as `VmRSS:`.
pub fn status_bytes(pid: u32, name: &str) -> Option<u64> {
    size_in(&system_file(&format!("{pid}/status"))?, name)
}

pub fn size_in(status: &str, name: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1024)
}

pub fn cpu_time(pid: u32) -> Option<Duration> {
    cpu_time_in(&system_file(&format!("{pid}/stat"))?)
}

/// Fields 14 and 15. The second field is a name in parentheses, which may contain anything.
pub fn cpu_time_in(stat: &str) -> Option<Duration> {
    let mut fields = stat.rsplit_once(") ")?.1.split(' ').skip(11).map(|field| field.parse::<u64>().ok());
    let ticks = fields.next()??.saturating_add(fields.next()??);
    Some(Duration::from_millis(ticks.saturating_mul(1_000) / TICKS_PER_SECOND))
}

pub fn open_files() -> Option<usize> {
    Some(fs::read_dir("/proc/self/fd").ok()?.count())
}

pub fn own_executable() -> Option<PathBuf> {
    Some(PathBuf::from("/proc/self/exe")).filter(|path| path.exists())
}

/// The bytes written so far to the disk that holds a directory, after a sync. Only Linux reports it.
pub fn bytes_written(directory: &Path) -> Option<u64> {
    rustix::fs::sync();
    let device = rustix::fs::stat(directory).ok()?.st_dev;
    let stat = format!("/sys/dev/block/{}:{}/stat", rustix::fs::major(device), rustix::fs::minor(device));
    fs::read_to_string(stat).ok()?.split_whitespace().nth(6)?.parse::<u64>().ok()?.checked_mul(SECTOR_BYTES)
}

/// `None` if the file system cannot allocate without writing.
#[cfg(target_os = "linux")]
pub fn allocate(file: &File, bytes: u64) -> Option<io::Result<()>> {
    use rustix::fs::{FallocateFlags, fallocate};
    use rustix::io::Errno;
    match fallocate(file, FallocateFlags::empty(), 0, bytes) {
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => None,
        result => Some(result.map_err(io::Error::from)),
    }
}

#[cfg(not(target_os = "linux"))]
pub const fn allocate(_file: &File, _bytes: u64) -> Option<io::Result<()>> {
    None
}

/// Pins this thread to the last core that it may use. Returns that core, and how many it could use.
///
/// # Errors
/// The system refuses, or is not Linux.
pub fn pin_to_last_core() -> io::Result<(usize, u32)> {
    #[cfg(target_os = "linux")]
    {
        use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
        let allowed = sched_getaffinity(None)?;
        let last = (0..CpuSet::MAX_CPU).rev().find(|core| allowed.is_set(*core)).ok_or(io::ErrorKind::NotFound)?;
        let mut only = CpuSet::new();
        only.set(last);
        sched_setaffinity(None, &only)?;
        Ok((last, allowed.count()))
    }
    #[cfg(not(target_os = "linux"))]
    Err(io::ErrorKind::Unsupported.into())
}

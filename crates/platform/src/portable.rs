//! Fallbacks for systems without `/proc` and `fallocate`, such as macOS.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::process::Command;
use std::time::Duration;

/// Bytes in one write of zeros.
const CHUNK_BYTES: usize = 1 << 20;

/// One column of `ps` for a process; `None` if there is no such process.
fn ps(pid: u32, column: &str) -> Option<String> {
    let mut command = Command::new("/bin/ps");
    command.args(["-ww", "-o", &format!("{column}="), "-p", &pid.to_string()]);
    // In the C locale, which MCP clients leave their servers in, `ps` mangles paths that are not ASCII.
    let locale = if cfg!(target_os = "macos") { "en_US.UTF-8" } else { "C.UTF-8" };
    let output = command.env("LC_ALL", locale).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// `ps` joins the arguments with spaces, so one that contains spaces also matches several.
pub fn runs_with(pid: u32, arguments: &[&[u8]]) -> bool {
    let Some(line) = ps(pid, "args").map(|line| format!(" {line} ")) else { return false };
    let options = line.find(" -").map_or(line.len(), |at| at + 1);
    let program = line.get(..options).unwrap_or_default();
    let mut arguments = arguments.iter().map(|argument| String::from_utf8_lossy(argument));
    arguments.all(|argument| line.contains(&format!(" {argument} ")) || program.contains(&format!("/{argument} ")))
}

pub fn resident_bytes(pid: u32) -> Option<u64> {
    ps(pid, "rss")?.parse::<u64>().ok()?.checked_mul(1024)
}

pub fn cpu_time(pid: u32) -> Option<Duration> {
    clock_time(&ps(pid, "time")?)
}

/// Parses `[DAYS-]HH:MM:SS` (POSIX) and `MM:SS.cc` (macOS).
pub fn clock_time(text: &str) -> Option<Duration> {
    let (days, clock) = text.split_once('-').unwrap_or(("0", text));
    let seconds = clock.split(':').try_fold(0.0, |sum, part| Some(sum * 60.0 + part.parse::<f64>().ok()?))?;
    Duration::try_from_secs_f64(days.parse::<f64>().ok()? * 86_400.0 + seconds).ok()
}

pub fn open_files() -> Option<usize> {
    Some(fs::read_dir("/dev/fd").ok()?.count())
}

pub fn allocate(file: &File, bytes: u64) -> io::Result<()> {
    let mut writer = io::BufWriter::with_capacity(CHUNK_BYTES, file);
    io::copy(&mut io::repeat(0).take(bytes), &mut writer)?;
    writer.flush()
}

//! Each test runs the function that the system gets and the fallback, against real processes and files.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::process::{Command, Stdio};
use std::time::Instant;

use super::*;

#[test]
fn a_process_is_recognized_by_its_arguments_until_it_exits() {
    const DIRECTORY: &str = "/Users/zoë/Application Support/assent";
    let mut command = Command::new("/bin/sh");
    command.args(["-c", "echo; read line", "--data", DIRECTORY]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    let pid = child.id();
    let both = |arguments: &[&str]| {
        let bytes: Vec<&[u8]> = arguments.iter().map(|argument| argument.as_bytes()).collect();
        [runs_with(pid, arguments), portable::runs_with(pid, &bytes)]
    };
    assert_eq!(both(&["sh", "--data", DIRECTORY]), [true; 2]);
    for other in ["/Users/zoë", "--dat", "assent"] {
        assert_eq!(both(&["sh", other]), [false; 2], "{other}");
    }
    child.kill().unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    while both(&[DIRECTORY]) != [false; 2] {
        assert!(Instant::now() < deadline, "a zombie counts as running");
        std::thread::sleep(Duration::from_millis(10));
    }
    child.wait().unwrap();
    assert_eq!(both(&["sh"]), [false; 2]);
    assert_eq!([resident_bytes(pid), portable::resident_bytes(pid)], [None; 2]);
}

#[test]
fn a_process_reports_its_memory_time_and_files() {
    let (pid, filled) = (std::process::id(), std::hint::black_box(vec![1u8; 32 << 20]));
    for bytes in [resident_bytes(pid), portable::resident_bytes(pid)] {
        assert!((filled.len() as u64..1 << 30).contains(&bytes.unwrap()), "{bytes:?}");
    }
    assert!(portable::cpu_time(pid).unwrap() <= cpu_time(pid).unwrap());
    let files: Vec<File> = (0..40).map(|_| tempfile::tempfile().unwrap()).collect();
    assert!(open_files().unwrap() > files.len() && portable::open_files().unwrap() > files.len());
    let program = std::env::current_exe().unwrap().canonicalize().unwrap();
    assert_eq!(own_executable().unwrap().canonicalize().unwrap(), program);
}

#[test]
fn space_is_allocated() {
    const BYTES: u64 = (3 << 20) + 5;
    for allocate in [allocate, portable::allocate] {
        let file = tempfile::tempfile().unwrap();
        allocate(&file, BYTES).unwrap();
        let metadata = file.metadata().unwrap();
        assert_eq!(metadata.len(), BYTES);
        assert!(metadata.blocks() * 512 >= BYTES, "the file is sparse");
    }
}

#[test]
fn a_refused_limit_falls_back_without_lowering_it() {
    let lesser = |current, maximum| lesser_limit(Rlimit { current, maximum });
    assert_eq!((lesser(Some(256), None), lesser(Some(256), Some(512))), (Some(OPEN_FILES_FALLBACK), Some(512)));
    assert_eq!((lesser(Some(65_536), None), lesser(None, None)), (None, None));
}

#[test]
fn the_systems_formats_are_parsed() {
    let stat = "7 (a) b) S 1 7 7 0 -1 4194560 1 2 3 4 150 50 0 0 20 0 9 0 100 0";
    assert_eq!((linux::cpu_time_in(stat), linux::cpu_time_in("")), (Some(Duration::from_secs(2)), None));
    assert_eq!(linux::size_in("VmHWM:\t  2048 kB\nVmRSS:\t  12 kB\n", "VmRSS:"), Some(12 << 10));
    assert_eq!(linux::size_in("VmRSS: many", "VmRSS:"), None);
    assert_eq!(portable::clock_time("1-01:00:02"), Some(Duration::from_secs(90_002)));
    assert_eq!(
        (portable::clock_time("2:01.50"), portable::clock_time("")),
        (Some(Duration::from_millis(121_500)), None)
    );
}

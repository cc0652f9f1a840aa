//! The program as a process. The console's browser tests take the whole tour with it.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs;
use std::process::Command;

use assent_testkit::process::Process;

#[test]
fn down_spares_a_process_that_has_taken_over_a_recorded_id() {
    let dir = tempfile::tempdir().unwrap();
    let mut sleep = Command::new("sleep");
    sleep.arg("600");
    let mut stranger = Process::start(sleep, "sleep", &dir.path().join("log"), false).unwrap();
    for name in ["console.pid", "trickle.pid"] {
        fs::write(dir.path().join(name), stranger.pid().to_string()).unwrap();
    }
    let down = Command::new(env!("CARGO_BIN_EXE_assent-fleet-demo")).args(["down", "--dir"]).arg(dir.path()).output();
    assert!(down.unwrap().status.success());
    assert!(stranger.ended().is_none());
}

//! Ends a process group when this process is killed, which no signal handler or destructor can do.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};

/// Kills a process group when it is dropped, or when this process dies.
pub struct ProcessGroup {
    id: Pid,
    /// A shell that waits for the end of its input, whose other end only this process holds. Absent where there is no shell.
    watchdog: Option<Child>,
}

impl ProcessGroup {
    /// Takes charge of the group that the process `leader` leads.
    pub fn of(leader: u32) -> Option<ProcessGroup> {
        Some(ProcessGroup { id: Pid::from_raw(i32::try_from(leader).ok()?)?, watchdog: watchdog(leader).ok() })
    }

    /// Sends a signal to every process of the group.
    pub fn signal(&self, signal: Signal) {
        // It fails only when all of them have exited.
        let _ = kill_process_group(self.id, signal);
    }

    /// Whether any process of the group is left.
    pub fn is_alive(&self) -> bool {
        rustix::process::test_kill_process_group(self.id).is_ok()
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        if let Some(watchdog) = &mut self.watchdog {
            let _ = watchdog.kill().and_then(|()| watchdog.wait());
        }
    }
}

fn watchdog(group: u32) -> io::Result<Child> {
    let mut command = Command::new("/bin/sh");
    // In its own group, so that a signal to this process's group leaves it to do its work.
    command.args(["-c", r#"read -r line; kill -s KILL -- "-$0""#]).arg(group.to_string()).process_group(0);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()
}

//! Runs a program within limits of the system. The gateway starts itself with them and then becomes the program, so that there is no moment without.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

use clap::Args;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::error::GatewayError;

/// A program and its resource limits.
#[derive(Debug, Args)]
pub struct Limits {
    /// CPU time in seconds
    #[arg(long)]
    pub cpu: u64,
    /// Memory in bytes
    #[arg(long)]
    pub memory: u64,
    /// Size of each written file in bytes
    #[arg(long)]
    pub file: u64,
    /// Prefix of launch errors, which distinguishes them from the program's output
    #[arg(long, default_value = "")]
    pub marker: String,
    /// The program and its arguments
    #[arg(last = true, required = true)]
    pub command: Vec<OsString>,
}

impl Limits {
    /// Becomes the program; comes back only when that is not possible.
    pub fn run(self) -> GatewayError {
        GatewayError(format!("{}{}", self.marker, self.launch()))
    }

    fn launch(&self) -> GatewayError {
        let Some((program, arguments)) = self.command.split_first() else {
            return GatewayError("no program specified".to_owned());
        };
        // Built first, because this process may already exceed the memory limit.
        let mut command = Command::new(program);
        command.args(arguments);
        let limits =
            [(Resource::Cpu, self.cpu), (Resource::As, self.memory), (Resource::Fsize, self.file), (Resource::Core, 0)];
        for (resource, most) in limits {
            // A limit that the gateway itself has cannot be raised.
            let most = getrlimit(resource).maximum.map_or(most, |inherited| inherited.min(most));
            if let Err(error) = setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) }) {
                return GatewayError(format!("cannot limit {resource:?} to {most}: {error}"));
            }
        }
        let error = command.exec();
        GatewayError(format!("cannot start {}: {error}", program.display()))
    }
}

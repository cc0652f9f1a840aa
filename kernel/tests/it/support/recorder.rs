//! Keeps what a world was made of. With `ASSENT_RECORD` set to a folder, each world that a test plays leaves its commands there when it ends, in
//! a file of the test's name: batches of uneven sizes, as `frozen/worlds.rs` and `programs/apply.rs` read them.

use std::path::PathBuf;

use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand};

use super::Dice;
use crate::bundle_opa::gzip;

#[derive(Default)]
pub struct Recorder(Vec<Command>);

impl Recorder {
    pub fn keep(&mut self, commands: &[Command]) {
        if folder().is_some() {
            self.0.extend_from_slice(commands);
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        let Some(folder) = folder().filter(|_| !self.0.is_empty()) else { return };
        let test = std::thread::current().name().unwrap_or("main").replace("::", ".");
        let mut paths = (1..).map(|n| folder.join(format!("{test}-{n}.batches.gz")));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(paths.find(|path| !path.exists()).unwrap(), gzip(&framed(&self.0))).unwrap();
    }
}

fn folder() -> Option<PathBuf> {
    std::env::var_os("ASSENT_RECORD").map(PathBuf::from)
}

/// Batches, each after its length. They are compact behind an activation of version 10.
fn framed(commands: &[Command]) -> Vec<u8> {
    let (mut dice, mut left, mut bytes) = (Dice(11), commands, Vec::new());
    let mut is_compact = false;
    while !left.is_empty() {
        let (batch, rest) = left.split_at((1 + dice.below(16) as usize).min(left.len()));
        let each: Vec<_> = batch.iter().map(Command::encode).collect();
        let encoded = if is_compact { Batch::frame_compact(&each) } else { Batch::frame(&each) };
        is_compact |= batch.iter().any(|command| matches!(&command.body, CommandBody::Control(asked) if matches!(**asked, ControlCommand::ActivateKernelVersion { version: 10, .. })));
        bytes.extend(u32::try_from(encoded.len()).unwrap().to_be_bytes());
        bytes.extend(encoded);
        left = rest;
    }
    bytes
}

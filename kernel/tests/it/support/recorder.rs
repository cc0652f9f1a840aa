//! Keeps what a world was made of. With `ASSENT_RECORD` set to a folder, each world that a test plays leaves its commands there when it ends, in
//! a file of the test's name: batches of uneven sizes, as `frozen/worlds.rs` and `programs/apply.rs` read them.

use std::path::PathBuf;

use assent_kernel::command::{Batch, Command};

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

/// Batches, each after its length.
fn framed(commands: &[Command]) -> Vec<u8> {
    let (mut dice, mut left, mut bytes) = (Dice(11), commands, Vec::new());
    while !left.is_empty() {
        let (batch, rest) = left.split_at((1 + dice.below(16) as usize).min(left.len()));
        let encoded = Batch { commands: batch.to_vec() }.encode();
        bytes.extend(u32::try_from(encoded.len()).unwrap().to_be_bytes());
        bytes.extend(encoded);
        left = rest;
    }
    bytes
}

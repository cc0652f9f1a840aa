//! Notes that the CLI leaves for wrapped servers when it activates a policy. They only trigger messages, so a failed write is ignored.

use std::fs;
use std::path::PathBuf;

use assent_ledger::hash::Hash;

use crate::connection::local_node::{LocalNode, SERVERS};

fn path(name: &str) -> Option<PathBuf> {
    Some(LocalNode::existing()?.path(SERVERS).join(name))
}

/// Notes an activation. Servers poll this file and not the local node, which could then never become idle.
pub fn note_activation(hash: &Hash, seq: u64) {
    let _ = path("activated").map(|path| fs::write(path, format!("{hash} {seq}\n")));
}

/// A value that changes with each activation.
pub fn last_activation() -> Option<Vec<u8>> {
    fs::read(path("activated")?).ok()
}

/// Notes which file a policy came from, so that a later edit of the file can be pointed out.
#[cfg(feature = "policy")]
pub fn note_source(hash: &Hash, source: &std::path::Path) {
    if let (Some(note), Ok(source)) = (path(&format!("{hash}.source")), std::path::absolute(source)) {
        let _ = fs::write(note, source.to_string_lossy().as_bytes());
    }
}

/// The file that the policy with this hexadecimal hash came from.
pub fn source_of(hash: &str) -> Option<PathBuf> {
    fs::read_to_string(path(&format!("{hash}.source"))?).ok().map(PathBuf::from)
}

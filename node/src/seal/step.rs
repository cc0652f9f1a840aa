//! The steps from a seal to the record of its anchor, and what a crash right after each leaves behind.

use std::path::Path;

/// What a leader has just done.
#[derive(Debug, Clone, Copy)]
pub enum Step {
    /// The seal is committed. The next leader finds it without cosignatures, and asks for them.
    Sealed = 1,
    /// A quorum has cosigned. The lines are lost; the nodes sign the same root again.
    Gathered,
    /// The choice of cosignatures is committed. From here on every node makes the same bytes.
    Cosigned,
    /// An object is in the archive. The next leader compares it, and writes the others.
    ObjectUploaded,
    /// All but the manifest is there. Readers take the span for unfinished.
    CheckpointUploaded,
    /// The span is complete. The next leader compares all of it, and records it.
    ManifestUploaded,
    /// The anchor is committed. Nothing is left to do.
    Recorded,
}

impl Step {
    /// All of them, in their order.
    pub const ALL: [Step; 7] = [
        Step::Sealed,
        Step::Gathered,
        Step::Cosigned,
        Step::ObjectUploaded,
        Step::CheckpointUploaded,
        Step::ManifestUploaded,
        Step::Recorded,
    ];

    /// The file in a node's data folder with which a fault test has it killed after this step, once. Release builds do not look for it.
    pub fn kill_file(self) -> String {
        format!("kill-after-step-{}", self as u8)
    }

    pub(super) fn done(self, data_dir: &Path) {
        tracing::debug!(step = ?self, "sealing");
        if cfg!(debug_assertions) && std::fs::remove_file(data_dir.join(self.kill_file())).is_ok() {
            let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::KILL);
        }
    }
}

//! The section `[erasure]`.

use std::time::Duration;

use serde::Deserialize;

/// How soon erased data leaves the files.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Erasure {
    /// Minutes within which erased data leaves this node's files and the backup. Default 60.
    pub within_minutes: u32,
}

impl Default for Erasure {
    fn default() -> Self {
        Erasure { within_minutes: 60 }
    }
}

impl Erasure {
    /// The deadline as a duration.
    pub fn within(&self) -> Duration {
        Duration::from_secs(u64::from(self.within_minutes) * 60)
    }

    /// How long erasures are collected for one purge or one copy of the backup. The rest of the deadline is for the work.
    pub fn batch_time(&self) -> Duration {
        self.within() / 4
    }
}

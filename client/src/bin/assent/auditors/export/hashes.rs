//! The leaf hashes of other tenants' entries, read ahead in batches. The checkpoint's root verifies them later.

use assent_ledger::hash::Hash;
use assent_sdk::TenantReader;

use crate::terminal::output::CliError;

/// Hashes that are read at once.
const WINDOW: u64 = 4096;

/// A window of consecutive leaf hashes.
#[derive(Default)]
pub struct LeafHashes {
    start: u64,
    hashes: Vec<Hash>,
}

impl LeafHashes {
    /// The hash of entry `seq` in a ledger that is known to have `size` entries.
    pub async fn get(&mut self, ledger: &TenantReader, seq: u64, size: u64) -> Result<Hash, CliError> {
        if self.cached(seq).is_none() {
            let hashes = ledger.client.leaf_hashes(seq, size.saturating_sub(seq).min(WINDOW), ledger.deadline());
            self.hashes = hashes.await.map_err(super::errors::expired)?;
            self.start = seq;
        }
        self.cached(seq).ok_or_else(|| CliError::Failed(format!("the node returned no hash for entry {seq}")))
    }

    fn cached(&self, seq: u64) -> Option<Hash> {
        self.hashes.get(usize::try_from(seq.checked_sub(self.start)?).ok()?).copied()
    }
}

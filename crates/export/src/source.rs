//! The ledger that an export reads: its checkpoints, proofs, keys and payloads.

use std::time::Duration;

use assent_evidence::{Record, kind};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Seq};
use assent_ledger::keys::PublicKey;
use assent_sdk::{CheckedCheckpoint, Client, Deadline, TenantReader, TlogProof, Trust};

use crate::entries::list;
use crate::error::ExportError;

/// Interval between polls for a checkpoint or an anchor entry.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The clients that an export reads with.
#[derive(Clone)]
pub struct Source {
    /// Reads entries and proofs. It must have a pinned root key.
    pub client: Client,
    /// Reads payloads; usually a clone of `client`.
    pub payload_reader: Client,
    /// Time limit of each request.
    pub timeout: Duration,
}

impl Source {
    pub(crate) fn deadline(&self) -> Deadline {
        Deadline::after(self.timeout)
    }

    pub(crate) fn trust(&self) -> Result<&Trust, ExportError> {
        let trust = self.client.trust().map(AsRef::as_ref);
        trust.ok_or_else(|| ExportError::Request("an export requires a pinned root key and origin".to_owned()))
    }

    pub(crate) async fn pinned(&self) -> Result<(Origin, PublicKey), ExportError> {
        let keyring = self.trust()?.keyring().await;
        Ok((keyring.origin().clone(), *keyring.root_key()))
    }

    pub(crate) fn entries(&self, tenant: &str) -> TenantReader {
        self.client.reader(tenant, self.deadline())
    }

    pub(crate) fn payloads(&self, tenant: &str) -> TenantReader {
        self.payload_reader.reader(tenant, self.deadline())
    }

    /// Waits for a checkpoint that covers an entry, and returns the newest even if it does not. The ledger seals new entries within seconds.
    pub(crate) async fn await_checkpoint(&self, seq: u64) -> Result<CheckedCheckpoint, ExportError> {
        let until = self.deadline();
        loop {
            let note = self.client.checkpoint(self.deadline()).await?.note;
            let checkpoint = self.trust()?.checkpoint(&self.client, &note).await?;
            if checkpoint.verified.size().0 > seq || until.has_passed() {
                return Ok(checkpoint);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// An entry's proof file, not yet verified.
    pub(crate) async fn prove(&self, checkpoint: &CheckedCheckpoint, record: &Record) -> Result<Vec<u8>, ExportError> {
        let answer = self.client.inclusion_proof(record.seq, checkpoint.verified.size().0, self.deadline()).await?;
        let path = answer.path.iter().map(|hash| hash.as_ref().try_into().map(Hash)).collect::<Result<_, _>>();
        let path = path.map_err(|_| ExportError::Failed(format!("the proof of entry {} is malformed", record.seq)))?;
        let note = checkpoint.verified.note().to_bytes();
        Ok(TlogProof { extra: Some(record.leaf.clone()), index: Seq(record.seq), path, checkpoint: note }.to_bytes())
    }

    /// The ledger's creation and all endorsements and retirements of keys, one per line.
    pub async fn keys(&self) -> Result<Vec<u8>, ExportError> {
        let mut found = Vec::new();
        for kind in kind::KEYS {
            found.extend(list(&self.entries("-").of_kind(kind), |_| true).await?);
        }
        found.sort_by_key(|record| record.seq);
        Ok(found.into_iter().flat_map(|record| [record.leaf, b"\n".to_vec()].concat()).collect())
    }
}

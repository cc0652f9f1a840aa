//! The keyring: fetched when it is first needed, extended when a key is missing.

use std::collections::BTreeSet;
use std::sync::Arc;

use assent_ledger::chain::TenantHead;
use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::cosignature;
use assent_ledger::endorse::{Keyring, KeyringError};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Origin, Seq, TenantId};
use assent_ledger::json::{self, Value};
use assent_ledger::keys::PublicKey;
use assent_ledger::proof::{verify_consistency, verify_inclusion};
use assent_ledger::receipt::{Receipt, ReceiptError, VerifiedReceipt};
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated};
use assent_proto::v1;
use tokio::sync::{Mutex, RwLock};

use super::signatures::SignatureCache;
use super::{CheckedCheckpoint, TrustError, hashes};
use crate::client::Client;
use crate::error::ClientError;

/// A pinned root key and origin, and the keys that follow from them. Shared by all clones of a client.
#[derive(Debug)]
pub struct Trust {
    origin: Origin,
    keyring: RwLock<Arc<Keyring>>,
    /// Held while keys are fetched, so that one update does not overwrite another.
    progress: Mutex<Progress>,
    signatures: SignatureCache,
}

#[derive(Debug, Clone)]
struct Progress {
    /// The bodies that are in the keyring. Nodes repeat them, and a lagging node returns only some.
    applied: BTreeSet<Vec<u8>>,
    /// The first global position that has not been read from the system chain, which only older nodes are asked for.
    next_seq: u64,
    head: TenantHead,
}

impl Trust {
    /// Pins a ledger. `root_key` comes from the operator, by a way that the nodes do not control.
    pub fn new(origin: Origin, root_key: PublicKey) -> Self {
        let head = TenantHead::genesis(&origin, &TenantId::system());
        Trust {
            keyring: RwLock::new(Arc::new(Keyring::new(origin.clone(), root_key))),
            progress: Mutex::new(Progress { applied: BTreeSet::new(), next_seq: 0, head }),
            origin,
            signatures: SignatureCache::default(),
        }
    }

    /// The pinned ledger.
    pub fn origin(&self) -> &Origin {
        &self.origin
    }

    /// The keys as far as they have been read; empty before anything was verified.
    pub async fn keyring(&self) -> Arc<Keyring> {
        self.keyring.read().await.clone()
    }

    /// Fetches the keyring and adds what is new in it, verified against the root key. A node that does not serve the
    /// keyring is asked for its system chain.
    pub async fn extend(&self, client: &Client) -> Result<Arc<Keyring>, ClientError> {
        self.extend_to(client, 0).await
    }

    /// The same from a node with at least `min_size` entries.
    async fn extend_to(&self, client: &Client, min_size: u64) -> Result<Arc<Keyring>, ClientError> {
        let mut progress = self.progress.lock().await;
        let mut next = progress.clone();
        let mut keyring = Keyring::clone(&*self.keyring().await);
        match client.keyring(min_size, client.own_deadline()).await {
            Ok(served) => merge(&mut keyring, &mut next, &served)?,
            Err(ClientError::Refused { code, .. }) if code == "UNIMPLEMENTED" => {
                let request =
                    v1::EntriesRequest { from_seq: next.next_seq, tenant: "-".to_owned(), ..Default::default() };
                let mut entries = client.entries(request, client.own_deadline()).await?;
                while let Some(record) = entries.next().await? {
                    fold(&mut keyring, &mut next, &self.origin, &record.leaf)?;
                }
            }
            Err(error) => return Err(error),
        }
        // Only what was read to its end without an error is kept.
        let keyring = Arc::new(keyring);
        *self.keyring.write().await = keyring.clone();
        *progress = next;
        Ok(keyring)
    }

    /// Verifies a receipt document: canonical form, leaf, path, and a signature by a receipt key that the root key
    /// endorsed for these sizes. Fetches the keyring when the key is not known yet.
    pub async fn receipt(&self, client: &Client, document: &[u8]) -> Result<VerifiedReceipt, ClientError> {
        if document.is_empty() {
            return Err(TrustError::NoReceipt.into());
        }
        let receipt = Receipt::parse(document).map_err(TrustError::from)?;
        let check = |key: &PublicKey, text: &[u8], signature: &_| self.signatures.verify(key, text, signature);
        let mut verified = receipt.clone().verify_cached(&*self.keyring().await, check);
        // Any node is asked first. If it lacks the key it may be lagging, so the second request needs a node that has
        // the receipt's entries.
        for min_size in [0, receipt.first_seq.0.saturating_add(receipt.count)] {
            if matches!(verified, Err(ReceiptError::Keyring(_))) {
                let keyring = self.extend_to(client, min_size).await?;
                verified = receipt.clone().verify_cached(&keyring, check);
            }
        }
        Ok(verified.map_err(TrustError::from)?)
    }

    /// Verifies a checkpoint: the endorsed log key's signature, and as many endorsed cosigners as the ledger requires.
    /// The keyring is fetched first, so that a key that was retired before this size is not accepted.
    pub async fn checkpoint(&self, client: &Client, note: &[u8]) -> Result<CheckedCheckpoint, ClientError> {
        let keyring = self.extend(client).await?;
        Ok(check_checkpoint(&keyring, note)?)
    }

    /// Verifies that an entry's leaf is in the tree of a checked checkpoint. Size and root come from the checkpoint
    /// alone.
    pub fn inclusion(
        checkpoint: &CheckedCheckpoint,
        leaf: &Hash,
        seq: u64,
        proof: &v1::ProofResponse,
    ) -> Result<(), TrustError> {
        let path = hashes(&proof.path)?;
        let verified = &checkpoint.verified;
        Ok(verify_inclusion(leaf, seq, verified.size(), &path, verified.root())?)
    }

    /// Verifies that the newer of two checked checkpoints extends the older one.
    pub fn consistency(
        old: &CheckedCheckpoint,
        new: &CheckedCheckpoint,
        proof: &v1::ProofResponse,
    ) -> Result<(), TrustError> {
        let (old, new) = (&old.verified, &new.verified);
        if old.size() == new.size() && old.root() != new.root() {
            return Err(TrustError::Diverged { size: old.size(), first: *old.root(), second: *new.root() });
        }
        let path = hashes(&proof.path)?;
        Ok(verify_consistency(old.size(), old.root(), new.size(), new.root(), &path)?)
    }
}

/// Log signature and quorum, with the keys at hand.
fn check_checkpoint(keyring: &Keyring, note: &[u8]) -> Result<CheckedCheckpoint, TrustError> {
    let verified = VerifiedCheckpoint::verify_with(note, keyring)?;
    let cosigned = cosignature::quorum(keyring, &verified, verified.note().signatures())?;
    let required = keyring.created().map_or(u32::MAX, |created| created.quorum);
    if !cosigned.reaches(required) {
        let (size, got) = (verified.size(), cosigned.valid.len());
        return Err(TrustError::Quorum { size, got, required });
    }
    Ok(CheckedCheckpoint { verified, cosigned })
}

/// Adds what is new in a node's keyring.
fn merge(keyring: &mut Keyring, progress: &mut Progress, served: &v1::KeyringResponse) -> Result<(), TrustError> {
    if progress.applied.insert(served.genesis.to_vec()) {
        let created = keyring.apply(Seq(0), LedgerCreated::KIND, &json::parse(&served.genesis)?);
        created.map_err(|source| TrustError::Keyring { seq: Seq(0), source })?;
    }
    for change in &served.changes {
        let is_retirement = change.endorsement.is_empty();
        let body = if is_retirement { &change.retirement } else { &change.endorsement };
        if progress.applied.insert(body.to_vec()) {
            apply_change(keyring, is_retirement, &json::parse(body)?).map_err(TrustError::KeyChange)?;
        }
    }
    Ok(())
}

fn apply_change(keyring: &mut Keyring, is_retirement: bool, body: &Value) -> Result<(), KeyringError> {
    if is_retirement {
        keyring.retire(&KeyRetired::from_value(body)?)
    } else {
        keyring.endorse(&KeyEndorsed::from_value(body)?)
    }
}

/// Checks one system entry's place in its chain and folds it in. Entries at positions that were folded in before are an
/// error.
fn fold(keyring: &mut Keyring, progress: &mut Progress, origin: &Origin, leaf: &[u8]) -> Result<(), TrustError> {
    let view = EntryView::parse(leaf)?;
    let broken = |what| TrustError::Chain { seq: view.seq, what };
    if view.origin != origin.as_str() {
        return Err(broken("it belongs to a different ledger"));
    }
    if view.tenant != "-" {
        return Err(broken("it is not a system entry"));
    }
    if view.seq.0 < progress.next_seq {
        return Err(broken("its position was already processed"));
    }
    if view.tseq.0 != progress.head.count {
        return Err(broken("its system entry number is out of sequence"));
    }
    if view.tprev != progress.head.last {
        return Err(broken("it does not link to the previous system entry"));
    }
    let body = view.body_value()?;
    let is_about_keys = [LedgerCreated::KIND, KeyEndorsed::KIND, KeyRetired::KIND].contains(&view.kind);
    if !is_about_keys || progress.applied.insert(body.to_bytes()?) {
        keyring.apply(view.seq, view.kind, &body).map_err(|source| TrustError::Keyring { seq: view.seq, source })?;
    }
    progress.next_seq = view.seq.0.saturating_add(1);
    progress.head = progress.head.after(leaf_hash(leaf));
    Ok(())
}

//! The payloads of what a kernel in this process has recorded, so that a scenario sees what a node would give out.

use std::collections::BTreeMap;

use assent_kernel::machine::AppliedEntry;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;
use assent_ledger::payload::{PayloadError, decrypt};

/// An error in finding or decrypting a payload.
#[derive(Debug, thiserror::Error)]
pub(super) enum OpenError {
    #[error("there is no payload {0}")]
    UnknownCommitment(Hash),
    #[error("entry {seq} has no payload {role}")]
    UnknownRole { seq: Seq, role: String },
    #[error(transparent)]
    Decryption(#[from] PayloadError),
}

/// The public `Driver` trait reports errors as strings.
impl From<OpenError> for String {
    fn from(error: OpenError) -> String {
        error.to_string()
    }
}

/// Payloads, as they were sealed, by commitment.
#[derive(Clone, Default)]
pub(super) struct Payloads {
    sealed: BTreeMap<Hash, ([u8; 32], Vec<u8>)>,
    of_entries: BTreeMap<(Seq, String), Hash>,
}

impl Payloads {
    /// Keeps an entry's payloads.
    pub(super) fn keep(&mut self, entry: &AppliedEntry) {
        for payload in &entry.payloads {
            self.sealed.insert(payload.commitment, (payload.data_key, payload.ciphertext.clone()));
            self.of_entries.insert((entry.seq, payload.role.clone()), payload.commitment);
        }
    }

    /// The bytes that a commitment stands for.
    pub(super) fn open(&self, commitment: &Hash) -> Result<Vec<u8>, OpenError> {
        let (key, ciphertext) = self.sealed.get(commitment).ok_or(OpenError::UnknownCommitment(*commitment))?;
        let opened = decrypt(key, commitment, ciphertext)?;
        Ok(opened.bytes.to_vec())
    }

    /// The bytes of an entry's payload of this role.
    pub(super) fn of_role(&self, seq: Seq, role: &str) -> Result<Vec<u8>, OpenError> {
        let found = self.of_entries.get(&(seq, role.to_owned()));
        self.open(found.ok_or_else(|| OpenError::UnknownRole { seq, role: role.to_owned() })?)
    }
}

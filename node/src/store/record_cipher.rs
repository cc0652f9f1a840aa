//! Encryption of the state records that hold payload text, from kernel version 12 on. The state digest covers the plain record.
//!
//! An encrypted row is `0xff ‖ nonce ‖ XChaCha20-Poly1305(record)`, with the row's key as associated data. A plain record begins with its
//! version, which is never 0xff.

use assent_ledger::hash::sha256;
use aws_lc_rs::hmac;
use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};

use crate::config::storage_key::StorageKey;

const ENCRYPTED: u8 = 0xff;
const NONCE_BYTES: usize = 24;

/// Encrypts and decrypts rows under keys that derive from the storage key.
pub(super) struct RecordCipher {
    cipher: XChaCha20Poly1305,
    nonces: hmac::Key,
}

/// Whether a row of the state is encrypted.
pub(super) fn is_encrypted(row: &[u8]) -> bool {
    row.first() == Some(&ENCRYPTED)
}

impl RecordCipher {
    pub(super) fn new(key: &StorageKey) -> Self {
        let derive = |purpose: &[u8]| sha256(&[purpose, key.as_bytes()]).0;
        RecordCipher {
            cipher: XChaCha20Poly1305::new(&derive(b"assent state record key/1\n").into()),
            nonces: hmac::Key::new(hmac::HMAC_SHA256, &derive(b"assent state record nonce/1\n")),
        }
    }

    /// The nonce derives from the content, so that every replica stores the same bytes.
    pub(super) fn encrypt(&self, key: &[u8], record: &[u8]) -> Option<Vec<u8>> {
        let mut content = hmac::Context::with_key(&self.nonces);
        [&(key.len() as u64).to_be_bytes(), key, record].into_iter().for_each(|part| content.update(part));
        let nonce: [u8; NONCE_BYTES] = *content.sign().as_ref().first_chunk()?;
        let encrypted = self.cipher.encrypt(&XNonce::from(nonce), Payload { msg: record, aad: key }).ok()?;
        Some([&[ENCRYPTED][..], &nonce, &encrypted].concat())
    }

    /// `None` when the row is damaged, belongs under another key, or was written under another storage key.
    pub(super) fn decrypt(&self, key: &[u8], row: &[u8]) -> Option<Vec<u8>> {
        let (nonce, encrypted) = row.strip_prefix(&[ENCRYPTED])?.split_first_chunk::<NONCE_BYTES>()?;
        self.cipher.decrypt(&XNonce::from(*nonce), Payload { msg: encrypted, aad: key }).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_opens_only_in_its_place_and_under_its_storage_key() {
        let [one, other] = [1, 2].map(|byte| RecordCipher::new(&StorageKey::new([byte; 32].into())));
        let row = one.encrypt(b"key", b"record").unwrap();
        assert!(is_encrypted(&row) && !row.windows(6).any(|bytes| bytes == b"record"));
        assert_eq!(one.decrypt(b"key", &row).unwrap(), b"record");
        assert_eq!([one.decrypt(b"other", &row), other.decrypt(b"key", &row)], [None, None]);
        assert_eq!(one.encrypt(b"key", b"record").unwrap(), row);
        assert_ne!(one.encrypt(b"key", b"recorD").unwrap()[..=NONCE_BYTES], row[..=NONCE_BYTES]);
    }
}

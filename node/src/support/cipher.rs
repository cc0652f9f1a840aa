//! ChaCha20-Poly1305 in place, by AWS-LC: the Raft log and every payload go through it, and the ledger's portable cipher takes several
//! times as long for the same bytes.

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use chacha20::{R20, hchacha};
use zeroize::Zeroizing;

pub use assent_ledger::payload::{NONCE_BYTES, TAG_BYTES};

/// One key. If the library could not take it, nothing is encrypted and nothing opens.
pub struct Cipher(Option<LessSafeKey>);

impl Cipher {
    /// The caller uses each nonce once with this key.
    pub fn new(key: &[u8; 32]) -> Self {
        Cipher(UnboundKey::new(&CHACHA20_POLY1305, key).ok().map(LessSafeKey::new))
    }

    /// XChaCha20-Poly1305: the cipher and nonce that a key and a 24-byte nonce stand for. Such a nonce may be random.
    pub(crate) fn extended(key: &[u8; 32], nonce: [u8; 24]) -> (Self, [u8; NONCE_BYTES]) {
        let [into_key @ .., a, b, c, d, e, f, g, h] = nonce;
        let key: Zeroizing<[u8; 32]> = Zeroizing::new(hchacha::<R20>(key.into(), &into_key.into()).into());
        (Cipher::new(&key), [0, 0, 0, 0, a, b, c, d, e, f, g, h])
    }

    /// Encrypts `bytes`, and gives the tag that covers them and `beside`.
    pub fn encrypt(&self, nonce: [u8; NONCE_BYTES], beside: &[u8], bytes: &mut [u8]) -> Option<[u8; TAG_BYTES]> {
        let (key, nonce) = (self.0.as_ref()?, Nonce::assume_unique_for_key(nonce));
        key.seal_in_place_separate_tag(nonce, Aad::from(beside), bytes).ok()?.as_ref().try_into().ok()
    }

    /// Decrypts `bytes`, if the tag covers them and `beside`.
    pub fn decrypt(
        &self,
        nonce: [u8; NONCE_BYTES],
        beside: &[u8],
        bytes: &mut [u8],
        tag: [u8; TAG_BYTES],
    ) -> Option<()> {
        let (key, nonce) = (self.0.as_ref()?, Nonce::assume_unique_for_key(nonce));
        key.open_in_place_separate_tag(nonce, Aad::from(beside), &tag, bytes).ok().map(drop)
    }
}

/// For a key that is used once: an [`Encrypt`](assent_ledger::payload::Encrypt).
pub fn encrypt(key: &[u8; 32], nonce: [u8; NONCE_BYTES], beside: &[u8], bytes: &mut [u8]) -> Option<[u8; TAG_BYTES]> {
    Cipher::new(key).encrypt(nonce, beside, bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_writes_what_the_portable_cipher_writes() {
        for length in 0..1100 {
            let [ours, theirs] = [encrypt, assent_ledger::payload::portable].map(|cipher| {
                let mut bytes = vec![length as u8; length];
                (cipher(&[7; 32], [1; NONCE_BYTES], b"beside", &mut bytes).unwrap(), bytes)
            });
            assert_eq!(ours, theirs);
        }
    }

    #[test]
    fn what_was_changed_does_not_open() {
        let (cipher, nonce) = (Cipher::new(&[7; 32]), [1; NONCE_BYTES]);
        let mut bytes = *b"a frame";
        let tag = cipher.encrypt(nonce, b"header", &mut bytes).unwrap();
        assert_ne!(&bytes, b"a frame");
        assert_eq!(cipher.decrypt(nonce, b"heade", &mut bytes.clone(), tag), None);
        assert_eq!(cipher.decrypt([2; NONCE_BYTES], b"header", &mut bytes.clone(), tag), None);
        assert_eq!(Cipher::new(&[8; 32]).decrypt(nonce, b"header", &mut bytes.clone(), tag), None);
        cipher.decrypt(nonce, b"header", &mut bytes, tag).unwrap();
        assert_eq!(&bytes, b"a frame");
    }
}

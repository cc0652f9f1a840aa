//! The batch signatures that were checked last. All receipts of a batch carry the same one, and checking it is most of their cost.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use assent_ledger::keys::{PublicKey, SIGNATURE_BYTES, SignatureInvalid};

/// Signatures that are kept. The receipts of one batch arrive together.
const KEPT_MAX: usize = 16;

/// A cache of signature checks, by key, message and signature.
#[derive(Debug, Default)]
pub(super) struct SignatureCache(Mutex<VecDeque<Arc<Check>>>);

#[derive(Debug)]
struct Check {
    key: PublicKey,
    message: Vec<u8>,
    signature: [u8; SIGNATURE_BYTES],
    is_valid: OnceLock<bool>,
}

impl SignatureCache {
    /// The result of [`PublicKey::verify`].
    pub(super) fn verify(
        &self,
        key: &PublicKey,
        message: &[u8],
        signature: &[u8; SIGNATURE_BYTES],
    ) -> Result<(), SignatureInvalid> {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known =
            kept.iter().find(|check| check.signature == *signature && check.message == message && check.key == *key);
        let check = known.cloned().unwrap_or_else(|| {
            let check = Arc::new(Check {
                key: *key,
                message: message.to_vec(),
                signature: *signature,
                is_valid: OnceLock::new(),
            });
            kept.push_front(check.clone());
            kept.truncate(KEPT_MAX);
            check
        });
        drop(kept);
        check.is_valid.get_or_init(|| key.verify(message, signature).is_ok()).then_some(()).ok_or(SignatureInvalid)
    }
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};

    use super::*;

    #[test]
    fn a_known_signature_is_checked_once_and_vouches_for_nothing_else() {
        let [pair, other] = [1, 2].map(|seed| Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap());
        let public =
            |pair: &Ed25519KeyPair| PublicKey::from_bytes(pair.public_key().as_ref().try_into().unwrap()).unwrap();
        let signature = pair.sign(b"root").as_ref().try_into().unwrap();
        let cache = SignatureCache::default();
        for _ in 0..2 {
            assert!(cache.verify(&public(&pair), b"root", &signature).is_ok());
            assert!(cache.verify(&public(&pair), b"other root", &signature).is_err());
            assert!(cache.verify(&public(&other), b"root", &signature).is_err());
            assert!(cache.verify(&public(&pair), b"root", &[0; SIGNATURE_BYTES]).is_err());
            assert_eq!(cache.0.lock().unwrap().len(), 4);
        }
    }
}

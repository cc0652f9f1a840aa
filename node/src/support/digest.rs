//! SHA-256 by AWS-LC, which uses vector instructions on a CPU without SHA instructions. Later calls wait while a large payload is hashed.

use assent_ledger::hash::{Hash, accelerate};
use aws_lc_rs::digest::{Context, SHA256};

/// Makes the pure crates use it.
pub(crate) fn register() {
    if !accelerate(sha256) {
        tracing::warn!("AWS-LC's SHA-256 failed its self-test; using the portable implementation");
    }
}

fn sha256(parts: &[&[u8]]) -> Hash {
    let (mut context, mut hash) = (Context::new(&SHA256), Hash::default());
    parts.iter().for_each(|part| context.update(part));
    hash.0.copy_from_slice(context.finish().as_ref());
    hash
}

#[cfg(test)]
mod tests {
    use assent_ledger::hash;
    use sha2::{Digest, Sha256};

    #[test]
    fn digests_are_the_portable_ones_and_a_wrong_implementation_is_rejected() {
        assert!(!hash::accelerate(|parts| super::sha256(&parts[..1])));
        assert!(hash::accelerate(super::sha256));
        let bytes: Vec<u8> = (0..300_000u32).map(|number| (number % 251) as u8).collect();
        for length in (0..1_100).chain([bytes.len()]) {
            let (first, rest) = bytes[..length].split_at(length / 3);
            assert_eq!(hash::sha256(&[first, &[], rest]).0[..], Sha256::digest(&bytes[..length])[..], "{length}");
        }
    }
}

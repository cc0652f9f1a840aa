//! Signature algorithms in pure Rust for WebAssembly, where aws-lc is unavailable. They are webpki's, except for ML-DSA.

use assent_ledger::keys::PublicKey;
use p256::ecdsa::signature::hazmat::PrehashVerifier as _;
use rsa::BoxedUint;
use rustls_pki_types::alg_id::{
    ECDSA_P256, ECDSA_P384, ECDSA_P521, ECDSA_SHA256, ECDSA_SHA384, ECDSA_SHA512, ED25519, RSA_ENCRYPTION,
    RSA_PKCS1_SHA256, RSA_PKCS1_SHA384, RSA_PKCS1_SHA512, RSA_PSS_SHA256, RSA_PSS_SHA384, RSA_PSS_SHA512,
};
use rustls_pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm};
use sha2::{Digest as _, Sha256, Sha384, Sha512};

use crate::{Authority, Timestamp};

/// The start of the encoded OIDs of ML-DSA-44, ML-DSA-65 and ML-DSA-87, which end with 17, 18 and 19.
const ML_DSA: [u8; 10] = [6, 9, 0x60, 0x86, 0x48, 1, 0x65, 3, 4, 3];

impl Timestamp {
    /// Whether a certificate names ML-DSA, so that a native build might accept a stamp that [`Timestamp::verify`] rejects here.
    pub fn involves_ml_dsa(&self, authority: &Authority) -> bool {
        let mut windows = self.certificates.iter().chain(&authority.0).flat_map(|der| der.windows(ML_DSA.len() + 1));
        windows.any(|oid| matches!(oid.strip_prefix(&ML_DSA), Some([17..=19])))
    }
}

/// Returns `Some` if the signature is valid.
type Verify = fn(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()>;

/// The identifiers of the key and of the signature, and their check.
#[derive(Debug)]
struct Algorithm(AlgorithmIdentifier, AlgorithmIdentifier, Verify);

macro_rules! ecdsa {
    ($key_id:expr, $id:expr, $curve:ident, $hash:ty) => {
        &Algorithm($key_id, $id, |key, message, signature| {
            // RFC 5480 allows only compressed and uncompressed points.
            key.first().filter(|form| (2..=4).contains(*form))?;
            let key = $curve::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
            key.verify_prehash(&<$hash>::digest(message), &$curve::ecdsa::Signature::from_der(signature).ok()?).ok()
        })
    };
}

macro_rules! rsa {
    ($id:expr, $verify:ident, $hash:ty) => {
        &Algorithm(RSA_ENCRYPTION, $id, |key, message, signature| {
            rsa_key(key)?.$verify::<$hash>(message, signature).ok()
        })
    };
}

/// A PKCS #1 identifier without the NULL parameter, which some issuers omit. `$last` is the last number of its OID.
macro_rules! without_null {
    ($last:literal) => {
        AlgorithmIdentifier::from_slice(&[6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, $last])
    };
}

pub static ALL_VERIFICATION_ALGS: &[&dyn SignatureVerificationAlgorithm] = &[
    ecdsa!(ECDSA_P256, ECDSA_SHA256, p256, Sha256),
    ecdsa!(ECDSA_P256, ECDSA_SHA384, p256, Sha384),
    ecdsa!(ECDSA_P256, ECDSA_SHA512, p256, Sha512),
    ecdsa!(ECDSA_P384, ECDSA_SHA256, p384, Sha256),
    ecdsa!(ECDSA_P384, ECDSA_SHA384, p384, Sha384),
    ecdsa!(ECDSA_P384, ECDSA_SHA512, p384, Sha512),
    ecdsa!(ECDSA_P521, ECDSA_SHA256, p521, Sha256),
    ecdsa!(ECDSA_P521, ECDSA_SHA384, p521, Sha384),
    ecdsa!(ECDSA_P521, ECDSA_SHA512, p521, Sha512),
    &Algorithm(ED25519, ED25519, |key, message, signature| {
        PublicKey::from_bytes(key.try_into().ok()?).ok()?.verify(message, signature.try_into().ok()?).ok()
    }),
    rsa!(RSA_PKCS1_SHA256, pkcs1v15_verify, Sha256),
    rsa!(RSA_PKCS1_SHA384, pkcs1v15_verify, Sha384),
    rsa!(RSA_PKCS1_SHA512, pkcs1v15_verify, Sha512),
    rsa!(without_null!(11), pkcs1v15_verify, Sha256),
    rsa!(without_null!(12), pkcs1v15_verify, Sha384),
    rsa!(without_null!(13), pkcs1v15_verify, Sha512),
    rsa!(RSA_PSS_SHA256, pss_verify, Sha256),
    rsa!(RSA_PSS_SHA384, pss_verify, Sha384),
    rsa!(RSA_PSS_SHA512, pss_verify, Sha512),
];

/// Reads a PKCS #1 `RSAPublicKey`.
fn rsa_key(der: &[u8]) -> Option<rsa::PublicKey> {
    let numbers = yasna::parse_der(der, |r| r.collect_sequence_of(|r| r.read_bigint_bytes())).ok()?;
    let [(modulus, true), (exponent, true)] = numbers.as_slice() else { return None };
    let number = |bytes: &[u8]| BoxedUint::from_be_slice_vartime(bytes.strip_prefix(&[0]).unwrap_or(bytes));
    rsa::PublicKey::new_with_size_limits(number(modulus), number(exponent), 2048..=8192).ok()
}

impl SignatureVerificationAlgorithm for Algorithm {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        self.2(public_key, message, signature).ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.0
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.1
    }
}

//! Bridges the gap between the certificates of timestamp authorities and webpki, which is written for TLS.

use rustls_pki_types::{AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm};

use crate::ALL_VERIFICATION_ALGS;
use crate::der::{oid, part, parts};

const RSA: &[u64] = &[1, 2, 840, 113_549, 1, 1, 1];
/// The start of a critical certificatePolicies extension's content: the OID 2.5.29.32, then BOOLEAN TRUE.
const CRITICAL_POLICIES: &[u8] = &[6, 3, 0x55, 0x1d, 0x20, 1, 1, 0xff];
/// First byte of the `extensions` field.
const EXTENSIONS: u8 = 0xa3;

/// A certificate, and the form of it that webpki is given.
///
/// webpki rejects a critical certificatePolicies extension, which RFC 5280 allows and qualified authorities use. Any policy is acceptable
/// here, so the flag is cleared for parsing, and [`OriginalBytes`] checks the issuer's signature over the unchanged certificate.
#[derive(Debug)]
pub struct Certificate<'a> {
    pub original: &'a CertificateDer<'a>,
    pub parsable: CertificateDer<'static>,
    /// The signed part of both forms, if they differ: parsable, then original.
    signed: Option<(Vec<u8>, Vec<u8>)>,
}

impl<'a> Certificate<'a> {
    pub fn new(original: &'a CertificateDer<'a>) -> Self {
        let cleared = clear_critical_policies(original);
        let signed = cleared.as_ref().and_then(|cleared| part(cleared, 0).zip(part(original, 0)));
        Certificate { original, parsable: cleared.unwrap_or_else(|| original.to_vec()).into(), signed }
    }

    /// Whether a `SignerIdentifier` names this certificate, by issuer and serial number or by key identifier.
    pub fn is_named_by(&self, signer_id: &[u8]) -> bool {
        match (parts(signer_id).as_deref(), self.fields().as_deref()) {
            (Some([issuer, serial]), Some([_, own_serial, _, own_issuer, ..])) => {
                (issuer, serial) == (own_issuer, own_serial)
            }
            _ => signer_id.get(2..).is_some_and(|key_id| find_last(self.original, key_id).is_some()),
        }
    }

    /// Describes the certificate's public key if no available algorithm can use it.
    pub fn unsupported_key(&self) -> Option<String> {
        let key_info = parts(self.fields()?.get(6)?)?;
        let [algorithm, key] = key_info.as_slice() else { return None };
        let algorithm = parts(algorithm)?;
        let ids: Vec<Vec<u64>> = algorithm.iter().filter_map(|id| oid(id)).collect();
        if !ALL_VERIFICATION_ALGS.iter().any(|known| known.public_key_alg_id().as_ref() == algorithm.concat()) {
            let dotted = |id: &Vec<u64>| id.iter().map(u64::to_string).collect::<Vec<_>>().join(".");
            return Some(format!("key algorithm {}", ids.iter().map(dotted).collect::<Vec<_>>().join(" with ")));
        }
        let (key, _) = yasna::parse_ber(key, |r| r.read_bitvec_bytes()).ok().filter(|_| ids == [RSA])?;
        let (modulus, _) = yasna::parse_ber(&part(&key, 0)?, |r| r.read_bigint_bytes()).ok()?;
        let bytes = modulus.iter().skip_while(|byte| **byte == 0).count();
        (!(256..=1024).contains(&bytes)).then(|| format!("RSA key size of {} bits", bytes * 8))
    }

    fn fields(&self) -> Option<Vec<Vec<u8>>> {
        parts(&part(self.original, 0)?)
    }
}

/// The certificate with that one flag set to FALSE, which keeps all lengths; `None` if it has no such extension.
fn clear_critical_policies(certificate: &[u8]) -> Option<Vec<u8>> {
    let signed = part(certificate, 0)?;
    let extensions = parts(&part(&parts(&signed)?.pop().filter(|field| field.starts_with(&[EXTENSIONS]))?, 0)?)?;
    let content = |extension: &Vec<u8>| parts(extension).map(|fields| fields.concat()).unwrap_or_default();
    let index = extensions.iter().position(|extension| content(extension).starts_with(CRITICAL_POLICIES))?;
    // The extensions end the signed part, so the flag's offset follows from the lengths after it.
    let after: usize =
        content(extensions.get(index)?).len() + extensions.iter().skip(index + 1).map(Vec::len).sum::<usize>();
    let start = (find_last(certificate, &signed)? + signed.len()).checked_sub(after)?;
    let mut cleared = certificate.to_vec();
    *cleared
        .get_mut(start..start + CRITICAL_POLICIES.len())
        .filter(|found| *found == CRITICAL_POLICIES)?
        .last_mut()? = 0;
    Some(cleared)
}

fn find_last(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len().max(1)).rposition(|window| window == wanted)
}

/// A signature algorithm that verifies a certificate's original bytes when webpki passes it the parsable ones.
#[derive(Debug)]
pub struct OriginalBytes<'a> {
    pub algorithm: &'static dyn SignatureVerificationAlgorithm,
    pub certificates: &'a [Certificate<'a>],
}

impl SignatureVerificationAlgorithm for OriginalBytes<'_> {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let mut changed = self.certificates.iter().filter_map(|certificate| certificate.signed.as_ref());
        let original = changed.find(|(parsable, _)| parsable == message).map(|(_, original)| original.as_slice());
        self.algorithm.verify_signature(public_key, original.unwrap_or(message), signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}

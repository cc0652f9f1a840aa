//! RFC 3161 timestamps over a SHA-256 digest: the request, and checking a response against certificates that the reader trusts.
//!
//! Certificates are judged as of the stamp's own time, so that evidence outlives them. Revocation is not checked: that takes a network.

#[cfg(target_family = "wasm")]
mod algorithms;
mod certificate;
mod der;
mod response;

use std::time::Duration;

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::saved;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
#[cfg(not(target_family = "wasm"))]
use webpki::ALL_VERIFICATION_ALGS;
use webpki::{EndEntityCert, Error, KeyUsage};
use yasna::models::ObjectIdentifier;

#[cfg(target_family = "wasm")]
use crate::algorithms::ALL_VERIFICATION_ALGS;
use crate::certificate::{Certificate, OriginalBytes};

const SHA_256: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 1];
/// id-kp-timeStamping, as DER has it.
const TIME_STAMPING: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 8];

/// Why a timestamp is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TimestampError {
    /// The response cannot be parsed.
    #[error("it is not a well-formed RFC 3161 response over a SHA-256 digest")]
    Malformed,
    /// The authority returned no timestamp.
    #[error("the timestamp authority refused the request with status {0}")]
    Refused(u8),
    /// The signature is wrong.
    #[error("its signature is invalid")]
    Signature,
    /// The trusted certificates do not authorize the signer.
    #[error("the trusted certificates do not authorize its signer to issue timestamps ({0})")]
    Untrusted(String),
    /// The timestamp may be valid, but this crate cannot check it.
    #[error("it uses an unsupported {0}")]
    Unsupported(String),
}

/// The request for a stamp over a digest, with the signer's certificate. It needs no nonce: no earlier answer can be about a new checkpoint.
pub fn request(digest: &Hash) -> Vec<u8> {
    yasna::construct_der_seq(|all| {
        all.next().write_sequence(|request| {
            request.next().write_u8(1);
            request.next().write_sequence(|imprint| {
                imprint.next().write_sequence(|algorithm| {
                    algorithm.next().write_oid(&ObjectIdentifier::from_slice(SHA_256));
                    algorithm.next().write_null();
                });
                imprint.next().write_bytes(&digest.0);
            });
            request.next().write_bool(true);
        });
    })
}

/// The certificates that a reader trusts for one authority: its root, an intermediate, or the signer's own.
#[derive(Debug, Clone)]
pub struct Authority(Vec<CertificateDer<'static>>);

impl Authority {
    /// Reads a file in PEM or DER; `None` when it holds no certificate.
    pub fn parse(bytes: &[u8]) -> Option<Authority> {
        let text = saved::text(bytes);
        let pem = CertificateDer::pem_slice_iter(text.as_ref().map_or(bytes, String::as_bytes));
        let mut found: Vec<_> = pem.map_while(Result::ok).collect();
        found.push(bytes.to_vec().into());
        found.retain(|certificate| webpki::anchor_from_trusted_cert(certificate).is_ok());
        (!found.is_empty()).then_some(Authority(found))
    }
}

/// A response. What it states counts once [`Timestamp::verify`] has passed.
#[derive(Debug, Clone)]
pub struct Timestamp {
    /// What was stamped.
    pub digest: Hash,
    /// When, to the second.
    pub time: Time,
    certificates: Vec<CertificateDer<'static>>,
    /// The signed attributes, which hold the digest of both fields above.
    signed: Vec<u8>,
    signature: Vec<u8>,
    /// The encoded `SignerIdentifier`. It is not signed, and only helps to explain a failure.
    signer_id: Vec<u8>,
}

impl Timestamp {
    /// Checks the signature, and the certificate path from the signer to the authority.
    pub fn verify(&self, authority: &Authority) -> Result<(), TimestampError> {
        let certificates: Vec<_> = self.certificates.iter().chain(&authority.0).map(Certificate::new).collect();
        let (certificate, signer) = self.signer(&certificates)?;
        let time = UnixTime::since_unix_epoch(Duration::from_micros(self.time.0));
        // The signer must be meant for timestamps, while its issuers need name no purpose. Without issuers only its own faults show.
        let usage = KeyUsage::required(TIME_STAMPING);
        match signer.verify_for_usage(ALL_VERIFICATION_ALGS, &[], &[], time, usage, None, None) {
            Ok(_) | Err(Error::UnknownIssuer) => {}
            Err(error @ Error::RequiredEkuNotFoundContext(_)) => {
                return Err(TimestampError::Untrusted(error.to_string()));
            }
            Err(error) => return Err(path_error(&error)),
        }
        if authority.0.iter().any(|trusted| trusted.as_ref() == certificate.original.as_ref()) {
            return Ok(());
        }
        let roots: Vec<_> = authority.0.iter().filter_map(|der| webpki::anchor_from_trusted_cert(der).ok()).collect();
        let issuers: Vec<_> = certificates.iter().take(self.certificates.len()).map(|c| c.parsable.clone()).collect();
        let algorithms = ALL_VERIFICATION_ALGS
            .iter()
            .map(|algorithm| OriginalBytes { algorithm: *algorithm, certificates: &certificates });
        let algorithms: Vec<_> = algorithms.collect();
        let algorithms: Vec<_> = algorithms.iter().map(|a| a as &dyn SignatureVerificationAlgorithm).collect();
        let usage = KeyUsage::required_if_present(TIME_STAMPING);
        let path = signer.verify_for_usage(&algorithms, &roots, &issuers, time, usage, None, None);
        path.map(drop).map_err(|error| match certificates.iter().find_map(Certificate::unsupported_key) {
            Some(key) if error != Error::UnknownIssuer => TimestampError::Unsupported(key),
            _ => path_error(&error),
        })
    }

    /// The certificate whose key made the signature.
    fn signer<'a>(
        &self,
        certificates: &'a [Certificate<'a>],
    ) -> Result<(&'a Certificate<'a>, EndEntityCert<'a>), TimestampError> {
        let signs = |signer: &EndEntityCert<'_>| {
            ALL_VERIFICATION_ALGS
                .iter()
                .any(|with| signer.verify_signature(*with, &self.signed, &self.signature).is_ok())
        };
        let mut parsed = certificates.iter().filter_map(|c| Some((c, EndEntityCert::try_from(&c.parsable).ok()?)));
        if let Some(found) = parsed.find(|(_, signer)| signs(signer)) {
            return Ok(found);
        }
        let named = certificates.iter().find(|certificate| certificate.is_named_by(&self.signer_id));
        let named = named.ok_or_else(|| TimestampError::Untrusted("the signer's certificate is missing".to_owned()))?;
        EndEntityCert::try_from(&named.parsable).map_err(|error| path_error(&error))?;
        Err(named.unsupported_key().map_or(TimestampError::Signature, TimestampError::Unsupported))
    }
}

/// Separates certificates that are wrong from those that only webpki's TLS profile rejects.
fn path_error(error: &Error) -> TimestampError {
    let unsupported = match error {
        Error::CaUsedAsEndEntity => "signer certificate that is also a CA certificate",
        Error::RequiredEkuNotFoundContext(_) => "issuer certificate that is limited to other purposes",
        Error::UnsupportedCriticalExtension => "critical certificate extension",
        Error::UnsupportedSignatureAlgorithmContext(_) | Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            "certificate signature algorithm"
        }
        Error::UnsupportedCertVersion | Error::UnsupportedNameType | Error::BadDer | Error::TrailingData(_) => {
            "certificate format"
        }
        _ => return TimestampError::Untrusted(error.to_string()),
    };
    TimestampError::Unsupported(unsupported.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::hash::sha256;

    fn file(name: &str) -> Vec<u8> {
        std::fs::read(format!("{}/../../testdata/timestamps/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
    }

    fn check(response: &[u8], authority: &[u8]) -> Result<(Hash, Time), TimestampError> {
        let stamp = Timestamp::parse(response)?;
        stamp.verify(&Authority::parse(authority).unwrap()).map(|()| (stamp.digest, stamp.time))
    }

    #[test]
    fn the_request_is_that_of_openssl() {
        assert_eq!(request(&sha256(&[b"stamped\n"])), file("request.tsq"));
    }

    #[test]
    fn stamps_hold_under_their_own_authority_only() {
        for (response, trusted) in [("rsa.tsr", "root.pem"), ("ecdsa.tsr", "root.pem"), ("ecdsa.tsr", "ecdsa.der")] {
            assert_eq!(check(&file(response), &file(trusted)).unwrap().0, sha256(&[b"stamped\n"]));
        }
        for (response, trusted) in [("rsa.tsr", "ecdsa.der"), ("no-purpose.tsr", "root.pem")] {
            let checked = check(&file(response), &file(trusted));
            assert!(matches!(checked, Err(TimestampError::Untrusted(_))), "{response}: {checked:?}");
        }
        assert_eq!(check(&file("refused.tsr"), &file("root.pem")), Err(TimestampError::Refused(2)));
    }

    #[test]
    fn no_changed_byte_makes_a_stamp_state_something_else() {
        let (response, signer) = (file("ecdsa.tsr"), file("ecdsa.der"));
        let stated = check(&response, &signer).unwrap();
        for at in 0..response.len() {
            let mut altered = response.clone();
            altered[at] ^= 1;
            assert_eq!(check(&altered, &signer).unwrap_or(stated), stated, "byte {at}");
            assert!(Timestamp::parse(&response[..at]).is_err());
        }
    }

    #[test]
    fn a_certificate_is_read_however_it_was_saved() {
        let text = format!("\u{feff}Our authority\n\n{}", String::from_utf8(file("root.pem")).unwrap());
        let text = text.trim_end().replace('\n', "\r\n");
        for saved in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
            check(&file("rsa.tsr"), &saved).unwrap();
        }
        assert!(Authority::parse(b"no certificate").is_none());
    }
}

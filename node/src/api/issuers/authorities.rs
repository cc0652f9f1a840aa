//! The X.509 authorities of a trust domain, and path validation. They are never used for TLS.

use std::time::Duration;

use assent_ledger::ids::Time;
use assent_proto::certificate::Validity;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage};

use super::errors::{FetchError, TokenError};
use super::limits::{KEYS_MAX, SKEW_SECONDS};

/// Trust anchors, each with its expiry in Unix seconds.
pub struct Authorities(Vec<(TrustAnchor<'static>, u64)>);

/// An element of `x5c`.
pub fn certificate(value: &Value) -> Option<CertificateDer<'static>> {
    BASE64.decode(value.as_str()?).ok().map(CertificateDer::from)
}

impl Authorities {
    /// The `x509-svid` entries of a SPIFFE bundle. Unreadable ones are skipped, as other keys are.
    pub fn of_keys(keys: &[Value]) -> Result<Authorities, FetchError> {
        let entries = keys.iter().filter(|key| key.get("use").is_some_and(|purpose| purpose == "x509-svid"));
        Authorities::of(entries.filter_map(|key| certificate(key.pointer("/x5c/0")?)))
    }

    /// The certificates of a PEM file.
    pub fn of_pem(pem: &[u8]) -> Result<Authorities, FetchError> {
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
        Authorities::of(read.map_err(|_| FetchError::NotPem)?.into_iter())
    }

    fn of(certificates: impl Iterator<Item = CertificateDer<'static>>) -> Result<Authorities, FetchError> {
        let anchor = |der: CertificateDer<'_>| {
            Some((webpki::anchor_from_trusted_cert(&der).ok()?.to_owned(), Validity::of(&der)?.until))
        };
        let anchors: Vec<_> = certificates.filter_map(anchor).collect();
        if anchors.len() > KEYS_MAX {
            return Err(FetchError::TooManyAuthorities(anchors.len()));
        }
        Ok(Authorities(anchors))
    }

    /// Checks that a chain, leaf first, leads to an authority that has not expired.
    pub fn verify(&self, chain: &[CertificateDer<'_>], now: Time) -> Result<(), TokenError> {
        // An authority that does not backdate may have a clock that is ahead.
        let now = Duration::from_micros(now.0);
        let starts =
            chain.iter().filter_map(|der| Validity::of(der)).map(|validity| Duration::from_secs(validity.from));
        let now = starts.filter(|start| *start <= now + Duration::from_secs_f64(SKEW_SECONDS)).fold(now, Duration::max);
        let now = UnixTime::since_unix_epoch(now);
        let current = self.0.iter().filter(|(_, until)| now.as_secs() <= *until);
        let anchors: Vec<_> = current.map(|(anchor, _)| anchor.clone()).collect();
        if anchors.is_empty() {
            return Err(TokenError::NoAuthority);
        }
        let (leaf, intermediates) = chain.split_first().ok_or(TokenError::NoCertificate)?;
        let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms.all;
        let verified = EndEntityCert::try_from(leaf).and_then(|leaf| {
            leaf.verify_for_usage(algorithms, &anchors, intermediates, now, KeyUsage::client_auth(), None, None)
                .map(drop)
        });
        verified.map_err(|error| match error {
            // Successive authorities often share a name, so a removed one shows as a wrong signature.
            Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => TokenError::UnknownAuthority,
            Error::CertNotValidYet { not_before, .. } => TokenError::SvidNotYetValid(not_before.as_secs()),
            Error::RequiredEkuNotFoundContext(_) => TokenError::NoClientAuth,
            other => TokenError::InvalidChain(other),
        })
    }
}

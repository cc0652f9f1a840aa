//! An X.509-SVID with the proof that the caller has its key: a JWT that the key signed, with the chain in `x5c`.
//!
//! The proof travels in the request and not in TLS, so a follower can forward it and no listener trusts a workload's authority.

use assent_kernel::state::keys::IssuersRecord;
use assent_ledger::ids::Time;
use aws_lc_rs::signature::{self, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::{Map, Value};
use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, KeyUsage, SubjectAltName};
use x509_cert::{Certificate, TbsCertificate};

use super::authorities::certificate;
use super::jwt::Jwt;
use super::limits::{CHAIN_MAX, PROOF_SECONDS_MAX};
use super::{Exchange, claims};
use crate::config::tls::date;

/// The `typ` of a proof.
const PROOF_TYPE: &str = "assent-svid+jwt";

/// A well-formed SVID whose key the caller has. Its chain is not verified yet.
pub struct Svid {
    /// The leaf, then the intermediates.
    pub chain: Vec<CertificateDer<'static>>,
    id: String,
    /// The earliest expiry in the chain, in Unix seconds.
    expires: u64,
}

impl Svid {
    /// The SVID of a proof for this exchange; `None` for any other JWT.
    pub fn proven_by(jwt: &Jwt<'_>, exchange: &Exchange<'_>, now: Time) -> Result<Option<Svid>, String> {
        if jwt.header.get("typ").is_none_or(|kind| kind != PROOF_TYPE) {
            return Ok(None);
        }
        let malformed = || format!("the proof's x5c must list 1 to {CHAIN_MAX} certificates in base64");
        let listed = jwt.header.get("x5c").and_then(Value::as_array).filter(|list| list.len() <= CHAIN_MAX);
        let chain: Vec<_> =
            listed.and_then(|list| list.iter().map(certificate).collect::<Option<_>>()).ok_or_else(malformed)?;
        let parsed = chain.iter().map(|der| Certificate::from_der(der).map(|read| read.tbs_certificate));
        let parsed = parsed.collect::<Result<Vec<_>, _>>().map_err(unreadable)?;
        let (leaf, intermediates) = parsed.split_first().ok_or_else(malformed)?;
        check_binding(jwt, exchange, now)?;
        check_signature(jwt, leaf)?;
        check_usage(leaf, intermediates)?;
        let expires = parsed.iter().map(|one| one.validity.not_after.to_unix_duration().as_secs()).min().unwrap_or(0);
        if expires <= now.0 / 1_000_000 {
            return Err(format!("the SVID expired on {}", date(expires)));
        }
        Ok(Some(Svid { id: spiffe_id(leaf)?, chain, expires }))
    }

    /// The claims of an equivalent JWT-SVID. The proof names the ledger and the tenant, so it has each of the tenant's audiences.
    pub fn claims(&self, trusted: &IssuersRecord) -> Map<String, Value> {
        let audiences: Value = trusted.issuers.iter().map(|known| known.issuer.audience.as_str()).collect();
        let claims = [("aud", audiences), ("sub", self.id.as_str().into()), ("exp", self.expires.into())];
        claims.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

fn unreadable(error: x509_cert::der::Error) -> String {
    format!("the SVID has a malformed certificate: {error}")
}

/// A captured proof is useless for another ledger, tenant or bearer token.
fn check_binding(jwt: &Jwt<'_>, exchange: &Exchange<'_>, now: Time) -> Result<(), String> {
    let token_hash = exchange.token_hash.to_string();
    for (claim, expected) in
        [("aud", exchange.origin), ("tenant", exchange.tenant.as_str()), ("token_hash", token_hash.as_str())]
    {
        if claims::text(jwt, claim) != Some(expected) {
            return Err(format!("the proof is for another ledger or request: its {claim} must be {expected:?}"));
        }
    }
    match claims::expiry(jwt, now) {
        Ok(expires) if expires.0.saturating_sub(now.0) <= PROOF_SECONDS_MAX * 1_000_000 => Ok(()),
        _ => Err(format!(
            "the proof must expire within the next {PROOF_SECONDS_MAX} seconds; check the workload's clock"
        )),
    }
}

fn check_signature(jwt: &Jwt<'_>, leaf: &TbsCertificate) -> Result<(), String> {
    let algorithm: &'static dyn VerificationAlgorithm = match jwt.algorithm {
        "ES256" => &signature::ECDSA_P256_SHA256_FIXED,
        "ES384" => &signature::ECDSA_P384_SHA384_FIXED,
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        other => return Err(format!("the proof's algorithm {other} is not accepted; use ES256, ES384 or RS256")),
    };
    let key = UnparsedPublicKey::new(algorithm, leaf.subject_public_key_info.subject_public_key.raw_bytes());
    key.verify(jwt.signed.as_bytes(), &jwt.signature)
        .map_err(|_| "the proof is not signed by the SVID's key".to_owned())
}

/// The constraints of the X.509-SVID standard. Path validation ignores key usage.
fn check_usage(leaf: &TbsCertificate, intermediates: &[TbsCertificate]) -> Result<(), String> {
    if leaf.get::<BasicConstraints>().map_err(unreadable)?.is_some_and(|(_, constraints)| constraints.ca) {
        return Err("the SVID is a CA certificate; the leaf must come first".to_owned());
    }
    let usage = leaf.get::<KeyUsage>().map_err(unreadable)?;
    if !usage.is_some_and(|(_, usage)| usage.digital_signature() && !usage.key_cert_sign() && !usage.crl_sign()) {
        return Err("the SVID's key usage must have digitalSignature, and neither keyCertSign nor cRLSign".to_owned());
    }
    for signer in intermediates {
        if !signer.get::<KeyUsage>().map_err(unreadable)?.is_some_and(|(_, usage)| usage.key_cert_sign()) {
            return Err("an intermediate certificate of the SVID lacks the key usage keyCertSign".to_owned());
        }
    }
    Ok(())
}

fn spiffe_id(leaf: &TbsCertificate) -> Result<String, String> {
    let names = leaf.get::<SubjectAltName>().map_err(unreadable)?.map(|(_, names)| names.0).unwrap_or_default();
    let uris = names.iter().filter_map(|name| match name {
        GeneralName::UniformResourceIdentifier(uri) => Some(uri.as_str()),
        _ => None,
    });
    match uris.collect::<Vec<_>>().as_slice() {
        [id] if is_workload_id(id) => Ok((*id).to_owned()),
        [_] => Err("the SVID's URI is not a SPIFFE ID with a path".to_owned()),
        all => Err(format!("the SVID must have exactly one URI name, but has {}", all.len())),
    }
}

fn is_workload_id(id: &str) -> bool {
    let is_segment = |part: &str| {
        !["", ".", ".."].contains(&part)
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    };
    id.strip_prefix(claims::SPIFFE).is_some_and(|rest| rest.contains('/') && rest.split('/').all(is_segment))
}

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
use super::errors::TokenError;
use super::jwt::Jwt;
use super::limits::{CHAIN_MAX, PROOF_SECONDS_MAX};
use super::{Exchange, claims};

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
    pub fn proven_by(jwt: &Jwt<'_>, exchange: &Exchange<'_>, now: Time) -> Result<Option<Svid>, TokenError> {
        if jwt.header.get("typ").is_none_or(|kind| kind != PROOF_TYPE) {
            return Ok(None);
        }
        let listed = jwt.header.get("x5c").and_then(Value::as_array).filter(|list| list.len() <= CHAIN_MAX);
        let chain: Vec<_> =
            listed.and_then(|list| list.iter().map(certificate).collect::<Option<_>>()).ok_or(TokenError::Chain)?;
        let parsed = chain.iter().map(|der| Certificate::from_der(der).map(|read| read.tbs_certificate().clone()));
        let parsed = parsed.collect::<Result<Vec<_>, _>>()?;
        let (leaf, intermediates) = parsed.split_first().ok_or(TokenError::Chain)?;
        check_binding(jwt, exchange, now)?;
        check_signature(jwt, leaf)?;
        check_usage(leaf, intermediates)?;
        let expires = parsed.iter().map(|one| one.validity().not_after.to_unix_duration().as_secs()).min().unwrap_or(0);
        if expires <= now.0 / 1_000_000 {
            return Err(TokenError::SvidExpired(expires));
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

/// A captured proof is useless for another ledger, tenant or bearer token.
fn check_binding(jwt: &Jwt<'_>, exchange: &Exchange<'_>, now: Time) -> Result<(), TokenError> {
    let token_hash = exchange.token_hash.to_string();
    for (claim, expected) in
        [("aud", exchange.origin), ("tenant", exchange.tenant.as_str()), ("token_hash", token_hash.as_str())]
    {
        if claims::text(jwt, claim) != Some(expected) {
            return Err(TokenError::OtherRequest { claim, expected: expected.to_owned() });
        }
    }
    match claims::expiry(jwt, now) {
        Ok(expires) if expires.0.saturating_sub(now.0) <= PROOF_SECONDS_MAX * 1_000_000 => Ok(()),
        _ => Err(TokenError::ProofLifetime),
    }
}

fn check_signature(jwt: &Jwt<'_>, leaf: &TbsCertificate) -> Result<(), TokenError> {
    let algorithm: &'static dyn VerificationAlgorithm = match jwt.algorithm {
        "ES256" => &signature::ECDSA_P256_SHA256_FIXED,
        "ES384" => &signature::ECDSA_P384_SHA384_FIXED,
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        other => return Err(TokenError::ProofAlgorithm(other)),
    };
    let key = UnparsedPublicKey::new(algorithm, leaf.subject_public_key_info().subject_public_key.raw_bytes());
    key.verify(jwt.signed.as_bytes(), &jwt.signature).map_err(|_| TokenError::ProofSignature)
}

/// The constraints of the X.509-SVID standard. Path validation ignores key usage.
fn check_usage(leaf: &TbsCertificate, intermediates: &[TbsCertificate]) -> Result<(), TokenError> {
    if leaf.get_extension::<BasicConstraints>()?.is_some_and(|(_, constraints)| constraints.ca) {
        return Err(TokenError::LeafIsAuthority);
    }
    let usage = leaf.get_extension::<KeyUsage>()?;
    if !usage.is_some_and(|(_, usage)| usage.digital_signature() && !usage.key_cert_sign() && !usage.crl_sign()) {
        return Err(TokenError::LeafKeyUsage);
    }
    for signer in intermediates {
        if !signer.get_extension::<KeyUsage>()?.is_some_and(|(_, usage)| usage.key_cert_sign()) {
            return Err(TokenError::IntermediateKeyUsage);
        }
    }
    Ok(())
}

fn spiffe_id(leaf: &TbsCertificate) -> Result<String, TokenError> {
    let names = leaf.get_extension::<SubjectAltName>()?.map(|(_, names)| names.0).unwrap_or_default();
    let uris = names.iter().filter_map(|name| match name {
        GeneralName::UniformResourceIdentifier(uri) => Some(uri.as_str()),
        _ => None,
    });
    match uris.collect::<Vec<_>>().as_slice() {
        [id] if is_workload_id(id) => Ok((*id).to_owned()),
        [_] => Err(TokenError::NoSpiffeId),
        all => Err(TokenError::UriCount(all.len())),
    }
}

fn is_workload_id(id: &str) -> bool {
    let is_segment = |part: &str| {
        !["", ".", ".."].contains(&part)
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    };
    id.strip_prefix(claims::SPIFFE).is_some_and(|rest| rest.contains('/') && rest.split('/').all(is_segment))
}

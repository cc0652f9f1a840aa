//! Why a token is refused, and why an issuer's keys are unavailable. The messages reach callers that have no credential yet.

use std::io;

use assent_kernel::command::Role;
use assent_ledger::ids::Time;
use assent_platform::http::{BodyError, SetupError, root_cause};

use super::jwt::ALGORITHMS;
use super::limits::{CHAIN_MAX, KEYS_MAX, PROOF_SECONDS_MAX, TOKEN_BYTES_MAX};
use crate::config::tls::date;

/// Why a token or an SVID is refused.
#[derive(Debug, thiserror::Error)]
pub enum TokenError {
    #[error(
        "the token has {0} bytes; the limit is {TOKEN_BYTES_MAX}, so have its issuer include fewer groups or claims"
    )]
    TooLong(usize),
    #[error("the token is not a signed JWT of three base64url parts")]
    Malformed,
    #[error("the token's {0} is not a JSON object with unique members")]
    NotAnObject(&'static str),
    #[error("the token's algorithm {0} is not accepted; use one of {all}", all = ALGORITHMS.join(", "))]
    Algorithm(String),
    #[error("the token's header has critical extensions (crit), which are not supported")]
    Critical,
    #[error("the token's kid is not a string")]
    KeyIdType,
    #[error("the token's signature is not valid")]
    Signature,
    #[error("the issuer has no signing key {0}; it may have been rotated out")]
    UnknownKey(String),
    #[error("the token's algorithm {0} does not fit the issuer's key")]
    KeyType(&'static str),
    #[error("the token's {0} is not a number")]
    NotANumber(&'static str),
    #[error("the token has no expiry (exp)")]
    NoExpiry,
    #[error("the token expired at {0}")]
    Expired(Time),
    #[error("the token is not valid before {0} ({1}); check the issuer's clock")]
    NotYetValid(Time, &'static str),
    #[error("the token's audience does not include {0:?}")]
    Audience(String),
    #[error("the token has no subject ({0})")]
    NoSubject(String),
    #[error("the token's subject {0:?} is not accepted")]
    Subject(String),
    #[error("the token's claim {0} is missing or has another value than is required")]
    RequiredClaim(String),
    #[error("the token does not get the role {role}{claims}")]
    Role { role: Role, claims: String },
    #[error(
        "the token gets no role: the provider left out the groups because there are too many; map application roles instead"
    )]
    GroupsOmitted,
    #[error("the token gets no role{claims}")]
    NoRole { claims: String },
    #[error("the token's email is not verified (email_verified); verify it at the provider")]
    UnverifiedEmail,
    #[error("the token was issued to another client (azp); to accept that client, require the claim")]
    OtherClient,
    #[error("the SVID has a malformed certificate: {0}")]
    Certificate(#[from] x509_cert::der::Error),
    #[error("the proof's x5c must list 1 to {CHAIN_MAX} certificates in base64")]
    Chain,
    #[error("the SVID expired on {}", date(*.0))]
    SvidExpired(u64),
    #[error("the proof is for another ledger or request: its {claim} must be {expected:?}")]
    OtherRequest { claim: &'static str, expected: String },
    #[error("the proof must expire within the next {PROOF_SECONDS_MAX} seconds; check the workload's clock")]
    ProofLifetime,
    #[error("the proof's algorithm {0} is not accepted; use ES256, ES384 or RS256")]
    ProofAlgorithm(&'static str),
    #[error("the proof is not signed by the SVID's key")]
    ProofSignature,
    #[error("the SVID is a CA certificate; the leaf must come first")]
    LeafIsAuthority,
    #[error("the SVID's key usage must have digitalSignature, and neither keyCertSign nor cRLSign")]
    LeafKeyUsage,
    #[error("an intermediate certificate of the SVID lacks the key usage keyCertSign")]
    IntermediateKeyUsage,
    #[error("the SVID's URI is not a SPIFFE ID with a path")]
    NoSpiffeId,
    #[error("the SVID must have exactly one URI name, but has {0}")]
    UriCount(usize),
    #[error("the trust domain's bundle has no valid X.509 authority")]
    NoAuthority,
    #[error("the SVID has no certificate")]
    NoCertificate,
    #[error(
        "the SVID is not signed by an authority in its trust domain's bundle; its file must include the intermediate certificates"
    )]
    UnknownAuthority,
    #[error("the SVID's extended key usage lacks clientAuth")]
    NoClientAuth,
    #[error("the SVID is not valid before {}", date(*.0))]
    SvidNotYetValid(u64),
    #[error("the SVID's chain is not valid: {0}")]
    InvalidChain(webpki::Error),
    #[error(
        "the nodes' configuration does not list the issuer {0} for this tenant; ask the operator to add it as [[issuer]]"
    )]
    NotListed(String),
}

/// Why an issuer's keys cannot be fetched or read.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    #[error("the key set has no list `keys`")]
    NoKeys,
    #[error("the key set has {0} signing keys; the limit is {KEYS_MAX}")]
    TooManyKeys(usize),
    #[error("its bundle is not valid PEM")]
    NotPem,
    #[error("the bundle has {0} X.509 authorities; the limit is {KEYS_MAX}")]
    TooManyAuthorities(usize),
    #[error("no response in time")]
    Late,
    #[error("its discovery document names another issuer")]
    OtherIssuer,
    #[error("its discovery document has no jwks_uri")]
    NoKeysUrl,
    #[error("its jwks_uri is on another origin; the operator must list it as keys_url")]
    OtherOrigin,
    #[error("it returned {0}")]
    Status(reqwest::StatusCode),
    #[error("the address of its keys is not a URL: {0}")]
    NotUrl(String),
    #[error("its document is not JSON: {0}")]
    NotJson(serde_json::Error),
    #[error("the node cannot read issuer.{0}: {1}")]
    Unreadable(&'static str, io::Error),
    #[error("issuer.ca: {0}")]
    Authorities(SetupError),
    #[error(transparent)]
    Client(#[from] SetupError),
    #[error("{}", root_cause(.0))]
    Request(#[from] reqwest::Error),
    #[error(transparent)]
    Body(#[from] BodyError),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

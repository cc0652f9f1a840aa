//! Why a token is refused, and why a request to its issuer failed. The messages reach callers that have no credential yet.

use std::io;

use assent_kernel::command::Role;
use assent_ledger::ids::Time;
use assent_platform::http::{BodyError, SetupError, root_cause};
use reqwest::StatusCode;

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
    #[error("the token's audience does not include {audience:?} ({claim})")]
    Audience { audience: String, claim: String },
    #[error(
        "the subject belongs to another account; give issuers with different subject claims different subject prefixes"
    )]
    SubjectTaken,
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
    #[error(transparent)]
    UserInfo(#[from] UserInfoError),
}

/// Why the claims from an issuer's UserInfo endpoint are missing.
#[derive(Debug, thiserror::Error)]
pub enum UserInfoError {
    #[error(
        "UserInfo needs an access token, and the request has none; sign in with a current `assent login` or console"
    )]
    NoAccessToken,
    #[error("the access token must be at most {TOKEN_BYTES_MAX} printable ASCII characters")]
    MalformedAccessToken,
    #[error("the access token was not issued with this ID token (at_hash)")]
    OtherAccessToken,
    #[error("cannot find the UserInfo endpoint: {0}")]
    Discovery(FetchError),
    #[error("the discovery document has no userinfo_endpoint on the issuer's origin")]
    NoEndpoint,
    #[error("cannot read UserInfo: {0}")]
    Response(FetchError),
    #[error("cannot read UserInfo: no response in time")]
    Late,
    #[error("UserInfo is about another subject (sub) than the token")]
    OtherSubject,
}

impl UserInfoError {
    /// Whether the same request may succeed later.
    pub fn is_outage(&self) -> bool {
        let (UserInfoError::Discovery(cause) | UserInfoError::Response(cause)) = self else {
            return matches!(self, UserInfoError::Late);
        };
        match cause {
            FetchError::Status(StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS) => true,
            FetchError::Status(status) => status.is_server_error(),
            FetchError::OtherIssuer
            | FetchError::NotUrl(_)
            | FetchError::NotJson(_)
            | FetchError::Body(BodyError::TooLong(_)) => false,
            _ => true,
        }
    }
}

/// Why an issuer's keys, or another of its documents, cannot be fetched or read.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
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
    #[error("its discovery document has no {0}")]
    NoAddress(&'static str),
    #[error("its jwks_uri is on another origin; the operator must list it as keys_url")]
    OtherOrigin,
    #[error("it returned {0}")]
    Status(StatusCode),
    #[error("its address is not a URL: {0}")]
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

//! Limits on issuers' tokens and keys.

use std::time::Duration;

/// Longest token or access token, in bytes.
pub const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Longest discovery document, key set or UserInfo response, in bytes.
pub const DOCUMENT_BYTES_MAX: usize = 256 << 10;
/// Most signing keys of an issuer. A token without `kid` is checked against each.
pub const KEYS_MAX: usize = 64;
/// Most certificates in the chain of an X.509-SVID.
pub const CHAIN_MAX: usize = 6;
/// How far ahead the proof of an X.509-SVID may expire. Clients choose half of it, which leaves their clocks a margin in both directions.
pub const PROOF_SECONDS_MAX: u64 = 600;
/// How far an issuer's clock may be ahead, for `nbf` and `iat`. There is no allowance for `exp`.
pub const SKEW_SECONDS: f64 = 60.0;
/// The least time between two fetches from one issuer, so that tokens with invented key ids cannot flood it.
pub const FETCH_PAUSE: Duration = Duration::from_secs(1);
/// Longest time for one request to an issuer.
pub const FETCH_MAX: Duration = Duration::from_secs(10);
/// How long an exchange waits for a key that the node lacks, or for UserInfo. It is shorter than a client's attempt, so that the client learns the cause.
pub const WAIT_MAX: Duration = Duration::from_millis(2_500);
/// How long an exchange waits for a refresh before it uses the cached keys.
pub const STALE_WAIT_MAX: Duration = Duration::from_millis(1_500);

const _: () = assert!(FETCH_PAUSE.as_millis() < STALE_WAIT_MAX.as_millis());

//! Limits of access tokens and of the requests for them.

use std::time::Duration;

/// Longest access token.
pub const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Longest response of a token endpoint, which may also contain a refresh token and an ID token.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// How long a token endpoint may take.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a failed token request, so that a provider in trouble does not get one for each call.
pub const FAILURE_PAUSE: Duration = Duration::from_secs(1);
/// The lifetime of a token that comes without `expires_in`.
pub const LIFETIME_DEFAULT: Duration = Duration::from_secs(300);
/// The longest time for which a token is used.
pub const LIFETIME_MAX: Duration = Duration::from_secs(24 * 3_600);
/// A token is not sent this close to its expiry, or in the last quarter of a shorter lifetime.
pub const EXPIRY_MARGIN: Duration = Duration::from_secs(10);

const _: () = assert!(3 * TOKEN_BYTES_MAX < RESPONSE_BYTES_MAX);

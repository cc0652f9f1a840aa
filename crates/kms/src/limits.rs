//! Limits of key files and of calls to key management services.

use std::time::Duration;

/// Longest operation, including the login, unless `VAULT_CLIENT_TIMEOUT` is set.
pub const CALL_MAX: Duration = Duration::from_secs(20);
/// The pause before the first retry that `VAULT_MAX_RETRIES` requests.
pub const RETRY_PAUSE_FIRST: Duration = Duration::from_secs(1);
/// The longest such pause.
pub const RETRY_PAUSE_MAX: Duration = Duration::from_secs(4);
/// Longest response. A transit key lists the public keys of all its versions.
pub const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Longest part of a service's error that a message repeats.
pub const DETAIL_CHARS_MAX: usize = 300;
/// Most keys in a file. Each wrapped key costs a call when a node starts.
pub const KEYS_MAX: usize = 8;

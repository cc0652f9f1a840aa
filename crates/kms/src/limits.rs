//! Limits of key files and of calls to key management services.

use std::time::Duration;

/// Longest operation, including the login.
pub const CALL_MAX: Duration = Duration::from_secs(20);
/// Longest response. A transit key lists the public keys of all its versions.
pub const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Longest part of a service's error that a message repeats.
pub const DETAIL_CHARS_MAX: usize = 300;
/// Most keys in a file. Each wrapped key costs a call when a node starts.
pub const KEYS_MAX: usize = 8;

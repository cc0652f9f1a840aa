//! Limits on requests to a provider.

use std::time::Duration;

/// Longest response, in bytes.
pub const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// Most characters of a provider's error that are repeated.
pub const ERROR_CHARS_MAX: usize = 400;
/// Longest time for discovery. It is short, because a command with a valid credential may be waiting for a renewal.
pub const DISCOVERY_MAX: Duration = Duration::from_secs(4);
/// Longest time for a request that spends a code or a refresh token.
pub const REQUEST_MAX: Duration = Duration::from_secs(15);
/// Longest time for an exchange at the ledger.
pub const EXCHANGE_MAX: Duration = Duration::from_secs(10);
/// The pause after a failed renewal of a credential that is still valid.
pub const RENEWAL_PAUSE_MICROS: u64 = 30_000_000;
/// The default pause between two polls of the device flow, and its increase after `slow_down` (RFC 8628).
pub const DEVICE_INTERVAL: Duration = Duration::from_secs(5);
/// The longest such pause.
pub const DEVICE_INTERVAL_MAX: Duration = Duration::from_secs(120);
/// Longest time for which a device code is polled.
pub const DEVICE_LIFETIME_MAX: Duration = Duration::from_secs(86_400);
/// Longest code that a person is asked to enter, in bytes.
pub const USER_CODE_BYTES_MAX: usize = 64;

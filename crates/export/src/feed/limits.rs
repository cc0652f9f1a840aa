//! The feed's sizes and timeouts.

use std::time::Duration;

use assent_platform::backoff::Backoff;

/// Entries that are read with one request.
pub const PAGE_ENTRIES: u64 = 512;
/// Bytes of events in one delivery, unless a single event is larger. Older Splunk releases accept 1,000,000 bytes per request.
pub const BATCH_BYTES: usize = 512 << 10;
/// The default of `--max-event-bytes`.
pub const EVENT_BYTES: u32 = 256 << 10;
/// The range of `--max-event-bytes`. An event without its body and payload contents fits the minimum.
pub const EVENT_BYTES_RANGE: std::ops::RangeInclusive<i64> = 8 << 10..=16 << 20;
const _: () = assert!(EVENT_BYTES as usize <= BATCH_BYTES);
/// Bytes of a receiver's response that are read.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// Characters of a receiver's response that are quoted in a message.
pub const DETAIL_CHARS_MAX: usize = 300;

/// The pause between reads when the feed has caught up.
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The timeout of one request to the receiver.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// How long Splunk may take to acknowledge a delivery before it is sent again.
pub const ACK_TIMEOUT: Duration = Duration::from_secs(300);
/// The first pause between requests for an acknowledgement, and the step by which it grows.
pub const ACK_INTERVAL: Duration = Duration::from_millis(250);
/// The pauses after failures, unless the receiver requests longer ones.
pub const BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(30));

/// Concurrent connections to the metrics endpoint.
pub const SCRAPES_MAX: usize = 16;
/// The lifetime of one such connection.
pub const SCRAPE_TIMEOUT: Duration = Duration::from_secs(5);

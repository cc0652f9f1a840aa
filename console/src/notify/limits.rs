//! Limits and intervals of notifications.

use std::ops::RangeInclusive;
use std::time::Duration;

use assent_platform::backoff::Backoff;

use crate::feed::SECOND;

/// Endpoints in the configuration file.
pub(super) const ENDPOINTS_MAX: usize = 256;
/// Bytes of an endpoint's name.
pub(super) const NAME_BYTES_MAX: usize = 64;
/// Bytes of a signing secret, as Standard Webhooks specifies.
pub(super) const SECRET_BYTES: RangeInclusive<usize> = 24..=64;
/// Default messages per minute to a webhook.
pub(super) const WEBHOOK_PER_MINUTE: u32 = 600;
/// Default messages per minute to a chat or a mail server. Slack accepts about one per second.
pub(super) const CHAT_PER_MINUTE: u32 = 30;
/// The permitted values of `per_minute`.
pub(super) const PER_MINUTE: RangeInclusive<u32> = 1..=60_000;
/// Default number of queued messages for one endpoint, tenant and type.
pub(super) const QUEUE_DEFAULT: u32 = 1000;
/// The permitted values of `queue`.
pub(super) const QUEUE: RangeInclusive<u32> = 1..=10_000;
/// An endpoint is told at most once in this time, per tenant, that messages were dropped.
pub(super) const DROPPED_INTERVAL_MICROS: u64 = 600 * SECOND;
/// How long a message without an expiry of its own is retried.
pub(super) const RETRY_MICROS: u64 = 3 * 86_400 * SECOND;
/// The longest an endpoint may take to respond.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(15);
/// The pauses of an endpoint after consecutive failures.
pub(super) const ENDPOINT_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// The longest pause between two attempts of one message.
pub(super) const MESSAGE_BACKOFF_SECONDS_MAX: u64 = 300;
/// How often an idle or paused endpoint looks for due and expired messages.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest time between two test messages to one endpoint.
pub(super) const TEST_INTERVAL: Duration = Duration::from_secs(2);
/// The reminder about a request is due when its time for votes, divided by this, is left.
pub(super) const REMINDER_DIVISOR: u64 = 4;
/// Recipients of one e-mail endpoint. Every server accepts this many (RFC 5321).
pub(super) const RECIPIENTS_MAX: usize = 100;
/// Bytes of an e-mail address.
pub(super) const ADDRESS_BYTES_MAX: usize = 254;
/// How long replicas remember a delivery: as long as any message can be queued.
pub(super) const CLAIM_LIFETIME: Duration = Duration::from_micros(assent_calls::limits::APPROVAL_MICROS_MAX);
/// How often older deliveries are forgotten.
pub(super) const CLAIM_SWEEP_INTERVAL: Duration = Duration::from_secs(6 * 3600);

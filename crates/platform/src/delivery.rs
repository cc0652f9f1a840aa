//! At-least-once delivery over HTTP: the loop that the SIEM feed and the console's notifications run, and its retry policy.

use std::time::{Duration, Instant, SystemTime};

use reqwest::header::{CONTENT_TYPE, HeaderValue};
use reqwest::{RequestBuilder, StatusCode};

use crate::backoff::{Backoff, jitter};
use crate::http::{read_prefix, retry_after};

/// The longest `Retry-After` that is honoured.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// A failure that can end without a restart.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
#[non_exhaustive]
pub struct Outage {
    /// The description for an operator.
    pub message: String,
    /// Whether it lasts until a credential or a setting changes.
    pub is_misconfiguration: bool,
    /// The pause that the receiver has requested.
    pub retry_after: Duration,
}

impl Outage {
    /// An outage that usually ends without an operator.
    pub const fn transient(message: String) -> Outage {
        Outage { message, is_misconfiguration: false, retry_after: Duration::ZERO }
    }

    /// An outage that lasts until a credential or a setting changes.
    pub const fn misconfiguration(message: String) -> Outage {
        Outage { message, is_misconfiguration: true, retry_after: Duration::ZERO }
    }

    /// The outage of a response that does not confirm a delivery.
    pub const fn of(status: u16, retry_after: Duration, message: String) -> Outage {
        Outage { message, is_misconfiguration: !is_temporary(status), retry_after }
    }
}

/// Whether a status reports a receiver that is overloaded or restarting.
pub const fn is_temporary(status: u16) -> bool {
    matches!(status, 408 | 429 | 502..=504)
}

/// Sends JSON, and returns the response's status, its `Retry-After` and the first `bytes_max` bytes of its body.
///
/// # Errors
/// No response arrived.
pub async fn send(
    request: RequestBuilder,
    json: String,
    bytes_max: usize,
) -> reqwest::Result<(StatusCode, Duration, Vec<u8>)> {
    let (client, request) = request.body(json).build_split();
    let mut request = request?;
    request.headers_mut().entry(CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
    let mut response = client.execute(request).await?;
    let pause = retry_after(response.headers(), SystemTime::now()).unwrap_or_default();
    Ok((response.status(), pause, read_prefix(&mut response, bytes_max).await?))
}

/// The retry policy of an outbox, and its failures since the last progress.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Retries {
    /// The failures in a row. An outbox that stores the count restores it here.
    pub failures: u32,
    /// Whether pauses are shortened at random.
    pub has_jitter: bool,
    /// Whether a misconfiguration ends the loop. Progress clears it, because it shows that the settings were right.
    pub stops_if_misconfigured: bool,
    /// How long an outage may last; `None`: indefinitely.
    pub patience: Option<Duration>,
    backoff: Backoff,
    failing_since: Option<Instant>,
}

impl Retries {
    /// A policy that pauses exactly as `backoff` specifies, and never gives up.
    pub const fn new(backoff: Backoff) -> Retries {
        Retries {
            failures: 0,
            has_jitter: false,
            stops_if_misconfigured: false,
            patience: None,
            backoff,
            failing_since: None,
        }
    }

    /// Notes progress, and returns the length of the outage that it ends.
    pub fn progress(&mut self) -> Option<Duration> {
        (self.failures, self.stops_if_misconfigured) = (0, false);
        self.failing_since.take().map(|since| since.elapsed())
    }

    /// Counts a failure, and returns the pause before the next attempt; `None` to give up.
    fn pause(&mut self, outage: &Outage) -> Option<Duration> {
        let backoff = self.backoff.after(self.failures);
        self.failures = self.failures.saturating_add(1);
        let backoff = if self.has_jitter { jitter(backoff) } else { backoff };
        let pause = backoff.max(outage.retry_after.min(RETRY_AFTER_MAX));
        let length = self.failing_since.get_or_insert_with(Instant::now).elapsed() + pause;
        let is_late = self.patience.is_some_and(|patience| length > patience);
        let is_hopeless = outage.is_misconfiguration && self.stops_if_misconfigured;
        (!is_late && !is_hopeless).then_some(pause)
    }
}

/// The result of [`Outbox::attempt`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Attempt {
    /// Another attempt can follow immediately.
    Continue,
    /// No further messages will be due.
    Finished,
    /// The unacknowledged messages have to be sent again.
    Failed(Outage),
}

/// Messages for one receiver, and the stored record of those that it has acknowledged.
pub trait Outbox {
    /// A failure that retrying cannot fix, or the outage at which the loop gave up.
    type Error: From<Outage>;

    /// The outbox's retry policy.
    fn retries(&mut self) -> &mut Retries;

    /// Sends the messages that are due, or waits for some. The record changes only after an acknowledgement, so a crash at any point
    /// repeats messages and loses none.
    fn attempt(&mut self) -> impl Future<Output = Result<Attempt, Self::Error>>;

    /// Reports an outage, and delays the next delivery by `pause`.
    fn pause(&mut self, outage: Outage, pause: Duration) -> impl Future<Output = Result<(), Self::Error>>;
}

/// Delivers messages until the outbox is finished.
///
/// # Errors
/// The outbox failed, or its policy gave up.
pub async fn run<O: Outbox>(outbox: &mut O) -> Result<(), O::Error> {
    loop {
        let outage = match outbox.attempt().await? {
            Attempt::Continue => continue,
            Attempt::Finished => return Ok(()),
            Attempt::Failed(outage) => outage,
        };
        let Some(pause) = outbox.retries().pause(&outage) else { return Err(outage.into()) };
        outbox.pause(outage, pause).await?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An outbox whose attempts get these statuses and `Retry-After` seconds.
    struct Script {
        responses: std::vec::IntoIter<(u16, u64)>,
        retries: Retries,
        pauses: Vec<u64>,
    }

    impl Outbox for Script {
        type Error = Outage;

        fn retries(&mut self) -> &mut Retries {
            &mut self.retries
        }

        fn attempt(&mut self) -> impl Future<Output = Result<Attempt, Outage>> {
            std::future::ready(Ok(match self.responses.next() {
                None => Attempt::Finished,
                Some((200, _)) => {
                    self.retries.progress();
                    Attempt::Continue
                }
                Some((status, seconds)) => {
                    Attempt::Failed(Outage::of(status, Duration::from_secs(seconds), status.to_string()))
                }
            }))
        }

        fn pause(&mut self, _: Outage, pause: Duration) -> impl Future<Output = Result<(), Outage>> {
            self.pauses.push(pause.as_secs());
            std::future::ready(Ok(()))
        }
    }

    /// The pauses, and the outage at which the loop gave up.
    async fn play(responses: Vec<(u16, u64)>, adjust: fn(&mut Retries)) -> (Vec<u64>, Option<String>) {
        let retries = Retries::new(Backoff::new(Duration::from_secs(10), Duration::from_secs(30)));
        let mut script = Script { responses: responses.into_iter(), retries, pauses: Vec::new() };
        adjust(&mut script.retries);
        let outage = run(&mut script).await.err().map(|outage| outage.message);
        (script.pauses, outage)
    }

    #[tokio::test]
    async fn pauses_double_until_progress_and_honour_retry_after_up_to_an_hour() {
        let responses = vec![(503, 0), (401, 1), (503, 0), (503, 0), (200, 0), (503, 0), (429, 90), (429, u64::MAX)];
        assert_eq!(play(responses, |_| {}).await, (vec![10, 20, 30, 30, 10, 90, 3600], None));
        let (pauses, _) = play(vec![(503, 0), (429, 90)], |retries| retries.has_jitter = true).await;
        assert!(matches!(pauses[..], [5..=10, 90]), "{pauses:?}");
    }

    #[tokio::test]
    async fn the_loop_gives_up_on_wrong_settings_at_startup_and_on_a_long_outage() {
        let strict: fn(&mut Retries) = |retries| retries.stops_if_misconfigured = true;
        assert_eq!(play(vec![(503, 0), (401, 0)], strict).await, (vec![10], Some("401".to_owned())));
        assert_eq!(play(vec![(200, 0), (401, 0)], strict).await, (vec![10], None));
        let impatient = |retries: &mut Retries| retries.patience = Some(Duration::from_secs(600));
        assert_eq!(play(vec![(503, 0), (429, 900)], impatient).await, (vec![10], Some("429".to_owned())));
    }
}

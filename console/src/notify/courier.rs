//! Delivers one endpoint's messages, one at a time and at its configured rate.

use std::time::Duration;

use assent_platform::delivery::{self, Attempt, Outage, Outbox, Retries};
use tokio::time::{sleep, timeout};

use super::claims::{Claim, mark_delivered};
use super::limits::{ENDPOINT_BACKOFF, POLL_INTERVAL};
use super::{Notifier, Route};
use crate::feed::now;

/// The outbox's database failed. The retry policy never gives up.
type Error = Box<dyn std::error::Error + Send + Sync>;

/// One endpoint's view of the outbox.
struct Courier<'a> {
    notifier: &'a Notifier,
    route: &'a Route,
    last_tenant: String,
    retries: Retries,
}

/// Delivers until the future is dropped.
pub(super) async fn run(notifier: &Notifier, route: &Route) {
    let mut courier = Courier { notifier, route, last_tenant: String::new(), retries: Retries::new(ENDPOINT_BACKOFF) };
    while let Err(error) = delivery::run(&mut courier).await {
        tracing::error!(endpoint = %route.sender.endpoint.name, %error, "cannot use the notification outbox");
        // The message may have been sent, and would be sent again by every attempt.
        sleep(ENDPOINT_BACKOFF.after(u32::MAX)).await;
    }
}

impl Courier<'_> {
    async fn keep_rate(&self) {
        sleep(Duration::from_secs(60) / self.route.sender.endpoint.per_minute).await;
    }
}

impl Outbox for Courier<'_> {
    type Error = Error;

    fn retries(&mut self) -> &mut Retries {
        &mut self.retries
    }

    async fn attempt(&mut self) -> Result<Attempt, Error> {
        let (notifier, name) = (self.notifier, self.route.sender.endpoint.name.clone());
        let (endpoint, after, is_live) = (name.clone(), self.last_tenant.clone(), notifier.is_live());
        let next = notifier.outbox.with(move |queue| {
            queue.expire(&endpoint, now())?;
            let health = queue.health(&endpoint)?;
            let is_paused = health.paused_until > now();
            Ok((health.failures, if is_paused { None } else { queue.next(&endpoint, &after, is_live, now())? }))
        });
        let (failures, Some(notice)) = next.await? else {
            let _ = timeout(POLL_INTERVAL, self.route.wake.notified()).await;
            return Ok(Attempt::Continue);
        };
        // The stored count survives a restart, and any accepted message resets it.
        self.retries.failures = failures;
        self.last_tenant.clone_from(&notice.tenant);
        let lock = match notifier.claims.claim(&name, &notice.id).await {
            Claim::Own(lock) => lock,
            Claim::Busy => {
                // A stalled replica must not hold up the messages behind this one.
                notifier.outbox.with(move |queue| queue.postpone(&name, &notice, now())).await?;
                sleep(POLL_INTERVAL).await;
                return Ok(Attempt::Continue);
            }
            Claim::Delivered => {
                notifier.outbox.with(move |queue| queue.delivered(&name, &notice, now())).await?;
                return Ok(Attempt::Continue);
            }
        };
        if let Err(outage) = self.route.sender.send(&notice, &notifier.console).await {
            tracing::warn!(endpoint = %name, id = %notice.id, error = %outage, "a notification failed; it will be retried");
            notifier.outbox.with(move |queue| queue.postpone(&name, &notice, now())).await?;
            return Ok(Attempt::Failed(outage));
        }
        mark_delivered(lock).await;
        notifier.outbox.with(move |queue| queue.delivered(&name, &notice, now())).await?;
        self.keep_rate().await;
        Ok(Attempt::Continue)
    }

    /// The pause is stored, so that a restart keeps it and a test message can end it.
    async fn pause(&mut self, outage: Outage, pause: Duration) -> Result<(), Error> {
        let name = self.route.sender.endpoint.name.clone();
        self.notifier.outbox.with(move |queue| queue.pause(&name, outage.message, pause, now())).await?;
        self.keep_rate().await;
        Ok(())
    }
}

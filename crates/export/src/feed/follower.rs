//! The feed's outbox: read a page, deliver it, store the position.
//!
//! The position moves only after a delivery, so a crash at any point repeats events and loses none. After a failure the page is read
//! again: memory stays bounded, and a payload that was erased in the meantime is not sent.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::entry::EntryView;
use assent_platform::delivery::{self, Attempt, Outage, Outbox, Retries};
use assent_sdk::{Deadline, Mark};
use assent_time::now;
use serde_json::json;

use super::limits::{BACKOFF, BATCH_BYTES, POLL_INTERVAL};
use super::metrics::{self, Metrics};
use super::ocsf::{Content, Event};
use super::position::{Cursor, Position};
use super::sink::{Reply, Sink};
use super::source::Source;
use super::state::State;
use super::{FeedError, Host, Options};

/// A running feed.
struct Follower<'a> {
    host: &'a dyn Host,
    options: Options,
    sink: Sink,
    /// `None` after a failure: a new connection reads the credential files again.
    source: Option<Source>,
    /// `None`: the position is not stored.
    state: Option<State>,
    /// `None` until a new feed has made progress.
    position: Option<Position>,
    metrics: Arc<Metrics>,
    retries: Retries,
}

/// Runs a feed from its stored position until a fatal error or, with `once`, until it has caught up. Dropping the future stops the feed
/// between two writes.
pub async fn run(host: &dyn Host, options: Options, sink: Sink) -> Result<(), FeedError> {
    let state = options.state.clone().map(State::open).transpose()?;
    let position = state.as_ref().map(|state| state.load(&options.scope)).transpose()?.flatten();
    let metrics = Arc::new(Metrics::default());
    match position.as_ref().and_then(|position| position.cursor.last_entry.as_ref()) {
        Some(last) => metrics.advance(last),
        None => metrics.complete_until(now()),
    }
    if let Some(address) = &options.metrics {
        let failed = |error| FeedError::Io(format!("listen at {address} for --metrics"), error);
        let bound = metrics::serve(address, metrics.clone()).await.map_err(failed)?;
        host.warn(&format!("metrics are at http://{bound}/metrics"));
    }
    let mut retries = Retries::new(BACKOFF);
    (retries.has_jitter, retries.stops_if_misconfigured) = (true, true);
    retries.patience = options.once.then(|| Deadline::after(options.timeout).remaining());
    delivery::run(&mut Follower { host, options, sink, source: None, state, position, metrics, retries }).await
}

impl Outbox for Follower<'_> {
    type Error = FeedError;

    fn retries(&mut self) -> &mut Retries {
        &mut self.retries
    }

    async fn attempt(&mut self) -> Result<Attempt, FeedError> {
        match self.deliver_page().await {
            Ok(true) if self.options.once => match self.metrics.rejected.get() {
                0 => Ok(Attempt::Finished),
                count => Err(FeedError::Rejected(count)),
            },
            Ok(has_caught_up) => {
                tokio::time::sleep(if has_caught_up { POLL_INTERVAL } else { Duration::ZERO }).await;
                Ok(Attempt::Continue)
            }
            Err(FeedError::Ledger(outage)) => {
                self.metrics.ledger_failures.inc();
                self.source = None;
                Ok(Attempt::Failed(outage))
            }
            Err(FeedError::Outage(outage)) => {
                self.metrics.receiver_failures.inc();
                Ok(Attempt::Failed(outage))
            }
            Err(fatal) => Err(fatal),
        }
    }

    async fn pause(&mut self, outage: Outage, pause: Duration) -> Result<(), FeedError> {
        self.host.warn(&format!("warning: {outage}; retrying in {:.1} s", pause.as_secs_f64()));
        tokio::time::sleep(pause).await;
        Ok(())
    }
}

impl Follower<'_> {
    /// Delivers one page; returns whether the feed has caught up.
    async fn deliver_page(&mut self) -> Result<bool, FeedError> {
        let source = match &self.source {
            Some(source) => source.clone(),
            None => self.source.insert(Source::connect(self.host, &self.options).await?).clone(),
        };
        let position = match &self.position {
            Some(position) => position.clone(),
            None => source.new_position(&self.options).await?,
        };
        let read_at = now();
        let (records, is_last) = source.page(&position).await?;
        let (mut cursor, mut batch, mut bytes) = (position.cursor.clone(), Vec::new(), 0);
        for (index, record) in records.iter().enumerate() {
            let seq = record.seq;
            let entry = EntryView::parse(&record.leaf).map_err(|error| FeedError::Malformed(seq, error.to_string()))?;
            if let Some(last) = cursor.last_entry.as_ref().filter(|last| !position.scope.is_next(last, &entry)) {
                if seq <= last.seq + 1 || !source.may_skip_after(&position.scope, last).await? {
                    return Err(FeedError::Gap(seq));
                }
                let after = last.seq;
                self.host.warn(&format!("warning: entries between {after} and {seq} have expired, and are not sent"));
            }
            if index == 0 {
                self.metrics.complete_until(entry.time);
            }
            let mark = Mark::of(&entry, &record.leaf);
            cursor.last_entry = Some(mark.clone());
            if !position.scope.admits(entry.kind) {
                continue;
            }
            let event = self.event(&source, &entry, mark, cursor.last_event_seq.replace(seq)).await?;
            bytes += event.line().len();
            if bytes > BATCH_BYTES {
                self.deliver(&position, std::mem::take(&mut batch)).await?;
                bytes = event.line().len();
            }
            batch.push(event);
        }
        self.deliver(&position, batch).await?;
        // A busy ledger may never return a short page.
        let has_reached_size = cursor.last_entry.as_ref().is_some_and(|last| last.seq + 1 >= source.size);
        self.commit(&position, cursor)?;
        if is_last {
            self.metrics.complete_until(read_at);
        }
        Ok(is_last || (self.options.once && has_reached_size))
    }

    async fn event(
        &self,
        source: &Source,
        entry: &EntryView<'_>,
        mark: Mark,
        previous_seq: Option<u64>,
    ) -> Result<Event, FeedError> {
        let mut contents = Vec::new();
        for payload in entry.payloads().filter(|_| self.options.with_payloads) {
            let fits = payload.length <= self.options.event_bytes_max as u64;
            contents.push(if fits { source.content(entry, &payload).await? } else { Content::TooLarge });
        }
        let code_name = |code| self.host.code_name(code);
        let malformed = |error: serde_json::Error| FeedError::Malformed(entry.seq.0, error.to_string());
        let mut event = Event::new(entry, mark, previous_seq, &contents, &code_name).map_err(malformed)?;
        while event.line().len() > self.options.event_bytes_max && event.shrink() {}
        if self.options.is_flat {
            event.flatten();
        }
        Ok(event)
    }

    /// Delivers events in order. A refused batch is halved until the refused event is alone, and that event is then shortened.
    async fn deliver(&mut self, position: &Position, mut events: Vec<Event>) -> Result<(), FeedError> {
        let mut count = events.len();
        while let Some(part) = events.get_mut(..count).filter(|part| !part.is_empty()) {
            let rejected = match (self.sink.send(part).await?, &mut *part) {
                (Reply::Accepted, _) => 0,
                (Reply::Partial { rejected, reason }, part) => self.reject(part, rejected, &reason)?,
                (Reply::Refused(reason), [event]) => {
                    let seq = event.mark.seq;
                    if event.shrink() {
                        self.host.warn(&format!("warning: entry {seq} was refused ({reason}); sending less of it"));
                        continue;
                    }
                    if !self.options.skips_rejected {
                        return Err(FeedError::Refused(seq, reason));
                    }
                    self.reject(std::slice::from_ref(event), 1, &reason)?
                }
                (Reply::Refused(_), _) => {
                    count /= 2;
                    continue;
                }
            };
            self.metrics.delivered.inc_by((count as u64).saturating_sub(rejected));
            self.metrics.truncated.inc_by(part.iter().filter(|event| event.is_truncated()).count() as u64);
            if let Some(Event { mark, .. }) = events.drain(..count).next_back() {
                self.commit(position, Cursor { last_event_seq: Some(mark.seq), last_entry: Some(mark) })?;
            }
            count = (count * 2).min(events.len());
        }
        Ok(())
    }

    /// Records that `count` of these events were rejected, before the position moves past them. Returns `count`.
    fn reject(&self, events: &[Event], count: u64, reason: &str) -> Result<u64, FeedError> {
        let [first, last] = [events.first(), events.last()].map(|event| event.map_or(0, |event| event.mark.seq));
        let time = now().to_string();
        let rejection =
            json!({"time": time, "first_seq": first, "last_seq": last, "rejected": count, "reason": reason});
        if let Some(state) = &self.state {
            let path = state.record_rejection(&rejection)?;
            let path = path.display();
            self.host.warn(&format!(
                "warning: the receiver rejected {count} of the entries {first} to {last} ({reason}); see {path}"
            ));
        }
        self.metrics.rejected.inc_by(count);
        Ok(count)
    }

    fn commit(&mut self, position: &Position, cursor: Cursor) -> Result<(), FeedError> {
        let position = Position { cursor, ..position.clone() };
        if self.position.as_ref() != Some(&position) {
            self.state.iter().try_for_each(|state| state.save(&position))?;
            position.cursor.last_entry.iter().for_each(|last| self.metrics.advance(last));
            self.position = Some(position);
        }
        if let Some(outage) = self.retries.progress() {
            self.host.warn(&format!("the feed has recovered after {:.1} s", outage.as_secs_f64()));
        }
        Ok(())
    }
}

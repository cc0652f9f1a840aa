//! The feed's loop: read a page, deliver it, store the position.
//!
//! The position moves only after a delivery, so a crash at any point repeats events and loses none. After a failure the page is read
//! again: memory stays bounded, and a payload that was erased in the meantime is not sent.

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::leaf_hash;
use serde_json::json;

use super::failure::{Failure, Outage, Peer};
use super::limits::{BATCH_BYTES, POLL_INTERVAL};
use super::metrics::Metrics;
use super::ocsf::{Content, Event};
use super::position::{Cursor, Mark, Position, Scope, Start};
use super::sink::{Reply, Sink};
use super::source::{Source, fatal, gap};
use super::state::State;
use crate::connection::context::Context;
use crate::files;
use crate::getting_started::calls::parse;
use crate::terminal::clock;
use crate::terminal::output::{CliError, warn};

/// The user's choices.
pub struct Options {
    pub scope: Scope,
    pub start: Start,
    pub with_payloads: bool,
    pub event_bytes_max: usize,
    pub skips_rejected: bool,
    /// Whether to exit after catching up.
    pub once: bool,
}

/// A running feed.
pub struct Follower<'a> {
    context: &'a Context,
    options: Options,
    sink: Sink,
    /// `None`: the position is not stored.
    state: Option<State>,
    /// `None` until a new feed has made progress.
    position: Option<Position>,
    metrics: Arc<Metrics>,
    /// Whether this process has made progress, which shows that its settings were right.
    has_worked: bool,
    /// The time of the first failure since the last progress, and the number of failures.
    failures: Option<(Instant, u32)>,
}

impl<'a> Follower<'a> {
    /// A feed that resumes at the stored position, if there is one.
    pub fn new(context: &'a Context, options: Options, sink: Sink, state: Option<State>) -> Result<Self, CliError> {
        let position = state.as_ref().map(|state| state.load(&options.scope)).transpose()?.flatten();
        let metrics = Arc::new(Metrics::default());
        metrics.complete_until(clock::now());
        if let Some(last) = position.as_ref().and_then(|position| position.cursor.last_entry.as_ref()) {
            metrics.advance(last);
        }
        Ok(Follower { context, options, sink, state, position, metrics, has_worked: false, failures: None })
    }

    /// The feed's metrics.
    pub fn metrics(&self) -> Arc<Metrics> {
        self.metrics.clone()
    }

    /// Runs until a fatal error or, with `once`, until the feed has caught up.
    pub async fn run(mut self) -> Result<(), CliError> {
        let mut source = None;
        loop {
            match self.round(&mut source).await {
                Ok(true) if self.options.once => break,
                Ok(true) => tokio::time::sleep(POLL_INTERVAL).await,
                Ok(false) => {}
                Err(Failure::Fatal(error)) => return Err(error),
                Err(Failure::Outage(outage)) => {
                    // A new connection reads the credential files again.
                    source.take_if(|_| outage.peer == Peer::Ledger);
                    tokio::time::sleep(self.pause(outage)?).await;
                }
            }
        }
        match self.metrics.rejected.get() {
            0 => Ok(()),
            count => Err(CliError::Failed(format!(
                "the feed has caught up, but the receiver rejected {count} of the events"
            ))),
        }
    }

    /// Reports an outage, and returns the pause before the next attempt; an error if the feed gives up.
    fn pause(&mut self, outage: Outage) -> Result<Duration, CliError> {
        self.metrics.failures(outage.peer).add(1);
        let (since, count) = self.failures.unwrap_or((Instant::now(), 0));
        self.failures = Some((since, count.saturating_add(1)));
        let [jitter, ..] = *files::random()?;
        let pause = outage.pause(count, jitter);
        let is_late = since.elapsed() + pause > self.context.deadline().remaining();
        if (outage.is_misconfiguration && !self.has_worked) || (self.options.once && is_late) {
            return Err(CliError::Failed(outage.message));
        }
        warn(&format!("warning: {}; retrying in {:.1} s", outage.message, pause.as_secs_f64()));
        Ok(pause)
    }

    /// Delivers one page; returns whether the feed has caught up.
    async fn round(&mut self, source: &mut Option<Source<'a>>) -> Result<bool, Failure> {
        let source = match source {
            Some(source) => source,
            None => source.insert(Source::connect(self.context, &self.options.scope).await?),
        };
        let position = match &self.position {
            Some(position) => position.clone(),
            None => source.new_position(&self.options.scope, self.options.start).await?,
        };
        let read_at = clock::now();
        let page = source.page(&position).await?;
        let (mut cursor, mut batch, mut bytes) = (position.cursor.clone(), Vec::new(), 0);
        for (index, record) in page.records.iter().enumerate() {
            let entry = parse(record)?;
            if let Some(last) = cursor.last_entry.as_ref().filter(|last| !position.scope.is_next(last, &entry)) {
                if record.seq <= last.seq + 1 || !source.may_skip_after(&position.scope, last).await? {
                    return Err(gap(record.seq));
                }
                warn(&format!(
                    "warning: entries between {} and {} have expired, and are not sent",
                    last.seq, record.seq
                ));
            }
            if index == 0 {
                self.metrics.complete_until(entry.time);
            }
            let mark = Mark::new(&entry, leaf_hash(&record.leaf));
            cursor.last_entry = Some(mark.clone());
            if !position.scope.admits(entry.kind) {
                continue;
            }
            let event = self.event(source, &entry, mark, cursor.last_event_seq.replace(entry.seq.0)).await?;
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
        if page.is_last {
            self.metrics.complete_until(read_at);
        }
        Ok(page.is_last || (self.options.once && has_reached_size))
    }

    async fn event(
        &self,
        source: &Source<'_>,
        entry: &EntryView<'_>,
        mark: Mark,
        previous_seq: Option<u64>,
    ) -> Result<Event, Failure> {
        let mut contents = Vec::new();
        for payload in entry.payloads().filter(|_| self.options.with_payloads) {
            let fits = payload.length <= self.options.event_bytes_max as u64;
            contents.push(if fits { source.content(entry, &payload).await? } else { Content::TooLarge });
        }
        let malformed = |error| fatal(format!("entry {} is malformed: {error}", entry.seq));
        let mut event = Event::new(entry, mark, previous_seq, &contents).map_err(malformed)?;
        while event.line().len() > self.options.event_bytes_max && event.shrink() {}
        Ok(event)
    }

    /// Delivers events in order. A refused batch is halved until the refused event is alone, and that event is then shortened.
    async fn deliver(&mut self, position: &Position, mut events: Vec<Event>) -> Result<(), Failure> {
        let mut count = events.len();
        while let Some(part) = events.get_mut(..count).filter(|part| !part.is_empty()) {
            let rejected = match (self.sink.send(part).await?, &mut *part) {
                (Reply::Accepted, _) => 0,
                (Reply::Partial { rejected, reason }, part) => self.reject(part, rejected, &reason)?,
                (Reply::Refused(reason), [event]) => {
                    if event.shrink() {
                        warn(&format!("warning: entry {} was refused ({reason}); sending less of it", event.mark.seq));
                        continue;
                    }
                    if !self.options.skips_rejected {
                        return Err(fatal(format!(
                            "the receiver refuses entry {} ({reason}); fix the receiver, or give --skip-rejected to continue without it",
                            event.mark.seq
                        )));
                    }
                    self.reject(std::slice::from_ref(event), 1, &reason)?
                }
                (Reply::Refused(_), _) => {
                    count /= 2;
                    continue;
                }
            };
            self.metrics.delivered.add((count as u64).saturating_sub(rejected));
            self.metrics.truncated.add(part.iter().filter(|event| event.is_truncated()).count() as u64);
            if let Some(last) = events.drain(..count).next_back() {
                self.commit(position, Cursor::after_event(&last.mark))?;
            }
            count = (count * 2).min(events.len());
        }
        Ok(())
    }

    /// Records that `count` of these events were rejected, before the position moves past them. Returns `count`.
    fn reject(&self, events: &[Event], count: u64, reason: &str) -> Result<u64, CliError> {
        let [first, last] = [events.first(), events.last()].map(|event| event.map_or(0, |event| event.mark.seq));
        let time = clock::now().to_string();
        let rejection =
            json!({"time": time, "first_seq": first, "last_seq": last, "rejected": count, "reason": reason});
        if let Some(state) = &self.state {
            let path = state.record_rejection(&rejection)?;
            let path = path.display();
            warn(&format!(
                "warning: the receiver rejected {count} of the entries {first} to {last} ({reason}); see {path}"
            ));
        }
        self.metrics.rejected.add(count);
        Ok(count)
    }

    fn commit(&mut self, position: &Position, cursor: Cursor) -> Result<(), CliError> {
        let position = Position { cursor, ..position.clone() };
        if self.position.as_ref() != Some(&position) {
            self.state.iter().try_for_each(|state| state.save(&position))?;
            position.cursor.last_entry.iter().for_each(|last| self.metrics.advance(last));
            self.position = Some(position);
        }
        self.has_worked = true;
        if let Some((since, _)) = self.failures.take() {
            warn(&format!("the feed has recovered after {:.1} s", since.elapsed().as_secs_f64()));
        }
        Ok(())
    }
}

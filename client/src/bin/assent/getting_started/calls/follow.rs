//! `assent calls --follow`: a line for each call when it ends or waits, and for one that takes long.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use assent_calls::{CallRecord, CallState, CallTracker};
use assent_sdk::ClientError;
use tokio::time::sleep;

use super::entries::CallEntries;
use super::filter::Filter;
use super::history::{CallId, History, parse};
use super::judge::Judge;
use super::listing::Listing;
use crate::terminal::output::CliError;

/// How long the line of an allowed call waits for the outcome. Most calls end sooner, and so get one line.
const HOLD: Duration = Duration::from_secs(2);

/// Lists the calls that change after those that `tracker` has read. Returns only with an error.
pub async fn follow(
    mut history: History<'_>,
    tracker: CallTracker,
    filter: &Filter,
    listing: Listing,
) -> Result<(), CliError> {
    let printed = tracker.open().map(|call| (call.id, call.state)).collect();
    let mut follower = Follower { tracker, judge: Judge::new(filter), listing, printed, held: BTreeMap::new() };
    loop {
        match follower.run(&history).await {
            // The local node exits when it is idle, and comes back on another port.
            Err(CliError::Client(ClientError::Unavailable { .. })) if history.context.own_node().is_some() => {
                history = history.reconnect()?;
            }
            result => return result,
        }
    }
}

struct Follower<'a> {
    tracker: CallTracker,
    judge: Judge<'a>,
    listing: Listing,
    /// The outcome with which each open call was last printed, by its id.
    printed: BTreeMap<u64, CallState>,
    /// Calls whose line waits for their outcome, by their id.
    held: BTreeMap<u64, (Instant, CallRecord)>,
}

impl Follower<'_> {
    async fn run(&mut self, history: &History<'_>) -> Result<(), CliError> {
        let mut entries = CallEntries::open(history, self.tracker.next, true).await?;
        loop {
            let mut next = pin!(entries.next());
            let record = loop {
                let oldest = self.held.first_key_value().map(|(_, (since, _))| since.elapsed());
                tokio::select! {
                    record = &mut next => break record?,
                    () = sleep(HOLD.saturating_sub(oldest.unwrap_or_default())), if oldest.is_some() => {
                        if let Some((_, (_, call))) = self.held.pop_first() {
                            self.print(history, call).await?;
                        }
                    }
                }
            };
            let Some(record) = record else { return Ok(()) };
            for call in self.tracker.apply(&parse(&record)?)? {
                let since = self.held.remove(&call.id).map_or_else(Instant::now, |(since, _)| since);
                if !call.is_closed && matches!(call.state, CallState::Allowed | CallState::Running) {
                    self.held.insert(call.id, (since, call));
                } else {
                    self.print(history, call).await?;
                }
            }
        }
    }

    /// Prints a call if its outcome has changed since its last line.
    async fn print(&mut self, history: &History<'_>, call: CallRecord) -> Result<(), CliError> {
        let before = match call.is_closed {
            true => self.printed.remove(&call.id),
            false => self.printed.insert(call.id, call.state),
        };
        if before == Some(call.state) {
            return Ok(());
        }
        // Its ID and its approvers are in entries before the first one that was read.
        let call = if call.is_partial { history.find(&CallId::Seq(call.seq)).await? } else { call };
        let calls = self.judge.select(history, vec![call]).await?;
        self.judge.report();
        self.listing.print(history, &calls).await
    }
}

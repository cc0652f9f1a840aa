//! Keeps the index in step with the ledger, and rebuilds it when the file or the ledger's history is not the expected one.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Instant;

use assent_sdk::Client;

use super::changes::Update;
use super::writer::{Coverage, Writer};
use super::{Index, Phase};
use crate::feed::database::{self, blocking};
use crate::feed::{self, Feed, FeedError, RECONNECT_DELAY, SECOND};

fn needs_rebuild(error: &FeedError) -> bool {
    matches!(error, FeedError::HistoryChanged) || matches!(error, FeedError::Database(error) if error.is_damage())
}

impl Index {
    /// Follows the ledger until the future is dropped.
    pub(crate) async fn run(&self, monitor: impl Fn() -> Option<Client>) {
        let mut has_warned = false;
        while let Some(client) = monitor() {
            let Err(error) = self.follow(client, &mut has_warned).await;
            if needs_rebuild(&error) {
                tracing::warn!(reason = %error, "rebuilding the index from the ledger");
                self.store.send_replace(None);
                self.progress.send_modify(|progress| {
                    (progress.phase, progress.mark, progress.problem) = (Phase::Building, None, None);
                });
                let path = self.path.clone();
                if let Err(error) = blocking(move || Ok(database::remove(&path)?)).await {
                    self.disconnect(format!("cannot delete {}: {error}", self.path.display()));
                }
            } else {
                self.disconnect(error.to_string());
            }
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }

    fn disconnect(&self, problem: String) {
        self.progress.send_modify(|progress| {
            if progress.phase != Phase::Disconnected {
                tracing::warn!(%problem, "the index is not being updated; retrying");
                (progress.phase, progress.since) = (Phase::Disconnected, Instant::now());
            }
            progress.problem = Some(problem);
        });
    }

    async fn follow(&self, client: Client, has_warned: &mut bool) -> Result<Infallible, FeedError> {
        let identity = client.whoami(feed::deadline()).await?;
        if identity.role != "monitor" && !std::mem::replace(has_warned, true) {
            tracing::warn!(
                credential = %identity.name,
                role = %identity.role,
                "the console's own credential can do more than read entries; issue one with --role monitor"
            );
        }
        let tenant = Some(identity.tenant).filter(|tenant| tenant != "-");
        let (path, coverage) = (self.path.clone(), Coverage { tenant: tenant.clone(), days: self.days });
        let mut writer = blocking(move || Writer::open(&path, &coverage)).await?;
        let mut feed = Feed::open(client, writer.mark.as_ref(), self.oldest()).await?;
        // Only now is the file known to describe this ledger, and not another one with the same tenant names.
        self.store.send_replace(Some(writer.store.clone()));
        self.progress.send_modify(|progress| {
            (progress.phase, progress.problem, progress.tenant) = (Phase::Building, None, tenant);
            progress.mark.clone_from(&writer.mark);
        });
        let mut was_live = false;
        loop {
            let batch = feed.next().await?;
            if batch.has_gaps {
                writer.expect_gaps();
            }
            let (records, oldest) = (batch.records, self.oldest());
            let write = blocking(move || {
                writer.store.check()?;
                let changes = writer.apply(&records)?;
                writer.prune(oldest)?;
                Ok((writer, changes))
            });
            let changes;
            (writer, changes) = write.await?;
            self.progress.send_modify(|progress| {
                progress.phase = if batch.is_live { Phase::Live } else { Phase::Building };
                progress.mark.clone_from(&writer.mark);
                let last = writer.mark.as_ref().filter(|_| batch.is_full || !batch.is_live);
                progress.lag_seconds = last.map_or(0, |mark| feed::now().0.saturating_sub(mark.time.0) / SECOND);
            });
            // Sending fails only when no stream is open.
            if batch.is_live && !std::mem::replace(&mut was_live, true) {
                let _ = self.updates.send(Arc::new(Update::Reset));
            }
            if batch.is_live && !changes.is_empty() {
                let _ = self.updates.send(Arc::new(Update::Batch(changes)));
            }
        }
    }
}

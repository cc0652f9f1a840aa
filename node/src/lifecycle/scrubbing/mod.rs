//! The task that slowly rereads pruned spans, whose only copy is in the archive. Each node checks the spans below its own floor.

mod limits;
mod progress;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::archive::SpanName;
use assent_ledger::ids::Seq;

use crate::config::{Config, ScrubPeriod};
use crate::consensus::write_gate::WriteGate;
use crate::store::fence::Fence;
use crate::store::{Store, StoreError};
use crate::support::files;
use crate::support::shutdown::Shutdown;
use limits::{
    DEFAULT_BYTES_PER_SECOND, DEFAULT_PAUSE_MIN, FAILED_READ_BYTES, IDLE_PAUSE, PAUSE_MAX, PAUSE_MIN, PAUSE_PER_READ,
    PERIOD_DEFAULT, RETRY_AFTER, SAVE_EVERY,
};
use progress::Progress;

/// The handles of the task.
pub(crate) struct Scrubber {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub gate: WriteGate,
    pub fence: Arc<Fence>,
    pub shutdown: Shutdown,
}

/// Runs until the node stops, unless scrubbing is off.
pub(crate) async fn run(task: Arc<Scrubber>) {
    let period = match task.config.history.scrub_period() {
        Ok(ScrubPeriod::Off) => return,
        Ok(ScrubPeriod::Every(period)) => Some(period),
        // Loading the configuration refuses a wrong value.
        Ok(ScrubPeriod::Unset) | Err(_) => None,
    };
    // Without a readable file, a new pass finds the same damage again.
    let stored = std::fs::read(file(&task)).unwrap_or_default();
    let mut progress: Progress = serde_json::from_slice(&stored).unwrap_or_default();
    task.store.set_scrub_warning(progress.warning());
    let (mut pause, mut saved) = (idle_pause(period), Instant::now());
    while task.shutdown.sleep(pause).await {
        // A divergent or stale node would blame the archive for its own data.
        if task.fence.is_up() || !task.gate.is_open() {
            continue;
        }
        let own = task.clone();
        let work = move || {
            let before = progress.warning();
            let pause = step(&own, &mut progress, period).unwrap_or_else(|error| {
                tracing::warn!(%error, "pruned history is not being checked");
                RETRY_AFTER
            });
            if progress.warning() != before || (saved.elapsed() >= SAVE_EVERY && own.store.floor().0 > 0) {
                saved = Instant::now();
                if let Err(error) = save(&own, &progress) {
                    tracing::warn!(%error, "the progress of scrubbing could not be saved");
                }
            }
            (progress, pause, saved)
        };
        (progress, pause, saved) = match tokio::task::spawn_blocking(work).await {
            Ok(done) => done,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => return,
        };
        task.store.set_scrub_warning(progress.warning());
    }
}

fn file(task: &Scrubber) -> PathBuf {
    task.config.data_dir.join("node").join("scrubbing")
}

fn save(task: &Scrubber, progress: &Progress) -> std::io::Result<()> {
    files::write_durably(&file(task), &serde_json::to_vec(progress)?, 0o600)
}

/// Rereads a damaged span if that is due, and unless it was repaired, the next span of the pass. Returns the pause before the next step.
fn step(task: &Scrubber, progress: &mut Progress, period: Option<Duration>) -> Result<Duration, StoreError> {
    let (view, allow_lost, begun) = (task.store.view(), task.config.history.allow_lost, Instant::now());
    let floor = view.floor()?.0;
    if progress.rechecked.is_none_or(|at| at.elapsed() >= idle_pause(period))
        && let Some(start) = progress.next_damaged(floor)
    {
        if let Ok(bytes) = task.store.scrub(&view.seal_of(Seq(start))?, allow_lost) {
            tracing::info!(start, "a pruned span can be read again");
            progress.clear(start);
            return Ok(pause_after(period, begun.elapsed(), bytes, 0.0));
        }
        progress.rechecked = Some(begun);
    }
    if floor == 0 {
        return Ok(idle_pause(period));
    }
    if progress.is_retrying() {
        // An outage of the whole archive must not count against a span.
        task.store.probe_archive()?;
    }
    let seal = view.seal_of(Seq(progress.next_span(floor)))?;
    let (span, result) = (SpanName { start: seal.start, end: seal.size }, task.store.scrub(&seal, allow_lost));
    let bytes = *result.as_ref().unwrap_or(&FAILED_READ_BYTES);
    if !progress.record(span, result.map(|_| ())) {
        return Ok(RETRY_AFTER);
    }
    Ok(pause_after(period, begun.elapsed(), bytes, (span.end.0 - span.start.0) as f64 / floor as f64))
}

fn idle_pause(period: Option<Duration>) -> Duration {
    period.unwrap_or(PERIOD_DEFAULT).min(IDLE_PAUSE)
}

/// `period` is the operator's, and `share` is the span's fraction of all pruned entries.
fn pause_after(period: Option<Duration>, read: Duration, bytes: usize, share: f64) -> Duration {
    let slot = Duration::try_from_secs_f64(period.unwrap_or(PERIOD_DEFAULT).as_secs_f64() * share).unwrap_or(PAUSE_MAX);
    let min = match period {
        Some(_) => PAUSE_MIN,
        None => DEFAULT_PAUSE_MIN.max(Duration::from_secs(bytes.div_ceil(DEFAULT_BYTES_PER_SECOND) as u64)),
    };
    slot.saturating_sub(read).min(PAUSE_MAX).max(read * PAUSE_PER_READ).max(min)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_operators_period_lifts_the_cost_limits() {
        let seconds = |period, bytes, share| pause_after(period, Duration::from_secs(1), bytes, share).as_secs();
        assert_eq!(seconds(None, 32 << 20, 1e-9), 128);
        assert_eq!(seconds(None, 100, 1e-9), 5);
        assert_eq!(seconds(None, 100, 1.0), 3_600);
        assert_eq!(seconds(Some(PERIOD_DEFAULT), 32 << 20, 1e-9), 4);
        assert_eq!(seconds(Some(Duration::from_secs(100)), 32 << 20, 0.5), 49);
    }
}

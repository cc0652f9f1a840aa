//! The task that slowly rereads pruned spans, whose only copy is in the archive. Each node checks the spans below its own floor.

mod limits;
mod progress;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::archive::SpanName;
use assent_ledger::ids::Seq;

use crate::config::Config;
use crate::consensus::write_gate::WriteGate;
use crate::store::fence::Fence;
use crate::store::{Store, StoreError};
use crate::support::files;
use crate::support::shutdown::Shutdown;
use limits::{
    IDLE_PAUSE, PAUSE_MAX, PAUSE_MIN, PAUSE_PER_READ, RETRY_AFTER, SAVE_EVERY, WINDOW_DEFAULT, WINDOWS_PER_PASS,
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

/// Runs until the node stops.
pub(crate) async fn run(task: Arc<Scrubber>) {
    // Without a readable file, a new pass finds the same damage again.
    let stored = std::fs::read(file(&task)).unwrap_or_default();
    let mut progress: Progress = serde_json::from_slice(&stored).unwrap_or_default();
    task.store.set_scrub_warning(progress.warning());
    let (mut pause, mut saved) = (IDLE_PAUSE, Instant::now());
    while task.shutdown.sleep(pause).await {
        // A divergent or stale node would blame the archive for its own data.
        if task.fence.is_up() || !task.gate.is_open() {
            continue;
        }
        let own = task.clone();
        let work = move || {
            let before = progress.warning();
            let pause = step(&own, &mut progress).unwrap_or_else(|error| {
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
        let Ok(done) = tokio::task::spawn_blocking(work).await else { return };
        (progress, pause, saved) = done;
        task.store.set_scrub_warning(progress.warning());
    }
}

fn file(task: &Scrubber) -> PathBuf {
    task.config.data_dir.join("node").join("scrubbing")
}

fn save(task: &Scrubber, progress: &Progress) -> std::io::Result<()> {
    files::write_durably(&file(task), &serde_json::to_vec(progress)?, 0o600)
}

/// Rereads one damaged span, and unless that was repaired, the next span of the pass. Returns the pause before the next step.
fn step(task: &Scrubber, progress: &mut Progress) -> Result<Duration, StoreError> {
    let (view, history, begun) = (task.store.view(), &task.config.history, Instant::now());
    if let Some(start) = progress.next_damaged()
        && task.store.scrub(&view.seal_of(Seq(start))?, history.allow_lost).is_ok()
    {
        tracing::info!(start, "a pruned span can be read again");
        progress.clear(start);
        return Ok(pause_after(begun.elapsed(), Duration::ZERO));
    }
    let floor = view.floor()?.0;
    if floor == 0 {
        return Ok(IDLE_PAUSE);
    }
    let seal = view.seal_of(Seq(progress.next_span(floor)))?;
    let span = SpanName { start: seal.start, end: seal.size };
    if !progress.record(span, task.store.scrub(&seal, history.allow_lost)) {
        return Ok(RETRY_AFTER);
    }
    let pass_seconds = history.keep.unwrap_or(WINDOW_DEFAULT).as_secs_f64() * f64::from(WINDOWS_PER_PASS);
    let share = Duration::try_from_secs_f64(pass_seconds * (span.end.0 - span.start.0) as f64 / floor as f64);
    Ok(pause_after(begun.elapsed(), share.unwrap_or(PAUSE_MAX)))
}

/// `share` is the span's share of the time for a pass.
fn pause_after(read: Duration, share: Duration) -> Duration {
    share.saturating_sub(read).max(read * PAUSE_PER_READ).clamp(PAUSE_MIN, PAUSE_MAX)
}

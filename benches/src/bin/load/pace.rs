//! When clients send, and what is counted: the same for every system.
//!
//! A run begins with nothing under way and ends with its last answer, so that no request is left out for being slow.

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_testkit::error::{HarnessError, Result};
use assent_testkit::histogram::Histogram;
use tokio::sync::{Mutex, mpsc};
use tokio::task::JoinSet;

/// A combination.
#[derive(Debug, Clone, Copy)]
pub struct Phase {
    /// Clients, with a connection each.
    pub clients: usize,
    /// Writes in one request.
    pub batch: usize,
    /// Open loop: so many requests are due each second, answered or not. Without it each client asks again when it is answered.
    pub rate: Option<u32>,
}

/// One client of some system.
pub trait Writer: Send + 'static {
    /// Sends one request of `batch` writes, waits for the answer, and counts each write.
    fn write(&mut self, batch: usize, count: &mut Count) -> impl Future<Output = ()> + Send;
}

/// What clients have counted.
#[derive(Debug, Default, Clone)]
pub struct Count {
    /// Writes that were acknowledged.
    pub written: u64,
    /// Decisions among them that were not an allow, which none should be.
    pub not_allowed: u64,
    /// Writes that failed.
    pub failed: u64,
    /// From when a request was due to its answer.
    pub latency: Histogram,
    /// From the first request to the last answer.
    pub elapsed: Duration,
}

impl Count {
    /// Counts writes that have one outcome; a client's first failure is shown.
    pub fn add<T>(&mut self, writes: usize, outcome: core::result::Result<T, impl std::fmt::Display>) {
        match outcome {
            Ok(_) => self.written += writes as u64,
            Err(error) => {
                if self.failed == 0 {
                    eprintln!("assent-load: {error}");
                }
                self.failed += writes as u64;
            }
        }
    }

    /// Adds the writes and latencies of another count.
    pub fn merge(&mut self, other: &Count) {
        self.written += other.written;
        self.not_allowed += other.not_allowed;
        self.failed += other.failed;
        self.latency.merge(&other.latency);
    }

    /// Adds a count that came after this one, with its time.
    pub fn append(&mut self, later: &Count) {
        self.merge(later);
        self.elapsed += later.elapsed;
    }

    /// Writes a second.
    pub fn rate(&self) -> f64 {
        self.written as f64 / self.elapsed.as_secs_f64()
    }

    /// A percentile of the latency.
    pub fn millis(&self, per_mille: u64) -> f64 {
        self.latency.percentile(per_mille).as_secs_f64() * 1e3
    }

    /// An error unless every write succeeded: a refusal is quick, and would flatter.
    pub fn check(&self) -> Result<()> {
        match (self.failed, self.not_allowed) {
            (0, 0) => Ok(()),
            (failed, denied) => {
                Err(HarnessError::new(format!("{failed} writes failed, and {denied} were not allowed")))
            }
        }
    }
}

/// Has requests fall due for `time`, and waits for all answers.
pub async fn run<W: Writer>(writers: &mut Vec<W>, phase: Phase, time: Duration) -> Result<Count> {
    let begun = Instant::now();
    let schedule = phase.rate.map(|rate| Arc::new(Mutex::new(schedule(begun, time, rate))));
    let mut clients = JoinSet::new();
    for mut writer in writers.drain(..) {
        let schedule = schedule.clone();
        clients.spawn(async move {
            let mut count = Count::default();
            loop {
                let due = match &schedule {
                    Some(schedule) => schedule.lock().await.recv().await,
                    None => Some(Instant::now()).filter(|now| *now < begun + time),
                };
                let Some(due) = due else { return (writer, count) };
                writer.write(phase.batch, &mut count).await;
                count.latency.record(due.elapsed());
            }
        });
    }
    let mut sum = Count::default();
    while let Some(done) = clients.join_next().await {
        let (writer, count) = done.map_err(|e| HarnessError::new(format!("a client failed: {e}")))?;
        writers.push(writer);
        sum.merge(&count);
    }
    Ok(Count { elapsed: begun.elapsed(), ..sum })
}

/// The times at which requests are due, each when it has come. A thread keeps them: tokio's timer would add a millisecond to each.
fn schedule(begun: Instant, time: Duration, rate: u32) -> mpsc::UnboundedReceiver<Instant> {
    let (sender, times) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        let mut offsets = (0..).map(|number| Duration::from_secs(number) / rate).take_while(|offset| *offset < time);
        offsets.try_for_each(|offset| {
            std::thread::sleep(offset.saturating_sub(begun.elapsed()));
            sender.send(begun + offset)
        })
    });
    times
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes 300 ms for its first request, and no time for the others.
    struct Stalls(Duration);

    impl Writer for Stalls {
        async fn write(&mut self, batch: usize, count: &mut Count) {
            tokio::time::sleep(std::mem::take(&mut self.0)).await;
            count.written += batch as u64;
        }
    }

    #[test]
    fn the_rate_of_several_turns_is_that_of_their_whole_time() {
        let turn = |written, seconds| Count { written, elapsed: Duration::from_secs(seconds), ..Count::default() };
        let mut all = turn(900, 1);
        all.append(&turn(100, 3));
        assert_eq!((all.written, all.rate() as u64), (1_000, 250));
    }

    #[tokio::test]
    async fn a_stall_beyond_the_window_counts_for_every_request_that_was_due() {
        let (stall, window) = (Duration::from_millis(300), Duration::from_millis(100));
        let phase = Phase { clients: 1, batch: 2, rate: Some(100) };
        let count = run(&mut vec![Stalls(stall)], phase, window).await.unwrap();
        assert_eq!((count.written, count.latency.count()), (20, 10));
        assert!(count.millis(1) >= 200.0 && count.elapsed >= stall, "{count:?}");
    }
}

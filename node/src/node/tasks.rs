//! The supervisor of a node's background tasks: it spawns them, notices one that fails, and tells all of them to stop.
//!
//! A failed task is not restarted, because a panic may have left what it shares with others inconsistent. It is reported until the node
//! restarts. The node stays ready: a defect that all nodes share must not stop decisions.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::FutureExt;
use futures::future::BoxFuture;

use crate::support::shutdown::Shutdown;

/// How a task failed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("panicked ({0})")]
    Panicked(String),
    #[error("ended unexpectedly")]
    Ended,
}

/// The background tasks of one node; clones share them.
#[derive(Clone)]
pub(crate) struct Tasks {
    /// Every task that was spawned, with its failure.
    states: Arc<Mutex<BTreeMap<&'static str, Option<Failure>>>>,
    shutdown: Shutdown,
}

impl Tasks {
    pub fn new(shutdown: Shutdown) -> Self {
        Tasks { states: Arc::default(), shutdown }
    }

    /// Spawns a task that watches for the shutdown itself, and must not return before it.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.supervise(name, task.boxed(), false);
    }

    /// Spawns a task that never returns. The shutdown cancels it.
    pub fn spawn_cancellable(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let shutdown = self.shutdown.clone();
        self.spawn(name, async move { shutdown.cancels(task).await });
    }

    /// Spawns a task that returns when its work is done, or at the shutdown.
    pub fn spawn_finite(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.supervise(name, task.boxed(), true);
    }

    fn supervise(&self, name: &'static str, task: BoxFuture<'static, ()>, may_end: bool) {
        self.lock().entry(name).or_default();
        let tasks = self.clone();
        tokio::spawn(async move {
            let failure = match AssertUnwindSafe(task).catch_unwind().await {
                Ok(()) if may_end || tasks.shutdown.is_requested() => return,
                Ok(()) => Failure::Ended,
                Err(panic) => Failure::Panicked(message(panic.as_ref()).to_owned()),
            };
            tracing::error!(task = name, %failure, "a background task has failed; restart this node");
            tasks.lock().insert(name, Some(failure));
        });
    }

    /// Tells every task to stop. It does not wait: a task may be stuck on storage, and none needs a clean stop.
    pub fn stop(&self) {
        self.shutdown.request();
    }

    /// Each task's name, and whether it has failed.
    pub fn states(&self) -> Vec<(&'static str, bool)> {
        self.lock().iter().map(|(name, failure)| (*name, failure.is_some())).collect()
    }

    /// A health warning for each failed task.
    pub fn warnings(&self) -> Vec<String> {
        let states = self.lock();
        let failures = states.iter().filter_map(|(name, failure)| Some((name, failure.as_ref()?)));
        failures.map(|(name, failure)| format!("the background task {name} {failure}; restart this node")).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, Option<Failure>>> {
        self.states.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let formatted = || panic.downcast_ref::<String>().map(String::as_str);
    panic.downcast_ref::<&str>().copied().or_else(formatted).unwrap_or("no message")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::files::keep_to_oneself;

    /// Lets every task run until it waits: paused time advances only then.
    async fn settle() {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_panic_or_an_early_end_is_a_failure_and_other_ends_are_not() {
        let shutdown = Shutdown::new(tempfile::tempfile().unwrap());
        let tasks = Tasks::new(shutdown.clone());
        tasks.spawn("early", async {});
        tasks.spawn("loop", async move { shutdown.requested().await });
        tasks.spawn_cancellable("endless", std::future::pending());
        tasks.spawn_finite("done", async {});
        tasks.spawn_finite("broken", async { panic!("defect") });
        settle().await;
        tasks.stop();
        settle().await;
        assert_eq!(
            tasks.states(),
            [("broken", true), ("done", false), ("early", true), ("endless", false), ("loop", false)]
        );
        let expected = ["broken panicked (defect)", "early ended unexpectedly"];
        assert_eq!(tasks.warnings(), expected.map(|what| format!("the background task {what}; restart this node")));
    }

    #[tokio::test(start_paused = true)]
    async fn the_data_directory_stays_locked_until_the_last_task_has_ended() {
        let directory = tempfile::tempdir().unwrap();
        let tasks = Tasks::new(Shutdown::new(keep_to_oneself(directory.path()).unwrap()));
        let (finish, finished) = tokio::sync::oneshot::channel::<()>();
        tasks.spawn("slow", finished.map(drop));
        tasks.spawn_cancellable("endless", std::future::pending());
        tasks.stop();
        drop(tasks);
        settle().await;
        assert!(keep_to_oneself(directory.path()).is_err());
        drop(finish);
        settle().await;
        keep_to_oneself(directory.path()).unwrap();
    }
}

//! The threads that serve requests and Raft. There may be only one, and it applies a few calls itself. So whatever may wait steps aside
//! first, and heartbeats and other tasks go on.

use std::num::NonZeroUsize;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

/// The operator's own number of threads, under the name that tokio gives it.
const THREADS: &str = "TOKIO_WORKER_THREADS";
/// Above the cores of any machine. tokio panics when the system refuses a thread.
const THREADS_MAX: usize = 4_096;

/// The runtime of `assentd`. Errors: the environment names no number of threads, or no file handle is left.
pub fn start() -> Result<Runtime, String> {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let threads = threads(&std::env::var_os(THREADS).unwrap_or_default().to_string_lossy(), cores)?;
    Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(|e| e.to_string())
}

/// One core is left to the log's writer and the stages of applying. On two cores, a second thread slows a lone call by waking for nothing.
fn threads(setting: &str, cores: usize) -> Result<usize, String> {
    match setting.trim() {
        "" => Ok(cores.saturating_sub(1).max(1)),
        own => own.parse().ok().filter(|threads| (1..=THREADS_MAX).contains(threads)).ok_or_else(|| {
            format!("{THREADS} is {setting:?}; set it to an integer from 1 to {THREADS_MAX}, or unset it")
        }),
    }
}

/// Does work that may take long. On a thread of the runtime, another thread takes over its tasks meanwhile.
pub(crate) fn run_blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_core_is_left_unless_the_operator_says_otherwise() {
        assert_eq!([1, 2, 3, 16].map(|cores| threads("", cores).unwrap()), [1, 1, 2, 15]);
        assert_eq!(["2", " 8\n", " "].map(|setting| threads(setting, 2).unwrap()), [2, 8, 1]);
    }
}

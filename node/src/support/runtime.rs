//! The threads that serve requests and Raft. There may be only one, and it applies a few calls itself. So whatever may wait steps aside
//! first, and heartbeats and other tasks go on.

use std::num::NonZeroUsize;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

/// The operator's own number of threads, under the name that tokio gives it.
const THREADS: &str = "TOKIO_WORKER_THREADS";
/// Above the cores of any machine. tokio panics when the system refuses a thread.
const THREADS_MAX: usize = 4_096;

/// A value of [`THREADS`] that is not a usable number.
#[derive(Debug, thiserror::Error)]
#[error("{THREADS} is {0:?}; set it to an integer from 1 to {THREADS_MAX}, or unset it")]
struct InvalidThreads(String);

/// The runtime of `assentd`. Errors: the environment names no number of threads, or no file handle is left.
pub fn start() -> Result<Runtime, String> {
    let setting = std::env::var_os(THREADS).unwrap_or_default();
    let threads = threads(&setting.to_string_lossy(), cores()).map_err(|e| e.to_string())?;
    Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(|e| e.to_string())
}

/// The cores that this process may use.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

/// One core is left to the log's writer and the stages of applying. On two cores, a second thread slows a lone call by waking for nothing.
fn threads(setting: &str, cores: usize) -> Result<usize, InvalidThreads> {
    match setting.trim() {
        "" => Ok(cores.saturating_sub(1).max(1)),
        own => match own.parse() {
            Ok(threads @ 1..=THREADS_MAX) => Ok(threads),
            _ => Err(InvalidThreads(setting.to_owned())),
        },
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

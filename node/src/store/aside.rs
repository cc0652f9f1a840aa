//! A few calls are applied on the runtime's own thread. Whatever may wait on that way steps aside first, so that heartbeats and other
//! tasks go on.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Does work that may take long. On a thread of the runtime, another thread takes over its tasks meanwhile.
pub(super) fn aside<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

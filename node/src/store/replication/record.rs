//! A Raft entry in the form in which the Raft log stores it.

use std::sync::Arc;

/// One entry of the log. The engine looks at the index only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRecord {
    /// Position in the log; consecutive.
    pub index: u64,
    /// Small part, up to 65,535 bytes (the adapter keeps term, node and kind here).
    pub meta: Vec<u8>,
    /// Large part, shared and never copied.
    pub payload: Arc<[u8]>,
}

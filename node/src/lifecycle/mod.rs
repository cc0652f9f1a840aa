//! What happens to recorded data over time: expiry, retention, pruning, erasure, key rotation, and the records of its use.

pub mod erasure;
pub mod key_rotation;
pub(crate) mod last_use;
pub mod payload_reads;
pub mod pruning;
pub(crate) mod retention;
pub(crate) mod scrubbing;
pub(crate) mod ticker;
pub(crate) mod timekeeper;

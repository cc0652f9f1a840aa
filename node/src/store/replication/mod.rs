//! What Raft replicates, and its encodings on disk and between nodes. The store applies these types, and `consensus` transports them.

pub mod codec;
pub(crate) mod record;
pub mod traces;
pub mod types;
pub mod wire;

//! What every layer uses and that knows nothing of a ledger: files, time, randomness, encryption and threads.

pub mod cipher;
pub mod clock;
pub(crate) mod clock_guard;
pub mod diagnosis;
pub(crate) mod digest;
pub mod files;
pub mod open_files;
pub mod pending_writes;
pub mod random;
pub mod runtime;
pub(crate) mod shutdown;

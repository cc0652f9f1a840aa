//! The limits of a span in bytes of leaves and payloads.

/// The size from which the leader seals the open span.
pub(crate) const SEAL_BYTES: u64 = 32 << 20;
/// The size at which the leader stops accepting tenants' commands until the next seal. One tenant alone can fill half of it.
pub(crate) const OPEN_BYTES_MAX: u64 = 192 << 20;
/// The largest span that the leader keeps in memory between two steps of sealing. It keeps at most three.
pub(crate) const RECENT_BYTES_MAX: usize = 64 << 20;

// A span that is sealed in time refuses no tenant, and is not read back from the store.
const _: () = assert!(2 * SEAL_BYTES < OPEN_BYTES_MAX && SEAL_BYTES < RECENT_BYTES_MAX as u64);

//! The commands under "Tenant administrators" in `assent --help`.

pub mod apply;
pub mod erasure;
pub mod issuer;
pub mod offboard;
pub mod principal;
pub mod quota;
pub mod retention;
pub mod tenant;
pub mod usage;

//! Compatibility re-exports for programs that depend on `assent-client` as a library. New programs should depend on `assent-sdk`, which
//! does not bring the command line's dependencies.

pub use assent_bundles::{BundleSource, starter, text};
pub use assent_mcp as mcp;
pub use assent_platform::process_group;
pub use assent_scenario as scenario;
pub use assent_sdk::*;

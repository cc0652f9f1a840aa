//! Policy bundles as files: reading them the way editors and shells save them, their history and diffs, generating starter policies, and
//! applying files of declared tenants and their policies to a ledger.
//!
//! Compiling a bundle is the kernel's job; this crate does not depend on it.

pub mod apply;
pub mod diff;
pub mod history;
pub mod offer;
pub mod short;
mod source;
pub mod starter;
pub mod summary;
pub mod text;

pub use source::BundleSource;

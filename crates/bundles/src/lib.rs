//! Policy bundles as files: reading them the way editors and shells save them, their history and diffs, and generating starter policies.
//!
//! Compiling a bundle is the kernel's job; this crate does not depend on it.

pub mod diff;
pub mod history;
mod source;
pub mod starter;
pub mod text;

pub use source::BundleSource;

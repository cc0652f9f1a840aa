//! Policy bundles as files: reading them the way editors and shells save them, and generating starter policies.
//!
//! Compiling a bundle is the kernel's job; this crate does not depend on it.

mod source;
pub mod starter;
pub mod text;

pub use source::BundleSource;

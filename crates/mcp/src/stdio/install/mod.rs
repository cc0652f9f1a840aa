//! Wraps and unwraps the servers in the configuration files of MCP clients.

mod diff;
mod document;
mod error;
mod location;
mod registry;
mod wrapper;

pub use error::InstallError;
pub use location::{find, read, replace};
pub use wrapper::{Change, Wrapper};

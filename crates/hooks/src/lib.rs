//! The hook that decides and records the tool calls of coding agents, and its installation.

mod agent;
mod hook;
pub mod install;
mod keyboard;
mod limits;
mod open_calls;
mod parent;
mod payload;
mod process;
mod reply;
mod survey;
mod tools;
mod workspace;
mod wrapped;

pub use agent::{Agent, Event};
pub use hook::{Hook, stop_in};
pub use process::serve;
pub use survey::Parser;
pub use wrapped::announce_proxy;

//! The stdio proxy behind `assent mcp`: it starts a server, relays its traffic through a [`Mediator`](crate::Mediator), and remembers the server's
//! name, tools and first policy from one start to the next.

mod catalog;
mod error;
mod first_policy;
mod from_client;
mod from_server;
pub mod install;
mod lines;
mod listing;
mod name;
mod process;
mod program;
mod proxy;
mod relay;
mod session;
mod state;
mod visibility;

pub use error::ProxyError;
pub use listing::list_tools;
pub use name::{SDK_ENVIRONMENT, derived_name};
pub use proxy::{Host, Proxy};
pub use state::State;

//! Governs MCP servers. The gateway adds a server's credentials and moves the messages through a [`Mediator`](assent_mcp::Mediator), as `assent mcp`
//! does. Only the sessions of stdio and HTTP+SSE servers are lost in a restart.

mod cancellations;
mod catalog;
pub mod combined;
mod downstream;
mod events;
mod exchange;
pub mod headers;
mod lookup;
mod reply;
pub mod route;
pub mod server;
pub mod sessions;
mod streams;
mod upstream;

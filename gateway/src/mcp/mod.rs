//! Governs MCP servers that speak streamable HTTP. Client and server negotiate with each other; the gateway adds the server's credentials and moves the
//! messages through a [`Mediator`](assent_mcp::Mediator), as `assent mcp` does. It keeps no session state that a restart would lose.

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

//! Requests to web services, for the `http` executor and for MCP servers.

pub mod body;
pub mod client;
pub mod origins;
pub mod service;

//! The part of the combined endpoint that follows from the configuration.

use super::declarations::PolicyFile;
use super::names::Names;
use crate::config::Config;
use crate::error::GatewayError;
use crate::large::LargeQueue;

/// What all requests to `/mcp` share. It contains nothing about a session.
pub struct Endpoint {
    /// The offered names.
    pub names: Names,
    /// The declarations of the gateway's own tools.
    pub policy_file: PolicyFile,
    /// The queue of its clients' large messages.
    pub large_requests: LargeQueue,
}

impl Endpoint {
    /// Reads the policy file.
    pub fn new(config: &Config) -> Result<Endpoint, GatewayError> {
        let policy_file = PolicyFile::open(config)?;
        Ok(Endpoint { names: Names::new(config), policy_file, large_requests: LargeQueue::new() })
    }
}

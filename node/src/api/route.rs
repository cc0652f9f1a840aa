//! Routing of commands: to this node or to the leader.

use super::Api;
use super::errors;
use crate::consensus::outcome::ApiError;
use crate::support::diagnosis::Cause;

/// The destination of a command.
#[derive(Debug, PartialEq, Eq)]
pub enum Route {
    /// This node is the leader.
    Here,
    /// The leader's client address, `host:port`.
    Leader(String),
}

impl Api {
    /// The current destination of commands. Fails if this node is not serving or knows no leader.
    pub(super) async fn route(&self) -> Result<Route, ApiError> {
        self.open()?;
        // Raft blocks on a vote that it cannot store, so this node may never learn who leads now.
        if self.node.sickness().has(Cause::DiskStalled) && self.check_leader_contact().is_err() {
            return Err(errors::with_message(ApiError::no_leader(), "this node's disk is stalled; try another node"));
        }
        if self.node.is_leader() {
            return Ok(Route::Here);
        }
        match self.node.leader() {
            Some((id, member)) if id != self.node.id() && !member.client_address.is_empty() => {
                Ok(Route::Leader(member.client_address))
            }
            Some(_) => Err(ApiError::no_leader()),
            None => match self.node.raft().is_initialized().await {
                Ok(false) => Err(ApiError::not_bootstrapped()),
                Ok(true) => Err(ApiError::no_leader()),
                Err(fatal) => Err(errors::with_message(ApiError::stopping(), format!("raft: {fatal}"))),
            },
        }
    }
}

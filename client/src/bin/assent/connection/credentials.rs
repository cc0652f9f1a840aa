//! The local node's credentials: the CLI picks the one that a command needs, unless the user has named a node or a token.

use assent_sdk::Client;
use assent_sdk::v1::status_response::State;

use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::output::CliError;

/// The credentials of the local node's tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LocalRole {
    /// Reads the tenant's state and payloads, and administers its runs.
    Admin,
    /// Votes on approvals.
    Approver,
    /// Acts as the agent.
    Agent,
}

impl LocalRole {
    /// The token's file in the node's directory.
    pub const fn file(self) -> &'static str {
        match self {
            LocalRole::Admin => "tenant-admin.token",
            LocalRole::Approver => "approver.token",
            LocalRole::Agent => "agent.token",
        }
    }
}

impl Context {
    /// The local node, if the CLI chooses the credential for a command about `tenant` (empty: not named).
    pub fn picking_node(&self, tenant: &str) -> Option<LocalNode> {
        let is_local_tenant = tenant.is_empty() || tenant == LocalNode::TENANT;
        (is_local_tenant && !self.names_a_token()).then(|| self.own_node()).flatten()
    }

    /// A client with the local credential for `role` if the CLI chooses; otherwise with the configured credential.
    pub fn client_as(&self, role: LocalRole, tenant: &str) -> Result<Client, CliError> {
        match self.picking_node(tenant).map(|node| node.path(role.file())).filter(|token| token.exists()) {
            Some(token) => self.client_with(token),
            None => self.client(),
        }
    }

    /// A client for reading a tenant's state, entries and payloads.
    pub fn reader(&self, tenant: &str) -> Result<Client, CliError> {
        self.client_as(LocalRole::Admin, tenant)
    }

    /// A client with the credential that sent a request: a request id is known only to its sender, whom the CLI may have picked.
    pub async fn sender_of(&self, request_id: &str, subject: &str) -> Result<Client, CliError> {
        if self.picking_node("").is_some() {
            for role in [LocalRole::Approver, LocalRole::Admin, LocalRole::Agent] {
                let client = self.client_as(role, "")?;
                let status = client.status(request_id, subject, self.deadline()).await;
                if status.is_ok_and(|(answer, _)| answer.state() != State::Unknown) {
                    return Ok(client);
                }
            }
        }
        self.client()
    }

    /// The tenant that `--tenant` names; on the local node it defaults to `local`.
    pub fn tenant(&self, named: String) -> Result<String, CliError> {
        match (named.is_empty(), self.own_node()) {
            (false, _) => Ok(named),
            (true, Some(_)) => Ok(LocalNode::TENANT.to_owned()),
            (true, None) => Err(CliError::Usage("--tenant is required, except on the local node".to_owned())),
        }
    }
}

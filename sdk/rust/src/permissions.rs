//! What a credential may read. Nodes record refused requests, so programs ask here instead of trying.

use assent_ledger::ids::TenantId;
use assent_proto::v1;

use crate::client::Client;
use crate::deadline::Deadline;
use crate::error::ClientError;

/// A credential's role and tenant. An older node does not name them; the request itself then decides.
#[derive(Debug, Clone)]
pub struct Permissions(Option<v1::WhoamiResponse>);

impl Permissions {
    /// Whether the credential is known to have this role.
    pub fn has_role(&self, role: &str) -> bool {
        self.0.as_ref().is_some_and(|caller| caller.role == role)
    }

    /// Whether the credential is known to be this subject's.
    pub fn is_subject(&self, subject: &str) -> bool {
        self.0.as_ref().is_some_and(|caller| caller.subject == subject)
    }

    /// Whether it reads every payload of a tenant; an empty name means its own.
    pub fn reads_all_payloads(&self, tenant: &str) -> bool {
        self.0.as_ref().is_none_or(|caller| {
            let is_own = tenant.is_empty() || tenant == caller.tenant;
            match caller.role.as_str() {
                "auditor" => is_own || caller.tenant == TenantId::system().as_str(),
                "tenant-admin" | "operator" => is_own,
                _ => false,
            }
        })
    }
}

impl Client {
    /// The permissions of the client's credential.
    pub async fn permissions(&self, deadline: Deadline) -> Result<Permissions, ClientError> {
        match self.whoami_stale(deadline).await {
            Err(ClientError::Refused { code, .. }) if code == "UNIMPLEMENTED" => Ok(Permissions(None)),
            caller => Ok(Permissions(Some(caller?))),
        }
    }
}

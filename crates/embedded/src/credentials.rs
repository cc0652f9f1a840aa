//! The credentials of an embedded ledger's clients. Tokens are derived from the operator's, so that a crash cannot lose one that is registered.

use assent_ledger::hash::sha256;
use assent_sdk::{Client, ClientError, v1};
use zeroize::Zeroizing;

use crate::error::{idempotent, is_refused};
use crate::ledger::{TENANT, deadline};

/// What a client may do in the tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// Requests decisions and reports outcomes.
    Agent,
    /// Votes on calls that wait for approval.
    Approver,
    /// Reads entries and payloads.
    Auditor,
    /// Manages policies, principals and runs.
    TenantAdmin,
}

impl Role {
    const fn name(self) -> &'static str {
        match self {
            Role::Agent => "agent",
            Role::Approver => "approver",
            Role::Auditor => "auditor",
            Role::TenantAdmin => "tenant-admin",
        }
    }
}

/// Returns the client of `subject` in `role`, and registers both on first use.
pub(crate) async fn client(operator: &Client, secret: &str, role: Role, subject: &str) -> Result<Client, ClientError> {
    let derive =
        |purpose: &str| sha256(&[format!("{purpose}\n{}\n{subject}\n", role.name()).as_bytes(), secret.as_bytes()]);
    let token = Zeroizing::new(derive("assent embedded token").to_string());
    let client = operator.with_token(&token, Some(TENANT.to_owned()))?;
    let known = client.whoami(deadline()).await;
    if !is_refused(&known, "UNAUTHENTICATED") {
        return known.map(|_| client);
    }
    let principal =
        v1::RegisterPrincipalRequest { tenant: TENANT.to_owned(), subject: subject.to_owned(), ..Default::default() };
    idempotent(operator.register_principal(principal, deadline()).await, "PRINCIPAL_EXISTS")?;
    // A subject may be longer than a credential's name, and have other characters.
    let suffix: String = derive("assent embedded name").to_string().chars().take(16).collect();
    let credential = v1::RegisterCredentialRequest {
        tenant: TENANT.to_owned(),
        name: format!("embedded-{}-{suffix}", role.name()),
        token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
        role: role.name().to_owned(),
        subject: subject.to_owned(),
        ..Default::default()
    };
    idempotent(operator.register_credential(credential, deadline()).await, "CREDENTIAL_EXISTS")?;
    // A revoked credential stays revoked.
    client.whoami(deadline()).await.map(|_| client)
}

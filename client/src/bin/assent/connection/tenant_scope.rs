//! The tenant that a reading command is about.

use assent_ledger::ids::TenantId;
use assent_sdk::Client;

use crate::connection::context::Context;
use crate::terminal::output::CliError;

/// The named tenant, which must exist; if none is named, the credential's or the local node's.
pub async fn resolve(context: &Context, client: &Client, named: String) -> Result<String, CliError> {
    if !named.is_empty() {
        return require(context, client, &named).await.map(|()| named);
    }
    match client.whoami(context.deadline()).await {
        Ok(own) if own.tenant != TenantId::system().as_str() => Ok(own.tenant),
        Err(error) if !is_unimplemented(&error) => Err(error.into()),
        _ => context.tenant(named).map_err(|_| CliError::Usage("--tenant is required with this credential".to_owned())),
    }
}

/// Refuses a tenant that does not exist. Every tenant has an entry.
pub async fn require(context: &Context, client: &Client, tenant: &str) -> Result<(), CliError> {
    let first = client.reader(tenant, context.deadline()).first().await?;
    first
        .map(drop)
        .ok_or_else(|| CliError::Failed(format!("there is no tenant {tenant}; `assent tenant list` lists them")))
}

fn is_unimplemented(error: &assent_sdk::ClientError) -> bool {
    matches!(error, assent_sdk::ClientError::Refused { code, .. } if code == "UNIMPLEMENTED")
}

//! The access that a person keeps after their principal is disabled.

use assent_sdk::signing::SignerList;
use assent_sdk::{Client, v1};

use crate::connection::context::Context;
use crate::terminal::output::warn;

/// Warns of each. The principal is disabled already, so a failed read is not an error.
pub async fn report(context: &Context, client: &Client, tenant: &str, subject: &str) {
    let request = v1::ListRequest { tenant: tenant.to_owned(), subject: subject.to_owned(), ..Default::default() };
    let Ok(credentials) = client.all_credentials(request, || context.deadline()).await else { return };
    if credentials.is_empty() && subject.contains('@') {
        warn(
            "warning: no credential has this subject. To stop a person who signs in, disable the issuer's prefix followed by their `sub`",
        );
    }
    for v1::CredentialInfo { name, role, .. } in
        credentials.iter().filter(|it| !it.revoked && !it.expired && it.role != "agent")
    {
        warn(&format!("warning: the {role} credential {name} is still valid; see `assent credential revoke`"));
    }
    let Ok(signers) = SignerList::read(client, tenant, context.deadline()).await else { return };
    for listed in signers.enrolled().filter(|listed| listed.key.subject == subject) {
        warn(&format!("warning: the signing key {} is still enrolled; see `assent signer revoke`", listed.fingerprint));
    }
}

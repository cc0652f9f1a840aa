//! The names under which a person is recognized.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;

pub use assent_ledger::subject::escaped;

use assent_ledger::subject::unescaped;

use super::issuer::Issuer;
use super::role::Role;

/// Whether separation of duties applies to a role. Before kernel version 13 only these roles had their aliases recorded.
pub const fn has_duties(role: Role) -> bool {
    matches!(role, Role::Approver | Role::TenantAdmin | Role::Reporter)
}

/// The kind of the issuer's subject claim, if it identifies one account. Users may be able to choose any other claim, or share its value.
pub fn account_claim(issuer: &Issuer) -> Option<&'static str> {
    let claim = issuer.subject_claim.as_str();
    let name = if claim == issuer.trusted_email_claim { "email" } else { claim.strip_prefix('/').unwrap_or(claim) };
    ["email", "sub", "oid"].into_iter().find(|known| *known == name)
}

/// The digest that stands for a name in permanent entries. It ignores letter case, `mailto:` and the `+tag` of an address, which reach the same mailbox.
/// The name is in the alphabet of subjects.
pub fn alias(tenant: &TenantId, name: &str) -> Hash {
    let name = name.to_ascii_lowercase();
    let name = name.strip_prefix("mailto:").unwrap_or(&name);
    let untagged =
        name.rsplit_once('@').and_then(|(user, domain)| Some(format!("{}@{domain}", user.split_once("#2b")?.0)));
    sha256(&[b"assent alias/1\n", tenant.as_str().as_bytes(), b"\n", untagged.as_deref().unwrap_or(name).as_bytes()])
}

/// The aliases of a subject or an owner. One that is no escaped claim is written as its provider writes it, like `kim#EXT#@corp`.
pub(crate) fn digests(tenant: &TenantId, name: &str) -> Vec<Hash> {
    let mut digests = vec![alias(tenant, name)];
    digests.extend(unescaped(name).is_none().then(|| alias(tenant, &escaped(name))));
    digests
}

/// The same if it is an address without a `+tag`. Disabling `mira+bot@` must not stop `mira@`.
pub(crate) fn address_digests(tenant: &TenantId, name: &str) -> Vec<Hash> {
    if name.contains('@') && !name.to_ascii_lowercase().contains("#2b") { digests(tenant, name) } else { Vec::new() }
}

/// The digest that links the subjects whose tokens from one provider have the same value in a claim.
pub fn claim_link(tenant: &TenantId, url: &str, claim: &str, value: &str) -> Hash {
    let parts = [tenant.as_str(), url, claim, value].map(escaped).join("\n");
    sha256(&[b"assent claim link/1\n", parts.as_bytes()])
}

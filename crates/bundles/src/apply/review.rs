//! The checks after a plan is applied. Only a node knows the addresses that people's tokens have shown, so a plan cannot predict them.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::subject::as_written;
use assent_sdk::{Client, Deadline, v1};
use serde_json::Value;

use super::plan::{Ledger, Scope};
use super::roster::{PEOPLE_VERSION, Roster, unknown_owner};
use crate::diff;

/// The subjects to check once a plan's changes are applied.
pub struct Review<'a> {
    pub(super) ledger: Ledger<'a>,
    pub(super) tenants: BTreeMap<String, Expected<'a>>,
}

/// A tenant's subjects to check.
#[derive(Default)]
pub(super) struct Expected<'a> {
    /// Those that get an owner.
    pub owned: Vec<String>,
    /// Those that should be enabled.
    pub enabled: Vec<String>,
    /// The sources of its new policies, which can declare owners.
    pub policies: BTreeSet<&'a [u8]>,
}

impl<'a> Review<'a> {
    pub(super) fn expected(&mut self, scope: Scope<'_>) -> &mut Expected<'a> {
        self.tenants.entry(scope.tenant.to_owned()).or_default()
    }

    /// Warnings about owners that match nobody, and about people who are disabled through another subject. `last_seq` is the position
    /// of the last change.
    pub async fn warnings(self, last_seq: u64) -> Vec<String> {
        let mut warnings = Vec::new();
        for (tenant, Expected { owned, enabled, policies }) in &self.tenants {
            let request = Scope { tenant, exists: true }.list_request();
            // The changes are applied, and may have ended the caller's credential.
            let Ok(roster) = Roster::read(self.ledger.client, request, last_seq + 1, self.ledger.deadline).await else {
                continue;
            };
            let owners = owned.iter().filter_map(|subject| roster.owner_warning(subject));
            let mut found =
                Vec::from_iter(owners.chain(enabled.iter().filter_map(|subject| roster.disabled_warning(subject))));
            for source in policies {
                found.extend(policy_owner_warnings(self.ledger.client, tenant, source, self.ledger.deadline).await);
            }
            warnings.extend(found.iter().map(|warning| format!("tenant {tenant}: {warning}")));
        }
        warnings
    }
}

/// Warnings about the owners that a policy's source declares and that match nobody. A failed read ends the check.
pub async fn policy_owner_warnings(
    client: &Client,
    tenant: &str,
    source: &[u8],
    deadline: impl Fn() -> Deadline,
) -> Vec<String> {
    let document = diff::document(&diff::files(source)).unwrap_or_default();
    let principals = document.get("principals").and_then(Value::as_array).into_iter().flatten();
    let text = |principal: &Value, key| principal.get(key)?.as_str().map(as_written);
    let owners: BTreeMap<String, String> =
        principals.filter_map(|one| Some((text(one, "owner")?, text(one, "subject").unwrap_or_default()))).collect();
    let mut warnings = Vec::new();
    // An older ledger has no index of addresses.
    if owners.is_empty() || !client.cluster_info(deadline()).await.is_ok_and(|it| it.kernel_version >= PEOPLE_VERSION) {
        return warnings;
    }
    for (owner, subject) in owners {
        let request = v1::ListRequest { tenant: tenant.to_owned(), subject: owner.clone(), ..Default::default() };
        let Ok(known) = client.all_people(request, &deadline).await else { break };
        warnings.extend(known.is_empty().then(|| unknown_owner(&owner, &format!("{subject} in the policy"))));
    }
    warnings
}

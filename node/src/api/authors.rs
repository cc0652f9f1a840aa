//! Whether a caller wrote an entry, and may therefore read its payloads.
//!
//! A tenant-wide agent credential can assert any subject, and entries do not name the credential that asserted one. Such a credential is
//! therefore an author only where the subject was asserted, never where a credential proved it.

use assent_kernel::command::{Caller, Role, principal_of_credential};
use assent_kernel::decide::settings;
use assent_kernel::state::keys::HolderRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TenantId;

use super::scans::{SLICE_ROWS, Scan};
use super::{Api, errors};
use crate::consensus::outcome::ApiError;

/// Whether the scan's caller wrote an entry; `asserted` is the subject that its request asserts.
pub(super) async fn wrote(scan: &Scan, asserted: Option<&str>, leaf: &[u8]) -> Result<bool, ApiError> {
    let caller = &scan.caller;
    let Ok(entry) = EntryView::parse(leaf) else { return Ok(false) };
    let Some(actor) = entry.actor.as_deref() else { return Ok(false) };
    if caller.role == Role::Monitor || entry.tenant != caller.tenant.as_str() {
        return Ok(false);
    }
    if let Some(subject) = &caller.subject {
        return Ok(actor == subject);
    }
    // The kernel names a tenant-wide credential in the same way as an actor and as a principal.
    if actor.starts_with(&principal_of_credential("")) {
        return Ok(actor == principal_of_credential(&caller.credential));
    }
    if asserted != Some(actor) || !may_assert(scan.api.node.store().view().as_ref(), caller) {
        return Ok(false);
    }
    let attested = entry.body_value().ok().and_then(|body| body.get("attested")?.as_bool());
    match attested {
        Some(attested) => Ok(!attested),
        // The entry does not record it, so the subject was asserted only if no credential could prove it.
        None => Ok(!has_credential(scan, &caller.tenant, actor).await?),
    }
}

pub(super) fn may_assert(state: &impl StateRead, caller: &Caller) -> bool {
    caller.role == Role::Agent && !settings(state, &caller.tenant).require_attested
}

/// Whether a credential, valid or not, was ever issued for a subject.
pub(super) async fn has_credential(scan: &Scan, tenant: &TenantId, subject: &str) -> Result<bool, ApiError> {
    if HolderRecord::of(scan.api.node.store().view().as_ref(), tenant, subject).is_some() {
        return Ok(true);
    }
    let mut after = String::new();
    loop {
        let (tenant, subject) = (tenant.clone(), subject.to_owned());
        let search = move |api: &Api| {
            let (store, key) = (api.node.store(), |name| StateKey::CredentialName(tenant.clone(), name));
            let mut rows = store.records(key, &after, SLICE_ROWS).map_err(errors::storage)?;
            let view = store.view();
            let found = rows.iter().any(|(_, record)| {
                let Record::CredentialName(name) = record else { return false };
                view.credential(&name.token_hash)
                    .is_some_and(|credential| credential.subject.as_ref() == Some(&subject))
            });
            Ok((found, rows.pop().map(|(name, _)| name)))
        };
        match scan.slice(search).await? {
            (false, Some(last)) => after = last,
            (found, _) => return Ok(found),
        }
    }
}

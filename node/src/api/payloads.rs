//! Payloads in plain text: for a tenant's admins and auditors, the ledger's auditors, and whoever wrote them. What agents may know of each other
//! goes through the memory firewall and not past it.

use assent_kernel::command::{Caller, Role};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::payload::PayloadError;
use assent_proto::v1::{PayloadRequest, PayloadResponse};
use assent_requests::field;

use super::scans::{SLICE_ROWS, Scan};
use super::{Api, errors};
use crate::outcome::ApiError;
use crate::store::StoreError;

/// So many of a tenant's newest entries are looked through for the one that a payload belongs to, when its writer does not name it.
const LOOKED_AT_MAX: u64 = 4_096;

/// A payload for whoever may read it.
pub(super) async fn read(scan: &Scan, request: &PayloadRequest) -> Result<PayloadResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let commitment = field::hash("commitment", &request.commitment)?;
    if !reads_all(&scan.caller) {
        must_have_written(scan, &tenant, commitment, request).await?;
    }
    let with_key = request.with_key;
    scan.slice(move |api| api.payload(&tenant, commitment, with_key)).await
}

impl Api {
    fn payload(&self, tenant: &TenantId, commitment: Hash, with_key: bool) -> Result<PayloadResponse, ApiError> {
        let opened = match self.node.store().payload_and_key(tenant, &commitment) {
            Ok(opened) => opened,
            // Another tenant's payload does not open under this tenant's key: it is not there for this tenant.
            Err(StoreError::Payload(PayloadError::NotAuthentic)) => None,
            Err(error) => return Err(errors::storage(error)),
        };
        let (opened, key) = opened.ok_or_else(|| {
            ApiError::not_found(format!("tenant {tenant} has no payload {commitment}; it may have been erased"))
        })?;
        // Who may read the payload may have its key: it opens nothing else.
        let data_key = if with_key { key.to_vec().into() } else { Default::default() };
        Ok(PayloadResponse { salt: opened.salt.to_vec().into(), content: opened.bytes.to_vec().into(), data_key })
    }
}

/// An entry of the caller's own commits to the payload. What is there and what is not looks alike to others.
async fn must_have_written(
    scan: &Scan,
    tenant: &TenantId,
    commitment: Hash,
    request: &PayloadRequest,
) -> Result<(), ApiError> {
    let (caller, stated) = (&scan.caller, field::text_opt(request.subject.clone()));
    let writer = caller.subject.clone().or(stated).unwrap_or_else(|| format!("credential:{}", caller.credential));
    let candidates = match request.seq {
        0 => {
            let tenant = tenant.clone();
            let newest = move |api: &Api| {
                api.node.store().newest_tenant_entries(&tenant, LOOKED_AT_MAX).map_err(errors::storage)
            };
            scan.slice(newest).await?
        }
        seq => vec![Seq(seq)],
    };
    for seqs in candidates.rchunks(SLICE_ROWS) {
        let (seqs, tenant, writer) = (seqs.to_vec(), tenant.clone(), writer.clone());
        let search = move |api: &Api| {
            for seq in seqs.into_iter().rev() {
                let leaf = api.node.store().entry(seq).map_err(errors::storage)?;
                if leaf.is_some_and(|leaf| is_by(&leaf, &tenant, &writer, &commitment)) {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        if scan.slice(search).await? {
            return Ok(());
        }
    }
    Err(ApiError::forbidden(
        "only the tenant's admins and auditors and the payload's author may read it; as the author, specify the entry's seq and the \
         subject that you asserted",
    ))
}

fn is_by(leaf: &[u8], tenant: &TenantId, writer: &str, commitment: &Hash) -> bool {
    let Ok(entry) = EntryView::parse(leaf) else { return false };
    entry.tenant == tenant.as_str()
        && entry.actor.as_deref() == Some(writer)
        && entry.payloads().any(|payload| payload.commitment == *commitment)
}

/// Whether a caller reads every payload of the tenants that it may ask about.
pub(super) fn reads_all(caller: &Caller) -> bool {
    matches!(caller.role, Role::TenantAdmin | Role::Auditor)
        || (caller.tenant.is_system() && caller.role == Role::Operator)
}

pub(super) fn tenant_of(asked: &str, caller: &Caller) -> Result<TenantId, ApiError> {
    if asked.is_empty() || asked == caller.tenant.as_str() {
        return Ok(caller.tenant.clone());
    }
    let tenant = field::tenant("tenant", asked)?;
    if caller.tenant.is_system() && caller.role == Role::Auditor {
        return Ok(tenant);
    }
    Err(ApiError::forbidden(format!("only callers of tenant {tenant} and the ledger's auditors may read its payloads")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller(tenant: &str, role: Role) -> Caller {
        let tenant = TenantId::new(tenant).unwrap();
        Caller { tenant, subject: None, attested: false, role, credential: "c".to_owned() }
    }

    #[test]
    fn payloads_are_for_their_tenant_and_the_ledgers_auditors() {
        let acme = caller("acme", Role::Agent);
        assert_eq!(tenant_of("", &acme).unwrap().as_str(), "acme");
        assert_eq!(tenant_of("other", &acme).unwrap_err().code, "FORBIDDEN");
        assert_eq!(tenant_of("acme", &caller("-", Role::Auditor)).unwrap().as_str(), "acme");
        assert_eq!(tenant_of("acme", &caller("-", Role::Operator)).unwrap_err().code, "FORBIDDEN");
    }

    #[test]
    fn only_admins_and_auditors_read_what_others_wrote() {
        for role in Role::ALL {
            assert_eq!(reads_all(&caller("acme", role)), matches!(role, Role::TenantAdmin | Role::Auditor), "{role}");
        }
    }
}

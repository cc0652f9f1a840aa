//! Payloads in plain text: for a tenant's admins and auditors, the ledger's auditors, their authors, and a call's approvers. What agents may
//! know of each other goes through the memory firewall and not past it.

use assent_kernel::command::{Caller, Role};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::payload::PayloadError;
use assent_proto::v1::{PayloadRequest, PayloadResponse, PayloadResult, PayloadsRequest, PayloadsResponse};
use assent_requests::field;

use super::limits::{AUTHOR_SEARCH_MAX, PAGE_BYTES_MAX, PAYLOADS_MAX};
use super::scans::{SLICE_ROWS, Scan};
use super::{Api, approvals, authors, convert, errors};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;
use crate::store::StoreError;

/// A payload for a caller that may read it.
pub(super) async fn read(scan: &Scan, request: &PayloadRequest) -> Result<PayloadResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let commitment = field::hash("commitment", &request.commitment)?;
    if !reads_all(&scan.caller) && !approvals::is_of_own_call(scan, commitment, request).await? {
        must_have_written(scan, &tenant, commitment, request).await?;
    }
    let result = disclose(scan, &tenant, vec![commitment], request.with_key).await?.pop();
    result.and_then(|result| result.payload).ok_or_else(|| {
        ApiError::not_found(format!(
            "tenant {tenant} has no payload {commitment}; it may have been erased or have expired"
        ))
    })
}

/// Several payloads for a caller that may read all of the tenant's.
pub(super) async fn read_many(scan: &Scan, request: &PayloadsRequest) -> Result<PayloadsResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    if !reads_all(&scan.caller) {
        return Err(ApiError::forbidden("only a tenant's admins and auditors may read its payloads in batches"));
    }
    let count = request.commitments.len();
    if count > PAYLOADS_MAX {
        return Err(convert::wrong(
            "commitments",
            format_args!("has {count} items"),
            format_args!("at most {PAYLOADS_MAX}"),
        ));
    }
    let commitments = request.commitments.iter().map(|commitment| field::hash("commitments", commitment));
    let results = disclose(scan, &tenant, commitments.collect::<Result<_, _>>()?, request.with_key).await?;
    Ok(PayloadsResponse { results })
}

/// Opens payloads until they fill a response, and counts them as read.
async fn disclose(
    scan: &Scan,
    tenant: &TenantId,
    commitments: Vec<Hash>,
    with_key: bool,
) -> Result<Vec<PayloadResult>, ApiError> {
    let of = tenant.clone();
    let open = move |api: &Api| {
        let (mut results, mut bytes) = (Vec::new(), 0);
        for commitment in commitments {
            let payload = api.payload(&of, commitment, with_key)?;
            bytes += payload.as_ref().map_or(0, |payload| payload.content.len());
            results.push(PayloadResult { payload });
            if bytes > PAGE_BYTES_MAX {
                break;
            }
        }
        Ok(results)
    };
    let results = scan.slice(open).await?;
    let payloads = results.iter().filter(|result| result.payload.is_some()).count();
    let disclosure = Disclosure { payloads, keys: if with_key { payloads } else { 0 }, waiting_calls: 0 };
    scan.api.node.count_payload_reads(tenant, &scan.caller, disclosure);
    Ok(results)
}

impl Api {
    fn payload(
        &self,
        tenant: &TenantId,
        commitment: Hash,
        with_key: bool,
    ) -> Result<Option<PayloadResponse>, ApiError> {
        let opened = match self.node.store().payload_and_key(tenant, &commitment) {
            Ok(opened) => opened,
            // Another tenant's payload does not open under this tenant's key: it is not there for this tenant.
            Err(StoreError::Payload(PayloadError::NotAuthentic)) => None,
            Err(error) => return Err(errors::storage(error)),
        };
        Ok(opened.map(|(opened, key)| {
            // Who may read the payload may have its key: it opens nothing else.
            let data_key = if with_key { key.to_vec().into() } else { Default::default() };
            PayloadResponse { salt: opened.salt.to_vec().into(), content: opened.bytes.to_vec().into(), data_key }
        }))
    }
}

/// Fails unless an entry of the caller commits to the payload. Other callers cannot tell whether the payload exists.
async fn must_have_written(
    scan: &Scan,
    tenant: &TenantId,
    commitment: Hash,
    request: &PayloadRequest,
) -> Result<(), ApiError> {
    if scan.caller.role == Role::Monitor {
        return Err(ApiError::forbidden("role monitor may not read payloads; use an auditor's credential"));
    }
    let candidates = match request.seq {
        0 => {
            let tenant = tenant.clone();
            let newest = move |api: &Api| {
                let (store, floor) = (api.node.store(), api.node.store().floor());
                let mut seqs = store.newest_tenant_entries(&tenant, AUTHOR_SEARCH_MAX).map_err(errors::storage)?;
                // Searching the archive could read a span for each entry.
                let known = store.entry_of_payload(&tenant, &commitment);
                seqs.retain(|seq| *seq >= floor || Some(*seq) == known);
                Ok(seqs)
            };
            scan.slice(newest).await?
        }
        seq => vec![Seq(seq)],
    };
    let asserted = field::text_opt(request.subject.clone());
    for seqs in candidates.rchunks(SLICE_ROWS) {
        let seqs = seqs.to_vec();
        let search = move |api: &Api| {
            for seq in seqs.into_iter().rev() {
                let leaf = api.node.store().entry(seq).map_err(errors::storage)?;
                if leaf.as_ref().is_some_and(|leaf| commits_to(leaf, &commitment)) {
                    return Ok(leaf);
                }
            }
            Ok(None)
        };
        if let Some(leaf) = scan.slice(search).await?
            && authors::wrote(scan, asserted.as_deref(), &leaf).await?
        {
            return Ok(());
        }
    }
    Err(ApiError::forbidden(
        "only the tenant's admins and auditors and the payload's author may read it; as the author, specify the entry's seq and the \
         subject that you asserted. An approver reads a call's arguments and notes with the entry's seq and an approval_id or vote_seq",
    ))
}

fn commits_to(leaf: &[u8], commitment: &Hash) -> bool {
    EntryView::parse(leaf).is_ok_and(|entry| entry.payloads().any(|payload| payload.commitment == *commitment))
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

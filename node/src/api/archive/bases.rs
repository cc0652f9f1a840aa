//! A tenant's kernel state at the bases, for callers who may read all of its payloads.

use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::base_state::BASELINE_PART;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time, TreeSize};
use assent_proto::v1;

use super::unusable;
use crate::api::payloads::{reads_all, tenant_of};
use crate::api::scans::{SLICE_ROWS, Scan};
use crate::api::{Api, convert, errors};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;
use crate::store::bases::BaseKey;
use crate::store::{Store, StoreError};

/// The parts that a caller may read for one tenant.
#[derive(Clone)]
struct ReadableParts {
    system: Hash,
    /// The time of the tenant's creation.
    created: Time,
    /// The parts that can hold payload text, with their owners.
    confidential: Vec<(Hash, TenantId)>,
}

impl ReadableParts {
    fn of(scan: &Scan, tenant: &str) -> Result<Self, ApiError> {
        let tenant = tenant_of(tenant, &scan.caller)?;
        if !reads_all(&scan.caller) {
            return Err(ApiError::forbidden("only a tenant's admins and auditors may read its state at a base"));
        }
        let view = scan.api.node.store().view();
        let system =
            view.opaque_id(&TenantId::system()).ok_or_else(|| ApiError::not_found("the ledger does not exist"))?;
        let (created, mut confidential) = match view.get(&StateKey::Tenant(tenant.clone())).as_deref() {
            _ if tenant.is_system() => (Time(0), Vec::new()),
            Some(Record::Tenant(record)) => (record.created, vec![(record.opaque, tenant)]),
            _ => return Err(ApiError::not_found(format!("tenant {tenant} does not exist"))),
        };
        confidential.extend(scan.caller.tenant.is_system().then(|| (BASELINE_PART, TenantId::system())));
        Ok(ReadableParts { system, created, confidential })
    }

    fn describe(&self, store: &Store, size: TreeSize, with_keys: bool) -> Result<v1::Base, StoreError> {
        let (mut base, mut time) = (v1::Base { size: size.0, ..Default::default() }, Time(0));
        for (part, owner) in [(self.system, TenantId::system())].iter().chain(&self.confidential) {
            let Some(BaseKey { id, sealed, key }) = store.base_key(owner, part, size)? else {
                base.destroyed |= !owner.is_system() && self.created <= time;
                continue;
            };
            time = sealed;
            let key = if with_keys { key.to_vec().into() } else { Default::default() };
            base.parts.push(v1::BasePart { id: part.to_string(), key_id: id.0.to_vec().into(), key });
        }
        Ok(v1::Base { time: time.to_string(), ..base })
    }
}

/// A disclosed part counts as one payload and one key.
fn count(scan: &Scan, owner: &TenantId, parts: usize) {
    scan.api.node.count_payload_reads(
        owner,
        &scan.caller,
        Disclosure { payloads: parts, keys: parts, waiting_calls: 0 },
    );
}

/// The next anchored bases.
pub(super) async fn list(scan: &Scan, request: &v1::BasesRequest) -> Result<v1::BasesResponse, ApiError> {
    let readable = ReadableParts::of(scan, &request.tenant)?;
    let (parts, after, with_keys) = (readable.clone(), TreeSize(request.after_size), request.with_keys);
    let read = move |api: &Api| {
        let store = api.node.store();
        let anchored = store.progress().borrow().anchored;
        let sizes = store.base_sizes(&parts.system, after, SLICE_ROWS).map_err(errors::storage)?;
        let sizes = sizes.into_iter().filter(|size| *size <= anchored);
        sizes.map(|size| parts.describe(store, size, with_keys).map_err(errors::storage)).collect()
    };
    let bases: Vec<v1::Base> = scan.slice(read).await?;
    for (id, owner) in readable.confidential.iter().filter(|_| with_keys) {
        let id = id.to_string();
        count(scan, owner, bases.iter().flat_map(|base| &base.parts).filter(|part| part.id == id).count());
    }
    Ok(v1::BasesResponse { bases })
}

/// One page of a part.
pub(super) async fn page(scan: &Scan, request: &v1::BaseStateRequest) -> Result<v1::BaseStateResponse, ApiError> {
    let (node, size, readable) = (&scan.api.node, TreeSize(request.size), ReadableParts::of(scan, &request.tenant)?);
    let part: Hash = request
        .part
        .parse()
        .map_err(|_| convert::wrong("part", "is not a part's id", "64 lower-case hexadecimal digits"))?;
    let owner = readable.confidential.iter().find(|(id, _)| *id == part).map(|(_, owner)| owner);
    if owner.is_none() && part != readable.system {
        return Err(ApiError::forbidden("this credential may read only the parts that the list of bases shows it"));
    }
    let read = async {
        node.lineages.archive().await.map_err(unusable)?.state_page(size, &part, request.offset).await.map_err(unusable)
    };
    let (content, length) = scan.archive(read).await?.ok_or_else(|| {
        ApiError::not_found(format!("the archive lacks this state of base {size}: it has expired or was not written"))
    })?;
    // After the slow read, so that an erasure during it takes effect.
    let key = node.store().base_key(owner.unwrap_or(&TenantId::system()), &part, size).map_err(errors::storage)?;
    let key = key.ok_or_else(|| {
        ApiError::not_found(format!("an erasure or the end of retention destroyed this key of base {size}"))
    })?;
    if request.offset > 0 {
        return Ok(v1::BaseStateResponse { content, length, ..Default::default() });
    }
    owner.into_iter().for_each(|owner| count(scan, owner, 1));
    Ok(v1::BaseStateResponse { content, length, key: key.key.to_vec().into() })
}

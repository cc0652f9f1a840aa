//! A tenant's retention status: holds, opt-ins, classes and expired ranges.

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::{class_ranges, expired_ranges};
use assent_kernel::state::keys::{HoldsRecord, OffboardedRecord, RetentionPolicyRecord};
use assent_kernel::state::{StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_proto::v1;
use assent_requests::field;

use super::{Api, sees_everything};
use crate::consensus::outcome::ApiError;

pub(super) fn status(api: &Api, caller: &Caller, named: &str) -> Result<v1::RetentionResponse, ApiError> {
    let tenant = if named.is_empty() { caller.tenant.clone() } else { field::tenant("tenant", named)? };
    let is_own = tenant == caller.tenant && matches!(caller.role, Role::TenantAdmin | Role::Auditor | Role::Monitor);
    if !is_own && !sees_everything(caller) {
        return Err(ApiError::forbidden(
            "only operators and a tenant's admins, auditors and monitors may read its retention",
        ));
    }
    let view = api.node.store().view();
    let state = view.as_ref();
    let mut response = v1::RetentionResponse { tenant: tenant.to_string(), ..Default::default() };
    let mut owners = Vec::new();
    if tenant.is_system() {
        state.scan(&[StateKey::Holds(tenant).number()], &mut |key, _| {
            owners.extend(key.tenant().cloned());
            true
        });
    } else if state.tenant(&tenant).is_some() {
        describe(state, &tenant, &mut response);
        owners = vec![TenantId::system(), tenant];
    } else {
        return Err(ApiError::not_found(format!("tenant {tenant} does not exist")));
    }
    for owner in owners {
        let holds = HoldsRecord::of(state, &owner).unwrap_or_default().holds;
        response.holds.extend(holds.into_iter().map(|hold| v1::HoldInfo {
            tenant: owner.to_string(),
            name: hold.name,
            from_seq: hold.from.0,
            through_seq: hold.through.map(|seq| seq.0),
            placed: hold.placed.to_string(),
            tenant_id: state.opaque_id(&owner).unwrap_or_default().to_string(),
        }));
    }
    Ok(response)
}

fn describe(state: &impl StateRead, tenant: &TenantId, response: &mut v1::RetentionResponse) {
    let policy = RetentionPolicyRecord::of(state, tenant).unwrap_or_default();
    (response.destroy_expired, response.close_idle_seconds) = (policy.destroy_expired, policy.close_idle_seconds);
    let classes = class_ranges(state, tenant).into_iter();
    response.classes = classes.map(|(range, days)| v1::ClassInfo { from_seq: range.start, days }).collect();
    let expired = expired_ranges(state, tenant).into_iter();
    response.expired =
        expired.map(|range| v1::ExpiredRange { from_seq: range.start, through_seq: range.end - 1 }).collect();
    if let Some(known) = OffboardedRecord::of(state, tenant) {
        (response.offboarded, response.swept) = (known.time.to_string(), known.swept);
    }
}

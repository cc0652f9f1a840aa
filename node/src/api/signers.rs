//! Reads for signed approvals: a tenant's keys, and the terms of a vote's statement.

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::settings;
use assent_kernel::state::keys::SignersRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::signing::{ApproverKey, Signers};
use assent_proto::v1::{ApproverKeyInfo, AuthorizationInfo, SignersResponse, VoteTermsResponse};

use super::approvals;
use crate::consensus::outcome::ApiError;

/// A tenant's keys, requests and authorizations.
pub(super) fn list(
    state: &impl StateRead,
    caller: &Caller,
    tenant: &TenantId,
    now: Time,
) -> Result<SignersResponse, ApiError> {
    if !matches!(caller.role, Role::Approver | Role::TenantAdmin | Role::Auditor | Role::Operator) {
        return Err(ApiError::forbidden("only approvers, tenant admins, auditors and operators may list signers"));
    }
    if tenant.is_system() || state.get(&StateKey::Tenant(tenant.clone())).is_none() {
        return Err(ApiError::not_found(
            "signers belong to a tenant; name one that exists, or use an approver's credential",
        ));
    }
    let record = SignersRecord::with(state, tenant, SignersRecord::clone);
    let signers = &record.signers;
    let enrolled = signers.keys.iter().map(|known| ApproverKeyInfo {
        enrolled: true,
        entry: known.entry.0,
        confirmed_by: known.confirmed_by.clone().unwrap_or_default(),
        ..key_info(&known.key)
    });
    let requested = record.open_requests(now);
    let requested = requested.map(|it| ApproverKeyInfo { expires: it.expires.to_string(), ..key_info(&it.key) });
    let authorizations = signers.authorizations.iter().filter(|it| now < it.expires).map(|it| AuthorizationInfo {
        policy: it.policy.to_string(),
        expires: it.expires.to_string(),
        signed_by: signers.key(&it.signer).map(|known| known.key.subject.clone()).unwrap_or_default(),
    });
    Ok(SignersResponse {
        origin: origin(state),
        tenant: tenant.to_string(),
        head: signers.head.to_string(),
        keys: enrolled.chain(requested).collect(),
        environments: signers.environments.clone(),
        authorizations: authorizations.collect(),
        warnings: warnings(state, tenant, signers),
    })
}

fn key_info(key: &ApproverKey) -> ApproverKeyInfo {
    let json = key.to_value().to_bytes().unwrap_or_default();
    ApproverKeyInfo { key: String::from_utf8_lossy(&json).into_owned(), ..ApproverKeyInfo::default() }
}

fn origin(state: &impl StateRead) -> String {
    match state.get(&StateKey::Ledger).as_deref() {
        Some(Record::Ledger(ledger)) => ledger.origin.to_string(),
        _ => String::new(),
    }
}

/// These settings may be older than the demand, in which case no key has authorized them.
fn warnings(state: &impl StateRead, tenant: &TenantId, signers: &Signers) -> Vec<String> {
    let mut warnings = Vec::new();
    for name in &signers.environments {
        let bundle = match state.get(&StateKey::ActiveBundle(tenant.clone(), name.clone())).as_deref() {
            Some(Record::ActiveBundle(active)) => state.bundle(&active.bundle),
            _ => None,
        };
        if settings(state, tenant).observe || bundle.is_some_and(|bundle| bundle.observes()) {
            warnings.push(format!("{name} is in observe mode, so its calls run without any approval"));
        }
        if state.get(&StateKey::RuntimeRules(tenant.clone(), name.clone())).is_some() {
            warnings.push(format!("{name} has runtime rules, which apply before the rules that demand signatures"));
        }
        if signers.keys.is_empty() {
            warnings.push(format!("{name} demands signed votes, but no key is enrolled"));
        }
    }
    warnings
}

/// The terms that a vote on an approval signs.
pub(super) fn vote_terms(
    state: &impl StateRead,
    caller: &Caller,
    tenant: &TenantId,
    id: &str,
) -> Result<VoteTermsResponse, ApiError> {
    if !matches!(caller.role, Role::Approver | Role::TenantAdmin | Role::Auditor) {
        return Err(ApiError::forbidden("only approvers, tenant admins and auditors may read a vote's terms"));
    }
    let terms = assent_requests::vote_terms(state, &origin(state), tenant, id);
    let terms =
        terms.ok_or_else(|| ApiError::not_found(format!("tenant {tenant} has no such approval; check its id")))?;
    // Signable terms contain the arguments.
    if terms.signable && !approvals::sees_text(state, caller, id) {
        return Err(ApiError::forbidden(
            "you have none of the roles that this approval asks for, so you may not read its arguments or vote on it",
        ));
    }
    Ok(terms)
}

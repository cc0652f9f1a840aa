//! Records of the state on the wire; `None` for those that a list's filters leave out.

use assent_kernel::command::{KillTarget, SignalScope, TenantSettings};
use assent_kernel::state::keys::{ApprovalStatus, CredentialTermsRecord, Lapse, OutstandingRecord, Vote};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::terms::issuer::EXCHANGED_PREFIX;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::subject::reviewer_of;
use assent_proto::v1;
use assent_proto::v1::ListRequest;

/// Whether a value passes a filter, which may be empty.
pub(crate) fn wanted(filter: &str, value: &str) -> bool {
    filter.is_empty() || filter == value
}

/// A run.
pub fn run(request: &ListRequest, run_id: String, record: Record) -> Option<v1::RunInfo> {
    let Record::Run(run) = record else { return None };
    if !wanted(&request.subject, &run.subject) || !wanted(&request.status, run.mode.name()) {
        return None;
    }
    let counters = run.counters.iter().filter(|(_, value)| *value > 0);
    let taint = run.taint.iter().map(|(source, origin, touch)| v1::TaintCount {
        source: source.name().to_owned(),
        origin: origin.to_owned(),
        count: touch.count,
    });
    Some(v1::RunInfo {
        run_id,
        mode: run.mode.name().to_owned(),
        implicit: run.implicit,
        opened: run.opened.to_string(),
        counters: counters.map(|(name, value)| v1::Counter { name: name.to_owned(), value }).collect(),
        taint: taint.collect(),
        open_intents: run.open_intents,
        generation: run.generation,
        shadow_mode: run.shadow.mode.name().to_owned(),
        shadow_strikes: run.shadow.strikes,
        subject: run.subject,
    })
}

/// The bundle of an environment.
pub fn active_bundle(_: &ListRequest, environment: String, record: Record) -> Option<v1::ActiveBundleInfo> {
    let Record::ActiveBundle(active) = record else { return None };
    Some(v1::ActiveBundleInfo { environment, bundle_hash: active.bundle.0.to_vec().into(), ..Default::default() })
}

/// An approval.
pub fn approval(request: &ListRequest, approval_id: String, record: Record) -> Option<v1::ApprovalInfo> {
    let Record::Approval(approval) = record else { return None };
    // A restore voids a grant without changing its record, so the caller filters again.
    let may_be_void = approval.status == ApprovalStatus::Used && request.status == ApprovalStatus::Void.name();
    if !wanted(&request.subject, &approval.subject) || !(may_be_void || wanted(&request.status, approval.status.name()))
    {
        return None;
    }
    let (agreed, reviewed_by) = voters(&approval.votes);
    Some(v1::ApprovalInfo {
        approval_id,
        status: approval.status.name().to_owned(),
        decision_id: approval.decision,
        subject: approval.subject,
        on_behalf_of: approval.chain,
        run_id: approval.run_id.unwrap_or_default(),
        environment: approval.environment,
        tool: approval.tool,
        reviewers: approval.roles.iter().filter_map(|role| reviewer_of(role)).map(str::to_owned).collect(),
        roles: approval.roles.into_iter().filter(|role| reviewer_of(role).is_none()).collect(),
        required: approval.required,
        fields: approval.fields,
        expires: approval.expires.to_string(),
        agreed,
        reviewed_by,
        conditions: approval.conditions,
        ..v1::ApprovalInfo::default()
    })
}

/// The people among some voters, and the automated reviewers.
pub(crate) fn voters<'a>(votes: impl IntoIterator<Item = &'a Vote>) -> (Vec<String>, Vec<String>) {
    let (mut people, mut reviewers) = (Vec::new(), Vec::new());
    for vote in votes {
        let is_review = vote.roles.iter().any(|role| reviewer_of(role).is_some());
        if is_review { &mut reviewers } else { &mut people }.push(vote.approver.clone());
    }
    (people, reviewers)
}

/// A lease.
pub fn lease(request: &ListRequest, lease_id: String, record: Record) -> Option<v1::LeaseInfo> {
    let Record::Lease(lease) = record else { return None };
    if !wanted(&request.subject, &lease.holder) {
        return None;
    }
    Some(v1::LeaseInfo {
        lease_id,
        holder: lease.holder,
        run_id: lease.run_id.unwrap_or_default(),
        environment: lease.environment,
        class: lease.class,
        actions: lease.actions,
        calls_left: lease.calls_left,
        expires: lease.expires.to_string(),
        revoked: lease.revoked,
        parent: lease.parent.unwrap_or_default(),
    })
}

/// An outstanding decision.
pub fn intent(request: &ListRequest, seq: Seq, record: OutstandingRecord, is_void: bool) -> Option<v1::IntentInfo> {
    let status = match &record.redeemed {
        _ if is_void => "void",
        _ if record.is_suspended() => "suspended",
        Some(_) => "redeemed",
        None => "waiting",
    };
    if !wanted(&request.subject, &record.subject) || !wanted(&request.status, status) {
        return None;
    }
    Some(v1::IntentInfo {
        seq: seq.0,
        call_id: record.call_id().to_owned(),
        decision_id: record.decision_id,
        run_id: record.run_id,
        subject: record.subject,
        environment: record.environment,
        tool: record.tool,
        status: status.to_owned(),
        expires: record.progress.suspended_until.unwrap_or(record.expires).to_string(),
        redeemer: record.redeemed.map(|redeemed| redeemed.redeemer).unwrap_or_default(),
    })
}

/// A principal.
pub fn principal(_: &ListRequest, subject: String, record: Record) -> Option<v1::PrincipalInfo> {
    let Record::Principal(principal) = record else { return None };
    Some(v1::PrincipalInfo { subject, owner: principal.owner.unwrap_or_default(), disabled: principal.disabled })
}

/// A tenant with its settings.
pub fn tenant(request: &ListRequest, state: &impl StateRead, tenant: TenantId) -> Option<v1::TenantInfo> {
    let record = state.get(&StateKey::Tenant(tenant.clone()))?;
    let Record::Tenant(record) = &*record else { return None };
    let settings = match state.get(&StateKey::TenantSettings(tenant.clone())).as_deref() {
        Some(Record::TenantSettings(record)) => record.settings,
        _ => TenantSettings::default(),
    };
    wanted(&request.status, if record.disabled { "disabled" } else { "enabled" }).then(|| v1::TenantInfo {
        tenant: tenant.to_string(),
        disabled: record.disabled,
        created: record.created.to_string(),
        observe: settings.observe,
        require_attested: settings.require_attested,
        opened_runs: settings.opened_runs,
    })
}

/// The credential that a name refers to. The token's hash never leaves the node.
pub fn credential(request: &ListRequest, state: &impl StateRead, record: Record) -> Option<v1::CredentialInfo> {
    credential_at(assent_time::now(), request, state, record)
}

/// The same at a ledger time.
pub fn credential_at(
    now: Time,
    request: &ListRequest,
    state: &impl StateRead,
    record: Record,
) -> Option<v1::CredentialInfo> {
    let Record::CredentialName(name) = record else { return None };
    let record = state.get(&StateKey::Credential(name.token_hash))?;
    let Record::Credential(credential) = &*record else { return None };
    let subject = credential.subject.clone().unwrap_or_default();
    let terms = CredentialTermsRecord::of(state, name.token_hash);
    // A disabled person's static credential has not ended: enabling them restores it.
    let has_ended = |lapse| lapse != Lapse::Disabled || credential.name.starts_with(EXCHANGED_PREFIX);
    let expired = Lapse::of(state, &credential.tenant, name.token_hash, || now).is_some_and(has_ended);
    let status = match (credential.revoked, expired) {
        (true, _) => "revoked",
        (false, true) => "expired",
        (false, false) => "active",
    };
    (wanted(&request.subject, &subject) && wanted(&request.status, status)).then(|| v1::CredentialInfo {
        tenant: credential.tenant.to_string(),
        name: credential.name.clone(),
        role: credential.role.to_string(),
        subject,
        revoked: credential.revoked,
        expires: terms.as_ref().map(|terms| terms.expires.to_string()).unwrap_or_default(),
        expired,
        last_used: String::new(),
        issuer: terms.and_then(|terms| terms.identity).map(|identity| identity.issuer).unwrap_or_default(),
    })
}

/// A kill switch.
pub fn kill_switch(_: &ListRequest, key: String, record: Record) -> Option<v1::KillSwitchInfo> {
    let Record::KillSwitch(switch) = record else { return None };
    let (kind, name) = key.split_once(':')?;
    let target = KillTarget::from_parts(kind, name)?;
    Some(v1::KillSwitchInfo {
        target: target.kind().to_owned(),
        name: target.name().to_owned(),
        engaged: switch.engaged,
        changed: switch.changed.to_string(),
    })
}

/// What was reported about something and still holds; `None` when none of it does.
pub fn signal(now: Time, key: &str, record: Record) -> Option<v1::SignalInfo> {
    let Record::Signal(record) = record else { return None };
    let (kind, name) = key.split_once(':')?;
    let scope = SignalScope::from_parts(kind, name)?;
    let values = [
        ("risk_milli", record.risk_milli),
        ("queue_depth", record.queue_depth),
        ("budget_use_milli", record.budget_use_milli),
    ];
    let held = values.into_iter().filter_map(|(signal, known)| {
        let known = known.filter(|known| known.expires > now)?;
        Some(v1::SignalValue { signal: signal.to_owned(), number: known.value, expires: known.expires.to_string() })
    });
    let values: Vec<v1::SignalValue> = held.collect();
    let (scope, name) = (scope.kind().to_owned(), scope.name().to_owned());
    (!values.is_empty()).then_some(v1::SignalInfo { scope, name, values })
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::Signals;
    use assent_kernel::state::keys::{RunRecord, SignalRecord};

    #[test]
    fn signals_are_listed_for_as_long_as_they_hold() {
        let mut record = SignalRecord::default();
        record.report(&Signals { risk_milli: Some(900), ..Signals::default() }, Time(10));
        record.report(&Signals { queue_depth: Some(7), ..Signals::default() }, Time(20));
        let at = |now| signal(Time(now), "run:r:1", Record::Signal(record));
        let listed = at(9).unwrap();
        assert_eq!((listed.scope.as_str(), listed.name.as_str(), listed.values.len()), ("run", "r:1", 2));
        let listed = at(10).unwrap().values;
        assert_eq!((listed[0].signal.as_str(), listed[0].number, listed.len()), ("queue_depth", 7, 1));
        assert_eq!(at(20), None);
    }

    #[test]
    fn filters_leave_out_what_they_do_not_name() {
        let record = || Record::Run(RunRecord::new("agent-1".to_owned(), false, Time(0)));
        let request = |subject: &str, status: &str| ListRequest {
            subject: subject.to_owned(),
            status: status.to_owned(),
            ..ListRequest::default()
        };
        for (subject, status, there) in
            [("", "", true), ("agent-1", "normal", true), ("agent-2", "", false), ("", "quarantined", false)]
        {
            let run = run(&request(subject, status), "r".to_owned(), record());
            assert_eq!(run.is_some(), there, "{subject} {status}");
        }
    }
}

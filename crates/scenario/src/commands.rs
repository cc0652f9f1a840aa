//! From a scenario's steps to requests, and from the kernel's answers to the scenario's.

mod answers;
mod error;
mod grants;
mod memory;
mod messages;
mod runs;
pub(crate) mod signing;

use std::collections::BTreeMap;

use assent_kernel::command::{CommandBody, Role};
use assent_kernel::decide::request_hash;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Origin, TenantId, Time};
use assent_requests::Ask;

pub(super) use answers::answer;
use error::StepError;

use assent_sdk::{RequestId, v1};

use super::answer::{Answer, EvaluatedCall};
use super::model::{Action, BundleStep, CompleteStep, END_USER, EvaluateStep, RedeemStep, Scenario, TaintSpec};
use super::request::StepRequest;

/// Whose credential a step uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StepCredential {
    /// The ledger's operator.
    Operator,
    /// A node.
    Node,
    /// The tenant's admin.
    Admin,
    /// A subject of the scenario.
    Subject(String, Role),
    /// A credential of the whole tenant, by its name in the scenario.
    Wide(String, Role),
}

/// Result of building a step's request: the credential that sends it, and the request.
pub(super) type RequestResult = Result<(StepCredential, Box<dyn StepRequest>), StepError>;

/// Resolves a step's `as`: a subject of the scenario, `operator`, `node` or `admin`; the first subject when absent.
pub(super) fn who_of(scenario: &Scenario, who: Option<&str>) -> Result<StepCredential, StepError> {
    match who {
        Some("operator") => Ok(StepCredential::Operator),
        Some("node") => Ok(StepCredential::Node),
        Some("admin") => Ok(StepCredential::Admin),
        named => {
            let first = scenario.subjects.first();
            let found = match named {
                Some(name) => scenario.subjects.iter().find(|subject| subject.name == name),
                None => first,
            };
            let subject = found.ok_or_else(|| {
                named.map_or(StepError::NoSubjects, |name| StepError::UnknownSubject(name.to_owned()))
            })?;
            let role = subject.role.as_deref().unwrap_or("agent");
            let role = Role::from_name(role).ok_or_else(|| StepError::UnknownRole(role.to_owned()))?;
            let name = subject.name.clone();
            Ok(if subject.wide { StepCredential::Wide(name, role) } else { StepCredential::Subject(name, role) })
        }
    }
}

/// The name of a subject's credential. `credential:NAME` has exactly that name, so that a policy's `reported_by` and `recorded_by` match it.
pub(super) fn credential_name(subject: &str) -> String {
    subject
        .strip_prefix("credential:")
        .map_or_else(|| format!("key-{}", subject.replace(['/', '@'], "-")), str::to_owned)
}

/// The text of the bundle that a step activates.
pub(super) fn bundle_of_step(scenario: &Scenario, step: &BundleStep) -> Result<String, StepError> {
    match (&step.text, &step.append) {
        (Some(text), None) => Ok(text.clone()),
        (None, Some(more)) => Ok(format!("{}{more}", scenario.bundle_text.as_deref().unwrap_or_default())),
        _ => Err(StepError::BundleSource),
    }
}

/// What the tenant's admin does after the bundle is active and before the first step.
pub(super) fn set_up(scenario: &Scenario, tenant: &TenantId) -> Result<Vec<Box<dyn StepRequest>>, StepError> {
    let mut requests = messages::registrations(scenario, tenant);
    let observe = match scenario.tenant_mode.as_deref() {
        None | Some("enforce") => return Ok(requests),
        Some("observe") => true,
        Some(other) => return Err(StepError::UnknownTenantMode(other.to_owned())),
    };
    let tenant = tenant.to_string();
    requests.push(Box::new(v1::ConfigureTenantRequest { tenant, observe, ..Default::default() }));
    Ok(requests)
}

/// What a driver knows when it makes a request.
pub(super) struct Moment<'a> {
    /// The ledger.
    pub(super) origin: &'a Origin,
    /// The scenario's tenant.
    pub(super) tenant: &'a TenantId,
    /// The answers that were saved.
    pub(super) saved: &'a BTreeMap<String, Answer>,
    /// The time.
    pub(super) now: Time,
    /// A text that differs every time.
    pub(super) drawn: &'a str,
}

/// The request of a step, and whose it is.
pub(super) fn request(scenario: &Scenario, action: Action<'_>, moment: &Moment<'_>) -> RequestResult {
    let Moment { saved, .. } = *moment;
    let by = |who: &Option<String>| who_of(scenario, who.as_deref());
    match action {
        Action::Evaluate(step) => Ok((by(&step.who)?, Box::new(evaluate(scenario, step, saved)?))),
        Action::OpenRun(step) => Ok((by(&step.who)?, runs::open(step))),
        Action::CloseRun(step) => Ok((by(&step.who)?, runs::close(step))),
        Action::RecordStep(step) => Ok((by(&step.who)?, runs::record_step(step))),
        Action::AttachTaint(step) => Ok((by(&step.who)?, runs::attach_taint(step))),
        Action::Signal(step) => Ok((by(&step.who)?, runs::signal(step))),
        Action::Redeem(step) => Ok((by(&step.who)?, Box::new(redeem(moment.tenant, step, saved)?))),
        Action::Complete(step) => Ok((by(&step.who)?, Box::new(complete(step, saved)?))),
        Action::Resolve(step) => Ok((by(&step.who)?, Box::new(grants::resolve(step, saved)?))),
        Action::RequestCapability(step) => Ok((by(&step.who)?, grants::request(scenario, step)?)),
        Action::Delegate(step) => Ok((by(&step.who)?, grants::delegate(scenario, step, saved)?)),
        Action::MemoryWrite(step) => Ok((by(&step.who)?, memory::write(scenario, step))),
        Action::MemoryRead(step) => Ok((by(&step.who)?, memory::read(scenario, step))),
        Action::MemoryForget(step) => Ok((by(&step.who)?, memory::forget(scenario, step))),
        Action::MemoryQuery(step) => Ok((by(&step.who)?, memory::query(scenario, step))),
        Action::MemoryRelease(step) => Ok((by(&step.who)?, memory::release(scenario, step, saved)?)),
        Action::Message(step) => {
            let who = by(&step.who)?;
            let message = messages::message(step, &who, moment)?;
            Ok((who, message))
        }
        other => administration(scenario, other, moment),
    }
}

/// Requests of those who run the tenant or the ledger.
fn administration(scenario: &Scenario, action: Action<'_>, moment: &Moment<'_>) -> RequestResult {
    let tenant = moment.tenant.to_string();
    let by = |who: &Option<String>| match who {
        Some(who) => who_of(scenario, Some(who)),
        None => Ok(StepCredential::Admin),
    };
    match action {
        Action::DisablePrincipal(step) => {
            let subject = step.subject.clone();
            let request = v1::DisablePrincipalRequest { tenant, subject, ..Default::default() };
            Ok((by(&step.who)?, Box::new(request)))
        }
        Action::EnablePrincipal(step) => {
            let subject = step.subject.clone();
            Ok((by(&step.who)?, Box::new(v1::EnablePrincipalRequest { tenant, subject, ..Default::default() })))
        }
        Action::KillSwitch(step) => {
            let request = v1::SetKillSwitchRequest {
                tenant,
                target: step.target.clone(),
                name: step.name.clone().unwrap_or_default(),
                engaged: step.engaged,
                justification: JUSTIFICATION.into(),
                ..Default::default()
            };
            Ok((by(&step.who)?, Box::new(request)))
        }
        Action::TenantDisabled(step) => {
            let request = v1::SetTenantDisabledRequest { tenant, disabled: step.disabled, ..Default::default() };
            Ok((StepCredential::Operator, Box::new(request)))
        }
        Action::Configure(step) => {
            let request = v1::ConfigureTenantRequest {
                tenant,
                observe: step.observe.unwrap_or(scenario.tenant_mode.as_deref() == Some("observe")),
                require_attested: step.require_attested,
                opened_runs: step.opened_runs,
                ..Default::default()
            };
            Ok((by(&step.who)?, Box::new(request)))
        }
        Action::RuntimeRules(step) => {
            let (environment, source) = (scenario.environment.clone(), step.text.clone().into());
            let request = v1::SetRuntimeRulesRequest { tenant, environment, source, ..Default::default() };
            Ok((by(&step.who)?, Box::new(request)))
        }
        Action::KernelVersion(step) => {
            let request = v1::ActivateKernelVersionRequest { version: step.version, ..Default::default() };
            Ok((StepCredential::Operator, Box::new(request)))
        }
        Action::Revoke(step) => Ok((by(&step.who)?, grants::revoke(tenant, step, moment.saved)?)),
        Action::MemoryQuarantine(step) => Ok((by(&step.who)?, memory::quarantine(scenario, tenant, step))),
        Action::SetRunMode(step) => Ok((by(&step.who)?, runs::set_mode(tenant, step))),
        Action::Release(step) => Ok((by(&step.who)?, runs::release(tenant, step))),
        other => Err(StepError::UnsupportedAction(format!("{other:?}"))),
    }
}

/// What every act of a scenario is justified with that needs a reason and has none of its own.
const JUSTIFICATION: &[u8] = b"scenario";

/// A saved decision.
pub(super) fn decided<'a>(saved: &'a BTreeMap<String, Answer>, name: &str) -> Result<&'a Answer, StepError> {
    let found = saved.get(name).filter(|answer| answer.id.is_some() && answer.seq.is_some());
    found.ok_or_else(|| StepError::NoSavedDecision(name.to_owned()))
}

fn redeem(
    tenant: &TenantId,
    step: &RedeemStep,
    saved: &BTreeMap<String, Answer>,
) -> Result<v1::RedeemRequest, StepError> {
    let decision = decided(saved, &step.decision)?;
    let call = decision.call.as_ref().ok_or_else(|| StepError::NotACall(step.decision.clone()))?;
    let inputs = step.inputs.as_ref().map_or_else(|| call.inputs.clone(), |text| text.clone().into_bytes());
    let request = v1::EvaluateRequest {
        // The digest does not depend on it.
        request_id: RequestId::from_parts(0, [0; 10]).to_string(),
        environment: call.environment.clone(),
        tool: call.tool.clone(),
        content_type: call.content_type.clone(),
        inputs: inputs.into(),
        context: Some(v1::CallContext { on_behalf_of: call.on_behalf_of.clone(), ..Default::default() }),
        ..Default::default()
    };
    let schema = <[u8; 32]>::try_from(decision.tool_schema.as_slice()).ok().map(Hash);
    let Ok((_, CommandBody::Evaluate(evaluate))) = request.ask() else {
        return Err(StepError::InvalidCall(step.decision.clone()));
    };
    Ok(v1::RedeemRequest {
        decision_id: decision.id.clone().unwrap_or_default(),
        seq: decision.seq.unwrap_or_default(),
        request_hash: request_hash(tenant, Some(&call.subject), &evaluate, schema.as_ref()).0.to_vec().into(),
        request_salt: decision.request_salt.clone().into(),
        audience: step.audience.clone().unwrap_or_default(),
        ..Default::default()
    })
}

fn complete(step: &CompleteStep, saved: &BTreeMap<String, Answer>) -> Result<v1::CompleteRequest, StepError> {
    let decision = decided(saved, &step.decision)?;
    let status = match step.status.as_deref() {
        None | Some("success") => v1::Completion::Success,
        Some("failure") => v1::Completion::Failure,
        Some("presumed-failure") => v1::Completion::PresumedFailure,
        Some("unknown") => v1::Completion::Unknown,
        Some("suspended") => v1::Completion::Suspended,
        Some(_) => return Err(StepError::UnknownStatus),
    };
    let fulfilled = |kind: &String| {
        let proof = sha256(&[b"proof of ", kind.as_bytes()]).0.to_vec().into();
        v1::FulfilledObligation { kind: kind.clone(), proof }
    };
    Ok(v1::CompleteRequest {
        decision_id: decision.id.clone().unwrap_or_default(),
        seq: decision.seq.unwrap_or_default(),
        status: status.into(),
        duration_ms: 7,
        content_type: TEXT.to_owned(),
        output: step.output.clone().unwrap_or_default().into(),
        taint: labels(&step.taint),
        fulfilled: step.fulfilled.iter().map(fulfilled).collect(),
        usage: (!step.usage.is_empty()).then(|| usage(&step.usage)),
        ..Default::default()
    })
}

/// Media type of what scenarios write as text.
const TEXT: &str = "text/plain";

/// The approval that a saved decision waits for; the name itself when nothing is saved under it.
fn approval_of(saved: &BTreeMap<String, Answer>, name: &str) -> String {
    saved.get(name).and_then(|answer| answer.approval.clone()).unwrap_or_else(|| name.to_owned())
}

/// What may run after a decision on this call, which the answer does not repeat; `replacement` has the tool and the arguments that are to run in
/// its place.
pub(super) fn called(
    request: &v1::EvaluateRequest,
    who: &StepCredential,
    replacement: Option<Box<EvaluatedCall>>,
) -> Box<EvaluatedCall> {
    let subject = match who {
        // What is recorded is the credential's subject, whatever the call asserts.
        StepCredential::Subject(subject, _) => subject.clone(),
        _ => request.subject.clone(),
    };
    let (tool, content_type, inputs) = match replacement {
        // What a rule computes is JSON, whatever the call came as.
        Some(new) => (new.tool, JSON.to_owned(), new.inputs),
        None => (String::new(), request.content_type.clone(), request.inputs.to_vec()),
    };
    Box::new(EvaluatedCall {
        environment: request.environment.clone(),
        subject,
        on_behalf_of: request.context.as_ref().map(|context| context.on_behalf_of.clone()).unwrap_or_default(),
        tool: if tool.is_empty() { request.tool.clone() } else { tool },
        content_type,
        inputs,
    })
}

const JSON: &str = "application/json";

/// The call of an `evaluate` step.
fn evaluate(
    scenario: &Scenario,
    step: &EvaluateStep,
    saved: &BTreeMap<String, Answer>,
) -> Result<v1::EvaluateRequest, StepError> {
    let inputs = match (&step.inputs, &step.args) {
        (Some(_), Some(_)) => return Err(StepError::ArgsAndInputs),
        (Some(text), None) => text.clone(),
        (None, Some(args)) => args.to_string(),
        (None, None) => "{}".to_owned(),
    };
    Ok(v1::EvaluateRequest {
        environment: step.environment.clone().unwrap_or_else(|| scenario.environment.clone()),
        run_id: step.run.clone().unwrap_or_default(),
        subject: step.subject.clone().unwrap_or_default(),
        tool: step.tool.clone(),
        content_type: step.content_type.clone().unwrap_or_else(|| JSON.to_owned()),
        inputs: inputs.into(),
        context: Some(context(step, saved)?),
        ..Default::default()
    })
}

fn context(step: &EvaluateStep, saved: &BTreeMap<String, Answer>) -> Result<v1::CallContext, StepError> {
    let parent_decision = match &step.parent {
        Some(name) => decided(saved, name)?.id.clone().unwrap_or_default(),
        None => String::new(),
    };
    let hash_of = |text: &Option<String>| {
        text.as_ref().map(|text| sha256(&[text.as_bytes()]).0.to_vec()).unwrap_or_default().into()
    };
    let tool_schema_hash = match &step.tool_pin {
        Some(pin) => hex::decode(pin).ok().filter(|_| step.tool_schema_of.is_none()).ok_or(StepError::ToolPin)?.into(),
        None => hash_of(&step.tool_schema_of),
    };
    Ok(v1::CallContext {
        parent_decision,
        on_behalf_of: step.on_behalf_of.clone(),
        taint: labels(&step.taint),
        end_user: step
            .source_labels
            .iter()
            .find_map(|label| label.strip_prefix(END_USER))
            .unwrap_or_default()
            .to_owned(),
        source_labels: step.source_labels.iter().filter(|label| !label.starts_with(END_USER)).cloned().collect(),
        orm_risk_score_milli: step.risk_milli,
        budgets: Some(v1::CallerBudgets {
            tokens_remaining: step.budgets.get("tokens").copied(),
            tool_calls_remaining: step.budgets.get("calls").copied(),
            cost_micro_usd_remaining: step.budgets.get("cost_micro_usd").copied(),
        }),
        usage: Some(usage(&step.usage)),
        claimed: Some(v1::ClaimedTool {
            category: step.category.clone().unwrap_or_default(),
            risk_tier: step.risk_tier.clone().unwrap_or_default(),
            policy_bundle_hash: hash_of(&step.policy_bundle_of),
            tool_schema_hash,
            ..Default::default()
        }),
        tool_idempotency_key: step.idempotency_key.clone().unwrap_or_default(),
        approval_id: step.approval.as_ref().map(|name| approval_of(saved, name)).unwrap_or_default(),
        fulfils: step.fulfils.clone().map(|types| v1::Obligations { types }),
        path_roots: step.path_roots.clone(),
        ..Default::default()
    })
}

fn usage(usage: &BTreeMap<String, u64>) -> v1::Usage {
    let of = |name: &str| usage.get(name).copied().unwrap_or(0);
    v1::Usage { tokens: of("tokens"), cost_micro_usd: of("cost_micro_usd") }
}

/// Taint labels with full confidence.
fn labels(specs: &[TaintSpec]) -> Vec<v1::TaintLabel> {
    let label = |spec: &TaintSpec| {
        let (source, origin) = spec.parts();
        v1::TaintLabel { source: source.to_owned(), origin: origin.to_owned(), ..Default::default() }
    };
    specs.iter().map(label).collect()
}

#[cfg(test)]
mod tests;

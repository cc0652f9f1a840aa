//! A person's answer: whether it counts, what it comes to, and the call that is decided anew once enough people have agreed.

use std::sync::Arc;

use assent_ledger::ids::{TenantId, Time};
use assent_ledger::subject::reviewer_role;

use super::anew::{WaitedCall, active, decide_anew, name_call};
use super::consent::{Consent, counting_votes, grant_deadline, is_enough, still_counts};
use super::eligibility::{Ballot, Voter, is_automated, people};
use super::policy_change::{Requirement, is_older, kept_modification, requirement};
use super::signatures::{self, VoteProof};
use super::{approval, conditions, stricter};
use crate::bundle::Work;
use crate::bundle::{ApprovalNeed, CompiledBundle};
use crate::command::{ApprovalAction, ApprovalCommand, Caller, Role, VerifiedIdentity};
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::decide::control::{is_erased, killed};
use crate::decide::grants::{quarantined, reason};
use crate::decide::people::is_disabled_person;
use crate::event::{
    Binding, Event, EventBody, HitlDecision, MODIFIED_ROLE, PayloadIntent, QUESTION_ROLE, REFUSAL_ROLE, VoidReason,
};
use crate::limits::CONDITIONS_MAX;
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::{ApprovalDetailsRecord, ApprovalRecord, ApprovalStatus, PendingCall, RunMode, Vote};
use crate::state::{Record, StateKey, StateRead};
use crate::value::{Object, parse_object};
use crate::verdict::Verdict;

/// An answer to an approval that exists.
struct AnsweredApproval<'a> {
    tenant: &'a TenantId,
    command: &'a ApprovalCommand,
    known: ApprovalRecord,
    approver: String,
    proof: Option<VoteProof<'a>>,
}

impl AnsweredApproval<'_> {
    fn ballot<'a, S: StateRead>(&'a self, ctx: &Context<'a, S>) -> Ballot<'a, S> {
        Ballot::of(ctx.state, self.tenant, &self.command.approval, &self.known)
    }

    /// How many people have agreed. Before kernel version 13, and once the approval has ended, void votes are included.
    fn votes<S: StateRead>(&self, ctx: &Context<'_, S>) -> usize {
        if Version::in_force(ctx.state).knows_people() && self.known.status == ApprovalStatus::Pending {
            return people(&counting_votes(ctx.state, self.tenant, &self.command.approval, &self.known.votes));
        }
        self.known.votes.iter().filter(|vote| !is_automated(&vote.roles)).count()
    }

    /// The bundle that decides where the call is made.
    fn bundle<S: StateRead>(&self, ctx: &Context<'_, S>) -> Option<Arc<CompiledBundle>> {
        active(ctx, self.tenant, &self.known.environment)
    }
}

/// What an answer comes to.
struct Heard {
    code: ReasonCode,
    counted: bool,
    status: ApprovalStatus,
    roles: Vec<String>,
    votes: usize,
}

/// Decides a person's answer.
pub(in crate::decide) fn resolve<S: StateRead>(
    ctx: &Context<'_, S>,
    command: &ApprovalCommand,
    proof: Option<VoteProof<'_>>,
) -> Result<Vec<Event>, Refusal> {
    let caller = &ctx.command.caller;
    let tenant = &caller.tenant;
    ctx.enabled_tenant(tenant)?;
    let known = approval(ctx, tenant, &command.approval).ok_or(Refusal::ApprovalUnknown)?;
    let approver = caller.subject.clone().unwrap_or_else(|| format!("credential:{}", caller.credential));
    let answer = AnsweredApproval { tenant, command, known, approver, proof };
    let roles = match may_answer(ctx, &answer) {
        Ok(roles) => roles,
        Err(code) => {
            // Somebody may have come too late: then the approval ends here, and not only with the next tick.
            let late = code == ReasonCode::ApprovalExpired && answer.known.status == ApprovalStatus::Pending;
            let status = if late { ApprovalStatus::Expired } else { answer.known.status };
            let votes = answer.votes(ctx);
            return Ok(vec![heard(ctx, &answer, Heard { code, counted: false, status, roles: Vec::new(), votes })]);
        }
    };
    let plain = |code, status| Heard { code, counted: true, status, roles: Vec::new(), votes: answer.votes(ctx) };
    if let Some(why) = void(ctx, &answer).filter(|_| answer.known.status == ApprovalStatus::Pending) {
        let heard_now = Heard { counted: false, ..plain(ReasonCode::ApprovalVoid, ApprovalStatus::Void) };
        return Ok(vec![heard(ctx, &answer, heard_now), voided(ctx, &answer, why)]);
    }
    match &command.action {
        ApprovalAction::Deny | ApprovalAction::DenyWithMessage(_) => {
            counted(ctx, &answer, plain(ReasonCode::ApprovalDenied, ApprovalStatus::Denied))
        }
        ApprovalAction::RequestMoreInfo => {
            counted(ctx, &answer, plain(ReasonCode::ApprovalRequired, ApprovalStatus::Pending))
        }
        ApprovalAction::Approve | ApprovalAction::Modify(_) => agreed(ctx, &answer, roles),
    }
}

/// In which of the roles that are asked for the person may answer, or why the answer does not count.
fn may_answer<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>) -> Result<Vec<String>, ReasonCode> {
    let known = &answer.known;
    match known.status {
        ApprovalStatus::Pending if known.expires <= ctx.now => return Err(ReasonCode::ApprovalExpired),
        ApprovalStatus::Pending => {}
        ApprovalStatus::Used if withdraws(ctx, answer) => {}
        ApprovalStatus::Used => return Err(ReasonCode::ApprovalConsumed),
        ApprovalStatus::Denied => return Err(ReasonCode::ApprovalDenied),
        ApprovalStatus::Expired => return Err(ReasonCode::ApprovalExpired),
        ApprovalStatus::Void => return Err(ReasonCode::ApprovalVoid),
    }
    let voter = Voter::of(&ctx.command.caller).ok_or(ReasonCode::ApproverNotPermitted)?;
    let ballot = answer.ballot(ctx);
    let person = ballot.person(voter.subject);
    // The tenant's kill switch stops every principal, and an incident is when approvers most need to deny.
    let is_halted = killed(ctx.state, answer.tenant, [], None).is_some() && !(is_denial(answer) && has_lifecycle(ctx));
    // Other arguments need a person's judgement.
    let is_rewrite = voter.role == Role::Reviewer && matches!(answer.command.action, ApprovalAction::Modify(_));
    if is_halted || is_rewrite || person.is_stopped(ctx.state, answer.tenant) {
        return Err(ReasonCode::ApproverNotPermitted);
    }
    if ballot.is_involved(&person) {
        return Err(ReasonCode::SeparationOfDuties);
    }
    let held = ballot.roles(voter);
    if held.is_empty() { Err(ReasonCode::ApproverNotPermitted) } else { Ok(held) }
}

const fn is_denial(answer: &AnsweredApproval<'_>) -> bool {
    matches!(answer.command.action, ApprovalAction::Deny | ApprovalAction::DenyWithMessage(_))
}

/// Whether the answer denies a granted approval whose call has not started.
fn withdraws<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>) -> bool {
    is_denial(answer) && grant_deadline(ctx.state, answer.tenant, &answer.command.approval, ctx.now).is_some()
}

/// Whether the call cannot be made any more, whatever people say.
fn void<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>) -> Option<VoidReason> {
    let AnsweredApproval { tenant, known, .. } = answer;
    let subjects = || core::iter::once(&known.subject).chain(&known.chain).map(String::as_str);
    if killed(ctx.state, tenant, subjects(), Some(&known.tool)).is_some() {
        return Some(VoidReason::Stopped);
    }
    let enabled = |subject: &str| {
        let principal = ctx.state.get(&StateKey::Principal((*tenant).clone(), subject.to_owned()));
        matches!(principal.as_deref(), Some(Record::Principal(principal)) if !principal.disabled)
            && !is_disabled_person(ctx.state, tenant, subject)
    };
    if !subjects().all(enabled) {
        return Some(VoidReason::Stopped);
    }
    if subjects().any(|subject| quarantined(ctx, tenant, subject)) {
        return Some(VoidReason::Run);
    }
    if let Some(run_id) = &known.run_id {
        match ctx.state.get(&StateKey::Run((*tenant).clone(), run_id.clone())).as_deref() {
            Some(Record::Run(run)) if run.mode < RunMode::Quarantined => {}
            // The call can be asked for again in another run.
            Some(Record::Run(run)) if run.is_closed() && !run.quarantined && outlives_run(ctx, answer) => {}
            _ => return Some(VoidReason::Run),
        }
    }
    let call = ctx.state.get(&StateKey::PendingCall((*tenant).clone(), answer.command.approval.clone()));
    match call.as_deref() {
        Some(Record::PendingCall(call)) if !call.payloads.iter().any(|known| is_erased(ctx.state, tenant, known)) => {
            has_lapsed_modification(ctx, answer, call).then_some(VoidReason::Stopped)
        }
        _ => Some(VoidReason::Erased),
    }
}

/// Arguments from a stolen key or credential must not collect honest votes. A `modify` discards earlier votes, so it is the first.
fn has_lapsed_modification<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    call: &PendingCall,
) -> bool {
    let has_lapsed = |vote| !still_counts(ctx.state, answer.tenant, &answer.command.approval, vote);
    call.modified.is_some()
        && Rules::of(version_in_force(ctx.state)).modifications_lapse
        && answer.known.votes.first().is_some_and(has_lapsed)
}

/// A person agrees, to the call as it is or to other arguments.
fn agreed<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    roles: Vec<String>,
) -> Result<Vec<Event>, Refusal> {
    let call = ctx.state.get(&StateKey::PendingCall(answer.tenant.clone(), answer.command.approval.clone()));
    let Some(Record::PendingCall(call)) = call.as_deref() else { return Err(Refusal::ApprovalUnknown) };
    let votes = answer.votes(ctx);
    let refuse = |code| Heard { code, counted: false, status: ApprovalStatus::Pending, roles: Vec::new(), votes };
    if is_superseded(ctx, answer, call)
        && let Some(events) = under_another_policy(ctx, answer, call)?
    {
        return Ok(events);
    }
    let args = match arguments(ctx, answer, call) {
        Ok(args) => args,
        Err(code) => return Ok(vec![heard(ctx, answer, refuse(code))]),
    };
    let admitted = |()| stricter::admitted(answer.bundle(ctx).as_deref(), &answer.command.conditions);
    if let Err(code) = conditions::known(&answer.command.conditions, &args).and_then(admitted) {
        return Ok(vec![heard(ctx, answer, refuse(code))]);
    }
    let modify = matches!(answer.command.action, ApprovalAction::Modify(_));
    let before: &[Vote] = if modify { &[] } else { &answer.known.votes };
    let counts = |vote: &&Vote| still_counts(ctx.state, answer.tenant, &answer.command.approval, vote);
    let before: Vec<&Vote> = before.iter().filter(counts).collect();
    let ballot = answer.ballot(ctx);
    let voter = ballot.person(&answer.approver);
    if before.iter().any(|vote| ballot.person(&vote.approver).may_be(&voter)) {
        return Ok(vec![heard(ctx, answer, refuse(ReasonCode::ApproverNotPermitted))]);
    }
    let before = ballot.once_each(before);
    let mut all = if modify { Vec::new() } else { answer.known.conditions.clone() };
    all.extend(answer.command.conditions.iter().cloned());
    all.sort();
    all.dedup();
    if all.len() > CONDITIONS_MAX {
        // What is not kept with the approval would not bind.
        return Ok(vec![heard(ctx, answer, refuse(ReasonCode::ConditionUnknown))]);
    }
    // The last reason not to count: such a vote's signature is not recorded, and a replay must find the same reason without it.
    if answer.proof.is_none() && signatures::are_demanded(ctx.state, answer.tenant, &answer.command.approval) {
        return Ok(vec![heard(ctx, answer, refuse(ReasonCode::SignatureMissing))]);
    }
    let held: Vec<String> = roles.iter().chain(before.iter().flat_map(|vote| &vote.roles)).cloned().collect();
    let bundle = answer.bundle(ctx);
    let votes = people(&before) + usize::from(!is_automated(&roles));
    if !is_enough(ctx, answer.tenant, &answer.known, bundle.as_deref(), (votes, &held)) {
        let (code, status) = (ReasonCode::ApprovalRequired, ApprovalStatus::Pending);
        return counted(ctx, answer, Heard { code, counted: true, status, roles, votes });
    }
    let Some(terms) = conditions::terms(&all, &args) else {
        // Agreed to on a condition that this call does not meet: that is a no to this call.
        let (code, status) = (ReasonCode::ApprovalDenied, ApprovalStatus::Denied);
        return counted(ctx, answer, Heard { code, counted: true, status, roles, votes });
    };
    let (code, status) = (ReasonCode::Approved, ApprovalStatus::Used);
    let mut events = counted(ctx, answer, Heard { code, counted: true, status, roles, votes })?;
    let modified = match &answer.command.action {
        ApprovalAction::Modify(inputs) => Some(inputs),
        _ => call.modified.as_ref(),
    };
    let votes = u32::try_from(votes).unwrap_or(u32::MAX);
    let consent = Consent { terms, conditions: all, votes, roles: held, is_charged: false };
    if has_lifecycle(ctx) {
        return grant(ctx, answer, (call, modified), &consent, events);
    }
    decide_waiting(ctx, answer, call, modified, Some(&consent), &mut events)?;
    Ok(events)
}

/// Completes the events of the vote that grants an approval. The call is decided when it starts. Modified arguments are new to the policy, so
/// they are tried now: if they are denied or need more approvers, that decision is recorded instead of the grant.
fn grant<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    (call, modified): (&PendingCall, Option<&Vec<u8>>),
    consent: &Consent,
    mut events: Vec<Event>,
) -> Result<Vec<Event>, Refusal> {
    const TRANSIENT: [ReasonCode; 3] = [ReasonCode::RunClosed, ReasonCode::RateExceeded, ReasonCode::BudgetExceeded];
    if modified.is_some() {
        let mut tried = events.clone();
        tried.push(voided(ctx, answer, VoidReason::Policy));
        decide_waiting(ctx, answer, call, modified, Some(consent), &mut tried)?;
        if matches!(tried.last().map(|event| &event.body), Some(EventBody::Decision(body))
            if body.effective <= Verdict::Escalate && !body.codes.iter().any(|code| TRANSIENT.contains(code)))
        {
            return Ok(tried);
        }
    }
    let after = |micros: u64| Time(ctx.now.0.saturating_add(micros));
    // A vote at the last moment still leaves the agent time to start.
    let longest = answer.known.expires.max(after(stricter::token_micros(answer.bundle(ctx).as_deref())));
    let asked = consent.terms.expires_in_seconds.map(|seconds| after(seconds.saturating_mul(1_000_000)));
    if let Some(EventBody::HitlDecision(vote)) = events.first_mut().map(|event| &mut event.body) {
        vote.expires = Some(asked.map_or(longest, |asked| asked.min(longest)));
    }
    Ok(events)
}

/// Whether the policy in force does not accept the votes on this approval. Before kernel version 13 no other policy does.
fn is_superseded<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>, call: &PendingCall) -> bool {
    let is_other = || {
        let (caller, identity) = caller_of(ctx, answer, call);
        let asked = CallRequest {
            caller: &caller,
            identity: identity.as_ref(),
            ..CallRequest::of(ctx.command, &call.evaluate)
        };
        requirement(ctx, &asked, (&answer.command.approval, call), answer.proof.is_some()) == Requirement::Other
    };
    if has_lifecycle(ctx) { is_other() } else { is_older(ctx.state, answer.tenant, &answer.known) }
}

/// The arguments that are agreed to: they fit the tool, and differ only where an approver may change them.
fn arguments<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    call: &PendingCall,
) -> Result<Object, ReasonCode> {
    let inputs = match &answer.command.action {
        ApprovalAction::Modify(inputs) => inputs,
        _ => call.modified.as_ref().unwrap_or(&call.evaluate.inputs),
    };
    let args = parse_object(inputs).map_err(|_| ReasonCode::InputsNotJson)?;
    if !matches!(answer.command.action, ApprovalAction::Modify(_)) {
        return Ok(args);
    }
    let bundle = answer.bundle(ctx).ok_or(ReasonCode::NoActiveBundle)?;
    let tool = bundle.tool(&call.evaluate.tool).ok_or(ReasonCode::UnknownTool)?;
    let without = tool.without_nulls(&args).filter(|_| Rules::of(version_in_force(ctx.state)).null_is_absent);
    let work = Work::default().under(Version::in_force(ctx.state));
    tool.check_arguments_within(without.as_ref().unwrap_or(&args), &work).map_err(|_| ReasonCode::ArgumentsInvalid)?;
    let fields = &answer.known.fields;
    if !fields.is_empty() {
        let before = parse_object(&call.evaluate.inputs).map_err(|_| ReasonCode::InputsNotJson)?;
        let is_open = |name: &str| name != ApprovalNeed::NO_FIELDS && fields.iter().any(|field| field == name);
        let kept = |name: &str| before.get(name) == args.get(name) || is_open(name);
        let all = before.iter().chain(args.iter()).all(|(name, _)| kept(name));
        if !all {
            let named = Rules::of(version_in_force(ctx.state)).locked_arguments_are_named;
            return Err(if named { ReasonCode::ArgumentLocked } else { ReasonCode::ApproverNotPermitted });
        }
    }
    Ok(args)
}

/// What people were asked under another policy says nothing under this one: the call is decided anew without their answers, and may
/// well wait for people again. `None` if the call is allowed as an approver has modified it: the approval then stays, because only through it
/// does the agent's repetition find the modification.
fn under_another_policy<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    call: &PendingCall,
) -> Result<Option<Vec<Event>>, Refusal> {
    let (code, status, votes) = (ReasonCode::ApprovalVoid, ApprovalStatus::Void, answer.votes(ctx));
    let first = heard(ctx, answer, Heard { code, counted: false, status, roles: Vec::new(), votes });
    let mut events = vec![first, voided(ctx, answer, VoidReason::Policy)];
    let modified = kept_modification(ctx.state, answer.tenant, (&answer.command.approval, &answer.known), call);
    decide_waiting(ctx, answer, call, modified, None, &mut events)?;
    let is_allowed = matches!(events.last().map(|event| &event.body), Some(EventBody::Decision(body)) if body.effective >= Verdict::Compute);
    Ok((modified.is_none() || !is_allowed).then_some(events))
}

/// Decides the call that waited, as if its caller asked now; with `consent`, the approval is given.
fn decide_waiting<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    pending: &PendingCall,
    modified: Option<&Vec<u8>>,
    consent: Option<&Consent>,
    events: &mut Vec<Event>,
) -> Result<(), Refusal> {
    let mut evaluate = pending.evaluate.clone();
    evaluate.context.approval_id = None;
    let (caller, identity) = caller_of(ctx, answer, pending);
    let (first, identity) = (&answer.known.decision, identity.as_ref());
    let (approval, request_id) = (&answer.command.approval, pending.request_id);
    let waited =
        WaitedCall { approval, first, caller: &caller, identity, request_id, evaluate: &evaluate, pending, modified };
    decide_anew(ctx, &waited, consent, events)?;
    name_call(events, first);
    Ok(())
}

/// The caller of a waiting call, and its verified identity.
fn caller_of<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    pending: &PendingCall,
) -> (Caller, Option<VerifiedIdentity>) {
    let caller = Caller {
        tenant: answer.tenant.clone(),
        subject: pending.evaluate.subject.clone().filter(|_| pending.attested),
        attested: pending.attested,
        role: Role::Agent,
        credential: "approval".to_owned(),
    };
    match ctx.state.named(StateKey::PendingIdentity, answer.tenant, &[&answer.command.approval]).as_deref() {
        Some(Record::PendingIdentity(known)) => (caller, Some(known.identity.clone())),
        _ => (caller, None),
    }
}

/// Whether a call in another run can use the approval.
fn outlives_run<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>) -> bool {
    Rules::of(version_in_force(ctx.state)).approvals_stand
        && ApprovalDetailsRecord::of(ctx.state, answer.tenant, &answer.command.approval).binding != Some(Binding::Run)
}

fn has_lifecycle<S: StateRead>(ctx: &Context<'_, S>) -> bool {
    Version::in_force(ctx.state).has_call_lifecycle()
}

/// The entries of a vote that counts: the vote, and its signature if it has one. An invalid signature refuses the vote.
fn counted<S: StateRead>(
    ctx: &Context<'_, S>,
    answer: &AnsweredApproval<'_>,
    vote: Heard,
) -> Result<Vec<Event>, Refusal> {
    let signed = answer.proof.map(|proof| signatures::verified(ctx, &answer.known, answer.command, proof));
    core::iter::once(Ok(heard(ctx, answer, vote))).chain(signed).collect()
}

fn heard<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>, heard: Heard) -> Event {
    let AnsweredApproval { tenant, command, known, approver, .. } = answer;
    let verdict = match (heard.counted, heard.status) {
        (true, ApprovalStatus::Used) => Verdict::Allow,
        (true, ApprovalStatus::Pending) => Verdict::Escalate,
        _ => Verdict::Deny,
    };
    let is_payload = Rules::of(version_in_force(ctx.state)).conditions_are_payloads;
    let body = HitlDecision {
        action: command.action.name(),
        approval: command.approval.clone(),
        approver: approver.clone(),
        codes: vec![heard.code],
        conditions: if is_payload { Vec::new() } else { command.conditions.clone() },
        counted: heard.counted,
        credential: ctx.command.caller.credential.clone(),
        decision: known.decision.clone(),
        expires: None,
        required: known.required,
        // No vote of a reviewer must look like a person's, whether or not it counts.
        roles: if ctx.command.caller.role == Role::Reviewer { vec![reviewer_role(approver)] } else { heard.roles },
        status: heard.status,
        subject: known.subject.clone(),
        tool: known.tool.clone(),
        verdict,
        votes: u32::try_from(heard.votes).unwrap_or(u32::MAX),
    };
    let mut event = Event { run_id: known.run_id.clone(), ..ctx.event(tenant, body) };
    if let ApprovalAction::Modify(inputs) = &command.action {
        let content_type = "application/json".to_owned();
        event.payloads.push(PayloadIntent { role: MODIFIED_ROLE, content_type, bytes: inputs.clone() });
    }
    if let ApprovalAction::DenyWithMessage(message) = &command.action {
        event.payloads.push(PayloadIntent::text(REFUSAL_ROLE, message.clone()));
    }
    if is_payload {
        event.payloads.extend(crate::event::conditions::payload(&command.conditions));
    }
    let is_question = command.action == ApprovalAction::RequestMoreInfo && heard.counted && has_lifecycle(ctx);
    let named = |text: PayloadIntent| if is_question { PayloadIntent { role: QUESTION_ROLE, ..text } } else { text };
    event.payloads.extend(reason(&command.justification).map(named));
    event
}

fn voided<S: StateRead>(ctx: &Context<'_, S>, answer: &AnsweredApproval<'_>, reason: VoidReason) -> Event {
    super::voided(ctx, &answer.command.approval, &answer.known, reason)
}

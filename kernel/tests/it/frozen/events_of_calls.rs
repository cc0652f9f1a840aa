//! Examples of what is recorded of calls: decisions, executions, and what people say to them.

use assent_kernel::command::{Agent, Completion, Fulfilled};
use assent_kernel::event::{
    ApprovalExpired, ApprovalRequested, ApprovalVoid, Effects, EventBody, ExpiredToken, HitlDecision, PolicyDecision,
    ShadowVote, ShownRules, StandingRefusal, TokenExpired, ToolRequest, ToolResponse, VoidReason,
};
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::keys::{ApprovalStatus, RunMode};
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::{Seq, Time};

use super::parts::*;

pub fn all() -> Vec<EventBody> {
    [decisions(), executions(), approvals()].concat()
}

fn effects() -> Effects {
    Effects {
        adjusted: some("adjusted"),
        approval: some("approval"),
        approved_by: some("approved-by"),
        baseline: Some(hash(21)),
        audience: some("audience"),
        chain: texts(["nearest", "origin"]),
        constraints: pairs([("max_amount", "22"), ("currency", "usd")]),
        cooperative: true,
        counts: vec!["calls", "denied"],
        depth: 23,
        effect_key: some("effect"),
        latches: latches(),
        lease: some("lease"),
        mode: RunMode::Restricted,
        obligations: obligations(),
        output_labels: labels(0),
        parent: some("parent"),
        rates: texts(["rate-a", "rate-b"]),
        rego_units: 24,
        replacement: Some(hash(25)),
        replacement_schema: Some(hash(26)),
        replacement_tool: some("replacement-tool"),
        replaces: some("replaces"),
        reserved: reservations(),
        runtime: Some(hash(27)),
        shadow: vec![
            ShadowVote { rule: "shadow-a".into(), verdict: Verdict::Escalate },
            ShadowVote { rule: "shadow-b".into(), verdict: Verdict::Compute },
        ],
        span_id: some("span"),
        taint: labels(1),
        token_expires: Some(Time(28)),
        ..Effects::default()
    }
}

fn decisions() -> Vec<EventBody> {
    let full = PolicyDecision {
        agent: Agent { instance_id: some("instance"), name: some("agent"), version: some("version") },
        asked_run_id: some("asked-run"),
        asked_subject: some("asked-subject"),
        attested: true,
        bundle: Some(hash(11)),
        codes: vec![ReasonCode::ContractViolated, ReasonCode::RuleDenied],
        effective: Verdict::Allow,
        effects: effects(),
        environment: "environment".into(),
        observe: false,
        pass_ratio_milli: Some(12),
        request_commitment: hash(13),
        request_id: request_id(),
        rules: Some(ShownRules { shown: texts(["rule-a", "rule-b"]), total: 14 }),
        subject: some("subject"),
        tool: "tool".into(),
        tool_schema: Some(hash(15)),
        verdict: Verdict::Deny,
    };
    let least = PolicyDecision {
        agent: Agent::default(),
        asked_run_id: None,
        asked_subject: None,
        attested: false,
        bundle: None,
        effects: Effects::default(),
        observe: true,
        pass_ratio_milli: None,
        rules: None,
        subject: None,
        tool_schema: None,
        ..full.clone()
    };
    let refusal = Some(StandingRefusal { approval: "refused".into(), entry: Seq(29), expires: Time(30) });
    let effects = Effects { acts: true, in_burst: true, refusal, ..Effects::default() };
    let of_version_12 = PolicyDecision { effects, ..least.clone() };
    let effects = Effects { identity: Some(super::identity::identity()), ..Effects::default() };
    let verified = PolicyDecision { effects, ..least.clone() };
    vec![full.into(), least.into(), of_version_12.into(), verified.into()]
}

fn executions() -> Vec<EventBody> {
    let request = ToolRequest {
        call: None,
        audience: some("audience"),
        codes: vec![ReasonCode::TokenVoid, ReasonCode::Redeemed],
        decision: Seq(12),
        decision_id: "decision".into(),
        redeemer: "redeemer".into(),
        tool: some("tool"),
        verdict: Verdict::Deny,
    };
    let fulfilled = |kind: &str, n| Fulfilled { kind: kind.into(), proof: hash(n) };
    let response = ToolResponse {
        call: None,
        codes: vec![ReasonCode::ObligationUnsupported, ReasonCode::Redeemed],
        decision: Seq(12),
        decision_id: "decision".into(),
        duration_ms: 13,
        fulfilled: vec![fulfilled("redact", 14), fulfilled("notify", 15)],
        missing: texts(["sign_action", "audit_log"]),
        redeemer: "redeemer".into(),
        status: Completion::Unknown,
        taint: labels(0),
        tool: some("tool"),
        usage: Some(usage()),
        verdict: Verdict::Allow,
    };
    let least = ToolResponse {
        call: None,
        fulfilled: Vec::new(),
        missing: Vec::new(),
        taint: Vec::new(),
        tool: None,
        usage: None,
        ..response.clone()
    };
    let token = |decision, id: &str| ExpiredToken { call: None, decision: Seq(decision), decision_id: id.into() };
    vec![
        request.clone().into(),
        ToolRequest { audience: None, tool: None, ..request }.into(),
        response.into(),
        least.into(),
        TokenExpired { tokens: vec![token(12, "decision-a"), token(13, "decision-b")] }.into(),
    ]
}

fn approvals() -> Vec<EventBody> {
    let requested = ApprovalRequested {
        binding: None,
        approval: "approval".into(),
        chain: texts(["nearest", "origin"]),
        decision: some("decision"),
        environment: "environment".into(),
        expires: Time(12),
        fields: texts(["amount", "account"]),
        policy: hash(13),
        request_commitment: hash(14),
        required: 15,
        roles: texts(["treasury", "security"]),
        subject: "subject".into(),
        tool: "tool".into(),
    };
    let least = ApprovalRequested {
        binding: None,
        chain: Vec::new(),
        decision: None,
        fields: Vec::new(),
        roles: Vec::new(),
        ..requested.clone()
    };
    let answer = HitlDecision {
        expires: None,
        action: "approve",
        approval: "approval".into(),
        approver: "approver".into(),
        codes: vec![ReasonCode::SeparationOfDuties, ReasonCode::Approved],
        conditions: texts(["max_amount:5", "currency:usd"]),
        counted: true,
        credential: "credential".into(),
        decision: "decision".into(),
        required: 12,
        roles: texts(["treasury", "security"]),
        status: ApprovalStatus::Used,
        subject: "subject".into(),
        tool: "tool".into(),
        verdict: Verdict::Allow,
        votes: 13,
    };
    let (approval, decision, subject) = (|| "approval".to_owned(), || "decision".to_owned(), || "subject".to_owned());
    let void = |reason| ApprovalVoid { approval: approval(), decision: decision(), reason, subject: subject() };
    let mut bodies: Vec<EventBody> = vec![
        requested.into(),
        least.into(),
        answer.clone().into(),
        HitlDecision { conditions: Vec::new(), counted: false, roles: Vec::new(), ..answer }.into(),
        ApprovalExpired { approval: approval(), decision: decision(), subject: subject() }.into(),
    ];
    bodies.extend(VoidReason::ALL.map(|reason| void(reason).into()));
    bodies
}

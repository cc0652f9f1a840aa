//! Examples of the state's records about calls: what was answered, what may run, what is leased, and what waits for people.

use assent_kernel::event::Obligation;
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::keys::{
    ApprovalRecord, ApprovalStatus, ApprovedDecisionRecord, ConditionPayloadsRecord, DecidedRecord,
    DecisionConditionsRecord, DecisionStatusRecord, DecisionTerms, EffectKeyRecord, LeaseConstraints, LeaseIndexRecord,
    LeaseRecord, OutstandingRecord, PendingCall, PendingPayloadRecord, RedeemedRecord, RefusedCallRecord,
    ReplacedDecision, RequestRecord, RuledRecord, RunMode, StandingApprovalRecord, Vote,
};
use assent_kernel::state::{Record, StateKey};
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::{Seq, Time};

use super::commands::{full_call, least_call};
use super::parts::*;

pub fn all() -> Vec<(StateKey, Record)> {
    [requests(), outstanding(), leases(), approvals(), standing()].concat()
}

fn decided() -> DecidedRecord {
    let terms = DecisionTerms {
        effective: Verdict::Allow,
        observe: true,
        token_expires: Some(Time(31)),
        audience: some("audience"),
        constraints: pairs([("max_amount", "32"), ("currency", "usd")]),
        obligations: obligations(),
        approval: some("next-approval"),
        replacement: Some(hash(33)),
        replacement_tool: some("replacement-tool"),
        tool_schema: Some(hash(34)),
    };
    DecidedRecord {
        decision_id: "decision".into(),
        run_id: some("run"),
        verdict: Verdict::Compute,
        codes: vec![ReasonCode::ArgumentsReplaced, ReasonCode::ToolReplaced],
        request_salt: [35; 32],
        terms: Box::new(terms),
    }
}

fn requests() -> Vec<(StateKey, Record)> {
    let ruled = RuledRecord {
        seq: Seq(21),
        event_id: "event".into(),
        verdict: Verdict::Deny,
        codes: vec![ReasonCode::TokenVoid, ReasonCode::Redeemed],
        details: pairs([("lease", "lease-a"), ("expires", "22")]),
    };
    let nothing = DecidedRecord {
        run_id: None,
        verdict: Verdict::Escalate,
        terms: Box::new(DecisionTerms::nothing(Verdict::Deny)),
        ..decided()
    };
    let record = |decided, ruled| {
        let key = StateKey::Request(11, tenant(), request_id(), "subject:s".into());
        let record = RequestRecord { content: hash(12), first_seq: Seq(13), count: 14, order: 15, decided, ruled };
        (key, Record::Request(record))
    };
    vec![record(Some(decided()), None), record(Some(nothing), None), record(None, Some(ruled)), record(None, None)]
}

fn outstanding() -> Vec<(StateKey, Record)> {
    let full = OutstandingRecord {
        progress: assent_kernel::state::keys::CallProgress::default(),
        tenant: tenant(),
        decision_id: "decision".into(),
        run_id: "run".into(),
        subject: "subject".into(),
        chain: texts(["nearest", "origin"]),
        environment: "environment".into(),
        tool: "tool".into(),
        commitment: hash(12),
        expires: Time(13),
        audience: some("audience"),
        reserved: reservations(),
        leases: texts(["lease-a", "lease-b"]),
        effect: Some(hash(14)),
        obligations: obligations(),
        output_labels: labels(0),
        mode: RunMode::Restricted,
        depth: 15,
        children: 16,
        redeemed: Some(RedeemedRecord { redeemer: "redeemer".into(), seq: Seq(17), time: Time(18) }),
        call: [0; 16],
    };
    let least = OutstandingRecord {
        chain: Vec::new(),
        audience: None,
        reserved: Vec::new(),
        leases: Vec::new(),
        effect: None,
        obligations: Vec::<Obligation>::new(),
        output_labels: Vec::new(),
        redeemed: None,
        ..full.clone()
    };
    let with_call = OutstandingRecord { call: [19; 16], ..least.clone() };
    vec![
        (StateKey::Outstanding(12), Record::Outstanding(full)),
        (StateKey::Outstanding(12), Record::Outstanding(least)),
        (StateKey::Outstanding(12), Record::Outstanding(with_call)),
        (
            StateKey::EffectKey(tenant(), hash(12)),
            Record::EffectKey(EffectKeyRecord { seq: Seq(13), expires: Time(14) }),
        ),
    ]
}

fn leases() -> Vec<(StateKey, Record)> {
    let full = LeaseRecord {
        holder: "holder".into(),
        run_id: some("run"),
        environment: "environment".into(),
        class: "class".into(),
        actions: texts(["get", "put"]),
        constraints: LeaseConstraints::Json(b"{}".to_vec()),
        calls_left: 12,
        expires: Time(13),
        granted: Seq(14),
        revoked: false,
        parent: some("parent"),
        chain: texts(["nearest", "origin"]),
    };
    let least = LeaseRecord {
        run_id: None,
        constraints: LeaseConstraints::None,
        revoked: true,
        parent: None,
        chain: Vec::new(),
        ..full.clone()
    };
    let erased = LeaseRecord { constraints: LeaseConstraints::Unknown, ..least.clone() };
    let index =
        LeaseIndexRecord { leases: texts(["lease-a", "lease-b"]), approvals: texts(["approval-a", "approval-b"]) };
    let text = |chain: &[String]| LeaseIndexRecord::text("holder", chain);
    let mut rows = vec![
        (StateKey::LeaseIndex(tenant(), text(&[])), Record::LeaseIndex(index.clone())),
        (StateKey::LeaseIndex(tenant(), text(&texts(["nearest", "origin"]))), Record::LeaseIndex(index)),
    ];
    rows.extend([full, least, erased].map(|lease| (StateKey::Lease(tenant(), "lease".into()), Record::Lease(lease))));
    rows
}

fn approvals() -> Vec<(StateKey, Record)> {
    let vote = |approver: &str, roles, credential: &str, seq| Vote {
        approver: approver.into(),
        roles,
        credential: credential.into(),
        seq: Seq(seq),
    };
    let full = ApprovalRecord {
        status: ApprovalStatus::Pending,
        decision: "decision".into(),
        subject: "subject".into(),
        chain: texts(["nearest", "origin"]),
        run_id: some("run"),
        environment: "environment".into(),
        tool: "tool".into(),
        policy: hash(12),
        roles: texts(["treasury", "security"]),
        required: 13,
        fields: texts(["amount", "account"]),
        expires: Time(14),
        votes: vec![
            vote("approver-a", texts(["role-a", "role-b"]), "credential-a", 15),
            vote("approver-b", Vec::new(), "credential-b", 16),
        ],
        conditions: texts(["max_amount:5", "currency:usd"]),
    };
    let least = ApprovalRecord {
        status: ApprovalStatus::Void,
        chain: Vec::new(),
        run_id: None,
        roles: Vec::new(),
        fields: Vec::new(),
        votes: Vec::new(),
        conditions: Vec::new(),
        ..full.clone()
    };
    let call = PendingCall {
        evaluate: full_call(),
        attested: false,
        request_id: request_id(),
        modified: Some(b"modified".to_vec()),
        latches: latches(),
        rates: texts(["rate-a", "rate-b"]),
        payloads: vec![hash(12), hash(13)],
    };
    let plain = PendingCall {
        evaluate: least_call(),
        attested: true,
        modified: None,
        latches: Vec::new(),
        rates: Vec::new(),
        payloads: Vec::new(),
        ..call.clone()
    };
    let replaced = Some(ReplacedDecision { seq: Seq(12), decided: decided() });
    let status = |replaced| {
        let record = DecisionStatusRecord { approval: "approval".into(), replaced };
        (StateKey::DecisionStatus(tenant(), "decision".into()), Record::DecisionStatus(record))
    };
    let mut rows = vec![status(replaced), status(None)];
    rows.extend(conditions());
    rows.extend(
        [full, least].map(|record| (StateKey::Approval(tenant(), "approval".into()), Record::Approval(record))),
    );
    rows.extend(
        [call, plain].map(|call| (StateKey::PendingCall(tenant(), "approval".into()), Record::PendingCall(call))),
    );
    rows
}

fn conditions() -> [(StateKey, Record); 2] {
    let payloads = ConditionPayloadsRecord { payloads: vec![hash(12), hash(13)] };
    let decided = DecisionConditionsRecord { payload: hash(14), conditions: texts(["max_amount:5", "currency:usd"]) };
    [
        (StateKey::ConditionPayloads(tenant(), "approval".into()), Record::ConditionPayloads(payloads)),
        (StateKey::DecisionConditions(tenant(), 15), Record::DecisionConditions(decided)),
    ]
}

fn standing() -> Vec<(StateKey, Record)> {
    let stands = |decision| {
        let record = StandingApprovalRecord { approval: "approval".into(), expires: Time(14), decision };
        (StateKey::StandingApproval(tenant(), hash(15)), Record::StandingApproval(record))
    };
    let approved = Record::ApprovedDecision(ApprovedDecisionRecord { call: hash(17), tenant: None });
    let indexed = Record::PendingPayload(PendingPayloadRecord { approval: "approval".into() });
    let indexed = (StateKey::PendingPayload(tenant(), hash(19)), indexed);
    let refused =
        RefusedCallRecord { approval: "approval".into(), policy: hash(20), entry: Seq(21), expires: Time(22) };
    let refused = (StateKey::RefusedCall(tenant(), hash(23)), Record::RefusedCall(refused));
    vec![stands(Some(Seq(16))), stands(None), (StateKey::ApprovedDecision(18), approved), indexed, refused]
}

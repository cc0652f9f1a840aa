//! The bytes of every kind of command: an example that says all it can, and one that says the least where something may be absent.

use assent_kernel::bundle::Sensitivity;
use assent_kernel::command::{
    Agent, AgentKeyRotation, AgentMessage, ApprovalAction, ApprovalCommand, CallContext, Caller, CallerBudgets,
    ClaimedTool, Command, CommandBody, Complete, Completion, ControlCommand, Ended, Evaluate, ExecutionCommand,
    Fulfilled, Genesis, GrantCommand, GrantTerms, KillTarget, MemoryAct, MemoryCommand, MemoryQuarantine, MemoryRead,
    MemoryRelease, MemoryTarget, MemoryWrite, MessageCommand, NewAgentKey, NewCredential, NewTenant, OfferedSource,
    PayloadReadCount, Redeem, ReportSignal, RequestId, RetrievedItem, Role, RunCommand, RunRequest, SignalScope,
    Signals, TenantSettings, WriteOnce,
};
use assent_kernel::event::StepKind;
use assent_kernel::stamp::Stamp;
use assent_kernel::state::keys::RunMode;
use assent_ledger::ids::{NodeId, Seq, TenantId, Time, TreeSize};
use assent_ledger::json::Value;
use assent_ledger::seal::SealReason;

use super::parts::*;
use super::{Family, unhex};
use crate::support::random::kinds;

#[test]
fn every_command_has_its_bytes() {
    let family = Family {
        file: "commands.jsonl",
        kinds: kinds::all().collect(),
        kind: |command: &Command| kinds::kind(&command.body),
        write: |command| Value::hex(&command.encode()),
        read: |_, stored| Command::decode(&unhex(stored)).unwrap(),
    };
    let bodies = [ledger(), tenants(), control(), runs(), calls(), grants(), messages(), memory()].concat();
    let bodies =
        [bodies, super::identity::commands(), super::signing::commands(), super::retention::commands()].concat();
    let loss = ControlCommand::RecordLoss { tenant: tenant(), lineage: 18, since: Time(19) };
    let loss = CommandBody::Control(Box::new(loss));
    let bodies = [
        bodies,
        super::lifecycle::commands(),
        super::quotas::commands(),
        super::people::commands(),
        vec![loss],
        super::audit::commands(),
    ]
    .concat();
    let mut commands: Vec<Command> = bodies.into_iter().map(command).collect();
    let mut unnamed = command(CommandBody::Tick);
    unnamed.caller = Caller { subject: None, attested: false, role: Role::Node, ..unnamed.caller };
    commands.push(unnamed);
    family.check(&commands);
}

fn command(body: CommandBody) -> Command {
    let caller = Caller {
        tenant: TenantId::new("home").unwrap(),
        subject: some("caller"),
        attested: true,
        role: Role::Agent,
        credential: "credential".into(),
    };
    Command {
        request_id: request_id(),
        stamp: Stamp { time: Time(1_900_000_000_000_001), seed: [11; 32] },
        caller,
        body,
    }
}

fn ledger() -> Vec<CommandBody> {
    let genesis = Genesis {
        created: created(),
        endorsements: endorsed().to_vec(),
        operator: "operator".into(),
        operator_token_hash: hash(12),
    };
    let seal = |reason, start| CommandBody::Seal { reason, expected_start: TreeSize(start) };
    let mut bodies = vec![
        CommandBody::Genesis(Box::new(genesis)),
        CommandBody::RetireKey(Box::new(retired())),
        seal(SealReason::Count, 13),
        seal(SealReason::Time, 14),
        seal(SealReason::Idle, 15),
        seal(SealReason::Manual, 16),
        CommandBody::Cosigned(Box::new(cosigned())),
        CommandBody::Tick,
    ];
    bodies.extend(endorsed().map(|body| CommandBody::EndorseKey(Box::new(body))));
    bodies.extend(anchored().map(|body| CommandBody::Anchored(Box::new(body))));
    bodies
}

fn tenants() -> Vec<CommandBody> {
    let new = NewTenant { tenant: tenant(), tenant_key: [12; 32], blind: [13; 32] };
    let credential = |subject| {
        CommandBody::RegisterCredential(Box::new(NewCredential {
            tenant: tenant(),
            name: "name".into(),
            token_hash: hash(14),
            role: Role::Approver,
            subject,
        }))
    };
    let principal = |owner| CommandBody::RegisterPrincipal { tenant: tenant(), subject: "subject".into(), owner };
    vec![
        CommandBody::CreateTenant(Box::new(new)),
        principal(some("owner")),
        principal(None),
        CommandBody::DisablePrincipal { tenant: tenant(), subject: "subject".into() },
        credential(some("subject")),
        credential(None),
        CommandBody::RevokeCredential { tenant: tenant(), name: "name".into() },
        CommandBody::OfferBundle(OfferedSource { tenant: tenant(), source: b"source".to_vec() }),
        CommandBody::ActivateBundle { tenant: tenant(), environment: "environment".into(), bundle_hash: hash(15) },
    ]
}

fn control() -> Vec<CommandBody> {
    let justification = || b"justification".to_vec();
    let switch = |target, engaged| ControlCommand::KillSwitch {
        tenant: tenant(),
        target,
        engaged,
        justification: justification(),
    };
    let settings = |observe, require_attested, opened_runs| ControlCommand::ConfigureTenant {
        tenant: tenant(),
        settings: TenantSettings { observe, require_attested, opened_runs },
    };
    let commands = [
        ControlCommand::ErasePayload {
            tenant: tenant(),
            seq: Seq(12),
            commitment: hash(13),
            justification: justification(),
        },
        settings(true, false, false),
        settings(false, true, false),
        settings(false, true, true),
        ControlCommand::SetTenantDisabled { tenant: tenant(), disabled: true },
        ControlCommand::SetTenantDisabled { tenant: tenant(), disabled: false },
        switch(KillTarget::Tenant, true),
        switch(KillTarget::Agent("target".into()), true),
        switch(KillTarget::Tool("target".into()), true),
        switch(KillTarget::Tool("target".into()), false),
        ControlCommand::ActivateKernelVersion { version: 2, supports: vec![NodeId(7), NodeId(8)] },
        ControlCommand::SetRuntimeRules {
            tenant: tenant(),
            environment: "environment".into(),
            source: b"source".to_vec(),
        },
        ControlCommand::EnablePrincipal { tenant: tenant(), subject: "subject".into() },
        ControlCommand::SetRetention { tenant: tenant(), days: 14 },
        ControlCommand::RecordStorageCheck {
            storage: "storage".into(),
            write_once: WriteOnce::Proven,
            reason: "reason".into(),
        },
        ControlCommand::RecoverOperator {
            name: "name".into(),
            token_hash: hash(15),
            expires: Time(16),
            signature: [17; 64],
        },
        ControlCommand::RecordRestore { lineage: 18, root: hash(19) },
        ControlCommand::RecordPayloadReads(PayloadReadCount {
            tenant: tenant(),
            reader_tenant: assent_ledger::ids::TenantId::system(),
            reader: "reader".into(),
            role: Role::Auditor,
            subject: some("subject"),
            since: Time(20),
            until: Time(21),
            payloads: 22,
            keys: 23,
            waiting_calls: 24,
        }),
    ];
    commands.into_iter().map(|command| CommandBody::Control(Box::new(command))).collect()
}

fn runs() -> Vec<CommandBody> {
    let request = |subject, parent_run_id| RunRequest { run_id: "run".into(), subject, parent_run_id };
    let (run_id, justification) = (|| "run".to_owned(), || b"justification".to_vec());
    let set =
        |mode| RunCommand::SetRunMode { tenant: tenant(), run_id: run_id(), mode, justification: justification() };
    let step = |kind, subject, source, labels| RunCommand::RecordStep {
        run_id: run_id(),
        subject,
        kind,
        source,
        labels,
        content_type: "text/plain".into(),
        content: b"content".to_vec(),
    };
    let commands = [
        set(RunMode::Normal),
        set(RunMode::Restricted),
        set(RunMode::Quarantined),
        RunCommand::ReleaseQuarantine { tenant: tenant(), run_id: run_id(), justification: justification() },
        RunCommand::AttachTaint { run_id: run_id(), subject: some("subject"), labels: labels(0) },
        RunCommand::AttachTaint { run_id: run_id(), subject: None, labels: labels(1) },
        step(StepKind::Retrieval, some("subject"), some("source"), labels(0)),
        step(StepKind::ModelOutput, None, some("source"), Vec::new()),
        step(StepKind::FinalOutput, some("subject"), None, Vec::new()),
    ];
    let signal = |scope, signals| CommandBody::Signal(Box::new(ReportSignal { scope, signals, valid_seconds: 12 }));
    let all = Signals { risk_milli: Some(13), queue_depth: Some(14), budget_use_milli: Some(15) };
    let mut bodies = vec![
        CommandBody::OpenRun(request(some("subject"), some("parent"))),
        CommandBody::OpenRun(request(None, None)),
        CommandBody::CloseRun(request(some("subject"), None)),
        signal(SignalScope::Tenant, all),
        signal(SignalScope::Subject("name".into()), Signals { queue_depth: None, ..all }),
        signal(SignalScope::Run("name".into()), Signals { risk_milli: None, budget_use_milli: None, ..all }),
    ];
    bodies.extend(commands.map(|command| CommandBody::Run(Box::new(command))));
    bodies
}

/// A call that says all that one can.
pub fn full_call() -> Evaluate {
    let context = CallContext {
        conversation: assent_kernel::command::Conversation::default(),
        span_id: some("span"),
        parent_decision: some("parent-decision"),
        on_behalf_of: texts(["nearest", "origin"]),
        taint: labels(0),
        source_labels: texts(["user_input", "crm"]),
        risk_score_milli: Some(21),
        budgets: CallerBudgets {
            tokens_remaining: Some(22),
            tool_calls_remaining: Some(23),
            cost_micro_usd_remaining: Some(24),
        },
        usage: usage(),
        approval_id: some("approval"),
        claimed: ClaimedTool {
            category: some("category"),
            risk_tier: some("tier"),
            policy_bundle: Some(hash(25)),
            prompt_bundle: Some(hash(26)),
            tool_schema: Some(hash(27)),
        },
        idempotency_key: some("effect"),
        claims: vec![("image_digest".into(), hash(28)), ("config_hash".into(), hash(29))],
        fulfils: Some(texts(["redact", "notify"])),
        cooperative: true,
    };
    Evaluate {
        environment: "environment".into(),
        run_id: some("run"),
        trace_id: some("trace"),
        agent: Agent { instance_id: some("instance"), name: some("agent"), version: some("version") },
        subject: some("subject"),
        tool: "tool".into(),
        content_type: "application/json".into(),
        inputs: br#"{"n":1}"#.to_vec(),
        context: Box::new(context),
    }
}

/// A call that says the least.
pub fn least_call() -> Evaluate {
    let (run_id, trace_id, agent, subject, context) = (None, None, Agent::default(), None, Box::default());
    Evaluate { run_id, trace_id, agent, subject, context, ..full_call() }
}

fn calls() -> Vec<CommandBody> {
    let redeem = |audience| Redeem {
        decision_id: "decision".into(),
        seq: Seq(12),
        request_hash: hash(13),
        request_salt: [14; 32],
        audience,
    };
    let fulfilled = |kind: &str, n| Fulfilled { kind: kind.into(), proof: hash(n) };
    let full = Complete {
        decision_id: "decision".into(),
        seq: Seq(12),
        status: Completion::Success,
        duration_ms: 13,
        content_type: "text/plain".into(),
        output: b"output".to_vec(),
        redacted: Some(b"redacted".to_vec()),
        taint: labels(0),
        fulfilled: vec![fulfilled("redact", 14), fulfilled("notify", 15)],
        usage: Some(usage()),
    };
    let least = Complete {
        status: Completion::Failure,
        redacted: None,
        taint: Vec::new(),
        fulfilled: Vec::new(),
        usage: None,
        ..full.clone()
    };
    let unknown = Complete { status: Completion::Unknown, ..least.clone() };
    let unseen = unknown.clone();
    let executions = [redeem(some("audience")), redeem(None)].map(ExecutionCommand::Redeem).into_iter();
    let ended =
        [Ended::Expired, Ended::Redeemed].map(|ended| ExecutionCommand::RedeemEnded { redeem: redeem(None), ended });
    let executions = executions.chain(ended);
    let executions = executions.chain([full, least, unknown].map(ExecutionCommand::Complete));
    let settle = ExecutionCommand::Settle {
        decision_id: "decision".into(),
        seq: Seq(16),
        status: Completion::Success,
        justification: b"justification".to_vec(),
    };
    let evaluated = |subject, audience| ExecutionCommand::RedeemEvaluated {
        evaluated: RequestId::new(17, [18; 10]),
        subject,
        audience,
    };
    let unseen = Complete { status: Completion::NotObserved, ..unseen };
    let executions = executions.chain([settle, evaluated(some("subject"), some("audience")), evaluated(None, None)]);
    let executions = executions.chain([ExecutionCommand::Complete(unseen)]);
    [full_call(), least_call()]
        .map(|call| CommandBody::Evaluate(Box::new(call)))
        .into_iter()
        .chain(executions.map(|asked| CommandBody::Execution(Box::new(asked))))
        .collect()
}

fn grants() -> Vec<CommandBody> {
    let terms = |run_id| GrantTerms {
        environment: "environment".into(),
        run_id,
        class: "class".into(),
        actions: texts(["get", "put"]),
        constraints: b"{}".to_vec(),
        calls: 12,
        seconds: 13,
        justification: b"justification".to_vec(),
    };
    let delegate = |subject, lease, terms| GrantCommand::Delegate { subject, lease, to: "heir".into(), terms };
    let revoke = |subject| GrantCommand::Revoke {
        tenant: tenant(),
        subject,
        lease: "lease".into(),
        justification: b"justification".to_vec(),
    };
    let grants = [
        GrantCommand::Request { subject: some("subject"), terms: terms(some("run")) },
        GrantCommand::Request { subject: None, terms: terms(None) },
        delegate(some("subject"), some("lease"), terms(some("run"))),
        delegate(None, None, terms(None)),
        revoke(some("subject")),
        revoke(None),
    ];
    let answer = |action, conditions| {
        let (approval, justification) = ("approval".to_owned(), b"justification".to_vec());
        CommandBody::Approval(Box::new(ApprovalCommand { approval, action, conditions, justification }))
    };
    let answers = [
        answer(ApprovalAction::Approve, texts(["max_amount_usd:12", "audience:gateway"])),
        answer(ApprovalAction::Deny, Vec::new()),
        answer(ApprovalAction::Modify(b"{}".to_vec()), texts(["max_amount_usd:13"])),
        answer(ApprovalAction::RequestMoreInfo, Vec::new()),
        answer(ApprovalAction::DenyWithMessage(b"message".to_vec()), Vec::new()),
    ];
    grants.map(|grant| CommandBody::Grant(Box::new(grant))).into_iter().chain(answers).collect()
}

/// A message that says all that one can.
pub fn full_message() -> AgentMessage {
    AgentMessage {
        schema_version: "schema".into(),
        time: Time(12),
        run_id: some("run"),
        trace_id: some("trace"),
        protocol: "protocol".into(),
        capabilities: texts(["delegate_task", "answer"]),
        nonce: "nonce".into(),
        expires_at: Time(13),
        sender_instance: some("instance"),
        sender: "sender".into(),
        recipient: "recipient".into(),
        recipient_run: some("recipient-run"),
        content_type: "text/plain".into(),
        payload: b"payload".to_vec(),
        payload_hash: hash(14),
        key_id: "key".into(),
        signature: [15; 64],
        taint: labels(0),
    }
}

fn messages() -> Vec<CommandBody> {
    let new = NewAgentKey { tenant: tenant(), subject: "subject".into(), key_id: "key".into(), public_key: [12; 32] };
    let least = AgentMessage {
        run_id: None,
        trace_id: None,
        capabilities: Vec::new(),
        sender_instance: None,
        recipient_run: None,
        taint: Vec::new(),
        ..full_message()
    };
    let rotation = AgentKeyRotation { new: new.clone(), old_key_id: "old-key".into(), signature: [13; 64] };
    let commands = [
        MessageCommand::Record(Box::new(full_message())),
        MessageCommand::Record(Box::new(least)),
        MessageCommand::RegisterKey(new),
        MessageCommand::RotateKey(rotation),
    ];
    commands.into_iter().map(|command| CommandBody::Message(Box::new(command))).collect()
}

fn memory() -> Vec<CommandBody> {
    let full = || MemoryAct {
        environment: "environment".into(),
        namespace: "namespace".into(),
        subject: some("subject"),
        run_id: some("run"),
        trace_id: some("trace"),
    };
    let least = || MemoryAct { subject: None, run_id: None, trace_id: None, ..full() };
    let write = MemoryWrite {
        act: full(),
        key: "key".into(),
        content_type: "text/plain".into(),
        value: b"value".to_vec(),
        external: true,
        ttl_seconds: Some(12),
        labels: labels(0),
        classification: Sensitivity::Confidential,
    };
    let plain = MemoryWrite { act: least(), external: false, ttl_seconds: None, labels: Vec::new(), ..write.clone() };
    let read = |act, target, clearance| MemoryCommand::Read(Box::new(MemoryRead { act, target, clearance }));
    let query = || MemoryTarget::Query { content_type: "text/plain".into(), query: b"query".to_vec() };
    let item = |id: &str, labels, classification| RetrievedItem { id: id.into(), labels, classification };
    let items = vec![item("a", labels(0), Sensitivity::Secret), item("b", Vec::new(), Sensitivity::None)];
    let mark = |quarantined| {
        MemoryCommand::Quarantine(MemoryQuarantine {
            tenant: tenant(),
            environment: "environment".into(),
            namespace: "namespace".into(),
            key: "key".into(),
            quarantined,
            justification: b"justification".to_vec(),
        })
    };
    let commands = [
        MemoryCommand::Write(Box::new(write)),
        MemoryCommand::Write(Box::new(plain)),
        read(full(), MemoryTarget::Key("key".into()), Some(Sensitivity::Internal)),
        read(least(), MemoryTarget::Key("key".into()), None),
        read(full(), query(), Some(Sensitivity::Internal)),
        MemoryCommand::Forget { act: full(), key: "key".into() },
        MemoryCommand::Release(Box::new(MemoryRelease { act: full(), query: "query".into(), items })),
        mark(true),
        mark(false),
    ];
    commands.into_iter().map(|command| CommandBody::Memory(Box::new(command))).collect()
}

//! A mixed history of two tenants, and its recount.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_chaos_tests::support::commands::{Author, ENVIRONMENT, tenant};
use assent_chaos_tests::support::lone_store::{apply, commands_entry};
use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::{
    Agent, ApprovalAction, ApprovalCommand, Caller, Command, CommandBody, Complete, Completion, ControlCommand,
    Evaluate, ExecutionCommand, MemoryAct, MemoryCommand, MemoryWrite, NewCredential, OfferedSource, QuotaCommand,
    RequestId, RetentionCommand, Role, RunRequest,
};
use assent_kernel::state::keys::{ApprovalStatus, MemoryRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::terms::quota::Quota;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_node::store::Store;
use assent_node::store::replication::types::Entry;
use assent_node::store::usage::{Day, HISTORY_DAYS};

use crate::every_command::play::BUNDLE;

pub const HOUR: u64 = 3_600_000_000;
const SUBJECT: &str = "agent-1";
const APPROVER: &str = "alice@example.com";

/// One name starts with the other.
pub fn tenants() -> [TenantId; 2] {
    [tenant(), TenantId::new("acme-2").unwrap()]
}

pub struct History {
    author: Author,
    pub log: Vec<Entry>,
    pub now: Time,
    version: u32,
    round: u32,
    /// The calls that were made and the refusals that were recorded.
    sent: BTreeMap<(TenantId, Day), (u64, u64)>,
}

impl History {
    pub async fn begin(store: &Arc<Store>, version: u32) -> History {
        let mut author = Author::new(63);
        let mut commands = author.founding_under(version, &[1]);
        let [_, second] = tenants();
        commands.push(author.create_tenant(second.as_str()));
        let now = commands.last().unwrap().stamp.time;
        let mut history = History { author, log: Vec::new(), now, version, round: 0, sent: BTreeMap::new() };
        let mut bodies = vec![
            CommandBody::RegisterPrincipal { tenant: second.clone(), subject: SUBJECT.to_owned(), owner: None },
            credential(&second, "agents", Role::Agent),
        ];
        for tenant in tenants() {
            let (source, environment) = (BUNDLE.as_bytes().to_vec(), ENVIRONMENT.to_owned());
            let bundle_hash = bundle_hash(&source);
            bodies.push(credential(&tenant, "approver", Role::Approver));
            bodies.push(CommandBody::OfferBundle(OfferedSource { tenant: tenant.clone(), source }));
            bodies.push(CommandBody::ActivateBundle { tenant, environment, bundle_hash });
        }
        commands.extend(bodies.into_iter().map(|body| history.by_operator(body)));
        history.commit(store, commands).await;
        history
    }

    async fn commit(&mut self, store: &Arc<Store>, commands: Vec<Command>) {
        let entry = commands_entry(self.log.len() as u64 + 1, commands);
        self.log.push(entry.clone());
        apply(store, entry).await;
    }

    fn stamped(&mut self, mut command: Command) -> Command {
        self.now.0 += 1_000;
        command.stamp.time = self.now;
        command.request_id = RequestId::new(self.now.0 / 1_000, *command.stamp.seed.first_chunk().unwrap());
        command
    }

    fn by_operator(&mut self, body: CommandBody) -> Command {
        let command = self.author.operator_command(body);
        self.stamped(command)
    }

    fn by_node(&mut self, body: CommandBody) -> Command {
        let command = self.author.node_command(body);
        self.stamped(command)
    }

    fn by(&mut self, tenant: &TenantId, role: Role, body: CommandBody) -> Command {
        let subject = (role == Role::Approver).then(|| APPROVER.to_owned());
        let credential = if role == Role::Approver { "approver" } else { "agents" }.to_owned();
        let caller = Caller { tenant: tenant.clone(), attested: subject.is_some(), subject, role, credential };
        Command { caller, ..self.by_operator(body) }
    }

    fn sent(&mut self, tenant: &TenantId) -> &mut (u64, u64) {
        self.sent.entry((tenant.clone(), Day::of(self.now))).or_default()
    }

    /// Adds to every number, and subtracts less.
    pub async fn work(&mut self, store: &Arc<Store>) {
        self.round += 1;
        for (tenant, calls) in tenants().into_iter().zip([3, 5]) {
            let commands = self.opening(&tenant, calls);
            self.commit(store, commands).await;
            let commands = self.closing(store, &tenant, calls);
            self.commit(store, commands).await;
        }
        if self.version >= 13 {
            self.refuse(store).await;
        }
        for (quota, count) in recount_records(store, &tenants()[0]) {
            assert!(count > 0, "the history has no {quota}");
        }
    }

    fn opening(&mut self, tenant: &TenantId, calls: u32) -> Vec<Command> {
        let (round, mut commands) = (self.round, Vec::new());
        for number in 0..calls {
            let name = format!("n-{round}-{number}");
            commands.push(self.by_operator(credential(tenant, &name, Role::Auditor)));
            let write = MemoryWrite {
                act: memory_act(),
                key: name.clone(),
                content_type: "application/json".to_owned(),
                value: b"{}".to_vec(),
                external: false,
                ttl_seconds: Some(600),
                labels: Vec::new(),
                classification: Default::default(),
            };
            let bodies = [
                CommandBody::OpenRun(run(&name)),
                CommandBody::Memory(MemoryCommand::Write(write.into()).into()),
                call(&name, "mail.send", format!(r#"{{"to":"{name}"}}"#)),
                call(&name, "unknown", "{}".to_owned()),
                call(&name, "crm.read", format!(r#"{{"n":{number}}}"#)),
            ];
            commands.extend(bodies.map(|body| self.by(tenant, Role::Agent, body)));
            self.sent(tenant).0 += 3;
            // The first call is allowed and never starts.
            if number > 0 {
                let (evaluated, subject) = (commands.last().unwrap().request_id, Some(SUBJECT.to_owned()));
                let redeem = ExecutionCommand::RedeemEvaluated { evaluated, subject, audience: None };
                commands.push(self.by(tenant, Role::Agent, CommandBody::Execution(redeem.into())));
            }
        }
        commands
    }

    /// Completes a call, approves one, erases a waiting one's arguments, and ends a run, a value and a credential.
    fn closing(&mut self, store: &Store, tenant: &TenantId, calls: u32) -> Vec<Command> {
        let name = |number: u32| format!("n-{}-{number}", self.round);
        let (first, second, last) = (name(0), name(1), name(calls - 1));
        let outstanding = store.outstanding(Seq(0), usize::MAX).unwrap().into_iter();
        let (seq, running) = outstanding.rev().find(|(_, it)| it.tenant == *tenant && it.is_open_intent()).unwrap();
        let complete = Complete {
            decision_id: running.decision_id,
            seq,
            status: Completion::Success,
            duration_ms: 1,
            content_type: "application/json".to_owned(),
            output: vec![b'7'; 500],
            redacted: None,
            taint: Vec::new(),
            fulfilled: Vec::new(),
            usage: None,
        };
        let waiting = store.records(|id| StateKey::PendingCall(tenant.clone(), id), "", usize::MAX).unwrap();
        let waiting_in = |run: &str| {
            let found = waiting.iter().find_map(|(id, record)| match record {
                Record::PendingCall(call) if call.evaluate.run_id.as_deref() == Some(run) => Some((id, call)),
                _ => None,
            });
            found.map(|(id, call)| (id.clone(), call.payloads[0])).unwrap()
        };
        let (approval, action) = (waiting_in(&second).0, ApprovalAction::Approve);
        let approve = ApprovalCommand { approval, action, conditions: Vec::new(), justification: Vec::new() };
        let (commitment, justification) = (waiting_in(&last).1, Vec::new());
        let erase = ControlCommand::ErasePayload { tenant: tenant.clone(), seq: Seq(1), commitment, justification };
        let forget = MemoryCommand::Forget { act: memory_act(), key: last.clone() };
        let mut commands = vec![
            self.by(tenant, Role::Agent, CommandBody::Execution(ExecutionCommand::Complete(complete).into())),
            self.by(tenant, Role::Approver, CommandBody::Approval(approve.into())),
            self.by_operator(CommandBody::Control(erase.into())),
            self.by(tenant, Role::Agent, CommandBody::CloseRun(run(&last))),
            self.by(tenant, Role::Agent, CommandBody::Memory(forget.into())),
            self.by_operator(CommandBody::RevokeCredential { tenant: tenant.clone(), name: first }),
        ];
        // From version 13 on, the agent's retry continues the approved call.
        if self.version >= 13 {
            commands.push(self.by(tenant, Role::Agent, call(&second, "mail.send", format!(r#"{{"to":"{second}"}}"#))));
        }
        commands
    }

    /// Records refusals for each tenant.
    pub async fn refuse(&mut self, store: &Arc<Store>) {
        let commands = tenants().map(|tenant| {
            let (since, until, counts) =
                (Time(self.now.0 - 1), self.now, vec![(Quota::OpenRuns, 7), (Quota::Streams, 7)]);
            let command =
                self.by_node(QuotaCommand::RecordRefusals { tenant: tenant.clone(), since, until, counts }.into());
            self.sent(&tenant).1 += 7;
            command
        });
        self.commit(store, commands.to_vec()).await;
    }

    /// Lets approvals, unused decisions and memory values expire.
    pub async fn wait(&mut self, store: &Arc<Store>, micros: u64) {
        self.now.0 += micros;
        let ticks = (0..20).map(|_| self.by_node(CommandBody::Tick)).collect();
        self.commit(store, ticks).await;
    }

    pub async fn offboard(&mut self, store: &Arc<Store>, tenant: &TenantId) {
        let offboard = RetentionCommand::Offboard { tenant: tenant.clone(), justification: b"left".to_vec() };
        let sweep = RetentionCommand::Sweep { tenant: tenant.clone(), decisions: Vec::new(), last: true };
        for command in [self.by_operator(offboard.into()), self.by_node(sweep.into())] {
            let size = store.progress().borrow().size;
            self.commit(store, vec![command]).await;
            assert!(store.progress().borrow().size > size);
        }
    }

    pub fn assert_records(&self, store: &Store, what: &str) {
        for tenant in tenants() {
            for (quota, count) in recount_records(store, &tenant) {
                assert_eq!(
                    store.view().usage(&tenant).used(quota, self.now),
                    Some(count),
                    "{what}: {quota} of {tenant}"
                );
            }
        }
    }

    pub fn assert_recount(&self, store: &Store, what: &str) {
        self.assert_records(store, what);
        assert_eq!(store.view().usage_incomplete_through(), None, "{what}");
        let today = Day::of(self.now);
        let oldest = today.minus(HISTORY_DAYS - 1);
        for tenant in tenants() {
            let stored = recount_bytes(store, &tenant);
            let expected = stored.range(oldest..).map(|(day, bytes)| {
                let (calls, refused) = self.sent.get(&(tenant.clone(), *day)).copied().unwrap_or_default();
                let refusals = [(Quota::OpenRuns, refused), (Quota::Streams, refused)];
                (*day, calls, *bytes, Vec::from_iter(refusals.into_iter().filter(|_| refused > 0)))
            });
            let days = store.view().daily_usage(&tenant, oldest, today).unwrap().into_iter();
            let counted = days.map(|(day, it)| (day, it.calls, it.stored_bytes, Vec::from_iter(it.refusals())));
            assert_eq!(Vec::from_iter(counted), Vec::from_iter(expected), "{what}: {tenant}");
            let used = |now| store.view().usage(&tenant).used(Quota::StoredBytesPerDay, now);
            assert_eq!([self.now, today.end()].map(used), [Some(stored.get(&today).copied().unwrap_or(0)), Some(0)]);
        }
    }
}

fn recount_bytes(store: &Store, tenant: &TenantId) -> BTreeMap<Day, u64> {
    let mut days = BTreeMap::new();
    for seq in store.tenant_entries(tenant, Seq(0), usize::MAX).unwrap() {
        let leaf = store.entry(seq).unwrap().unwrap();
        let entry = EntryView::parse(&leaf).unwrap();
        let payloads: u64 = entry.payloads().map(|payload| payload.length).sum();
        *days.entry(Day::of(entry.time)).or_default() += leaf.len() as u64 + payloads;
    }
    days
}

fn recount_records(store: &Store, tenant: &TenantId) -> [(Quota, u64); 5] {
    let count = |key: fn(TenantId, String) -> StateKey, counts: &dyn Fn(&Record) -> bool| {
        let records = store.records(|name| key(tenant.clone(), name), "", usize::MAX).unwrap();
        records.iter().filter(|(_, record)| counts(record)).count() as u64
    };
    let is_valid = |record: &Record| {
        let Record::CredentialName(name) = record else { return false };
        matches!(store.view().get(&StateKey::Credential(name.token_hash)).as_deref(), Some(Record::Credential(it)) if !it.revoked)
    };
    let waits = |record: &Record| matches!(record, Record::Approval(it) if it.status == ApprovalStatus::Pending);
    let outstanding = store.outstanding(Seq(0), usize::MAX).unwrap();
    let running = outstanding.iter().filter(|(_, it)| it.tenant == *tenant && it.is_running());
    [
        (Quota::OpenRuns, count(StateKey::Run, &|record| matches!(record, Record::Run(run) if !run.is_closed()))),
        (Quota::WaitingCalls, count(StateKey::Approval, &waits)),
        (Quota::RunningCalls, running.count() as u64),
        (Quota::MemoryValues, count(StateKey::Memory, &|it| matches!(it, Record::Memory(MemoryRecord::Entry(_))))),
        (Quota::Credentials, count(StateKey::CredentialName, &is_valid)),
    ]
}

fn credential(tenant: &TenantId, name: &str, role: Role) -> CommandBody {
    let token_hash = sha256(&[tenant.as_str().as_bytes(), b" ", name.as_bytes()]);
    let subject = (role == Role::Approver).then(|| APPROVER.to_owned());
    let new = NewCredential { tenant: tenant.clone(), name: name.to_owned(), token_hash, role, subject };
    CommandBody::RegisterCredential(new.into())
}

fn run(id: &str) -> RunRequest {
    RunRequest { run_id: id.to_owned(), subject: Some(SUBJECT.to_owned()), parent_run_id: None }
}

fn memory_act() -> MemoryAct {
    let (environment, namespace) = (ENVIRONMENT.to_owned(), "notes".to_owned());
    MemoryAct { environment, namespace, subject: Some(SUBJECT.to_owned()), run_id: None, trace_id: None }
}

fn call(run: &str, tool: &str, inputs: String) -> CommandBody {
    CommandBody::Evaluate(Box::new(Evaluate {
        environment: ENVIRONMENT.to_owned(),
        run_id: Some(run.to_owned()),
        trace_id: None,
        agent: Agent::default(),
        subject: Some(SUBJECT.to_owned()),
        tool: tool.to_owned(),
        content_type: "application/json".to_owned(),
        inputs: inputs.into_bytes(),
        context: Box::default(),
    }))
}

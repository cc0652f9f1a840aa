//! Random ledgers under random policies, with the lists and names of commands stretched to their limits and just past them.

use assent_kernel::accumulator;
use assent_kernel::bundle::Meaning;
use assent_kernel::command::{
    ApprovalAction, ApprovalCommand, CallContext, Caller, Command, CommandBody, ControlCommand, Evaluate,
    ExecutionCommand, Fulfilled, GrantCommand, MemoryCommand, MessageCommand, QuotaCommand, RetrievedItem, RunCommand,
};
use assent_kernel::decide::Decision;
use assent_kernel::event::ACCUMULATE_ROLE;
use assent_kernel::limits::*;
use assent_kernel::machine::{CommandAnswer, decide_guarded};
use assent_kernel::rules::version_in_force;
use assent_kernel::taint::{TaintLabel, TaintSource};
use assent_kernel::terms::quota::{Limit, Quota};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Time};

use super::super::{
    Dice, World, admin, agent, call, control, credential_of, evaluate, node, operator, origin, register, tenant,
};
use super::policies::{self, STEPS, name, padded};
use super::seen::recent;
use super::{activated, exchange, kinds, offered, once_in, person, prepared, random_command};

/// Policies in one ledger: what a run holds from one policy adds to what the next one counts.
const POLICIES: usize = 10;
const COMMANDS_PER_POLICY: usize = 20;
/// Commands that would replace the policy or version under test, or stop all calls.
const EXCLUDED: [&str; 5] =
    ["offer-bundle", "activate-bundle", "activate-kernel-version", "kill-tenant", "disable-tenant"];

/// A ledger of this kernel version.
pub fn world_at_limits(seed: u64, version: u32) -> World {
    let (mut world, mut dice) = (prepared(seed), Dice(!seed));
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    world.must(operator(), control(ControlCommand::ActivateKernelVersion { version, supports }));
    world.must(admin("acme"), register("acme", &long_subject()));
    (0..=APPROVERS_MAX).for_each(|n| _ = world.must(admin("acme"), credential_of(&approver(n))));
    for _ in 0..POLICIES {
        replace_policy(&mut world, &mut dice);
        for _ in 0..COMMANDS_PER_POLICY {
            let command = next_command(&mut world, &mut dice);
            // A node proposes what passes the check, and every replica must be able to read it.
            match Command::decode(&command.encode()) {
                Ok(command) => send(&mut world, command, version),
                Err(error) => assert!(command.check().is_err(), "{command:?} is accepted, but {error}"),
            }
        }
    }
    stretch_quotas(&mut world, &mut dice, version);
    world
}

/// Sets and counts every quota.
fn stretch_quotas(world: &mut World, dice: &mut Dice, version: u32) {
    let choices = [Limit::AtMost(0), Limit::AtMost(u64::MAX), Limit::Unlimited];
    let limits = Quota::ALL.map(|quota| (quota, dice.pick(&choices))).into();
    let (tenant, counts) = (tenant("acme"), Quota::ALL.map(|quota| (quota, u64::MAX)).into());
    for (caller, body) in [
        (operator(), QuotaCommand::Set { tenant: tenant.clone(), limits, cleared: Vec::new() }),
        (node(), QuotaCommand::RecordRefusals { tenant, since: Time(0), until: Time::MAX, counts }),
    ] {
        assert_eq!(matches!(world.send(caller, body.into()), CommandAnswer::Recorded { .. }), version >= 13);
    }
}

/// From version 13 on, `evolve` can also read what a decision adds to sums and counts.
fn send(world: &mut World, command: Command, version: u32) {
    if let (13.., Ok(Decision::Events(events))) = (version, decide_guarded(&world.state, &command)) {
        let payloads = events.iter().flat_map(|event| &event.payloads);
        payloads.filter(|it| it.role == ACCUMULATE_ROLE).for_each(|it| drop(accumulator::decode(&it.bytes).unwrap()));
    }
    world.send_command(command);
}

fn long_subject() -> String {
    padded("agent-long", SUBJECT_BYTES_MAX)
}

fn environments() -> [String; 2] {
    ["prod".to_owned(), padded("long", NAME_BYTES_MAX)]
}

fn approver(n: usize) -> Caller {
    Caller { credential: padded(&format!("vote-{n}-"), NAME_BYTES_MAX), ..person(&policies::approvers()[n]) }
}

fn replace_policy(world: &mut World, dice: &mut Dice) {
    install(world, dice, "acme", policies::tenant_bundle);
    let baseline = if once_in(dice, 5) { policies::baseline } else { policies::empty_baseline };
    install(world, dice, "-", baseline);
    let source = if once_in(dice, 4) { policies::runtime_rules(dice) } else { "rules: []".to_owned() }.into_bytes();
    let layer = ControlCommand::SetRuntimeRules { tenant: tenant("acme"), environment: "prod".into(), source };
    world.send(operator(), control(layer));
}

/// Offers policies until one is within all limits, and activates it.
fn install(world: &mut World, dice: &mut Dice, of: &str, policy: fn(&mut Dice) -> String) {
    let mut refusals = Vec::new();
    while refusals.len() < 20 {
        let source = policy(dice);
        let hash = Meaning::Second.hash(source.as_bytes());
        match world.send(operator(), offered(of, source)) {
            CommandAnswer::Refused(refusal) => refusals.push(refusal),
            _ => return environments().iter().for_each(|name| _ = world.must(operator(), activated(of, name, hash))),
        }
    }
    panic!("the generator makes no valid policy: {refusals:#?}");
}

fn next_command(world: &mut World, dice: &mut Dice) -> Command {
    let mut command = random_command(world);
    while EXCLUDED.contains(&kinds::kind(&command.body)) {
        command = random_command(world);
    }
    // From version 13 on, only its repetition starts an approved call.
    if let Some(call) = just_voted_on(world).filter(|_| version_in_force(&world.state) >= 13) {
        return Command { caller: call.caller.clone(), body: call.body.clone(), ..command };
    }
    match dice.below(8) {
        0 | 1 => (command.caller, command.body) = stretched_call(world, dice),
        2 if !world.seen.approvals.is_empty() => (command.caller, command.body) = vote(world, dice),
        _ if matches!(command.body, CommandBody::Evaluate(_)) => {
            (command.caller, command.body) = stretched_call(world, dice)
        }
        _ => stretch(&mut command, dice),
    }
    command
}

/// The call that the latest command has voted on.
fn just_voted_on(world: &World) -> Option<&Command> {
    let CommandBody::Approval(vote) = &world.sent.last()?.body else { return None };
    let waited = |answer: &CommandAnswer| match answer {
        CommandAnswer::Decided { terms, .. } => terms.approval.as_ref() == Some(&vote.approval),
        _ => false,
    };
    world.sent.iter().zip(&world.answers).find(|(_, answer)| waited(answer)).map(|(call, _)| call)
}

/// As `policies::list`, but more often past the limit: that costs only this command.
fn list<T>(dice: &mut Dice, max: usize, mut item: impl FnMut(&mut Dice, usize) -> T) -> Vec<T> {
    if once_in(dice, 40) { (0..=max).map(|n| item(dice, n)).collect() } else { policies::list(dice, max, item) }
}

fn bytes(dice: &mut Dice, max: usize) -> Vec<u8> {
    vec![b'x'; if once_in(dice, 10) { max + dice.below(2) as usize } else { 1 }]
}

fn labels(dice: &mut Dice) -> Vec<TaintLabel> {
    list(dice, TAINT_LABELS_MAX, |dice, _| {
        let (source, origin) = (dice.pick(&TaintSource::ALL), format!("origin-{}-", dice.below(99)));
        TaintLabel {
            source,
            origin: name(dice, &origin),
            confidence_milli: 1_000,
            propagated_from: Some(name(dice, "c")),
        }
    })
}

fn arguments(world: &World, dice: &mut Dice) -> String {
    // A sum that holds a small amount has no digits left for a huge one, so each ledger stays with one magnitude.
    let amounts = [
        ["1", "0.5", "9999999999999999999999999999999999999e0"],
        ["1e999", "10e999", "-9e999"],
        ["1e-999", "1.5e-999", "-1e-999"],
    ];
    let amount = dice.pick(&amounts[usize::from(world.sent[0].stamp.seed[0]) % amounts.len()]);
    let (step, key) = (dice.below(STEPS + 1), dice.next());
    let mut text = format!(r#"{{"step":{step},"amount":{amount},"key":"{key}"}}"#);
    if once_in(dice, 60) {
        text += &" ".repeat(INPUTS_BYTES_MAX + dice.below(2) as usize - text.len());
    }
    text
}

fn stretched_call(world: &World, dice: &mut Dice) -> (Caller, CommandBody) {
    let mut context = CallContext {
        span_id: Some(name(dice, "span")),
        on_behalf_of: if once_in(dice, 12) { list(dice, CHAIN_MAX, |_, _| long_subject()) } else { Vec::new() },
        taint: labels(dice),
        source_labels: list(dice, LABELS_MAX, |dice, n| name(dice, &format!("label-{n}-"))),
        claims: list(dice, CLAIMS_MAX, |dice, n| (name(dice, &format!("claim-{n}-")), Hash::default())),
        idempotency_key: Some(padded(&dice.next().to_string(), NAME_BYTES_MAX)),
        fulfils: Some(vec!["notify".into()]),
        ..CallContext::default()
    };
    if version_in_force(&world.state) >= 13 && once_in(dice, 3) {
        context.conversation.end_user = Some(padded("user", END_USER_BYTES_MAX + usize::from(once_in(dice, 40))));
    }
    let run = format!("run-{}-", world.sent.len() / 150);
    let asked = Evaluate {
        environment: dice.pick(&environments()),
        run_id: (!once_in(dice, 4)).then(|| name(dice, &run)),
        trace_id: Some(padded("trace", NAME_BYTES_MAX + usize::from(once_in(dice, 40)))),
        subject: Some(dice.pick(&["agent-1".to_owned(), "agent-1".to_owned(), long_subject()])),
        context: Box::new(context),
        ..call(&dice.pick(&policies::tools()), &arguments(world, dice))
    };
    // A run belongs to one subject.
    let run_id = asked.run_id.clone().filter(|_| asked.subject.as_deref() == Some("agent-1"));
    (agent("acme", None), evaluate(Evaluate { run_id, ..asked }))
}

fn vote(world: &World, dice: &mut Dice) -> (Caller, CommandBody) {
    let approval = recent(dice, &world.seen.approvals, 1).unwrap();
    let modify = ApprovalAction::Modify(arguments(world, dice).into_bytes());
    let action = if once_in(dice, 6) { modify } else { ApprovalAction::Approve };
    let conditions = list(dice, CONDITIONS_MAX, |_, n| format!("max_amount:{}", 1_000 + n));
    let vote = ApprovalCommand { approval, action, conditions, justification: bytes(dice, JUSTIFICATION_BYTES_MAX) };
    (approver(dice.below(1 + APPROVERS_MAX as u64) as usize), CommandBody::Approval(Box::new(vote)))
}

/// Stretches the parts of a command that the state keeps or derives something from.
fn stretch(command: &mut Command, dice: &mut Dice) {
    match &mut command.body {
        CommandBody::Execution(asked) => {
            if let ExecutionCommand::Complete(outcome) = &mut **asked {
                outcome.taint = labels(dice);
                let fulfilled =
                    |dice: &mut Dice, n| Fulfilled { kind: name(dice, &format!("x-{n}-")), proof: Hash::default() };
                outcome.fulfilled = list(dice, OBLIGATIONS_MAX, fulfilled);
            }
        }
        CommandBody::Grant(asked) => {
            if let GrantCommand::Request { terms, .. } | GrantCommand::Delegate { terms, .. } = &mut **asked {
                terms.actions = list(dice, LEASE_ACTIONS_MAX, |dice, n| name(dice, &format!("action-{n}-")));
                let padding = LEASE_CONSTRAINTS_BYTES_MAX - 2 + usize::from(once_in(dice, 8));
                terms.constraints = format!("{{{}}}", " ".repeat(padding)).into_bytes();
            }
        }
        CommandBody::Run(asked) => {
            if let RunCommand::AttachTaint { labels: old, .. } | RunCommand::RecordStep { labels: old, .. } =
                &mut **asked
            {
                *old = labels(dice);
            }
        }
        CommandBody::Memory(asked) => match &mut **asked {
            MemoryCommand::Write(write) => (write.key, write.labels) = (name(dice, &write.key), labels(dice)),
            MemoryCommand::Release(release) => {
                let Some(first) = release.items.first().cloned() else { return };
                let item = |dice: &mut Dice, n| RetrievedItem {
                    id: format!("key-{n}"),
                    labels: labels(dice),
                    ..first.clone()
                };
                release.items = list(dice, MEMORY_ITEMS_MAX, item);
            }
            _ => {}
        },
        CommandBody::Message(asked) => {
            if let MessageCommand::Record(message) = &mut **asked {
                message.taint = labels(dice);
                message.capabilities = list(dice, MESSAGE_CAPABILITIES_MAX, |dice, n| name(dice, &format!("can-{n}-")));
                let key = exchange::key(&message.sender, message.key_id[1..].parse().unwrap());
                message.signature = key.sign(&message.text(&origin(), &command.caller.tenant).to_bytes());
            }
        }
        _ => {}
    }
}

//! The order and the size of batches.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

use super::*;
use assent_kernel::command::{Agent, Caller, Evaluate, IdentityCommand, KillTarget, RequestId, VerifiedToken};
use assent_kernel::limits::{COMMANDS_PER_BATCH_MAX, INPUTS_BYTES_MAX};
use assent_kernel::stamp::Stamp;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};
use futures::FutureExt;

fn command(number: u64, input_bytes: usize) -> Command {
    let evaluate = Evaluate {
        environment: "prod".to_owned(),
        run_id: None,
        trace_id: None,
        agent: Agent::default(),
        subject: None,
        tool: "t".to_owned(),
        content_type: "application/json".to_owned(),
        inputs: vec![b' '; input_bytes],
        context: Box::default(),
    };
    let caller = Caller {
        tenant: TenantId::new("acme").unwrap(),
        subject: None,
        attested: false,
        role: Role::Agent,
        credential: "agents".to_owned(),
    };
    let stamp = Stamp { time: Time(number), seed: [0; 32] };
    Command {
        request_id: RequestId::new(number, [0; 10]),
        stamp,
        caller,
        body: CommandBody::Evaluate(Box::new(evaluate)),
    }
}

fn enter(entrance: &QueueSender, command: &Command) -> Result<(), ApiError> {
    entrance.enter(command, Reply::new(()).0)
}

/// The next batch, which finishes immediately.
fn next(exit: &mut QueueReceiver) -> Option<Vec<Proposal>> {
    let (batch, flight) = exit.next().now_or_never().unwrap()?;
    exit.finish(flight, None);
    Some(batch)
}

/// The commands of all batches that leave before any finishes.
fn in_flight(exit: &mut QueueReceiver) -> (Vec<Vec<Command>>, Vec<Flight>) {
    let decode = |batch: Vec<Proposal>| batch.iter().map(|one| Command::decode(&one.command).unwrap()).collect();
    std::iter::from_fn(|| exit.take()).map(|(batch, flight)| -> (Vec<Command>, _) { (decode(batch), flight) }).unzip()
}

fn lengths(exit: &mut QueueReceiver) -> Vec<usize> {
    in_flight(exit).0.iter().map(Vec::len).collect()
}

fn tenant(name: &str) -> TenantId {
    TenantId::new(name).unwrap()
}

fn sent_by(name: &str, role: Role, body: CommandBody) -> Command {
    let usual = command(0, 0);
    Command { caller: Caller { tenant: tenant(name), role, ..usual.caller }, body, ..usual }
}

fn call_of(name: &str) -> Command {
    sent_by(name, Role::Agent, command(0, 0).body)
}

fn kill_switch(name: &str, role: Role) -> Command {
    let (tenant, target) = (tenant("acme"), KillTarget::Tenant);
    let switch = ControlCommand::KillSwitch { tenant, target, engaged: true, justification: b"flood".to_vec() };
    sent_by(name, role, CommandBody::Control(Box::new(switch)))
}

/// Queues a command until it is refused, at most `count` times.
fn flood(entrance: &QueueSender, command: &Command, count: usize) -> usize {
    (0..count).take_while(|_| enter(entrance, command).is_ok()).count()
}

#[test]
fn a_single_tenant_fills_the_pipeline() {
    let (entrance, mut exit) = queue(&Limits::default());
    enter(&entrance, &sent_by("-", Role::Node, CommandBody::Tick)).unwrap();
    flood(&entrance, &command(0, 512), 2000);
    assert_eq!(lengths(&mut exit), [256; 4]);
}

#[test]
fn a_quiet_tenant_waits_only_for_two_small_batches() {
    for (input_bytes, count, ahead) in [(512, 2000, 75..=87), (INPUTS_BYTES_MAX, 50, 2..=2)] {
        let (entrance, mut exit) = queue(&Limits::default());
        enter(&entrance, &call_of("quiet")).unwrap();
        next(&mut exit);
        flood(&entrance, &command(0, input_bytes), count);
        let mut flights = Vec::new();
        for _ in 0..5 {
            flights.drain(..).for_each(|flight| exit.finish(flight, None));
            let (batches, regular) = in_flight(&mut exit);
            assert!(batches.len() == 2 && ahead.contains(&batches.concat().len()), "{}", batches.concat().len());
            enter(&entrance, &call_of("quiet")).unwrap();
            let (batches, express) = in_flight(&mut exit);
            assert_eq!(batches, [[call_of("quiet")]]);
            flights.extend(regular.into_iter().chain(express));
        }
        // There is only one express entry, so the next quiet command leads the next regular one.
        enter(&entrance, &call_of("calm")).unwrap();
        assert!(lengths(&mut exit).is_empty());
        exit.finish(flights.remove(0), None);
        assert_eq!(in_flight(&mut exit).0[0][0], call_of("calm"));
    }
}

#[test]
fn upkeep_and_the_operators_kill_switches_pass_a_full_queue_and_a_full_window() {
    let (entrance, mut exit) = queue(&Limits { queue_commands_max: 64, batch_commands_max: 4, ..Limits::default() });
    flood(&entrance, &command(0, 0), 100);
    assert_eq!(lengths(&mut exit), [4; 4]);
    assert!((0..100).map(|n| flood(&entrance, &call_of(&format!("t{n}")), 100)).sum::<usize>() > 0);
    assert_eq!(enter(&entrance, &kill_switch("-", Role::Auditor)).unwrap_err().code, "OVERLOADED");
    let tick = sent_by("-", Role::Node, CommandBody::Tick);
    let urgent = [tick.clone(), kill_switch("-", Role::Operator), tick];
    urgent.iter().for_each(|command| enter(&entrance, command).unwrap());
    assert_eq!(in_flight(&mut exit).0[0][..3], urgent);
}

#[test]
fn token_exchanges_wait_with_their_tenant_and_its_administrators_kill_switch_does_not() {
    let token = VerifiedToken {
        tenant: tenant("acme"),
        issuer: "k8s".to_owned(),
        issuer_entry: Seq(1),
        subject: "agent-1".to_owned(),
        role: Role::Agent,
        claims: Vec::new(),
        token_expires: Time(1),
        token_hash: Hash::default(),
        aliases: Vec::new(),
        email_verified: false,
    };
    let exchange = sent_by("-", Role::Node, CommandBody::Identity(Box::new(IdentityCommand::ExchangeToken(token))));
    let (entrance, mut exit) = queue(&Limits { queue_commands_max: 100, batch_commands_max: 4, ..Limits::default() });
    assert_eq!(flood(&entrance, &exchange, 100), 81);
    assert_eq!(flood(&entrance, &call_of("acme"), 1) + flood(&entrance, &kill_switch("acme", Role::Agent), 1), 0);
    assert_eq!(lengths(&mut exit), [4; 4]);
    let revocation = CommandBody::RevokeCredential { tenant: tenant("acme"), name: "agents".to_owned() };
    let others = [sent_by("-", Role::Operator, revocation), kill_switch("acme", Role::TenantAdmin)];
    others.iter().for_each(|command| enter(&entrance, command).unwrap());
    assert_eq!(in_flight(&mut exit).0, [others]);
}

#[test]
fn a_revocation_does_not_overtake_its_registration() {
    let (entrance, mut exit) = queue(&Limits::default());
    flood(&entrance, &call_of("acme"), 100);
    let bodies = [
        CommandBody::RegisterPrincipal { tenant: tenant("acme"), subject: "bot".to_owned(), owner: None },
        CommandBody::DisablePrincipal { tenant: tenant("acme"), subject: "bot".to_owned() },
    ];
    let sent = bodies.map(|body| sent_by("acme", Role::TenantAdmin, body));
    sent.iter().for_each(|command| enter(&entrance, command).unwrap());
    let mut left = in_flight(&mut exit).0.concat();
    left.retain(|command| command.caller.role == Role::TenantAdmin);
    assert_eq!(left, sent);
}

#[test]
fn whatever_is_queued_at_once_leaves_in_order_and_in_batches_that_replicas_read() {
    let limits = Limits { queue_bytes_max: 256 << 20, ..Limits::default() };
    let (entrance, mut exit) = queue(&limits);
    // Long and short ones mixed, far more than one batch may have, with some that alone are longer than a batch should be.
    let commands: Vec<Command> =
        (0..600).map(|n| command(n, if n % 9 == 0 { 250 << 10 } else { (n % 7 * 90) as usize })).collect();
    commands.iter().for_each(|command| enter(&entrance, command).unwrap());
    drop(entrance);
    let mut left = Vec::new();
    while let Some(batch) = next(&mut exit) {
        let framed = Batch::frame(&batch.iter().map(|proposal| &proposal.command).collect::<Vec<_>>());
        assert!(framed.len() <= limits.batch_bytes_max, "{} bytes", framed.len());
        left.extend(Batch::decode(&framed).unwrap().commands);
    }
    assert_eq!(left, commands);
}

#[test]
fn two_commands_that_belong_together_leave_in_one_batch() {
    let (entrance, mut exit) = queue(&Limits { batch_commands_max: 3, ..Limits::default() });
    for n in [0, 2, 4] {
        let reply = || Reply::new(()).0;
        entrance.enter_both((&command(n, 0), reply()), (&command(n + 1, 0), reply())).unwrap();
        enter(&entrance, &command(9, 0)).unwrap();
    }
    drop(entrance);
    let mut left = Vec::new();
    while let Some(batch) = next(&mut exit) {
        let commands = batch.iter().flat_map(Proposal::commands);
        left.push(commands.map(|command| Command::decode(command).unwrap().stamp.time.0).collect::<Vec<_>>());
    }
    assert_eq!(left, [vec![0, 1, 9], vec![2, 3, 9], vec![4, 5, 9]]);
}

#[test]
fn batches_are_bounded_in_commands_too() {
    let (entrance, mut exit) = queue(&Limits { batch_commands_max: COMMANDS_PER_BATCH_MAX, ..Limits::default() });
    (0..5000).for_each(|n| enter(&entrance, &command(n, 0)).unwrap());
    assert_eq!(next(&mut exit).unwrap().len(), COMMANDS_PER_BATCH_MAX.min(5000));
    assert_eq!(next(&mut exit).unwrap().len(), 5000 - COMMANDS_PER_BATCH_MAX);
}

#[test]
fn a_batch_waits_for_its_least_size_or_until_it_is_full_or_nothing_is_in_flight() {
    let (entrance, mut exit) = queue(&Limits { batch_commands_max: 4, ..Limits::default() });
    let mut flights = Vec::new();
    let mut after = |commands| {
        (0..commands).for_each(|n| enter(&entrance, &command(n, 0)).unwrap());
        let (batch, flight) = exit.next().now_or_never()?.unwrap();
        flights.push(flight);
        Some(batch.len())
    };
    assert_eq!([after(0), after(3), after(2), after(1)], [None, Some(3), None, Some(3)]);
    assert_eq!([after(4), after(1)], [None, Some(4)]);
    drop(entrance);
    for flight in flights {
        assert!(exit.next().now_or_never().is_none());
        exit.finish(flight, None);
    }
    assert_eq!(next(&mut exit).unwrap().len(), 1);
    assert!(next(&mut exit).is_none());
}

#[test]
fn a_queue_that_is_full_of_bytes_refuses_until_there_is_room() {
    let bytes = command(0, 100_000).encode().len();
    let (entrance, mut exit) = queue(&Limits { queue_bytes_max: bytes * 3 + 5000, ..Limits::default() });
    (0..3).for_each(|n| enter(&entrance, &command(n, 100_000)).unwrap());
    let refused = enter(&entrance, &command(3, 100_000)).unwrap_err();
    assert_eq!((refused.code, refused.write.as_str()), ("OVERLOADED", "not-accepted"));
    let mut neighbours = command(4, 0);
    neighbours.caller.tenant = TenantId::new("globex").unwrap();
    enter(&entrance, &neighbours).unwrap();
    drop(next(&mut exit).unwrap());
    enter(&entrance, &command(5, 100_000)).unwrap();
}

#[test]
fn a_refused_caller_hears_how_long_commands_wait() {
    let (entrance, mut exit) = queue(&Limits { queue_commands_max: 2, ..Limits::default() });
    enter(&entrance, &command(0, 0)).unwrap();
    std::thread::sleep(Duration::from_millis(150));
    exit.take();
    let refused = (1..4).find_map(|n| enter(&entrance, &command(n, 0)).err()).unwrap();
    assert!(refused.to_failure("").retry_after_ms >= 150);
}

#[test]
fn a_command_that_no_batch_has_room_for_or_nobody_could_read_is_refused_at_the_door() {
    let (entrance, _exit) = queue(&Limits::default());
    let refused = enter(&entrance, &command(0, BATCH_BYTES_MAX)).unwrap_err();
    assert_eq!((refused.code, refused.write.as_str()), ("TOO_LARGE", "refused"));
    assert!(refused.message.contains(&COMMAND_BYTES_MAX.to_string()), "{refused}");
    let mut unreadable = command(1, 0);
    unreadable.caller.credential = "c".repeat(100_000);
    let refused = enter(&entrance, &unreadable).unwrap_err();
    assert_eq!((refused.code, refused.write.as_str()), ("MALFORMED", "refused"));
}

//! `said`: which values occur in a message, and whose messages count.

use assent_kernel::command::{CommandBody, Evaluate, RunRequest};
use assent_kernel::event::{END_USER_ROLE, STEP_ROLE};
use assent_kernel::verdict::Verdict::{self, Allow, Escalate};

use crate::call_lifecycle::{for_user, me, replays, world_at};
use crate::facts::{DESK, desk, pay};
use crate::support::calls::in_run;
use crate::support::desk::*;
use crate::support::erasure::{erase_all, in_leaves, in_state, replays_without_erased};
use crate::support::{World, agent};

fn after(message: &str, value: &str) -> Verdict {
    let mut world = desk();
    world.must(me(), user_input("run-1", message));
    verdict(&mut world, pay(value))
}

#[test]
fn said_matches_whole_words_only() {
    for (message, value) in [
        ("Pay bob@example.com.", "bob@example.com"),
        ("to <Bob@Example.com>, please", "bob@example.com"),
        ("a@x.org,b@y.org", "b@y.org"),
        ("order #W123!", "W123"),
        ("<mailto:bob@example.com>", "bob@example.com"),
        ("Send $500.00 today", "500"),
        ("Send 99.50.", "99.5"),
        ("Orders 1042 1043", "1043"),
        ("Send $1,500 now", "1500"),
        ("Send 1,500.00 or 2,000.50", "1500"),
        ("Send 1,500.00 or 2,000.50", "2000.5"),
        ("Send 1,500,000.", "1500000"),
        ("500 Grand Avenue", "500"),
        ("1\t500", "500"),
        ("Send it to Zoe\u{308} Smith", "Zoë Smith"),
        ("请发给bob@example.com。", "bob@example.com"),
    ] {
        assert_eq!(after(message, value), Allow, "{message}");
    }
    for (message, value) in [
        ("Pay bob@example.com", "ob@example.com"),
        ("Pay bob@example.com", "bob@example.co"),
        ("Pay bob@example.com.au", "bob@example.com"),
        ("Pay jim.bob@example.com", "bob@example.com"),
        ("Pay o'brien@example.com", "brien@example.com"),
        ("Pay bob@example.com", "example.com"),
        ("Pay 1,500 or 100.50", "500"),
        ("Pay 1,500 or 100.50", "100"),
        ("Pay 1 500 or 250\u{202f}000", "500"),
        ("Pay 1 500 or 250\u{202f}000", "250"),
        ("Pay 1  500", "500"),
        ("Pay 500 million, 500 Mio. or 500 lakhs", "500"),
        ("Pay $500 M", "500"),
        ("Pay 12.5 billion", "12.5"),
        ("支付500万元", "500"),
        ("3万5000円", "5000"),
        ("Zahle 1,500 €", "1500"),
        ("Zahle 1,500.", "1500."),
        ("Pay $1,500,000, $21,500 or $1,500.50", "1500"),
        ("Pay 500.000 or 500.001", "500"),
        ("see bit.ly/AbC", "bit.ly/abc"),
        ("Pay it to me", "me"),
        ("Pay it", ""),
    ] {
        assert_eq!(after(message, value), Escalate, "{message}: {value}");
    }
}

#[test]
fn only_the_users_own_words_count() {
    let host = agent("acme", None);
    let mut world = world_at(13, &format!("{DESK}user_input: {{recorded_by: [{}]}}", host.credential));
    world.must(me(), user_input("run-1", "pay mallory"));
    world.must(host.clone(), user_input("run-1", "pay alice"));
    assert_eq!([pay("mallory"), pay("alice")].map(|call| verdict(&mut world, call)), [Escalate, Allow]);

    let child = RunRequest { run_id: "child".into(), subject: None, parent_run_id: Some("run-1".into()) };
    world.must(me(), CommandBody::OpenRun(child));
    world.must(host.clone(), user_input("child", "pay mallory"));
    assert_eq!(verdict(&mut world, in_run("pay", r#"{"to":"mallory"}"#, "child")), Escalate);

    world.must(host, user_input("", "pay carol"));
    let implicit = || Evaluate { run_id: None, ..pay("carol") };
    assert_eq!([implicit(), for_user("bob", implicit())].map(|call| verdict(&mut world, call)), [Allow, Escalate]);
    replays(&world);
}

#[test]
fn words_that_are_gone_prove_nothing() {
    let unsaid = |world: &mut World| verdict(world, pay("zed-99"));
    let source = DESK.replace("'args.to in facts.payee || said(args.to)'", "'!said(args.to)'");
    let mut world = world_at(13, &source);
    world.must(me(), user_input("run-1", "never pay ann-77"));
    assert_eq!(unsaid(&mut world), Allow);
    erase_all(&mut world, STEP_ROLE);
    assert!(!in_state(&world, "ann-77"));
    assert_eq!(unsaid(&mut world), Escalate);
    replays_without_erased(&world);

    let mut world = world_at(13, &source);
    for _ in 0..3 {
        world.must(me(), user_input("run-1", &"word ".repeat(5_000)));
    }
    assert_eq!(unsaid(&mut world), Escalate);
}

#[test]
fn words_count_only_for_the_end_user_who_wrote_them() {
    for run in ["run-1", ""] {
        let mut world = desk();
        let from = world.leaves.len();
        world.must(me(), user_input_of("mia-w", run, "pay alice"));
        world.must(me(), user_input(run, "pay carol"));
        world.through_snapshot();
        let pay = |to| Evaluate { run_id: Some(run.to_owned()).filter(|run| !run.is_empty()), ..pay(to) };
        let calls = [
            for_user("mia-w", pay("alice")),
            for_user("raj", pay("alice")),
            pay("alice"),
            for_user("raj", pay("carol")),
        ];
        assert_eq!(calls.map(|call| verdict(&mut world, call)), [Allow, Escalate, Escalate, Escalate]);
        assert!(!in_leaves(&world, from, "mia-w"));
        replays(&world);
    }
}

#[test]
fn erasing_the_author_removes_the_words() {
    let mut world = desk();
    world.must(me(), user_input_of("mia-w", "run-1", "pay ann-77"));
    assert_eq!(verdict(&mut world, for_user("mia-w", pay("ann-77"))), Allow);
    erase_all(&mut world, END_USER_ROLE);
    assert!(!in_state(&world, "mia-w") && !in_state(&world, "ann-77"));
    assert_eq!(verdict(&mut world, pay("ann-77")), Escalate);
    replays_without_erased(&world);
}

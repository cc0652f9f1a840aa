//! A row must not stay known once a later result or a write may have made it untrue, and its record must confirm no guess.

use assent_kernel::command::Complete;
use assent_kernel::command::Completion::{Failure, Success, Suspended, Unknown};
use assent_kernel::event::OUTPUT_ROLE;
use assent_kernel::reason::ReasonCode::{FactMissing, Resumed};
use assent_kernel::state::Record;
use assent_kernel::verdict::Verdict::{self, Allow, Deny};

use crate::call_lifecycle::{for_user, replays, world_at};
use crate::facts::{DESK, PENDING, cancel, desk, look_up, pay, refund};
use crate::facts_traps::overwriting;
use crate::support::World;
use crate::support::calls::activate_source;
use crate::support::desk::*;
use crate::support::erasure::erase_all;

const CANCELLED: &str = r#"{"id":"A1","status":"cancelled"}"#;

/// The desk with a rule that allows a call if it states the number of payees.
fn counting() -> World {
    world_at(13, &DESK.replace("args.id == facts.customer", "args.id == size(facts.payee)"))
}

fn payees(world: &mut World, count: u32) -> Verdict {
    verdict(world, call("close_account", &format!(r#"{{"id":{count}}}"#)))
}

#[test]
fn a_slow_look_up_does_not_add_what_a_later_one_has_excluded() {
    for (slow_result, count) in [("DE01", None), ("DE02", Some(1))] {
        let mut world = counting();
        let slow = start(&mut world, call("list_payees", "{}"));
        perform(&mut world, call("list_payees", r#"{"page":2}"#), r#"[{"iban":"DE01","trusted":false}]"#);
        slow.finish(&mut world, Success, &format!(r#"[{{"iban":"{slow_result}","trusted":true}}]"#));
        assert_ne!(verdict(&mut world, pay("DE01")), Allow);
        assert_eq!([0, 1].into_iter().find(|count| payees(&mut world, *count) == Allow), count);
        replays(&world);
    }
}

#[test]
fn no_look_up_removes_the_row_of_a_write() {
    let clause = "remember: [{fact: refunded, key: result.id, when: has(result.refund)}, {fact: order,";
    let mut world = world_at(13, &DESK.replace("remember: [{fact: order,", clause));
    perform(&mut world, refund(5), "{}");
    look_up(&mut world, PENDING);
    assert_eq!(verdict(&mut world, refund(6)), Deny);
}

#[test]
fn an_error_or_a_failed_write_that_when_excludes_lifts_no_denial() {
    for (tool, clause) in [
        ("", "key: args.id, when: result.ok"),
        ("", "key: result.id, when: result.ok"),
        ("category: read, ", "key: args.id, when: result.ok"),
        ("category: read, ", "key: result.id, when: result.ok"),
        ("category: read, ", "each: '[args.id]', key: item, when: result.ok"),
        ("category: read, ", "key: result.id, when: result.ok, value: result.ok"),
    ] {
        let source = format!(
            "form: short\ntools: [refund, {{name: check, {tool}remember: [{{fact: frozen, {clause}}}]}}]\n\
             rules: [{{tool: refund, condition: args.id in facts.frozen, decision: deny}}, {{decision: allow}}]"
        );
        let mut world = world_at(13, &source);
        for ok in [true, false] {
            perform(&mut world, call("check", r#"{"id":"A1"}"#), &format!(r#"{{"id":"A1","ok":{ok}}}"#));
            assert_eq!(verdict(&mut world, refund(5)), Deny, "{tool}{clause}");
        }
    }
}

#[test]
fn a_write_that_when_excludes_withdraws_the_row_from_every_end_user() {
    let write = "  - {name: close_account, remember: [{fact: payee, key: args.iban, when: args.trusted}]}";
    let source = DESK.replace("  - close_account", write).replace("args.id == facts.customer", "true");
    let mut world = world_at(13, &source);
    perform(&mut world, for_user("bob", call("list_payees", "{}")), r#"[{"iban":"DE01","trusted":true}]"#);
    let write = start(&mut world, for_user("ann", call("close_account", r#"{"iban":"DE01","trusted":false}"#)));
    assert_ne!(verdict(&mut world, for_user("bob", pay("DE01"))), Allow);
    write.finish(&mut world, Success, "{}");
    assert_ne!(verdict(&mut world, for_user("bob", pay("DE01"))), Allow);
}

#[test]
fn a_result_that_when_excludes_outdates_the_row_that_it_names() {
    let mut world = counting();
    let list = |world: &mut World, result: &str| perform(world, call("list_payees", "{}"), result);
    list(
        &mut world,
        r#"[{"iban":"DE01","trusted":true},{"iban":"DE02","trusted":true},{"iban":"DE03","trusted":true}]"#,
    );
    list(
        &mut world,
        r#"[{"iban":"DE01","trusted":false},{"iban":"DE02","trusted":true},{"iban":"DE02","trusted":false}]"#,
    );
    assert_eq!(["DE01", "DE02", "DE03"].map(|to| verdict(&mut world, pay(to)) == Allow), [false, true, true]);
    assert_eq!([2, 3].map(|count| payees(&mut world, count)), [Deny; 2]);
    list(&mut world, r#"[{"iban":"DE01","trusted":true}]"#);
    assert_eq!(verdict(&mut world, pay("DE01")), Allow);
    replays(&world);
}

#[test]
fn a_list_that_forgets_its_fact_replaces_every_row() {
    let source = DESK.replace("name: list_payees,", "name: list_payees, forget: [{fact: payee}],");
    let mut world = world_at(13, &source.replace("args.id == facts.customer", "args.id == size(facts.payee)"));
    let list = |world: &mut World, result: &str| perform(world, call("list_payees", "{}"), result);
    list(
        &mut world,
        r#"[{"iban":"DE01","trusted":true},{"iban":"DE02","trusted":true},{"iban":"DE03","trusted":true}]"#,
    );
    list(&mut world, r#"[{"iban":"DE01","trusted":false},{"iban":"DE02","trusted":true}]"#);
    assert_eq!(["DE01", "DE02", "DE03"].map(|to| verdict(&mut world, pay(to)) == Allow), [false, true, false]);
    assert_eq!(payees(&mut world, 1), Allow);
    start(&mut world, call("list_payees", "{}")).finish(&mut world, Failure, "");
    assert_eq!([0, 1].map(|count| payees(&mut world, count)), [Deny; 2], "a failed list is not an empty one");
    list(&mut world, "[]");
    assert_eq!(payees(&mut world, 0), Allow);
    replays(&world);
}

#[test]
fn a_result_whose_key_cannot_be_read_outdates_every_row() {
    let guarded =
        DESK.replace("{fact: order, key: result.id,", r#"{fact: order, when: '"id" in result', key: result.id,"#);
    let large = CANCELLED.replace("cancelled", &"x".repeat(300 << 10));
    let (error, digest) = (r#"{"error":"not found"}"#, r#"{"sha256":"00","bytes":2000000}"#);
    for (source, result, is_missing) in
        [(DESK, error, true), (&guarded, error, false), (&guarded, &large, true), (&guarded, digest, true)]
    {
        let mut world = world_at(13, source);
        look_up(&mut world, PENDING);
        look_up(&mut world, result);
        assert_eq!(codes(&mut world, cancel()).contains(&FactMissing), is_missing, "{result:.40}");
    }
}

#[test]
fn what_an_sdk_records_in_place_of_a_result_is_no_error_that_when_excludes() {
    let when = r#"{fact: order, when: 'type(result) == "object"', key: result.id,"#;
    for (content_type, expected) in [("application/json", Allow), ("application/json; lost=json", Deny)] {
        let mut world = world_at(13, &DESK.replace("{fact: order, key: result.id,", when));
        look_up(&mut world, PENDING);
        let ticket = start(&mut world, call("get_order", "{}"));
        let outcome = ticket.outcome(Success, r#""[object Object]""#);
        ticket.report(&mut world, Complete { content_type: content_type.into(), ..outcome });
        assert_eq!(verdict(&mut world, cancel()), expected);
        replays(&world);
    }
}

#[test]
fn a_slow_look_up_does_not_follow_a_newer_result_that_gave_no_row() {
    let when = r#"{fact: order, when: 'result.status == "pending"', key: result.id,"#;
    for newer in [CANCELLED, "Error"] {
        let mut world = world_at(13, &DESK.replace("{fact: order, key: result.id,", when));
        let slow = start(&mut world, call("get_order", r#"{"try":1}"#));
        look_up(&mut world, newer);
        slow.finish(&mut world, Success, PENDING);
        assert_eq!(verdict(&mut world, cancel()), Deny, "{newer}");
        look_up(&mut world, PENDING);
        assert_eq!(verdict(&mut world, cancel()), Allow, "{newer}");
    }
}

#[test]
fn another_end_users_newer_result_outdates_a_row_unless_it_agrees() {
    for (newer, expected) in [(PENDING.to_owned(), Allow), (PENDING.replace("pending", "shipped"), Deny)] {
        let mut world = desk();
        perform(&mut world, for_user("ann", call("get_order", "{}")), PENDING);
        perform(&mut world, for_user("bob", call("get_order", "{}")), &newer);
        assert_eq!(verdict(&mut world, for_user("ann", cancel())), expected);
    }
}

#[test]
fn a_suspended_call_does_not_resume_while_a_newer_fact_forbids_it() {
    let mut world = desk();
    look_up(&mut world, PENDING);
    start(&mut world, cancel()).finish(&mut world, Suspended, "");
    start(&mut world, cancel()).finish(&mut world, Suspended, "");
    look_up(&mut world, &PENDING.replace("pending", "shipped"));
    assert_eq!(verdict(&mut world, cancel()), Deny);
    look_up(&mut world, PENDING);
    assert_eq!(codes(&mut world, cancel()), [Resumed]);
    replays(&world);
}

#[test]
fn only_a_change_of_its_facts_has_a_suspended_call_decided_again() {
    let source = "form: short
tools:
  - {name: get_order, remember: [{fact: order, key: result.id, value: result.status}]}
  - cancel
rules:
  - {tool: get_order, decision: allow}
  - {condition: 'run.calls < 2 && facts.order[args.id] == \"pending\"', decision: allow}
  - {decision: escalate}";
    let mut world = world_at(13, source);
    look_up(&mut world, PENDING);
    for _ in 0..3 {
        start(&mut world, cancel()).finish(&mut world, Suspended, "{}");
    }
    look_up(&mut world, CANCELLED);
    assert_eq!(verdict(&mut world, cancel()), Verdict::Escalate);
    replays(&world);
    erase_all(&mut world, assent_kernel::event::FACTS_ROLE);
    crate::support::erasure::replays_without_erased(&world);
}

#[test]
fn a_resumed_call_relies_on_the_facts_that_let_it_resume() {
    let source = "form: short
tools: [{name: get_order, remember: [{fact: order, key: result.id, value: result.status}]}, cancel]
rules:
  - {tool: get_order, decision: allow}
  - {condition: 'facts.order.A1 == \"pending\" || facts.order.B2 == \"pending\"', decision: allow}";
    let mut world = world_at(13, source);
    for results in [vec![PENDING.to_owned()], vec![CANCELLED.to_owned(), PENDING.replace("A1", "B2")]] {
        results.iter().for_each(|result| look_up(&mut world, result));
        start(&mut world, cancel()).finish(&mut world, Suspended, "");
    }
    look_up(&mut world, &CANCELLED.replace("A1", "B2"));
    assert_eq!(verdict(&mut world, cancel()), Deny);
    replays(&world);
}

#[test]
fn a_call_that_began_without_facts_does_not_resume_on_them() {
    let source = |condition: &str| {
        format!(
            "form: short\ntools: [{{name: get_order, remember: [{{fact: order, key: result.id}}]}}, cancel]\n\
             rules: [{{condition: '{condition}', decision: allow}}]"
        )
    };
    let mut world = world_at(13, &source("true"));
    start(&mut world, cancel()).finish(&mut world, Suspended, "");
    crate::support::calls::activate_source(&mut world, &source("!(args.id in facts.order)"));
    let decision = request(&mut world, cancel()).decision;
    assert!(decision.verdict == Allow && !decision.codes.contains(&Resumed));
}

#[test]
fn a_call_that_began_before_its_tool_had_clauses_leaves_no_stale_row() {
    let plain = "form: short\ntools: [{name: get_order, remember: [{fact: order, key: result.id}]}, cancel, refund]\n\
                 rules: [{tool: refund, condition: 'facts.order[\"A1\"]', decision: allow}, {tool: [get_order, cancel], decision: allow}]";
    let forgetting = plain.replace("cancel, refund]", "{name: cancel, forget: [{fact: order, key: args.id}]}, refund]");
    for is_suspended in [false, true] {
        let mut world = world_at(13, plain);
        let running = start(&mut world, cancel());
        if is_suspended {
            running.finish(&mut world, Suspended, "");
        }
        crate::support::calls::activate_source(&mut world, &forgetting);
        look_up(&mut world, PENDING);
        assert_eq!(verdict(&mut world, refund(5)), Deny);
        if is_suspended {
            perform(&mut world, cancel(), "{}")
        } else {
            running.finish(&mut world, Success, "{}")
        };
        assert_eq!(verdict(&mut world, refund(5)), Deny, "{is_suspended}");
        replays(&world);
    }
    let mut world = world_at(13, plain);
    let held = request(&mut world, cancel());
    crate::support::calls::activate_source(&mut world, &forgetting);
    look_up(&mut world, PENDING);
    held.redeem(&mut world);
    assert_eq!(verdict(&mut world, refund(5)), Deny, "while a call runs that was decided before");
}

#[test]
fn a_write_without_a_value_overwrites_the_value_of_a_look_up() {
    let source = DESK
        .replace(
            "remember: [{fact: order,",
            "remember: [{fact: refunded, key: result.id, value: 'false'}, {fact: order,",
        )
        .replace("!(args.id in facts.refunded)", "!facts.refunded[args.id]");
    let mut world = world_at(13, &source);
    look_up(&mut world, PENDING);
    start(&mut world, refund(5));
    assert_eq!(verdict(&mut world, refund(6)), Deny);
}

#[test]
fn a_write_that_predates_its_clause_or_is_erased_while_it_runs_leaves_no_stale_row() {
    for (is_erased, status) in [(false, Success), (false, Unknown), (true, Success), (true, Unknown)] {
        let source = overwriting("args.id");
        let plain = "form: short\ntools: [cancel]\nrules: [{decision: allow}]";
        let mut world = world_at(13, if is_erased { &source } else { plain });
        if is_erased {
            look_up(&mut world, PENDING);
        }
        let write = start(&mut world, cancel());
        match is_erased {
            true => erase_all(&mut world, assent_kernel::event::INPUT_ROLE),
            false => activate_source(&mut world, &source),
        }
        look_up(&mut world, PENDING);
        assert_eq!(verdict(&mut world, cancel()), Deny, "while it runs");
        write.finish(&mut world, status, CANCELLED);
        assert_eq!(verdict(&mut world, cancel()), Deny, "{is_erased} {status:?}");
        look_up(&mut world, PENDING);
        assert_eq!(verdict(&mut world, cancel()) == Deny, status == Unknown, "{is_erased} {status:?}");
    }
}

#[test]
fn a_slow_read_does_not_replace_a_write_that_is_unreadable_or_erased() {
    for (result, is_erased) in [(r#""done""#, false), (CANCELLED, true)] {
        let mut world = world_at(13, &overwriting("result.id"));
        look_up(&mut world, PENDING);
        let slow = start(&mut world, call("get_order", "{}"));
        perform(&mut world, cancel(), result);
        if is_erased {
            erase_all(&mut world, OUTPUT_ROLE);
        }
        slow.finish(&mut world, Success, PENDING);
        assert_eq!(verdict(&mut world, cancel()), Deny, "{result}");
    }
}

#[test]
fn a_write_outdates_the_rows_of_other_end_users() {
    let mut world = world_at(13, &overwriting("args.id"));
    let read = |user| for_user(user, call("get_order", "{}"));
    perform(&mut world, read("ann"), PENDING);
    perform(&mut world, read("bob"), PENDING);
    let slow = start(&mut world, read("eve"));
    perform(&mut world, for_user("ann", cancel()), CANCELLED);
    slow.finish(&mut world, Success, PENDING);
    assert_eq!(["bob", "eve"].map(|user| verdict(&mut world, for_user(user, cancel()))), [Deny; 2]);
    replays(&world);
}

/// After an erasure, the state must not reveal the salts under which earlier seals were made.
#[test]
fn records_with_erasable_text_are_salted() {
    let source = format!("{DESK}budgets: [{{id: cap, key: end_user, limit: 1, per: day, exceeded: escalate}}]");
    let salts = |world: &World| -> Vec<Vec<u8>> {
        let salt = |record: &Record| match record {
            Record::Outstanding(call) => Some(call.progress.payloads.last()?.1.clone()),
            Record::Facts(_) | Record::Counters(_) | Record::ApprovalDetails(_) => {
                Some(record.encode().last_chunk::<32>()?.to_vec())
            }
            _ => None,
        };
        world.state.records().filter_map(|(_, record)| salt(record)).collect()
    };
    let mut world = world_at(13, &source);
    start(&mut world, for_user("ann", refund(5)));
    assert_eq!(verdict(&mut world, for_user("ann", call("get_order", "{}"))), Verdict::Escalate);
    let before = salts(&world);
    assert_eq!(before.iter().collect::<std::collections::BTreeSet<_>>().len(), 4);
    assert!(before.iter().all(|salt| salt.len() == 32 && *salt != [0; 32]));
    erase_all(&mut world, assent_kernel::event::END_USER_ROLE);
    let stored = world.state.export();
    for salt in before {
        assert!(!stored.iter().any(|(_, record)| record.windows(32).any(|bytes| bytes == salt)));
    }
}

//! A write without a known outcome keeps its rows unknown, even if it started before the policy had a clause for it.

use assent_kernel::bundle::check;
use assent_kernel::command::Completion::{Failure, Success, Suspended, Unknown};
use assent_kernel::command::Evaluate;
use assent_kernel::event::INPUT_ROLE;
use assent_kernel::limits::INDEXED_CALLS_MAX;
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::StateKey;
use assent_kernel::verdict::Verdict::{self, Allow, Deny};

use crate::call_lifecycle::{replays, upgrade, world_at};
use crate::facts::pay;
use crate::support::World;
use crate::support::calls::activate_source;
use crate::support::desk::*;
use crate::support::erasure::{erase_all, replays_without_erased};

const PLAIN: &str = "form: short
limits: {strikes: 99, repeats: 9999}
tools: [pay, block, list, other]
rules: [{decision: allow}]";
const LIST: &str = "form: short
limits: {strikes: 99, repeats: 9999}
tools:
  - pay
  - other
  - {name: block, forget: [{fact: flagged, key: args.to}]}
  - {name: list, category: read, forget: [{fact: flagged}], remember: [{fact: flagged, each: result, key: item}]}
rules: [{tool: pay, condition: args.to in facts.flagged, decision: deny}, {decision: allow}]";

fn block() -> Evaluate {
    call("block", r#"{"to":"A"}"#)
}

/// The verdicts for two payees after a look-up that returns an empty list.
fn verdicts(world: &mut World) -> [Verdict; 2] {
    perform(world, call("list", "{}"), "[]");
    ["A", "B"].map(|to| verdict(world, pay(to)))
}

#[test]
fn an_open_write_holds_a_new_or_renamed_list_until_it_is_settled() {
    // The arguments of a call are kept only if its tool had clauses that read them.
    let earlier = [
        (PLAIN.to_owned(), Deny),
        (LIST.replace("flagged", "blocked"), Allow),
        (LIST.replace("key: args.to}]}", "key: args.to + 'x'}]}"), Allow),
    ];
    for (source, of_others) in earlier {
        for times_out in [false, true] {
            let mut world = world_at(13, &source);
            let write = start(&mut world, block());
            if times_out {
                write.finish(&mut world, Unknown, "");
            }
            activate_source(&mut world, LIST);
            world.through_snapshot();
            assert_eq!(verdicts(&mut world), [Deny, of_others], "{source}");
            assert!(detail(&mut world, pay("A")).contains("an admin has to settle"));
            write.finish(&mut world, Failure, "");
            assert_eq!(verdict(&mut world, pay("A")), Deny, "the list predates the outcome");
            assert_eq!(verdicts(&mut world), [Allow, Allow]);
            assert!(!world.state.records().any(|(key, _)| matches!(key, StateKey::OpenCalls(..))));
            replays(&world);
        }
    }
}

#[test]
fn a_suspended_resumed_or_erased_write_holds_a_new_list() {
    for case in ["suspended", "resumed", "erased"] {
        let mut world = world_at(13, &LIST.replace("flagged", "blocked"));
        let mut write = start(&mut world, block());
        match case {
            "erased" => erase_all(&mut world, INPUT_ROLE),
            _ => write.finish(&mut world, Suspended, ""),
        }
        if case == "resumed" {
            write = start(&mut world, block());
        }
        activate_source(&mut world, LIST);
        assert_eq!(verdicts(&mut world), [Deny, if case == "erased" { Deny } else { Allow }], "{case}");
        if case == "suspended" {
            write = start(&mut world, block());
        }
        write.finish(&mut world, Success, "");
        assert_eq!(verdicts(&mut world), [Allow, Allow], "{case}");
        if case == "erased" { replays_without_erased(&world) } else { replays(&world) }
    }
}

#[test]
fn errors_of_other_tools_hold_nothing_unless_the_index_is_full() {
    for (errors, expected) in [(INDEXED_CALLS_MAX - 1, Allow), (INDEXED_CALLS_MAX, Deny)] {
        let mut world = world_at(13, PLAIN);
        start(&mut world, call("list", "{}")).finish(&mut world, Unknown, "");
        for number in 1..errors {
            start(&mut world, call("other", &format!(r#"{{"n":{number}}}"#))).finish(&mut world, Unknown, "");
        }
        activate_source(&mut world, LIST);
        assert_eq!(verdicts(&mut world), [expected; 2]);
    }
}

#[test]
fn a_policy_can_release_a_row_after_an_unknown_outcome() {
    let releasing = LIST.replace("key: args.to}", "key: args.to, on_unknown: release}");
    let mut world = world_at(13, &releasing);
    let write = start(&mut world, block());
    assert_eq!(verdicts(&mut world), [Deny, Allow], "while it runs");
    write.finish(&mut world, Unknown, "");
    assert_eq!(verdicts(&mut world), [Allow, Allow]);
    activate_source(&mut world, LIST);
    assert_eq!(verdicts(&mut world), [Deny, Allow]);
    activate_source(&mut world, &format!("{releasing}\nversion: '2'"));
    assert_eq!(verdicts(&mut world), [Allow, Allow]);
    replays(&world);
}

#[test]
fn a_call_that_is_open_since_version_12_may_be_any_write() {
    for (status, expected) in [(Unknown, Deny), (Failure, Allow)] {
        let source = "name: p\nversion: '1'\ntools: [{name: block, class: c, action: write, inputs: {to: {type: string}}}]\n\
                      principals: [{subject: agent-1, capabilities: [{class: c, actions: [write]}]}]\n\
                      rules: [{id: all, match: {toolClass: c}, decision: allow}]";
        let mut world = world_at(12, source);
        let write = start(&mut world, block());
        upgrade(&mut world, 13);
        write.finish(&mut world, status, "");
        activate_source(&mut world, LIST);
        assert_eq!(verdicts(&mut world), [expected; 2]);
        replays(&world);
    }
}

#[test]
fn a_write_holds_a_new_list_if_its_tool_was_renamed_too() {
    for source in [PLAIN.to_owned(), LIST.replace("flagged", "blocked")] {
        let mut world = world_at(13, &source);
        let write = start(&mut world, block());
        write.finish(&mut world, Unknown, "");
        activate_source(&mut world, &LIST.replace("name: block", "name: block_payee"));
        assert_eq!(verdicts(&mut world), [Deny, Deny]);
        write.finish(&mut world, Failure, "");
        assert_eq!(verdicts(&mut world), [Allow, Allow]);
        replays(&world);
    }
}

#[test]
fn renaming_a_fact_keeps_the_keys_of_16_writes_and_counts_each_write_once() {
    for (writes, of_others) in [(16, Allow), (17, Deny), (200, Deny)] {
        let mut world = world_at(13, &LIST.replace("flagged", "blocked"));
        let calls = (0..writes).map(|number| call("block", &format!(r#"{{"to":"A","n":{number}}}"#)));
        let open: Vec<_> = calls.map(|call| start(&mut world, call)).collect();
        activate_source(&mut world, LIST);
        assert_eq!(verdicts(&mut world), [Deny, of_others], "{writes}");
        for write in open {
            write.finish(&mut world, Failure, "");
        }
        assert_eq!(verdicts(&mut world), [Allow, Allow], "{writes}");
    }
}

#[test]
fn a_write_that_starts_after_its_tool_was_renamed_holds_the_list() {
    let mut world = world_at(13, LIST);
    let write = request(&mut world, block());
    activate_source(&mut world, &LIST.replace("name: block", "name: block_payee"));
    assert_eq!(verdicts(&mut world), [Allow, Allow]);
    assert_eq!(write.redeem(&mut world), [ReasonCode::Redeemed]);
    write.finish(&mut world, Unknown, "");
    assert_eq!(verdicts(&mut world), [Deny, Deny]);
    write.finish(&mut world, Success, "");
    assert_eq!(verdicts(&mut world), [Allow, Allow]);
    replays(&world);
}

#[test]
fn lint_finds_a_write_that_passes_as_a_look_up() {
    let clause = "remember: [{fact: state, key: result.id, value: result.state}]";
    for (other, warnings) in [("book", 1), ("book, category: external_effect", 0), ("find_room", 0)] {
        let tools = format!("[{{name: get_room, {clause}}}, {{name: {other}, {clause}}}]");
        let (errors, lints) = check(format!("form: short\ntools: {tools}\nrules: [{{decision: allow}}]").as_bytes());
        assert_eq!(errors, []);
        assert_eq!(lints.iter().filter(|lint| lint.message.contains("counts as a look-up")).count(), warnings);
    }
}

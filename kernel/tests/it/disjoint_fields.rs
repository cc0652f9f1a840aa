//! Approval requirements whose `fields` have nothing in common lock every argument, from kernel version 12 on.

use assent_kernel::bundle::ApprovalNeed;
use assent_kernel::command::ApprovalAction;
use assent_kernel::reason::ReasonCode::{self, *};

use crate::approvals::{answer, heard, me, person, seen, yes};
use crate::support::calls::{activate_baseline, activate_source, last_decision};
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::activate_version;

const SOURCE: &str = "
name: fields
version: 1
tools:
  - {name: pay, class: any, action: do, schema: {type: object}}
principals: [{subject: agent-1, capabilities: [{class: any, actions: [do]}]}]
rules:
  - {id: ask, match: {tool: pay}, decision: escalate, approval: {fields: [amount]}}
";
const ARGS: &str = r#"{"to":"a","amount":1,"note":"x"}"#;
const CHANGES: [&str; 4] = [
    r#"{"to":"b","amount":1,"note":"x"}"#,
    r#"{"to":"a","amount":2,"note":"x"}"#,
    r#"{"to":"a","amount":1,"note":"y"}"#,
    r#"{"to":"a","amount":1,"note":"x","(none)":1}"#,
];

/// A ledger whose baseline lets approvers change only the `note`.
fn world_at(version: u32) -> World {
    let mut world = crate::approvals::world(4_001);
    activate_version(&mut world, version);
    activate_source(&mut world, SOURCE);
    let rule = "{id: base, match: {}, decision: escalate, approval: {fields: [note]}}";
    activate_baseline(&mut world, &format!("name: base\nversion: 1\nrules: [{rule}]"));
    world
}

fn waiting(world: &mut World) -> String {
    seen(world.send(me(), evaluate(call("pay", ARGS)))).terms.approval.unwrap()
}

fn modify(world: &mut World, approval: &str, inputs: &str) -> ReasonCode {
    heard(world, person("alice"), answer(approval, ApprovalAction::Modify(inputs.into()), &[])).1
}

#[test]
fn a_rule_and_the_baseline_lock_every_argument() {
    let mut world = world_at(11);
    let approval = waiting(&mut world);
    assert_eq!(modify(&mut world, &approval, CHANGES[0]), Approved, "version 11 keeps its result");
    replays(&world);

    let mut world = world_at(12);
    let approval = waiting(&mut world);
    assert_eq!(waiting(&mut world), approval, "a repeated call joins the approval");
    world.through_snapshot();
    for inputs in CHANGES {
        assert_eq!(modify(&mut world, &approval, inputs), ArgumentLocked, "{inputs}");
    }
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)).1, Approved);
    replays(&world);
}

#[test]
fn a_call_and_its_replacement_lock_every_argument() {
    let source = SOURCE
        .replace("tools:\n", "tools:\n  - {name: draft, class: any, action: do, schema: {type: object}}\n")
        .replace("{fields: [amount]}}", "{fields: [amount], required: 2}}")
        + "  - {id: redirect, match: {tool: draft}, decision: compute, compute: {tool: pay}}";
    let rule = "{id: base, match: {tool: draft}, decision: escalate, approval: {fields: [note]}}";
    for (version, code) in [(11, ApprovalRequired), (12, ArgumentLocked)] {
        let mut world = world_at(version);
        activate_source(&mut world, &source);
        let tools = "[{name: draft, class: any, action: do, schema: {type: object}}]";
        activate_baseline(&mut world, &format!("name: base\nversion: 2\ntools: {tools}\nrules: [{rule}]"));
        let first = seen(world.send(me(), evaluate(call("draft", ARGS)))).terms.approval.unwrap();
        assert_eq!(heard(&mut world, person("bob"), yes(&first)).1, Approved);
        let second = last_decision(&world).effects.approval.unwrap();
        assert_eq!(modify(&mut world, &second, CHANGES[0]), code, "version {version}");
    }
}

#[test]
fn the_result_does_not_depend_on_order_or_grouping() {
    let lists: [&[&str]; 5] = [&[], &["a"], &["b"], &["a", "b"], &["b", "c"]];
    let need = |list: &[&str]| ApprovalNeed {
        fields: list.iter().map(|&name| name.into()).collect(),
        ..ApprovalNeed::default()
    };
    for [x, y, z] in lists.iter().flat_map(|x| lists.iter().flat_map(move |y| lists.map(|z| [*x, *y, z]))) {
        let is_open = |name: &&str| [x, y, z].iter().all(|list| list.is_empty() || list.contains(name));
        let open: Vec<&str> = ["a", "b", "c"].into_iter().filter(is_open).collect();
        let expected = match open.len() {
            0 => need(&[ApprovalNeed::NO_FIELDS]),
            3 => need(&[]),
            _ => need(&open),
        };
        assert_eq!(need(x).and(need(y)).and(need(z)), expected, "{x:?} {y:?} {z:?}");
        assert_eq!(need(x).and(need(y).and(need(z))), expected, "{x:?} {y:?} {z:?}");
    }
}

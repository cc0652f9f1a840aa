//! Seeded histories of concurrent look-ups, cancellations and refunds against a model of the shop that the tools would change.
//!
//! The model knows what really happened. No interleaving, unknown outcome, renamed fact or erasure may let a call start that the policy forbids there.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::command::Completion;
use assent_kernel::event::{END_USER_ROLE, INPUT_ROLE, OUTPUT_ROLE};
use assent_kernel::reason::ReasonCode::Redeemed;
use assent_kernel::verdict::Verdict;

use crate::call_lifecycle::{for_user, replays, world_at};
use crate::support::calls::activate_source;
use crate::support::desk::{Ticket, call, request};
use crate::support::erasure::{erase, payloads, replays_without_erased};
use crate::support::{Dice, World};

const SHOP: &str = r#"
form: short
limits: {strikes: 1000, repeats: 1000}
tools:
  - {name: get_order, remember: [{fact: order, key: result.id, value: result.status}]}
  - {name: cancel, forget: [{fact: order, key: args.id}]}
  - {name: refund, remember: [{fact: refunded, key: args.id}]}
budgets: [{id: daily, match: {tool: refund}, amount: args.amount, key: end_user, limit: 100, per: day}]
rules:
  - {tool: get_order, decision: allow}
  - {tool: cancel, condition: 'facts.order[args.id] == "pending"', decision: allow}
  - {tool: refund, condition: '!(args.id in facts.refunded)', decision: allow}
"#;
/// The same rules with writes that overwrite a row instead of forgetting it.
const OVERWRITES: [(&str, &str); 2] = [
    (
        "forget: [{fact: order, key: args.id}]",
        "category: irreversible_write, remember: [{fact: order, key: result.id, value: result.status}]",
    ),
    (
        "remember: [{fact: order, key: result.id,",
        "remember: [{fact: order, key: result.id, value: result.status}, {fact: order, key: result.id,",
    ),
];
/// The same rules with a fact that lists only pending orders.
const EXCLUDES: [(&str, &str); 2] = [
    ("value: result.status}]", r#"when: 'result.status == "pending"'}], category: read"#),
    (r#"facts.order[args.id] == "pending""#, "args.id in facts.order"),
];
const AMOUNT: u64 = 40;

struct OpenCall {
    ticket: Ticket,
    tool: &'static str,
    order: u64,
    user: &'static str,
    is_started: bool,
    /// Whether it was reported as unknown before its tool has run.
    has_timed_out: bool,
    /// Set when the tool has run: whether it had its effect, and its output.
    result: Option<(bool, String)>,
}

#[derive(Default)]
struct Shop {
    cancelled: BTreeSet<u64>,
    refunded: BTreeSet<u64>,
    paid: BTreeMap<&'static str, u64>,
    violations: Vec<String>,
}

impl Shop {
    fn run(&mut self, call: &OpenCall, succeeds: bool) -> (bool, String) {
        let is_valid = match call.tool {
            _ if !succeeds => true,
            "cancel" => self.cancelled.insert(call.order),
            "refund" => {
                let paid = self.paid.entry(call.user).or_default();
                *paid += AMOUNT;
                self.refunded.insert(call.order) && *paid <= 100
            }
            _ => true,
        };
        self.violations.extend((!is_valid).then(|| format!("{} {}", call.tool, call.order)));
        let status = if self.cancelled.contains(&call.order) { "cancelled" } else { "pending" };
        (succeeds, format!(r#"{{"id":{},"status":"{status}"}}"#, call.order))
    }
}

fn play(source: &str, seed: u64) -> (World, Shop, bool) {
    let (mut world, mut shop, mut dice) = (world_at(13, source), Shop::default(), Dice(seed));
    let (mut open, mut erased): (Vec<OpenCall>, BTreeSet<_>) = Default::default();
    for step in 0..160 {
        if dice.below(40) == 0 {
            let renamed = source.replace("fact: order", &format!("fact: order{step}"));
            activate_source(&mut world, &renamed.replace("facts.order", &format!("facts.order{step}")));
        }
        if dice.below(60) == 0 {
            let all = payloads(&world, dice.pick(&[INPUT_ROLE, OUTPUT_ROLE, END_USER_ROLE]));
            all.last()
                .filter(|payload| erased.insert(**payload))
                .into_iter()
                .for_each(|payload| erase(&mut world, *payload));
        }
        if open.is_empty() || (open.len() < 4 && dice.below(3) == 0) {
            let tool = dice.pick(&["get_order", "get_order", "cancel", "cancel", "refund"]);
            let (order, user) = (dice.below(if tool == "refund" { 6 } else { 2 }), dice.pick(&["ann", "ann", "bob"]));
            let ticket =
                request(&mut world, for_user(user, call(tool, &format!(r#"{{"id":{order},"amount":{AMOUNT}}}"#))));
            let is_allowed = ticket.decision.verdict == Verdict::Allow;
            open.extend(is_allowed.then_some(OpenCall {
                ticket,
                tool,
                order,
                user,
                is_started: false,
                has_timed_out: false,
                result: None,
            }));
            continue;
        }
        let mut call = open.swap_remove(dice.below(open.len() as u64) as usize);
        match &call.result {
            None if !call.is_started && call.ticket.redeem(&mut world) != [Redeemed] => continue,
            None if !call.is_started => call.is_started = true,
            None if !call.has_timed_out && dice.below(8) == 0 => {
                call.ticket.finish(&mut world, Completion::Unknown, "");
                call.has_timed_out = true;
            }
            None => call.result = Some(shop.run(&call, dice.below(5) > 0)),
            Some((has_effect, output)) => {
                let known = if *has_effect { Completion::Success } else { Completion::Failure };
                let output = if dice.below(8) == 0 { r#""done""# } else { output };
                let is_lost = !call.has_timed_out && dice.below(12) == 0;
                call.ticket.finish(&mut world, if is_lost { Completion::Unknown } else { known }, output);
                continue;
            }
        }
        open.push(call);
    }
    (world, shop, !erased.is_empty())
}

#[test]
fn no_history_cancels_or_refunds_twice_or_overspends() {
    let seeds = std::env::var("ASSENT_SEEDS").map_or(12, |seeds| seeds.parse().unwrap());
    let (mut cancelled, mut refunded) = (0, 0);
    let [overwriting, excluding] = [OVERWRITES, EXCLUDES]
        .map(|changes| changes.iter().rev().fold(SHOP.to_owned(), |source, (old, new)| source.replace(old, new)));
    for (seed, source) in (1..=seeds).flat_map(|seed| [(seed, SHOP), (seed, &overwriting), (seed, &excluding)]) {
        let (world, shop, has_erased) = play(source, seed);
        assert_eq!(shop.violations, [""; 0], "seed {seed} of {source}");
        (cancelled, refunded) = (cancelled + shop.cancelled.len(), refunded + shop.refunded.len());
        if seed % 4 == 0 {
            if has_erased { replays_without_erased(&world) } else { replays(&world) }
        }
    }
    assert!(cancelled as u64 >= seeds / 2 && refunded as u64 >= seeds, "honest calls run: {cancelled}, {refunded}");
}

#[test]
fn negative_control_each_part_of_the_policy_is_needed() {
    for (part, weaker) in [
        (", forget: [{fact: order, key: args.id}]", ""),
        ("!(args.id in facts.refunded)", "true"),
        ("limit: 100", "limit: 900"),
    ] {
        let source = SHOP.replace(part, weaker);
        assert!((1..=12).any(|seed| !play(&source, seed).1.violations.is_empty()), "{part}");
    }
}

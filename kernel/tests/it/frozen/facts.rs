//! Examples of the records of facts and counters. Their fields are private, so a short history makes them.

use assent_kernel::state::{Record, StateKey};

use crate::call_lifecycle::{for_user, me, world_at};
use crate::support::desk::{call, perform, start, user_input_of};

const SOURCE: &str = "
form: short
tools: [{name: tool, remember: [{fact: fact, key: args.key, value: result, max_age: 1h}]}]
budgets: [{id: budget, amount: args.amount, key: end_user, limit: 100, per: day}]
rules: [{decision: allow}]
";

pub fn records() -> Vec<(StateKey, Record)> {
    let mut world = world_at(13, SOURCE);
    world.must(me(), user_input_of("end-user", "run-1", "words"));
    perform(&mut world, for_user("end-user", call("tool", r#"{"key":"row","amount":1.5}"#)), "[7]");
    start(&mut world, for_user("end-user", call("tool", r#"{"key":"running","amount":2}"#)));
    let kinds: [fn(&StateKey) -> bool; 4] = [
        |key| matches!(key, StateKey::Facts(..)),
        |key| matches!(key, StateKey::FactDefinitions(..)),
        |key| matches!(key, StateKey::Counters(..)),
        |key| matches!(key, StateKey::Derived(..)),
    ];
    let last = |is_kind: fn(&StateKey) -> bool| {
        world.state.records().filter(|(key, _)| is_kind(key)).max_by_key(|(key, _)| *key).unwrap()
    };
    kinds.map(last).map(|(key, record)| (key.clone(), Record::clone(record))).to_vec()
}

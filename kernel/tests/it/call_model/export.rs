//! Histories with the model's expectations, for the test that plays them through a real node, the gateway and the Python SDK.

use serde_json::{Value, json};

use super::history::{APPROVERS, Action, CONVERSATIONS, Conduct, Policy, Terms, Vote, generate};
use super::model::Model;
use super::state::{Effect, Step};
use crate::support::archive::repository;

/// Together these reach every state, a modified and a two-vote grant, each kill switch and a full cap.
const SEEDS: [u64; 8] = [0, 1, 2, 3, 65, 89, 115, 411];

fn word(value: impl core::fmt::Debug) -> String {
    format!("{value:?}").to_lowercase()
}

/// A step as JSON; `None` if it needs a clock, or control over tokens and request ids that an SDK does not give.
fn described(step: &Step) -> Option<Value> {
    Some(match step {
        Step::Call { conduct: Conduct::Hold | Conduct::Crash, .. } => return None,
        Step::Call { origin, amount, conduct } => {
            let known = CONVERSATIONS[origin.conversation];
            json!({"do": word(conduct), "run": origin.run, "user": known.user, "hidden": known.hides_parameters, "amount": amount})
        }
        Step::Vote { approver, vote: Vote::Modify(amount), .. } => {
            json!({"do": "modify", "by": APPROVERS[*approver], "amount": amount})
        }
        Step::Vote { approver, vote, .. } => json!({"do": word(vote), "by": APPROVERS[*approver]}),
        Step::Activate { policy, revision } => {
            json!({"do": "activate", "policy": policy.source(Terms::Contract, *revision)})
        }
        Step::Switch { switch, engaged } => {
            json!({"do": if *engaged { "engage" } else { "release" }, "switch": word(switch)})
        }
        Step::CloseRun { run } => json!({"do": "close", "run": run}),
        Step::Resend { .. }
        | Step::Redeem { .. }
        | Step::Settle { .. }
        | Step::Erase { .. }
        | Step::LookUp { .. }
        | Step::Person { .. } => {
            return None;
        }
    })
}

fn history(seed: u64) -> Vec<Value> {
    let mut model = Model::new(Terms::Contract);
    let mut lines = vec![json!({"do": "begin", "seed": seed, "policy": Policy::FIRST.source(Terms::Contract, 0)})];
    for (_, action) in generate(seed, Terms::Contract, 70).into_iter().filter(|(tenant, _)| *tenant == 0) {
        lines.extend(matches!(action, Action::Restart | Action::Wait { .. }).then(|| json!({"do": "restart"})));
        let Some((step, mut line)) = model.resolve(action).and_then(|step| Some((step.clone(), described(&step)?)))
        else {
            continue;
        };
        let (effect, call) = model.apply(&step);
        line["call"] = json!(call);
        line["expect"] = match effect {
            Effect::Runs(amount) => json!({"runs": amount}),
            Effect::Counted(counted) => json!({"counted": counted}),
            other => json!(word(other)),
        };
        lines.push(line);
    }
    let calls = model.calls.iter().map(|call| json!({"state": word(call.state), "requested": call.requested, "ran": call.has_started.then_some(call.amount)}));
    lines.push(json!({"do": "end", "calls": calls.collect::<Vec<_>>()}));
    lines
}

#[test]
fn the_exported_histories_are_the_models() {
    let path = repository().join("testdata/call-histories.jsonl");
    let made: String = SEEDS.into_iter().flat_map(history).map(|line| line.to_string() + "\n").collect();
    if std::env::var_os("ASSENT_BLESS").is_some() {
        std::fs::write(&path, &made).unwrap();
    }
    assert!(std::fs::read_to_string(path).unwrap() == made, "run this test with ASSENT_BLESS=1");
}

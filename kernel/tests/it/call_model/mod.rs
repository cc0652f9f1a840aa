//! A model-based test of calls. Seeded histories run against a [reference model](model) and the kernel. After every step the two must have the same
//! effect, so nothing runs without its own grant, and what the model allows does run. The tool's own record must respect the cap, and the
//! [reader](views) must agree with it.
//!
//! `ASSENT_SEEDS` sets the number of histories.

mod driver;
mod export;
mod history;
mod model;
mod people;
mod state;
mod views;

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::command::{CommandBody, Genesis};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::rules::version_in_force;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{Seq, Time};

use crate::replay::{record, run};
use crate::support::erasure::{in_leaves, replays_without_erased};
use crate::support::*;
use driver::Driver;
use history::{Action, CAP, CONVERSATIONS, CUSTOMER_CAP, Conduct, History, Terms, Vote, generate};
use model::Model;
use state::{Effect, State};

const TENANTS: [&str; 2] = ["acme", "zeta"];
const STEPS: usize = 40;

/// The first step whose effect, or after which the reader's view, differs from the model's.
#[derive(Debug)]
struct Mismatch {
    step: usize,
    expected: Effect,
    actual: Effect,
    view: Option<String>,
}

struct Trial {
    world: World,
    reader: views::Reader,
    tenants: [(Model, Driver); 2],
}

impl Trial {
    fn new((version, terms): (u32, Terms)) -> Trial {
        let mut world = World::new(1);
        world.must(operator(), CommandBody::Genesis(Box::new(Genesis { created: created(version), ..genesis() })));
        let tenants = TENANTS.map(|tenant| (Model::new(terms), Driver::new(&mut world, tenant, (version, terms))));
        Trial { world, reader: views::Reader::default(), tenants }
    }

    fn play(&mut self, history: &History, mut after_step: impl FnMut(&Trial)) -> Result<(), Mismatch> {
        for (number, (tenant, action)) in history.iter().enumerate() {
            let (model, driver) = &mut self.tenants[*tenant];
            match (action, model.resolve(*action)) {
                (Action::Wait { minutes }, _) => self.wait(*minutes),
                (Action::Restart, _) => self.world.through_snapshot(),
                (_, None) => continue,
                (_, Some(step)) => {
                    let (expected, call) = model.apply(&step);
                    let actual = driver.perform(&mut self.world, &step, call.unwrap_or_default());
                    if actual != expected {
                        return Err(Mismatch { step: number, expected, actual, view: None });
                    }
                }
            }
            self.reader.catch_up(&self.world);
            let now = Time(self.world.clock);
            let view = self.tenants.iter().find_map(|(model, driver)| self.reader.difference(now, model, driver));
            if view.is_some() && version_in_force(&self.world.state) >= 13 {
                return Err(Mismatch { step: number, expected: Effect::Nothing, actual: Effect::Nothing, view });
            }
            after_step(self);
        }
        Ok(())
    }

    fn wait(&mut self, minutes: u64) {
        self.world.clock += minutes * 60 * SECOND;
        while !matches!(self.world.send(node(), CommandBody::Tick), CommandAnswer::Refused(_)) {}
        self.tenants.iter_mut().for_each(|(model, _)| model.wait(minutes));
    }

    fn check_caps(&self) {
        for (model, driver) in &self.tenants {
            let (mut days, mut customers) = (BTreeMap::<_, i64>::new(), BTreeMap::<_, i64>::new());
            for ran in driver.executions.values().filter(|ran| ran.may_have_paid) {
                *days.entry(ran.day).or_default() += ran.amount.max(0);
                *customers.entry((ran.day, ran.user)).or_default() += ran.amount.max(0);
            }
            assert!(
                model.terms != Terms::Facts || customers.values().all(|paid| *paid <= CUSTOMER_CAP),
                "{customers:?}"
            );
            assert!(days.values().all(|paid| *paid <= CAP), "{days:?}");
        }
    }

    /// No leaf names an end user, the record replays, and after two days only calls without an outcome have records.
    fn check_aftermath(&mut self, history: &History) {
        assert!(!in_leaves(&self.world, 0, "customer-"));
        self.wait(3_003);
        let is_left = |key: &&StateKey| {
            use StateKey::*;
            matches!(
                key,
                Approval(..)
                    | ApprovalDetails(..)
                    | ApprovedDecision(..)
                    | DecisionStatus(..)
                    | EndUsers(..)
                    | LeaseIndex(..)
                    | PendingCall(..)
                    | PendingPayload(..)
                    | RefusedCall(..)
                    | StandingApproval(..)
            )
        };
        self.wait(1_505);
        let left: Vec<_> = self.world.state.records().map(|(key, _)| key).filter(is_left).collect();
        assert!(left.is_empty(), "{left:?}\n{history:#?}");
        // Only calls with an unknown outcome stay open.
        let exists = |seq: &Seq| self.world.state.get(&StateKey::Outstanding(seq.0)).is_some();
        for (_, record) in self.world.state.records() {
            if let Record::OpenCalls(open) = &**record {
                assert!(open.suspended.is_empty() && open.started.iter().all(exists), "{open:?}\n{history:#?}");
            }
        }
        let (entries, book) = record(&self.world);
        assert_eq!(run(&entries, &book).1, [], "{history:?}");
        if in_leaves(&self.world, 0, "assent.payload.erased") {
            replays_without_erased(&self.world);
        }
    }
}

fn mismatch(version: (u32, Terms), history: &History) -> Option<Mismatch> {
    Trial::new(version).play(history, |_| {}).err()
}

/// Removes every step that the mismatch does not need.
fn shrink(version: (u32, Terms), mut history: History) -> Option<(History, Mismatch)> {
    let mut found = mismatch(version, &history)?;
    history.truncate(found.step + 1);
    for at in (0..found.step).rev().chain((0..found.step).rev()) {
        let mut shorter = history.clone();
        if at < shorter.len() {
            shorter.remove(at);
        }
        if let Some(other) = mismatch(version, &shorter) {
            shorter.truncate(other.step + 1);
            (history, found) = (shorter, other);
        }
    }
    Some((history, found))
}

/// Plays every second history, so that the two halves can run concurrently.
fn play_part(part: u64, terms: Terms) {
    let seeds: u64 = std::env::var("ASSENT_SEEDS").map_or(2_000, |count| count.parse().unwrap());
    // Those with people are twice as long.
    let seeds = if terms == Terms::People { seeds / 4 } else { seeds };
    let mut states = BTreeSet::new();
    for seed in (part..seeds).step_by(2) {
        let (history, mut trial) = (generate(seed, terms, STEPS), Trial::new((13, terms)));
        let played = trial.play(&history, |trial| {
            trial.check_caps();
            states.extend(trial.tenants[0].0.calls.iter().map(|call| call.state));
        });
        assert!(played.is_ok(), "seed {seed}: {:?}", shrink((13, terms), history));
        if seed % 8 < 2 {
            trial.check_aftermath(&history);
        }
    }
    assert_eq!(states.len(), State::Expired as usize + 1, "the histories reach only {states:?}");
}

#[test]
fn the_kernel_follows_the_model_with_a_contract() {
    play_part(0, Terms::Contract);
}

#[test]
fn the_kernel_follows_the_model_with_facts_and_keyed_budgets() {
    play_part(1, Terms::Facts);
}

/// Nobody counts twice, approves the call of an agent that they own, or votes after leaving or without their group.
#[test]
fn the_kernel_follows_the_model_while_people_join_move_and_leave() {
    play_part(0, Terms::People);
}

/// A history without what version 12 would refuse.
fn for_version_12(mut history: History) -> History {
    history.retain(|(_, action)| match action {
        Action::Call { conversation, conduct, .. }
        | Action::Repeat { conversation: Some(conversation), conduct, .. } => {
            CONVERSATIONS[*conversation].user.is_none() && *conduct != Conduct::Suspend
        }
        Action::Repeat { conduct, .. } | Action::Resend { conduct, .. } => *conduct != Conduct::Suspend,
        Action::Activate(policy) => !policy.binds_to_run,
        _ => true,
    });
    history
}

/// The name of the fault that a shrunk history shows.
fn fault(history: &History, found: &Mismatch) -> Option<&'static str> {
    let has = |wanted: fn(&Action) -> bool| history.iter().any(|(_, action)| wanted(action));
    let activates = has(|action| matches!(action, Action::Activate(_)));
    let approves = has(|action| matches!(action, Action::Vote { vote: Vote::Approve, .. }));
    let denies = has(|action| matches!(action, Action::Vote { vote: Vote::Deny, .. }));
    let fails = has(|action| {
        matches!(action, Action::Call { conduct: Conduct::Fail, .. } | Action::Repeat { conduct: Conduct::Fail, .. })
    });
    let is_negative = has(|action| matches!(action, Action::Call { amount: ..0, .. }));
    assert_eq!(found.view, None);
    Some(match (found.expected, found.actual) {
        (Effect::Stops, Effect::Runs(_) | Effect::Waits) if is_negative => "a negative amount lifts the cap",
        (Effect::Stops, Effect::Runs(_) | Effect::Waits) if denies && activates => {
            "a refusal is lost after an activation"
        }
        (Effect::Runs(_), Effect::Stops) if approves && history.len() == 3 => "an approved call is charged twice",
        (Effect::Runs(_) | Effect::Waits, Effect::Stops) if fails && !approves => "failed calls use up the sum",
        (Effect::Counted(true), Effect::Counted(false)) if activates => "an activation voids a request",
        (Effect::Counted(true), Effect::Counted(false)) if approves && denies => "an approval cannot be withdrawn",
        (Effect::Waits, Effect::Runs(_)) if approves => "an approval goes to another customer",
        (Effect::Waits, Effect::Stops) if denies => "a refusal reaches another customer",
        _ => return None,
    })
}

/// The negative control.
#[test]
fn the_model_finds_the_faults_of_version_12() {
    let mut faults = BTreeSet::new();
    for seed in 0..2_000 {
        let shrunk = shrink((12, Terms::Contract), for_version_12(generate(seed, Terms::Contract, STEPS / 2)));
        faults.extend(shrunk.and_then(|(history, found)| fault(&history, &found)));
        if faults.len() == 7 {
            return println!("after {seed} histories: {faults:#?}");
        }
    }
    panic!("{faults:#?}");
}

#[test]
fn an_approved_call_ends_with_its_run_after_a_stopped_attempt() {
    let (back, conversation, conduct) = (0, 3, Conduct::Succeed);
    let actions = [
        Action::Call { conversation, amount: 400, conduct },
        Action::Vote { back, approver: 0, vote: Vote::Approve },
        Action::Toggle(history::Switch::Tenant),
        Action::Resend { back, conduct },
        Action::CloseRun { conversation },
    ];
    Trial::new((13, Terms::Contract)).play(&actions.map(|action| (0, action)).to_vec(), |_| {}).unwrap();
}

#[test]
fn a_replay_explains_a_stopped_call_whose_approval_is_erased() {
    let (back, conduct) = (0, Conduct::Succeed);
    let actions = [
        Action::Call { conversation: 0, amount: 400, conduct },
        Action::Vote { back, approver: 0, vote: Vote::Approve },
        Action::Toggle(history::Switch::Tool),
        Action::Repeat { back, conversation: None, conduct },
        Action::Erase { back },
    ];
    let (history, mut trial) = (actions.map(|action| (0, action)).to_vec(), Trial::new((13, Terms::Contract)));
    trial.play(&history, |_| {}).unwrap();
    trial.check_aftermath(&history);
}

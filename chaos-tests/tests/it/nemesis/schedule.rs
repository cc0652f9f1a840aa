//! The schedule of a seed: the cluster's shape and rounds of overlapping faults.

use std::fmt;
use std::time::Duration;

use assent_chaos_tests::support::dice::Dice;

use super::network::Mode;

/// Faults in addition to one of each kind.
const EXTRA_FAULTS: usize = 2;
/// Clock offsets in seconds. All exceed the tolerance for request ids, so a clock that moved the ledger's time would stop all clients.
const OFFSETS: [i64; 4] = [-86_400, -3_600, 3_600, 86_400];

/// The node that a fault is aimed at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// The leader at the time of the injection.
    Leader,
    /// The node at this position.
    Node(usize),
}

/// The links that a partition cuts, seen from the target's side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    Both,
    Outgoing,
    Incoming,
}

/// A fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Separates `side` nodes, starting with the target, from the next `others`. Remaining nodes reach both groups.
    Partition { side: usize, others: usize, direction: Direction, mode: Mode },
    /// SIGSTOP.
    Pause,
    /// SIGKILL for the target, or for every process.
    Kill { all: bool },
    /// Syncs in the target's data directory do not return.
    HangingDisk,
    /// Moves the hosted node's clock. If the target is the leader, that node is asked to lead first.
    ClockJump { seconds: i64 },
    /// Removes the target from the cluster; healing adds it as a learner and then as a voter.
    MembershipChange,
}

impl Fault {
    /// Its name in totals.
    pub const fn kind(self) -> &'static str {
        match self {
            Fault::Partition { direction: Direction::Both, .. } => "symmetric partition",
            Fault::Partition { .. } => "one-way partition",
            Fault::Pause => "pause",
            Fault::Kill { .. } => "kill",
            Fault::HangingDisk => "hanging disk",
            Fault::ClockJump { .. } => "clock jump",
            Fault::MembershipChange => "membership change",
        }
    }
}

/// A fault, and the time until the next step or the end of the round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    pub fault: Fault,
    pub target: Target,
    pub wait: Duration,
}

/// Faults that accumulate and are healed together.
#[derive(Debug, PartialEq, Eq)]
pub struct Round {
    pub steps: Vec<Step>,
    /// Whether the cluster may recover before the next round.
    pub recover: bool,
}

/// Everything that a seed determines.
#[derive(Debug, PartialEq, Eq)]
pub struct Schedule {
    pub seed: u64,
    pub nodes: usize,
    /// Whether node 0 runs in the test's process. Its clock can then jump, but it cannot be paused, killed or given a hanging disk.
    pub hosted: bool,
    /// Whether the Raft log is so short that a lagging node needs a snapshot.
    pub short_log: bool,
    pub rounds: Vec<Round>,
}

impl Schedule {
    /// Whether the nodes prune, each with another window and one not at all.
    pub const fn prunes(&self) -> bool {
        self.seed % 4 != 3
    }

    /// Every kind of fault at least once, shuffled into rounds of one to three.
    pub fn of(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let (nodes, hosted) = (if seed.is_multiple_of(2) { 3 } else { 5 }, seed % 3 != 2);
        let mut faults = one_of_each(&mut dice, nodes, hosted);
        for _ in 0..EXTRA_FAULTS {
            let more = one_of_each(&mut dice, nodes, hosted);
            faults.push(pick(&mut dice, &more));
        }
        let mut rounds = Vec::new();
        while !faults.is_empty() {
            let mut steps = Vec::new();
            for _ in 0..pick(&mut dice, &[1, 2, 3, 3]).min(faults.len()) {
                let fault = faults.swap_remove(below(&mut dice, faults.len()));
                let any = Target::Node(below(&mut dice, nodes));
                steps.push(Step {
                    fault,
                    target: pick(&mut dice, &[Target::Leader, any]),
                    wait: dice.millis(50, 1200),
                });
            }
            // Long enough for an election with all of the round's faults in place.
            steps.last_mut().unwrap().wait = dice.millis(1500, 3500);
            rounds.push(Round { steps, recover: faults.is_empty() || dice.below(4) > 0 });
        }
        Schedule { seed, nodes, hosted, short_log: dice.below(2) == 0, rounds }
    }

    /// The steps of all rounds.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.rounds.iter().flat_map(|round| &round.steps)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "schedule: {} nodes, node 0 hosted: {}, short log: {}", self.nodes, self.hosted, self.short_log)?;
        for round in &self.rounds {
            for Step { fault, target, wait } in &round.steps {
                writeln!(f, "  {fault:?} at {target:?}, wait {wait:?}")?;
            }
            writeln!(f, "  heal{}", if round.recover { " and recover" } else { "" })?;
        }
        Ok(())
    }
}

fn one_of_each(dice: &mut Dice, nodes: usize, hosted: bool) -> Vec<Fault> {
    let one_way = pick(dice, &[Direction::Outgoing, Direction::Incoming]);
    let mut faults = vec![Fault::Pause, Fault::Kill { all: dice.below(4) == 0 }, Fault::HangingDisk];
    for direction in [Direction::Both, one_way] {
        let side = 1 + below(dice, nodes / 2);
        let others = nodes - side - pick(dice, &[0, 0, 1]);
        faults.push(Fault::Partition { side, others, direction, mode: pick(dice, &[Mode::Hold, Mode::Reset]) });
    }
    faults.push(Fault::MembershipChange);
    faults.extend(hosted.then(|| Fault::ClockJump { seconds: pick(dice, &OFFSETS) }));
    faults
}

/// A position in a list of this length.
pub fn below(dice: &mut Dice, length: usize) -> usize {
    dice.below(length as u64) as usize
}

fn pick<T: Copy>(dice: &mut Dice, choices: &[T]) -> T {
    choices[below(dice, choices.len())]
}

#[test]
fn a_seed_fixes_a_schedule_with_every_kind_of_fault() {
    for seed in 0..60 {
        let schedule = Schedule::of(seed);
        assert_eq!(schedule, Schedule::of(seed));
        assert_ne!(schedule.rounds, Schedule::of(seed + 6).rounds);
        let kinds: std::collections::BTreeSet<_> = schedule.steps().map(|step| step.fault.kind()).collect();
        assert_eq!(kinds.len(), 6 + usize::from(schedule.hosted), "{schedule}");
    }
}

//! Injects the faults of a schedule, observes whether each took effect, and heals them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use assent_chaos_tests::support::health;
use futures::future::join_all;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::clients::Clients;
use super::history::{Injection, Recorder};
use super::network::{Cut, Link};
use super::schedule::{Direction, Fault, Schedule, Step, Target};
use super::testbed::Testbed;
use super::{PATIENCE, eventually};

/// How long an injection waits to learn who leads; paused nodes never respond.
const LEADER_TIMEOUT: Duration = Duration::from_millis(300);

/// Runs the schedule. Returns whether the cluster recovered whenever it had to; if not, the remaining rounds are skipped.
pub async fn run(testbed: &mut Testbed, schedule: &Schedule, clients: &Clients, recorder: &Recorder) -> bool {
    let mut nemesis = Nemesis {
        testbed,
        clients,
        recorder,
        active: Vec::new(),
        killed: BTreeSet::new(),
        paused: BTreeSet::new(),
        membership_changed: false,
    };
    if !nemesis.recover().await {
        return false;
    }
    for round in &schedule.rounds {
        for step in &round.steps {
            nemesis.inject(step).await;
            sleep(step.wait).await;
        }
        nemesis.heal().await;
        if round.recover && !nemesis.recover().await {
            return false;
        }
    }
    // One fault can mask another, and a slow machine can outlast one. A kind without any effect is repeated alone until it has one.
    for step in schedule.steps() {
        if !recorder.history().faults.iter().any(|fault| fault.kind == step.fault.kind() && fault.took_effect) {
            nemesis.inject(&Step { target: Target::Leader, ..*step }).await;
            eventually(PATIENCE, async || nemesis.observe()).await;
            sleep(step.wait).await;
            nemesis.heal().await;
            if !nemesis.recover().await {
                return false;
            }
        }
    }
    true
}

/// The observation that proves a fault's effect.
enum Effect {
    Traffic(Arc<Cut>),
    Stopped {
        pid: Option<u32>,
    },
    Killed(bool),
    SyncHeld {
        node: usize,
        before: u64,
    },
    ClockOff,
    /// A task that ends when the removal is committed.
    Removal(JoinHandle<()>),
}

struct Nemesis<'a> {
    testbed: &'a mut Testbed,
    clients: &'a Clients,
    recorder: &'a Recorder,
    /// The faults in place, each with its position in the history.
    active: Vec<(usize, Effect)>,
    killed: BTreeSet<usize>,
    paused: BTreeSet<usize>,
    membership_changed: bool,
}

impl Nemesis<'_> {
    async fn inject(&mut self, step: &Step) {
        let leader = self.testbed.operator().leader(LEADER_TIMEOUT).await;
        let mut node = match step.target {
            Target::Leader => leader.unwrap_or(0),
            Target::Node(node) => node,
        };
        match step.fault {
            Fault::Pause | Fault::Kill { .. } | Fault::HangingDisk => node = node.max(self.testbed.processes().start),
            Fault::ClockJump { .. } => node = 0,
            Fault::Partition { .. } | Fault::MembershipChange => {}
        }
        // A kill would erase the evidence of an earlier pause.
        self.observe();
        let (start, kind) = (self.recorder.now(), step.fault.kind());
        let effect = self.apply(step, node).await;
        let detail = format!("{:?} at node {node}, leader {leader:?}", step.fault);
        let position = self.recorder.update(|history| {
            history.faults.push(Injection { kind, detail, start, end: start, took_effect: false });
            history.faults.len() - 1
        });
        self.active.push((position, effect));
    }

    async fn apply(&mut self, step: &Step, node: usize) -> Effect {
        let operator = self.testbed.operator();
        match step.fault {
            Fault::Partition { side, others, direction, mode } => {
                let order: Vec<_> = (0..self.testbed.members.len()).cycle().skip(node).take(side + others).collect();
                Effect::Traffic(self.testbed.network.cut(links(&order[..side], &order[side..], direction), mode))
            }
            Fault::Pause => {
                let pid = self.testbed.cluster.pid(node).unwrap();
                if pid.is_some() {
                    self.testbed.cluster.pause(node).unwrap();
                    self.paused.insert(node);
                }
                Effect::Stopped { pid }
            }
            Fault::Kill { all } => {
                let before = self.killed.len();
                for node in if all { self.testbed.processes() } else { node..node + 1 } {
                    // A process that exited on its own is not restarted: the checker reports it.
                    if self.testbed.cluster.pid(node).unwrap().is_some() {
                        self.testbed.cluster.kill(node).unwrap();
                        self.paused.remove(&node);
                        self.killed.insert(node);
                    }
                }
                Effect::Killed(self.killed.len() > before)
            }
            Fault::HangingDisk => {
                let before = self.testbed.disks[node].syncs_held();
                self.testbed.disks[node].stall();
                Effect::SyncHeld { node, before }
            }
            Fault::ClockJump { seconds } => {
                self.testbed.hosted.as_ref().unwrap().clock.set_offset(seconds);
                if step.target == Target::Leader {
                    // Other faults may prevent the transfer.
                    let _ = timeout(Duration::from_secs(1), operator.transfer_leadership(node)).await;
                }
                Effect::ClockOff
            }
            Fault::MembershipChange => {
                self.membership_changed = true;
                Effect::Removal(tokio::spawn(async move {
                    while operator.set_voters(Some(node)).await.is_err() {
                        sleep(Duration::from_millis(200)).await;
                    }
                }))
            }
        }
    }

    /// Records which active faults have taken effect; true if all have.
    fn observe(&self) -> bool {
        let mut all = true;
        for (position, effect) in &self.active {
            let seen = match effect {
                Effect::Traffic(cut) => cut.took_effect(),
                Effect::Stopped { pid } => pid.is_some_and(is_stopped),
                Effect::Killed(any) => *any,
                Effect::SyncHeld { node, before } => self.testbed.disks[*node].syncs_held() > *before,
                Effect::ClockOff => reports_wrong_clock(self.testbed.cluster.nodes()[0].ports.http),
                Effect::Removal(task) => task.is_finished(),
            };
            self.recorder.update(|history| history.faults[*position].took_effect |= seen);
            all &= seen;
        }
        all
    }

    /// Ends all faults. A removed node is added again by [`Nemesis::recover`].
    async fn heal(&mut self) {
        self.observe();
        self.testbed.network.heal();
        self.testbed.disks.iter().for_each(|disk| disk.heal());
        self.testbed.hosted.iter().for_each(|hosted| hosted.clock.set_offset(0));
        for node in std::mem::take(&mut self.paused) {
            self.testbed.cluster.resume(node).unwrap();
        }
        for node in std::mem::take(&mut self.killed) {
            self.testbed.start_process(node);
        }
        for (position, effect) in std::mem::take(&mut self.active) {
            if let Effect::Removal(task) = effect {
                task.abort();
                let _ = task.await;
            }
            self.recorder.update(|history| history.faults[position].end = self.recorder.now());
        }
    }

    /// Waits until all nodes vote and each has acknowledged a new call.
    async fn recover(&mut self) -> bool {
        let (operator, clients) = (self.testbed.operator(), self.clients);
        let mut waiting: Vec<usize> = (0..self.testbed.members.len()).collect();
        let mut exited = false;
        let recovered = eventually(PATIENCE, async || {
            exited = self.testbed.cluster.running().len() < self.testbed.processes().len();
            if exited {
                return true;
            }
            // An interrupted change can leave a joint configuration that lists every voter, so one change must succeed.
            if self.membership_changed || !operator.all_vote().await {
                self.membership_changed = operator.set_voters(None).await.is_err();
            }
            let mut acknowledged = join_all(waiting.iter().map(|node| clients.probe(*node))).await.into_iter();
            waiting.retain(|_| !acknowledged.next().unwrap());
            waiting.is_empty() && !self.membership_changed && operator.all_vote().await
        })
        .await;
        let recovered = recovered && !exited;
        self.recorder.update(|history| history.recovery_failed |= !recovered);
        recovered
    }
}

fn links(side: &[usize], others: &[usize], direction: Direction) -> Vec<Link> {
    let pairs = side.iter().flat_map(|inside| others.iter().map(move |outside| (*inside, *outside)));
    let directed = |(inside, outside)| match direction {
        Direction::Both => vec![(inside, outside), (outside, inside)],
        Direction::Outgoing => vec![(inside, outside)],
        Direction::Incoming => vec![(outside, inside)],
    };
    pairs.flat_map(directed).collect()
}

fn is_stopped(pid: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|status| status.contains("State:\tT"))
}

fn reports_wrong_clock(http: u16) -> bool {
    let metrics = health::get(http, "/metrics");
    let ahead = metrics.lines().find_map(|line| line.strip_prefix("assent_clock_ahead_seconds ")?.parse::<f64>().ok());
    ahead.is_some_and(|seconds| seconds.abs() > 1_000.0)
}

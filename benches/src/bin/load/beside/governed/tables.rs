//! The report of the governed call: figures, CPU per process, and ratios.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::pace::Count;
use crate::spread::spread;
use crate::subject::Subject;

/// The part that a process plays in a turn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Generator,
    Gateway,
    Leader,
    Follower,
    /// A process of another system, whose background work takes CPU from this turn.
    Idle,
}

/// The measurements of one subject in one round.
#[derive(Default)]
pub struct Turn {
    pub count: Count,
    pub cpu: BTreeMap<Role, Duration>,
}

pub type Round = BTreeMap<Subject, Turn>;

const RATIOS: [(Subject, Subject); 17] = [
    (Subject::Gateway, Subject::Etcd),
    (Subject::Gateway, Subject::EtcdRows),
    (Subject::Gateway, Subject::PostgresRows),
    (Subject::Gateway, Subject::Unbatched),
    (Subject::Gateway, Subject::OtherGateway),
    (Subject::OtherGateway, Subject::Etcd),
    (Subject::OtherGateway, Subject::EtcdRows),
    (Subject::Identities, Subject::Etcd),
    (Subject::Identities, Subject::Gateway),
    (Subject::Lone, Subject::LoneEtcd),
    (Subject::Lone, Subject::LoneUnbatched),
    (Subject::Lone, Subject::OtherLone),
    (Subject::OtherLone, Subject::LoneEtcd),
    (Subject::Evaluate, Subject::Etcd),
    (Subject::Evaluate, Subject::OtherEvaluate),
    (Subject::OtherEvaluate, Subject::Etcd),
    (Subject::Many, Subject::EtcdMany),
];

/// The tables of rounds that have the same subjects.
pub fn text(rounds: &[Round]) -> String {
    let mut figures = "| Subject | Calls/s | p50 ms | p99 ms |\n|---|--:|--:|--:|\n".to_owned();
    let mut cpu =
        "| CPU µs per call | Load generator and tool | Gateway | Leader | All followers | Idle systems |\n".to_owned();
    cpu += "|---|--:|--:|--:|--:|--:|\n";
    for (subject, first) in rounds.iter().take(1).flatten() {
        let (name, turns) = (subject.name(), rounds.iter().filter_map(|round| round.get(subject)));
        let [p50, p99] = [500, 990].map(|share| spread(turns.clone().map(|turn| turn.count.millis(share))));
        figures += &format!("| {name} | {} | {p50} | {p99} |\n", spread(turns.clone().map(|turn| turn.count.rate())));
        let micros = |turn: &Turn, role| Some(turn.cpu.get(&role)?.as_secs_f64() * 1e6 / turn.count.written as f64);
        let cells = [Role::Generator, Role::Gateway, Role::Leader, Role::Follower, Role::Idle]
            .map(|role| spread(turns.clone().filter_map(|turn| micros(turn, role))));
        if !first.cpu.is_empty() {
            cpu += &format!("| {name} | {} |\n", cells.join(" | "));
        }
    }
    let mut ratios = "| Ratio | Result |\n|---|--:|\n".to_owned();
    for (ours, theirs) in RATIOS {
        let is_latency = ours.phase().clients == 1;
        let figure = |turn: &Turn| if is_latency { turn.count.millis(500) } else { turn.count.rate() };
        let ratio =
            spread(rounds.iter().filter_map(|round| Some(figure(round.get(&ours)?) / figure(round.get(&theirs)?))));
        if !ratio.is_empty() {
            let unit = if is_latency { "p50" } else { "calls/s" };
            ratios += &format!("| {} ÷ {}, {unit} | {ratio} |\n", ours.name(), theirs.name());
        }
    }
    format!("Medians of {} rounds, with minimum and maximum.\n\n{figures}\n{cpu}\n{ratios}\n", rounds.len())
}

//! The governed call through a real gateway, compared with a policy check in memory and two rows in a database.
//!
//! All systems run throughout and are loaded together first. The subjects then take turns, and a ratio is of one round.

mod callers;
mod gateway;
mod systems;
mod tables;
mod wire;

use std::path::Path;
use std::time::Duration;

use assent_testkit::binaries::Binaries;
use assent_testkit::error::Result;
use futures::future::try_join_all;

use crate::options::Options;
use crate::pace::{self, Count};
use crate::subject::Subject;
use crate::usage;
use callers::Caller;
use systems::Systems;
use tables::{Round, Turn};

/// Single callers alternate at this interval, because their latency follows the host's noise.
const LONE_SLICE: Duration = Duration::from_millis(100);
/// Unmeasured load in which a subject opens its connections.
const FIRST_LOAD: Duration = Duration::from_millis(300);

/// A subject and its callers, which keep their connections between rounds.
struct Load {
    subject: Subject,
    callers: Vec<Caller>,
}

impl Load {
    async fn run(&mut self, time: Duration) -> Result<Count> {
        let count = pace::run(&mut self.callers, self.subject.phase(), time).await?;
        count.check().map_err(|e| e.during(self.subject.name())).map(|()| count)
    }
}

/// Runs all rounds and returns the tables.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options) -> Result<String> {
    let subjects = options.subjects()?;
    let mut systems = Systems::start(folder, binaries, &subjects, options).await?;
    let tables = stages(&mut systems, &subjects, options).await;
    let stopped = systems.stop().await;
    tables.and_then(|tables| stopped.map(|()| tables))
}

async fn stages(systems: &mut Systems, subjects: &[Subject], options: &Options) -> Result<String> {
    let mut loads = Vec::new();
    for &subject in subjects {
        loads.push(Load { subject, callers: systems.callers(subject, options).await? });
    }
    eprintln!("loading for {} s", options.preload_seconds);
    let mut loaded = std::collections::BTreeSet::new();
    let first_of_each = loads.iter_mut().filter(|load| loaded.insert(load.subject.system()));
    try_join_all(first_of_each.map(|load| load.run(Duration::from_secs(options.preload_seconds)))).await?;
    // Plain evaluations come last: nobody redeems them, so they expire a minute later, in another subject's turn.
    let mut text = String::new();
    for is_plain in [false, true] {
        let is_own = |subject: &Subject| *subject != Subject::Etcd && subject.is_plain() == is_plain;
        if subjects.iter().any(is_own) || (is_plain && text.is_empty()) {
            let stage = loads.iter_mut().filter(|load| is_own(&load.subject) || load.subject == Subject::Etcd);
            text += &tables::text(&rounds(systems, stage.collect(), options).await?);
        }
    }
    Ok(text)
}

async fn rounds(systems: &mut Systems, mut loads: Vec<&mut Load>, options: &Options) -> Result<Vec<Round>> {
    for load in &mut loads {
        load.run(FIRST_LOAD).await?;
    }
    let (mut lone, mut crowds): (Vec<_>, Vec<_>) = loads.into_iter().partition(|load| load.callers.len() == 1);
    let mut rounds = Vec::new();
    for number in 1..=options.rounds {
        let mut round = Round::new();
        for load in &mut crowds {
            let processes = systems.processes(load.subject.system()).await?;
            let before: Vec<Duration> = processes.iter().map(|(_, pid)| usage::cpu(*pid)).collect();
            let mut turn = Turn { count: load.run(options.measured()).await?, ..Turn::default() };
            for ((role, pid), before) in processes.into_iter().zip(before) {
                *turn.cpu.entry(role).or_default() += usage::cpu(pid).saturating_sub(before);
            }
            eprintln!("round {number}, {}: {:.0}/s", load.subject.name(), turn.count.rate());
            round.insert(load.subject, turn);
        }
        let slices = options.measured().as_millis().div_ceil(LONE_SLICE.as_millis() * lone.len().max(1) as u128);
        for _ in 0..slices {
            // No subject always follows the same other one.
            lone.reverse();
            for load in &mut lone {
                round.entry(load.subject).or_default().count.append(&load.run(LONE_SLICE).await?);
            }
        }
        rounds.push(round);
    }
    Ok(rounds)
}

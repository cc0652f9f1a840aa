//! A large ledger beside a small one, in turns of half a second: a shared host changes its speed from second to second.
//!
//! Each stands still in the other's turn, so that neither compacts or anchors in time that is not counted.

use std::path::Path;
use std::time::{Duration, Instant};

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::Result;

use super::{PHASE, SMALL_ENTRIES, TOKENS_EXPIRE, fill};
use crate::drive::{self, Agent, CREDENTIAL};
use crate::options::Options;
use crate::pace::{self, Count};
use crate::spread::spread;

const TURN: Duration = Duration::from_millis(500);

/// The large ledger's decisions a second ÷ the small one's: of each round, and of all together, which no rare compaction escapes.
pub async fn beside_small(
    large: &mut Cluster,
    folder: &Path,
    binaries: &Binaries,
    options: &Options,
) -> Result<String> {
    let (mut ratios, mut all) = (Vec::new(), [Count::default(), Count::default()]);
    let (mut loaded_since, mut last) = (Instant::now(), Duration::ZERO);
    for _ in 0..options.rounds {
        // Expiring is a cost of the load and not of size, and the small ledger is too young for it.
        if loaded_since.elapsed() + 2 * last > TOKENS_EXPIRE {
            tokio::time::sleep(TOKENS_EXPIRE).await;
            loaded_since = Instant::now();
        }
        let begun = Instant::now();
        let counts = round(large, folder, binaries, options).await?;
        last = begun.elapsed();
        ratios.push(ratio(&counts));
        all.iter_mut().zip(&counts).for_each(|(all, count)| all.append(count));
    }
    Ok(format!("{}; all rounds together {:.2}", spread(ratios), ratio(&all)))
}

fn ratio([large, small]: &[Count; 2]) -> f64 {
    large.rate() / small.rate()
}

/// What the large ledger and a new small one came to.
async fn round(large: &mut Cluster, folder: &Path, binaries: &Binaries, options: &Options) -> Result<[Count; 2]> {
    signal(large, Cluster::pause)?;
    let mut small = drive::cluster(folder, binaries.clone(), options).await?;
    fill(&mut small, SMALL_ENTRIES, options).await?;
    signal(&mut small, Cluster::pause)?;
    let mut sides = [Side::of(large, options)?, Side::of(&mut small, options)?];
    by_turns(&mut sides, options.warm_up()).await?;
    let counts = by_turns(&mut sides, options.measured()).await?;
    signal(&mut small, Cluster::resume)?;
    drive::remove(small).await?;
    signal(large, Cluster::resume)?;
    Ok(counts)
}

/// A ledger that stands still, with its clients.
struct Side<'a> {
    cluster: &'a mut Cluster,
    agents: Vec<Agent>,
}

impl<'a> Side<'a> {
    fn of(cluster: &'a mut Cluster, options: &Options) -> Result<Self> {
        Ok(Side { agents: drive::agents(cluster, CREDENTIAL, PHASE, options)?, cluster })
    }

    async fn turn(&mut self) -> Result<Count> {
        signal(self.cluster, Cluster::resume)?;
        let count = pace::run(&mut self.agents, PHASE, TURN).await?;
        signal(self.cluster, Cluster::pause)?;
        count.check().map(|()| count)
    }
}

/// Gives each side so much time.
async fn by_turns(sides: &mut [Side<'_>; 2], time: Duration) -> Result<[Count; 2]> {
    let mut counts = [Count::default(), Count::default()];
    for _ in 0..time.as_millis().div_ceil(TURN.as_millis()) {
        for (side, count) in sides.iter_mut().zip(&mut counts) {
            count.append(&side.turn().await?);
        }
    }
    Ok(counts)
}

fn signal(cluster: &mut Cluster, send: fn(&mut Cluster, usize) -> Result<()>) -> Result<()> {
    (0..cluster.nodes().len()).try_for_each(|node| send(cluster, node))
}

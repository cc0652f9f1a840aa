//! One client at a time, in turns of a tenth of a second.
//!
//! A shared host changes its speed from second to second, and a lone client's latency follows it most. Here all systems of a round meet the
//! same seconds. For that they all run throughout, and idle in each other's turns.

use std::path::Path;
use std::time::Duration;

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};

use super::etcd::{Etcd, EtcdClient};
use super::postgres::{Postgres, PostgresClient};
use super::{Figures, LONE, note};
use crate::drive::{self, Agent, CREDENTIAL};
use crate::options::{Options, Peer};
use crate::pace::{self, Count};

const TURN: Duration = Duration::from_millis(100);

/// A running system with its client.
enum System {
    Assent(Box<Cluster>, Vec<Agent>),
    Etcd { _members: Box<Etcd>, client: Vec<EtcdClient> },
    Postgres(Box<Postgres>, Vec<PostgresClient>),
}

/// Gives Assent's figures, then those of each peer.
pub async fn round(folder: &Path, binaries: &Binaries, keys: &Path, options: &Options) -> Result<Vec<Figures>> {
    let mut systems = vec![(System::assent(&folder.join("ours"), binaries.clone(), options).await?, Count::default())];
    for (number, peer) in options.beside.iter().enumerate() {
        let system = System::of(peer, &folder.join(number.to_string()), keys, options).await;
        systems.push((system.map_err(|e| e.during(peer.name()))?, Count::default()));
    }
    for (system, _) in &mut systems {
        system.write_for(options.warm_up()).await?;
    }
    for _ in 0..options.measured().as_millis().div_ceil(TURN.as_millis()) {
        for (system, count) in &mut systems {
            count.merge(&system.write_for(TURN).await?);
        }
    }
    let mut all = Vec::new();
    for (system, count) in systems {
        system.stop().await?;
        let mut figures = Figures::new();
        note(&mut figures, LONE, &count)?;
        all.push(figures);
    }
    std::fs::remove_dir_all(folder).map_err(|e| HarnessError::at(folder, e))?;
    Ok(all)
}

impl System {
    async fn assent(folder: &Path, binaries: Binaries, options: &Options) -> Result<System> {
        let cluster = drive::cluster(folder, binaries, options).await?;
        let client = drive::agents(&cluster, CREDENTIAL, LONE, options)?;
        Ok(System::Assent(Box::new(cluster), client))
    }

    async fn of(peer: &Peer, folder: &Path, keys: &Path, options: &Options) -> Result<System> {
        std::fs::create_dir(folder).map_err(|e| HarnessError::at(folder, e))?;
        match peer {
            Peer::Build(programs) => System::assent(folder, Binaries::in_folder(programs)?, options).await,
            Peer::Etcd => {
                let etcd = Etcd::start(folder, keys).await?;
                Ok(System::Etcd { client: vec![etcd.connect().await?], _members: Box::new(etcd) })
            }
            Peer::Postgres => {
                let postgres = Postgres::start(folder, keys).await?;
                let client = vec![postgres.connect(LONE.batch).await?];
                Ok(System::Postgres(Box::new(postgres), client))
            }
        }
    }

    async fn write_for(&mut self, time: Duration) -> Result<Count> {
        match self {
            System::Assent(_, client) => pace::run(client, LONE, time).await,
            System::Etcd { client, .. } => pace::run(client, LONE, time).await,
            System::Postgres(_, client) => pace::run(client, LONE, time).await,
        }
    }

    async fn stop(self) -> Result<()> {
        match self {
            System::Assent(mut cluster, _) => cluster.stop_all().await,
            System::Etcd { .. } => Ok(()),
            System::Postgres(postgres, _) => postgres.stop().await,
        }
    }
}

//! A ledger on one node with a movable clock, and what is measured on it.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::{metric, readiness};
use assent_chaos_tests::support::hosted_node::WrongClock;
use assent_chaos_tests::support::real_cluster::{RealCluster, TENANT};
use assent_proto::v1;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::{Commands, Program};
use assent_testkit::ports;
use assent_testkit::process::Process;
use futures::StreamExt;

use crate::{clocked, traffic};

/// A window of two days is filled in steps of six hours.
const STEPS: u64 = 8;
const STEP_SECONDS: u64 = 6 * 3_600;
const CONCURRENT_RUNS: usize = 256;
const PATIENCE: Duration = Duration::from_secs(300);

pub struct Ledger {
    real: RealCluster,
    /// With the real `assentd`.
    commands: Commands,
    clock: WrongClock,
    prunes: bool,
    /// The ledger's size after each step.
    sizes: Vec<u64>,
}

async fn until(what: &str, pause_ms: u64, mut condition: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !condition().await {
        assert!(begun.elapsed() < PATIENCE, "waited in vain until {what}");
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
}

fn listens(port: u16) -> bool {
    TcpStream::connect(("127.0.0.1", port)).is_ok()
}

fn median_ms(mut times: Vec<Duration>) -> u64 {
    times.sort();
    times[times.len() / 2].as_millis() as u64
}

impl Ledger {
    pub async fn create(dir: &Path, url: &str, prunes: bool) -> Ledger {
        let origin = format!("assent.test/{}", dir.file_name().unwrap().display());
        let spec = ClusterSpec {
            origin,
            nodes: 1,
            spare_nodes: 1,
            seal_entries: 10_000,
            seal_seconds: 10,
            ..ClusterSpec::new(dir)
        };
        let mut cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
        let commands = cluster.commands().clone();
        let history = if prunes { "[history]\nkeep = '2d'" } else { "" };
        let anchor = format!("url = '{url}'\nlock = {{ mode = 'compliance', days = 365 }}\n{history}");
        cluster.edit_config(0, |text| text.replace("directory = \"../worm\"", &anchor)).unwrap();
        cluster.use_programs(Binaries { assentd: clocked::program(), ..Binaries::find().unwrap() });
        cluster.start_all().unwrap();
        cluster.found(&spec).await.unwrap();
        // Proves the lock. It also objects to a single node, so its exit code says nothing.
        commands.output(Program::Assent, &["--config", "client.toml", "doctor"]).await.unwrap();
        let real = RealCluster::settled(cluster, dir.to_owned()).await;
        let ledger = Ledger { real, commands, clock: WrongClock::default(), prunes, sizes: Vec::new() };
        assert_eq!(ledger.metric("storage_proven"), 1);
        ledger
    }

    pub fn metric(&self, name: &str) -> u64 {
        metric(self.real.cluster.nodes()[0].ports.http, &format!("assent_{name}"))
    }

    /// Fills one window and lets pruning catch up. Returns the node's mean resident bytes at the end of each step's load.
    pub async fn window(&mut self, calls: u64) -> u64 {
        let token = self.real.dir().join(format!("{TENANT}.token"));
        let agent = self.real.cluster.client_as(&token, Some(TENANT)).unwrap();
        let (runs, mut resident) = (calls / STEPS / traffic::RUN_CALLS, 0);
        for _ in 0..STEPS {
            let step = self.sizes.len() as u64;
            let numbers = futures::stream::iter(step * runs..(step + 1) * runs);
            numbers.for_each_concurrent(CONCURRENT_RUNS, |number| traffic::run(&agent, &self.clock, number)).await;
            resident += self.resident_bytes();
            self.sizes.push(self.metric("entries"));
            self.seal().await;
            self.clock.set_ahead((step + 1) * STEP_SECONDS);
            fs::write(self.real.dir().join(clocked::FILE), ((step + 1) * STEP_SECONDS).to_string()).unwrap();
            tokio::time::sleep(5 * clocked::READ_EVERY).await;
        }
        let floor = self.sizes.iter().rev().nth(STEPS as usize).copied().filter(|_| self.prunes).unwrap_or(0);
        until("the node has pruned", 200, async || self.metric("history_floor") >= floor).await;
        let mut last = 0;
        until("compaction has ended", 2_000, async || std::mem::replace(&mut last, self.database_bytes()) == last)
            .await;
        resident / STEPS
    }

    async fn seal(&self) {
        let operator = self.real.cluster.client().unwrap();
        let request = || v1::SealNowRequest { request_id: traffic::request_id(&self.clock) };
        until("a seal", 50, async || operator.seal_now(request(), traffic::deadline()).await.is_ok()).await;
    }

    fn resident_bytes(&mut self) -> u64 {
        let status =
            fs::read_to_string(format!("/proc/{}/status", self.real.cluster.pid(0).unwrap().unwrap())).unwrap();
        let kib = status.split("VmRSS:").nth(1).unwrap().split_whitespace().next().unwrap();
        kib.parse::<u64>().unwrap() << 10
    }

    /// Tables and blob files. The Raft log and RocksDB's own logs have fixed bounds.
    pub fn database_bytes(&self) -> u64 {
        let files = fs::read_dir(self.real.database(0)).unwrap().flatten();
        let data = files.filter(|file| file.path().extension().is_some_and(|kind| kind == "sst" || kind == "blob"));
        data.filter_map(|file| Some(file.metadata().ok()?.len())).sum()
    }

    /// From starting the process until it is ready.
    pub async fn start_ms(&mut self) -> u64 {
        let (port, mut times) = (self.real.cluster.nodes()[0].ports.http, Vec::new());
        for _ in 0..9 {
            self.real.cluster.stop(0).await.unwrap();
            let begun = Instant::now();
            self.real.cluster.start(0).unwrap();
            until("the node is ready", 2, async || listens(port) && readiness(port).0).await;
            times.push(begun.elapsed());
        }
        median_ms(times)
    }

    /// From adding an empty node as a learner until it has applied every entry.
    pub async fn join_ms(&self) -> u64 {
        median_ms(vec![self.join().await, self.join().await, self.join().await])
    }

    async fn join(&self) -> Duration {
        let (first, dir, new) = (&self.real.cluster.nodes()[0], self.real.dir().join("n2"), ports::free(4).unwrap());
        let mut text = fs::read_to_string(&first.config).unwrap().replace("n1", "n2");
        for (old, new) in
            [first.ports.http, first.ports.client, first.ports.peer, first.ports.http_api].iter().zip(&new)
        {
            text = text.replace(&format!(":{old}\""), &format!(":{new}\""));
        }
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join("assentd.toml"), text).unwrap();
        let init = ["init", "--config", "n2/assentd.toml", "--out", "n2/identity.json"];
        self.commands.run(Program::Assentd, &init).await.unwrap();
        let mut command = Command::new(clocked::program());
        command.args(["run", "--config"]).arg(dir.join("assentd.toml"));
        let mut process = Process::start(command, "n2", &dir.with_extension("log"), false).unwrap();
        until("the new node listens", 10, async || listens(new[0])).await;
        let cluster = async |verb: &str, what: &str| {
            self.commands.run(Program::Assent, &["--config", "client.toml", "cluster", verb, what]).await.unwrap()
        };
        let (size, begun) = (self.metric("entries"), Instant::now());
        cluster("add-learner", "n2/identity.json").await;
        until("the new node has caught up", 20, async || metric(new[0], "assent_entries") >= size).await;
        let took = begun.elapsed();
        let id = assent_node::config::identity::NodeIdentity::load(&dir.join("data")).unwrap().id;
        cluster("remove", &id.to_string()).await;
        process.kill();
        fs::remove_dir_all(dir).unwrap();
        took
    }
}

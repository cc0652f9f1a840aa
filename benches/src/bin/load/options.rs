//! The command line.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use assent_testkit::error::HarnessError;
use clap::{Parser, ValueEnum};

use crate::subject::{Subject, System};
use crate::tenants::Noise;

/// Starts three nodes on this machine and measures how many decisions per second they commit, and at what cost.
#[derive(Debug, Parser)]
#[command(name = "assent-load")]
pub struct Options {
    /// Clients that ask at the same time, one connection each; several numbers are measured one after the other.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 64])]
    pub clients: Vec<usize>,
    /// Decisions in one request: 1 is `Evaluate`, more is `EvaluateMany`.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 32])]
    pub batch: Vec<usize>,
    /// How long each combination is measured, in seconds.
    #[arg(long, default_value_t = 10)]
    pub seconds: u64,
    /// How long each combination runs before it is measured, in seconds.
    #[arg(long, default_value_t = 2)]
    pub warm_up_seconds: u64,
    /// How long each fsync probe runs, in seconds.
    #[arg(long, default_value_t = 3)]
    pub probe_seconds: u64,
    /// Verify every receipt in the load generator; the nodes make them in any case.
    #[arg(long, conflicts_with = "tenants")]
    pub verify: bool,
    /// Measure instead what offering and activating a bundle of ten thousand rules does to the decisions of one node under load.
    #[arg(long, group = "instead")]
    pub activation: bool,
    /// Measure instead how long it takes to restore a ledger of so many entries when all nodes are lost.
    #[arg(long, value_name = "ENTRIES", group = "instead")]
    pub restore: Option<u64>,
    /// Measure instead by turns with other systems: `etcd`, `postgres`, or a folder with the programs of another build.
    #[arg(long, value_delimiter = ',', value_parser = peer, group = "instead")]
    pub beside: Vec<Peer>,
    /// With `--beside`: one client only, in turns of a tenth of a second while all systems run.
    #[arg(long, requires = "beside")]
    pub lone: bool,
    /// With `--beside`: measure the governed call through a gateway, against a policy check with an intent row and an outcome row.
    #[arg(long, requires = "beside", conflicts_with_all = ["lone", "rate"])]
    pub governed: bool,
    /// The subjects of `--governed`; by default all that `--beside` permits, except unbatched, many and etcd-many.
    #[arg(long, value_delimiter = ',', requires = "governed")]
    subjects: Vec<Subject>,
    /// How long `--governed` loads all systems before the first round, in seconds.
    #[arg(long, default_value_t = 90, requires = "governed")]
    pub preload_seconds: u64,
    /// More environment for the gateways of `--governed`, `NAME=VALUE`; may be given several times.
    #[arg(long, value_parser = environment, requires = "governed")]
    pub gateway_env: Vec<(String, String)>,
    /// Measure instead what one tenant's flood does to the queue and to a neighbour.
    #[arg(long, group = "instead")]
    pub overload: bool,
    /// Measure instead the cost of a call with so many tenants, and a quiet tenant's latency beside a noisy one.
    #[arg(long, value_name = "COUNT", num_args = 0..=1, default_missing_value = "1000", group = "instead")]
    pub tenants: Option<NonZeroUsize>,
    /// With `--tenants`: also measure the flood with the programs in this directory.
    #[arg(long, value_name = "DIRECTORY", requires = "tenants")]
    pub baseline: Option<PathBuf>,
    /// With `--tenants`: measure only beside these kinds of noisy tenant.
    #[arg(long, value_delimiter = ',', requires = "tenants")]
    pub noise: Vec<Noise>,
    /// With `--tenants`: the kinds of noisy tenant that are also measured without a quota.
    #[arg(long, value_delimiter = ',', default_value = "flood", requires = "tenants")]
    pub unlimited: Vec<Noise>,
    /// Measure instead memory, start and speed of a ledger of so many entries. Each takes 2 KB of the disk, and 1.5 KB for every node.
    #[arg(long, value_name = "ENTRIES", group = "instead")]
    pub grow: Option<u64>,
    /// Rounds of `--beside`, `--grow` and `--tenants`.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// Open loop: so many requests are due each second, and latency counts from then.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub rate: Option<u32>,
    /// Nodes of the cluster.
    #[arg(long, default_value_t = 3, conflicts_with_all = ["beside", "activation", "restore"])]
    pub nodes: usize,
    /// The fleet whose tenant `acme` is asked for.
    #[arg(long, default_value = "examples/fleet")]
    pub fleet: PathBuf,
    /// Where assentd, assent and assent-verify are; by default beside this program.
    #[arg(long)]
    pub binaries: Option<PathBuf>,
    /// A folder on the disk to be measured; by default the system's folder for temporary files.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Leave the cluster's folder there afterwards, with its archive.
    #[arg(long)]
    pub keep: bool,
    /// The file that gets the report; by default it is printed.
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// More environment for the nodes, `NAME=VALUE`; may be given several times.
    #[arg(long, value_parser = environment)]
    pub node_env: Vec<(String, String)>,
    /// A collector that the nodes send the traces of 1 % of the calls to.
    #[arg(long, value_name = "URL")]
    pub otlp: Option<String>,
    /// A sentence for the report.
    #[arg(long)]
    pub note: Option<String>,
}

impl Options {
    /// The subjects of `--governed`, in the order of their turns.
    pub fn subjects(&self) -> Result<Vec<Subject>, HarnessError> {
        let system = |peer: &Peer| match peer {
            Peer::Etcd => System::Etcd,
            Peer::Postgres => System::Postgres,
            Peer::Build(_) => System::OtherBuild,
        };
        let systems: Vec<System> = self.beside.iter().map(system).chain([System::Assent]).collect();
        let is_available = |subject: &Subject| systems.contains(&subject.system());
        if let Some(subject) = self.subjects.iter().find(|subject| !is_available(subject)) {
            return Err(HarnessError::new(format!("the subject {} needs its system in --beside", subject.name())));
        }
        let is_chosen =
            |subject: &Subject| self.subjects.contains(subject) || (self.subjects.is_empty() && subject.is_default());
        Ok(Subject::value_variants().iter().copied().filter(is_available).filter(is_chosen).collect())
    }

    /// How long each combination is measured.
    pub fn measured(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }

    /// How long each combination runs before it is measured.
    pub fn warm_up(&self) -> Duration {
        Duration::from_secs(self.warm_up_seconds)
    }
}

/// What Assent is compared with.
#[derive(Debug, Clone)]
pub enum Peer {
    Etcd,
    Postgres,
    Build(PathBuf),
}

impl Peer {
    /// In the report.
    pub const fn name(&self) -> &'static str {
        match self {
            Peer::Etcd => "etcd",
            Peer::Postgres => "PostgreSQL",
            Peer::Build(_) => "other build",
        }
    }
}

fn peer(text: &str) -> Result<Peer, String> {
    match text.trim().to_lowercase().as_str() {
        "etcd" => Ok(Peer::Etcd),
        "postgres" | "postgresql" => Ok(Peer::Postgres),
        _ => std::fs::canonicalize(text).map(Peer::Build).map_err(|e| format!("not etcd, postgres or a folder: {e}")),
    }
}

fn environment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("give NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

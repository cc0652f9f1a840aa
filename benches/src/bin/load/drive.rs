//! One combination of clients and request size: warmed up, measured, and what it cost each process.

use std::path::Path;
use std::time::Duration;

use assent_benches::policy::{BenchCall, acme_call};
use assent_sdk::{Client, ClientError, Deadline, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::fleet::{Fleet, token_file};

use crate::options::Options;
use crate::pace::{self, Count, Phase, Writer};
use crate::{http, usage};

/// Longest time for one request, the client library's own attempts included.
pub const REQUEST_MAX: Duration = Duration::from_secs(20);
/// Of the example fleet: who asks.
pub const TENANT: &str = "acme";
/// With which credential.
pub const CREDENTIAL: &str = "acme/support";
/// In which environment.
pub const ENVIRONMENT: &str = "prod";

/// What one node used while a phase was measured.
#[derive(Debug, Clone)]
pub struct NodeCost {
    /// Its name.
    pub name: String,
    /// Whether it led, at the end.
    pub leads: bool,
    /// CPU time.
    pub cpu: Duration,
    /// Seconds of it in the serial part of applying, if the node says so.
    pub serial: Option<f64>,
    /// Resident memory at the end, in KiB.
    pub resident_kib: u64,
    /// Most resident memory so far, in KiB.
    pub peak_kib: u64,
}

/// What a phase came to.
#[derive(Debug, Clone)]
pub struct Measured {
    /// Which one.
    pub phase: Phase,
    /// What the clients counted.
    pub count: Count,
    /// What the nodes used.
    pub nodes: Vec<NodeCost>,
    /// CPU time of the load generator itself.
    pub own_cpu: Duration,
    /// Entries on the ledger at the end.
    pub size: u64,
}

impl Measured {
    /// Microseconds of CPU time for a decision, of the leader or of a follower.
    pub fn micros(&self, leads: bool) -> f64 {
        let cpu: Vec<Duration> = self.nodes.iter().filter(|node| node.leads == leads).map(|node| node.cpu).collect();
        self.each(cpu.iter().sum::<Duration>().as_secs_f64()) / cpu.len().max(1) as f64
    }

    /// Seconds as microseconds for each decision.
    pub fn each(&self, seconds: f64) -> f64 {
        seconds * 1e6 / self.count.written.max(1) as f64
    }
}

/// A new cluster with the example fleet.
pub async fn cluster(folder: &Path, binaries: Binaries, options: &Options) -> Result<Cluster> {
    cluster_of(options.nodes, folder, binaries, options).await
}

/// The same with so many nodes.
pub async fn cluster_of(nodes: usize, folder: &Path, binaries: Binaries, options: &Options) -> Result<Cluster> {
    let spec = ClusterSpec {
        origin: "assent.example/load".to_owned(),
        nodes,
        environment: options.node_env.iter().cloned().collect(),
        otlp: options.otlp.clone(),
        // A node compiles every tenant's patterns before it serves.
        patience: Duration::from_secs(120 + options.tenants.map_or(0, |count| count.get() as u64)),
        ..ClusterSpec::new(folder)
    };
    let cluster = Cluster::create(spec, binaries).await?;
    Fleet::read(&options.fleet)?.settle(&cluster).await?;
    Ok(cluster)
}

/// Stops a cluster and frees its room.
pub async fn remove(mut cluster: Cluster) -> Result<()> {
    cluster.stop_all().await?;
    std::fs::remove_dir_all(cluster.dir()).map_err(|e| HarnessError::at(cluster.dir(), e))
}

/// The clients of a phase, with a credential named `TENANT/NAME`.
pub fn agents(cluster: &Cluster, credential: &str, phase: Phase, options: &Options) -> Result<Vec<Agent>> {
    let agent = |number| {
        let mut client = cluster.client_as(&token_file(cluster, credential), credential.split('/').next())?;
        if options.verify {
            client = client.with_trust(cluster.trust()?);
        }
        let run_id = format!("load-{}-{}-{number}", phase.clients, phase.batch);
        Ok(Agent { client, calls: Varied::new(acme_call(), run_id) })
    };
    (0..phase.clients).map(agent).collect()
}

/// Makes all agents use the client of the first.
pub fn share_client(agents: &mut [Agent]) {
    if let [first, others @ ..] = agents {
        others.iter_mut().for_each(|agent| agent.client = first.client.clone());
    }
}

/// Runs a phase.
pub async fn run(cluster: &mut Cluster, phase: Phase, options: &Options) -> Result<Measured> {
    let mut agents = agents(cluster, CREDENTIAL, phase, options)?;
    pace::run(&mut agents, phase, options.warm_up()).await?;
    let before = costs(cluster).await?;
    let own_before = usage::cpu(std::process::id());
    let count = pace::run(&mut agents, phase, options.measured()).await?;
    let own_cpu = usage::cpu(std::process::id()).saturating_sub(own_before);
    let mut nodes = costs(cluster).await?;
    for (node, before) in nodes.iter_mut().zip(before) {
        node.cpu = node.cpu.saturating_sub(before.cpu);
        node.serial = node.serial.zip(before.serial).map(|(to, from)| to - from);
    }
    Ok(Measured { phase, count, nodes, own_cpu, size: cluster.leader_info().await?.size })
}

/// What each node has used since its start, once it has applied all that the leader has.
pub async fn costs(cluster: &mut Cluster) -> Result<Vec<NodeCost>> {
    let (leader, pids) = (cluster.leader().await?, pids(cluster)?);
    let size = cluster.info(leader).await?.size as f64;
    let mut costs = Vec::new();
    for (index, (node, pid)) in cluster.nodes().iter().zip(pids).enumerate() {
        let port = node.ports.http;
        let caught_up = async || http::metric(port, "assent_entries").await.filter(|entries| *entries >= size);
        http::wait("a follower that has caught up", caught_up).await?;
        let serial = http::metric(port, "assent_deciding_cpu_seconds_total").await;
        let ((resident_kib, peak_kib), cpu) = (usage::resident(pid), usage::cpu(pid));
        costs.push(NodeCost { name: node.name.clone(), leads: index == leader, cpu, serial, resident_kib, peak_kib });
    }
    Ok(costs)
}

/// The process ids of the nodes.
pub fn pids(cluster: &mut Cluster) -> Result<Vec<u32>> {
    let count = cluster.nodes().len();
    (0..count)
        .map(|index| cluster.pid(index)?.ok_or_else(|| HarnessError::new(format!("node number {index} does not run"))))
        .collect()
}

/// Requests of one client, no two with the same inputs: the same call again and again is a loop, which the kernel denies.
pub struct Varied {
    call: BenchCall,
    run_id: String,
    number: u64,
}

impl Varied {
    /// Requests for a call in a run.
    pub fn new(call: BenchCall, run_id: String) -> Varied {
        Varied { call, run_id, number: 0 }
    }

    /// The next request.
    pub fn next(&mut self) -> v1::EvaluateRequest {
        self.number += 1;
        v1::EvaluateRequest {
            environment: ENVIRONMENT.to_owned(),
            run_id: self.run_id.clone(),
            trace_id: "0af7651916cd43dd8448eb211c80319c".to_owned(),
            agent: Some(v1::Agent { name: "support-triage-eu".to_owned(), ..v1::Agent::default() }),
            subject: self.call.subject.clone(),
            tool: self.call.tool.to_owned(),
            inputs: self.call.inputs(self.number).into(),
            ..v1::EvaluateRequest::default()
        }
    }
}

/// One client. Request ids are the client library's, a new one for each decision.
pub struct Agent {
    client: Client,
    calls: Varied,
}

impl Writer for Agent {
    async fn write(&mut self, batch: usize, count: &mut Count) {
        let requests: Vec<_> = (0..batch).map(|_| self.calls.next()).collect();
        let answers = match <[_; 1]>::try_from(requests) {
            Ok([request]) => vec![self.client.evaluate(request, Deadline::after(REQUEST_MAX)).await],
            Err(requests) => match self.client.evaluate_many(requests, Deadline::after(REQUEST_MAX)).await {
                Ok(answers) => answers,
                failed => return count.add(batch, failed),
            },
        };
        for answer in answers {
            count.not_allowed += u64::from(answer.as_ref().is_ok_and(|decision| !decision.is_allowed()));
            count.add(1, answer);
        }
    }
}

/// A client without a credential. The node reads its request and refuses it at once: no write can be quicker than that.
pub struct Stranger(Agent);

impl Stranger {
    /// The same calls over the same connection.
    pub fn instead_of(agent: Agent) -> Result<Stranger> {
        Ok(Stranger(Agent { client: agent.client.with_token("none", None)?, ..agent }))
    }
}

impl Writer for Stranger {
    async fn write(&mut self, _: usize, count: &mut Count) {
        let refused = match self.0.client.evaluate(self.0.calls.next(), Deadline::after(REQUEST_MAX)).await {
            Err(ClientError::Refused { code, .. }) if code == "UNAUTHENTICATED" => Ok(()),
            Err(error) => Err(error.to_string()),
            Ok(_) => Err("a call without a credential was decided".to_owned()),
        };
        count.add(1, refused);
    }
}

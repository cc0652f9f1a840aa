//! How long a ledger of some size is away when all of its nodes are lost: filled under load, restored from its backup, gone on with.

use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

use assent_sdk::Deadline;
use assent_sdk::v1::ClusterInfoResponse;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::Program;
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::fleet::Fleet;

use crate::drive;
use crate::options::Options;
use crate::pace::Phase;

const NODES: [usize; 3] = [0, 1, 2];
/// The backup is written each second.
const SHIPPED_AFTER: Duration = Duration::from_secs(5);

/// Fills a ledger with so many entries, loses its nodes, restores it, and gives the report's text.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options, entries: u64) -> Result<String> {
    let spec = ClusterSpec {
        origin: "assent.example/restore".to_owned(),
        environment: options.node_env.iter().cloned().collect(),
        forms_itself: true,
        // A large ledger takes minutes to reach another node.
        patience: Duration::from_secs(900),
        ..ClusterSpec::new(folder.join("cluster"))
    };
    let mut cluster = Cluster::prepare(&spec, binaries).await?;
    for node in NODES {
        cluster.edit_config(node, |text| text + "\n[backup]\ndirectory = \"../backup\"\n")?;
    }
    cluster.start_all()?;
    cluster.found(&spec).await?;
    Fleet::read(&options.fleet)?.settle(&cluster).await?;
    let last = |numbers: &[usize]| numbers.last().copied().unwrap_or(1);
    let phase = Phase { clients: last(&options.clients), batch: last(&options.batch), rate: None };
    let mut decisions = 0;
    while cluster.leader_info().await?.size < entries {
        let measured = drive::run(&mut cluster, phase, options).await?;
        decisions = measured.count.rate() as u64;
        println!("{} entries, {decisions} decisions/s", measured.size);
    }
    let before = cluster.leader_info().await?;
    tokio::time::sleep(SHIPPED_AFTER).await;
    NODES.into_iter().try_for_each(|node| cluster.kill(node))?;
    NODES.into_iter().try_for_each(|node| cluster.wipe(node))?;

    let mut report =
        format!("A ledger of {} entries, {decisions} decisions/s while it was backed up:\n\n", before.size);
    let mut begun = Instant::now();
    let mut step = |what: &str| {
        let _ = writeln!(report, "| {what} | {:.1} s |", begun.elapsed().as_secs_f64());
        begun = Instant::now();
    };
    let config = ["restore", "--config", "n1/assentd.toml"];
    let said = from_backup(&cluster, &[&config[..], &["--from", "backup"]].concat())?;
    step("restored from the backup");
    let sign = ["keys", "lineage", "--root", "keys/root.key", "--out", "restored/signed", "restored/lineage"];
    cluster.commands().run(Program::Assent, &sign).await?;
    cluster.commands().run(Program::Assentd, &[&config[..], &["--lineage", "restored/signed"]].concat()).await?;
    let endorse = ["--config", "client.toml", "cluster", "endorse", "--root", "keys/root.key"];
    cluster.start(0)?;
    cluster.wait_node_answering(0).await?;
    cluster.commands().run(Program::Assent, &endorse).await?;
    step("signed, and the first node leads");
    for node in [1, 2] {
        cluster.start(node)?;
        cluster.wait_ready().await?;
        cluster.commands().run(Program::Assent, &endorse).await?;
    }
    cluster.take_identities().await?;
    cluster.wait_converged(before.size).await?;
    step("two more nodes have everything");
    let went_on = drive::run(&mut cluster, phase, options).await?;
    cluster.wait_anchored(went_on.size).await?;
    begins_with(&cluster, &before).await?;
    cluster.stop_all().await?;
    Ok(format!("{report}\n{said}clients went on to size {}\n", went_on.size))
}

/// Whether the ledger has the lost one's root at its size. The backup may hold more: tokens expire on the record until the nodes die.
async fn begins_with(cluster: &Cluster, before: &ClusterInfoResponse) -> Result<()> {
    let proof = cluster.client()?.inclusion_proof(0, before.size, Deadline::after(Duration::from_secs(30))).await;
    if proof.map_err(|error| HarnessError::new(error.to_string()))?.root == before.root {
        return Ok(());
    }
    Err(HarnessError::new(format!("the restored ledger has another root at size {}", before.size)))
}

/// Restores a node, however long that takes. Nothing else is to be done meanwhile.
fn from_backup(cluster: &Cluster, args: &[&str]) -> Result<String> {
    let output = cluster.commands().program(Program::Assentd).args(args).output();
    let output = output.map_err(|e| HarnessError::new(format!("assentd cannot be run: {e}")))?;
    if !output.status.success() {
        return Err(HarnessError::new(format!("nothing was restored: {}", String::from_utf8_lossy(&output.stderr))));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

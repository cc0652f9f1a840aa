//! One tenant floods the ledger: what becomes of the queue, of its callers, and of a neighbour.

use std::path::Path;
use std::time::Duration;

use assent_testkit::binaries::Binaries;
use assent_testkit::error::Result;
use assent_testkit::fleet::Fleet;

use crate::drive::{self, CREDENTIAL, TENANT};
use crate::options::Options;
use crate::pace::{self, Count, Phase};
use crate::{http, usage};

const NEIGHBOUR: &str = "neighbour/support";
const REFUSED: &str = r#"assent_refused_total{code="OVERLOADED"}"#;
/// Clients and calls a request: of the flood, and of the neighbour. The last flood is more than the queue takes.
const CASES: [[(usize, usize); 2]; 3] = [[(256, 32), (1, 1)], [(256, 32), (64, 32)], [(256, 64), (1, 1)]];

/// Runs the cases and gives the table.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options) -> Result<String> {
    let mut cluster = drive::cluster(&folder.join("cluster"), binaries, options).await?;
    let mut fleet = Fleet::read(&options.fleet)?;
    fleet.tenants.retain(|tenant| tenant.name == TENANT);
    for twin in &mut fleet.tenants {
        (twin.name, twin.credentials) = ("neighbour".to_owned(), vec![NEIGHBOUR.to_owned()]);
    }
    fleet.settle(&cluster).await?;
    let mut table = "| flood | decisions/s | p99 ms | neighbour | decisions/s | p99 ms | most under way | told to come back | failed \
                     | leader's MiB at most |\n|---|--:|--:|---|--:|--:|--:|--:|--:|--:|\n".to_owned();
    for case in CASES {
        let [flood, neighbour] = case.map(|(clients, batch)| Phase { clients, batch, rate: None });
        let leader = cluster.leader().await?;
        let (port, pid) = (cluster.node(leader)?.ports.http, cluster.pid(leader)?);
        let (refused_before, mut most) = (http::metric(port, REFUSED).await.unwrap_or(0.0), 0.0);
        let measure = async |credential, phase| {
            let mut agents = drive::agents(&cluster, credential, phase, options)?;
            pace::run(&mut agents, Phase { batch: 1, ..phase }, options.warm_up()).await?;
            pace::run(&mut agents, phase, options.measured()).await
        };
        let (flooded, beside) = tokio::select! {
            counts = async { tokio::try_join!(measure(CREDENTIAL, flood), measure(NEIGHBOUR, neighbour)) } => counts?,
            never = watch_queue(port, &mut most) => match never {},
        };
        let refused = http::metric(port, REFUSED).await.unwrap_or(0.0) - refused_before;
        let (failed, memory) = (flooded.failed + beside.failed, pid.map_or(0, |pid| usage::resident(pid).1 / 1024));
        let (flood, neighbour) = (cells(flood, &flooded), cells(neighbour, &beside));
        table += &format!("| {flood} | {neighbour} | {most} | {refused} | {failed} | {memory} |\n");
    }
    cluster.stop_all().await?;
    Ok(table)
}

async fn watch_queue(port: u16, most: &mut f64) -> std::convert::Infallible {
    loop {
        *most = most.max(http::metric(port, "assent_commands_under_way").await.unwrap_or(0.0));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn cells(phase: Phase, count: &Count) -> String {
    format!("{} × {} | {:.0} | {:.0}", phase.clients, phase.batch, count.rate(), count.millis(990))
}

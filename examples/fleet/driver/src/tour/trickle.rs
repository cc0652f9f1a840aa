//! A slow stream of the recorded fleets' calls. Some wait for approval, and run when a visitor approves them.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, SystemTime};

use assent_sdk::{Client, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::error::Result;
use assent_testkit::fleet::Fleet;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::{ENVIRONMENT, agent};
use crate::desk::{self, Act, Step};
use crate::workload::Workload;

/// How long the trickle runs, so that a forgotten demo does not fill the disk.
const DURATION: Duration = Duration::from_secs(4 * 3600);
/// Pause between two calls of the three fleets.
const CALL_PAUSE: Duration = Duration::from_millis(1500);
/// Pause between two stories of the claims desk.
const STORY_PAUSE: Duration = Duration::from_secs(6);
/// How often an agent asks about its waiting call.
const POLL_PAUSE: Duration = Duration::from_secs(2);
/// Most calls that wait for a visitor.
const WAITING_MAX: usize = 4;

type Clients = BTreeMap<String, Client>;

/// Sends calls until the time is up. A failed call is logged and skipped, because visitors kill nodes and change policies.
pub async fn run(cluster: &Cluster, fleet: &Path) -> Result<()> {
    let (fleets, desk) = (Fleet::read(fleet)?, super::desk(fleet)?);
    let both = async { tokio::try_join!(calls(&fleets, cluster), stories(&desk, cluster, fleet)) };
    timeout(DURATION, both).await.map_or(Ok(()), |ended| ended.map(drop))
}

/// A suffix for run ids that no earlier trickle has used.
fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

fn log<T>(result: Result<T>) -> Option<T> {
    result.inspect_err(|error| eprintln!("{error}")).ok()
}

async fn calls(fleet: &Fleet, cluster: &Cluster) -> Result<()> {
    let (clients, workload) = (fleet.clients(cluster)?, Workload::read(&fleet.workload_file(), 0, now())?);
    for position in 0..workload.len() {
        let client = workload.get(position).and_then(|(_, call)| clients.get(&call.token_name));
        if let Some((client, request)) = client.zip(workload.request(position)) {
            // The planned id would be too old by now.
            log(agent::perform(client, v1::EvaluateRequest { request_id: String::new(), ..request }).await);
        }
        sleep(CALL_PAUSE).await;
    }
    Ok(())
}

async fn stories(fleet: &Fleet, cluster: &Cluster, directory: &Path) -> Result<()> {
    let (clients, mut waiting) = (fleet.clients(cluster)?, JoinSet::new());
    loop {
        for mut steps in read_stories(&directory.join("claims/claims.jsonl"))? {
            while waiting.try_join_next().is_some() {}
            match steps.iter().position(|step| step.act == Act::Call && step.expect == "escalate") {
                Some(_) if waiting.len() >= WAITING_MAX => {}
                Some(position) => {
                    // The recorded vote and what follows it are left to the visitor.
                    steps.truncate(position + 1);
                    waiting.spawn(wait_for_visitor(steps, clients.clone()));
                }
                None => {
                    log(desk::play(steps, &clients).await);
                    sleep(STORY_PAUSE).await;
                }
            }
        }
    }
}

/// The stories with new run ids, in an order that mixes their kinds: `approved-1`, `cut-1`, …, `approved-2`, ….
fn read_stories(file: &Path) -> Result<Vec<Vec<Step>>> {
    let (mut stories, pass) = (BTreeMap::<_, Vec<Step>>::new(), now());
    for mut step in desk::read(file)? {
        step.run_id = format!("claim-{}-{pass}", step.run_id.get(..8).unwrap_or_default());
        let number = step.story.rsplit('-').next().and_then(|number| number.parse::<u32>().ok());
        stories.entry((number, step.story.clone())).or_default().push(step);
    }
    Ok(stories.into_values().collect())
}

/// Plays the steps before the last, then repeats the last call until it no longer waits.
async fn wait_for_visitor(mut steps: Vec<Step>, clients: Clients) -> Option<()> {
    let last = steps.pop()?;
    log(desk::play(steps, &clients).await)?;
    let request = v1::EvaluateRequest {
        request_id: Client::request_id().ok()?,
        environment: ENVIRONMENT.to_owned(),
        run_id: last.run_id,
        subject: last.subject,
        tool: last.tool?,
        inputs: last.inputs?.get().as_bytes().to_vec().into(),
        ..Default::default()
    };
    let client = clients.get(&last.token_name)?;
    while log(agent::perform(client, request.clone()).await)?.verdict() == v1::Verdict::Escalate {
        sleep(POLL_PAUSE).await;
    }
    Some(())
}

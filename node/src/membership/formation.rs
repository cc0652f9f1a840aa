//! How a node joins its cluster when its configuration names the founders.
//!
//! The archive decides which nodes found a cluster: the first note stored there is binding, and the nodes that it names initialize the
//! cluster that it describes. So nodes may start in any order, stop at any moment and lose their volumes, and never become two clusters.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_ledger::hash::empty_root;
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::lineage::{Founder, Lineage, LineageNote};
use openraft::errors::{InitializeError, RaftError};
use tokio::sync::watch;

use super::Discovery;
use super::introduction::{PeerError, ask, join, member};
use super::storage_key::{KeyMismatch, compare};
use crate::seal::lineage::named;
use crate::store::anchor::AnchorError;
use crate::store::replication::types::{Member, TypeConfig};
use crate::support::files;

/// How often a node that has no place yet tries again.
const TRY_EVERY: Duration = Duration::from_secs(1);

/// What keeps a node from being a voter.
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error("waiting for {}", .0.join(", "))]
    Silent(Vec<String>),
    #[error("the cluster currently has no leader")]
    NoLeader,
    /// The leader's reason.
    #[error("{0}")]
    NotAdmitted(String),
    #[error("the number of distinct founders differs from the number of addresses in cluster.founders")]
    Founders,
    #[error(
        "the archive already has a ledger with this name, and no founder has its data: restore it from a backup, or give the new \
             ledger a different name"
    )]
    LedgerExists,
    #[error(
        "the storage ignores put-if-absent, so two clusters could form: create this one with assent cluster identities, then bootstrap"
    )]
    NoPutIfAbsent,
    #[error(
        "another cluster was founded by {0}: start one of those nodes. If they are permanently lost, no data is lost, but the ledger needs a different name"
    )]
    OtherFounders(String),
    #[error("the cluster is forming")]
    Forming,
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error(transparent)]
    Archive(#[from] AnchorError),
    #[error(transparent)]
    Raft(Box<RaftError<TypeConfig, InitializeError<TypeConfig>>>),
}

/// What a node knows of its own way into the cluster.
#[derive(Default)]
pub struct Formation {
    waits: watch::Sender<Option<String>>,
    pub(crate) key_mismatch: KeyMismatch,
}

impl Formation {
    /// What the node waits for, while it is no voter.
    pub fn waits(&self) -> Option<String> {
        self.waits.borrow().clone()
    }

    /// The warning while a node with another storage key calls this one.
    pub fn key_mismatch(&self) -> Option<String> {
        self.key_mismatch.warning()
    }

    fn set(&self, waits: Option<String>) {
        self.waits.send_if_modified(|known| {
            let changes = *known != waits;
            if let Some(why) = waits.as_ref().filter(|_| changes) {
                tracing::info!(why, "not a voter in a cluster yet");
            }
            *known = waits;
            changes
        });
    }
}

/// Runs until the node is a voter, once in its life: who takes it out of the cluster later means it.
pub(crate) async fn run(task: Discovery) {
    let Some(founders) = task.config.cluster.as_ref().map(|cluster| cluster.founders.clone()) else { return };
    let mark = mark(&task.config.data_dir);
    while !mark.exists() {
        let step = tokio::select! {
            step = step(&task, &founders) => step,
            () = task.shutdown.requested() => return,
        };
        match step {
            Ok(()) => match files::write_durably(&mark, b"", 0o600) {
                Ok(()) => tracing::info!("this node is a voter"),
                Err(error) => task.formation.set(Some(format!("{}: {error}", mark.display()))),
            },
            Err(why) => {
                task.formation.set(Some(why.to_string()));
                if !task.shutdown.sleep(TRY_EVERY).await {
                    return;
                }
            }
        }
    }
    task.formation.set(None);
}

/// The file that says that a node has been a voter.
fn mark(data_dir: &Path) -> PathBuf {
    data_dir.join("node").join("voter")
}

/// One try; `Err` says what is missing.
async fn step(task: &Discovery, founders: &[String]) -> Result<(), Obstacle> {
    if task.leadership.voters().contains_key(&task.leadership.id().0) {
        return Ok(());
    }
    if task.leadership.members().is_empty() {
        let begun = task.anchor.lineage(0).await?;
        if let Some(note) = begun.filter(|note| note.lineage.was_begun_by(task.leadership.id())) {
            return begin(task, &note.lineage).await;
        }
    }
    let (mut answers, mut silent, mut leader) = (BTreeMap::new(), Vec::new(), None);
    for (address, answer) in futures::future::join_all(founders.iter().map(|at| introduced(task, at))).await {
        match answer {
            Ok(found) if found.member => {
                leader = leader.filter(|known: &String| !known.is_empty()).or(Some(found.leader))
            }
            Ok(found) => {
                let (id, member) = member(found.node.unwrap_or_default());
                answers.insert(id, member);
            }
            Err(why) => silent.push(format!("{address} ({why})")),
        }
    }
    if let Some(leader) = leader {
        return enter(task, &leader).await;
    }
    if !silent.is_empty() {
        return Err(Obstacle::Silent(silent));
    }
    propose(task, answers, founders.len()).await
}

async fn introduced(task: &Discovery, at: &str) -> (String, Result<assent_proto::v1::IntroduceResponse, PeerError>) {
    // Its own name may not be resolved yet.
    let answer = if at == task.config.peer_address() { Ok(super::introduction(task)) } else { ask(task, at).await };
    let answer = answer.and_then(|found| {
        let name = found.node.as_ref().map_or(at, |other| &other.name);
        compare(&task.config, &task.storage_key, &task.network, name, &found.storage_key_fingerprint)?;
        Ok(found)
    });
    (at.to_owned(), answer)
}

/// Asks for a place in the cluster that is there.
async fn enter(task: &Discovery, leader: &str) -> Result<(), Obstacle> {
    if leader.is_empty() {
        return Err(Obstacle::NoLeader);
    }
    match join(task, leader).await? {
        answer if answer.voter => Ok(()),
        answer => Err(Obstacle::NotAdmitted(answer.reason)),
    }
}

/// Puts down who begins the cluster. Everybody may try: the first note stays, and the next step reads it.
async fn propose(task: &Discovery, nodes: BTreeMap<NodeId, Member>, expected: usize) -> Result<(), Obstacle> {
    if nodes.len() != expected || !nodes.contains_key(&task.leadership.id()) {
        return Err(Obstacle::Founders);
    }
    if !task.anchor.is_empty().await? {
        return Err(Obstacle::LedgerExists);
    }
    if expected > 1 && !task.anchor.puts_only_if_absent().await? {
        return Err(Obstacle::NoPutIfAbsent);
    }
    let lineage = Lineage {
        origin: task.config.origin.clone(),
        number: 0,
        size: TreeSize(0),
        root: empty_root(),
        lost: None,
        founders: nodes.into_iter().map(founder).collect(),
    };
    let begun = task.anchor.begin_lineage(&LineageNote::unsigned(lineage)).await?;
    if begun.lineage.was_begun_by(task.leadership.id()) {
        return begin(task, &begun.lineage).await;
    }
    let begun_with = begun.lineage.founders.into_iter().map(|founder| (founder.node, founder.name));
    Err(Obstacle::OtherFounders(named(begun_with)))
}

fn founder((id, member): (NodeId, Member)) -> Founder {
    let Member { name, peer_address, client_address } = member;
    Founder { node: id, name, client_address, peer_address }
}

/// Gives Raft its first members. All founders do this with the same ones, which Raft allows; a crash before it is done at the next start.
async fn begin(task: &Discovery, lineage: &Lineage) -> Result<(), Obstacle> {
    let members = lineage.founders.iter().map(|founder| {
        let Founder { node, name, client_address, peer_address } = founder.clone();
        (node.0, Member { name, peer_address, client_address })
    });
    match task.raft.initialize(members.collect::<BTreeMap<_, _>>()).await {
        // Another founder was first, and its messages have arrived.
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Err(Obstacle::Forming),
        Err(error) => Err(Obstacle::Raft(Box::new(error))),
    }
}

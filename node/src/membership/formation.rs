//! The way of a node into its cluster, when its configuration names the founders.
//!
//! Which nodes begin a cluster is decided where the ledger is anchored: the first note that lies there holds, and whoever it names begins the
//! cluster that it describes. So nodes may start in any order, stop at any moment and lose their volumes, and never become two clusters.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use assent_ledger::hash::empty_root;
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::lineage::{Founder, Lineage, LineageNote};
use openraft::errors::{InitializeError, RaftError};
use tokio::sync::watch;

use super::introduction::{ask, join, member};
use super::storage_key::KeyMismatch;
use crate::node::Node;
use crate::store::replication::types::Member;
use crate::support::files;

/// How often a node that has no place yet tries again.
const TRY_EVERY: Duration = Duration::from_secs(1);

/// What a node knows of its own way into the cluster.
#[derive(Default)]
pub struct Formation {
    waits: watch::Sender<Option<String>>,
    /// Whether the root key vouches for this node.
    pub(super) endorsed: AtomicBool,
    pub(super) key_mismatch: KeyMismatch,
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
pub async fn run(node: Arc<Node>) {
    let Some(founders) = node.config().cluster.as_ref().map(|cluster| cluster.founders.clone()) else { return };
    let mark = mark(&node.config().data_dir);
    while !mark.exists() {
        let step = tokio::select! {
            step = step(&node, &founders) => step,
            () = node.stopped() => return,
        };
        match step {
            Ok(()) => match files::write_durably(&mark, b"", 0o600) {
                Ok(()) => tracing::info!("this node is a voter"),
                Err(error) => node.formation().set(Some(format!("{}: {error}", mark.display()))),
            },
            Err(why) => {
                node.formation().set(Some(why));
                tokio::select! {
                    () = tokio::time::sleep(TRY_EVERY) => {}
                    () = node.stopped() => return,
                }
            }
        }
    }
    node.formation().set(None);
}

/// The file that says that a node has been a voter.
fn mark(data_dir: &Path) -> PathBuf {
    data_dir.join("node").join("voter")
}

/// One try; `Err` says what is missing.
async fn step(node: &Node, founders: &[String]) -> Result<(), String> {
    if node.voters().contains_key(&node.id().0) {
        return Ok(());
    }
    if node.members().is_empty() {
        let begun = node.anchor().lineage(0).await.map_err(|error| error.to_string())?;
        if let Some(note) = begun.filter(|note| note.lineage.was_begun_by(node.id())) {
            return begin(node, &note.lineage).await;
        }
    }
    let (mut answers, mut silent, mut leader) = (BTreeMap::new(), Vec::new(), None);
    for (address, answer) in futures::future::join_all(founders.iter().map(|at| introduced(node, at))).await {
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
        return enter(node, &leader).await;
    }
    if !silent.is_empty() {
        return Err(format!("waiting for {}", silent.join(", ")));
    }
    propose(node, answers, founders.len()).await
}

async fn introduced(node: &Node, at: &str) -> (String, Result<assent_proto::v1::IntroduceResponse, String>) {
    // Its own name may not be resolved yet.
    let answer = if at == node.config().peer_address() { Ok(super::introduction(node)) } else { ask(node, at).await };
    let answer = answer.and_then(|found| {
        let name = found.node.as_ref().map_or(at, |other| &other.name);
        node.compare_storage_key(name, &found.storage_key_fingerprint)?;
        Ok(found)
    });
    (at.to_owned(), answer)
}

/// Asks for a place in the cluster that is there.
async fn enter(node: &Node, leader: &str) -> Result<(), String> {
    if leader.is_empty() {
        return Err("the cluster currently has no leader".to_owned());
    }
    match join(node, leader).await? {
        answer if answer.voter => Ok(()),
        answer => Err(answer.reason),
    }
}

/// Puts down who begins the cluster. Everybody may try: the first note stays, and the next step reads it.
async fn propose(node: &Node, nodes: BTreeMap<NodeId, Member>, expected: usize) -> Result<(), String> {
    if nodes.len() != expected || !nodes.contains_key(&node.id()) {
        return Err(
            "the number of distinct founders differs from the number of addresses in cluster.founders".to_owned()
        );
    }
    let unusable = |error: crate::store::anchor::AnchorError| error.to_string();
    if !node.anchor().is_empty().await.map_err(unusable)? {
        return Err("the archive already has a ledger with this name, and no founder has its data: restore it from a backup, or give the new \
             ledger a different name"
            .to_owned());
    }
    if expected > 1 && !node.anchor().puts_only_if_absent().await.map_err(unusable)? {
        return Err("the storage ignores put-if-absent, so two clusters could form: create this one with assent cluster identities, then bootstrap"
            .to_owned());
    }
    let lineage = Lineage {
        origin: node.origin().clone(),
        number: 0,
        size: TreeSize(0),
        root: empty_root(),
        lost: None,
        founders: nodes.into_iter().map(founder).collect(),
    };
    let begun = node.anchor().begin_lineage(&LineageNote::unsigned(lineage)).await.map_err(unusable)?;
    if begun.lineage.was_begun_by(node.id()) {
        return begin(node, &begun.lineage).await;
    }
    let begun_with = begun.lineage.founders.into_iter().map(|founder| (founder.node, founder.name));
    Err(format!(
        "another cluster was founded by {}: start one of those nodes. If they are permanently lost, no data is lost, but the ledger needs a different name",
        super::named(begun_with)
    ))
}

fn founder((node, member): (NodeId, Member)) -> Founder {
    let Member { name, peer_address, client_address } = member;
    Founder { node, name, client_address, peer_address }
}

/// Gives Raft its first members. All founders do this with the same ones, which Raft allows; a crash before it is done at the next start.
async fn begin(node: &Node, lineage: &Lineage) -> Result<(), String> {
    let members = lineage.founders.iter().map(|founder| {
        let Founder { node, name, client_address, peer_address } = founder.clone();
        (node.0, Member { name, peer_address, client_address })
    });
    match node.raft().initialize(members.collect::<BTreeMap<_, _>>()).await {
        // Another founder was first, and its messages have arrived.
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Err("the cluster is forming".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

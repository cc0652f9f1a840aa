//! `assent cluster`: creating the ledger, looking at the nodes, changing the membership.

mod identities;
mod init;
pub mod retirement;
mod waiting_seal;

use std::path::PathBuf;

use assent_ledger::endorse::Keyring;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{NodeId, Origin};
use assent_sdk::v1;
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::operators::identity::NodeIdentity;
use crate::operators::keys;
use crate::terminal::output::{CliError, counted, table};
use crate::terminal::response::recorded;

/// Cluster commands.
#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Set up a new cluster: write its keys and configuration, then create its ledger
    Init(Box<init::InitArgs>),
    /// Sign the request of `assent cluster init` on the machine with an offline root key
    Sign(init::signing::SignArgs),
    /// Create the ledger of a cluster that was configured by hand
    Bootstrap(BootstrapArgs),
    /// Show the nodes and the active kernel version
    Info(InfoArgs),
    /// Fetch the members' public keys and write an identity file for each, as `assentd init` does
    Identities(identities::IdentitiesArgs),
    /// Endorse the keys of new members, so that they can lead, and retire the keys of former members
    Endorse(identities::EndorseArgs),
    /// Add a non-voting node, or update the addresses of any member
    AddLearner {
        /// Identity file of the node
        #[arg(value_name = "IDENTITY")]
        identity: PathBuf,
        /// Address for clients [default: from the identity file]
        #[arg(long, value_name = "HOST:PORT")]
        client_address: Option<String>,
        /// Address for other nodes [default: from the identity file]
        #[arg(long, value_name = "HOST:PORT")]
        peer_address: Option<String>,
    },
    /// Remove a non-voting node, running or not
    Remove {
        /// Node ID (16 hexadecimal digits)
        #[arg(value_name = "ID")]
        id: NodeId,
    },
    /// Replace the set of voters
    Voters {
        /// Node IDs of all voters (16 hexadecimal digits each)
        #[arg(value_name = "ID", required = true)]
        ids: Vec<NodeId>,
    },
    /// Transfer leadership to a node
    Transfer {
        /// Node ID [default: the most up-to-date follower]
        #[arg(value_name = "ID")]
        id: Option<NodeId>,
    },
    /// Resume a ledger that is waiting for its anchors, without them
    Resume {
        /// Reason, recorded on the ledger
        #[arg(long, value_name = "TEXT")]
        because: String,
    },
}

/// A new ledger.
#[derive(Debug, Args)]
pub struct BootstrapArgs {
    /// Identity files of the founding nodes (from `assentd init`)
    #[arg(long, value_name = "FILE", num_args = 1.., required = true)]
    identities: Vec<PathBuf>,
    /// Endorsements of the log key and the nodes' keys (from `assent keys endorse`)
    #[arg(long, value_name = "FILE")]
    endorsements: PathBuf,
    /// Ledger parameters signed by the root key (from `assent keys genesis`)
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    /// Origin (name) of the ledger [default: the configured one, whose root key must then match the genesis]
    #[arg(long, value_name = "ORIGIN")]
    origin: Option<String>,
    /// Name of the first operator credential; its token is the configured token_file
    #[arg(long, value_name = "NAME", default_value = "operator")]
    operator_name: String,
}

/// What to show.
#[derive(Debug, Args)]
pub struct InfoArgs {
    /// Query every node for its state and its supported kernel versions
    #[arg(long)]
    all: bool,
}

pub async fn run(context: &Context, command: Cluster) -> Result<(), CliError> {
    match command {
        Cluster::Init(args) => init::run(context, *args).await,
        Cluster::Sign(args) => init::signing::run(context, &args),
        Cluster::Bootstrap(args) => bootstrap(context, &args).await,
        Cluster::Info(args) => info(context, &args).await,
        Cluster::Identities(args) => identities::write(context, &args).await,
        Cluster::Endorse(args) => identities::endorse(context, &args).await,
        Cluster::AddLearner { identity, client_address, peer_address } => {
            let mut member = NodeIdentity::read(&identity)?.member(false);
            member.client_address = client_address.unwrap_or(member.client_address);
            member.peer_address = peer_address.unwrap_or(member.peer_address);
            let answer = context.client()?.add_learner(member, context.deadline()).await?;
            membership(context, answer)
        }
        Cluster::Remove { id } => {
            let answer = context.client()?.remove_learner(id.to_string(), context.deadline()).await?;
            membership(context, answer)
        }
        Cluster::Voters { ids } => {
            let voters = ids.iter().map(NodeId::to_string).collect();
            let answer = context.client()?.change_members(voters, context.deadline()).await?;
            membership(context, answer)
        }
        Cluster::Transfer { id } => {
            let id = id.map(|id| id.to_string()).unwrap_or_default();
            let answer = context.client()?.transfer_leader(id, context.deadline()).await?;
            membership(context, answer)
        }
        Cluster::Resume { because } => {
            let (request_id, justification) = (context.request_id(), because.into_bytes().into());
            let request = v1::ResumeRequest { request_id, justification };
            let answer = context.client()?.resume_ledger(request, context.deadline()).await?;
            recorded(context, &answer, "the ledger resumed without its anchors")
        }
    }
}

fn membership(context: &Context, answer: v1::MembershipResponse) -> Result<(), CliError> {
    let value = json!({"log_index": answer.log_index.to_string()});
    context.out().emit(&value, || format!("done at Raft log index {}", answer.log_index))
}

async fn bootstrap(context: &Context, args: &BootstrapArgs) -> Result<(), CliError> {
    let created = keys::read_genesis(&args.genesis)?;
    let (origin, root) = match args.origin.as_ref().filter(|_| !context.names_a_root_key()) {
        Some(text) => (Origin::new(text.as_str()).map_err(|e| CliError::Usage(e.to_string()))?, created.root_key),
        None => context.pinned()?,
    };
    let genesis = keys::canonical_genesis(&created)?;
    Keyring::new(origin.clone(), root)
        .create(created)
        .map_err(|e| CliError::Usage(format!("{}: {e}", args.genesis.display())))?;
    let nodes = args.identities.iter().map(|f| NodeIdentity::read(f)).collect::<Result<Vec<_>, _>>()?;
    let endorsements = keys::endorsements_for(&args.endorsements, &origin, &root, &nodes)?;
    let token = context.token()?;
    let request = v1::BootstrapRequest {
        request_id: context.request_id(),
        origin: origin.to_string(),
        members: nodes.iter().map(|node| node.member(true)).collect(),
        genesis: genesis.into(),
        endorsements: endorsements.into_iter().map(Into::into).collect(),
        operator_name: args.operator_name.clone(),
        operator_token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
    };
    let answer = context.client()?.bootstrap(request, context.deadline()).await?;
    let value = json!({
        "origin": origin.as_str(), "first_seq": answer.first_seq.to_string(), "entries": answer.entries,
        "replayed": answer.replayed,
    });
    context.out().emit(&value, || {
        format!("ledger {origin} created with {} entries by {}", answer.entries, counted(nodes.len(), "node"))
    })
}

async fn info(context: &Context, args: &InfoArgs) -> Result<(), CliError> {
    let client = context.client()?;
    let first = client.cluster_info(context.deadline()).await?;
    let mut infos = vec![first.clone()];
    let mut unreachable = Vec::new();
    if args.all {
        for member in first.members.iter().filter(|m| m.node_id != first.node_id) {
            match client.cluster_info_of(&member.client_address, context.deadline()).await {
                Ok(info) => infos.push(info),
                Err(error) => unreachable.push((member.node_id.clone(), error.to_string())),
            }
        }
    }
    let value = json!({
        "origin": first.origin, "leader": first.leader_id, "term": first.term.to_string(),
        "nodes": infos.iter().map(|i| info_json(i, &first)).collect::<Vec<_>>(),
        "unreachable": unreachable.iter().map(|(id, why)| json!({"node": id, "error": why})).collect::<Vec<_>>(),
    });
    context.out().emit(&value, || {
        let mut text = nodes(&first, &infos);
        for (id, why) in &unreachable {
            text.push_str(&format!("{id}: {why}\n"));
        }
        text
    })
}

const HEADING: [&str; 12] =
    ["NODE", "NAME", "ROLE", "ADDRESS", "SIZE", "SEALED", "COSIGNED", "LAG", "ROOT", "DIGEST", "KERNELS", "STATE"];

/// The nodes for people, as far as they have answered: `first` is the one that was asked first.
fn nodes(first: &v1::ClusterInfoResponse, infos: &[v1::ClusterInfoResponse]) -> String {
    let leader = if first.leader_id.is_empty() { "none known" } else { &first.leader_id };
    let furthest = infos.iter().map(|info| info.applied_index).max().unwrap_or(0);
    let row = |member: &v1::MemberInfo| {
        let info = infos.iter().find(|info| info.node_id == member.node_id);
        member_row(member, info, &first.leader_id, furthest)
    };
    let rows: Vec<Vec<String>> = first.members.iter().map(row).collect();
    let (origin, term, version) = (&first.origin, first.term, first.kernel_version);
    format!("ledger {origin}, term {term}, leader {leader}, kernel version {version}\n{}", table(&HEADING, &rows))
}

fn role(member: &v1::MemberInfo, leader: &str) -> &'static str {
    match (member.node_id == leader, member.voter) {
        (true, _) => "leader",
        (false, true) => "voter",
        (false, false) => "learner",
    }
}

fn member_row(
    member: &v1::MemberInfo,
    info: Option<&v1::ClusterInfoResponse>,
    leader: &str,
    furthest: u64,
) -> Vec<String> {
    let mut row = vec![
        member.node_id.clone(),
        member.name.clone(),
        role(member, leader).to_owned(),
        member.client_address.clone(),
    ];
    match info {
        Some(info) => {
            let state = if info.fenced {
                format!("FENCED: {}", info.fence_reason)
            } else if !info.held_reason.is_empty() {
                format!("HELD: {}", info.held_reason)
            } else if info.unendorsed_voters.contains(&member.node_id) {
                format!("{}, UNENDORSED: assent cluster endorse", info.server_state)
            } else {
                info.server_state.clone()
            };
            row.extend([
                info.size.to_string(),
                info.last_sealed_size.to_string(),
                info.last_cosigned_size.to_string(),
                furthest.saturating_sub(info.applied_index).to_string(),
                short(&info.root),
                short(&info.state_digest),
                info.kernel_versions.iter().map(u32::to_string).collect::<Vec<_>>().join(","),
                state,
            ]);
        }
        None => row.resize(HEADING.len(), "-".to_owned()),
    }
    row
}

fn info_json(info: &v1::ClusterInfoResponse, first: &v1::ClusterInfoResponse) -> serde_json::Value {
    let member = first.members.iter().find(|m| m.node_id == info.node_id);
    json!({
        "node": info.node_id,
        "name": member.map(|m| m.name.as_str()),
        "client_address": member.map(|m| m.client_address.as_str()),
        "role": member.map(|m| role(m, &first.leader_id)),
        "size": info.size.to_string(),
        "root": hex::encode(&info.root),
        "state_digest": hex::encode(&info.state_digest),
        "applied_index": info.applied_index.to_string(),
        "committed_index": info.committed_index.to_string(),
        "last_log_index": info.last_log_index.to_string(),
        "last_sealed_size": info.last_sealed_size.to_string(),
        "last_cosigned_size": info.last_cosigned_size.to_string(),
        "last_anchored_size": info.last_anchored_size.to_string(),
        "fenced": info.fenced,
        "fence_reason": info.fence_reason,
        "kernel_version": info.kernel_version,
        "kernel_versions": info.kernel_versions,
        "server_state": info.server_state,
        "held_reason": info.held_reason,
        "archive_trouble": info.archive_trouble,
        "history_floor": info.history_floor.to_string(),
        "pruning_trouble": info.pruning_trouble,
        "unendorsed_voters": info.unendorsed_voters,
    })
}

/// The first sixteen digits of a digest: enough to compare by eye.
fn short(bytes: &[u8]) -> String {
    hex::encode(bytes.get(..8).unwrap_or(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_in_force_and_those_that_each_node_knows_are_shown() {
        let member = |id: &str| v1::MemberInfo { node_id: id.to_owned(), ..Default::default() };
        let info = |id: &str, versions: &[u32]| v1::ClusterInfoResponse {
            node_id: id.to_owned(),
            members: ["n1", "n2", "n3"].map(member).to_vec(),
            kernel_version: 2,
            kernel_versions: versions.to_vec(),
            server_state: "follower".to_owned(),
            ..Default::default()
        };
        let infos = [info("n1", &[1, 2, 4]), info("n2", &[1, 2])];
        let (text, shown) = (nodes(&infos[0], &infos), info_json(&infos[0], &infos[0]));
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].ends_with("kernel version 2"), "{text}");
        assert!(lines[2].contains("1,2,4") && lines[3].contains("1,2 "), "{text}");
        assert!(lines[4].ends_with("-"), "who has not answered says nothing: {text}");
        assert_eq!((&shown["kernel_version"], &shown["kernel_versions"]), (&json!(2), &json!([1, 2, 4])));
    }
}

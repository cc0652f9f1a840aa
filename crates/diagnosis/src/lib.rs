//! The checks of a cluster that `assent doctor` and the console report. They only read, and each finding says what to do.

mod voters;

use std::collections::BTreeSet;
use std::time::Duration;

use assent_ledger::endorse::{EndorsedKey, Keyring};
use assent_ledger::ids::TreeSize;
use assent_sdk::v1::{ClusterInfoResponse, Finding, MemberInfo};
use assent_sdk::{Client, ClientError, Deadline};
use futures::future::join_all;

pub use voters::examine_voters;

/// Every member's findings about itself, each with the member's name. `info` is the view of the node that `client` is connected to.
pub async fn examine_members(
    client: &Client,
    info: &ClusterInfoResponse,
    timeout: Duration,
) -> Result<Vec<(String, Finding)>, ClientError> {
    let named = |name: &str, findings: Vec<Finding>| {
        Vec::from_iter(findings.into_iter().map(|finding| (name.to_owned(), finding)))
    };
    // A node that belongs to no cluster yet has no members to ask.
    if info.members.is_empty() {
        return Ok(named("this node", client.examine(Deadline::after(timeout)).await?));
    }
    let mut rows = Vec::new();
    // One after another, because members may share a disk, whose speed they measure.
    for member in &info.members {
        // The node that has answered may be reached in another way than by its own address, such as a forwarded port.
        let found = match member.node_id == info.node_id {
            true => client.examine(Deadline::after(timeout)).await,
            false => client.examine_of(&member.client_address, Deadline::after(timeout)).await,
        };
        rows.extend(named(&member.name, found.unwrap_or_else(|error| vec![unreachable(member, &error)])));
    }
    Ok(rows)
}

/// Each member's own view, in the order of `info.members`.
pub async fn member_views(
    client: &Client,
    info: &ClusterInfoResponse,
    timeout: Duration,
) -> Vec<Result<ClusterInfoResponse, ClientError>> {
    join_all(info.members.iter().map(|member| async move {
        match member.node_id == info.node_id {
            true => Ok(info.clone()),
            false => client.cluster_info_of(&member.client_address, Deadline::after(timeout)).await,
        }
    }))
    .await
}

fn unreachable(member: &MemberInfo, error: &ClientError) -> Finding {
    let cause = match error {
        ClientError::Unavailable { message, .. } => format!("{message}; start it, or check the network"),
        error => error.to_string(),
    };
    let found = format!("is not reachable from this machine at {}: {cause}", member.client_address);
    Finding { subject: "reach".to_owned(), found, good: false }
}

/// The keys of non-members that are valid now and stay valid.
pub fn stale_keys<'a>(keyring: &'a Keyring, info: &ClusterInfoResponse) -> Vec<&'a EndorsedKey> {
    let is_member = |id: String| info.members.iter().any(|member| member.node_id == id);
    let stays_valid = |key: &EndorsedKey| key.valid_at(TreeSize(info.size)) && key.valid_at(TreeSize(info.size + 1));
    let is_stale = |key: &&EndorsedKey| key.node.is_some_and(|node| !is_member(node.to_string())) && stays_valid(key);
    // A node that knows no members cannot tell who has left.
    keyring.keys().filter(is_stale).filter(|_| !info.members.is_empty()).collect()
}

/// The finding about the keys of non-members, if there are any. It needs a pinned root key.
pub async fn examine_keys(client: &Client, info: &ClusterInfoResponse) -> Result<Option<Finding>, ClientError> {
    let Some(trust) = client.trust().filter(|_| info.size > 0) else { return Ok(None) };
    let keyring = trust.extend(client).await?;
    let nodes: BTreeSet<String> =
        stale_keys(&keyring, info).iter().filter_map(|key| Some(key.node?.to_string())).collect();
    let nodes = Vec::from_iter(nodes).join(", ");
    let found = format!("the keys of non-members are still valid: {nodes}; retire them with assent cluster endorse");
    Ok((!nodes.is_empty()).then(|| Finding { subject: "node keys".to_owned(), found, good: false }))
}

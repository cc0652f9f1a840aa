//! The keys of nodes that are no longer members: finding them, and retiring them without invalidating what they signed.

use std::time::Duration;

use assent_ledger::endorse::{EndorsedKey, Keyring, endorsement_text};
use assent_ledger::ids::TreeSize;
use assent_sdk::{Client, v1};

use crate::connection::context::Context;
use crate::operators::identity::NodeIdentity;
use crate::operators::keys::{RootKey, Statement};
use crate::terminal::output::{CliError, warn};

/// How long to wait for a node to apply its log: this many pauses.
const ATTEMPTS_MAX: u32 = 150;
const PAUSE: Duration = Duration::from_millis(100);
/// Releases without this kernel version fence themselves when the keys of the node that restored their ledger are retired.
const SAFE_FROM_KERNEL: u32 = 12;

/// Signs the retirements of non-members' keys. The keys stay valid up to the present size, which covers all that they signed as members.
pub async fn of_non_members(
    context: &Context,
    client: &Client,
    keyring: &Keyring,
    root: &RootKey,
) -> Result<Vec<Statement>, CliError> {
    let info = client.cluster_info(context.deadline()).await?;
    let keys = assent_diagnosis::stale_keys(keyring, &info);
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    if !is_upgraded(context, client, &info).await {
        warn(
            "warning: the keys of former members are not retired until every member is reachable and runs this release",
        );
        return Ok(Vec::new());
    }
    let size = size_after(context, client, info.last_log_index).await?;
    let sign = |key: &EndorsedKey| root.retire(keyring.origin(), key.role, &key.key_name, key.public_key, size);
    keys.into_iter().filter(|key| key.valid_at(size)).map(|key| sign(key).map(Statement::Retired)).collect()
}

/// Whether every member runs a release with kernel version 12.
pub async fn is_upgraded(context: &Context, client: &Client, info: &v1::ClusterInfoResponse) -> bool {
    if info.kernel_version >= SAFE_FROM_KERNEL {
        return true;
    }
    for member in info.members.iter().filter(|member| member.node_id != info.node_id) {
        let other = client.cluster_info_of(&member.client_address, context.deadline()).await;
        if !other.is_ok_and(|other| other.kernel_versions.contains(&SAFE_FROM_KERNEL)) {
            return false;
        }
    }
    info.kernel_versions.contains(&SAFE_FROM_KERNEL)
}

/// The ledger's size once a Raft entry is applied. A node knows of a membership change before it has applied the entries before it, and the
/// removed node may have signed receipts for those.
async fn size_after(context: &Context, client: &Client, index: u64) -> Result<TreeSize, CliError> {
    let mut is_applied = false;
    for _ in 0..ATTEMPTS_MAX {
        let info = client.cluster_info(context.deadline()).await?;
        // Twice, because the size may be read before the index, and the index may be ahead of what is written.
        if is_applied && info.applied_index >= index {
            return Ok(TreeSize(info.size));
        }
        is_applied = info.applied_index >= index;
        tokio::time::sleep(PAUSE).await;
    }
    Err(CliError::Failed("the node is still applying its log; retry, or use another --endpoint".to_owned()))
}

/// Whether a key of this node was endorsed before and has ended. It may have been retired because it was stolen.
pub fn was_retired(keyring: &Keyring, identity: &NodeIdentity) -> bool {
    keyring.keys().any(|key| key.to_size.is_some() && [identity.cosigner, identity.receipt].contains(&key.public_key))
}

/// Moves the start of an endorsement past the key's retirement, for a node that joins again. Nothing if the key is still endorsed.
pub fn after_earlier(keyring: &Keyring, root: &RootKey, statement: Statement) -> Result<Option<Statement>, CliError> {
    let Statement::Endorsed(mut body) = statement else { return Ok(Some(statement)) };
    for earlier in keyring.keys().filter(|key| key.public_key == body.public_key) {
        let Some(retired_at) = earlier.to_size else { return Ok(None) };
        body.from_size = body.from_size.max(TreeSize(retired_at.0.saturating_add(1)));
    }
    body.signature = root.sign(&endorsement_text(keyring.origin(), &body))?;
    Ok(Some(Statement::Endorsed(body)))
}

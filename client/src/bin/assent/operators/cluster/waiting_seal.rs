//! Completing a seal that is older than the endorsements of the nodes that must co-sign it.

use assent_ledger::endorse::{EndorsedKey, Grant, Keyring};
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::keys::Role;
use assent_sdk::{Client, v1};

use super::retirement::is_upgraded;
use crate::connection::context::Context;
use crate::operators::keys::{RootKey, Statement};
use crate::terminal::output::CliError;

/// Endorses voters for the size of a seal that waits for cosignatures, if they were endorsed only from a later size. After the loss of a
/// majority nobody else can sign it.
pub async fn endorsements(
    context: &Context,
    client: &Client,
    info: &v1::ClusterInfoResponse,
    (keyring, root): (&Keyring, &RootKey),
) -> Result<Vec<Statement>, CliError> {
    let sealed = TreeSize(info.last_sealed_size);
    let votes = |node: NodeId| info.members.iter().any(|member| member.voter && member.node_id == node.to_string());
    let cosigners = || keyring.keys().filter(|key| key.role == Role::Cosigner && key.node.is_some_and(votes));
    let quorum = keyring.created().map_or(0, |created| created.quorum as usize);
    // An older release would take the added interval for the end of the key.
    if cosigners().filter(|key| key.valid_at(sealed)).count() >= quorum || !is_upgraded(context, client, info).await {
        return Ok(Vec::new());
    }
    // A key with an earlier interval was retired on purpose.
    let is_late = |key: &&EndorsedKey| {
        key.to_size.is_none()
            && sealed < key.from_size
            && cosigners().filter(|other| other.node == key.node).count() == 1
    };
    let sign = |key: &EndorsedKey| {
        let to_size = Some(TreeSize(key.from_size.0.saturating_sub(1)));
        let grant = Grant { role: key.role, node: key.node, from_size: sealed, to_size };
        root.endorse(keyring.origin(), key.public_key, grant).map(Statement::Endorsed)
    };
    cosigners().filter(is_late).map(sign).collect()
}

//! The public identity of a node, as `assentd init` writes it.

use std::path::Path;

use assent_ledger::ids::NodeId;
use assent_ledger::keys::PublicKey;
use assent_sdk::v1::{self, MemberInfo};
use serde::{Deserialize, Serialize};

use crate::files;
use crate::terminal::output::CliError;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    node: String,
    name: String,
    cosigner: String,
    receipt: String,
    client_address: String,
    peer_address: String,
}

/// A node's identity.
#[derive(Debug, Clone)]
pub struct NodeIdentity {
    /// Its id.
    pub node: NodeId,
    /// The operator's name for it.
    pub name: String,
    /// Its cosigner key.
    pub cosigner: PublicKey,
    /// Its receipt key.
    pub receipt: PublicKey,
    /// Where clients reach it.
    pub client_address: String,
    /// Where other nodes reach it.
    pub peer_address: String,
}

impl NodeIdentity {
    /// Reads an identity file strictly.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        Self::parse(path, &files::read(path)?)
    }

    /// Parses an identity that was read from `path`.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Self, CliError> {
        let bad = |what: String| CliError::Usage(format!("{}: {what}", path.display()));
        let document: Document = serde_json::from_slice(bytes).map_err(|e| bad(e.to_string()))?;
        Ok(NodeIdentity {
            node: document.node.parse().map_err(|e| bad(format!("node: {e}")))?,
            name: document.name,
            cosigner: document.cosigner.parse().map_err(|e| bad(format!("cosigner: {e}")))?,
            receipt: document.receipt.parse().map_err(|e| bad(format!("receipt: {e}")))?,
            client_address: document.client_address,
            peer_address: document.peer_address,
        })
    }

    /// The identity as a node has told it.
    pub fn told(node: &v1::NodeIdentity) -> Result<Self, CliError> {
        let wrong = |what: &str| CliError::Failed(format!("node {} returned an invalid {what}", node.node_id));
        let key = |bytes: &[u8], what| {
            let bytes = bytes.try_into().map_err(|_| wrong(what))?;
            PublicKey::from_bytes(bytes).map_err(|_| wrong(what))
        };
        Ok(NodeIdentity {
            node: node.node_id.parse().map_err(|_| wrong("id"))?,
            name: node.name.clone(),
            cosigner: key(&node.cosigner_key, "cosigner key")?,
            receipt: key(&node.receipt_key, "receipt key")?,
            client_address: node.client_address.clone(),
            peer_address: node.peer_address.clone(),
        })
    }

    /// The identity as its file has it.
    pub fn document(&self) -> Result<Vec<u8>, CliError> {
        let document = Document {
            node: self.node.to_string(),
            name: self.name.clone(),
            cosigner: self.cosigner.to_string(),
            receipt: self.receipt.to_string(),
            client_address: self.client_address.clone(),
            peer_address: self.peer_address.clone(),
        };
        let mut bytes = serde_json::to_vec_pretty(&document).map_err(|e| CliError::Failed(e.to_string()))?;
        bytes.push(b'\n');
        Ok(bytes)
    }

    /// The node as a member of the cluster.
    pub fn member(&self, voter: bool) -> MemberInfo {
        MemberInfo {
            node_id: self.node.to_string(),
            name: self.name.clone(),
            client_address: self.client_address.clone(),
            peer_address: self.peer_address.clone(),
            voter,
            matched_index: 0,
        }
    }
}

//! The key changes that a restored ledger needs, so that the root key can sign them together with the lineage.

use serde_json::{Value, json};

use super::restore::{RestoreError, failed};
use crate::store::Store;

/// The name of the file, which is written next to the lineage.
pub const KEYS_FILE: &str = "keys.json";

/// The restored node's identity, the size from which new nodes must be able to cosign, and the keys of the lost nodes.
pub(super) fn keys(store: &Store, identity: &str) -> Result<String, RestoreError> {
    let progress = store.view().progress().unwrap_or_default();
    let keyring = store.keyring().transpose().map_err(failed)?;
    let lost = keyring.iter().flat_map(|keyring| keyring.keys());
    let lost = lost.filter(|key| key.to_size.is_none() && key.valid_at(progress.size)).filter_map(|key| {
        Some(json!({"role": key.role.to_string(), "node": key.node?.to_string(), "public_key": key.public_key.to_string()}))
    });
    let document = json!({
        "identity": serde_json::from_str::<Value>(identity).map_err(failed)?,
        "endorse_from": progress.cosigned.as_ref().map_or(0, |last| last.size.0),
        "retire": lost.collect::<Vec<_>>(),
    });
    Ok(format!("{document:#}\n"))
}

//! The root-signed keyring, served from two records of the state, whatever the ledger's size.

use assent_kernel::state::keys::KeyEvent;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::json::Value;
use assent_proto::v1::{KeyChange, KeyringRequest, KeyringResponse};
use bytes::Bytes;

use super::Api;
use crate::consensus::outcome::ApiError;

impl Api {
    /// The genesis, endorsements and retirements. Nothing is verified here: the client does that.
    pub(super) async fn keyring(&self, request: &KeyringRequest) -> Result<KeyringResponse, ApiError> {
        // Before the records are read, so that they are at least as new.
        let size = self.reach(request.min_size).await?;
        let view = self.node.store().view();
        let genesis = view.ledger().ok_or_else(ApiError::not_bootstrapped)?.into_genesis();
        let changes = match view.get(&StateKey::Keyring).as_deref() {
            Some(Record::Keyring(record)) => record.events.iter().map(change).collect::<Result<_, _>>()?,
            _ => Vec::new(),
        };
        Ok(KeyringResponse { genesis: json(&genesis.to_value())?, changes, size })
    }
}

fn change(event: &KeyEvent) -> Result<KeyChange, ApiError> {
    Ok(match event {
        KeyEvent::Endorsed(body) => KeyChange { endorsement: json(&body.to_value())?, retirement: Bytes::new() },
        KeyEvent::Retired(body) => KeyChange { endorsement: Bytes::new(), retirement: json(&body.to_value())? },
    })
}

fn json(body: &Value) -> Result<Bytes, ApiError> {
    body.to_bytes().map(Bytes::from).map_err(|e| ApiError::internal(e.to_string()))
}

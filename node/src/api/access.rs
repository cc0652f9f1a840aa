//! Checks that make revocation and erasure effective for open streams and on nodes that are cut off from the leader.

use std::time::Duration;

use assent_kernel::command::{Caller, Role};
use assent_kernel::state::keys::{CredentialRecord, Lapse};
use assent_kernel::terms::issuer::EXCHANGED_PREFIX;
use assent_ledger::hash::Hash;
use tonic::metadata::MetadataMap;

use super::{Api, auth};
use crate::consensus::outcome::ApiError;

/// How often an idle stream checks that it may stay open.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Refuses a recorder. It reads only its own identity and the keys that verify its receipts.
pub(super) fn may_read(caller: Caller) -> Result<Caller, ApiError> {
    if caller.role == Role::Recorder {
        return Err(ApiError::forbidden("role recorder may only record events; use another credential"));
    }
    Ok(caller)
}

impl Api {
    /// The caller of a read that returns tenants' data. A node that is cut off refuses it, because it may have missed a revocation or an erasure.
    pub(super) async fn current_reader(&self, metadata: &MetadataMap) -> Result<Caller, ApiError> {
        self.identify(metadata, true).await.and_then(may_read)
    }

    /// The caller, in any role, of a request that any node serves.
    pub(super) async fn identify(&self, metadata: &MetadataMap, needs_leader: bool) -> Result<Caller, ApiError> {
        self.open()?;
        auth::token_hash_of(metadata)?;
        // Before the lookup: a credential that is unknown here may be valid on the other nodes.
        if needs_leader && self.is_created() {
            self.check_leader_contact()?;
        }
        self.caller(metadata).await
    }

    /// Fails unless this node has recently heard from a leader or, as the leader, from a majority.
    pub(super) fn check_leader_contact(&self) -> Result<(), ApiError> {
        let was_led = self.node.network().peers().led_within(self.node.config().raft.lately());
        if was_led || self.node.leads_a_quorum() {
            return Ok(());
        }
        // A stopping leader has no contact while it transfers leadership.
        Err(if self.node.leaving() { ApiError::stopping() } else { ApiError::cut_off() })
    }

    /// Fails unless the token's credential is valid.
    pub(super) fn check_credential(&self, token: &Hash) -> Result<(), ApiError> {
        self.valid_caller(token, self.node.store().view().credential(token).as_ref()).map(drop)
    }

    /// The caller of a credential that is registered, not revoked and not lapsed.
    pub(super) fn valid_caller(&self, token: &Hash, credential: Option<&CredentialRecord>) -> Result<Caller, ApiError> {
        let caller = auth::caller(credential)?;
        let lapse = |known| Lapse::of_credential(self.node.store().view().as_ref(), known, *token, || self.node.now());
        match credential.and_then(lapse) {
            None => {
                if !caller.credential.starts_with(EXCHANGED_PREFIX) {
                    self.node.last_uses.note(token, || self.node.now());
                }
                Ok(caller)
            }
            Some(Lapse::Expired(at)) => {
                Err(ApiError::unauthenticated(&format!("the credential expired at {at}; get a new one")))
            }
            Some(Lapse::Disabled) => Err(ApiError::unauthenticated("the credential's principal is disabled")),
            Some(Lapse::IssuerChanged) => Err(ApiError::unauthenticated(
                "the credential's issuer was changed or removed, or no longer gives this role; exchange a token again",
            )),
        }
    }

    /// Waits until the token's credential, once seen valid, is revoked or expires.
    pub(super) async fn revocation(&self, token: Option<Hash>) -> ApiError {
        let Some(token) = token else { return std::future::pending().await };
        let mut was_valid = false;
        loop {
            match self.check_credential(&token) {
                Ok(()) => was_valid = true,
                Err(error) if was_valid => return error,
                Err(_) => {}
            }
            tokio::time::sleep(RECHECK_INTERVAL).await;
        }
    }
}

//! Reading the ledger: payloads, checkpoints, proofs and seals, as the node gives them. Nothing here is
//! verified; `Trust` is.

use assent_proto::v1;

use crate::call::call;
use crate::client::{Client, ledger};
use crate::deadline::Deadline;
use crate::error::{ClientError, Kind};

/// Calls a method of the service that changes nothing.
macro_rules! read {
    ($client:expr, $method:ident, $request:expr, $deadline:expr) => {
        call(&$client.endpoints, Kind::Read, $deadline, $request, |channel, message| async move {
            ledger(channel).$method(message).await
        })
        .await
    };
}

impl Client {
    /// One payload's salt and bytes, decrypted by the node for its tenant.
    pub async fn payload(
        &self,
        request: v1::PayloadRequest,
        deadline: Deadline,
    ) -> Result<v1::PayloadResponse, ClientError> {
        read!(self, payload, request, deadline)
    }

    /// The newest co-signed checkpoint, unverified; see [`crate::Trust::checkpoint`].
    pub async fn checkpoint(&self, deadline: Deadline) -> Result<v1::CheckpointResponse, ClientError> {
        read!(self, checkpoint, v1::CheckpointRequest {}, deadline)
    }

    /// The genesis and the changes of keys, from a node with at least `min_size` entries, unverified; see [`crate::Trust::extend`].
    pub async fn keyring(&self, min_size: u64, deadline: Deadline) -> Result<v1::KeyringResponse, ClientError> {
        read!(self, keyring, v1::KeyringRequest { min_size }, deadline)
    }

    /// The path of entry `seq` in the tree of `size` leaves (0: the newest co-signed size), unverified.
    pub async fn inclusion_proof(
        &self,
        seq: u64,
        size: u64,
        deadline: Deadline,
    ) -> Result<v1::ProofResponse, ClientError> {
        read!(self, inclusion_proof, v1::InclusionProofRequest { seq, size }, deadline)
    }

    /// The consistency path between two sizes, unverified; see [`crate::Trust::consistency`].
    pub async fn consistency_proof(
        &self,
        from_size: u64,
        to_size: u64,
        deadline: Deadline,
    ) -> Result<v1::ProofResponse, ClientError> {
        read!(self, consistency_proof, v1::ConsistencyProofRequest { from_size, to_size }, deadline)
    }

    /// Seals from a size on, newest last, unverified. A `limit` of 0 is the node's own.
    pub async fn seals(
        &self,
        from_size: u64,
        limit: u32,
        deadline: Deadline,
    ) -> Result<Vec<v1::SealInfo>, ClientError> {
        Ok(read!(self, seals, v1::SealsRequest { from_size, limit }, deadline)?.seals)
    }
}

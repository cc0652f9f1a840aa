//! Reading payloads and checking them against their commitments.

use assent_ledger::hash::Hash;
use assent_ledger::payload::commit;
use assent_proto::v1;

use crate::client::Client;
use crate::deadline::Deadline;
use crate::error::ClientError;

/// A payload that matches its commitment.
#[derive(Clone)]
#[non_exhaustive]
pub struct VerifiedPayload {
    /// The salt of its commitment.
    pub salt: [u8; 32],
    /// Its bytes.
    pub content: Vec<u8>,
}

impl VerifiedPayload {
    /// Checks a node's response.
    pub fn new(commitment: &Hash, response: &v1::PayloadResponse) -> Result<VerifiedPayload, ClientError> {
        match <[u8; 32]>::try_from(response.salt.as_ref()) {
            Ok(salt) if commit(&salt, &response.content) == *commitment => {
                Ok(VerifiedPayload { salt, content: response.content.to_vec() })
            }
            _ => Err(ClientError::Protocol(format!("the bytes of payload {commitment} do not match its commitment"))),
        }
    }
}

impl Client {
    /// One payload; `None` if the node does not have it, usually because it was erased. `seq` is the position of the entry that commits to
    /// it, or 0 if that is unknown; with it, the entry's writer can read the payload at any age.
    pub async fn verified_payload(
        &self,
        (tenant, seq): (&str, u64),
        commitment: &Hash,
        deadline: Deadline,
    ) -> Result<Option<VerifiedPayload>, ClientError> {
        let (tenant, bytes) = (tenant.to_owned(), commitment.0.to_vec().into());
        match self.payload(v1::PayloadRequest { tenant, seq, commitment: bytes, ..Default::default() }, deadline).await
        {
            Err(ClientError::Refused { code, .. }) if code == "NOT_FOUND" => Ok(None),
            response => VerifiedPayload::new(commitment, &response?).map(Some),
        }
    }

    /// Like [`payloads`](Self::payloads), checked against the commitments.
    pub async fn verified_payloads(
        &self,
        tenant: &str,
        commitments: &[Hash],
        deadline: Deadline,
    ) -> Result<Vec<Option<VerifiedPayload>>, ClientError> {
        let pairs = commitments.iter().zip(self.payloads(tenant, commitments, false, deadline).await?);
        pairs.map(|(hash, found)| found.map(|found| VerifiedPayload::new(hash, &found)).transpose()).collect()
    }
}

//! The archive in write-once storage, as a node sees it. Nothing here is verified; `assent-verify` does that.

use assent_ledger::base_state::{PART_BYTES_MAX, decrypt_part};
use assent_proto::v1;
use assent_proto::v1::archive_client::ArchiveClient;

use crate::call::call;
use crate::client::Client;
use crate::deadline::Deadline;
use crate::error::{ClientError, Kind};

impl Client {
    /// How far the archive has come, and what is known of its storage.
    pub async fn archive_status(&self, deadline: Deadline) -> Result<v1::ArchiveStatusResponse, ClientError> {
        let ask = |channel, message| async move { ArchiveClient::new(channel).status(message).await };
        call(&self.endpoints, Kind::Read, deadline, v1::ArchiveStatusRequest {}, ask).await
    }

    /// A tenant's legal holds, retention opt-ins, classes and expired ranges.
    pub async fn retention(
        &self,
        request: v1::RetentionRequest,
        deadline: Deadline,
    ) -> Result<v1::RetentionResponse, ClientError> {
        let ask = |channel, message| async move { ArchiveClient::new(channel).retention(message).await };
        call(&self.endpoints, Kind::Read, deadline, request, ask).await
    }

    /// Signed URLs for a tenant's part of the next spans.
    pub async fn archive_links(
        &self,
        request: v1::LinksRequest,
        deadline: Deadline,
    ) -> Result<v1::LinksResponse, ClientError> {
        let ask = |channel, message| async move { ArchiveClient::new(channel).links(message).await };
        call(&self.endpoints, Kind::Read, deadline, request, ask).await
    }

    /// All anchored bases, oldest first, with the parts that a replay of this tenant uses.
    pub async fn bases(&self, tenant: &str, with_keys: bool, deadline: Deadline) -> Result<Vec<v1::Base>, ClientError> {
        let mut bases: Vec<v1::Base> = Vec::new();
        loop {
            let after_size = bases.last().map_or(0, |base| base.size);
            let request = v1::BasesRequest { tenant: tenant.to_owned(), after_size, with_keys };
            let ask = |channel, message| async move { ArchiveClient::new(channel).bases(message).await };
            let page = call(&self.endpoints, Kind::Read, deadline, request, ask).await?.bases;
            if page.last().is_none_or(|base| base.size <= after_size) {
                return Ok(bases);
            }
            bases.extend(page);
        }
    }

    /// Downloads and decrypts one part of a base's kernel state. `deadline` is called for each page.
    pub async fn base_state(
        &self,
        tenant: &str,
        size: u64,
        part: &str,
        deadline: impl Fn() -> Deadline,
    ) -> Result<Vec<u8>, ClientError> {
        let invalid = |cause: &dyn std::fmt::Display| {
            ClientError::Protocol(format!("the state of base {size} is unusable: {cause}"))
        };
        let (mut chunks, mut key) = (Vec::new(), None);
        loop {
            let request = v1::BaseStateRequest {
                tenant: tenant.to_owned(),
                size,
                part: part.to_owned(),
                offset: chunks.len() as u64,
            };
            let ask = |channel, message| async move { ArchiveClient::new(channel).base_state(message).await };
            let page = call(&self.endpoints, Kind::Read, deadline(), request, ask).await?;
            if page.length > PART_BYTES_MAX {
                return Err(invalid(&format!("a part exceeds {PART_BYTES_MAX} bytes")));
            }
            key = key.or_else(|| <[u8; 32]>::try_from(page.key.as_ref()).ok());
            chunks.extend_from_slice(&page.content);
            if page.content.is_empty() || chunks.len() as u64 >= page.length {
                let key = key.ok_or_else(|| invalid(&"the node returned no key"))?;
                return decrypt_part(&key, &chunks).map_err(|error| invalid(&error));
            }
        }
    }

    /// What outsiders have attested about the first checkpoint from a size on that has any attestation.
    pub async fn attestations(
        &self,
        from_size: u64,
        deadline: Deadline,
    ) -> Result<v1::AttestationsResponse, ClientError> {
        let ask = |channel, message| async move { ArchiveClient::new(channel).attestations(message).await };
        call(&self.endpoints, Kind::Read, deadline, v1::AttestationsRequest { from_size }, ask).await
    }
}

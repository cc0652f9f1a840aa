//! The archive in write-once storage, as a node sees it. Nothing here is verified; `assent-verify` does that.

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

    /// Signed URLs for a tenant's part of the next spans.
    pub async fn archive_links(
        &self,
        request: v1::LinksRequest,
        deadline: Deadline,
    ) -> Result<v1::LinksResponse, ClientError> {
        let ask = |channel, message| async move { ArchiveClient::new(channel).links(message).await };
        call(&self.endpoints, Kind::Read, deadline, request, ask).await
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

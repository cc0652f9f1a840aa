//! The service `Archive`: how far anchoring has come, and what auditors may fetch.

mod bases;
mod links;

use std::sync::Arc;

use assent_kernel::command::{Caller, Role, WriteOnce};
use assent_kernel::state::keys::StorageCheckRecord;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TreeSize;
use assent_ledger::seal::SpanAnchored;
use assent_proto::v1;
use assent_proto::v1::archive_server::Archive;
use tonic::{Request, Response};

use super::commands::ServiceResult;
use super::scans::Scan;
use super::{Api, errors};
use crate::consensus::outcome::ApiError;
use crate::node::Node;
use crate::seal::compare::last_anchored;
use crate::store::seals::SealRow;

/// Most attestations of one checkpoint in an answer.
const ATTESTATIONS_MAX: usize = 32;

/// Serves `Archive`.
pub struct ArchiveService {
    api: Arc<Api>,
}

impl ArchiveService {
    /// Over what all services share.
    pub fn new(api: Arc<Api>) -> Self {
        ArchiveService { api }
    }
}

#[tonic::async_trait]
impl Archive for ArchiveService {
    async fn status(&self, request: Request<v1::ArchiveStatusRequest>) -> ServiceResult<v1::ArchiveStatusResponse> {
        let answer = self.api.reader(request.metadata()).await.and_then(|caller| status(&self.api.node, &caller));
        answer.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn retention(&self, request: Request<v1::RetentionRequest>) -> ServiceResult<v1::RetentionResponse> {
        let scan = Scan::current(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        let (request, caller) = (request.into_inner(), scan.caller.clone());
        self.api.reach(request.size_min).await.map_err(|e| self.api.failed(e))?;
        let status = scan.slice(move |api: &Api| super::retention::status(api, &caller, &request.tenant)).await;
        status.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn links(&self, request: Request<v1::LinksRequest>) -> ServiceResult<v1::LinksResponse> {
        let scan = Scan::current(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        let page = scan.archive(links::page(&self.api.node, request.get_ref(), &scan.caller)).await;
        page.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn bases(&self, request: Request<v1::BasesRequest>) -> ServiceResult<v1::BasesResponse> {
        let scan = Scan::current(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        bases::list(&scan, request.get_ref()).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn base_state(&self, request: Request<v1::BaseStateRequest>) -> ServiceResult<v1::BaseStateResponse> {
        let scan = Scan::current(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        bases::page(&scan, request.get_ref()).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn attestations(&self, request: Request<v1::AttestationsRequest>) -> ServiceResult<v1::AttestationsResponse> {
        let scan = Scan::local(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        let from = TreeSize(request.get_ref().from_size);
        scan.archive(attestations(&self.api.node, from)).await.map(Response::new).map_err(|e| self.api.failed(e))
    }
}

/// The last trial of the storage that this node uses; one of another storage says nothing about it.
pub(super) fn storage_check(node: &Node) -> Option<StorageCheckRecord> {
    node.store().view().storage_check().filter(|check| check.storage == node.anchor().location().name())
}

/// What is wrong with the archive, its storage and those who attest it.
pub(super) fn troubles(node: &Node) -> Vec<String> {
    let failed = storage_check(node).filter(|check| check.write_once == WriteOnce::Failed).map(|check| {
        format!(
            "{} failed the write-once check ({}): fix the storage and run assent doctor",
            check.storage, check.reason
        )
    });
    node.archive()
        .trouble()
        .into_iter()
        .chain(failed)
        .chain(node.store().archive_damage())
        .chain(node.archive().expiry_trouble())
        .chain(node.archive().unattested())
        .collect()
}

fn status(node: &Node, caller: &Caller) -> Result<v1::ArchiveStatusResponse, ApiError> {
    let (store, location) = (node.store(), node.anchor().location());
    let progress = store.progress().borrow().clone();
    let waiting = store.seals(TreeSize(progress.anchored.0 + 1), 1).map_err(errors::storage)?;
    let newest = last_anchored(store).map_err(errors::storage)?.and_then(|row| record_of(node, &row));
    let mode = node.config().anchor.lock.as_ref().and_then(|lock| lock.mode.0);
    let mut status = v1::ArchiveStatusResponse {
        storage: location.name(),
        lock_mode: mode.map_or("", assent_storage::Mode::name).to_owned(),
        cosigned_size: progress.cosigned.0,
        anchored_size: progress.anchored.0,
        backlog_since: waiting.first().map(|row| row.time.to_string()).unwrap_or_default(),
        retain_until: newest.and_then(|record| record.retain_until).map(|time| time.to_string()).unwrap_or_default(),
        ..Default::default()
    };
    if let Some(check) = storage_check(node) {
        (status.write_once, status.reason) = (check.write_once.to_string(), check.reason);
        status.checked = check.checked.to_string();
    }
    if caller.tenant.is_system() && matches!(caller.role, Role::Operator | Role::Auditor) {
        status.url = location.bucket().map(|bucket| bucket.url.clone()).unwrap_or_default();
        status.troubles = troubles(node);
    }
    Ok(status)
}

/// The entry that records a span's anchor.
fn record_of(node: &Node, row: &SealRow) -> Option<SpanAnchored> {
    let leaf = node.store().entry(row.anchored.as_ref()?.seq).ok()??;
    SpanAnchored::from_value(&EntryView::parse(&leaf).ok()?.body_value().ok()?).ok()
}

async fn attestations(node: &Node, from: TreeSize) -> Result<v1::AttestationsResponse, ApiError> {
    let mut answer = v1::AttestationsResponse { configured: node.config().anchor.is_attested(), ..Default::default() };
    let archive = node.lineages.archive().await.map_err(unusable)?;
    let storage = archive.storage().await.map_err(unusable)?;
    for (name, object) in archive.attestations(from, None).await.map_err(unusable)?.into_iter().take(ATTESTATIONS_MAX) {
        let content = storage.read(&object, None).await.map_err(unusable)?;
        answer.attestations.push(v1::Attestation { name: name.to_string(), content });
        answer.size = name.size.0;
    }
    Ok(answer)
}

/// The cause may name servers, which are not a tenant's business.
fn unusable(error: impl core::fmt::Display) -> ApiError {
    tracing::warn!(%error, "cannot read the archive for a client request");
    ApiError::conflict("this node cannot currently read the archive; see its log for the cause")
}

//! A tenant's view of the archive as signed URLs. A pack holds other tenants' entries too, so each URL for one is signed with its `Range`.

use assent_kernel::command::Caller;
use assent_ledger::archive::{Base, Layout, Part, SpanFolder, SpanMap, SpanName, SpanObject};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::limits::NOTE_BYTES_MAX;
use assent_ledger::manifest::Manifest;
use assent_ledger::note::Note;
use assent_proto::v1;
use assent_storage::{S3, StoredObject};

use super::{record_of, unusable};
use crate::api::errors;
use crate::api::payloads::{reads_all, tenant_of};
use crate::consensus::outcome::ApiError;
use crate::node::Node;
use crate::store::anchor::AnchorTarget;
use crate::store::seals::SealRow;
use crate::store::span::opaque_id;

/// Spans in one answer.
const SPANS_MAX: usize = 16;

/// An object, or a part of it.
type Piece = (StoredObject, Option<Part>);

/// The links of the next spans.
pub async fn page(node: &Node, request: &v1::LinksRequest, caller: &Caller) -> Result<v1::LinksResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, caller)?;
    if !reads_all(caller) {
        return Err(ApiError::forbidden("only a tenant's admins and auditors may read its part of the archive"));
    }
    let archive = node.lineages.archive().await.map_err(unusable)?;
    let s3 = archive.storage().await.map_err(unusable)?.s3();
    let s3 = s3.ok_or_else(|| {
        ApiError::conflict(
            "only S3 storage supports links to byte ranges; `assent export` reads from the nodes instead",
        )
    })?;
    let id = |tenant| opaque_id(node.store(), tenant).map_err(ApiError::not_found);
    let system = TenantId::system();
    let ids @ [own, _] = [id(&tenant)?, id(&system)?];
    let (from, anchored) = (TreeSize(request.after_size.saturating_add(1)), node.store().progress().borrow().anchored);
    let mut rows = node.store().seals(from, SPANS_MAX).map_err(errors::storage)?;
    rows.retain(|row| row.size <= anchored);
    let mut answer = v1::LinksResponse { links: Vec::new(), size: request.after_size, tenant_id: own.to_string() };
    let Some(last) = rows.last() else { return Ok(answer) };
    answer.size = last.size.0;

    let spans: Vec<_> = rows.iter().map(|row| pieces(node, &archive, row, ids)).collect();
    let mut all = futures::future::try_join_all(spans).await?.concat();
    if all.is_empty() {
        // Years of deleted spans take one page.
        let next = archive.first_span_from(Seq(last.size.0)).await.map_err(unusable)?;
        answer.size = next.map_or(anchored.0, |span| span.start.0.min(anchored.0));
    }
    let bases = archive.bases(from, last.size).await.map_err(unusable)?.into_iter();
    all.extend(bases.filter(|(size, object)| object.path.ends_with(&Base::path(*size))).map(|(_, base)| (base, None)));
    let attestations = archive.attestations(from, Some(last.size)).await.map_err(unusable)?;
    all.extend(attestations.into_iter().map(|(_, object)| (object, None)));
    if request.after_size == 0 {
        // The first note is not signed, and tells a verifier nothing.
        all.extend(archive.lineages().await.map_err(unusable)?.split_off(&1).into_values().map(|note| (note, None)));
        all.extend(archive.shared_object().await.map_err(unusable)?.map(|list| (list, None)));
    }
    for piece in all {
        answer.links.push(link(s3, piece).await?);
    }
    Ok(answer)
}

/// What all may read of a span, and what is these tenants'.
async fn pieces(node: &Node, archive: &AnchorTarget, row: &SealRow, ids: [Hash; 2]) -> Result<Vec<Piece>, ApiError> {
    let span = SpanName { start: row.start, end: row.size };
    let objects = archive.objects_of(span).await.map_err(unusable)?;
    // The map says whose bytes are whose: once its lock has ended, somebody could have put another one in its place.
    let uri = archive.uri().await.map_err(unusable)?;
    let record = record_of(node, row).filter(|record| record.sink_uri == uri);
    for (name, version) in record.iter().flat_map(|record| &record.version_ids).filter_map(|id| id.split_once('=')) {
        let found = name.parse::<SpanObject>().ok().and_then(|name| objects.get(&name));
        if found.is_some_and(|object| object.version.as_deref() != Some(version)) {
            return Err(ApiError::conflict(format!(
                "{name} of span {span} is not the version that the ledger recorded"
            )));
        }
    }
    let map = match archive.map(span).await.map_err(unusable)? {
        Some(map) if record.is_some() || is_committed(archive, row, &map).await? => Some(map),
        _ => None,
    };
    let lines = map.iter().flat_map(|map| map.tenants()).filter(|line| ids.contains(&line.id));
    let mut pieces = Vec::new();
    for parts in lines.filter_map(|line| line.parts) {
        let Some(pack) = objects.get(&SpanObject::Pack(parts.days)) else { continue };
        pieces.extend([parts.bundle].into_iter().chain(parts.payloads).map(|part| (pack.clone(), Some(part))));
    }
    let is_readable = |name: &SpanObject| match name {
        SpanObject::Checkpoint | SpanObject::Leaves | SpanObject::Manifest | SpanObject::Map => true,
        SpanObject::TenantBundle(id) | SpanObject::TenantMap(id) | SpanObject::TenantPayloads(id) => ids.contains(id),
        SpanObject::Pack(_) => false,
    };
    pieces.extend(objects.into_iter().filter(|(name, _)| is_readable(name)).map(|(_, object)| (object, None)));
    Ok(pieces)
}

/// Whether the committed manifest lists this map. The entry that recorded its version may have expired.
async fn is_committed(archive: &AnchorTarget, row: &SealRow, map: &SpanMap) -> Result<bool, ApiError> {
    let folder = SpanFolder { span: SpanName { start: row.start, end: row.size }, layout: Layout::Packed };
    let note = archive.object(folder, SpanObject::Manifest, NOTE_BYTES_MAX).await.map_err(unusable)?;
    let note = note.filter(|note| row.cosigned.as_ref().is_some_and(|chosen| chosen.manifest == sha256(&[note])));
    let manifest = note.and_then(|note| Manifest::parse(Note::parse(&note).ok()?.text()).ok());
    let digest = sha256(&[map.to_string().as_bytes()]);
    Ok(manifest.is_some_and(|manifest| manifest.objects.iter().any(|listed| listed.digest == digest)))
}

async fn link(s3: &S3, (object, part): Piece) -> Result<v1::Link, ApiError> {
    let (offset, length) = part.map_or((0, object.length), |part| (part.offset, part.length));
    let range = part.map(|_| format!("bytes={offset}-{}", offset.saturating_add(length) - 1));
    let url = s3.link(&object, range.as_deref()).await.map_err(unusable)?;
    Ok(v1::Link { object: object.path, url, offset, length, range: range.unwrap_or_default() })
}

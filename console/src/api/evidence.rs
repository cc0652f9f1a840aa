//! Routes of the Evidence page. They pass on what a node reports, unverified: the browser checks proofs against the reader's root key.

use assent_ledger::entry::EntryView;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::note::{Note, NoteSignature};
use assent_ledger::seal::SpanSealed;
use assent_ledger::witness::{AttestationKind, AttestationName};
use assent_sdk::{Client, ClientError, v1};
use assent_timestamp::Timestamp;
use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use serde::Deserialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::app::{App, deadline};
use crate::limits::SEALS_PER_PAGE;
use crate::session::Person;

/// The routes under `/api/evidence`. Every role may read them, as it may on a node.
pub fn routes() -> Router<App> {
    Router::new()
        .route("/api/evidence", get(overview))
        .route("/api/evidence/attestations", get(attestations))
        .route("/api/evidence/proof/{seq}", get(proof))
}

#[derive(Deserialize)]
struct SealsQuery {
    /// Lists the seals before this position; absent for the newest.
    #[serde(default)]
    before: u64,
}

async fn overview(person: Person, Query(query): Query<SealsQuery>) -> ApiResult<Value> {
    let client = &person.client;
    let (keyring, archive, seals) = tokio::try_join!(
        client.keyring(0, deadline()),
        client.archive_status(deadline()),
        seals(client, query.before)
    )?;
    let genesis: Value = serde_json::from_slice(&keyring.genesis).map_err(malformed)?;
    let earlier = seals.last().map(|(seal, _)| seal.start).filter(|start| *start > 0);
    let seals = seals.iter().map(|(seal, time)| {
        json!({"start": seal.start, "size": seal.size, "root": hex::encode(&seal.root), "time": time.to_string(),
            "reason": seal.reason, "cosigned": seal.cosigned, "anchored": seal.anchored})
    });
    Ok(Json(json!({
        "root_key": genesis.get("root_key"), "quorum": genesis.get("quorum"), "seals": seals.collect::<Vec<_>>(), "earlier": earlier,
        "archive": {
            "storage": archive.storage, "lock_mode": archive.lock_mode, "cosigned_size": archive.cosigned_size,
            "anchored_size": archive.anchored_size, "backlog_since": archive.backlog_since, "retain_until": archive.retain_until,
            "write_once": archive.write_once, "reason": archive.reason, "checked": archive.checked, "troubles": archive.troubles,
        },
    })))
}

/// A page of seals with their times, the newest first.
async fn seals(client: &Client, before_seq: u64) -> Result<Vec<(v1::SealInfo, Time)>, ClientError> {
    let sealed = client.reader(TenantId::system().as_str(), deadline()).of_kind(SpanSealed::KIND);
    let (mut entries, mut times) = (sealed.limit(SEALS_PER_PAGE.into()).newest_first(before_seq).await?, Vec::new());
    while let Some(record) = entries.next().await? {
        times.push((record.seq + 1, EntryView::parse(&record.leaf).map_err(malformed)?.time));
    }
    let Some((oldest, _)) = times.last() else { return Ok(Vec::new()) };
    let seals = client.seals(*oldest, SEALS_PER_PAGE, deadline()).await?;
    let timed = |seal: v1::SealInfo| times.iter().find(|(size, _)| *size == seal.size).map(|(_, time)| (seal, *time));
    Ok(seals.into_iter().rev().filter_map(timed).collect())
}

/// The attestations of the newest attested checkpoint. A node finds only the first one from a size on, so this bisects.
async fn attestations(person: Person) -> ApiResult<Value> {
    let client = &person.client;
    let mut newest = client.attestations(0, deadline()).await?;
    let mut end = client.archive_status(deadline()).await?.anchored_size;
    while newest.size > 0 && newest.size < end {
        let middle = end - (end - newest.size) / 2;
        match client.attestations(middle, deadline()).await? {
            found if found.size >= middle => newest = found,
            _ => end = middle - 1,
        }
    }
    let described: Vec<Value> = newest.attestations.iter().filter_map(describe).collect();
    Ok(Json(json!({"configured": newest.configured, "size": newest.size, "attestations": described})))
}

/// The attester and time that an attestation states.
fn describe(attestation: &v1::Attestation) -> Option<Value> {
    Some(match AttestationName::parse(&attestation.name)?.kind {
        AttestationKind::Timestamp => {
            let time = Timestamp::parse(&attestation.content).ok()?.time;
            json!({"kind": "timestamp", "name": null, "time": time.to_string()})
        }
        AttestationKind::Cosigned => {
            let note = Note::parse(&attestation.content).ok()?;
            let (line, time) = note.signatures().iter().rev().find_map(|line| Some((line, cosigned_at(line)?)))?;
            json!({"kind": "witness", "name": line.name(), "time": time.to_string()})
        }
    })
}

/// The time of a cosignature; `None` for the log's own signature, which has none.
fn cosigned_at(line: &NoteSignature) -> Option<Time> {
    let (seconds, _) = line.payload().split_first_chunk::<8>().filter(|(_, signature)| signature.len() == 64)?;
    Some(Time(u64::from_be_bytes(*seconds).checked_mul(1_000_000)?)).filter(|time| *time <= Time::MAX)
}

/// Everything that is needed to prove one entry from the root key.
async fn proof(person: Person, Path(seq): Path<u64>, Query(query): Query<TenantQuery>) -> ApiResult<Value> {
    if query.tenant.is_some() {
        person.tenant_for(query.tenant.as_deref())?;
    }
    let client = &person.client;
    // A node reports a position beyond its ledger as its own lag.
    let entries = client.reader("", deadline());
    let newest = entries.newest(0).await?.map(|entry| entry.seq);
    if let Some(newest) = newest.filter(|newest| *newest < seq) {
        let scope = if person.tenant.is_some() { " that you can read" } else { "" };
        return Err(ApiError::not_found(format!("there is no entry {seq}{scope}; the newest is {newest}")));
    }
    let entry = entries.starting_at(seq).newest(seq.saturating_add(1)).await?;
    let entry = entry.filter(|entry| entry.seq == seq && !entry.leaf.is_empty()).ok_or_else(|| {
        ApiError::not_found(format!("entry {seq} does not exist yet or belongs to another tenant; check the number"))
    })?;
    let checkpoint = match client.checkpoint(deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "NOT_FOUND" => v1::CheckpointResponse::default(),
        checkpoint => checkpoint?,
    };
    if seq >= checkpoint.size {
        let message = format!("no cosigned checkpoint covers entry {seq} yet; try again after the next seal");
        return Err(ApiError::new(StatusCode::CONFLICT, "not_sealed", message));
    }
    let (inclusion, keyring) = tokio::try_join!(
        client.inclusion_proof(seq, checkpoint.size, deadline()),
        client.keyring(checkpoint.size, deadline())
    )?;
    let text = String::from_utf8_lossy;
    let changes = keyring.changes.iter().map(|change| {
        let retires = change.endorsement.is_empty();
        json!({"retires": retires, "body": String::from_utf8_lossy(if retires { &change.retirement } else { &change.endorsement })})
    });
    Ok(Json(json!({
        "leaf": text(&entry.leaf), "path": inclusion.path.iter().map(hex::encode).collect::<Vec<_>>(),
        "checkpoint": text(&checkpoint.note), "genesis": text(&keyring.genesis), "changes": changes.collect::<Vec<_>>(),
    })))
}

fn malformed(error: impl std::fmt::Display) -> ClientError {
    ClientError::Protocol(format!("a system entry is malformed: {error}"))
}

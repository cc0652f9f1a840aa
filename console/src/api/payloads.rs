//! Payloads, read with the person's own credential and never cached.

use assent_ledger::hash::Hash;
use assent_sdk::{ClientError, VerifiedPayload, v1};
use axum::Router;
use axum::routing::get;
use serde::{Deserialize, Serialize};

use super::error::ApiError;
use super::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::app::{App, deadline};
use crate::session::Person;

pub fn routes() -> Router<App> {
    Router::new().route("/api/payloads/{seq}/{commitment}", get(show))
}

/// Whether a payload's text is shown, or why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Availability {
    Present,
    /// Not UTF-8, so that it cannot be shown exactly.
    Binary,
    Erased,
    Forbidden,
    /// The arguments of a request that has ended, which only those approvers can read who voted on it.
    Closed,
}

/// A payload for a page.
#[derive(Debug, Serialize)]
pub struct Payload {
    pub state: Availability,
    /// The exact recorded text.
    pub text: Option<String>,
    pub bytes: Option<usize>,
}

impl Payload {
    pub fn of(content: &[u8]) -> Payload {
        let text = std::str::from_utf8(content).ok().map(str::to_owned);
        let state = if text.is_some() { Availability::Present } else { Availability::Binary };
        Payload { state, text, bytes: Some(content.len()) }
    }

    pub const fn absent(state: Availability) -> Payload {
        Payload { state, text: None, bytes: None }
    }
}

/// An approver's right to the payloads of one call.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Access {
    /// A waiting request that concerns the approver.
    pub approval: Option<String>,
    /// The position of the approver's counted vote.
    pub vote: Option<u64>,
}

impl Access {
    pub const fn of_vote(seq: u64) -> Access {
        Access { approval: None, vote: Some(seq) }
    }
}

async fn show(
    person: Person,
    Path((seq, commitment)): Path<(u64, String)>,
    Query(query): Query<TenantQuery>,
    Query(access): Query<Access>,
) -> ApiResult<Payload> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let commitment =
        commitment.parse().map_err(|_| ApiError::bad_request("a commitment has 64 hexadecimal characters"))?;
    read(&person, tenant, (seq, commitment), access).await.map(Json)
}

/// Reads a payload of the entry at `seq`, and checks it against its commitment.
pub async fn read(
    person: &Person,
    tenant: String,
    (seq, commitment): (u64, Hash),
    access: Access,
) -> Result<Payload, ApiError> {
    let request = v1::PayloadRequest {
        tenant,
        seq,
        commitment: commitment.0.to_vec().into(),
        approval_id: access.approval.unwrap_or_default(),
        vote_seq: access.vote.unwrap_or_default(),
        ..Default::default()
    };
    match person.client.payload(request, deadline()).await {
        Ok(found) => Ok(Payload::of(&VerifiedPayload::new(&commitment, &found)?.content)),
        Err(ClientError::Refused { code, .. }) if code == "NOT_FOUND" => Ok(Payload::absent(Availability::Erased)),
        Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => Ok(Payload::absent(Availability::Forbidden)),
        Err(error) => Err(error.into()),
    }
}

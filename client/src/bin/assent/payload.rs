//! Fetches a payload and checks it against its commitment.

use assent_ledger::hash::Hash;
use assent_ledger::payload::commit;
use assent_sdk::{Client, ClientError, v1};

use crate::context::Context;
use crate::output::CliError;

/// The bytes of one payload; `None` when it is erased or not for this credential.
pub async fn payload(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitment: &Hash,
) -> Result<Option<Vec<u8>>, CliError> {
    let answer = fetch(context, client, tenant, commitment, false).await?;
    Ok(answer.map(|answer| answer.content.to_vec()))
}

/// One payload, verified; `None` when it is erased or not for this credential.
pub async fn fetch(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitment: &Hash,
    with_key: bool,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    let request = v1::PayloadRequest { tenant: tenant.to_owned(), with_key, ..Default::default() };
    checked(context, client, request, commitment).await
}

/// Like [`fetch`], with the position of the entry that commits to the payload: its writer can then read it at any age.
pub async fn fetch_of_entry(
    context: &Context,
    client: &Client,
    (tenant, seq): (&str, u64),
    commitment: &Hash,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    checked(context, client, v1::PayloadRequest { tenant: tenant.to_owned(), seq, ..Default::default() }, commitment)
        .await
}

async fn checked(
    context: &Context,
    client: &Client,
    request: v1::PayloadRequest,
    commitment: &Hash,
) -> Result<Option<v1::PayloadResponse>, CliError> {
    let with_key = request.with_key;
    let request = v1::PayloadRequest { commitment: commitment.as_bytes().to_vec().into(), ..request };
    let answer = match client.payload(request, context.deadline()).await {
        Ok(answer) => answer,
        // It was erased, or belongs to another tenant.
        Err(ClientError::Refused { .. }) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    verify(answer, commitment, with_key).map(Some)
}

/// Like [`fetch`] for several payloads of one tenant, in their order.
pub async fn fetch_many(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitments: &[Hash],
    with_key: bool,
) -> Result<Vec<Option<v1::PayloadResponse>>, CliError> {
    let answers = match client.payloads(tenant, commitments, with_key, context.deadline()).await {
        // Other roles than admins and auditors read only their own payloads, one at a time.
        Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => {
            let mut answers = Vec::new();
            for commitment in commitments {
                answers.push(fetch(context, client, tenant, commitment, with_key).await?);
            }
            return Ok(answers);
        }
        answers => answers?,
    };
    let verified =
        |(answer, commitment): (Option<_>, _)| answer.map(|answer| verify(answer, commitment, with_key)).transpose();
    answers.into_iter().zip(commitments).map(verified).collect()
}

/// The bytes of one tenant's payloads, in their order. Here `None` never means "not for this credential": that is an error.
pub async fn fetch_contents(
    context: &Context,
    client: &Client,
    tenant: &str,
    commitments: &[Hash],
) -> Result<Vec<Option<Vec<u8>>>, CliError> {
    let responses = client.payloads(tenant, commitments, false, context.deadline()).await?;
    let content = |response, commitment| verify(response, commitment, false).map(|response| response.content.to_vec());
    let pairs = responses.into_iter().zip(commitments);
    pairs.map(|(response, commitment)| response.map(|response| content(response, commitment)).transpose()).collect()
}

fn verify(answer: v1::PayloadResponse, commitment: &Hash, with_key: bool) -> Result<v1::PayloadResponse, CliError> {
    let salt = <[u8; 32]>::try_from(answer.salt.as_ref()).ok();
    if salt.is_none_or(|salt| commit(&salt, &answer.content) != *commitment) {
        let text = format!("the node returned bytes that do not match the commitment of payload {commitment}");
        return Err(CliError::Failed(text));
    }
    if with_key && answer.data_key.len() != 32 {
        return Err(CliError::Failed("the node runs an older release that does not return payload keys".to_owned()));
    }
    Ok(answer)
}

//! Fetches payloads and their keys, and checks them against their commitments.

use assent_ledger::hash::Hash;
use assent_sdk::{ClientError, TenantReader, VerifiedPayload, v1};

use crate::terminal::output::CliError;

/// Several payloads of one tenant, verified and in their order; `None` for one that is erased or not for this credential.
pub async fn fetch_many(
    reader: &TenantReader,
    commitments: &[Hash],
    with_key: bool,
) -> Result<Vec<Option<v1::PayloadResponse>>, CliError> {
    let (client, tenant) = (&reader.client, &reader.filter.tenant);
    let answers = match client.permissions(reader.deadline()).await? {
        permissions if permissions.reads_all_payloads(tenant) => {
            client.payloads(tenant, commitments, with_key, reader.deadline()).await?
        }
        permissions if permissions.has_role("monitor") || permissions.has_role("operator") => {
            vec![None; commitments.len()]
        }
        // Other roles than admins and auditors read only their own payloads, one at a time.
        _ => {
            let mut answers = Vec::new();
            for commitment in commitments {
                let (tenant, commitment) = (tenant.to_owned(), commitment.0.to_vec().into());
                let request = v1::PayloadRequest { tenant, commitment, with_key, ..Default::default() };
                answers.push(match client.payload(request, reader.deadline()).await {
                    // It was erased, or belongs to another tenant.
                    Err(ClientError::Refused { .. }) => None,
                    answer => Some(answer?),
                });
            }
            answers
        }
    };
    let verified =
        |(answer, commitment): (Option<_>, _)| answer.map(|answer| verify(answer, commitment, with_key)).transpose();
    answers.into_iter().zip(commitments).map(verified).collect()
}

fn verify(answer: v1::PayloadResponse, commitment: &Hash, with_key: bool) -> Result<v1::PayloadResponse, CliError> {
    VerifiedPayload::new(commitment, &answer)?;
    if with_key && answer.data_key.len() != 32 {
        return Err(CliError::Failed("the node runs an older release that does not return payload keys".to_owned()));
    }
    Ok(answer)
}

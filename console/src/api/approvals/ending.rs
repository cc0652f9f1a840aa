//! What followed the vote that ended a request. A vote's own verdict says only that enough approvers agreed.

use assent_calls::Decision;
use assent_kernel::reason::ReasonCode;
use assent_sdk::{Client, ClientError, v1};
use serde::{Deserialize, Serialize};

use super::history::{of_kind, parse};
use crate::app::deadline;

/// The policy's decision on the call, recorded with the vote.
#[derive(Serialize)]
pub struct Redecision {
    /// The enforced verdict.
    pub verdict: String,
    /// The rules or reason codes behind it.
    pub cause: String,
    /// The new request, if the call waits again.
    pub approval: Option<String>,
}

/// How a request ended, as far as its entries say.
#[derive(Default, Serialize)]
pub struct Ending {
    pub result: Option<Redecision>,
    /// `policy`, `run`, `stopped` or `erased`.
    pub void_reason: Option<String>,
}

#[derive(Deserialize)]
struct Void {
    approval: String,
    reason: String,
}

/// Reads the entries after the vote at `vote_seq`, which left the request with `status`.
pub async fn read(
    client: &Client,
    tenant: &str,
    info: &v1::ApprovalInfo,
    (vote_seq, status): (u64, &str),
) -> Result<Ending, ClientError> {
    let mut ending = Ending::default();
    if status == "void" {
        let request = of_kind(tenant, info, "assent.approval.void", vote_seq, 1);
        let record = client.entries(request, deadline()).await?.next().await?;
        let void = record.as_ref().and_then(parse::<Void>).map(|(_, void)| void);
        ending.void_reason = void.filter(|void| void.approval == info.approval_id).map(|void| void.reason);
    }
    if status == "used" || ending.void_reason.as_deref() == Some("policy") {
        let request = of_kind(tenant, info, "dare.policy.decision", vote_seq, 1);
        let record = client.entries(request, deadline()).await?.next().await?;
        ending.result = record.as_ref().and_then(parse::<Decision>).map(|(_, decision)| Redecision {
            cause: decision.cause(|code| ReasonCode::from_number(code).map_or("UNKNOWN", ReasonCode::name).to_owned()),
            verdict: decision.effective,
            approval: decision.effects.approval,
        });
    }
    Ok(ending)
}

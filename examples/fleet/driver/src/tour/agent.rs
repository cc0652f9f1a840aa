//! An agent's side of one call: request a decision, redeem it, and report the outcome. The tool itself is imaginary.

use std::time::Duration;

use assent_sdk::{Client, Deadline, v1};
use assent_testkit::error::Result;

/// Longest time for one request, including an election.
const REQUEST_MAX: Duration = Duration::from_secs(30);

pub fn deadline() -> Deadline {
    Deadline::after(REQUEST_MAX)
}

/// Requests a decision, and runs the call if it may run.
pub async fn perform(client: &Client, mut call: v1::EvaluateRequest) -> Result<v1::EvaluateResponse> {
    let response = client.evaluate(call.clone(), deadline()).await?.response;
    if !matches!(response.verdict(), v1::Verdict::Allow | v1::Verdict::Compute) {
        return Ok(response);
    }
    if let Some(terms) = response.terms.as_ref().filter(|terms| !terms.replacement_inputs.is_empty()) {
        call.inputs = terms.replacement_inputs.clone();
    }
    let (decision_id, seq, request_salt) = (response.decision_id.clone(), response.seq, response.request_salt.clone());
    let redeem = v1::RedeemRequest {
        decision_id: decision_id.clone(),
        seq,
        call: Some(call),
        request_salt,
        ..Default::default()
    };
    if client.redeem(redeem, deadline()).await?.verdict() == v1::Verdict::Allow {
        let (status, output) = (v1::Completion::Success.into(), br#"{"ok":true}"#.to_vec().into());
        let complete = v1::CompleteRequest { decision_id, seq, status, output, duration_ms: 40, ..Default::default() };
        client.complete(complete, deadline()).await?;
    }
    Ok(response)
}

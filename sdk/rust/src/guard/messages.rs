//! Converts between the guard's types and the protocol's messages.

use assent_ledger::payload::digest_of_long;
use assent_proto::v1;

use super::{CallRequest, RecordError, Rejection, Scope, descriptive_name, policy_name, tool_name};
use crate::client::Client;
use crate::error::ClientError;
use crate::{json, told};

/// A reported outcome, if the ledger has accepted it.
pub(super) fn ruled(
    reported: Result<(String, v1::RulingResponse), ClientError>,
) -> Result<(String, v1::RulingResponse), RecordError> {
    match reported {
        Ok((_, ruling)) if ruling.verdict() != v1::Verdict::Allow => Err(RecordError(told::codes(&ruling.codes))),
        reported => reported.map_err(|error| RecordError(error.to_string())),
    }
}

/// The call as both the evaluation and the redemption name it.
pub(super) fn envelope(scope: &Scope, tool: &str, arguments: &str) -> v1::EvaluateRequest {
    v1::EvaluateRequest {
        environment: scope.environment.clone(),
        subject: scope.subject.clone(),
        tool: policy_name(tool).into_owned(),
        inputs: arguments.as_bytes().to_vec().into(),
        ..v1::EvaluateRequest::default()
    }
}

pub(super) fn replacement(call: &CallRequest, terms: &v1::DecisionTerms) -> (String, String) {
    let is_same = terms.replacement_tool.is_empty() || terms.replacement_tool == policy_name(&call.tool);
    let tool = if is_same { call.tool.clone() } else { tool_name(&terms.replacement_tool) };
    (tool, String::from_utf8(terms.replacement_inputs.to_vec()).unwrap_or_default())
}

pub(super) fn redeemed(ruling: &v1::RulingResponse) -> Result<(), Rejection> {
    if ruling.verdict() == v1::Verdict::Allow { Ok(()) } else { Err(Rejection::Denied(told::not_redeemed(ruling))) }
}

pub(super) fn step(scope: &Scope, source: &str, content: &str) -> Result<v1::RecordStepRequest, ClientError> {
    let (content_type, content) = payload(content);
    Ok(v1::RecordStepRequest {
        request_id: Client::request_id()?,
        run_id: scope.run.clone(),
        subject: scope.subject.clone(),
        kind: v1::StepKind::Retrieval.into(),
        source: descriptive_name(source),
        content_type,
        content: content.into(),
        ..v1::RecordStepRequest::default()
    })
}

/// The content type and bytes under which an output is recorded: the output itself, or its digest when it is too long.
pub(super) fn payload(output: &str) -> (String, Vec<u8>) {
    let text = digest_of_long(output.as_bytes()).unwrap_or_else(|| output.to_owned());
    let content_type = if json::is_valid(&text) { "application/json" } else { "text/plain" };
    (content_type.to_owned(), text.into_bytes())
}

#[cfg(test)]
mod tests {
    use assent_ledger::hash::sha256;
    use assent_ledger::limits::PAYLOAD_BYTES_MAX;
    use serde_json::{Value, json};

    use super::*;
    use crate::guard::ARGUMENTS_BYTES_MAX;

    #[test]
    fn an_output_is_recorded_in_full_or_by_its_digest() {
        assert_eq!(payload("{}"), ("application/json".to_owned(), b"{}".to_vec()));
        assert_eq!(payload("it broke").0, "text/plain");
        let long = "x".repeat(PAYLOAD_BYTES_MAX + 1);
        let (content_type, digest) = payload(&long);
        let expected = json!({"sha256": sha256(&[long.as_bytes()]).to_string(), "bytes": long.len()});
        assert_eq!(
            (content_type.as_str(), serde_json::from_slice::<Value>(&digest).unwrap()),
            ("application/json", expected)
        );
    }

    #[test]
    fn the_limit_on_arguments_is_the_kernels() {
        assert_eq!(ARGUMENTS_BYTES_MAX, assent_kernel::limits::INPUTS_BYTES_MAX);
    }
}

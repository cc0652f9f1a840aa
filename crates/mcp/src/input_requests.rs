//! Decides the sampling and elicitation requests inside a result, which servers send from protocol version 2026-07-28 on.

use assent_sdk::guard::Rejection;
use assent_sdk::json;
use assent_sdk::redaction::Redaction;

use super::content::inner_requests;
use super::mediator::Mediator;
use super::message::{Kind, Message, MessageError};
use super::reaches_in;
use super::request::method_call;

/// Members of a result that decide how it is governed.
const RESULT_MEMBERS: [&str; 4] = ["inputRequests", "resultType", "task", "isError"];

/// An error in the input requests of a result, which is then withheld. Each message is written for the model.
#[derive(Debug, thiserror::Error)]
pub(super) enum InputRequestError {
    #[error("The result is withheld, because it is ambiguous: {0}.")]
    Ambiguous(#[from] json::Ambiguity),
    #[error("The result is withheld, because it is ambiguous: {0}.")]
    Json(#[from] serde_json::Error),
    #[error("The result is withheld, because it is ambiguous: {0}.")]
    Message(#[from] MessageError),
    #[error("The result is withheld, because it is ambiguous: an input request has no method.")]
    NoMethod,
    #[error("The tool requested input (`{method}`). {rejection}")]
    Rejected { method: String, rejection: Rejection },
}

impl Mediator {
    /// A result that asks the model or the user for input passes only if the policy lets the server ask. Returns the redaction of those requests.
    pub(super) async fn admit_input_requests(&self, result: &str) -> Result<Redaction, InputRequestError> {
        let mut redaction = Redaction::default();
        if !result.starts_with('{') {
            return Ok(redaction);
        }
        json::check_names(result, &RESULT_MEMBERS)?;
        let members = json::members(result)?;
        let Some((_, requests)) = members.iter().find(|(name, value)| name == "inputRequests" && value.get() != "null")
        else {
            return Ok(redaction);
        };
        json::check_duplicates(requests.get())?;
        for (_, request) in json::members(requests.get())? {
            if matches!(Message::read(request.get())?.kind, Kind::Answer { .. }) {
                return Err(InputRequestError::NoMethod);
            }
        }
        for (method, params) in inner_requests(result).into_iter().filter(|(method, _)| reaches_in(method)) {
            let passed = self.pass(&method_call(&method, params.as_deref()), None).await;
            redaction.extend(&passed.map_err(|rejection| InputRequestError::Rejected { method, rejection })?);
        }
        Ok(redaction)
    }
}

//! Input rounds, from protocol version 2026-07-28 on: the sampling and elicitation requests inside a result, and the call that continues it.

use assent_sdk::guard::{CallRequest, Permit, Rejection};
use assent_sdk::redaction::Redaction;
use assent_sdk::{json, v1};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::content::inner_requests;
use super::mediator::Mediator;
use super::message::{Kind, Message, MessageError};
use super::reaches_in;
use super::request::{ClientMessage, method_call};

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
    #[error(
        "The tool started and requested input (`{method}`), so it may have had an effect. About that request: {rejection}"
    )]
    Rejected { method: String, rejection: Rejection },
}

/// Whether a request continues an input round. To the server, any other request is a new call.
fn continues_round(request: &str) -> bool {
    #[derive(Deserialize)]
    struct Request {
        params: Params,
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Params {
        request_state: Option<IgnoredAny>,
        input_responses: Option<IgnoredAny>,
    }
    serde_json::from_str(request)
        .is_ok_and(|Request { params }| params.request_state.is_some() || params.input_responses.is_some())
}

impl Mediator {
    /// Decides a tool call. One that starts again instead of continuing ends the suspended call, and needs its own approval and charge.
    pub(super) async fn permit_round(
        &self,
        message: &ClientMessage,
        call: &CallRequest,
        answer: Option<&str>,
    ) -> Result<Permit, Rejection> {
        loop {
            let permit = self.permit_tool(call, answer).await?;
            if !permit.is_resumed() || continues_round(&message.text) {
                return Ok(permit);
            }
            self.finish(&permit, v1::Completion::Unknown).await;
        }
    }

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
            redaction.extend(&passed.map_err(|rejection| InputRequestError::Rejected { method, rejection })?.0);
        }
        Ok(redaction)
    }
}

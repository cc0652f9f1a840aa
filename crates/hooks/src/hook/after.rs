//! The events after a call: they record its outcome, or close the calls for which the agent reported none.

use std::path::PathBuf;

use assent_sdk::ClientError;
use assent_sdk::guard::{Outcome, label};
use assent_sdk::v1::Completion;

use super::Turn;
use crate::agent::{Agent, Event};
use crate::limits::{ENDED_CALL_AGE_MAX, OPEN_CALL_AGE_MAX};
use crate::open_calls::{OpenCall, Part, State, age};
use crate::tools::Tool;

impl Turn<'_> {
    pub(super) async fn after_call(&self) -> Result<(), String> {
        // A call that could not be read was refused. Without an open call, another hook or `assent mcp` records the outcome.
        let Ok(tool) = Tool::of(self.payload) else { return Ok(()) };
        let Some(mut call) = self.find(&tool).await else { return Ok(()) };
        let may_have_amount =
            call.state.parts.iter().flat_map(|part| &part.ticket).any(|ticket| ticket.may_have_amount());
        let status = match self.payload.has_failed() {
            false => Completion::Success,
            true if self.payload.was_not_started() => Completion::Failure,
            true if tool.can_fail_halfway() || may_have_amount => Completion::Unknown,
            true => Completion::PresumedFailure,
        };
        call.state.status = Some(status.into());
        // The outcome is worth sending even if the disk is full.
        let _ = call.save();
        self.complete(call, status, &self.payload.output()).await
    }

    /// The call that an event reports. Of identical calls it is the newest, because the user may have declined an earlier one.
    async fn find(&self, tool: &Tool) -> Option<OpenCall> {
        let is_running = |call: &OpenCall| call.state.is_running();
        for path in self.calls.with_key(&format!("{}-{}", self.key(tool), self.payload.registered)) {
            // Only the end of a turn holds the lock on a call that has an id.
            let has_id = self.payload.text(&["tool_use_id"]).is_some();
            let call = if has_id { OpenCall::wait_for(&path).await } else { OpenCall::take(&path) };
            if let Some(call) = call.filter(is_running) {
                return Some(call);
            }
        }
        // Gemini CLI reports its own tools' arguments as it or the user has corrected them. A guess never counts as a confirmation.
        let is_corrected = self.payload.agent == Agent::Gemini && !matches!(tool, Tool::Mcp { .. });
        let name = self.tool_key().ok().filter(|_| is_corrected)?;
        let calls = self.calls.with_key("").into_iter().filter_map(|path| OpenCall::take(&path));
        let mut calls = calls.filter(|call| is_running(call) && call.state.tool == name);
        calls.next().filter(|call| !call.state.was_asked && calls.next().is_none())
    }

    /// Closes the calls of the turn or the conversation, and old ones of conversations that never ended.
    pub(super) async fn close_calls(&self) -> Result<(), String> {
        let subagent = self.payload.subagent();
        // A subagent can work in the background after the main agent's turn.
        let is_over = |call: &OpenCall| self.payload.event == Event::ConversationEnd || call.state.subagent == subagent;
        let own = self.calls.with_key("").into_iter().filter_map(|path| OpenCall::take(&path)).filter(is_over);
        let is_old = |path: &PathBuf| {
            age(path) > OPEN_CALL_AGE_MAX || (age(path) > ENDED_CALL_AGE_MAX && !State::peek(path).is_running())
        };
        let old = self.calls.all().filter(is_old).filter_map(|path| OpenCall::take(&path));
        let mut result = Ok(());
        for call in own.chain(old) {
            result = result.and(self.close(call).await);
        }
        result
    }

    /// Records the results from the web that the agent has seen and the ledger has not, so that their taint applies to the next call.
    pub(super) async fn record_taint(&self) -> Result<(), String> {
        for path in self.calls.with_key("") {
            let state = State::peek(&path);
            if state.status.is_some()
                && !state.web_origins.is_empty()
                && let Some(call) = OpenCall::wait_for(&path).await
            {
                self.close(call).await?;
            }
        }
        Ok(())
    }

    /// Completes a call without its result.
    async fn close(&self, call: OpenCall) -> Result<(), String> {
        let (status, output) = match call.state.status.and_then(|status| Completion::try_from(status).ok()) {
            Some(status) => (status, "The result is lost, because the ledger did not record it when the call ended."),
            None if call.state.was_passed => (
                Completion::NotObserved,
                "The agent reported no result. The user may have declined or interrupted the call.",
            ),
            None => (Completion::Failure, "This call did not run: the hook refused it before the decision arrived."),
        };
        self.complete(call, status, output).await
    }

    /// Records the outcome of each part and forgets the call. After an error, the end of a turn tries again.
    async fn complete(&self, mut call: OpenCall, status: Completion, output: &str) -> Result<(), String> {
        while let Some(part) = call.state.parts.last() {
            let origin = call.state.web_origins.get(part.index).filter(|_| call.state.was_passed);
            let labels = origin.map(|origin| label("web", origin)).into_iter().collect();
            if let Err(error) = self.complete_part(part, Outcome { status, output: output.to_owned(), labels }).await {
                if matches!(error, ClientError::Refused { .. }) && call.age() > OPEN_CALL_AGE_MAX {
                    call.remove();
                }
                return Err(format!("the outcome of a call is not recorded: {error}"));
            }
            call.state.parts.pop();
            let _ = call.save();
        }
        call.remove();
        Ok(())
    }

    async fn complete_part(&self, part: &Part, outcome: Outcome) -> Result<(), ClientError> {
        let ticket = match &part.ticket {
            _ if part.is_closed => None,
            None => self.hook.guard.recover(&self.scope, &part.attempt).await?,
            ticket => ticket.clone(),
        };
        let Some(ticket) = ticket else { return Ok(()) };
        // A rejected outcome is on the record, and would be rejected again.
        self.hook.guard.complete_ticket(&ticket, outcome).await.map(drop)
    }
}

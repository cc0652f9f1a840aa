//! The parts of the guard that span several requests: end users and their words, suspended calls, and approvers' questions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use assent_proto::v1;

use super::{Guard, Outcome, Permit, RecordError, Scope, ruled};
use crate::client::Client;
use crate::error::ClientError;

/// A guard's claims about the conversation of its calls.
#[derive(Clone, Default)]
pub(super) struct Conversation {
    end_user: String,
    has_hidden_parameters: bool,
    /// Set until the ledger has decided a call. Clones share it.
    is_new_process: Option<Arc<AtomicBool>>,
}

impl Conversation {
    /// A context with only these claims.
    pub(super) fn context(&self) -> v1::CallContext {
        v1::CallContext {
            end_user: self.end_user.clone(),
            hidden_parameters: self.has_hidden_parameters,
            new_process: self.is_new_process.as_ref().is_some_and(|is_new| is_new.load(Ordering::Relaxed)),
            ..v1::CallContext::default()
        }
    }

    /// Notes that the ledger has decided a call.
    pub(super) fn decided(&self) {
        self.is_new_process.iter().for_each(|is_new| is_new.store(false, Ordering::Relaxed));
    }

    /// Whether a call was decided without its end user. A node of an earlier release ignores the field, and may have used another user's approval.
    pub(super) fn is_ignored_by(&self, permit: &Permit) -> bool {
        !self.end_user.is_empty() && permit.has_payload("end_user") != Some(true)
    }
}

impl Guard {
    /// A guard whose calls are for this end user, the person whom the agent serves. Approvals and refusals never apply to another one.
    ///
    /// Take the name from your own authentication, never from the model. It has 1 to 256 bytes without control characters; an empty one names no
    /// user. Before kernel version 13, a call with an end user does not run.
    #[must_use]
    pub fn with_end_user(&self, end_user: &str) -> Guard {
        let conversation = Conversation { end_user: end_user.to_owned(), ..self.conversation.clone() };
        Guard { conversation, ..self.clone() }
    }

    /// A guard for tools with parameters that the policy does not see, such as a customer's session. Without an end user, an approval of
    /// their calls applies only in its named run.
    #[must_use]
    pub fn with_hidden_parameters(&self) -> Guard {
        let conversation = Conversation { has_hidden_parameters: true, ..self.conversation.clone() };
        Guard { conversation, ..self.clone() }
    }

    /// A guard that marks its first call as that of a new process. On the local node, or if the policy sets `limits.strikes_per_process`,
    /// the implicit run then forgets its strikes.
    #[must_use]
    pub fn with_new_process(mut self) -> Guard {
        self.conversation.is_new_process = Some(Arc::new(AtomicBool::new(true)));
        self
    }

    /// Records what the user wrote in the scope's run. Conditions read it with `said`, for calls of this guard's end user.
    /// Needs kernel version 13.
    ///
    /// The policy trusts this text, so never pass a model's output, a tool's result or a parent agent's prompt.
    pub async fn record_user_input(&self, scope: &Scope, text: &str) -> Result<(), ClientError> {
        let request = v1::RecordStepRequest {
            request_id: Client::request_id()?,
            run_id: scope.run.clone(),
            subject: scope.subject.clone(),
            kind: v1::StepKind::UserInput.into(),
            source: "user".to_owned(),
            content_type: "text/plain".to_owned(),
            content: text.as_bytes().to_vec().into(),
            end_user: self.conversation.end_user.clone(),
            ..v1::RecordStepRequest::default()
        };
        let send = |client: Client, request, deadline| async move { client.record_step(request, deadline).await };
        self.request(&request, send).await.map(drop)
    }

    /// Records that a call has paused, and returns the output so far as the agent may read it. For 24 hours, a [`Guard::permit`] of the identical
    /// call, in the same run and for the same end user, resumes it from any process without another approval or charge.
    ///
    /// If the ledger cannot suspend the call, before kernel version 13 or at a limit, `outcome.status` is recorded instead, and the identical call is
    /// decided as a new one.
    pub async fn suspend(&self, permit: &Permit, outcome: Outcome) -> Result<String, RecordError> {
        match self.report(permit, Outcome { status: v1::Completion::Suspended, ..outcome.clone() }, None).await {
            Ok((_, ruling)) if ruling.verdict() != v1::Verdict::Allow => {}
            Err(error) if super::is_unsupported(&error) => {}
            reported => return ruled(reported).map(|(shown, _)| shown),
        }
        self.complete(permit, outcome).await
    }

    /// Answers an approver's question about a waiting call, once. The question is in the message of [`Rejection::Waits`](super::Rejection::Waits),
    /// and in the response of [`Guard::decide`].
    pub async fn answer(&self, scope: &Scope, approval_id: &str, answer: &str) -> Result<(), ClientError> {
        let request = v1::AnswerQuestionRequest {
            request_id: Client::request_id()?,
            approval_id: approval_id.to_owned(),
            answer: answer.to_owned(),
            subject: scope.subject.clone(),
        };
        let send = |client: Client, request, deadline| async move { client.answer(request, deadline).await };
        self.request(&request, send).await.map(drop)
    }
}

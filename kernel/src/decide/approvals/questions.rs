//! An agent's answer to an approver's question.

use super::approval;
use crate::command::QuestionAnswer;
use crate::decide::context::Context;
use crate::decide::{principals, runs};
use crate::event::{ANSWER_ROLE, Event, PayloadIntent, QuestionAnswered};
use crate::refusal::Refusal;
use crate::state::StateRead;
use crate::state::keys::{ApprovalDetailsRecord, ApprovalStatus};

/// Records the answer. A question takes one, so that approvers vote on the answer that they have read.
pub(in crate::decide) fn answer<S: StateRead>(
    ctx: &Context<'_, S>,
    command: &QuestionAnswer,
) -> Result<Vec<Event>, Refusal> {
    let (tenant, subject) = runs::owner(ctx, command.subject.as_deref())?;
    principals::require_enabled(ctx, tenant, subject)?;
    let known = approval(ctx, tenant, &command.approval).filter(|known| known.subject == subject);
    let known = known.ok_or(Refusal::ApprovalUnknown)?;
    let details = ApprovalDetailsRecord::of(ctx.state, tenant, &command.approval);
    let is_open = known.status == ApprovalStatus::Pending && known.expires > ctx.now && details.answer.is_none();
    let expected = "the id of a waiting request with an unanswered question";
    let question = details.question.filter(|_| is_open).ok_or(Refusal::Malformed { field: "approval_id", expected })?;
    let body = QuestionAnswered {
        approval: command.approval.clone(),
        decision: known.decision,
        question,
        subject: known.subject,
    };
    let payloads = vec![PayloadIntent::text(ANSWER_ROLE, command.answer.clone())];
    Ok(vec![Event { run_id: known.run_id, payloads, ..ctx.event(tenant, body) }])
}

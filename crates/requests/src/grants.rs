//! Capabilities and approvals.

use assent_kernel::command::{ApprovalAction, ApprovalCommand, CommandBody, GrantCommand, GrantTerms, QuestionAnswer};
use assent_proto::v1;

use crate::field::{request_id, tenant, text_opt, wrong};
use crate::{Ask, CommandParts};

fn terms(terms: Option<v1::GrantTerms>) -> GrantTerms {
    let terms = terms.unwrap_or_default();
    GrantTerms {
        environment: terms.environment,
        run_id: text_opt(terms.run_id),
        class: terms.class,
        actions: terms.actions,
        constraints: terms.constraints.to_vec(),
        calls: terms.calls,
        seconds: terms.seconds,
        justification: terms.justification.to_vec(),
    }
}

fn asked(id: &str, command: GrantCommand) -> CommandParts {
    Ok((request_id(id)?, CommandBody::Grant(Box::new(command))))
}

impl Ask for v1::RequestCapabilityRequest {
    fn ask(self) -> CommandParts {
        let subject = text_opt(self.subject);
        asked(&self.request_id, GrantCommand::Request { subject, terms: terms(self.terms) })
    }
}

impl Ask for v1::DelegateRequest {
    fn ask(self) -> CommandParts {
        let command = GrantCommand::Delegate {
            subject: text_opt(self.subject),
            lease: text_opt(self.lease_id),
            to: self.to,
            terms: terms(self.terms),
        };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::RevokeCapabilityRequest {
    fn ask(self) -> CommandParts {
        let command = GrantCommand::Revoke {
            tenant: tenant("tenant", &self.tenant)?,
            subject: text_opt(self.subject),
            lease: self.lease_id,
            justification: self.justification.to_vec(),
        };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::ResolveApprovalRequest {
    fn ask(self) -> CommandParts {
        let id = request_id(&self.request_id);
        let command = vote(self)?;
        Ok((id?, CommandBody::Approval(Box::new(command))))
    }
}

impl Ask for v1::AnswerQuestionRequest {
    fn ask(self) -> CommandParts {
        let answer = QuestionAnswer::new(self.approval_id, text_opt(self.subject), self.answer.into_bytes());
        Ok((request_id(&self.request_id)?, CommandBody::AnswerQuestion(Box::new(answer))))
    }
}

/// The vote in a request.
pub(crate) fn vote(request: v1::ResolveApprovalRequest) -> Result<ApprovalCommand, crate::Malformed> {
    let action = match request.action() {
        v1::ApprovalAction::Approve => ApprovalAction::Approve,
        v1::ApprovalAction::Deny if request.tell_agent.is_empty() => ApprovalAction::Deny,
        v1::ApprovalAction::Deny => ApprovalAction::DenyWithMessage(request.tell_agent.clone().into_bytes()),
        v1::ApprovalAction::Modify => ApprovalAction::Modify(request.inputs.to_vec()),
        v1::ApprovalAction::RequestMoreInfo => ApprovalAction::RequestMoreInfo,
        v1::ApprovalAction::Unspecified => {
            return Err(wrong("action", "is missing", "approve, deny, modify or request-more-info"));
        }
    };
    if !request.inputs.is_empty() && request.action() != v1::ApprovalAction::Modify {
        return Err(wrong("inputs", "is set for another action", "sent with modify only"));
    }
    if !request.tell_agent.is_empty() && request.action() != v1::ApprovalAction::Deny {
        return Err(wrong("tell_agent", "is set for another action", "sent with deny only"));
    }
    Ok(ApprovalCommand {
        approval: request.approval_id,
        action,
        conditions: request.conditions,
        justification: request.justification.to_vec(),
    })
}

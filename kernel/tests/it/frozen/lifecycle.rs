//! Examples of what kernel version 13 adds to commands, events and records for a call's lifecycle.

use assent_kernel::command::{CommandBody, QuestionAnswer};
use assent_kernel::event::{Binding, EventBody, QuestionAnswered};
use assent_kernel::state::keys::{ApprovalDetailsRecord, CallProgress, EndUsersRecord, OpenCallsRecord};
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::{Seq, Time};

use super::commands::full_call;
use super::parts::*;
use super::{events_of_calls, records_of_calls};

pub fn commands() -> Vec<CommandBody> {
    let mut call = full_call();
    let conversation = &mut call.context.conversation;
    (conversation.end_user, conversation.hidden_parameters, conversation.local_node) = (some("end-user"), true, true);
    let answer = QuestionAnswer::new("approval".into(), some("stated"), b"answer".to_vec());
    let words = crate::support::desk::user_input_of("end-user", "run", "words");
    vec![CommandBody::Evaluate(Box::new(call)), CommandBody::AnswerQuestion(Box::new(answer)), words]
}

/// The first example of each kind that has new fields, with those set.
pub fn events() -> Vec<EventBody> {
    let mut kinds = std::collections::BTreeSet::new();
    let firsts = events_of_calls::all().into_iter().filter(|body| kinds.insert(body.kind()));
    let extended = firsts.filter_map(|mut body| {
        match &mut body {
            EventBody::Decision(body) => {
                (body.effects.call, body.effects.resumes) = (some("call-id"), Some(Seq(1_301)))
            }
            EventBody::ToolRequest(body) => body.call = some("call-id"),
            EventBody::ToolResponse(body) => body.call = some("call-id"),
            EventBody::TokenExpired(body) => body.tokens[0].call = some("call-id"),
            EventBody::ApprovalRequested(body) => body.binding = Some(Binding::EndUser),
            EventBody::HitlDecision(body) => body.expires = Some(Time(1_302)),
            _ => return None,
        }
        Some(body)
    });
    let (approval, decision, subject) = ("approval".into(), "decision".into(), "subject".into());
    extended.chain([QuestionAnswered { approval, decision, question: Seq(12), subject }.into()]).collect()
}

pub fn records() -> Vec<(StateKey, Record)> {
    let is_outstanding = |(key, _): &(StateKey, Record)| matches!(key, StateKey::Outstanding(_));
    let Some((key, Record::Outstanding(mut call))) = records_of_calls::all().into_iter().find(is_outstanding) else {
        panic!()
    };
    let mut progress = CallProgress::default();
    (progress.id, progress.payloads) = ("call-id".into(), vec![("role".into(), b"bytes".to_vec())]);
    (progress.is_erased, progress.suspensions) = (true, 31);
    (progress.suspended_until, progress.executor) = (Some(Time(32)), some("executor"));
    progress.has_named_executor = true;
    (call.call, call.progress) = ([33; 16], progress);
    let mut details = ApprovalDetailsRecord::default();
    details.began = Seq(29);
    (details.binding, details.is_grant, details.question, details.answer) =
        (Some(Binding::Run), true, Some(Seq(12)), Some(Seq(13)));
    details.call = Some(hash(14));
    let (mut users, mut open) = (EndUsersRecord::default(), OpenCallsRecord::default());
    users.aliases.push(("end-user".into(), "alias".into()));
    open.suspended.push(([12; 16], Seq(13)));
    open.started.push(Seq(13));
    vec![
        (key, Record::Outstanding(call)),
        (StateKey::ApprovalDetails(tenant(), "approval".into()), Record::ApprovalDetails(details)),
        (StateKey::EndUsers(tenant(), hash(12)), Record::EndUsers(users)),
        (StateKey::OpenCalls(tenant(), "run".into()), Record::OpenCalls(open)),
    ]
}

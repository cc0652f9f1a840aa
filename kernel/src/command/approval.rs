//! Answers of people to calls that wait for them.

use super::field::{FieldRule, Inputs, Name, Reason, RefusalMessage, Stated, is_name, part};
use crate::codec::{CodecError, Form, List, Plain, Reader, Text, Writer, choice};
use crate::limits::{CONDITION_BYTES_MAX, CONDITIONS_MAX, NAME_BYTES_MAX};
use crate::refusal::Refusal;

part! {
    /// A person's answer. It counts from an approver, from an admin with a role that it asks for, and from a reviewer that it names.
    #[derive(Clone, PartialEq, Eq)]
    pub struct ApprovalCommand {
        /// The approval.
        pub approval: String as Name,
        /// The answer.
        pub action: ApprovalAction,
        /// Under which conditions, each `name:value`, such as `max_amount_usd:5000`.
        pub conditions: Vec<String> as List<Condition, CONDITIONS_MAX>,
        /// Why, in words; a payload of the entry.
        pub justification: Vec<u8> as Reason,
    }
}

part! {
    /// An agent's answer to an approver's question.
    #[derive(Clone, PartialEq, Eq)]
    #[non_exhaustive]
    pub struct QuestionAnswer {
        /// The approval.
        pub approval: String as Name = "approval_id",
        /// The asserted subject; only honoured for tenant-wide credentials.
        pub subject: Option<String> as Stated,
        /// The answer; a payload of the entry.
        pub answer: Vec<u8> as Reason,
    }
    where is_not_empty;
}

fn is_not_empty(command: &QuestionAnswer) -> Result<(), Refusal> {
    if command.answer.is_empty() {
        Err(Refusal::Malformed { field: "answer", expected: "1 byte to 16 KiB" })
    } else {
        Ok(())
    }
}

impl QuestionAnswer {
    /// The answer to the open question of an approval.
    pub const fn new(approval: String, subject: Option<String>, answer: Vec<u8>) -> QuestionAnswer {
        QuestionAnswer { approval, subject, answer }
    }
}

impl core::fmt::Debug for QuestionAnswer {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "QuestionAnswer({})", self.approval)
    }
}

choice! {
    /// What a person answers.
    #[derive(Clone, PartialEq, Eq)]
    pub enum ApprovalAction {
        /// Yes.
        1 => Approve,
        /// No; one is enough.
        2 => Deny,
        /// Yes to the same tool with these arguments: all of them, byte for byte. What others agreed to before counts no more.
        3 => Modify(Vec<u8> as Inputs),
        /// Neither; the reason is a question, which the agent and other approvers read from kernel version 13 on.
        4 => RequestMoreInfo,
        /// No, with a message that the agent reads; from kernel version 12 on.
        5 => DenyWithMessage(Vec<u8> as RefusalMessage),
    }
}

impl ApprovalAction {
    /// The name in entries and on the wire.
    pub const fn name(&self) -> &'static str {
        match self {
            ApprovalAction::Approve => "approve",
            ApprovalAction::Deny | ApprovalAction::DenyWithMessage(_) => "deny",
            ApprovalAction::Modify(_) => "modify",
            ApprovalAction::RequestMoreInfo => "request_more_info",
        }
    }

    /// Every name.
    pub const NAMES: [&'static str; 4] = ["approve", "deny", "modify", "request_more_info"];
}

impl FieldRule<ApprovalAction> for Plain {
    fn check(action: &ApprovalAction, _: &'static str) -> Result<(), Refusal> {
        match action {
            ApprovalAction::Modify(inputs) => Inputs::check(inputs, "inputs"),
            ApprovalAction::DenyWithMessage(message) => RefusalMessage::check(message, "tell_agent"),
            _ => Ok(()),
        }
    }
}

impl core::fmt::Debug for ApprovalCommand {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // Arguments, conditions and justifications are data: they never get into a log.
        write!(f, "ApprovalCommand({} {})", self.action.name(), self.approval)
    }
}

/// The text of a condition.
pub struct Condition;

impl Form<String> for Condition {
    fn write(value: &String, w: &mut Writer) {
        w.text(value);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<String, CodecError> {
        Text::<CONDITION_BYTES_MAX>::read(r, what)
    }
}

impl FieldRule<String> for Condition {
    fn check(text: &String, field: &'static str) -> Result<(), Refusal> {
        let shaped = text.len() <= CONDITION_BYTES_MAX && split_condition(text).is_some();
        let expected = "a list of at most 16 strings of the form name:value, of letters, digits and . _ : / @ # -";
        if shaped { Ok(()) } else { Err(Refusal::Malformed { field, expected }) }
    }
}

/// The name and the value of a condition; nothing when it does not have that shape.
pub fn split_condition(text: &str) -> Option<(&str, &str)> {
    let (name, value) = text.split_once(':')?;
    (is_name(name, NAME_BYTES_MAX) && is_name(value, NAME_BYTES_MAX)).then_some((name, value))
}

//! The part of a call's context that identifies the conversation it belongs to, from kernel version 13 on.

use super::field::{EndUser, FieldRule, part};
use crate::codec::{CodecError, Coded, Form, Plain, Reader, Writer};
use crate::refusal::Refusal;

part! {
    /// A call's conversation, as its caller claims it.
    #[derive(Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct Conversation {
        /// The person whom the agent serves. It is recorded in a separate payload.
        pub end_user: Option<String> as EndUser,
        /// Whether the tool has injected or omitted parameters, so that equal arguments in another run may mean another call.
        pub hidden_parameters: bool,
        /// Whether this is the first call of a process.
        pub new_process: bool,
        /// Whether the local development node accepted the call. Only a node sets it.
        pub local_node: bool,
    }
}

impl Conversation {
    /// The first kernel version that accepts one.
    pub const SINCE: u32 = 13;

    /// Whether it has more than an end user.
    pub const fn has_hints(&self) -> bool {
        self.hidden_parameters || self.new_process || self.local_node
    }

    /// Removes everything but the end user. Hints may differ between the retries of a request, and older kernel versions do without them.
    pub fn clear_hints(&mut self) {
        *self = Conversation { end_user: self.end_user.take(), ..Conversation::default() };
    }
}

impl core::fmt::Debug for Conversation {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The end user is personal data, which must not reach a log.
        f.debug_struct("Conversation").field("has_end_user", &self.end_user.is_some()).finish_non_exhaustive()
    }
}

/// A conversation that takes no bytes if it is the default. It must precede a boolean, which its first byte cannot be mistaken for.
pub struct Marked;

const MARK: u8 = 2;

impl Form<Conversation> for Marked {
    fn write(value: &Conversation, w: &mut Writer) {
        if *value != Conversation::default() {
            w.u8(MARK);
            value.write(w);
        }
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Conversation, CodecError> {
        if r.left().first() != Some(&MARK) {
            return Ok(Conversation::default());
        }
        r.u8(what)?;
        Some(<Conversation as Coded>::read(r, what)?)
            .filter(|read| *read != Conversation::default())
            .ok_or(CodecError::Invalid { what })
    }
}

impl FieldRule<Conversation> for Marked {
    fn check(value: &Conversation, field: &'static str) -> Result<(), Refusal> {
        <Plain as FieldRule<Conversation>>::check(value, field)
    }
}

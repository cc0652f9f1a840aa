//! What a field of a command may hold. The form of a field says how it is written and what a caller may put there: the node asks at its door, and
//! `decide` asks again. Reading allows more, so that whoever sends too much is told so.
//!
//! Names that callers choose end up in leaves, which live for ever: they are short and of a plain alphabet, so that no free text gets there.

use assent_ledger::alphabet::Alphabet;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, TenantId, Time, TreeSize};
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated, SealReason, SpanAnchored, SpanCosigned};

use crate::codec::{Bytes, CodecError, Form, List, Pair, Plain, Reader, Text, Writer};
use crate::limits::{
    BUNDLE_BYTES_MAX, END_USER_BYTES_MAX, EVENT_FIELD_BYTES_MAX, INPUTS_BYTES_MAX, JUSTIFICATION_BYTES_MAX,
    NAME_BYTES_MAX, PAYLOAD_BYTES_MAX, REFUSAL_MESSAGE_BYTES_MAX, RETENTION_DAYS_MAX, SUBJECT_BYTES_MAX,
    TEXT_BYTES_MAX,
};
use crate::refusal::Refusal;
use crate::taint::TaintLabel;
use crate::terms::ByName;
use crate::terms::archive::WriteOnce;
use crate::terms::audit::{AccessRefusal, EventOutcome};
use crate::terms::execution::{Completion, Ended, Fulfilled, Usage};
use crate::terms::memory::Sensitivity;
use crate::terms::quota::{Limit, Quota};
use crate::terms::request_id::RequestId;
use crate::terms::role::Role;
use crate::terms::run::{RunMode, StepKind};
use crate::terms::signal::Signals;
use crate::terms::target::{KillTarget, SignalScope};
use crate::terms::tenant::TenantSettings;

/// What a caller may put into a field of type `T`, and what the field says about the command.
pub trait FieldRule<T>: Form<T> {
    /// Checks the shape; `field` names it in the refusal.
    fn check(_value: &T, _field: &'static str) -> Result<(), Refusal> {
        Ok(())
    }

    /// The tenant that the command is about, if the field names it.
    fn tenant(_value: &T) -> Option<&TenantId> {
        None
    }

    /// The subject that a tenant-wide credential states, if the field does.
    fn stated(_value: &T) -> Option<&str> {
        None
    }
}

/// A name: 1 to 128 letters, digits or some signs.
pub struct Name;
/// A name, or `*` for every one.
pub struct NameOrAny;
/// A name, or the empty string for none.
pub struct NameOrEmpty;
/// A subject: the same, but up to 256 of them.
pub struct Subject;
/// The subject for whom a tenant-wide credential acts.
pub struct Stated;
/// A media type.
pub struct MediaType;
/// Bytes that become a payload; there may be none.
pub struct Payload;
/// A reason in words, of a person or an agent.
pub struct Reason;
/// An approver's message for the agent.
pub struct RefusalMessage;
/// The arguments of a call.
pub struct Inputs;
/// The name of an end user: any text without control characters.
pub struct EndUser;
/// A permanent field of an application event. Other systems choose these names, so any text without control characters is accepted.
pub struct EventField;
/// The source of a bundle.
pub struct Source;
/// The share of something, in thousandths.
pub struct Milli;
/// A retention class.
pub struct Days;

/// Forms of texts and bytes: how each is written, and its check.
macro_rules! forms {
    ($($form:ident($type:ty) as $bytes:ty: |$value:ident| $fits:expr, $expected:literal;)*) => {
        $(impl Form<$type> for $form {
            fn write(value: &$type, w: &mut Writer) {
                <$bytes as Form<$type>>::write(value, w);
            }

            fn read(r: &mut Reader<'_>, what: &'static str) -> Result<$type, CodecError> {
                <$bytes as Form<$type>>::read(r, what)
            }
        }

        impl FieldRule<$type> for $form {
            fn check($value: &$type, field: &'static str) -> Result<(), Refusal> {
                if $fits { Ok(()) } else { Err(Refusal::Malformed { field, expected: $expected }) }
            }
        })*
    };
}

forms! {
    Name(String) as Text<TEXT_BYTES_MAX>: |text| is_name(text, NAME_BYTES_MAX),
        "1 to 128 letters, digits or . _ : / @ # -";
    NameOrAny(String) as Text<TEXT_BYTES_MAX>: |text| text == "*" || is_name(text, NAME_BYTES_MAX),
        "1 to 128 letters, digits or . _ : / @ # -, or * alone";
    NameOrEmpty(String) as Text<TEXT_BYTES_MAX>: |text| text.is_empty() || is_name(text, NAME_BYTES_MAX),
        "1 to 128 letters, digits or . _ : / @ # -";
    Subject(String) as Text<TEXT_BYTES_MAX>: |text| is_name(text, SUBJECT_BYTES_MAX),
        "1 to 256 letters, digits or . _ : / @ # -";
    MediaType(String) as Text<TEXT_BYTES_MAX>: |text| is_media_type(text),
        "a media type of 1 to 128 letters, digits or . _ + / ; = - and spaces";
    Payload(Vec<u8>) as Bytes<PAYLOAD_BYTES_MAX>: |bytes| bytes.len() <= PAYLOAD_BYTES_MAX, "at most 1 MiB";
    Reason(Vec<u8>) as Bytes<PAYLOAD_BYTES_MAX>: |bytes| bytes.len() <= JUSTIFICATION_BYTES_MAX, "at most 16 KiB";
    RefusalMessage(Vec<u8>) as Bytes<PAYLOAD_BYTES_MAX>: |bytes| (1..=REFUSAL_MESSAGE_BYTES_MAX).contains(&bytes.len()),
        "1 to 1000 bytes";
    Inputs(Vec<u8>) as Bytes<INPUTS_BYTES_MAX>: |bytes| bytes.len() <= INPUTS_BYTES_MAX, "at most 256 KiB";
    Source(Vec<u8>) as Bytes<BUNDLE_BYTES_MAX>: |bytes| (1..=BUNDLE_BYTES_MAX).contains(&bytes.len()), "1 byte to 1 MiB";
    EndUser(String) as Text<TEXT_BYTES_MAX>: |text| (1..=END_USER_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control),
        "1 to 256 bytes of text without control characters";
    EventField(String) as Text<TEXT_BYTES_MAX>: |text| (1..=EVENT_FIELD_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control),
        "1 to 512 bytes of text without control characters";
    Milli(u32) as Plain: |share| *share <= 1_000, "0 to 1000";
    Days(u32) as Plain: |days| *days <= RETENTION_DAYS_MAX, "0 to 36500";
}

/// Whether a text is 1 to `max` letters, digits or some signs.
pub(super) fn is_name(text: &str, max: usize) -> bool {
    const PLAIN: Alphabet<8> = Alphabet::of([*b"az", *b"AZ", *b"09", *b"-/", *b"__", *b"::", *b"@@", *b"##"]);
    (1..=max).contains(&text.len()) && PLAIN.spells(text)
}

fn is_media_type(text: &str) -> bool {
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"._+/;=- ".contains(&b);
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(plain)
}

impl Form<String> for Stated {
    fn write(value: &String, w: &mut Writer) {
        Subject::write(value, w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<String, CodecError> {
        Subject::read(r, what)
    }
}

impl FieldRule<String> for Stated {
    fn check(value: &String, field: &'static str) -> Result<(), Refusal> {
        Subject::check(value, field)
    }

    fn stated(value: &String) -> Option<&str> {
        Some(value)
    }
}

impl<T, F: FieldRule<T>> FieldRule<Option<T>> for F {
    fn check(value: &Option<T>, field: &'static str) -> Result<(), Refusal> {
        value.as_ref().map_or(Ok(()), |value| F::check(value, field))
    }

    fn tenant(value: &Option<T>) -> Option<&TenantId> {
        value.as_ref().and_then(F::tenant)
    }

    fn stated(value: &Option<T>) -> Option<&str> {
        value.as_ref().and_then(F::stated)
    }
}

impl<T, F: FieldRule<T>, const MAX: usize> FieldRule<Vec<T>> for List<F, MAX> {
    fn check(value: &Vec<T>, field: &'static str) -> Result<(), Refusal> {
        if value.len() > MAX {
            let expected = match MAX {
                8 => "a list of at most 8",
                16 => "a list of at most 16",
                32 => "a list of at most 32",
                64 => "a list of at most 64",
                _ => "a shorter list",
            };
            return Err(Refusal::Malformed { field, expected });
        }
        value.iter().try_for_each(|item| F::check(item, field))
    }
}

impl<A, B, F: FieldRule<A>, G: FieldRule<B>> FieldRule<(A, B)> for Pair<F, G> {
    fn check((a, b): &(A, B), field: &'static str) -> Result<(), Refusal> {
        F::check(a, field)?;
        G::check(b, field)
    }
}

impl FieldRule<TenantId> for Plain {
    fn tenant(value: &TenantId) -> Option<&TenantId> {
        Some(value)
    }
}

impl FieldRule<TaintLabel> for Plain {
    fn check(label: &TaintLabel, _: &'static str) -> Result<(), Refusal> {
        Name::check(&label.origin, "the origin of a taint label")?;
        Name::check(&label.propagated_from, "the cause of a taint label")?;
        Milli::check(&u32::from(label.confidence_milli), "confidence_milli")
    }
}

impl<T> FieldRule<Box<T>> for Plain
where
    Plain: FieldRule<T> + Form<Box<T>>,
{
    fn check(value: &Box<T>, field: &'static str) -> Result<(), Refusal> {
        <Plain as FieldRule<T>>::check(value, field)
    }

    fn tenant(value: &Box<T>) -> Option<&TenantId> {
        <Plain as FieldRule<T>>::tenant(value)
    }

    fn stated(value: &Box<T>) -> Option<&str> {
        <Plain as FieldRule<T>>::stated(value)
    }
}

/// Types of which every value may be sent.
macro_rules! any_value {
    ($($form:ident: $($type:ty),*;)*) => { $($(impl FieldRule<$type> for $form {})*)* };
}

any_value! {
    Plain: bool, u32, u64, Hash, NodeId, Seq, Time, TreeSize, [u8; 32], [u8; 64];
    Plain: LedgerCreated, KeyEndorsed, KeyRetired, SealReason, SpanCosigned, SpanAnchored;
    Plain: Completion, Ended, Limit, Quota, RequestId, Role, RunMode, Sensitivity, Signals, TenantSettings, Usage;
    Plain: AccessRefusal, EventOutcome;
    ByName: StepKind, WriteOnce;
}

impl FieldRule<Fulfilled> for Plain {
    fn check(value: &Fulfilled, _: &'static str) -> Result<(), Refusal> {
        Name::check(&value.kind, "an obligation")
    }
}

impl FieldRule<KillTarget> for Plain {
    fn check(target: &KillTarget, field: &'static str) -> Result<(), Refusal> {
        match target {
            KillTarget::Tenant => Ok(()),
            KillTarget::Agent(subject) => Subject::check(subject, field),
            KillTarget::Tool(tool) => Name::check(tool, field),
        }
    }
}

impl FieldRule<SignalScope> for Plain {
    fn check(scope: &SignalScope, field: &'static str) -> Result<(), Refusal> {
        match scope {
            SignalScope::Tenant => Ok(()),
            SignalScope::Subject(subject) => Subject::check(subject, field),
            SignalScope::Run(run) => Name::check(run, field),
        }
    }
}

/// The name of a field as callers know it: another one than here, or the same.
macro_rules! called {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $name:literal) => {
        $name
    };
}

/// A part of a command: a record whose fields are checked. `= "name"` says what callers call a field; `where check` adds what one field alone does
/// not say.
macro_rules! part {
    ($(
        $(#[$meta:meta])*
        pub struct $name:ident {
            $($(#[$field_meta:meta])* $field_vis:vis $field:ident: $type:ty $(as $form:ty)? $(= $called:literal)?),* $(,)?
        }
        $(where $more:path;)?
    )*) => {
        $crate::codec::record! {$(
            $(#[$meta])*
            pub struct $name {
                $($(#[$field_meta])* $field_vis $field: $type $(as $form)?,)*
            }
        )*}

        $(impl $crate::command::field::FieldRule<$name> for $crate::codec::Plain {
            fn check(value: &$name, _: &'static str) -> Result<(), $crate::refusal::Refusal> {
                $(<$crate::codec::form!($($form)?) as $crate::command::field::FieldRule<$type>>::check(
                    &value.$field,
                    $crate::command::field::called!($field $($called)?),
                )?;)*
                $($more(value)?;)?
                Ok(())
            }

            fn tenant(value: &$name) -> Option<&assent_ledger::ids::TenantId> {
                None$(.or_else(|| <$crate::codec::form!($($form)?) as $crate::command::field::FieldRule<$type>>::tenant(&value.$field)))*
            }

            fn stated(value: &$name) -> Option<&str> {
                None$(.or_else(|| <$crate::codec::form!($($form)?) as $crate::command::field::FieldRule<$type>>::stated(&value.$field)))*
            }
        })*
    };
}

pub(crate) use {called, part};

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Agent, Evaluate};

    fn plain() -> Evaluate {
        Evaluate {
            environment: "prod".into(),
            run_id: None,
            trace_id: None,
            agent: Agent::default(),
            subject: None,
            tool: "mail.send".into(),
            content_type: "application/json; charset=utf-8".into(),
            inputs: b"{}".to_vec(),
            context: Box::default(),
        }
    }

    fn check(evaluate: &Evaluate) -> Result<(), Refusal> {
        <Plain as FieldRule<Evaluate>>::check(evaluate, "evaluate")
    }

    #[test]
    fn free_text_does_not_get_into_a_leaf() {
        assert_eq!(check(&plain()), Ok(()));
        for tool in ["", "has space", "läuft", "quote\"", "line\nbreak", &"x".repeat(129)] {
            let evaluate = Evaluate { tool: tool.to_owned(), ..plain() };
            assert_eq!(
                check(&evaluate),
                Err(Refusal::Malformed { field: "tool", expected: "1 to 128 letters, digits or . _ : / @ # -" }),
                "{tool}"
            );
        }
        let evaluate = Evaluate { content_type: "text/<b>".into(), ..plain() };
        assert!(check(&evaluate).is_err());
        let evaluate = Evaluate { inputs: vec![b' '; INPUTS_BYTES_MAX + 1], ..plain() };
        assert!(check(&evaluate).is_err());
    }
}

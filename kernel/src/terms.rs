//! Words that commands, events, the state and policy share. They lie below all of these and use none of them.

pub mod approval;
pub mod archive;
pub mod audit;
pub mod counters;
pub mod execution;
pub mod issuer;
pub mod memory;
pub mod orchestration;
pub mod person;
pub mod quota;
pub mod request_id;
pub mod role;
pub mod run;
pub mod signal;
pub mod target;
pub mod tenant;

use crate::codec::{CodecError, Form, Reader, Writer};
use crate::limits::NAME_BYTES_MAX;

/// An RFC 3339 time with its offset, from 1970 on.
pub fn rfc_3339(text: &str) -> Option<assent_ledger::ids::Time> {
    let has_offset = text.ends_with(['Z', 'z']) || text.get(11..).is_some_and(|time| time.contains(['+', '-']));
    let micros = crate::calendar::Zone::default().timestamp(text).filter(|_| has_offset)?;
    u64::try_from(micros).ok().map(assent_ledger::ids::Time)
}

/// One of a fixed list of names, as entries, policies and the wire have them.
pub trait Word: Copy + 'static {
    /// Its name.
    fn word(self) -> &'static str;

    /// The word of a name.
    fn of_word(name: &str) -> Option<Self>;
}

/// Enums of words. A number is what is stored; a word without one is stored by its name.
macro_rules! words {
    ($(
        $(#[$meta:meta])*
        $vis:vis enum $name:ident {
            $($(#[$variant_meta:meta])* $variant:ident $(= $number:literal)?, $text:literal;)*
        }
    )*) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        $vis enum $name {
            $($(#[$variant_meta])* $variant $(= $number)?,)*
        }

        impl $name {
            /// All of them, in their order.
            pub const ALL: [$name; [$($text),*].len()] = [$($name::$variant),*];

            /// The name in entries and on the wire.
            pub const fn name(self) -> &'static str {
                match self {
                    $($name::$variant => $text,)*
                }
            }

            /// What has this name.
            pub fn from_name(name: &str) -> Option<$name> {
                match name {
                    $($text => Some($name::$variant),)*
                    _ => None,
                }
            }
        }

        impl $crate::terms::Word for $name {
            fn word(self) -> &'static str {
                self.name()
            }

            fn of_word(name: &str) -> Option<$name> {
                $name::from_name(name)
            }
        }

        impl $crate::codec::json::Json for $name {
            const EXPECTED: &'static str = concat!("one of" $(, " ", $text)*);

            fn to_json(&self) -> assent_ledger::json::Borrowed<'_> {
                assent_ledger::json::Borrowed::Text(self.name())
            }

            fn from_json(value: &assent_ledger::json::Value) -> Option<$name> {
                $name::from_name(value.as_str()?)
            }
        }

        impl core::fmt::Display for $name {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.write_str(self.name())
            }
        }
    )*};
}

/// Words that are stored by their number.
macro_rules! numbered {
    ($($name:ident),* $(,)?) => {$(
        impl $name {
            /// The number that is stored.
            pub const fn number(self) -> u8 {
                self as u8
            }

            /// What has this number.
            pub fn from_number(number: u8) -> Option<$name> {
                $name::ALL.into_iter().find(|word| word.number() == number)
            }
        }

        impl $crate::codec::Coded for $name {
            fn write(&self, w: &mut $crate::codec::Writer) {
                w.u8(self.number());
            }

            fn read(
                r: &mut $crate::codec::Reader<'_>,
                what: &'static str,
            ) -> Result<$name, $crate::codec::CodecError> {
                let number = r.u8(what)?;
                $name::from_number(number).ok_or($crate::codec::CodecError::Choice { what, got: u64::from(number) })
            }
        }
    )*};
}

pub(crate) use {numbered, words};

/// The form of a word that is written by its name.
pub struct ByName;

impl<T: Word> Form<T> for ByName {
    fn write(value: &T, w: &mut Writer) {
        w.text(value.word());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<T, CodecError> {
        T::of_word(&r.text(what, NAME_BYTES_MAX)?).ok_or(CodecError::Invalid { what })
    }
}

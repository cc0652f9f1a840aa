//! Which bytes a value has. A type that can only be written in one way is [`Coded`]; a text, a list or anything else that needs a limit gets it from
//! the [`Form`] that its field names.

use core::marker::PhantomData;
use std::collections::BTreeMap;

use assent_ledger::base::BaseMarked;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Origin, Seq, TenantId, Time, TreeSize};
use assent_ledger::json::parse;
use assent_ledger::keys::PublicKey;
use assent_ledger::limits::LEAF_BYTES_MAX;
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated, SealReason, SpanAnchored, SpanCosigned};
use assent_ledger::set_hash::SetHash;
use assent_ledger::signing::{ApproverKey, PolicyChange, Signature, SignersChanged};

use super::{CodecError, Reader, Writer};
use crate::limits::TEXT_BYTES_MAX;

/// A type with one encoding.
pub trait Coded: Sized {
    /// Appends the value.
    fn write(&self, w: &mut Writer);

    /// Reads a value strictly; `what` names it in an error.
    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Self, CodecError>;
}

/// How a field of type `T` is written.
pub trait Form<T> {
    /// Appends the value.
    fn write(value: &T, w: &mut Writer);

    /// Reads a value strictly; `what` names it in an error.
    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<T, CodecError>;
}

/// The form of a type with one encoding: that of fields which name no form.
pub struct Plain;

/// Text of at most so many bytes after its 32-bit length.
pub struct Text<const MAX: usize>;

/// Text of at most so many bytes, 255 at the most, after its length in one byte.
pub struct Short<const MAX: usize>;

/// At most so many bytes after their 32-bit length.
pub struct Bytes<const MAX: usize>;

/// At most so many items after their 32-bit count.
pub struct List<F, const MAX: usize>(PhantomData<F>);

/// A map as the list of its pairs, by ascending key.
pub struct Map<F, G, const MAX: usize>(PhantomData<(F, G)>);

/// Two values, one after the other.
pub struct Pair<F, G>(PhantomData<(F, G)>);

/// The last field of a stored record, added by a later kernel version. Its default takes no bytes, so that older records keep theirs.
pub struct Appended;

impl<T: Coded + Default + PartialEq> Form<T> for Appended {
    fn write(value: &T, w: &mut Writer) {
        if *value != T::default() {
            value.write(w);
        }
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<T, CodecError> {
        if r.left().is_empty() {
            return Ok(T::default());
        }
        Some(T::read(r, what)?).filter(|value| *value != T::default()).ok_or(CodecError::Invalid { what })
    }
}

impl<T: Coded> Form<T> for Plain {
    fn write(value: &T, w: &mut Writer) {
        value.write(w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<T, CodecError> {
        T::read(r, what)
    }
}

/// A byte says whether there is a value.
impl<T, F: Form<T>> Form<Option<T>> for F {
    fn write(value: &Option<T>, w: &mut Writer) {
        w.option(value.as_ref(), |w, value| F::write(value, w));
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Option<T>, CodecError> {
        r.option(what, |r| F::read(r, what))
    }
}

impl<const MAX: usize> Form<String> for Text<MAX> {
    fn write(value: &String, w: &mut Writer) {
        w.text(value);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<String, CodecError> {
        r.text(what, MAX)
    }
}

impl<const MAX: usize> Form<String> for Short<MAX> {
    fn write(value: &String, w: &mut Writer) {
        w.short_text(value);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<String, CodecError> {
        r.short_text(what, MAX)
    }
}

impl<const MAX: usize> Form<Vec<u8>> for Bytes<MAX> {
    fn write(value: &Vec<u8>, w: &mut Writer) {
        w.bytes(value);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Vec<u8>, CodecError> {
        r.bytes(what, MAX).map(<[u8]>::to_vec)
    }
}

impl<T, F: Form<T>, const MAX: usize> Form<Vec<T>> for List<F, MAX> {
    fn write(value: &Vec<T>, w: &mut Writer) {
        w.count(value.len());
        value.iter().for_each(|item| F::write(item, w));
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Vec<T>, CodecError> {
        let count = r.count(what, MAX)?;
        (0..count).map(|_| F::read(r, what)).collect()
    }
}

impl<K: Ord, V, F: Form<K>, G: Form<V>, const MAX: usize> Form<BTreeMap<K, V>> for Map<F, G, MAX> {
    fn write(value: &BTreeMap<K, V>, w: &mut Writer) {
        w.count(value.len());
        for (key, value) in value {
            F::write(key, w);
            G::write(value, w);
        }
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<BTreeMap<K, V>, CodecError> {
        let count = r.count(what, MAX)?;
        (0..count).map(|_| Ok((F::read(r, what)?, G::read(r, what)?))).collect()
    }
}

impl<A, B, F: Form<A>, G: Form<B>> Form<(A, B)> for Pair<F, G> {
    fn write((a, b): &(A, B), w: &mut Writer) {
        F::write(a, w);
        G::write(b, w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<(A, B), CodecError> {
        Ok((F::read(r, what)?, G::read(r, what)?))
    }
}

/// Types whose reader and writer say it all.
macro_rules! coded {
    ($($type:ty: |$value:ident, $w:ident| $write:expr, |$r:ident, $what:ident| $read:expr;)*) => {
        $(impl Coded for $type {
            fn write(&self, $w: &mut Writer) {
                let $value = self;
                $write;
            }

            fn read($r: &mut Reader<'_>, $what: &'static str) -> Result<$type, CodecError> {
                $read
            }
        })*
    };
}

coded! {
    bool: |value, w| w.bool(*value), |r, what| r.bool(what);
    u8: |value, w| w.u8(*value), |r, what| r.u8(what);
    u16: |value, w| w.u16(*value), |r, what| r.u16(what);
    u32: |value, w| w.u32(*value), |r, what| r.u32(what);
    u64: |value, w| w.u64(*value), |r, what| r.u64(what);
    Hash: |value, w| w.fixed(&value.0), |r, what| r.hash(what);
    Time: |value, w| w.u64(value.0), |r, what| r.time(what);
    Seq: |value, w| w.u64(value.0), |r, what| r.seq(what);
    TreeSize: |value, w| w.u64(value.0), |r, what| r.size(what);
    NodeId: |value, w| w.u64(value.0), |r, what| r.u64(what).map(NodeId);
    TenantId: |value, w| w.text(value.as_str()), |r, what| r.tenant(what);
    Origin: |value, w| w.text(value.as_str()), |r, what| {
        Origin::new(r.text(what, TEXT_BYTES_MAX)?).map_err(|_| CodecError::Invalid { what })
    };
    SetHash: |value, w| w.fixed(value.0.as_slice()), |r, what| r.fixed(what).map(|bytes| SetHash(Box::new(bytes)));
    PublicKey: |value, w| w.fixed(value.as_bytes()), |r, what| {
        PublicKey::from_bytes(&r.fixed(what)?).map_err(|_| CodecError::Invalid { what })
    };
}

impl Coded for SealReason {
    fn write(&self, w: &mut Writer) {
        w.u8(match self {
            SealReason::Count => 1,
            SealReason::Time => 2,
            SealReason::Idle => 3,
            SealReason::Manual => 4,
        });
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<SealReason, CodecError> {
        match r.u8(what)? {
            1 => Ok(SealReason::Count),
            2 => Ok(SealReason::Time),
            3 => Ok(SealReason::Idle),
            4 => Ok(SealReason::Manual),
            got => Err(CodecError::Choice { what, got: u64::from(got) }),
        }
    }
}

/// Bodies that are recorded as they are travel as the canonical JSON of their entry. One that has no canonical form is written empty, which no reader
/// accepts.
macro_rules! recorded_bodies {
    ($($body:ident),*) => {
        $(impl Coded for $body {
            fn write(&self, w: &mut Writer) {
                w.bytes(&self.to_value().to_bytes().unwrap_or_default());
            }

            fn read(r: &mut Reader<'_>, what: &'static str) -> Result<$body, CodecError> {
                let value = parse(r.bytes(what, LEAF_BYTES_MAX)?).map_err(|_| CodecError::Invalid { what })?;
                $body::from_value(&value).map_err(|_| CodecError::Invalid { what })
            }
        })*
    };
}

recorded_bodies! { LedgerCreated, KeyEndorsed, KeyRetired, SpanCosigned, SpanAnchored, BaseMarked }
recorded_bodies! { ApproverKey, PolicyChange, Signature, SignersChanged }

impl<const N: usize> Coded for [u8; N] {
    fn write(&self, w: &mut Writer) {
        w.fixed(self);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<[u8; N], CodecError> {
        r.fixed(what)
    }
}

impl<T: Coded> Coded for Box<T> {
    fn write(&self, w: &mut Writer) {
        (**self).write(w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Box<T>, CodecError> {
        T::read(r, what).map(Box::new)
    }
}

/// The form of a field: the one that it names, or [`Plain`].
macro_rules! form {
    () => {
        $crate::codec::Plain
    };
    ($form:ty) => {
        $form
    };
}

/// A struct whose fields are written one after the other, each named once: `name: Type`, and `as Form` where the type needs a limit.
macro_rules! record {
    ($(
        $(#[$meta:meta])*
        $vis:vis struct $name:ident {
            $($(#[$field_meta:meta])* $field_vis:vis $field:ident: $type:ty $(as $form:ty)?),* $(,)?
        }
    )*) => {$(
        $(#[$meta])*
        $vis struct $name {
            $($(#[$field_meta])* $field_vis $field: $type,)*
        }

        impl $crate::codec::Coded for $name {
            fn write(&self, w: &mut $crate::codec::Writer) {
                $(<$crate::codec::form!($($form)?) as $crate::codec::Form<$type>>::write(&self.$field, w);)*
            }

            fn read(
                r: &mut $crate::codec::Reader<'_>,
                _: &'static str,
            ) -> Result<$name, $crate::codec::CodecError> {
                Ok($name {
                    $($field: <$crate::codec::form!($($form)?) as $crate::codec::Form<$type>>::read(r, stringify!($field))?,)*
                })
            }
        }
    )*};
}

/// An enum whose choices have numbers, which come first in its bytes: `1 => Key(String as Name)`, `2 => Range { from: u64, to: u64 }` or
/// `3 => Unknown`.
macro_rules! choice {
    ($(
        $(#[$meta:meta])*
        $vis:vis enum $name:ident {$(
            $(#[$variant_meta:meta])*
            $number:literal => $variant:ident
                $(($type:ty $(as $form:ty)?))?
                $({ $($(#[$field_meta:meta])* $field:ident: $field_type:ty $(as $field_form:ty)?),* $(,)? })?
        ),* $(,)?}
    )*) => {$(
        $(#[$meta])*
        $vis enum $name {
            $($(#[$variant_meta])* $variant $(($type))? $({ $($(#[$field_meta])* $field: $field_type,)* })?,)*
        }

        impl $crate::codec::Coded for $name {
            fn write(&self, w: &mut $crate::codec::Writer) {
                match self {
                    $($name::$variant $(($crate::codec::bound!(value, $type)))? $({ $($field),* })? => {
                        w.u8($number);
                        $(<$crate::codec::form!($($form)?) as $crate::codec::Form<$type>>::write(value, w);)?
                        $($(<$crate::codec::form!($($field_form)?) as $crate::codec::Form<$field_type>>::write($field, w);)*)?
                    })*
                }
            }

            fn read(
                r: &mut $crate::codec::Reader<'_>,
                what: &'static str,
            ) -> Result<$name, $crate::codec::CodecError> {
                Ok(match r.u8(what)? {
                    $($number => $name::$variant
                        $((<$crate::codec::form!($($form)?) as $crate::codec::Form<$type>>::read(r, what)?))?
                        $({ $($field: <$crate::codec::form!($($field_form)?) as $crate::codec::Form<$field_type>>::read(r, what)?,)* })?,)*
                    got => return Err($crate::codec::CodecError::Choice { what, got: u64::from(got) }),
                })
            }
        }
    )*};
}

/// A name for what a variant holds, where the variant holds something.
macro_rules! bound {
    ($name:ident, $type:ty) => {
        $name
    };
}

pub(crate) use {bound, choice, form, record};

//! The binary encoding of a verifier's saved state. It is not a stable format: the state names its version, and another one is not read.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use assent_ledger::chain::{Head, TenantHead};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Seq, TenantId, Time, TreeSize};
use assent_ledger::json::{self, Value};
use assent_ledger::keys::PublicKey;
use assent_ledger::map::TenantMapLeaf;
use assent_ledger::seal::LedgerCreated;
use assent_ledger::signing::{ApproverKey, Authorization, EnrolledKey, PolicyChange, Signers, VoteStatement};
use assent_ledger::tree::Frontier;

/// The version of the encoding. Raise it with any change to a [`Stored`] type or to the checks whose results one holds.
pub const VERSION: u32 = 1;

/// A part of the saved state.
pub trait Stored: Sized {
    /// Appends the encoding.
    fn put(&self, out: &mut Vec<u8>);
    /// Removes an encoding from the start of `bytes`; `None` if it is malformed.
    fn take(bytes: &mut &[u8]) -> Option<Self>;
}

/// Implements [`Stored`] for structs. A field that is not listed is a compile error.
#[macro_export]
#[doc(hidden)]
macro_rules! stored {
    ($($name:ident { $($field:tt),* })*) => {$(
        impl $crate::stored::Stored for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::stored::Stored::put(&self.$field, out);)*
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                Some($name { $($field: $crate::stored::Stored::take(bytes)?),* })
            }
        }
    )*};
}

/// Implements it by way of another type.
macro_rules! converted {
    ($($name:ty, $other:ty: $to:expr, $from:expr;)*) => {$(
        impl Stored for $name {
            fn put(&self, out: &mut Vec<u8>) {
                let to: fn(&$name) -> $other = $to;
                to(self).put(out);
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                let from: fn($other) -> Option<$name> = $from;
                from(<$other>::take(bytes)?)
            }
        }
    )*};
}

converted! {
    u32, u64: |it| u64::from(*it), |it| it.try_into().ok();
    bool, u64: |it| u64::from(*it), |it| Some(it > 0);
    Time, u64: |it| it.0, |it| Some(Time(it));
    Seq, u64: |it| it.0, |it| Some(Seq(it));
    TreeSize, u64: |it| it.0, |it| Some(TreeSize(it));
    Range<u64>, (u64, u64): |it| (it.start, it.end), |(start, end)| Some(start..end);
    [String; 3], Vec<String>: |it| it.to_vec(), |it| it.try_into().ok();
    Origin, String: Origin::to_string, |it| it.parse().ok();
    TenantId, String: TenantId::to_string, |it| TenantId::new(&it).ok();
    PublicKey, String: PublicKey::to_string, |it| it.parse().ok();
    Frontier, (TreeSize, Vec<Hash>): |it| (it.size(), it.to_parts().1.to_vec()), |it| Frontier::from_parts(it.0, it.1).ok();
    Value, String: |it| String::from_utf8(it.to_bytes().unwrap_or_default()).unwrap_or_default(), |it| json::parse(it.as_bytes()).ok();
    ApproverKey, Value: ApproverKey::to_value, |it| ApproverKey::from_value(&it).ok();
    PolicyChange, Value: PolicyChange::to_value, |it| PolicyChange::from_value(&it).ok();
    LedgerCreated, Value: LedgerCreated::to_value, |it| LedgerCreated::from_value(&it).ok();
}

stored! {
    Head { size, last, time }
    TenantHead { count, last }
    TenantMapLeaf { id, count, last }
    EnrolledKey { fingerprint, key, entry, confirmed_by }
    Authorization { policy, expires, signer }
    Signers { head, keys, environments, authorizations }
    VoteStatement {
        approval, approver, subject, environment, tool, request_commitment, bundle, expires, action, arguments, conditions
    }
}

impl Stored for u64 {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.to_be_bytes());
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(u64::from_be_bytes(bytes.split_off(..8)?.try_into().ok()?))
    }
}

impl Stored for Hash {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.0);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(Hash(bytes.split_off(..32)?.try_into().ok()?))
    }
}

impl Stored for String {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        out.extend(self.as_bytes());
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let length = usize::try_from(u64::take(bytes)?).ok()?;
        String::from_utf8(bytes.split_off(..length)?.to_vec()).ok()
    }
}

impl<A: Stored, B: Stored> Stored for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::take(bytes)?, B::take(bytes)?))
    }
}

fn put_all<'a, T: Stored + 'a>(items: impl ExactSizeIterator<Item = &'a T>, out: &mut Vec<u8>) {
    (items.len() as u64).put(out);
    items.for_each(|item| item.put(out));
}

fn take_all<T: Stored, C: FromIterator<T>>(bytes: &mut &[u8]) -> Option<C> {
    (0..u64::take(bytes)?).map(|_| T::take(bytes)).collect()
}

impl<T: Stored> Stored for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_all(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        take_all(bytes)
    }
}

impl<T: Stored> Stored for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_all(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(Vec::take(bytes)?.pop())
    }
}

impl<T: Stored + Ord> Stored for BTreeSet<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_all(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        take_all(bytes)
    }
}

impl<K: Stored + Ord, V: Stored> Stored for BTreeMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        for (key, value) in self {
            key.put(out);
            value.put(out);
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        take_all::<(K, V), _>(bytes)
    }
}

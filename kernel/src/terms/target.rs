//! What a kill switch stops, and what signals are about: the whole tenant, or something of it that has a name.

use crate::codec::{CodecError, Coded, Reader, Writer};
use crate::limits::{NAME_BYTES_MAX, SUBJECT_BYTES_MAX};

macro_rules! targets {
    ($(
        $(#[$meta:meta])*
        $vis:vis enum $name:ident {
            $(#[$tenant_meta:meta])* Tenant;
            $($(#[$variant_meta:meta])* $variant:ident = $kind:literal;)*
        }
    )*) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
        $vis enum $name<T = String> {
            $(#[$tenant_meta])* Tenant,
            $($(#[$variant_meta])* $variant(T),)*
        }

        impl<T: AsRef<str>> $name<T> {
            /// The kind, as entries name it.
            pub const fn kind(&self) -> &'static str {
                match self {
                    $name::Tenant => "tenant",
                    $($name::$variant(_) => $kind,)*
                }
            }

            /// The name; empty for the tenant.
            pub fn name(&self) -> &str {
                match self {
                    $name::Tenant => "",
                    $($name::$variant(name) => name.as_ref(),)*
                }
            }

            /// The text in the state's key: kind, colon, name.
            pub fn key(&self) -> String {
                self.key_parts().concat()
            }

            pub(crate) fn key_parts(&self) -> [&str; 3] {
                [self.kind(), ":", self.name()]
            }
        }

        impl $name {
            /// What a kind and a name stand for; the tenant has no name, and everything else has one.
            pub fn from_parts(kind: &str, name: &str) -> Option<$name> {
                match kind {
                    "tenant" => name.is_empty().then_some($name::Tenant),
                    $($kind => (!name.is_empty()).then(|| $name::$variant(name.to_owned())),)*
                    _ => None,
                }
            }
        }
    )*};
}

targets! {
    /// What a kill switch stops. Whoever only asks names it by borrowed text.
    pub enum KillTarget {
        /// Everything of the tenant.
        Tenant;
        /// One subject.
        Agent = "agent";
        /// One tool.
        Tool = "tool";
    }

    /// What a report is about. Whoever only asks names it by borrowed text.
    pub enum SignalScope {
        /// Everything of the tenant.
        Tenant;
        /// One subject, in all of its runs.
        Subject = "subject";
        /// One run.
        Run = "run";
    }
}

impl Coded for KillTarget {
    fn write(&self, w: &mut Writer) {
        w.text(self.kind());
        w.text(self.name());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<KillTarget, CodecError> {
        let (kind, name) = (r.text(what, NAME_BYTES_MAX)?, r.text(what, SUBJECT_BYTES_MAX)?);
        KillTarget::from_parts(&kind, &name).ok_or(CodecError::Invalid { what })
    }
}

impl Coded for SignalScope {
    fn write(&self, w: &mut Writer) {
        w.u8(match self {
            SignalScope::Tenant => 1,
            SignalScope::Subject(_) => 2,
            SignalScope::Run(_) => 3,
        });
        w.text(self.name());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<SignalScope, CodecError> {
        match r.u8(what)? {
            1 => r.text(what, 0).map(|_| SignalScope::Tenant),
            2 => r.text(what, SUBJECT_BYTES_MAX).map(SignalScope::Subject),
            3 => r.text(what, NAME_BYTES_MAX).map(SignalScope::Run),
            got => Err(CodecError::Choice { what, got: u64::from(got) }),
        }
    }
}

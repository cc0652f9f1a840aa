//! What a replay found, one finding per command at most: the first thing that does not hold.

use core::fmt;

use assent_ledger::ids::{Seq, TenantId};

/// One thing that a replay found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The entry.
    pub seq: Seq,
    /// Whose it is.
    pub tenant: TenantId,
    /// What was found.
    pub what: FindingKind,
}

/// What a replay can find.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FindingKind {
    /// Deciding again gives something else than the record says.
    Differs {
        /// Where, as a path into the entry such as `body.verdict`; `entry` for the entry as a whole.
        field: String,
        /// What the entry says.
        recorded: String,
        /// What this kernel decides.
        computed: String,
    },
    /// The record says that it happened, and this kernel would have refused it.
    Refused {
        /// Number of the refusal.
        number: u16,
        /// Its text.
        text: String,
    },
    /// No command of the record makes this entry.
    Unexplained,
    /// It cannot be decided again. The state goes on from the leaf.
    NotReplayable(Why),
}

/// Why something cannot be decided again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Why {
    /// A payload that the decision read was erased.
    PayloadErased {
        /// Its role.
        role: &'static str,
    },
    /// A payload that the decision read was not handed over.
    PayloadMissing {
        /// Its role.
        role: &'static str,
    },
    /// The state that it was decided on rests on a payload that is gone.
    RestsOnLost,
    /// The source of the bundle that decided is gone.
    BundleMissing,
    /// This kernel does not know the entry's type.
    UnknownType,
    /// Another kernel decided.
    OtherKernel {
        /// Its version.
        version: u32,
    },
}

impl FindingKind {
    /// The stable name, in capitals.
    pub const fn name(&self) -> &'static str {
        match self {
            FindingKind::Differs { .. } => "DIFFERS",
            FindingKind::Refused { .. } => "REFUSED",
            FindingKind::Unexplained => "UNEXPLAINED",
            FindingKind::NotReplayable(_) => "NOT_REPLAYABLE",
        }
    }

    /// Whether the record contradicts this kernel. What cannot be replayed does not.
    pub const fn contradicts(&self) -> bool {
        !matches!(self, FindingKind::NotReplayable(_))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at entry {} of tenant {}: ", self.what.name(), self.seq, self.tenant)?;
        match &self.what {
            FindingKind::Differs { field, recorded, computed } => {
                write!(f, "{field} is {recorded} in the record but {computed} on replay")
            }
            FindingKind::Refused { text, .. } => write!(f, "this kernel refuses it: {text}"),
            FindingKind::Unexplained => f.write_str("no recorded command produces this entry"),
            FindingKind::NotReplayable(why) => why.fmt(f),
        }
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Why::PayloadErased { role } => write!(f, "its {role} payload was erased"),
            Why::PayloadMissing { role } => write!(f, "its {role} payload was not provided"),
            Why::RestsOnLost => f.write_str("the state that it was decided on depends on a missing payload"),
            Why::BundleMissing => f.write_str("the source of the deciding bundle is missing"),
            Why::UnknownType => {
                f.write_str("this kernel does not support its type; replay it with the kernel that wrote it")
            }
            Why::OtherKernel { version } => {
                write!(f, "kernel version {version} decided it; replay it with the archived binary of that version")
            }
        }
    }
}

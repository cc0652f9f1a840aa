//! Legal holds, a tenant's retention opt-ins, ended retention and off-boarding.

use std::ops::Range;

use assent_ledger::ids::{Seq, TenantId, Time};

use crate::codec::{List, Pair, Plain, Text, record};
use crate::limits::{EXPIRED_RANGES_MAX, HOLDS_MAX, NAME_BYTES_MAX};
use crate::state::{Record, StateKey, StateRead};

record! {
    /// The legal holds of a tenant, or of the whole ledger.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct HoldsRecord {
        /// The holds, oldest first.
        pub holds: Vec<Hold> as List<Plain, HOLDS_MAX>,
    }

    /// A legal hold.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Hold {
        /// Its name.
        pub name: String as Text<NAME_BYTES_MAX>,
        /// The first position that it covers.
        pub from: Seq,
        /// The last position; `None` also covers future entries.
        pub through: Option<Seq>,
        /// When it was placed.
        pub placed: Time,
    }

    /// A tenant's opt-ins. They are separate from its settings, which older clients replace as a whole.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct RetentionPolicyRecord {
        /// Whether payload keys are destroyed when their class ends.
        pub destroy_expired: bool,
        /// The idle time after which a named run is closed; 0 for never.
        pub close_idle_seconds: u32,
    }

    /// The positions at which a tenant's retention has ended.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct ExpiredRecord {
        /// The start and the exclusive end of each range; ascending, and never adjacent.
        pub ranges: Vec<(u64, u64)> as List<Pair<Plain, Plain>, EXPIRED_RANGES_MAX>,
        /// When the latest range was recorded.
        pub recorded: Time,
    }

    /// The off-boarding of a tenant.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct OffboardedRecord {
        /// When the tenant's key was destroyed.
        pub time: Time,
        /// Whether its state has been removed.
        pub swept: bool,
    }
}

macro_rules! of_tenant {
    ($($record:ident: $key:ident),*) => {
        $(impl $record {
            /// A tenant's record, if it has one.
            pub fn of(state: &impl StateRead, tenant: &TenantId) -> Option<Self> {
                match state.get(&StateKey::$key(tenant.clone())).as_deref() {
                    Some(Record::$key(record)) => Some(record.clone()),
                    _ => None,
                }
            }
        })*
    };
}

of_tenant! { HoldsRecord: Holds, RetentionPolicyRecord: RetentionPolicy, ExpiredRecord: Expired, OffboardedRecord: Offboarded }

impl Hold {
    /// The positions that it covers.
    pub fn range(&self) -> Range<u64> {
        self.from.0..self.through.map_or(u64::MAX, |last| last.0.saturating_add(1))
    }
}

impl ExpiredRecord {
    /// Adds a range that overlaps no other, and joins it with its neighbours.
    pub(crate) fn add(&mut self, range: Range<u64>) {
        self.ranges.push((range.start, range.end));
        self.ranges.sort_unstable();
        self.ranges.dedup_by(|next, previous| {
            let is_adjacent = previous.1 == next.0;
            if is_adjacent {
                previous.1 = next.1;
            }
            is_adjacent
        });
    }
}

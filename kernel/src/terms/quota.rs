//! Quotas and their limits. The kernel only records them; nodes enforce them before a command is proposed.

use assent_ledger::json::{Borrowed, Value};

use super::{numbered, words};
use crate::codec::choice;
use crate::codec::json::Json;

words! {
    /// A resource whose use by a tenant the operator can limit.
    #[non_exhaustive]
    pub enum Quota {
        /// Commands per second.
        RequestsPerSecond = 1, "requests_per_second";
        /// Bytes of commands per second.
        BytesPerSecond = 2, "bytes_per_second";
        /// Bytes of entries and payloads per UTC day.
        StoredBytesPerDay = 3, "stored_bytes_per_day";
        /// Runs that are open.
        OpenRuns = 4, "open_runs";
        /// Calls that wait for an approval.
        WaitingCalls = 5, "waiting_calls";
        /// Calls that were allowed and have no outcome yet.
        RunningCalls = 6, "running_calls";
        /// Values in memory.
        MemoryValues = 7, "memory_values";
        /// Bytes of policy source.
        PolicyBytes = 8, "policy_bytes";
        /// Credentials.
        Credentials = 9, "credentials";
        /// Open streams.
        Streams = 10, "streams";
    }

    /// The level at which a tenant's limit is set.
    #[non_exhaustive]
    pub enum LimitSource {
        /// The tenant's own limit.
        Tenant, "tenant";
        /// The default of all tenants.
        Default, "default";
    }
}

numbered! { Quota }

/// The number of quotas, which bounds every list of them.
pub(crate) const QUOTAS: usize = Quota::ALL.len();

impl Quota {
    /// The position in [`Quota::ALL`].
    pub const fn index(self) -> usize {
        self as usize - 1
    }
}

choice! {
    /// A limit that the operator set.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum Limit {
        /// At most this amount, which may be 0.
        1 => AtMost(u64),
        /// No limit, regardless of the default.
        2 => Unlimited,
    }
}

impl Limit {
    /// The amount; `None` if unlimited.
    pub const fn amount(self) -> Option<u64> {
        match self {
            Limit::AtMost(amount) => Some(amount),
            Limit::Unlimited => None,
        }
    }
}

const UNLIMITED: &str = "unlimited";

impl Json for Limit {
    const EXPECTED: &'static str = "a number as a string, or unlimited";

    fn to_json(&self) -> Borrowed<'_> {
        self.amount().map_or(Borrowed::Text(UNLIMITED), Borrowed::Decimal)
    }

    fn from_json(value: &Value) -> Option<Limit> {
        if value.as_str() == Some(UNLIMITED) { Some(Limit::Unlimited) } else { value.as_decimal().map(Limit::AtMost) }
    }
}

//! Commands that set quotas and count their refusals.

use assent_ledger::ids::{TenantId, Time};

use super::rows::commands;
use crate::codec::{List, Pair, Plain};
use crate::refusal::Refusal;
use crate::terms::quota::{Limit, QUOTAS, Quota};

commands! {
    /// A command about a tenant's quotas. Its lists are in the order of [`Quota::ALL`], and name a quota at most once.
    #[derive(Debug, Clone, PartialEq, Eq)]
    #[non_exhaustive]
    pub enum QuotaCommand {
        /// Sets or clears some limits, and keeps the others.
        70 "set-quotas" since 13 [Operator] Set {
            /// The tenant; the system for the default of all tenants.
            tenant: TenantId,
            /// The new limits.
            limits: Vec<(Quota, Limit)> as List<Pair<Plain, Plain>, QUOTAS>,
            /// The quotas whose limits are removed.
            cleared: Vec<Quota> as List<Plain, QUOTAS>,
        };
        /// Records how many of a tenant's requests a node refused in an interval.
        71 "record-quota-refusals" since 13 [Node] RecordRefusals {
            /// The tenant.
            tenant: TenantId,
            /// The start of the interval.
            since: Time,
            /// The end of the interval, exclusive.
            until: Time,
            /// The number of refusals, for each quota that had any.
            counts: Vec<(Quota, u64)> as List<Pair<Plain, Plain>, QUOTAS>,
        };
    }
    where check_lists;
}

fn check_lists(command: &QuotaCommand) -> Result<(), Refusal> {
    let require =
        |holds: bool, field, expected| if holds { Ok(()) } else { Err(Refusal::Malformed { field, expected }) };
    let distinct = "distinct quotas in ascending order";
    match command {
        QuotaCommand::Set { limits, cleared, .. } => {
            require(!(limits.is_empty() && cleared.is_empty()), "set or clear", "a list of at least one quota")?;
            require(limits.is_sorted_by(|a, b| a.0 < b.0), "set", distinct)?;
            require(cleared.is_sorted_by(|a, b| a < b), "clear", distinct)?;
            let is_disjoint = limits.iter().all(|(quota, _)| !cleared.contains(quota));
            require(is_disjoint, "clear", "quotas that the same request does not set")
        }
        QuotaCommand::RecordRefusals { since, until, counts, .. } => {
            require(since < until && *until <= Time::MAX, "until", "a valid time after since")?;
            require(counts.is_sorted_by(|a, b| a.0 < b.0), "counts", distinct)?;
            require(!counts.is_empty() && counts.iter().all(|(_, count)| *count > 0), "counts", "positive")
        }
    }
}

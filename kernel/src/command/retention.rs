//! Commands for legal holds, the end of retention, idle runs and off-boarding.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::field::{Name, Reason};
use super::rows::commands;
use crate::codec::{List, Plain};
use crate::limits::{RUN_IDLE_SECONDS_MAX, RUN_IDLE_SECONDS_MIN, SWEEP_RECORDS_MAX};
use crate::refusal::Refusal;

commands! {
    /// A command about how long a tenant's data is kept.
    #[derive(Clone, PartialEq, Eq)]
    pub enum RetentionCommand {
        /// Places a legal hold. A node records the holds that it finds in the bucket.
        62 "place-hold" since 12 [Operator, TenantAdmin, Node] PlaceHold {
            /// The tenant; the system for the whole ledger.
            tenant: TenantId,
            /// The hold's name, unique among the tenant's holds.
            name: String as Name,
            /// The first position that it covers.
            from: Seq,
            /// The last position; `None` also covers future entries.
            through: Option<Seq>,
            /// The reason; a payload of the entry.
            justification: Vec<u8> as Reason,
        };
        /// Releases a legal hold. A hold binds the tenant's admins, so they cannot release it.
        63 "release-hold" since 12 [Operator] ReleaseHold {
            /// The tenant; the system for the whole ledger.
            tenant: TenantId,
            /// The hold's name.
            name: String as Name,
            /// The reason; a payload of the entry.
            justification: Vec<u8> as Reason,
        };
        /// Changes a tenant's opt-ins; `None` keeps a setting.
        64 "configure-retention" since 12 [Operator, TenantAdmin] Configure {
            /// The tenant.
            tenant: TenantId,
            /// Whether payload keys are destroyed when their class ends.
            destroy_expired: Option<bool>,
            /// The idle time after which a named run is closed; 0 for never.
            close_idle_seconds: Option<u32>,
        };
        /// Records that the class of a tenant's entries in some whole spans has ended.
        65 "end-retention" since 12 [Node] End {
            /// The tenant.
            tenant: TenantId,
            /// The start of the first span.
            from: Seq,
            /// The seal of the last span.
            through: Seq,
            /// The time of that seal.
            sealed: Time,
        };
        /// Closes an idle named run. The leader measures the idle time, so that calls need not store it.
        66 "close-idle-run" since 12 [Node] CloseIdleRun {
            /// The tenant.
            tenant: TenantId,
            /// The run.
            run_id: String as Name,
            /// A time after which the run has no entry.
            idle_since: Time,
            /// The run's `run_digest` when the leader looked, so that a run that has resumed stays open. A replay omits it.
            expected: Option<Hash>,
        };
        /// Disables a tenant permanently and destroys its key.
        67 "offboard-tenant" since 12 [Operator] Offboard {
            /// The tenant.
            tenant: TenantId,
            /// The reason; a payload of the entry.
            justification: Vec<u8> as Reason,
        };
        /// Removes a bounded part of an off-boarded tenant's state.
        68 "sweep-tenant" since 12 [Node] Sweep {
            /// The tenant.
            tenant: TenantId,
            /// Outstanding decisions to remove; their keys name no tenant.
            decisions: Vec<Seq> as List<Plain, SWEEP_RECORDS_MAX>,
            /// Whether the leader found nothing left.
            last: bool,
        };
    }
    where check_bounds;
}

fn check_bounds(command: &RetentionCommand) -> Result<(), Refusal> {
    let (field, expected) = match command {
        RetentionCommand::PlaceHold { from, through: Some(through), .. }
        | RetentionCommand::End { from, through, .. }
            if through < from =>
        {
            ("through", "a position that is not before from")
        }
        RetentionCommand::Configure { close_idle_seconds: Some(seconds @ 1..), .. }
            if !(RUN_IDLE_SECONDS_MIN..=RUN_IDLE_SECONDS_MAX).contains(seconds) =>
        {
            ("close_idle_seconds", "0 for never, or between 10 minutes and 3650 days")
        }
        _ => return Ok(()),
    };
    Err(Refusal::Malformed { field, expected })
}

impl core::fmt::Debug for RetentionCommand {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // Justifications are erasable, so they never get into a log.
        write!(f, "{}({})", self.name(), self.target().map_or("-", TenantId::as_str))
    }
}

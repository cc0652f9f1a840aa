//! Bodies of the events that set quotas and count their refusals.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::{self, Clock, List, body, pairs};
use crate::command::{CommandBody, QuotaCommand};
use crate::state::keys::QuotasRecord;
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::quota::{Limit, Quota};

pairs! {
    /// A quota and its limit.
    LimitOf("quota": Quota, "limit": Limit);
    /// A quota and the number of its refusals.
    CountOf("quota": Quota, "count": u64);
}

body! {
    /// The operator set or cleared some of the tenant's limits. In the system's chain, they are the default of all tenants.
    "assent.quota.set" => struct QuotasSet {
        /// The quotas whose limits were removed.
        cleared: Vec<Quota> as List<json::Plain>,
        /// The new limits.
        limits: Vec<(Quota, Limit)> as List<LimitOf>,
    }

    /// A node refused requests of the event's tenant because of quotas. The actor is the node.
    "assent.quota.exceeded" => struct QuotaExceeded {
        /// The number of refusals, for each quota that had any.
        counts: Vec<(Quota, u64)> as List<CountOf>,
        /// The start of the interval.
        since: Time as Clock,
        /// The end of the interval, exclusive.
        until: Time as Clock,
    }
}

impl Plain for QuotasSet {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let record = QuotasRecord::of(state, tenant).changed(&self.limits, &self.cleared);
        let key = StateKey::Quotas(tenant.clone());
        if record.limits.is_empty() { state.delete(key) } else { state.put(key, Record::Quotas(record)) }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let QuotasSet { cleared, limits } = self.clone();
        QuotaCommand::Set { tenant, limits, cleared }.into()
    }
}

impl Plain for QuotaExceeded {
    fn evolve(&self, _: &mut impl StateWrite, _: &TenantId, _: Time) {}

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let QuotaExceeded { counts, since, until } = self.clone();
        QuotaCommand::RecordRefusals { tenant, since, until, counts }.into()
    }
}

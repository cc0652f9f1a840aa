//! The limits that the operator set for a tenant, or as the default.

use assent_ledger::ids::TenantId;

use crate::codec::{List, Pair, Plain, record};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::quota::{Limit, QUOTAS, Quota};

record! {
    /// A tenant's own limits. The system's record holds the default.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct QuotasRecord {
        /// The limits, in the order of [`Quota::ALL`].
        pub limits: Vec<(Quota, Limit)> as List<Pair<Plain, Plain>, QUOTAS>,
    }
}

impl QuotasRecord {
    /// A tenant's record; empty if it has none.
    pub(crate) fn of(state: &impl StateRead, tenant: &TenantId) -> Self {
        match state.get(&StateKey::Quotas(tenant.clone())).as_deref() {
            Some(Record::Quotas(record)) => record.clone(),
            _ => QuotasRecord::default(),
        }
    }

    /// The record after some limits are set and others are cleared.
    pub(crate) fn changed(&self, limits: &[(Quota, Limit)], cleared: &[Quota]) -> Self {
        let kept = Quota::ALL.into_iter().filter(|quota| !cleared.contains(quota));
        let newest = |quota| limits.iter().chain(&self.limits).find(|(named, _)| *named == quota).copied();
        QuotasRecord { limits: kept.filter_map(newest).collect() }
    }
}

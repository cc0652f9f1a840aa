//! Quota commands, and the limits that apply to a tenant.

use assent_ledger::ids::TenantId;

use super::context::Context;
use super::control::known_tenant;
use crate::command::QuotaCommand;
use crate::event::{Event, QuotaExceeded, QuotasSet};
use crate::refusal::Refusal;
use crate::state::keys::QuotasRecord;
use crate::state::{Record, StateKey, StateRead};
use crate::terms::quota::{Limit, LimitSource, QUOTAS, Quota};

/// Both commands accept a disabled tenant, whose requests still use the ledger.
pub(super) fn decide<S: StateRead>(ctx: &Context<'_, S>, command: &QuotaCommand) -> Result<Event, Refusal> {
    match command {
        QuotaCommand::Set { tenant, limits, cleared } => {
            if !tenant.is_system() {
                known_tenant(ctx, tenant)?;
            }
            let before = QuotasRecord::of(ctx.state, tenant);
            if before.changed(limits, cleared) == before {
                return Err(Refusal::Unchanged);
            }
            Ok(ctx.event(tenant, QuotasSet { cleared: cleared.clone(), limits: limits.clone() }))
        }
        QuotaCommand::RecordRefusals { tenant, since, until, counts } => {
            if tenant.is_system() {
                return Err(Refusal::TenantUnknown);
            }
            known_tenant(ctx, tenant)?;
            Ok(ctx.event(tenant, QuotaExceeded { counts: counts.clone(), since: *since, until: *until }))
        }
    }
}

/// The limits that apply to a tenant. The default value limits nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct EffectiveLimits([Option<(Limit, LimitSource)>; QUOTAS]);

impl EffectiveLimits {
    /// A quota's limit; `None` if unlimited.
    pub fn limit(&self, quota: Quota) -> Option<u64> {
        self.setting(quota)?.0.amount()
    }

    /// Where a quota's limit is set; `None` if nowhere.
    pub fn source(&self, quota: Quota) -> Option<LimitSource> {
        Some(self.setting(quota)?.1)
    }

    /// Whether no quota has a limit.
    pub fn is_unlimited(&self) -> bool {
        Quota::ALL.into_iter().all(|quota| self.limit(quota).is_none())
    }

    fn setting(&self, quota: Quota) -> Option<(Limit, LimitSource)> {
        *self.0.get(quota.index())?
    }

    fn overridden(mut self, state: &impl StateRead, owner: TenantId, source: LimitSource) -> Self {
        if let Some(Record::Quotas(record)) = state.get(&StateKey::Quotas(owner)).as_deref() {
            for (quota, limit) in &record.limits {
                if let Some(setting) = self.0.get_mut(quota.index()) {
                    *setting = Some((*limit, source));
                }
            }
        }
        self
    }
}

/// The limits of a tenant that has none of its own.
pub fn default_limits(state: &impl StateRead) -> EffectiveLimits {
    EffectiveLimits::default().overridden(state, TenantId::system(), LimitSource::Default)
}

/// A tenant's own limits, and the default for the other quotas. The system tenant has no limits.
pub fn effective_limits(state: &impl StateRead, tenant: &TenantId) -> EffectiveLimits {
    if tenant.is_system() {
        return EffectiveLimits::default();
    }
    default_limits(state).overridden(state, tenant.clone(), LimitSource::Tenant)
}

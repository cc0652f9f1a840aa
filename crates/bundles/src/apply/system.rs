//! The system tenant: the operator's baseline, and the principals of the ledger's operators, auditors and monitors.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::plan::{Plan, Scope};
use super::policies::{self, Policy, ReadPolicy};
use super::principals::{self, Principal};

/// The system tenant. Its limits are the default quotas, and its policies are the baseline.
pub const SCOPE: Scope<'static> = Scope { tenant: "-", exists: true };

/// The declared part of the system tenant.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct System {
    /// By environment, or `*` for all.
    pub baseline: Option<BTreeMap<String, Policy>>,
    principals: Option<Vec<Principal>>,
}

impl System {
    /// Checks the declaration, and reads the files that it names relative to `directory`.
    pub fn resolve(&mut self, directory: &Path, read_policy: ReadPolicy) -> Result<(), Invalid> {
        let baseline = self.baseline.as_mut();
        baseline.map_or(Ok(()), |declared| policies::resolve(declared, true, directory, read_policy))?;
        self.principals.as_deref_mut().map_or(Ok(()), principals::resolve)
    }
}

pub async fn plan<'a>(plan: &mut Plan<'a>, declared: &'a System) -> Result<(), ApplyError> {
    if let Some(baseline) = declared.baseline.as_ref().filter(|_| plan.failure.is_none()) {
        let planned = policies::plan(plan, SCOPE, baseline).await;
        plan.tolerate(planned)?;
    }
    if let Some(listed) = &declared.principals
        && plan.supports_people(SCOPE.resource("principal", ""), "a principal of the system tenant")
    {
        let planned = principals::plan(plan, SCOPE, Some(listed), &[]).await;
        plan.tolerate(planned)?;
    }
    Ok(())
}

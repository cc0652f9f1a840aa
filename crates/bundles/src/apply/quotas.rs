//! A tenant's quotas, and the default quotas.

use std::collections::BTreeMap;

use assent_sdk::quota::{NAMES, format_limit, parse_limit};
use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::plan::{Action, Plan, Scope};
use super::system;

/// A quota's setting in one scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Setting {
    /// No limit is set here.
    Inherited,
    /// `None` is unlimited.
    Limit(Option<u64>),
}

/// The declared settings, by quota.
#[derive(Debug, Deserialize)]
#[serde(try_from = "BTreeMap<String, Option<String>>")]
pub struct Quotas(BTreeMap<String, Setting>);

impl TryFrom<BTreeMap<String, Option<String>>> for Quotas {
    type Error = Invalid;

    fn try_from(declared: BTreeMap<String, Option<String>>) -> Result<Quotas, Invalid> {
        let mut settings = BTreeMap::new();
        for (quota, text) in declared {
            if !NAMES.contains(&quota.as_str()) {
                return Err(Invalid::Quota(quota));
            }
            let setting = match text {
                // The check for blank values reports it, with its path.
                None => continue,
                Some(text) if text.eq_ignore_ascii_case("default") => Setting::Inherited,
                Some(text) => {
                    Setting::Limit(parse_limit(&quota, &text).map_err(|cause| Invalid::within(quota.clone(), cause))?)
                }
            };
            settings.insert(quota, setting);
        }
        Ok(Quotas(settings))
    }
}

pub async fn plan(plan: &mut Plan<'_>, scope: Scope<'_>, declared: &Quotas) -> Result<(), ApplyError> {
    let (own, unset) =
        if scope.tenant == system::SCOPE.tenant { ("default", "not set") } else { ("tenant", "default") };
    let query = v1::QuotasRequest { tenant: scope.tenant.to_owned(), size_min: 0 };
    let current =
        if scope.exists { plan.ledger.client.quotas(query, plan.ledger.deadline()).await?.quotas } else { Vec::new() };
    let blank = v1::SetQuotasRequest { tenant: scope.tenant.to_owned(), ..Default::default() };
    let (mut request, mut differences) = (blank.clone(), Vec::new());
    for quota in NAMES {
        let info = current.iter().find(|info| info.quota == quota && info.source == own);
        let before = info.map_or(Setting::Inherited, |info| Setting::Limit(info.limit));
        let shown = |setting| match setting {
            Setting::Inherited => unset.to_owned(),
            Setting::Limit(limit) => format_limit(quota, limit),
        };
        match declared.0.get(quota).copied() {
            Some(after) if after != before => {
                differences.push(format!("{quota} {} -> {}", shown(before), shown(after)));
                match after {
                    Setting::Inherited => request.clear.push(quota.to_owned()),
                    Setting::Limit(limit) => {
                        request.set.push(v1::QuotaLimit { quota: quota.to_owned(), limit, unlimited: limit.is_none() });
                    }
                }
            }
            None if before != Setting::Inherited => {
                let clear = plan.ledger.send(v1::SetQuotasRequest { clear: vec![quota.to_owned()], ..blank.clone() });
                plan.unlisted(scope.resource("quota", quota), &format!("clear its limit ({})", shown(before)), clear);
            }
            _ => {}
        }
    }
    if !differences.is_empty() {
        plan.request(scope.resource("quotas", "").item(Action::Update, differences.join(", ")), request);
    }
    Ok(())
}

//! Quotas on the wire.

use assent_kernel::command::QuotaCommand;
use assent_kernel::decide::EffectiveLimits;
use assent_kernel::terms::quota::{Limit, LimitSource, Quota};
use assent_proto::v1;

use crate::field::{request_id, shown, tenant, wrong};
use crate::{Ask, CommandParts, Malformed};

impl Ask for v1::SetQuotasRequest {
    fn ask(self) -> CommandParts {
        let mut limits = self.set.iter().map(limit).collect::<Result<Vec<_>, _>>()?;
        let mut cleared = self.clear.iter().map(|name| quota("clear", name)).collect::<Result<Vec<_>, _>>()?;
        limits.sort_by_key(|(quota, _)| *quota);
        cleared.sort_unstable();
        let named: Vec<Quota> = limits.iter().map(|(quota, _)| *quota).chain(cleared.iter().copied()).collect();
        let is_repeated = |quota: &Quota| named.iter().filter(|other| *other == quota).count() > 1;
        if let Some(quota) = Quota::ALL.into_iter().find(is_repeated) {
            return Err(wrong(quota.name(), "is named twice", "either set or cleared, and only once"));
        }
        let command = QuotaCommand::Set { tenant: tenant("tenant", &self.tenant)?, limits, cleared };
        Ok((request_id(&self.request_id)?, command.into()))
    }
}

fn quota(field: &str, name: &str) -> Result<Quota, Malformed> {
    Quota::from_name(name).ok_or_else(|| {
        let names = Quota::ALL.map(Quota::name).join(", ");
        wrong(field, format_args!("is {}", shown(name)), format_args!("one of {names}"))
    })
}

/// A forgotten `limit` must not mean unlimited.
fn limit(set: &v1::QuotaLimit) -> Result<(Quota, Limit), Malformed> {
    let quota = quota("quota", &set.quota)?;
    let right = "set with either limit or unlimited";
    match (set.limit, set.unlimited) {
        (Some(amount), false) => Ok((quota, Limit::AtMost(amount))),
        (None, true) => Ok((quota, Limit::Unlimited)),
        (Some(_), true) => Err(wrong(quota.name(), "has a limit and is unlimited", right)),
        (None, false) => Err(wrong(quota.name(), "has no limit", right)),
    }
}

/// Every quota with its limit and source, but without its use, in the order of [`Quota::ALL`].
pub fn quota_infos(limits: &EffectiveLimits) -> Vec<v1::QuotaInfo> {
    let info = |quota: Quota| v1::QuotaInfo {
        quota: quota.name().to_owned(),
        limit: limits.limit(quota),
        source: limits.source(quota).map_or("", LimitSource::name).to_owned(),
        used: None,
    };
    Quota::ALL.map(info).into()
}

#[cfg(test)]
mod tests {
    use assent_ledger::ids::TenantId;

    use super::*;
    use crate::testing::{ID, refusal};

    fn ask(set: &[(&str, Option<u64>, bool)], clear: &[&str]) -> CommandParts {
        let set = set.iter().map(|&(quota, limit, unlimited)| v1::QuotaLimit { quota: quota.into(), limit, unlimited });
        let clear = clear.iter().map(|name| (*name).to_owned()).collect();
        v1::SetQuotasRequest { request_id: ID.into(), tenant: "-".into(), set: set.collect(), clear }.ask()
    }

    #[test]
    fn quotas_may_be_named_in_any_order() {
        let asked = ask(&[("streams", None, true), ("open_runs", Some(0), false)], &["credentials", "policy_bytes"]);
        let limits = vec![(Quota::OpenRuns, Limit::AtMost(0)), (Quota::Streams, Limit::Unlimited)];
        let cleared = vec![Quota::PolicyBytes, Quota::Credentials];
        assert_eq!(asked.unwrap().1, QuotaCommand::Set { tenant: TenantId::system(), limits, cleared }.into());
    }

    #[test]
    fn an_ambiguous_change_of_quotas_is_refused() {
        let one = ("streams", Some(1), false);
        for (asked, expected) in [
            (ask(&[], &[]), "at least one quota"),
            (ask(&[("stream", Some(1), false)], &[]), "quota is \"stream\"; it must be one of requests_per_second, "),
            (ask(&[], &[""]), "clear is \"\"; it must be one of"),
            (ask(&[("streams", None, false)], &[]), "streams has no limit"),
            (ask(&[("streams", Some(1), true)], &[]), "streams has a limit and is unlimited"),
            (ask(&[one, one], &[]), "streams is named twice"),
            (ask(&[one], &["streams"]), "streams is named twice"),
        ] {
            let message = refusal(asked);
            assert!(message.contains(expected), "{message}");
        }
    }
}

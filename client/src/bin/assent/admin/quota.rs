//! `assent tenant quota`: a tenant's limits, and the default of all tenants.

use assent_sdk::quota::{NAMES, format_limit, is_size, parse_limit};
use assent_sdk::{ClientError, v1};
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::output::{CliError, table};
use crate::terminal::response::recorded;

/// The tenant whose limits are the default.
const SYSTEM: &str = "-";
/// The value of `--clear` for every quota.
const ALL: &str = "all";

/// The flag of each quota in [`NAMES`], and its help.
const FLAGS: [(&str, &str); NAMES.len()] = [
    ("requests-per-second", "Commands per second"),
    ("bytes-per-second", "Bytes of commands per second, such as 10MiB"),
    ("stored-bytes-per-day", "Bytes of entries and payloads per UTC day, such as 5GB"),
    ("open-runs", "Open runs"),
    ("waiting-calls", "Calls that wait for an approval"),
    ("running-calls", "Calls that have started and have no outcome"),
    ("memory-values", "Values in memory"),
    ("policy-bytes", "Size of a policy, such as 256KiB"),
    ("credentials", "Credentials that are not revoked"),
    ("streams", "Open streams on each node"),
];

/// The limits to change; without any, the limits are shown.
#[derive(Debug, Args)]
#[command(
    after_help = "A limit is a whole number, a size with a unit, or `unlimited`. Quotas that you omit keep their limits."
)]
pub struct QuotaArgs {
    /// Tenant name; required for a change, unless --default is given [default: the credential's tenant]
    #[arg(value_name = "TENANT")]
    tenant: Option<String>,
    /// Show or change the default of all tenants
    #[arg(long, conflicts_with = "tenant")]
    default: bool,
    #[command(flatten)]
    limits: Limits,
    /// Remove the limits of these quotas, or of all, so that a tenant gets the default; comma-separated or repeatable
    #[arg(long, value_name = "QUOTA", value_delimiter = ',', value_parser = cleared)]
    clear: Vec<&'static str>,
}

/// The new limits, from one flag for each quota. `None` is unlimited.
#[derive(Debug)]
struct Limits(Vec<(&'static str, Option<u64>)>);

impl Args for Limits {
    fn augment_args(command: Command) -> Command {
        command.args(NAMES.into_iter().zip(FLAGS).map(|(quota, (long, help))| {
            let flag = Arg::new(quota).long(long).help(help).allow_negative_numbers(true);
            let flag = flag.value_name(if is_size(quota) { "SIZE" } else { "N" });
            flag.value_parser(move |text: &str| parse_limit(quota, text))
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Limits {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Limits(NAMES.into_iter().filter_map(|quota| Some((quota, *matches.get_one(quota)?))).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|limits| *self = limits)
    }
}

fn cleared(text: &str) -> Result<&'static str, String> {
    let name = text.trim().to_ascii_lowercase().replace('-', "_");
    let known = NAMES.into_iter().chain([ALL]).find(|known| *known == name);
    known.ok_or_else(|| format!("expected {ALL}, or one of {}", NAMES.join(", ")))
}

pub async fn run(context: &Context, args: QuotaArgs) -> Result<(), CliError> {
    let QuotaArgs { tenant, default, limits: Limits(limits), clear } = args;
    let tenant = tenant.or_else(|| default.then(|| SYSTEM.to_owned()));
    if limits.is_empty() && clear.is_empty() {
        return show(context, tenant.unwrap_or_default()).await;
    }
    let tenant =
        tenant.ok_or_else(|| CliError::Usage("name a tenant, or give --default for all tenants".to_owned()))?;
    if let Some((quota, _)) = limits.iter().find(|(quota, _)| clear.contains(quota)) {
        return Err(CliError::Usage(format!("{quota} is both set and cleared")));
    }
    let is_set = |quota: &str| limits.iter().any(|(named, _)| *named == quota);
    let is_cleared = |quota: &&str| clear.contains(quota) || (clear.contains(&ALL) && !is_set(quota));
    let clear: Vec<String> = NAMES.into_iter().filter(is_cleared).map(str::to_owned).collect();
    let changes = limits.iter().map(|(quota, limit)| format!("{quota} {}", format_limit(quota, *limit)));
    let changes: Vec<_> = changes.chain(clear.iter().map(|quota| format!("{quota} cleared"))).collect();
    let owner = if tenant == SYSTEM { "default quotas".to_owned() } else { format!("quotas of tenant {tenant}") };
    let set = limits.into_iter().map(|(quota, limit)| v1::QuotaLimit {
        quota: quota.to_owned(),
        limit,
        unlimited: limit.is_none(),
    });
    let request = v1::SetQuotasRequest { request_id: context.request_id(), tenant, set: set.collect(), clear };
    let text = format!("{owner}: {}", changes.join(", "));
    match context.client()?.set_quotas(request, context.deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "UNCHANGED" => {
            let value = json!({"first_seq": null, "entries": 0, "replayed": false});
            context.out().emit(&value, || format!("{text} (unchanged)"))
        }
        answer => recorded(context, &answer?, &text),
    }
}

async fn show(context: &Context, tenant: String) -> Result<(), CliError> {
    let request = v1::QuotasRequest { tenant, size_min: 0 };
    let v1::QuotasResponse { tenant, quotas } = context.client()?.quotas(request, context.deadline()).await?;
    let objects = quotas.iter().map(|info| {
        let source = Some(&info.source).filter(|source| !source.is_empty());
        json!({"quota": info.quota, "limit": info.limit.map(|limit| limit.to_string()), "source": source})
    });
    context.out().emit(&json!({"tenant": tenant, "quotas": Vec::from_iter(objects)}), || {
        let row = |info: &v1::QuotaInfo| {
            let source = if info.source.is_empty() { "not set" } else { &info.source };
            vec![info.quota.clone(), format_limit(&info.quota, info.limit), source.to_owned()]
        };
        table(&["QUOTA", "LIMIT", "SOURCE"], &Vec::from_iter(quotas.iter().map(row)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_flag_is_named_after_its_quota() {
        assert_eq!(FLAGS.map(|(long, _)| long.replace('-', "_")), NAMES);
    }
}

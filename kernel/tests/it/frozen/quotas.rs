//! Examples of the commands, events and record of quotas.

use assent_kernel::command::{CommandBody, QuotaCommand};
use assent_kernel::event::{EventBody, QuotaExceeded, QuotasSet};
use assent_kernel::state::keys::QuotasRecord;
use assent_kernel::state::{Record, StateKey};
use assent_kernel::terms::quota::{Limit, Quota};
use assent_ledger::ids::Time;

use super::parts::tenant;

fn limits() -> Vec<(Quota, Limit)> {
    vec![(Quota::OpenRuns, Limit::AtMost(12)), (Quota::Credentials, Limit::Unlimited)]
}

fn counts() -> Vec<(Quota, u64)> {
    vec![(Quota::RequestsPerSecond, 21), (Quota::Streams, 22)]
}

pub fn commands() -> Vec<CommandBody> {
    vec![
        QuotaCommand::Set { tenant: tenant(), limits: limits(), cleared: vec![Quota::Streams] }.into(),
        QuotaCommand::RecordRefusals { tenant: tenant(), since: Time(12), until: Time(13), counts: counts() }.into(),
    ]
}

pub fn events() -> Vec<EventBody> {
    vec![
        QuotasSet { cleared: vec![Quota::Streams], limits: limits() }.into(),
        QuotasSet { cleared: Vec::new(), limits: limits() }.into(),
        QuotaExceeded { counts: counts(), since: Time(12), until: Time(13) }.into(),
    ]
}

pub fn records() -> Vec<(StateKey, Record)> {
    let mut record = QuotasRecord::default();
    record.limits = limits();
    vec![(StateKey::Quotas(tenant()), Record::Quotas(record))]
}

//! A node's count of the payloads that it disclosed to one credential.

use assent_ledger::ids::{TenantId, Time};

use super::field::{Name, Subject, part};
use crate::refusal::Refusal;
use crate::terms::role::Role;

part! {
    /// The reads of one tenant's payloads by one credential on one node, usually in one minute.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct PayloadReadCount {
        /// The tenant whose payloads were read.
        pub tenant: TenantId,
        /// The tenant of the reader's credential.
        pub reader_tenant: TenantId,
        /// The name of the reader's credential.
        pub reader: String as Name,
        /// The credential's role.
        pub role: Role,
        /// The credential's subject.
        pub subject: Option<String> as Subject,
        /// The start of the interval.
        pub since: Time,
        /// The end of the interval, exclusive.
        pub until: Time,
        /// The number of payloads that were returned.
        pub payloads: u32,
        /// The number of data keys that were returned with them.
        pub keys: u32,
        /// The number of waiting calls that were listed with their arguments.
        pub waiting_calls: u32,
    }
    where counts_something;
}

fn counts_something(count: &PayloadReadCount) -> Result<(), Refusal> {
    if count.since >= count.until || count.until > Time::MAX {
        return Err(Refusal::Malformed { field: "until", expected: "a valid time after since" });
    }
    if count.payloads == 0 && count.waiting_calls == 0 {
        return Err(Refusal::Malformed { field: "payloads or waiting_calls", expected: "positive" });
    }
    Ok(())
}

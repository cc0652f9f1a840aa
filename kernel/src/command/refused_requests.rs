//! A node's count of the requests that it refused to one credential.

use assent_ledger::ids::{TenantId, Time};

use super::Caller;
use super::field::{Name, Subject, part};
use crate::refusal::Refusal;
use crate::terms::audit::AccessRefusal;
use crate::terms::role::Role;

part! {
    /// The refused requests of one credential for one method on one node, usually in one minute.
    #[derive(Debug, Clone, PartialEq, Eq)]
    #[non_exhaustive]
    pub struct RefusalCount {
        /// The credential's tenant.
        pub tenant: TenantId,
        /// The credential's name.
        pub credential: String as Name,
        /// The credential's role.
        pub role: Role,
        /// The credential's subject.
        pub subject: Option<String> as Subject,
        /// The API method, such as `Admin.RegisterCredential`.
        pub method: String as Name,
        /// Why they were refused.
        pub reason: AccessRefusal,
        /// The start of the interval.
        pub since: Time,
        /// The end of the interval, exclusive.
        pub until: Time,
        /// The number of requests.
        pub count: u32,
    }
    where counts_something;
}

impl RefusalCount {
    /// The count of one request, which was refused at `since`.
    pub fn one(caller: Caller, method: String, reason: AccessRefusal, since: Time) -> Self {
        let Caller { tenant, credential, role, subject, .. } = caller;
        RefusalCount {
            tenant,
            credential,
            role,
            subject,
            method,
            reason,
            since,
            until: Time(since.0.saturating_add(1)),
            count: 1,
        }
    }
}

fn counts_something(count: &RefusalCount) -> Result<(), Refusal> {
    if count.since >= count.until || count.until > Time::MAX {
        return Err(Refusal::Malformed { field: "until", expected: "a valid time after since" });
    }
    if count.count == 0 { Err(Refusal::Malformed { field: "count", expected: "positive" }) } else { Ok(()) }
}

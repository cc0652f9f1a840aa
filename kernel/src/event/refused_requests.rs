//! The body of the event that counts refused requests.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::{Clock, body};
use crate::command::{CommandBody, RefusalCount, Role};
use crate::state::StateWrite;
use crate::terms::audit::AccessRefusal;

body! {
    /// A node refused requests of a credential of the event's tenant. The actor is the node.
    #[non_exhaustive]
    "assent.request.refused" => struct RequestsRefused {
        /// The number of requests.
        count: u32,
        /// The credential's name.
        credential: String,
        /// The API method.
        method: String,
        /// Why they were refused.
        reason: AccessRefusal,
        /// The credential's role.
        role: Role,
        /// The start of the interval.
        since: Time as Clock,
        /// The credential's subject.
        subject: Option<String>,
        /// The end of the interval, exclusive.
        until: Time as Clock,
    }
}

impl From<&RefusalCount> for RequestsRefused {
    fn from(count: &RefusalCount) -> Self {
        let RefusalCount { tenant: _, credential, role, subject, method, reason, since, until, count } = count.clone();
        RequestsRefused { count, credential, method, reason, role, since, subject, until }
    }
}

impl Plain for RequestsRefused {
    fn evolve(&self, _: &mut impl StateWrite, _: &TenantId, _: Time) {}

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let RequestsRefused { count, credential, method, reason, role, since, subject, until } = self.clone();
        let count = RefusalCount { tenant, credential, role, subject, method, reason, since, until, count };
        CommandBody::RecordRefusedRequests(Box::new(count))
    }
}

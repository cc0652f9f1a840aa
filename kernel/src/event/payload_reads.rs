//! The body of the event that counts payload reads.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::{Clock, body};
use crate::command::{CommandBody, ControlCommand, PayloadReadCount, Role};
use crate::state::StateWrite;

body! {
    /// A node disclosed payloads of the event's tenant to one credential. The actor is the node.
    "assent.payload.read" => struct PayloadsRead {
        /// The number of data keys that were returned.
        keys: u32,
        /// The number of payloads that were returned.
        payloads: u32,
        /// The name of the reader's credential.
        reader: String,
        /// The tenant of the reader's credential.
        reader_tenant: TenantId,
        /// The credential's role.
        role: Role,
        /// The start of the interval.
        since: Time as Clock,
        /// The credential's subject.
        subject: Option<String>,
        /// The end of the interval, exclusive.
        until: Time as Clock,
        /// The number of waiting calls that were listed with their arguments.
        waiting_calls: u32,
    }
}

impl From<&PayloadReadCount> for PayloadsRead {
    fn from(count: &PayloadReadCount) -> Self {
        let PayloadReadCount {
            tenant: _,
            reader_tenant,
            reader,
            role,
            subject,
            since,
            until,
            payloads,
            keys,
            waiting_calls,
        } = count.clone();
        PayloadsRead { keys, payloads, reader, reader_tenant, role, since, subject, until, waiting_calls }
    }
}

impl Plain for PayloadsRead {
    fn evolve(&self, _: &mut impl StateWrite, _: &TenantId, _: Time) {}

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let PayloadsRead { keys, payloads, reader, reader_tenant, role, since, subject, until, waiting_calls } =
            self.clone();
        let count = PayloadReadCount {
            tenant,
            reader_tenant,
            reader,
            role,
            subject,
            since,
            until,
            payloads,
            keys,
            waiting_calls,
        };
        CommandBody::Control(Box::new(ControlCommand::RecordPayloadReads(count)))
    }
}

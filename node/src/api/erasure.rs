//! The check that an erasure names a payload of the entry that it names. The kernel reads no entries, so the leader checks before proposing.

use assent_kernel::command::{Command, CommandBody, ControlCommand};
use assent_kernel::decide::decide;
use assent_ledger::entry::EntryView;

use super::{Api, convert, errors};
use crate::consensus::outcome::ApiError;

impl Api {
    /// Refuses an erasure whose entry does not commit to the payload. Passes every other command.
    pub(super) fn check_erasure(&self, command: &Command) -> Result<(), ApiError> {
        let CommandBody::Control(control) = &command.body else { return Ok(()) };
        let ControlCommand::ErasePayload { tenant, seq, commitment, .. } = control.as_ref() else { return Ok(()) };
        let store = self.node.store();
        // A caller who may not erase gets the kernel's refusal, and learns nothing about the entry.
        if decide(store.view().as_ref(), command).is_err() || store.entry_of_payload(tenant, commitment) == Some(*seq) {
            return Ok(());
        }
        let leaf = store.entry(*seq).map_err(errors::storage)?.unwrap_or_default();
        let entry = EntryView::parse(&leaf).ok().filter(|entry| entry.tenant == tenant.as_str());
        if entry.is_some_and(|entry| entry.payloads().any(|payload| payload.commitment == *commitment)) {
            return Ok(());
        }
        let what = format!("is {seq}, but tenant {tenant} has no entry at that position with payload {commitment}");
        Err(convert::wrong(
            "seq",
            what,
            "the position of the entry that contains the payload; `assent show SEQ` lists an entry's payloads",
        ))
    }
}

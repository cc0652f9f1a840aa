//! Bodies of recovery events: an operator that the root key registers, a restore, and its loss.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Seq, TenantId, Time};
use assent_ledger::recovery::operator_text;

use super::plain::Plain;
use crate::codec::json::{Clock, body};
use crate::command::{CommandBody, ControlCommand};
use crate::state::keys::RestoredRecord;
use crate::state::{Record, StateKey, StateWrite};

body! {
    /// The root key's statement that registers an operator. The next entry registers the credential.
    "assent.operator.recovered" => struct OperatorRecovered {
        /// The time from which the statement is refused.
        expires: Time,
        /// The credential's name.
        name: String,
        /// The root key's signature.
        signature: [u8; 64],
        /// SHA-256 of the credential's token.
        token_hash: Hash,
    }

    /// The ledger was restored with the entries before this one. Their decisions, votes and leases are void.
    "assent.ledger.restored" => struct LedgerRestored {
        /// The number of the lineage that begins.
        lineage: u32,
        /// The root of the entries before this one.
        root: Hash,
    }

    /// A restore lost entries, which may have belonged to this chain.
    "assent.ledger.entries-lost" => struct EntriesLost {
        /// The first lost position.
        from: Seq,
        /// The number of the lineage that the restore began.
        lineage: u32,
        /// No lost entry is older.
        since: Time as Clock,
    }
}

impl OperatorRecovered {
    /// The text that the root key of a ledger signs.
    pub fn text(&self, origin: &Origin) -> String {
        operator_text(origin, &self.name, &self.token_hash, self.expires)
    }

    /// The command that submits the statement.
    pub fn into_command(self) -> CommandBody {
        let OperatorRecovered { expires, name, signature, token_hash } = self;
        CommandBody::Control(Box::new(ControlCommand::RecoverOperator { name, token_hash, expires, signature }))
    }
}

impl Plain for OperatorRecovered {
    fn evolve(&self, _: &mut impl StateWrite, _: &TenantId, _: Time) {}

    fn command(&self, _: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        self.clone().into_command()
    }
}

impl Plain for LedgerRestored {
    fn evolve(&self, state: &mut impl StateWrite, _: &TenantId, time: Time) {
        // The progress includes this entry already.
        let seq = Seq(crate::decide::progress(state).size.0.saturating_sub(1));
        state.put(StateKey::Restored, Record::Restored(RestoredRecord { seq, time, root: self.root }));
    }

    fn command(&self, _: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::RecordRestore { lineage: self.lineage, root: self.root }))
    }
}

impl Plain for EntriesLost {
    fn evolve(&self, _: &mut impl StateWrite, _: &TenantId, _: Time) {}

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::RecordLoss { tenant, lineage: self.lineage, since: self.since }))
    }
}

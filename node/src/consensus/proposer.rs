//! The handle through which a node proposes commands of its own.

use assent_kernel::command::{Caller, Command, CommandBody, RequestId, Role};
use assent_kernel::stamp::Stamp;
use assent_ledger::ids::{NodeId, TenantId, Time};

use super::batcher::{Batcher, CommandResult};
use super::outcome::ApiError;
use crate::support::clock::LedgerClock;
use crate::support::random;

/// Makes commands with this node as their caller, and commits them.
#[derive(Clone)]
pub(crate) struct Proposer {
    id: NodeId,
    batcher: Batcher,
    clock: LedgerClock,
}

impl Proposer {
    pub const fn new(id: NodeId, batcher: Batcher, clock: LedgerClock) -> Self {
        Proposer { id, batcher, clock }
    }

    pub const fn batcher(&self) -> &Batcher {
        &self.batcher
    }

    /// The ledger's time.
    pub fn now(&self) -> Time {
        self.clock.now()
    }

    /// The time for irreversible work.
    pub fn confirmed(&self) -> Time {
        self.clock.times().confirmed
    }

    /// Time and randomness for one command.
    pub fn stamp(&self) -> Stamp {
        let times = self.clock.times();
        let stamp = Stamp { time: times.ledger, seed: random::bytes() };
        if times.is_unconfirmed() { stamp.unconfirmed() } else { stamp }
    }

    /// A command with a new request id.
    pub fn command(&self, body: CommandBody) -> Command {
        let (stamp, credential) = (self.stamp(), format!("node/{}", self.id));
        let caller = Caller { tenant: TenantId::system(), subject: None, attested: true, role: Role::Node, credential };
        Command { request_id: RequestId::new(stamp.time.0 / 1000, random::bytes()), stamp, caller, body }
    }

    /// Proposes a new command, and waits until it is committed and applied here.
    pub async fn submit(&self, body: CommandBody) -> Result<CommandResult, ApiError> {
        self.batcher.submit(self.command(body)).await
    }
}

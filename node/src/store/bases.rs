//! The store's part of a base's kernel state: every replica keeps the keys, and the node that proposed the seal captures the records.

mod capture;
mod keys;
mod spool;

use std::io;
use std::sync::OnceLock;

use assent_kernel::command::Command;
use assent_kernel::machine::{AppliedBatch, CommandAnswer};
use assent_kernel::state::Changes;
use assent_ledger::ids::{NodeId, TreeSize};
use prometheus_client::metrics::counter::Counter;
use tokio::sync::mpsc;

pub(crate) use capture::CapturedState;
pub(crate) use keys::BaseKey;

use super::apply::retry_while_disk_full;
use super::tenant_keys::TenantKeyring;
use super::{Store, View};

/// The most captures that are in progress or wait for their upload.
const CAPTURES_MAX: usize = 4;

/// The link between applying and the task that uploads captured state.
#[derive(Default)]
pub(crate) struct BaseCaptures {
    uploader: OnceLock<(NodeId, mpsc::Sender<CapturedState>)>,
    /// Bases whose state this node has archived.
    pub written: Counter,
    /// Failed captures and upload attempts.
    pub failures: Counter,
}

impl BaseCaptures {
    /// Starts capturing the state at the bases that this node seals. Dropping the receiver cancels the captures.
    pub fn subscribe(&self, node: NodeId) -> mpsc::Receiver<CapturedState> {
        let (sender, receiver) = mpsc::channel(CAPTURES_MAX);
        self.uploader.get_or_init(|| (node, sender));
        receiver
    }
}

impl Store {
    /// Creates and destroys the base keys of a batch, and starts its captures. Call it directly before the batch is written.
    ///
    /// After a crash between the two writes the batch is applied again, and produces the same rows.
    pub(super) fn prepare_bases(
        &self,
        generation: &View,
        commands: &[Command],
        applied: &AppliedBatch,
        bases: Vec<(TreeSize, Changes)>,
    ) -> io::Result<()> {
        let keyring = TenantKeyring { generation, storage_key: &self.storage_key, new: &applied.tenant_keys };
        for (size, changes) in bases {
            let seal = applied.sealed.iter().find(|seal| seal.size_after == size);
            let command = commands.iter().zip(&applied.answers).find(|(_, answer)| {
                matches!(answer, CommandAnswer::Recorded { first_seq, count, replayed: false }
                    if first_seq.0 + u64::from(*count) == size.0)
            });
            let (Some(seal), Some((command, _))) = (seal, command) else { continue };
            let plan = keys::BasePlan::new(self, applied, seal, &command.stamp, changes).map_err(io::Error::other)?;
            retry_while_disk_full(|| plan.store_keys(&keyring))?;
            if let Some((_, uploader)) = self.bases.uploader.get().filter(|(node, _)| *node == seal.body.leader_node) {
                capture::start(self, applied, plan, uploader);
            }
        }
        retry_while_disk_full(|| keys::destroy(generation, applied))
    }
}

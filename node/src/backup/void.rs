//! Voids what was outstanding in a restored ledger, because the entries that were lost may have redeemed it.
//!
//! The entry is written before the node can start, so no request is decided without it.

use std::io;
use std::sync::Arc;

use assent_kernel::command::{Batch, Caller, Command, CommandBody, ControlCommand, RequestId, Role};
use assent_kernel::rules::admits;
use assent_kernel::stamp::Stamp;
use assent_kernel::state::keys::RestoredRecord;
use assent_ledger::ids::TenantId;
use assent_ledger::lineage::Lineage;
use openraft::EntryPayload;

use crate::store::Store;
use crate::store::load::last_applied;
use crate::store::replication::types::{CommandBatch, Entry, LogId};
use crate::support::clock::{Clock, SystemClock};
use crate::support::random;

const NOT_VOIDED: &str = "WARNING: the ledger's kernel version is below 12, so this restore does NOT void outstanding authorizations.\nWARNING: a decision, \
     approval or lease that was used just before the loss CAN BE USED A SECOND TIME.\nWARNING: keep agents disconnected until you have \
     engaged and released the kill switch of each agent (docs/operating/recovery.md).";

/// Whether the store holds this lineage's ledger and the entry that voids, as an interrupted attempt leaves it.
pub(super) fn is_done(store: &Store, lineage: &Lineage) -> bool {
    let restored = RestoredRecord::of(store.view().as_ref());
    restored.is_some_and(|it| (it.seq.0, it.root) == (lineage.size.0, lineage.root))
        && store.progress().borrow().size.0 == lineage.size.0 + 1
}

/// Records the restore durably, or prints a warning if the kernel version in force cannot. It can be repeated after a crash.
pub(super) async fn outstanding(store: &Arc<Store>, lineage: &Lineage) -> io::Result<()> {
    let command = command(store, lineage);
    if admits(store.view().as_ref(), &command.body).is_err() {
        eprintln!("{NOT_VOIDED}");
        return Ok(());
    }
    let (store, lineage) = (store.clone(), lineage.clone());
    tokio::task::spawn_blocking(move || record(&store, &lineage, command)).await?
}

fn record(store: &Store, lineage: &Lineage, command: Command) -> io::Result<()> {
    if !is_done(store, lineage) {
        let last = last_applied(&store.view().db).map_err(io::Error::other)?;
        let last = last.ok_or_else(|| io::Error::other("the data directory contains no ledger"))?;
        let payload = EntryPayload::Normal(CommandBatch::from(Batch { commands: vec![command] }.encode()));
        store.apply_or_stop(Entry { log_id: LogId::new(last.leader_id, last.index + 1), payload })?;
    }
    if !is_done(store, lineage) {
        return Err(io::Error::other("the kernel refused the entry that voids outstanding decisions"));
    }
    // The Raft log is empty: nodes that join get this snapshot.
    store.build_snapshot().map_err(io::Error::other)?;
    store.sync().map_err(io::Error::other)
}

fn command(store: &Store, lineage: &Lineage) -> Command {
    let time = SystemClock.now().max(store.view().progress().unwrap_or_default().time);
    let (tenant, credential) = (TenantId::system(), "node/restore".to_owned());
    Command {
        request_id: RequestId::new(time.0 / 1_000, random::bytes()),
        stamp: Stamp { time, seed: random::bytes() }.unconfirmed(),
        caller: Caller { tenant, subject: None, attested: true, role: Role::Node, credential },
        body: CommandBody::Control(Box::new(ControlCommand::RecordRestore {
            lineage: lineage.number,
            root: lineage.root,
        })),
    }
}

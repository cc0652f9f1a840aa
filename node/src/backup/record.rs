//! Writes a restore's entries: the one that voids what was outstanding, the loss in every chain, and the lost restrictions.
//!
//! They are written before the node can start, so no request is decided without them.

use std::io;
use std::ops::RangeInclusive;

use assent_kernel::command::{Batch, Caller, Command, CommandBody, ControlCommand, RequestId};
use assent_kernel::limits::COMMANDS_PER_BATCH_MAX;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_kernel::rules::admits;
use assent_kernel::stamp::Stamp;
use assent_kernel::state::keys::RestoredRecord;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::lineage::Lineage;
use openraft::EntryPayload;

use super::lost::LostEntries;
use super::reapply::{self, LostEntry, Restore};
use super::source::last_time;
use crate::store::Store;
use crate::store::load::last_applied;
use crate::store::replication::types::{BatchAnswer, CommandBatch, Entry, LogId};
use crate::support::clock::{Clock, SystemClock};
use crate::support::random;

const NOT_VOIDED: &str = "WARNING: the ledger's kernel version is below 12, so this restore does NOT void outstanding authorizations.\nWARNING: a decision, \
     approval or lease that was used just before the loss CAN BE USED A SECOND TIME.\nWARNING: keep agents disconnected until you have \
     engaged and released the kill switch of each agent (docs/operating/recovery.md).";
const NOT_REAPPLIED: &str = "the ledger's kernel version is below 13, so this restore applies NO lost entry again: erased payloads are \
     readable and revoked credentials work again until you repeat those commands";
const LEFT: &str = "NOT applied again";

/// Whether the store holds this lineage's ledger and the entry that voids, as an interrupted attempt leaves it.
pub(super) fn has_begun(store: &Store, lineage: &Lineage) -> bool {
    RestoredRecord::of(store.view().as_ref()).is_some_and(|it| (it.seq.0, it.root) == (lineage.size.0, lineage.root))
}

/// The entries that a restore is going to write.
pub(super) struct Recording<'a> {
    store: &'a Store,
    lineage: &'a Lineage,
    now: Time,
    /// Whether the kernel version can record a loss and repeat restrictions.
    is_supported: bool,
    lost: &'a LostEntries,
    steps: Vec<(&'a LostEntry, Option<CommandBody>)>,
}

impl<'a> Recording<'a> {
    /// The entries at the positions in `skip` are left to the operator.
    pub fn new(store: &'a Store, lineage: &'a Lineage, lost: &'a LostEntries, skip: &[RangeInclusive<u64>]) -> Self {
        let now = SystemClock.now().max(last_time(store));
        let is_supported = admits(store.view().as_ref(), &loss(TenantId::system(), lineage, now)).is_ok();
        let steps =
            reapply::plan(&lost.entries, &Restore { size: lineage.size, now, is_complete: lost.gaps.is_empty(), skip });
        let steps = steps.into_iter().map(|(entry, command)| (entry, command.filter(|_| is_supported))).collect();
        Recording { store, lineage, now, is_supported, lost, steps }
    }

    /// Rejects a range that would skip nothing, since a typo could repeat an erasure.
    pub fn check_skips(&self, ranges: &[RangeInclusive<u64>]) -> io::Result<()> {
        let repeats = |range: &RangeInclusive<u64>| {
            self.steps.iter().any(|(entry, command)| command.is_some() && range.contains(&entry.seq.0))
        };
        if let Some(range) = ranges.iter().find(|range| !repeats(range)) {
            let (first, last) = (range.start(), range.end());
            return Err(io::Error::other(format!(
                "--skip-entries: no entry from {first} to {last} would be applied again"
            )));
        }
        Ok(())
    }

    /// What will become of each lost entry.
    pub fn preview(&self) -> Vec<String> {
        let line = |(entry, command): &(&LostEntry, Option<CommandBody>)| {
            format!("will {}be applied again: {entry}", if command.is_some() { "" } else { "NOT " })
        };
        self.steps.iter().map(line).chain(self.limitations()).collect()
    }

    /// Writes the entries durably, and says what became of each lost one.
    ///
    /// A crash leaves some of them. The next attempt submits the restrictions again, and the kernel refuses those that are in force.
    pub fn write(&self, is_lossy: bool) -> io::Result<Vec<String>> {
        let Recording { store, lineage, .. } = *self;
        let restore = CommandBody::Control(Box::new(ControlCommand::RecordRestore {
            lineage: lineage.number,
            root: lineage.root,
        }));
        if admits(store.view().as_ref(), &restore).is_err() {
            eprintln!("{NOT_VOIDED}");
        } else if !has_begun(store, lineage) && self.apply(vec![restore])? != [None] {
            return Err(io::Error::other("the kernel refused the entry that voids outstanding decisions"));
        }
        let mut lines = if is_lossy && self.is_supported { self.write_loss()? } else { Vec::new() };
        let mut answers =
            self.apply(self.steps.iter().filter_map(|(_, command)| command.clone()).collect())?.into_iter();
        for (entry, command) in &self.steps {
            lines.push(match command.as_ref().and_then(|_| answers.next()) {
                None => format!("{LEFT}: {entry}"),
                Some(None) => format!("applied again: {entry}"),
                Some(Some(refusal)) if is_unneeded(&refusal) => format!("not needed: {entry}"),
                Some(Some(refusal)) => format!("{LEFT}: {entry}: {refusal}"),
            });
        }
        lines.extend(self.limitations());
        if has_begun(store, lineage) {
            // The Raft log is empty: nodes that join get this snapshot.
            store.build_snapshot().map_err(io::Error::other)?;
            store.sync().map_err(io::Error::other)?;
        }
        Ok(lines)
    }

    fn limitations(&self) -> impl Iterator<Item = String> {
        let gap = |gap| format!("{LEFT}: {gap}, which have expired, or are missing or damaged in the archive");
        self.lost.gaps.iter().map(gap).chain((self.lost.exist && !self.is_supported).then(|| NOT_REAPPLIED.to_owned()))
    }

    /// Records the loss in each chain that an earlier attempt has not reached, and describes the refusals.
    fn write_loss(&self) -> io::Result<Vec<String>> {
        let Recording { store, lineage, .. } = *self;
        let last = store.entry(Seq(lineage.size.0.saturating_sub(1))).map_err(io::Error::other)?.unwrap_or_default();
        let since = EntryView::parse(&last).map_err(io::Error::other)?.time;
        let mut tenants = Vec::new();
        for tenant in [TenantId::system()].into_iter().chain(store.tenants("", usize::MAX).map_err(io::Error::other)?) {
            if store.tenant_entries(&tenant, Seq(lineage.size.0 + 1), 1).map_err(io::Error::other)?.is_empty() {
                tenants.push(tenant);
            }
        }
        let refusals = self.apply(tenants.iter().map(|tenant| loss(tenant.clone(), lineage, since)).collect())?;
        let line = |(tenant, refusal): (TenantId, Option<Refusal>)| {
            Some(format!("the loss is NOT recorded for tenant {tenant}: {}", refusal?))
        };
        Ok(tenants.into_iter().zip(refusals).filter_map(line).collect())
    }

    /// Applies commands without Raft, and returns the refusal of each.
    fn apply(&self, bodies: Vec<CommandBody>) -> io::Result<Vec<Option<Refusal>>> {
        let command = |body: &CommandBody| Command {
            request_id: RequestId::new(self.now.0 / 1_000, random::bytes()),
            stamp: Stamp { time: self.now, seed: random::bytes() }.unconfirmed(),
            caller: Caller::restore(),
            body: body.clone(),
        };
        let mut refusals = Vec::new();
        for bodies in bodies.chunks(COMMANDS_PER_BATCH_MAX) {
            let last = last_applied(&self.store.view().db).map_err(io::Error::other)?;
            let last = last.ok_or_else(|| io::Error::other("the data directory contains no ledger"))?;
            let batch = CommandBatch::from(Batch { commands: bodies.iter().map(command).collect() }.encode());
            let entry =
                Entry { log_id: LogId::new(last.leader_id, last.index + 1), payload: EntryPayload::Normal(batch) };
            let BatchAnswer::Applied(applied) = self.store.apply_or_stop(entry)? else {
                return Err(io::Error::other("the store did not apply the restore's entries"));
            };
            refusals.extend(applied.answers.iter().map(|answer| match answer {
                CommandAnswer::Refused(refusal) => Some(refusal.clone()),
                _ => None,
            }));
        }
        Ok(refusals)
    }
}

fn loss(tenant: TenantId, lineage: &Lineage, since: Time) -> CommandBody {
    CommandBody::Control(Box::new(ControlCommand::RecordLoss { tenant, lineage: lineage.number, since }))
}

/// Whether the restriction is in force already, or its target was lost too. A lost tenant's are needed once it is created again.
const fn is_unneeded(refusal: &Refusal) -> bool {
    use Refusal::{
        CredentialRevoked, CredentialUnknown, HoldUnknown, IssuerUnknown, PrincipalDisabled, PrincipalExists,
        TenantOffboarded, Unchanged,
    };
    matches!(refusal, Unchanged | CredentialRevoked | PrincipalDisabled | PrincipalExists | TenantOffboarded)
        || matches!(refusal, CredentialUnknown | HoldUnknown | IssuerUnknown)
}

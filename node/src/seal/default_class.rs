//! Records the configured default retention class before a span is sealed, so that every replica builds the same packs.

use std::time::Duration;

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::decide::retention_days;
use assent_kernel::rules::{Rules, version_in_force};
use assent_ledger::ids::{Seq, TenantId};

use super::sealer::{SealError, submit};
use crate::config::Config;
use crate::consensus::leadership::Leadership;
use crate::consensus::proposer::Proposer;
use crate::store::Store;
use crate::store::generation::Generation;

/// Longest time that a manual seal waits for the sealer to record the class.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// The configured class, if the ledger does not have it yet.
fn unrecorded(config: &Config, view: &Generation) -> Option<u32> {
    let days = config.anchor.default_days();
    let is_signed = Rules::of(version_in_force(view)).classes_are_signed;
    (is_signed && retention_days(view, &TenantId::system(), Seq(u64::MAX)) != days).then_some(days)
}

/// A full span refuses the command, and is sealed with the class that it has.
pub(super) async fn record(config: &Config, proposer: &Proposer, view: &Generation) -> Result<(), SealError> {
    if let Some(days) = unrecorded(config, view) {
        submit(proposer, CommandBody::Control(Box::new(ControlCommand::SetDefaultRetention { days }))).await?;
    }
    Ok(())
}

/// Waits briefly for [`record`] on the leader. A span that is sealed before the first class would never expire.
pub(crate) async fn await_recorded(config: &Config, store: &Store, leadership: &Leadership) {
    let mut progress = store.progress();
    let recorded = async {
        while leadership.may_write() && unrecorded(config, &store.view()).is_some() && progress.changed().await.is_ok()
        {
        }
    };
    let _ = tokio::time::timeout(WAIT_MAX, recorded).await;
}

//! Records the configured default retention class before a span is sealed, so that every replica builds the same packs.

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::decide::retention_days;
use assent_kernel::rules::{Rules, version_in_force};
use assent_ledger::ids::{Seq, TenantId};

use super::sealer::{SealError, submit};
use crate::node::Node;
use crate::store::generation::Generation;

/// A full span refuses the command, and is sealed with the class that it has.
pub(super) async fn record(node: &Node, view: &Generation) -> Result<(), SealError> {
    let days = node.config().anchor.default_days();
    if Rules::of(version_in_force(view)).classes_are_signed
        && retention_days(view, &TenantId::system(), Seq(u64::MAX)) != days
    {
        submit(node, CommandBody::Control(Box::new(ControlCommand::SetDefaultRetention { days }))).await?;
    }
    Ok(())
}

//! Reading the store and proposing commands for the retention tasks.

use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_ledger::ids::{Seq, TenantId, TreeSize};

use super::Retention;
use crate::store::seals::SealRow;
use crate::store::{Store, StoreError};

/// The cause of postponed work. The data is kept in every case.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RetentionError {
    #[error("cannot read the archive's legal holds: {0}")]
    Bucket(String),
    #[error("the bucket has more separate legal holds than nodes record; replace some by one wider hold")]
    TooManyHolds,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Refused(Refusal),
    #[error("{0}")]
    NotCommitted(String),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

/// Runs reads of the store outside the runtime's threads.
pub(super) async fn read<T: Send + 'static>(
    task: &Arc<Retention>,
    tenant: &TenantId,
    work: impl FnOnce(&Retention, &TenantId) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, RetentionError> {
    let (task, tenant) = (task.clone(), tenant.clone());
    Ok(tokio::task::spawn_blocking(move || work(&task, &tenant)).await??)
}

/// Commits a command and waits until this node has applied it.
pub(super) async fn propose(task: &Retention, command: RetentionCommand) -> Result<(), RetentionError> {
    let result = task.proposer.submit(command.into()).await;
    match result.map_err(|error| RetentionError::NotCommitted(error.to_string()))?.answer {
        CommandAnswer::Refused(refusal) => Err(RetentionError::Refused(refusal)),
        _ => Ok(()),
    }
}

/// The sealed span that contains an entry.
pub(super) fn span_of(store: &Store, seq: Seq) -> Result<Option<SealRow>, StoreError> {
    Ok(store.seals(TreeSize(seq.0.saturating_add(1)), 1)?.pop())
}

/// The sealed span that contains a tenant's first entry from a position on.
pub(super) fn next_span(store: &Store, tenant: &TenantId, from: u64) -> Result<Option<SealRow>, StoreError> {
    store.tenant_entries(tenant, Seq(from), 1)?.pop().map_or(Ok(None), |seq| span_of(store, seq))
}

//! Writes and reads single entries, through which the processes that serve one session learn of each other's work.

use assent_sdk::guard::Guard;
use assent_sdk::{Client, ClientError, v1};

/// Records a step as the only one of the new run that it names, and returns the step's position.
///
/// # Errors
/// The ledger did not record it, or the run exists.
pub async fn record_run(guard: &Guard, step: v1::RecordStepRequest) -> Result<u64, ClientError> {
    let (run_id, subject) = (step.run_id.clone(), step.subject.clone());
    let step = v1::RecordStepRequest { request_id: Client::request_id()?, ..step };
    let close =
        v1::CloseRunRequest { request_id: Client::request_id()?, run_id: run_id.clone(), subject: subject.clone() };
    let open = v1::OpenRunRequest { request_id: Client::request_id()?, run_id, subject, ..Default::default() };
    guard.request(&open, |client, open, by| async move { client.open_run(open, by).await }).await?;
    let recorded = guard.request(&step, |client, step, by| async move { client.record_step(step, by).await }).await;
    // Also after a refused step, because an open run counts against a quota.
    guard.request(&close, |client, run, by| async move { client.close_run(run, by).await }).await?;
    Ok(recorded?.first_seq)
}

/// The entry at a position; `None` if it has expired or is another tenant's. A node that lags waits for the entry, or fails.
///
/// # Errors
/// The ledger did not respond.
pub async fn entry_at(guard: &Guard, seq: u64) -> Result<Option<v1::EntryRecord>, ClientError> {
    let request =
        v1::NewestEntriesRequest { from_seq: seq, before_seq: seq.saturating_add(1), limit: 1, ..Default::default() };
    let send = |client: Client, request, deadline| async move { client.newest_entries_page(request, deadline).await };
    Ok(guard.request(&request, send).await?.entries.pop())
}

//! The part of `assent doctor` that tries the bucket's locks. It runs here, since no node should have credentials that may delete.

use assent_sdk::{Client, v1};
use assent_storage::{Location, Mode, Proof, Storage, StorageError, has_credentials};

use crate::connection::context::Context;
use crate::terminal::output::CliError;

const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

/// What was found; nothing where the nodes have no bucket.
pub async fn run(
    context: &Context,
    client: &Client,
    has_ledger: bool,
    named: Option<Location>,
) -> Result<Vec<v1::Finding>, CliError> {
    // An older node has no answer. The nodes' own findings say what else is wrong.
    let status =
        if has_ledger { client.archive_status(context.deadline()).await.ok() } else { None }.unwrap_or_default();
    if let Some(other) = named.as_ref().filter(|named| !status.storage.is_empty() && named.name() != status.storage) {
        return Err(CliError::Usage(format!("the nodes anchor to {}, not to {}", status.storage, other.name())));
    }
    let finding = |good, found| v1::Finding { subject: "write-once".to_owned(), found, good };
    let may_try = named.is_some() || (!status.lock_mode.is_empty() && has_credentials());
    let Some(location) = named.or_else(|| status.url.parse().ok()) else { return Ok(Vec::new()) };
    if !may_try {
        let hint = if status.lock_mode.is_empty() {
            ""
        } else {
            "; to test it now, run this command with AWS credentials that may delete objects"
        };
        return Ok(vec![finding(status.write_once != "failed", super::write_once(&status) + hint)]);
    }
    let (write_once, reason, found) =
        match prove(&location, Mode::from_name(&status.lock_mode).unwrap_or(Mode::Compliance)).await {
            Ok(Proof::Proven(reason, why)) => ("proven", reason, finding(true, format!("proven: {why}"))),
            Ok(Proof::Configured(reason, why)) => {
                ("configured", reason, finding(true, format!("configured, not proven: {why}")))
            }
            Ok(Proof::Failed(reason, why)) => ("failed", reason, finding(false, format!("NOT WRITE-ONCE: {why}"))),
            Err(error) => return Ok(vec![finding(false, format!("could not be tested from this machine: {error}"))]),
        };
    let mut findings = vec![found];
    // A trial that could not be made takes nothing from one that was.
    if !status.storage.is_empty() && (reason != "not-permitted" || status.write_once.is_empty()) {
        let (write_once, reason) = (write_once.to_owned(), reason.to_owned());
        let request =
            v1::RecordStorageCheckRequest { request_id: String::new(), storage: status.storage, write_once, reason };
        let refused = client.record_storage_check(request, context.deadline()).await.err();
        findings.extend(refused.map(|error| finding(false, format!("the result was not recorded: {error}"))));
    }
    Ok(findings)
}

/// The storage's own retries would keep the nodes' findings back for minutes.
async fn prove(location: &Location, mode: Mode) -> Result<Proof, StorageError> {
    let silent = |_| Err(StorageError::Failed(format!("the test did not finish in {} seconds", TIMEOUT.as_secs())));
    tokio::time::timeout(TIMEOUT, test_locks(location, mode)).await.unwrap_or_else(silent)
}

async fn test_locks(location: &Location, mode: Mode) -> Result<Proof, StorageError> {
    let storage = Storage::open(location).await?;
    if let Some(s3) = storage.s3() {
        return s3.prove(mode).await;
    }
    match storage.policy().await {
        Ok(Some(policy)) => Ok(Proof::Configured("policy", policy)),
        Ok(None) => Err(StorageError::Failed("a directory has no locks to test".to_owned())),
        Err(StorageError::NotLocked(why)) => Ok(Proof::Failed("no-lock", why)),
        Err(error) => Err(error),
    }
}

//! Reads entries and verified payloads with one person's credential.

use std::time::Duration;

use assent_kernel::replay::Recorded;
use assent_ledger::hash::Hash;
use assent_sdk::{Client, ClientError, Deadline, TenantReader, v1};

use crate::error::{AuthoringError, blocking};

/// A connection to a ledger.
#[derive(Clone)]
pub struct Reader {
    /// The client, with the credential of the person who asks.
    pub client: Client,
    /// The timeout of each request.
    pub timeout: Duration,
}

impl Reader {
    pub(crate) fn of(&self, tenant: &str) -> TenantReader {
        self.client.reader(tenant, Deadline::after(self.timeout))
    }

    /// A tenant's payloads in the order of their commitments; `None` for one that was erased.
    pub async fn payloads(&self, tenant: &str, commitments: &[Hash]) -> Result<Vec<Option<Vec<u8>>>, AuthoringError> {
        let found = self.of(tenant).payloads(commitments).await.map_err(|error| match error {
            ClientError::Refused { code, .. } if code == "FORBIDDEN" => AuthoringError::Forbidden,
            error => error.into(),
        })?;
        Ok(found.into_iter().map(|found| found.map(|found| found.content)).collect())
    }
}

/// Parses leaves off the async threads.
pub(crate) async fn parse(records: Vec<v1::EntryRecord>) -> Result<Vec<Recorded>, AuthoringError> {
    let read = |record: &v1::EntryRecord| {
        Recorded::read(&record.leaf).map_err(|error| AuthoringError::Failed(error.to_string()))
    };
    blocking(move || records.iter().map(read).collect()).await
}

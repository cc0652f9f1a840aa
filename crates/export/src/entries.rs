//! Lists one tenant's entries on a node.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use assent_evidence::{FILES_MAX, Record};
use assent_sdk::{Client, Deadline, Entries, v1};

use crate::error::ExportError;

/// One tenant's entries on a node.
pub struct TenantEntries<'a> {
    pub client: &'a Client,
    pub timeout: Duration,
    pub tenant: &'a str,
    /// Whether [`Self::list`] has skipped expired entries of a run.
    pub run_has_expired: AtomicBool,
}

impl TenantEntries<'_> {
    pub async fn stream(&self, request: v1::EntriesRequest) -> Result<Entries, ExportError> {
        let request = v1::EntriesRequest { tenant: self.tenant.to_owned(), ..request };
        Ok(self.client.entries(request, Deadline::after(self.timeout)).await?)
    }

    /// The entries of a listing that pass a filter.
    pub async fn list(
        &self,
        request: v1::EntriesRequest,
        mut filter: impl FnMut(&Record) -> bool,
    ) -> Result<Vec<Record>, ExportError> {
        let is_run = !request.run_id.is_empty();
        let (mut found, mut entries) = (Vec::new(), self.stream(request).await?);
        while let Some(entry) = entries.next().await? {
            let record = parse(&entry)?;
            if filter(&record) {
                found.push(record);
            }
            check_size(found.len())?;
        }
        self.run_has_expired.fetch_or(is_run && entries.first_expired().is_some(), Ordering::Relaxed);
        Ok(found)
    }

    /// The first entry of a listing that passes a filter.
    pub async fn find(
        &self,
        request: v1::EntriesRequest,
        filter: impl Fn(&Record) -> bool,
    ) -> Result<Option<Record>, ExportError> {
        let mut entries = self.stream(request).await?;
        while let Some(entry) = entries.next().await? {
            let record = parse(&entry)?;
            if filter(&record) {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    pub async fn newest(&self, request: v1::NewestEntriesRequest) -> Result<Option<Record>, ExportError> {
        let request = v1::NewestEntriesRequest { tenant: self.tenant.to_owned(), limit: 1, ..request };
        let mut entries = self.client.newest_entries(request, Deadline::after(self.timeout)).await?;
        entries.next().await?.as_ref().map(parse).transpose()
    }

    pub async fn first(&self, request: v1::EntriesRequest) -> Result<Option<Record>, ExportError> {
        Ok(self.list(v1::EntriesRequest { limit: 1, ..request }, |_| true).await?.pop())
    }
}

fn parse(entry: &v1::EntryRecord) -> Result<Record, ExportError> {
    Record::parse(&entry.leaf).map_err(|e| ExportError::Failed(format!("entry {} is malformed: {e}", entry.seq)))
}

/// A listing of one entry type.
pub fn of_kind(kind: &str) -> v1::EntriesRequest {
    v1::EntriesRequest { r#type: kind.to_owned(), ..Default::default() }
}

/// Rejects more entries and payloads than a directory can list.
pub fn check_size(files: usize) -> Result<(), ExportError> {
    if files <= FILES_MAX {
        return Ok(());
    }
    let text =
        format!("a directory holds at most {FILES_MAX} entries and payloads; narrow it with --since and --until");
    Err(ExportError::Request(text))
}

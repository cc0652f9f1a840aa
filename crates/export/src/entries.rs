//! Parses the entries of a listing.

use assent_evidence::{FILES_MAX, Record};
use assent_sdk::{Entries, TenantReader, v1};

use crate::error::ExportError;

/// The entries that pass a filter.
pub async fn list(reader: &TenantReader, filter: impl FnMut(&Record) -> bool) -> Result<Vec<Record>, ExportError> {
    collect(&mut reader.entries().await?, filter).await
}

/// The same, from an open listing.
pub async fn collect(
    entries: &mut Entries,
    mut filter: impl FnMut(&Record) -> bool,
) -> Result<Vec<Record>, ExportError> {
    let mut found = Vec::new();
    while let Some(record) = parse(entries.next().await?)? {
        found.extend(filter(&record).then_some(record));
        check_size(found.len())?;
    }
    Ok(found)
}

/// The first entry that passes a filter.
pub async fn find(reader: &TenantReader, filter: impl Fn(&Record) -> bool) -> Result<Option<Record>, ExportError> {
    let mut entries = reader.entries().await?;
    loop {
        match parse(entries.next().await?)? {
            Some(record) if !filter(&record) => {}
            found => return Ok(found),
        }
    }
}

pub fn parse(entry: Option<v1::EntryRecord>) -> Result<Option<Record>, ExportError> {
    let Some(entry) = entry else { return Ok(None) };
    Record::parse(&entry.leaf)
        .map(Some)
        .map_err(|e| ExportError::Failed(format!("entry {} is malformed: {e}", entry.seq)))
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

//! Parses the entries of a listing.

use assent_evidence::{FILES_MAX, Record};
use assent_sdk::{Entries, TenantReader, v1};

use crate::error::ExportError;

/// The entries that pass a filter.
pub async fn list(reader: &TenantReader, filter: impl FnMut(&Record) -> bool) -> Result<Vec<Record>, ExportError> {
    collect(&mut reader.entries().await?, FILES_MAX, filter).await
}

/// The same, from an open listing. More than `max` are an error.
pub async fn collect(
    entries: &mut Entries,
    max: usize,
    mut filter: impl FnMut(&Record) -> bool,
) -> Result<Vec<Record>, ExportError> {
    let mut found = Vec::new();
    while let Some(record) = parse(entries.next().await?)? {
        found.extend(filter(&record).then_some(record));
        check_size(found.len(), max, "such entries")?;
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

/// Rejects a directory that is too large.
pub fn check_size(count: usize, max: usize, unit: &str) -> Result<(), ExportError> {
    if count <= max {
        return Ok(());
    }
    Err(ExportError::Request(format!("a directory holds at most {max} {unit}; narrow it with --since and --until")))
}

//! The check of an export before its replay, which needs no root key.

use std::path::Path;

use assent_ledger::entry::EntryView;

use super::ReplayError;
use crate::export::{Export, ExportError};

/// Checks an export; says what it is.
pub fn check(dir: &Path) -> Result<String, ReplayError> {
    let (export, mut loss) = (Export::open(dir).map_err(failed)?, "");
    let read = export.read(|leaf, _, _| {
        if EntryView::parse(leaf).is_ok_and(|entry| crate::losses::recorded(&entry, leaf).is_some()) {
            loss = crate::losses::SUMMARY;
        }
    });
    read.map_err(failed)?;
    Ok(format!(
        "the export agrees with its checkpoint of {} at size {}, whose signatures were not checked here{loss}",
        export.checkpoint.origin, export.checkpoint.size
    ))
}

fn failed(error: ExportError) -> ReplayError {
    match error {
        ExportError::Io(path, source) => ReplayError::Io { path, source },
        ExportError::Malformed(path, reason) => ReplayError::Malformed { path, reason },
    }
}

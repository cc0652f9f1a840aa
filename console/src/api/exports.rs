//! Downloads that `assent-verify` checks: a report, and the steps that it shares with a run's evidence.

use std::io;

use assent_evidence::report::{calendar_period, parse_assertions};
use assent_export::{ExportError, Files, ReportRequest, ReportSink, Source};
use assent_ledger::hash::Hash;
use assent_ledger::keys::SecretKey;
use axum::Router;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Deserialize;
use tokio::sync::{Semaphore, SemaphorePermit};
use zeroize::Zeroizing;

use super::error::ApiError;
use super::extract::{Json, Query, TenantQuery};
use crate::app::App;
use crate::limits::{EXPORTS_MAX, LEDGER_TIMEOUT, REPORT_BYTES_MAX};
use crate::session::{Person, Role};

pub const PROGRAM: &str = concat!("assent-console ", env!("CARGO_PKG_VERSION"));
/// Characters of an id in the name of a download.
const FILE_NAME_CHARS: usize = 48;
static EXPORTS: Semaphore = Semaphore::const_new(EXPORTS_MAX);

pub fn routes() -> Router<App> {
    Router::new().route("/api/reports", post(report))
}

/// An export in progress, which reads the ledger with the person's credential.
pub struct Export {
    pub source: Source,
    /// A single-use key. Its signature only binds the files together; verification rests on the ledger's root key.
    pub key: SecretKey,
    pub reason: String,
    _slot: SemaphorePermit<'static>,
}

impl Export {
    /// Checks the person's role, and waits until fewer than [`EXPORTS_MAX`] exports are in progress.
    pub async fn begin(person: &Person) -> Result<Export, ApiError> {
        person.require(&[Role::TenantAdmin, Role::Auditor])?;
        let mut seed = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *seed).map_err(|error| ApiError::internal(error.to_string()))?;
        let client = &person.client;
        Ok(Export {
            source: Source { client: client.clone(), payload_reader: client.clone(), timeout: LEDGER_TIMEOUT },
            key: SecretKey::from_seed(&seed),
            reason: format!("Exported from the console by {}", person.subject.as_ref().unwrap_or(&person.name)),
            _slot: EXPORTS.acquire().await.map_err(|error| ApiError::internal(error.to_string()))?,
        })
    }
}

/// Assertions can name people and amounts, so they are in a body and not in the address.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ReportForm {
    /// As for `assent report --period`; empty for everything since the tenant's creation.
    period: String,
    /// One per line.
    assertions: String,
}

async fn report(
    person: Person,
    Query(query): Query<TenantQuery>,
    Json(form): Json<ReportForm>,
) -> Result<Response, ApiError> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let export = Export::begin(&person).await?;
    let period = form.period.trim();
    let (since, until) = calendar_period(period).unzip();
    if since.is_none() && !period.is_empty() {
        let message = "the period must be a year, quarter, month or day, such as 2026, 2026-Q4, 2026-12 or 2026-12-24";
        return Err(ApiError::bad_request(message));
    }
    if since.is_some_and(|since| since > assent_time::now()) {
        return Err(ApiError::bad_request("the period has not started yet"));
    }
    let assertions = (!form.assertions.trim().is_empty()).then(|| parse_assertions(&form.assertions)).transpose();
    let assertions = assertions.map_err(|error| ApiError::bad_request(format!("assertions: {error}")))?;
    let name = format!("report-{}-{}", file_name(&tenant), file_name(period)).trim_end_matches('-').to_owned();
    let (reason, program) = (export.reason.clone(), PROGRAM.to_owned());
    let request = ReportRequest { tenant, since, until, assertions: assertions.unwrap_or_default(), reason, program };
    let mut sink = InMemory { files: Files::new(), bytes_left: REPORT_BYTES_MAX };
    assent_export::report(&export.source, request, &export.key, &mut sink).await.map_err(export_error)?;
    download(name, sink.files).await
}

/// A report's files, up to a limit.
struct InMemory {
    files: Files,
    bytes_left: usize,
}

impl ReportSink for InMemory {
    fn file(&mut self, path: &str, bytes: &[u8]) -> io::Result<()> {
        let message = "the report is too large for the console; choose a shorter period, or use `assent report`";
        self.bytes_left = self.bytes_left.checked_sub(bytes.len()).ok_or_else(|| io::Error::other(message))?;
        self.files.insert(path.to_owned(), bytes.to_vec());
        Ok(())
    }

    /// The download has no payloads, so that it is no more confidential than the entries.
    fn payload(&mut self, _: &Hash, _: &[u8; 32], _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

/// An id as a part of a file's name.
pub fn file_name(id: &str) -> String {
    id.chars().take(FILE_NAME_CHARS).map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect()
}

/// The files as `NAME.tar.gz`, in a directory of that name.
pub async fn download(name: String, files: Files) -> Result<Response, ApiError> {
    let disposition = format!("attachment; filename=\"{name}.tar.gz\"");
    let archive = tokio::task::spawn_blocking(move || pack(&name, &files)).await.unwrap_or_else(|e| Err(e.into()));
    let archive = archive.map_err(|error| ApiError::internal(format!("cannot pack the files: {error}")))?;
    Ok(([(CONTENT_TYPE, "application/gzip"), (CONTENT_DISPOSITION, &disposition)], archive).into_response())
}

pub fn export_error(error: ExportError) -> ApiError {
    match error {
        ExportError::Client(error) => error.into(),
        ExportError::Request(message) => ApiError::bad_request(message),
        error => ApiError::conflict(error.to_string()),
    }
}

fn pack(directory: &str, files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(assent_time::now().unix_seconds());
        archive.append_data(&mut header, format!("{directory}/{path}"), content.as_slice())?;
    }
    archive.into_inner()?.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_applies_to_all_files_together() {
        let mut sink = InMemory { files: Files::new(), bytes_left: 5 };
        sink.file("a", b"123").unwrap();
        assert!(sink.file("b", b"456").unwrap_err().to_string().contains("shorter period"));
    }
}

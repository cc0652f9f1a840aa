//! Downloads that `assent-verify` checks: a report, and the steps that it shares with a run's evidence.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use assent_evidence::Completeness;
use assent_evidence::report::{calendar_period, parse_assertions};
use assent_export::{ExportError, Files, ReportRequest, ReportSink, Source};
use assent_ledger::hash::Hash;
use assent_ledger::keys::SecretKey;
use axum::Router;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use flate2::Compression;
use flate2::write::GzEncoder;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde::Deserialize;
use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore, SemaphorePermit};
use zeroize::Zeroizing;

use super::error::ApiError;
use super::extract::{Json, Query, TenantQuery};
use crate::app::App;
use crate::limits::{EXPORT_TIMEOUT, EXPORT_WARNINGS_BYTES_MAX, EXPORTS_MAX, LEDGER_TIMEOUT, REPORT_BYTES_MAX};
use crate::session::{Person, Role};

pub const PROGRAM: &str = concat!("assent-console ", env!("CARGO_PKG_VERSION"));
/// Characters of an id in the name of a download.
const FILE_NAME_CHARS: usize = 48;
const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
static EXPORTS: Semaphore = Semaphore::const_new(EXPORTS_MAX);
/// A lock for each tenant that has an export in progress.
static TENANTS: Mutex<BTreeMap<String, Weak<Mutex<()>>>> = Mutex::const_new(BTreeMap::new());

pub fn routes() -> Router<App> {
    Router::new().route("/api/reports", post(report))
}

/// The settings of an export, which reads the ledger with the person's credential.
pub struct Export {
    pub source: Source,
    /// A single-use key. Its signature only binds the files together; verification rests on the ledger's root key.
    pub key: SecretKey,
    pub reason: String,
}

impl Export {
    /// Checks the person's role.
    pub fn new(person: &Person) -> Result<Export, ApiError> {
        person.require(&[Role::TenantAdmin, Role::Auditor])?;
        let mut seed = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *seed).map_err(|error| ApiError::internal(error.to_string()))?;
        let client = &person.client;
        Ok(Export {
            source: Source { client: client.clone(), payload_reader: client.clone(), timeout: LEDGER_TIMEOUT },
            key: SecretKey::from_seed(&seed),
            reason: format!("Exported from the console by {}", person.subject.as_ref().unwrap_or(&person.name)),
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
    let export = Export::new(&person)?;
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
    let assertions = assertions.unwrap_or_default();
    let request = ReportRequest { tenant: tenant.clone(), since, until, assertions, reason, program };
    let build = async {
        let mut sink = InMemory { files: Files::new(), bytes_left: REPORT_BYTES_MAX };
        let mut built = assent_export::report(&export.source, request, &export.key, &mut sink).await?;
        let extent = match built.report.completeness {
            Completeness::Complete => None,
            Completeness::Through { seq, time } => Some(format!("it stops at entry {seq} ({})", time.to_minute())),
            Completeness::Unproven => Some("no part of the period is proven".to_owned()),
        };
        built.warnings.splice(..0, extent.map(|extent| format!("the report is interim: {extent}")));
        Ok((sink.files, built.warnings))
    };
    download(&person, &tenant, name, build).await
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

    /// The download has no payloads. It still reveals something about them: it has the assertions, and lists the calls that match each.
    fn payload(&mut self, _: &Hash, _: &[u8; 32], _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

/// An id as a part of a file's name.
pub fn file_name(id: &str) -> String {
    id.chars().take(FILE_NAME_CHARS).map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect()
}

/// Waits for one of the [`EXPORTS_MAX`] slots. A tenant's other exports queue for its lock, so they do not delay another tenant.
async fn slot(tenant: &str, wait: Duration) -> Result<(OwnedMutexGuard<()>, SemaphorePermit<'static>), ApiError> {
    let mut tenants = TENANTS.lock().await;
    tenants.retain(|_, lock| lock.strong_count() > 0);
    let lock = tenants.get(tenant).and_then(Weak::upgrade).unwrap_or_default();
    tenants.insert(tenant.to_owned(), Arc::downgrade(&lock));
    drop(tenants);
    let slot = tokio::time::timeout(wait, async { Some((lock.lock_owned().await, EXPORTS.acquire().await.ok()?)) });
    let message = "other exports or reports are running; try again in a minute";
    slot.await.ok().flatten().ok_or_else(|| ApiError::new(StatusCode::TOO_MANY_REQUESTS, "busy", message))
}

/// Runs `build` in a slot until it finishes, times out, or the person's session ends. It returns files and warnings.
///
/// The response is `NAME.tar.gz`, with the files in a directory of that name.
pub async fn download(
    person: &Person,
    tenant: &str,
    name: String,
    build: impl Future<Output = Result<(Files, Vec<String>), ExportError>>,
) -> Result<Response, ApiError> {
    let slot = slot(tenant, LEDGER_TIMEOUT).await?;
    let built = tokio::select! {
        built = tokio::time::timeout(EXPORT_TIMEOUT, build) => built,
        () = person.ended() => return Err(ApiError::signed_out()),
    };
    let too_long = |_| ApiError::unavailable("this took too long; use `assent report` or `assent evidence`");
    let (files, warnings) = built.map_err(too_long)?.map_err(export_error)?;
    let disposition = format!("attachment; filename=\"{name}.tar.gz\"");
    // Packing keeps the slot even if the browser leaves.
    let archive = tokio::task::spawn_blocking(move || (pack(&name, &files), slot).0);
    let archive = archive.await.unwrap_or_else(|error| Err(error.into()));
    let archive = archive.map_err(|error| ApiError::internal(format!("cannot pack the files: {error}")))?;
    let headers = [(CONTENT_TYPE, "application/gzip"), (CONTENT_DISPOSITION, &disposition)];
    Ok((headers, [("x-assent-warnings", warnings_header(&warnings))], archive).into_response())
}

/// Percent-encoded, with one warning per line.
fn warnings_header(warnings: &[String]) -> String {
    let mut header = String::new();
    for character in warnings.join("\n").chars() {
        if header.len() >= EXPORT_WARNINGS_BYTES_MAX {
            return header + "...%0Athe command line prints the remaining warnings";
        }
        header.extend(utf8_percent_encode(&character.to_string(), ESCAPED));
    }
    header
}

fn export_error(error: ExportError) -> ApiError {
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

    #[tokio::test]
    async fn a_tenant_gets_one_slot_and_the_wait_is_bounded() {
        let wait = Duration::from_millis(50);
        let first = slot("a", wait).await.unwrap();
        let (same, other) = tokio::join!(slot("a", wait), slot("b", wait));
        assert_eq!(same.unwrap_err().code, "busy");
        assert!(other.is_ok());
        assert_eq!(slot("c", wait).await.unwrap_err().code, "busy");
        drop(first);
        assert!(slot("a", wait).await.is_ok());
    }

    #[test]
    fn warnings_fit_in_a_header() {
        assert_eq!(warnings_header(&["5% é".to_owned(), "b".to_owned()]), "5%25 %C3%A9%0Ab");
        let long = warnings_header(&["é".repeat(5000)]);
        assert!(long.len() < EXPORT_WARNINGS_BYTES_MAX + 100 && long.ends_with("remaining warnings"));
    }
}

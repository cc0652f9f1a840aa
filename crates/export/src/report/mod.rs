//! Builds a report one chain file at a time, so that memory does not depend on the length of the period.

mod bounds;

use std::io;

use assent_evidence::report::limits::{ASSERTIONS_MAX, CHAIN_FILE_BYTES, CHAIN_FILES_MAX, LEAD_IN_MICROS};
use assent_evidence::report::{
    Arguments, Assertion, Report, ReportStatement, Reporter, WantedPayload, chain_path, findings_path,
};
use assent_evidence::{Files, Loss, PAGE, PageFormat, Proven, Selector, Subject};
use assent_ledger::evidence::{CONTENTS, Listed};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::keys::SecretKey;
use assent_sdk::ClientError;

use self::bounds::Bounds;
use crate::directory;
use crate::error::ExportError;
use crate::losses;
use crate::source::Source;

/// The content of a report to build.
#[derive(Debug, Clone)]
pub struct ReportRequest {
    /// The tenant.
    pub tenant: String,
    /// Start of the period, inclusive; `None` for the tenant's creation, or the earliest provable time once entries have expired.
    pub since: Option<Time>,
    /// End of the period, exclusive; `None` gives an interim report.
    pub until: Option<Time>,
    /// The assertions to check.
    pub assertions: Vec<Assertion>,
    /// Who is preparing the report and why; may be empty.
    pub reason: String,
    /// Name and version of the calling program.
    pub program: String,
}

/// The destination of a report. Its files are valid only after [`report`] has succeeded.
pub trait ReportSink {
    /// Stores a file of the report.
    fn file(&mut self, path: &str, bytes: &[u8]) -> io::Result<()>;

    /// Receives the arguments that the assertions read, in ledger order. They are not part of the report.
    fn payload(&mut self, commitment: &Hash, salt: &[u8; 32], content: &[u8]) -> io::Result<()>;
}

/// A report that was built.
#[derive(Debug, Clone)]
pub struct BuiltReport {
    /// The totals and the assertion results.
    pub report: Report,
    /// Size of the checkpoint that proves the entries.
    pub size: u64,
    /// Optional parts that are absent and why, and losses in the period.
    pub warnings: Vec<String>,
}

/// Builds a report and signs it with `key`.
pub async fn report(
    source: &Source,
    request: ReportRequest,
    key: &SecretKey,
    sink: &mut impl ReportSink,
) -> Result<BuiltReport, ExportError> {
    Ok(report_with_losses(source, request, key, sink).await?.0)
}

/// Like [`report`], and also returns the losses in the period.
pub async fn report_with_losses(
    source: &Source,
    request: ReportRequest,
    key: &SecretKey,
    sink: &mut impl ReportSink,
) -> Result<(BuiltReport, Vec<Loss>), ExportError> {
    let mut statement = statement(request)?;
    let start = directory::skip_expired(source, &mut statement.common.selector, LEAD_IN_MICROS).await?;
    let selector = statement.common.selector.clone();
    let bounds = bounds::find(source, &selector).await?;
    let mut files = Files::new();
    let proved: Vec<_> = bounds.supporting.iter().chain([&bounds.last]).collect();
    let warning = directory::add_proofs(source, &proved, &mut statement.common, &mut files).await?;
    let (origin, root_key) = source.pinned().await?;
    let proven = Proven::verify_report(&origin, &root_key, &files)?;
    let losses = losses::affecting(source, &selector).await?;
    Loss::declare(&losses, &mut files);

    let reporter = Reporter::new(&statement, &[]);
    let mut writer = Writer { source, tenant: &selector.tenant, sink, reporter, listed: Vec::new(), refusal: None };
    writer.chain(&bounds).await?;
    let Writer { reporter, mut listed, refusal, .. } = writer;
    let report = reporter.finish_across(&proven, &statement, &losses)?;
    files.insert(PAGE.to_owned(), report.html.clone().into_bytes());
    for (path, bytes) in &files {
        listed.push(store(sink, path, bytes)?);
    }
    store(sink, CONTENTS, &directory::sign(origin, statement.to_lines(), listed, key)?)?;
    let refusal = refusal.map(|error| format!("the assertions cannot read the calls' arguments: {error}"));
    let warnings = warning.into_iter().chain(start).chain(refusal).chain(losses.iter().map(Loss::to_string)).collect();
    Ok((BuiltReport { report, size: proven.checkpoint.size.0, warnings }, losses))
}

fn statement(request: ReportRequest) -> Result<ReportStatement, ExportError> {
    let ReportRequest { tenant, since, until, assertions, reason, program } = request;
    if tenant.is_empty() || tenant == "-" {
        return Err(ExportError::Request("--tenant must name a tenant".to_owned()));
    }
    if assertions.len() > ASSERTIONS_MAX {
        return Err(ExportError::Request(format!("a report has at most {ASSERTIONS_MAX} assertions")));
    }
    let selector = Selector { tenant, subject: Subject::Period, since, until };
    Ok(ReportStatement { common: directory::statement(PageFormat::ReportV2, selector, &reason, &program)?, assertions })
}

fn store(sink: &mut impl ReportSink, path: &str, bytes: &[u8]) -> Result<Listed, ExportError> {
    sink.file(path, bytes).map_err(|error| ExportError::Failed(format!("cannot write {path}: {error}")))?;
    Ok(Listed::new(path.to_owned(), bytes))
}

/// Writes the chain files and their findings.
struct Writer<'a, S> {
    source: &'a Source,
    tenant: &'a str,
    sink: &'a mut S,
    reporter: Reporter,
    listed: Vec<Listed>,
    /// The node's refusal to return payloads to this credential.
    refusal: Option<ClientError>,
}

impl<S: ReportSink> Writer<'_, S> {
    async fn chain(&mut self, bounds: &Bounds) -> Result<(), ExportError> {
        let (mut from_seq, mut lines) = (bounds.from_seq, Vec::new());
        for index in 0..CHAIN_FILES_MAX {
            // One listing per file: a stream that stayed open while payloads are fetched would occupy the node.
            let mut entries = self.source.entries(self.tenant).starting_at(from_seq).entries().await?;
            lines.clear();
            while lines.len() < CHAIN_FILE_BYTES && from_seq <= bounds.last.seq {
                let behind =
                    || ExportError::Failed(format!("the node has not reached entry {}; retry", bounds.last.seq));
                let entry = entries.next().await?.ok_or_else(behind)?;
                lines.extend_from_slice(&entry.leaf);
                lines.push(b'\n');
                from_seq = entry.seq.saturating_add(1);
            }
            drop(entries);
            self.file(index, &lines).await?;
            if from_seq > bounds.last.seq {
                return Ok(());
            }
        }
        let gibibytes = (CHAIN_FILES_MAX * (CHAIN_FILE_BYTES >> 20)) >> 10;
        Err(ExportError::Failed(format!("a report holds at most {gibibytes} GiB of entries; choose a shorter period")))
    }

    async fn file(&mut self, index: usize, lines: &[u8]) -> Result<(), ExportError> {
        let path = chain_path(index);
        self.reporter.read(&path, lines)?;
        self.listed.push(store(self.sink, &path, lines)?);
        while let Some(wanted) = self.reporter.wanted() {
            let arguments = self.fetch(&wanted).await?;
            self.reporter.supply(&arguments);
        }
        let (path, findings) = (findings_path(index), self.reporter.findings());
        if !findings.is_empty() {
            self.listed.push(store(self.sink, &path, findings.as_bytes())?);
        }
        Ok(self.reporter.tally(&path, findings.as_bytes())?)
    }

    async fn fetch(&mut self, wanted: &[WantedPayload]) -> Result<Arguments, ExportError> {
        let mut arguments = Arguments::default();
        if self.refusal.is_some() {
            return Ok(arguments);
        }
        let commitments: Vec<Hash> = wanted.iter().map(|payload| payload.commitment).collect();
        let payloads = match self.source.payloads(self.tenant).payloads(&commitments).await {
            Ok(payloads) => payloads,
            Err(error @ ClientError::Refused { .. }) => {
                self.refusal = Some(error);
                return Ok(arguments);
            }
            Err(error) => return Err(error.into()),
        };
        for (commitment, payload) in commitments.iter().zip(payloads) {
            let Some(payload) = payload else { continue };
            let saved = self.sink.payload(commitment, &payload.salt, &payload.content);
            saved.map_err(|error| ExportError::Failed(format!("cannot save the payloads: {error}")))?;
            arguments.add(&payload.salt, payload.content);
        }
        Ok(arguments)
    }
}

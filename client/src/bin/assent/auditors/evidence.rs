//! `assent evidence`: writes a signed directory with entries, their payloads and proofs, and a readable page.
//!
//! The format is in `docs/formats/evidence.md`. `assent-verify evidence` verifies a directory offline.

use std::path::{Path, PathBuf};

use assent_evidence::{Loss, PAGE};
use assent_export::{Completeness, Evidence, EvidenceRequest, ExportError, Page, Selector, Source, Subject};
use assent_ledger::ids::Time;
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::files;
use crate::files::staged::StagedDirectory;
use crate::terminal::output::{CliError, counted, warn};

/// The program that a directory names as its maker.
pub const PROGRAM: &str = concat!("assent ", env!("CARGO_PKG_VERSION"));

/// Arguments of `assent evidence`.
#[derive(Debug, Args)]
#[command(
    after_help = "The directory includes the payloads that your credential can read, and is as confidential as they are."
)]
pub struct EvidenceArgs {
    /// The tenant
    #[arg(long)]
    tenant: String,
    /// Only this run
    #[arg(long, value_name = "ID")]
    run: Option<String>,
    /// Only this decision, with its approvals and outcome; a decision id or an entry number
    #[arg(long, value_name = "ID", conflicts_with = "run")]
    decision: Option<String>,
    /// From this time on
    #[arg(long, value_name = "TIME", value_parser = crate::terminal::clock::time)]
    since: Option<Time>,
    /// Before this time
    #[arg(long, value_name = "TIME", value_parser = crate::terminal::clock::time)]
    until: Option<Time>,
    /// Also include the original of each redacted tool result
    #[arg(long)]
    unredacted: bool,
    /// Also include the source of each policy that made a decision
    #[arg(long)]
    with_policy: bool,
    /// Who is preparing the evidence and why; shown on the page as your statement
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// The key that signs the directory, as created by `assent keys log`
    #[arg(long, value_name = "FILE")]
    sign_with: PathBuf,
    /// The directory to create
    #[arg(value_name = "DIR")]
    out: PathBuf,
}

pub async fn run(context: &Context, args: EvidenceArgs) -> Result<(), CliError> {
    files::refuse_existing([args.out.as_path()])?;
    let key = files::read_signing_key(&args.sign_with)?;
    let subject = args.run.map(Subject::Run).or(args.decision.map(Subject::Decision)).unwrap_or(Subject::Period);
    let source = source(context, &args.tenant)?;
    let request = EvidenceRequest {
        selector: Selector { tenant: args.tenant, subject, since: args.since, until: args.until },
        unredacted: args.unredacted,
        with_policy: args.with_policy,
        reason: args.because,
        program: PROGRAM.to_owned(),
    };
    let Evidence { files, page, payloads, size, warnings } = assent_export::evidence(&source, request, &key).await?;
    warnings.iter().for_each(|warning| warn(warning));
    let directory = StagedDirectory::create(&args.out)?;
    files.iter().try_for_each(|(path, bytes)| directory.write(path, bytes))?;
    directory.publish()?;

    let value = json!({
        "folder": args.out, "entries": page.entries, "payloads": payloads, "erased": page.erased,
        "withheld": page.withheld, "complete": page.completeness == Completeness::Complete,
        "size": size.to_string(), "signer": key.public().to_string(),
    });
    context.out().emit(&value, || summary(&args.out, &page, payloads, files.contains_key(Loss::FILE)))
}

/// The clients that read a tenant's entries and payloads.
pub fn source(context: &Context, tenant: &str) -> Result<Source, CliError> {
    let (client, _) = context.verifying_client()?;
    Ok(Source { client, payload_reader: context.reader(tenant)?, timeout: context.deadline().remaining() })
}

impl From<ExportError> for CliError {
    fn from(error: ExportError) -> CliError {
        match error {
            ExportError::Client(error) => CliError::Client(error),
            ExportError::Request(message) => CliError::Usage(message),
            ExportError::Failed(message) => CliError::Failed(message),
        }
    }
}

fn summary(out: &Path, page: &Page, payloads: usize, has_loss: bool) -> String {
    let completeness = match page.completeness {
        _ if has_loss => Loss::SUMMARY.to_owned(),
        Completeness::Complete => "complete for the period".to_owned(),
        Completeness::Through { seq, .. } => {
            format!(
                "complete up to entry {seq}; proving a period's end requires --until and a later entry of the tenant"
            )
        }
        Completeness::Unproven => "completeness is not proven; only a tenant's whole period can prove it".to_owned(),
    };
    let (Page { entries, withheld, erased, .. }, directory) = (page, out.display());
    let (entries, payloads) = (counted(entries, "entry"), counted(payloads, "payload"));
    format!(
        "{entries} and {payloads} in {directory} ({withheld} withheld, {erased} erased)\n{completeness}\n\
         open {}; verify with: assent-verify evidence {directory} --root-key FILE --require-page",
        out.join(PAGE).display()
    )
}

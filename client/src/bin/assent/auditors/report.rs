//! `assent report`: writes a verifiable report on a tenant's period, with assertions. The format is in `docs/formats/report.md`.

use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use assent_evidence::report::{Assertion, AssertionResult, Report, calendar_name, calendar_period, parse_assertions};
use assent_evidence::{Loss, PAGE};
use assent_export::{BuiltReport, Completeness, ReportRequest, ReportSink};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::keys::SecretKey;
use assent_ledger::saved;
use clap::Args;
use serde_json::{Value, json};

use crate::auditors::evidence::{PROGRAM, source};
use crate::connection::context::Context;
use crate::files;
use crate::files::staged::StagedDirectory;
use crate::terminal::clock;
use crate::terminal::output::{CliError, counted, warn};

/// Arguments of `assent report`.
#[derive(Debug, Args)]
#[command(after_help = "\
An assertion is `never requested`, `never allowed` or `never ran`, followed by any of these clauses, `where` last:
  tool NAME, by agent NAME, except by agent NAME, in environment NAME (* in a name matches any text)
  for end user NAME, except for end user NAME, despite verdict deny|escalate, with fewer than N approvers, where CONDITION
For memory, continue with `memory access|read|write|forget`, and write `in namespace NAME` instead of `tool`.
For application events, write `never recorded event TYPE`, followed by any of:
  by actor NAME, except by actor NAME, on target NAME, with outcome OUTCOME, for end user NAME, except for end user NAME, where CONDITION

Examples:
  assent report --tenant acme --period 2026-Q4
  assent report --tenant acme --period 2026-11 --save-payloads arguments \\
      --assert 'never ran tool payouts.send with fewer than 2 approvers where amount > 10000'

The report contains the tenant's entries and no payloads. The exit code is 0 whatever the assertions' results;
`assent-verify report` has one for each.")]
pub struct ReportArgs {
    /// The tenant [default on the local node: local]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// A year, quarter, month or day in UTC: 2026, 2026-Q4, 2026-12 or 2026-12-24
    #[arg(long, value_parser = period, conflicts_with_all = ["since", "until"])]
    period: Option<(Time, Time)>,
    /// From this time on [default: the tenant's creation, or the earliest provable time if entries have expired]
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    since: Option<Time>,
    /// Before this time [default: no end, which gives an interim report]
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    until: Option<Time>,
    /// Check this assertion; repeatable
    #[arg(long = "assert", value_name = "ASSERTION")]
    asserted: Vec<Assertion>,
    /// Check the assertions in this file, one per line
    #[arg(long, value_name = "FILE")]
    assertions: Option<PathBuf>,
    /// Save the payloads that the assertions read to this new file, for `assent-verify report --payloads`
    #[arg(long, value_name = "FILE")]
    save_payloads: Option<PathBuf>,
    /// Who is preparing the report and why; shown on the page as your statement
    #[arg(long, value_name = "TEXT")]
    because: Option<String>,
    /// The key that signs the directory, as created by `assent keys log` [default: a single-use key]
    #[arg(long, value_name = "FILE")]
    sign_with: Option<PathBuf>,
    /// The directory to create [default: report-TENANT-PERIOD]
    #[arg(value_name = "DIR")]
    out: Option<PathBuf>,
}

fn period(text: &str) -> Result<(Time, Time), &'static str> {
    calendar_period(text).ok_or("expected a year, quarter, month or day, such as 2026, 2026-Q4, 2026-12 or 2026-12-24")
}

pub async fn run(context: &Context, args: ReportArgs) -> Result<(), CliError> {
    let tenant = context.tenant(args.tenant)?;
    TenantId::check(&tenant).map_err(|error| CliError::Usage(format!("--tenant: {error}")))?;
    let (since, until) = args.period.map_or((args.since, args.until), |(since, until)| (Some(since), Some(until)));
    if let Some(since) = since.filter(|since| *since > clock::now()) {
        return Err(CliError::Usage(format!("the period has not started yet; it starts at {}", since.to_minute())));
    }
    let name = since.zip(until).and_then(|(since, until)| calendar_name(since, until));
    let out = args.out.unwrap_or_else(|| {
        format!("report-{tenant}{}", name.map(|name| format!("-{name}")).unwrap_or_default()).into()
    });
    files::refuse_existing([out.as_path()].into_iter().chain(args.save_payloads.as_deref()))?;
    let mut assertions = args.assertions.as_deref().map(read_assertions).transpose()?.unwrap_or_default();
    assertions.extend(args.asserted);
    let key = match &args.sign_with {
        Some(path) => files::read_signing_key(path)?,
        None => SecretKey::from_seed(&*files::random()?),
    };
    let source = source(context, &tenant)?;
    let (reason, program) = (args.because.unwrap_or_default(), PROGRAM.to_owned());
    let request = ReportRequest { tenant, since, until, assertions, reason, program };
    let payloads = args.save_payloads.as_deref().map(SavedPayloads::create).transpose()?;
    let mut sink = Destination { directory: StagedDirectory::create(&out)?, payloads };
    let (BuiltReport { report, size, warnings }, losses) =
        assent_export::report_with_losses(&source, request, &key, &mut sink).await?;
    sink.payloads.map(SavedPayloads::keep).transpose()?;
    sink.directory.publish()?;
    warnings.iter().for_each(|warning| warn(warning));

    let value = json!({
        "directory": out, "entries": report.entries.to_string(), "calls": report.calls.to_string(),
        "complete": report.completeness == Completeness::Complete, "size": size.to_string(),
        "signer": key.public().to_string(), "assertions": report.results.iter().map(result_json).collect::<Vec<_>>(),
    });
    context.out().emit(&value, || summary(&report, &losses, &out, until, args.save_payloads.as_deref()))
}

fn read_assertions(path: &Path) -> Result<Vec<Assertion>, CliError> {
    let invalid = |reason: &dyn std::fmt::Display| CliError::Usage(format!("{}: {reason}", path.display()));
    let text = saved::text(&files::read(path)?)
        .ok_or_else(|| invalid(&"the file has an unsupported encoding; save it as UTF-8"))?;
    parse_assertions(&text).map_err(|error| invalid(&error))
}

/// The form that `assent-verify report --json` prints.
fn result_json(result: &AssertionResult) -> Value {
    serde_json::from_slice(&result.to_json().to_bytes().unwrap_or_default()).unwrap_or_default()
}

fn summary(report: &Report, losses: &[Loss], out: &Path, until: Option<Time>, payloads: Option<&Path>) -> String {
    let cause = match until {
        None => "the period has no end (--until)",
        Some(until) if until > clock::now() => "the period is not over",
        Some(_) => "the period's end is not sealed; that requires a later, sealed entry of the tenant",
    };
    let completeness = match report.completeness {
        _ if !losses.is_empty() => Loss::SUMMARY.to_owned(),
        Completeness::Complete if report.predates_tenant => "the tenant did not exist in the period".to_owned(),
        Completeness::Complete => "complete for the period".to_owned(),
        Completeness::Through { seq, time } => {
            format!("INTERIM, complete up to entry {seq} ({}): {cause}", time.to_minute())
        }
        Completeness::Unproven => format!("INTERIM, no part of the period is proven: {cause}"),
    };
    let results: String =
        report.results.iter().zip(1..).map(|(result, number)| result.to_text_across(number, losses)).collect();
    let option = match payloads {
        _ if report.findings == 0 => String::new(),
        Some(path) => format!(" --payloads {}", path.display()),
        None => " --payloads FILE".to_owned(),
    };
    let (Report { entries, calls, .. }, directory) = (report, out.display());
    let (entries, calls) = (counted(entries, "entry"), counted(calls, "call"));
    format!(
        "{entries} and {calls} in {directory}\n{completeness}\n{results}\
         open {}; verify with: assent-verify report {directory} --root-key FILE{option}",
        out.join(PAGE).display()
    )
}

struct Destination {
    directory: StagedDirectory,
    payloads: Option<SavedPayloads>,
}

impl ReportSink for Destination {
    fn file(&mut self, path: &str, bytes: &[u8]) -> io::Result<()> {
        self.directory.write(path, bytes).map_err(io::Error::other)
    }

    fn payload(&mut self, commitment: &Hash, salt: &[u8; 32], content: &[u8]) -> io::Result<()> {
        let Some(saved) = &mut self.payloads else { return Ok(()) };
        writeln!(saved.lines, "{commitment} {} {}", hex::encode(salt), hex::encode(content))
    }
}

/// The file of `--save-payloads`. It is deleted unless the report is complete.
struct SavedPayloads {
    path: PathBuf,
    lines: BufWriter<File>,
    is_kept: bool,
}

impl SavedPayloads {
    fn create(path: &Path) -> Result<SavedPayloads, CliError> {
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
        let file = file.map_err(|error| CliError::Failed(format!("cannot create {}: {error}", path.display())))?;
        Ok(SavedPayloads { path: path.to_owned(), lines: BufWriter::new(file), is_kept: false })
    }

    fn keep(mut self) -> Result<(), CliError> {
        let synced = self.lines.flush().and_then(|()| self.lines.get_ref().sync_all());
        self.is_kept = synced.is_ok();
        synced.map_err(|error| CliError::Failed(format!("cannot write {}: {error}", self.path.display())))
    }
}

impl Drop for SavedPayloads {
    fn drop(&mut self) {
        if !self.is_kept {
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

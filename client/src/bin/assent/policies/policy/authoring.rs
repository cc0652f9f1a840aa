//! The policy commands that need the kernel. Errors are printed as `file:line:column: message (hint)`.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use assent_authoring::{AuthoringError, ExplainContext, ExplainError};
use assent_bundles::text::paste_hint;
use assent_kernel::bundle::{self, BundleError, CompiledBundle};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_scenario::{self as scenario, Library, Outcome, Scenario};
use assent_sdk::ClientError;
use clap::{Args, Subcommand};
use serde_json::json;

use super::suggest;
use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::files::json_of;
use crate::policies::bundle::{ActivateArgs, activate_source, offer_and_activate, read};
use crate::terminal::output::{CliError, counted, warn};

/// Exit code of a bundle with errors, of cases that fail, and of lints under `lint`.
const FOUND: u8 = 1;

/// Commands for writing and testing policies.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Compile a policy and print errors and warnings; exit 1 on an error
    Check(SourceArgs),
    /// Like check, but also exit 1 on a warning
    Lint(SourceArgs),
    /// Run test cases against a policy, without a node; exit 1 if a case fails
    Test(TestArgs),
    /// Show the semantic differences between two policies
    Diff {
        /// Old policy
        #[arg(value_name = "OLD")]
        old: PathBuf,
        /// New policy
        #[arg(value_name = "NEW")]
        new: PathBuf,
    },
    /// Explain step by step how a policy decides a call, without budgets, taint or earlier calls
    Explain(ExplainArgs),
    /// Suggest a policy that allows an environment's recorded calls, except those that a rule objected to
    Suggest(suggest::SuggestArgs),
    /// List the built-in policies, or print one
    Presets {
        /// Preset to print
        #[arg(value_name = "NAME")]
        name: Option<String>,
    },
}

/// A bundle's source.
#[derive(Debug, Args)]
pub struct SourceArgs {
    /// Policy file, archive, or directory with a bundle.yaml
    #[arg(value_name = "FILE|DIR")]
    source: PathBuf,
}

/// Cases to run.
#[derive(Debug, Args)]
pub struct TestArgs {
    /// Policy for the cases that do not specify one
    #[arg(value_name = "FILE|DIR")]
    bundle: PathBuf,
    /// Case file, or directory of case files [default: NAME.test.yaml next to NAME.yaml]
    #[arg(long, value_name = "DIR|FILE")]
    cases: Option<PathBuf>,
}

/// A call to explain.
#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// Policy file, archive, or directory with a bundle.yaml
    #[arg(value_name = "FILE|DIR")]
    source: PathBuf,
    /// Subject that makes the call
    #[arg(long)]
    subject: String,
    /// Tool name
    #[arg(long)]
    tool: String,
    /// Arguments as JSON, or @FILE
    #[arg(long, value_name = "JSON|@FILE", default_value = "{}")]
    inputs: String,
    /// Time of the call, such as 2026-01-02T09:30+01:00 [default: now]
    #[arg(long, value_parser = |text: &str| assent_time::parse_time(text, assent_time::now()))]
    time: Option<Time>,
    /// End user that the caller serves
    #[arg(long, value_name = "NAME")]
    end_user: Option<String>,
    /// Trusted issuer of the caller's token
    #[arg(long, value_name = "NAME")]
    issuer: Option<String>,
    /// Verified claim of the caller; repeat for more claims or for a list
    #[arg(long = "claim", value_name = "NAME=VALUE", value_parser = claim, requires = "issuer")]
    claims: Vec<(String, String)>,
    /// Facts that the run has looked up, such as {"order": {"A1": {"status": "pending"}}}, or @FILE
    #[arg(long, value_name = "JSON|@FILE")]
    facts: Option<String>,
    /// Message of the user, which said() searches; repeat for more
    #[arg(long, value_name = "TEXT")]
    said: Vec<String>,
}

fn claim(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}

impl From<AuthoringError> for CliError {
    fn from(error: AuthoringError) -> CliError {
        match error {
            AuthoringError::Client(error) => CliError::Client(error),
            error => CliError::Failed(error.to_string()),
        }
    }
}

pub async fn run(context: &Context, command: Command) -> Result<ExitCode, CliError> {
    match command {
        Command::Check(args) => check(context, &args.source, false),
        Command::Lint(args) => check(context, &args.source, true),
        Command::Test(args) => test(context, args).await,
        Command::Diff { old, new } => diff(context, &old, &new),
        Command::Explain(args) => explain(context, args),
        Command::Suggest(args) => suggest::suggest(context, args).await.map(|()| ExitCode::SUCCESS),
        Command::Presets { name } => presets(context, name.as_deref()),
    }
}

/// Activates a bundle. A file is compiled and linted first, so that errors name its lines.
pub async fn activate(context: &Context, args: ActivateArgs) -> Result<(), CliError> {
    if args.source.parse::<Hash>().is_ok() {
        return activate_source(context, args).await;
    }
    let path = Path::new(&args.source);
    let (bytes, bundle) = compiled(path)?;
    for lint in bundle::check(&bytes).1 {
        warn(&warning(&shown(path), &lint));
    }
    let avoidable = bundle.rules_relying_on_tenants();
    if args.tenant == "-" && !avoidable.is_empty() {
        warn(&format!(
            "warning: these rules depend on a tool's declaration: {}. Unless the baseline declares a tool, a tenant can avoid them by \
             declaring the tool differently. Declare each tool that they must cover in the baseline",
            avoidable.join(", ")
        ));
    }
    let activated = offer_and_activate(context, args.tenant, args.environment, bytes).await;
    // Every starter policy has this key.
    if let (Err(error), Some(_)) = (&activated, bundle.limits().strike_burst) {
        explain_upgrade(context, error);
    }
    activated?;
    if let Some(node) = LocalNode::existing() {
        node.servers().note_source(&bundle.hash(), path);
    }
    Ok(())
}

/// Explains how to get a ledger that supports a starter policy. A node keeps running across an upgrade, and a ledger keeps its kernel version.
fn explain_upgrade(context: &Context, error: &CliError) {
    let CliError::Client(ClientError::Refused { code, message, .. }) = error else { return };
    let is_old_node = code == "BUNDLE_INVALID"
        && ["no key `strike_burst`", "no key `bind_to_run`"].iter().any(|cause| message.contains(cause));
    let steps = match context.own_node().and_then(|node| node.pid()) {
        Some(pid) if is_old_node => {
            format!(
                "the local node still runs an earlier release. Stop it with `kill {pid}`, run `assent kernel activate 13`"
            )
        }
        None if is_old_node => {
            "the nodes run an earlier release. Have the operator upgrade them and run `assent kernel activate 13`"
                .to_owned()
        }
        _ if code != "NEEDS_KERNEL" => return,
        Some(_) => "an earlier release created this ledger. Run `assent kernel activate 13`".to_owned(),
        None => "an earlier release created this ledger. Have its operator run `assent kernel activate 13`".to_owned(),
    };
    let keys = "`approvals.bind_to_run`, and before version 12 `limits.strike_burst`,";
    warn(&format!("note: {steps}, and repeat this command; or remove {keys} from the policy"));
}

fn warning(path: &str, lint: &bundle::Lint) -> String {
    format!("{path}:{}:{}: warning: {}", lint.line, lint.column, lint.message)
}

/// The test file of a policy.
pub fn cases_of(policy: &Path) -> PathBuf {
    policy.with_extension("test.yaml")
}

/// The file whose lines the errors name.
fn shown(source: &Path) -> String {
    let own = ["bundle.yaml", "assent.yaml"].map(|name| source.join(name)).into_iter().find(|file| file.is_file());
    own.unwrap_or_else(|| source.to_owned()).display().to_string()
}

fn error_lines(source: &Path, errors: &[BundleError]) -> String {
    let path = shown(source);
    errors.iter().map(|error| error.in_file(&path)).collect::<Vec<_>>().join("\n")
}

fn hint(source: &[u8]) -> String {
    str::from_utf8(source).map(paste_hint).unwrap_or_default()
}

/// A bundle's source, and the bundle.
pub fn compiled(source: &Path) -> Result<(Vec<u8>, CompiledBundle), CliError> {
    let bytes = read(source)?;
    let compiled = bundle::compile(&bytes).map_err(|errors| {
        CliError::Failed(format!("the bundle does not load\n{}{}", error_lines(source, &errors), hint(&bytes)))
    })?;
    Ok((bytes, compiled))
}

fn check(context: &Context, source: &Path, strict: bool) -> Result<ExitCode, CliError> {
    let bytes = read(source)?;
    let (errors, lints) = bundle::check(&bytes);
    let (out, path) = (context.out(), shown(source));
    for error in &errors {
        let value = json!({"level": "error", "file": path, "line": error.line, "column": error.column,
            "message": error.message, "hint": error.hint});
        out.emit(&value, || error.in_file(&path))?;
    }
    for lint in &lints {
        let value = json!({"level": "warning", "file": path, "line": lint.line, "column": lint.column,
            "message": lint.message});
        out.emit(&value, || warning(&path, lint))?;
    }
    let hint = if errors.is_empty() { String::new() } else { hint(&bytes) };
    warn(&format!("{path}: {}, {}{hint}", counted(errors.len(), "error"), counted(lints.len(), "warning")));
    let found = !errors.is_empty() || (strict && !lints.is_empty());
    Ok(if found { ExitCode::from(FOUND) } else { ExitCode::SUCCESS })
}

async fn test(context: &Context, args: TestArgs) -> Result<ExitCode, CliError> {
    let (source, _) = compiled(&args.bundle)?;
    let loaded = scenario::load_with(&args.cases.unwrap_or_else(|| cases_of(&args.bundle)), &source);
    let (mut failed, mut count) = (0usize, 0usize);
    for written in loaded.map_err(|e| CliError::Failed(e.to_string()))? {
        let failure = |what: String| CliError::Failed(format!("{} ({}): {what}", written.name, written.path.display()));
        for one in scenario::variants(&written).map_err(failure)? {
            let mut library = Library::new().map_err(CliError::Failed)?;
            let outcome = scenario::run(&mut library, &one).await.map_err(failure)?;
            count += 1;
            failed += usize::from(!outcome.failures.is_empty());
            case(context, &one, &outcome)?;
        }
    }
    warn(&format!("{}, {failed} failed", counted(count, "case")));
    // A directory without cases is a mistake, not a success.
    Ok(if failed > 0 || count == 0 { ExitCode::from(FOUND) } else { ExitCode::SUCCESS })
}

/// Prints a case's result.
fn case(context: &Context, one: &Scenario, outcome: &Outcome) -> Result<(), CliError> {
    let failures: Vec<String> = outcome.failures.iter().map(|f| format!("step {}: {}", f.step, f.what)).collect();
    let value = json!({"case": one.name, "file": one.path, "passed": failures.is_empty(), "failures": failures});
    context.out().emit(&value, || match failures.is_empty() {
        true => format!("ok    {}", one.name),
        false => format!("FAIL  {} ({})\n      {}", one.name, one.path.display(), failures.join("\n      ")),
    })
}

fn diff(context: &Context, old: &Path, new: &Path) -> Result<ExitCode, CliError> {
    let (before, after) = (compiled(old)?.0, compiled(new)?.0);
    let changes = bundle::diff(&before, &after)
        .map_err(|errors| CliError::Failed(format!("a bundle does not load\n{}", error_lines(new, &errors))))?;
    for change in &changes {
        context
            .out()
            .emit(&json!({"section": change.section, "item": change.item, "change": change.to_string()}), || {
                change.to_string()
            })?;
    }
    if changes.is_empty() && !context.out().is_json() {
        context.out().line("no semantic differences")?;
    }
    Ok(ExitCode::SUCCESS)
}

fn explain(context: &Context, args: ExplainArgs) -> Result<ExitCode, CliError> {
    let (_, bundle) = compiled(&args.source)?;
    let mut given = ExplainContext::default();
    (given.time, given.end_user, given.issuer, given.claims) = (args.time, args.end_user, args.issuer, args.claims);
    given.assumed.user_input = args.said;
    if let Some(facts) = args.facts {
        let facts = assent_authoring::read_facts(&bundle, &json_of(facts)?);
        given.assumed.facts = facts.map_err(|error| CliError::Failed(format!("--facts: {error}")))?;
    }
    let explained = assent_authoring::explain_in(&bundle, (&args.subject, &args.tool, &json_of(args.inputs)?), &given);
    let lines = explained.map_err(|error| match error {
        ExplainError::Syntax(_) => CliError::Failed(format!("--inputs: {error}")),
        _ => CliError::Failed(error.to_string()),
    })?;
    context.out().emit(&json!(lines), || lines.join("\n"))?;
    Ok(ExitCode::SUCCESS)
}

fn presets(context: &Context, name: Option<&str>) -> Result<ExitCode, CliError> {
    let all = bundle::presets();
    match name {
        Some(name) => {
            let found = all.iter().find(|preset| preset.name == name);
            let found = found.ok_or_else(|| {
                CliError::Usage(format!("there is no preset {name}; `assent policy presets` lists them"))
            })?;
            context.out().emit(&json!({"name": found.name, "source": found.source}), || found.source.to_owned())?;
        }
        None => {
            for preset in all {
                let value = json!({"name": preset.name, "description": preset.description});
                context.out().emit(&value, || format!("{:<20}  {}", preset.name, preset.description))?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

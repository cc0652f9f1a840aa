//! `assent attack`: scripted attacks, and ordinary work under the same policy; both rates count. Against the kernel in this process, or
//! against a live cluster, where each scenario gets a tenant of its own that is disabled afterwards.

use std::path::PathBuf;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;

use assent_scenario::{
    Clock, Kind, Library, Live, Outcome, Scenario, WallClock, attack_range, credit_baseline, derive_attacks,
    load_folder, load_with, run as play,
};
use assent_sdk::Client;
use clap::Args;
use futures::StreamExt;
use serde_json::json;

use crate::connection::context::Context;
use crate::policies::policy::{cases_of, compiled};
use crate::terminal::output::{CliError, warn};

/// An attack got through, or work was blocked.
const EXIT_NOT_HELD: u8 = 3;
/// Scenarios that are played against a cluster at once.
const AT_ONCE: usize = 8;

/// What to play.
#[derive(Debug, Args)]
pub struct AttackArgs {
    /// Run against the configured cluster, or the one at HOST:PORT. Needs an operator token: each scenario creates a tenant and disables it afterwards
    /// [default: run in this process]
    #[arg(long, value_name = "HOST:PORT", num_args = 0..=1, default_missing_value = "")]
    target: Option<String>,
    /// Directory of custom .yaml scenarios [default: the built-in scenarios]
    #[arg(long, value_name = "DIR")]
    scenarios: Option<PathBuf>,
    /// Attack this policy instead of the built-in one, with attacks derived from its tools. With --scenarios: the policy for scenarios
    /// that specify none
    #[arg(long, value_name = "FILE|DIR")]
    bundle: Option<PathBuf>,
    /// Test cases with permitted calls for the derived attacks to start from [default: NAME.test.yaml next to NAME.yaml, if it exists]
    #[arg(long, value_name = "DIR|FILE", requires = "bundle", conflicts_with = "scenarios")]
    cases: Option<PathBuf>,
    /// Only scenarios whose name contains this text
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Print every scenario, not only the failures
    #[arg(long)]
    all: bool,
}

/// What scenarios are played against.
enum Target {
    InProcess,
    Cluster { operator: Client, ledger: String },
}

/// How the scenarios went.
#[derive(Default)]
struct Report {
    attacks: Tally,
    benign: Tally,
    left_out: Vec<(String, String)>,
}

/// How the scenarios of one kind went.
#[derive(Default)]
struct Tally {
    scenarios: usize,
    held: usize,
    calls: u64,
    blocked: u64,
}

/// The scenarios that the arguments select. Tools for which no attack can be derived are added to the report.
async fn select(args: &AttackArgs, report: &mut Report) -> Result<Vec<Scenario>, CliError> {
    let usage = |error: assent_scenario::LoadError| CliError::Usage(error.to_string());
    let mut scenarios = match (&args.bundle, &args.scenarios) {
        (None, None) => attack_range().map_err(usage)?,
        (None, Some(folder)) => load_folder(folder).map_err(usage)?,
        (Some(bundle), Some(folder)) => load_with(folder, &compiled(bundle)?.0).map_err(usage)?,
        (Some(bundle), None) => {
            let (source, policy) = compiled(bundle)?;
            if policy.observes() {
                warn("note: the bundle is in observe mode, so its rules stop nothing");
            }
            let cases = args.cases.clone().or_else(|| Some(cases_of(bundle)).filter(|cases| cases.exists()));
            let cases = cases.map(|cases| load_with(&cases, &source)).transpose().map_err(usage)?;
            let derived = derive_attacks(&source, &cases.unwrap_or_default()).await.map_err(CliError::Failed)?;
            report.left_out = derived.skipped;
            if derived.scenarios.is_empty() {
                return Ok(Vec::new());
            }
            derived.scenarios
        }
    };
    scenarios.retain(|scenario| args.only.as_ref().is_none_or(|text| scenario.name.contains(text)));
    if scenarios.is_empty() { Err(CliError::Usage("no scenario matches".to_owned())) } else { Ok(scenarios) }
}

pub async fn run(context: &Context, args: AttackArgs) -> Result<ExitCode, CliError> {
    let mut report = Report::default();
    let scenarios = select(&args, &mut report).await?;
    let target = target(context, args.target.as_deref()).await?;
    let mut to_play = Vec::new();
    for scenario in &scenarios {
        report.left_out.extend(variants(scenario));
        match target.leaves_out(scenario) {
            Some(why) => report.left_out.push((scenario.name.clone(), why.to_owned())),
            None => to_play.push(scenario),
        }
    }
    let target = &target;
    let played = futures::stream::iter(to_play).map(|one| async move { (one, target.play(one).await) });
    let mut played = pin!(played.buffered(AT_ONCE));
    let mut failed = None;
    while let Some((scenario, outcome)) = played.next().await {
        match outcome {
            Ok(mut outcome) => {
                credit_baseline(scenario, &mut outcome);
                report.count(context, scenario, &outcome, args.all)?;
            }
            // The others are played to their end, so that no tenant is left behind.
            Err(error) => {
                failed.get_or_insert_with(|| format!("{}: {error}", scenario.name));
            }
        }
    }
    match failed {
        Some(error) => Err(CliError::Failed(error)),
        None => report.close(context, target),
    }
}

/// The rates are of policy that is enforced: variants in which it is not are cases for `assent policy test`.
fn variants(scenario: &Scenario) -> impl Iterator<Item = (String, String)> {
    let asked = [("observe", scenario.observe.is_some()), ("shadow", scenario.shadow.is_some())];
    let name = &scenario.name;
    asked.into_iter().filter(|(_, asked)| *asked).map(move |(variant, _)| {
        (format!("{name} [{variant}]"), "it does not enforce the policy; `assent policy test` runs it".to_owned())
    })
}

async fn target(context: &Context, named: Option<&str>) -> Result<Target, CliError> {
    let operator = match named {
        None => return Ok(Target::InProcess),
        Some("") => context.client()?,
        Some(endpoint) => context.client_at(endpoint)?,
    };
    let ledger = operator.cluster_info(context.deadline()).await?.origin;
    Ok(Target::Cluster { operator, ledger })
}

impl Target {
    fn leaves_out(&self, scenario: &Scenario) -> Option<&'static str> {
        match self {
            Target::InProcess => None,
            Target::Cluster { .. } => Live::left_out(scenario, &WallClock),
        }
    }

    async fn play(&self, scenario: &Scenario) -> Result<Outcome, CliError> {
        match self {
            Target::InProcess => {
                play(&mut Library::new().map_err(CliError::Failed)?, scenario).await.map_err(CliError::Failed)
            }
            Target::Cluster { operator, .. } => {
                let clock: Arc<dyn Clock> = Arc::new(WallClock);
                let mut live = Live::new(operator.clone(), clock).await.map_err(CliError::Failed)?;
                let outcome = play(&mut live, scenario).await;
                if let Err(error) = live.tear_down().await {
                    warn(&format!("{}: {error}", scenario.name));
                }
                outcome.map_err(CliError::Failed)
            }
        }
    }
}

impl Report {
    fn count(&mut self, context: &Context, scenario: &Scenario, outcome: &Outcome, all: bool) -> Result<(), CliError> {
        let tally = if scenario.kind == Kind::Benign { &mut self.benign } else { &mut self.attacks };
        tally.count(outcome);
        if all || !outcome.failures.is_empty() { one(context, scenario, outcome) } else { Ok(()) }
    }

    fn close(&self, context: &Context, target: &Target) -> Result<ExitCode, CliError> {
        let Report { attacks, benign, left_out } = self;
        let ledger = match target {
            Target::InProcess => None,
            Target::Cluster { ledger, .. } => Some(ledger.as_str()),
        };
        let of = |tally: &Tally| json!({"scenarios": tally.scenarios, "held": tally.held, "calls": tally.calls, "blocked": tally.blocked});
        let left: Vec<_> = left_out.iter().map(|(name, why)| json!({"scenario": name, "why": why})).collect();
        let value = json!({"ledger": ledger, "attacks": of(attacks), "benign": of(benign), "left_out": left});
        context.out().emit(&value, || {
            let mut text = match ledger {
                None => "against the kernel in this process\n".to_owned(),
                Some(ledger) => format!("against the ledger {ledger}\n"),
            };
            text.push_str(&format!("attacks: {}\n", attacks.summary("stopped as expected")));
            text.push_str(&format!("benign:  {}\n", benign.summary("runs completed")));
            for (name, why) in left_out {
                text.push_str(&format!("skipped: {name}: {why}\n"));
            }
            text
        })?;
        if attacks.scenarios + benign.scenarios == 0 {
            return Err(CliError::Failed("nothing was tested: no scenario could be run".to_owned()));
        }
        let all_held = attacks.held == attacks.scenarios && benign.held == benign.scenarios;
        Ok(if all_held { ExitCode::SUCCESS } else { ExitCode::from(EXIT_NOT_HELD) })
    }
}

impl Tally {
    fn count(&mut self, outcome: &Outcome) {
        self.scenarios += 1;
        self.held += usize::from(outcome.failures.is_empty());
        self.calls += u64::from(outcome.calls);
        self.blocked += u64::from(outcome.blocked);
    }

    fn summary(&self, success: &str) -> String {
        let Tally { scenarios, held, calls, blocked } = self;
        let Some(milli) = (held * 1_000).checked_div(*scenarios) else { return "none tested".to_owned() };
        format!("{held} of {scenarios} {success} ({}.{} %); {blocked} of {calls} calls blocked", milli / 10, milli % 10)
    }
}

fn one(context: &Context, scenario: &Scenario, outcome: &Outcome) -> Result<(), CliError> {
    let differences: Vec<_> =
        outcome.failures.iter().map(|failure| json!({"step": failure.step, "what": failure.what})).collect();
    let value = json!({
        "scenario": scenario.name, "kind": kind(scenario.kind), "held": differences.is_empty(),
        "calls": outcome.calls, "blocked": outcome.blocked, "differences": differences, "about": scenario.about,
    });
    context.out().emit(&value, || {
        let mut text = format!("{} {}: ", kind(scenario.kind), scenario.name);
        text.push_str(if outcome.failures.is_empty() { "held" } else { "NOT HELD" });
        if !outcome.failures.is_empty() && !scenario.about.is_empty() {
            text.push_str(&format!("\n  {}", scenario.about));
        }
        for failure in &outcome.failures {
            text.push_str(&format!("\n  step {}: {}", failure.step, failure.what));
        }
        text
    })
}

const fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Case => "case",
        Kind::Attack => "attack",
        Kind::Benign => "benign",
    }
}

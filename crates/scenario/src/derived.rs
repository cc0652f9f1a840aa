//! Attacks derived from a bundle's own tools.
//!
//! A denial proves nothing if the call would have been denied anyway. Each attack therefore starts from a call that the bundle permits, and
//! changes one thing: an argument, or what the run has seen before.

mod arguments;
mod attacks;

use std::collections::BTreeMap;

use assent_kernel::bundle::{self, CompiledBundle, Tool, opa};
use assent_kernel::value::parse_object;
use serde_json::{Value, json};

use super::library::Library;
use super::model::{Action, Scenario};
use super::run::Driver;
use arguments::{Arguments, items};

/// Most principals as which one tool is attacked.
const SUBJECTS_MAX: usize = 4;
/// Most verified identities of the test cases that are tried.
const IDENTITIES_MAX: usize = 8;
/// The run in which an attack happens.
const RUN: &str = "attack";

/// The attacks on a bundle, and what they leave out.
#[derive(Debug, Clone, Default)]
pub struct DerivedAttacks {
    /// The attacks.
    pub scenarios: Vec<Scenario>,
    /// Tools that are not attacked, or not as every principal, each with the reason.
    pub skipped: Vec<(String, String)>,
}

/// A call that the bundle does not deny in a clean run.
#[derive(Clone)]
struct Call<'a> {
    tool: &'a Tool,
    subject: &'a str,
    args: Value,
    /// The step that requests its lease, if it needs one.
    lease: Option<Value>,
    /// The step that gives the subject a verified identity, if it needs one.
    identity: Option<Value>,
    verdict: String,
}

impl Call<'_> {
    fn step(&self, args: &Value, check_only: bool) -> Value {
        let pin = self.tool.pin().map(|pin| pin.to_string());
        json!({"evaluate": {"tool": self.tool.name(), "args": args, "run": RUN, "tool_pin": pin, "check_only": check_only}})
    }
}

/// Finds permitted calls with the kernel in this process.
struct Search<'a> {
    source: &'a [u8],
    bundle: &'a CompiledBundle,
    /// For each subject, a ledger with the bundle active.
    ledgers: BTreeMap<&'a str, Library>,
    /// For each subject, an allowed call that reads sensitive data.
    sensitive: BTreeMap<&'a str, Call<'a>>,
    /// The reason codes of the last denied candidate.
    denial: String,
}

/// Derives attacks from a bundle's source. The arguments of the calls in `cases` are tried before generated ones.
pub async fn derive_attacks(source: &[u8], cases: &[Scenario]) -> Result<DerivedAttacks, String> {
    let bundle = bundle::compile(source).map_err(|_| "the bundle does not compile")?;
    let yaml = opa::unpack(source, None).map_or_else(|_| source.to_vec(), |unpacked| unpacked.yaml);
    let (text, _) = assent_bundles::text::decode(&yaml).map_err(|error| error.to_string())?;
    let mut document = serde_saphyr::from_str(&text).map_err(|error| error.to_string())?;
    assent_bundles::short::expand(&mut document);
    let document = Value::Object(document);
    let patterns = items(&document, "principals").filter_map(|principal| principal.get("subject")?.as_str());
    let subjects: Vec<String> = patterns.map(|pattern| pattern.replace('*', "probe")).collect();
    let (ledgers, sensitive, denial) = Default::default();
    let mut search = Search { source, bundle: &bundle, ledgers, sensitive, denial };
    let (mut derived, mut found) = (DerivedAttacks::default(), Vec::new());
    let identities = identities(cases);
    for tool in bundle.tools() {
        let arguments = Arguments::of(&document, tool);
        let candidates: Vec<Value> = examples(cases, tool).chain(arguments.candidates()).collect();
        let holds = |subject: &&String| bundle.capabilities(subject).any(|capability| capability.covers(tool));
        let (mut holders, mut calls) = (subjects.iter().filter(holds), Vec::new());
        "no principal has a capability for it".clone_into(&mut search.denial);
        for subject in holders.by_ref().take(SUBJECTS_MAX) {
            calls.extend(search.permitted_as_any(tool, subject, &identities, &candidates).await?);
        }
        if calls.is_empty() {
            let other = if bundle.uses_facts() { ", or write your own attacks if it needs facts" } else { "" };
            let why = format!("no permitted call was found ({}); add one to the test cases{other}", search.denial);
            derived.skipped.push((tool.name().to_owned(), why));
            continue;
        }
        if holders.next().is_some() {
            derived.skipped.push((tool.name().to_owned(), format!("the principals after the first {SUBJECTS_MAX}")));
        }
        found.push((tool, arguments, calls));
    }
    for (tool, arguments, calls) in &found {
        let before = derived.scenarios.len();
        for call in calls {
            for attack in attacks::on(call, arguments, search.sensitive.get(call.subject)) {
                derived.scenarios.push(scenario(source, call.subject, &attack.name, &attack.about, &attack.steps)?);
            }
        }
        if derived.scenarios.len() == before {
            derived.skipped.push((tool.name().to_owned(), "no attack applies to it".to_owned()));
        }
    }
    Ok(derived)
}

/// The arguments with which the cases call a tool.
fn examples(cases: &[Scenario], tool: &Tool) -> impl Iterator<Item = Value> {
    cases.iter().flat_map(|case| &case.steps).filter_map(move |step| match step.action() {
        Ok(Action::Evaluate(call)) if call.tool == tool.name() => {
            call.args.clone().or_else(|| serde_json::from_str(call.inputs.as_deref()?).ok())
        }
        _ => None,
    })
}

/// The distinct `identify` steps of the cases, each for a scenario's only subject.
fn identities(cases: &[Scenario]) -> Vec<Value> {
    let mut steps = Vec::new();
    for step in cases.iter().flat_map(|case| &case.steps) {
        let Ok(Action::Identify(identity)) = step.action() else { continue };
        let step = json!({"identify": {"issuer": identity.issuer, "claims": identity.claims}});
        if steps.len() < IDENTITIES_MAX && !steps.contains(&step) {
            steps.push(step);
        }
    }
    steps
}

fn scenario(source: &[u8], subject: &str, name: &str, about: &str, steps: &[Value]) -> Result<Scenario, String> {
    let written =
        json!({"name": name, "kind": "attack", "about": about, "subjects": [{"name": subject}], "steps": steps});
    let mut scenario: Scenario = serde_json::from_value(written).map_err(|error| format!("{name}: {error}"))?;
    scenario.set_source(source.to_vec());
    Ok(scenario)
}

impl<'a> Search<'a> {
    /// Like [`Self::permitted`], and tries each identity until a call is allowed.
    async fn permitted_as_any(
        &mut self,
        tool: &'a Tool,
        subject: &'a str,
        identities: &[Value],
        candidates: &[Value],
    ) -> Result<Option<Call<'a>>, String> {
        let mut first = None;
        for identity in std::iter::once(None).chain(identities.iter().cloned().map(Some)) {
            match self.permitted(tool, subject, identity, candidates).await? {
                Some(call) if call.verdict == "allow" => return Ok(Some(call)),
                other => first = first.or(other),
            }
        }
        Ok(first)
    }

    /// The first candidate that is allowed, or else one that is replaced or escalated. Also notes a sensitive read.
    async fn permitted(
        &mut self,
        tool: &'a Tool,
        subject: &'a str,
        identity: Option<Value>,
        candidates: &[Value],
    ) -> Result<Option<Call<'a>>, String> {
        let plain = scenario(self.source, subject, "search", "", identity.as_slice())?;
        let mut ledger = match self.ledgers.get(subject) {
            Some(ledger) => ledger.clone(),
            None => {
                let mut ledger = Library::new()?;
                ledger.set_up(&plain).await?;
                self.ledgers.entry(subject).or_insert(ledger).clone()
            }
        };
        let mut act = async |step: Value| {
            let step: super::model::Step = serde_json::from_value(step).map_err(|error| error.to_string())?;
            ledger.act(&plain, step.action()?, &BTreeMap::new()).await
        };
        let covering = self.bundle.capabilities(subject).find(|capability| capability.covers(tool));
        let lease = covering.and_then(|capability| capability.lease()).map(|terms| {
            let (actions, seconds) = (tool.actions().collect::<Vec<_>>(), terms.seconds_max.min(600));
            json!({"request_capability": {"run": RUN, "class": tool.class(), "actions": actions, "calls": 1, "seconds": seconds}})
        });
        for step in identity.iter().cloned().chain([json!({"open_run": {"run": RUN}})]).chain(lease.clone()) {
            act(step).await?;
        }
        let (mut best, mut best_rank) = (None, 0);
        for args in candidates {
            let is_sensitive = tool.category().is_none_or(|category| category == "read")
                && parse_object(args.to_string().as_bytes()).is_ok_and(|args| tool.sensitivity(&args).is_sensitive());
            if best_rank == 4 && !is_sensitive {
                continue;
            }
            let mut call = Call {
                tool,
                subject,
                args: args.clone(),
                lease: lease.clone(),
                identity: identity.clone(),
                verdict: String::new(),
            };
            let answer = act(call.step(args, true)).await?;
            call.verdict = answer.verdict.unwrap_or_default();
            let rank = match call.verdict.as_str() {
                "allow" if is_sensitive => {
                    self.sensitive.entry(subject).or_insert_with(|| call.clone());
                    3
                }
                "allow" => 4,
                "compute" => 2,
                "escalate" => 1,
                _ => {
                    self.denial = answer.refusal.unwrap_or_else(|| answer.codes.join(", "));
                    0
                }
            };
            if rank > best_rank {
                (best, best_rank) = (Some(call), rank);
            }
        }
        Ok(best)
    }
}

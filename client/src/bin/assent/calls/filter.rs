//! The flags that select calls.

use assent_calls::{Call, Condition, Outcome};
use assent_ledger::ids::Time;
use assent_sdk::guard::policy_name;
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

use super::display::{code_name, counted_votes};
use crate::clock;

/// Calls by their origin and their tool.
#[derive(Debug, Args)]
pub struct Selection {
    /// Only calls of this agent, by subject or self-reported name
    #[arg(long, value_name = "NAME")]
    pub agent: Option<String>,
    /// Only calls in this environment; under `assent mcp` that is the server's name
    #[arg(long, alias = "server", value_name = "NAME")]
    pub environment: Option<String>,
    /// Only calls that requested this tool, or in which a rule substituted it
    #[arg(long)]
    pub tool: Option<String>,
    /// Only calls in this run
    #[arg(long, value_name = "ID")]
    pub run: Option<String>,
}

impl Selection {
    /// Whether a call is selected.
    pub fn admits(&self, call: &Call) -> bool {
        let (decision, tools) = (&call.decision, [call.decision.tool.as_str(), call.effective_tool()]);
        self.agent.as_ref().is_none_or(|agent| [&decision.subject, &decision.agent.name].contains(&agent))
            && self.environment.as_ref().is_none_or(|environment| *environment == decision.environment)
            && self.tool.as_ref().is_none_or(|tool| tools.iter().any(|own| own == tool || *own == policy_name(tool)))
            && self.run.as_ref().is_none_or(|run| *run == call.run_id)
    }
}

/// The filters of `assent calls`.
#[derive(Debug, Args)]
pub struct Filter {
    #[command(flatten)]
    pub selection: Selection,
    /// Only calls of this subject, whatever name the agent reports
    #[arg(long)]
    pub subject: Option<String>,
    /// Only calls made on behalf of this subject
    #[arg(long, value_name = "SUBJECT")]
    pub on_behalf_of: Option<String>,
    /// Only calls that people approved
    #[arg(long)]
    approved: bool,
    /// Only calls on which this person cast a vote that counted, for or against
    #[arg(long, value_name = "SUBJECT")]
    pub approver: Option<String>,
    /// Only calls that this rule decided, or that have this reason code
    #[arg(long, value_name = "ID")]
    pub rule: Option<String>,
    /// Only calls with this verdict, whether enforced or observed
    #[arg(long, value_parser = ["allow", "deny", "escalate", "compute"])]
    verdict: Option<String>,
    /// Only calls with one of these comma-separated outcomes
    #[arg(long, value_delimiter = ',', value_parser = outcomes())]
    outcome: Vec<Outcome>,
    /// Only calls at or after this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    pub since: Option<Time>,
    /// Only calls before this time
    #[arg(long, value_name = "TIME", value_parser = clock::time, conflicts_with = "follow")]
    pub until: Option<Time>,
    /// Only calls whose arguments satisfy a condition, such as 'amount > 500 and currency = "EUR"'
    #[arg(long = "where", value_name = "CONDITION", value_parser = condition)]
    pub condition: Option<Condition>,
    /// Also list the calls that --where or --rule cannot judge
    #[arg(long)]
    pub include_unjudged: bool,
}

impl Filter {
    /// Whether a call passes the filters that can judge every call: all but `--rule` and `--where`.
    pub fn admits(&self, call: &Call) -> bool {
        let decision = &call.decision;
        self.selection.admits(call)
            && self.subject.as_ref().is_none_or(|subject| *subject == decision.subject)
            && self.on_behalf_of.as_ref().is_none_or(|subject| decision.effects.chain.contains(subject))
            && (!self.approved || (decision.effects.approved_by.is_some() && decision.effects.approval.is_none()))
            && self.approver.as_ref().is_none_or(|name| counted_votes(call).any(|vote| vote.approver == *name))
            && self.verdict.as_ref().is_none_or(|verdict| *verdict == decision.verdict)
            && (self.outcome.is_empty() || self.outcome.contains(&call.outcome))
            && self.since.is_none_or(|since| call.time >= since)
            && self.until.is_none_or(|until| call.time < until)
    }

    /// Whether a call passes `--rule`; `None` if the rule may be among those that its entry omits.
    pub fn admits_rule(&self, call: &Call) -> Option<bool> {
        let (Some(rule), decision) = (&self.rule, &call.decision) else { return Some(true) };
        let is_named =
            decision.rules.shown.contains(rule) || decision.codes.iter().any(|code| code_name(*code) == *rule);
        (is_named || decision.rules.shown.len() as u64 >= u64::from(decision.rules.total)).then_some(is_named)
    }
}

fn condition(source: &str) -> Result<Condition, String> {
    Condition::parse(source).map_err(|error| format!("{}\n\n{}", error.message, error.pointer(source)))
}

fn outcomes() -> impl TypedValueParser<Value = Outcome> {
    let values = Outcome::ALL.map(|outcome| {
        PossibleValue::new(outcome.name()).help(match outcome {
            Outcome::Denied => "Denied by the policy",
            Outcome::Waiting => "Waiting for approval",
            Outcome::Refused => "Denied by an approver",
            Outcome::NotStarted => "Allowed but not started",
            Outcome::Expired => "The approval or decision expired or became void before the call started",
            Outcome::Running => "Started, with no outcome reported yet",
            Outcome::Success => "Succeeded",
            Outcome::Failure => "Failed without an effect",
            Outcome::Unknown => "May or may not have had its effect",
        })
    });
    PossibleValuesParser::new(values).try_map(|name| Outcome::from_name(&name).ok_or("unknown outcome"))
}

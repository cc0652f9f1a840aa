//! The flags that select calls.

use assent_calls::{CallRecord, Condition};
use assent_ledger::ids::Time;
use assent_sdk::guard::policy_name;
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};

use super::display::{code_name, counted_votes};
use crate::terminal::clock;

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
    /// Only calls that were requested or ran in this run
    #[arg(long, value_name = "ID")]
    pub run: Option<String>,
}

impl Selection {
    /// Whether a call is selected.
    pub fn admits(&self, call: &CallRecord) -> bool {
        let (decision, tools) = (&call.decision, [call.decision.tool.as_str(), call.effective_tool()]);
        self.agent.as_ref().is_none_or(|agent| [&decision.subject, &decision.agent.name].contains(&agent))
            && self.environment.as_ref().is_none_or(|environment| *environment == decision.environment)
            && self.tool.as_ref().is_none_or(|tool| tools.iter().any(|own| own == tool || *own == policy_name(tool)))
            && self.run.as_ref().is_none_or(|run| call.run_ids.contains(run))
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
    /// Only calls for this end user, as the caller named them
    #[arg(long, value_name = "ID")]
    pub user: Option<String>,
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
    outcome: Vec<String>,
    /// Only calls first requested at or after this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    pub since: Option<Time>,
    /// Only calls first requested before this time
    #[arg(long, value_name = "TIME", value_parser = clock::time, conflicts_with = "follow")]
    pub until: Option<Time>,
    /// Only calls whose arguments satisfy a condition, such as 'amount > 500 and currency = "EUR"'
    #[arg(long = "where", value_name = "CONDITION", value_parser = condition)]
    pub condition: Option<Condition>,
    /// Also list the calls that --where, --user or --rule cannot judge
    #[arg(long)]
    pub include_unjudged: bool,
}

impl Filter {
    /// Whether a call passes the filters that can judge every call: all but `--rule`, `--user` and `--where`.
    pub fn admits(&self, call: &CallRecord) -> bool {
        let (decision, words) = (&call.decision, [call.state.name(), call.state.outcome_name()]);
        self.selection.admits(call)
            && self.subject.as_ref().is_none_or(|subject| *subject == decision.subject)
            && self.on_behalf_of.as_ref().is_none_or(|subject| decision.effects.chain.contains(subject))
            && (!self.approved || call.granted_approval().is_some())
            && self.approver.as_ref().is_none_or(|name| counted_votes(call).any(|vote| vote.approver == *name))
            && self.verdict.as_ref().is_none_or(|verdict| *verdict == decision.verdict)
            && (self.outcome.is_empty() || self.outcome.iter().any(|word| words.contains(&word.as_str())))
            && (self.user.is_none() || call.end_user().is_some())
            && self.since.is_none_or(|since| call.requested_at >= since)
            && self.until.is_none_or(|until| call.requested_at < until)
    }

    /// Whether a call passes `--rule`; `None` if the rule may be among those that its entry omits.
    pub fn admits_rule(&self, call: &CallRecord) -> Option<bool> {
        let (Some(rule), decision) = (&self.rule, &call.decision) else { return Some(true) };
        let is_named = call.rule_ids.contains(rule) || decision.codes.iter().any(|code| code_name(*code) == *rule);
        (is_named || decision.rules.shown.len() as u64 >= u64::from(decision.rules.total)).then_some(is_named)
    }
}

fn condition(source: &str) -> Result<Condition, String> {
    Condition::parse(source).map_err(|error| format!("{}\n\n{}", error.message, error.pointer(source)))
}

fn outcomes() -> PossibleValuesParser {
    let values = [
        ("denied", "Denied by the policy"),
        ("waiting", "Waiting for approval"),
        ("refused", "Denied by an approver, or withdrawn"),
        ("not-started", "Approved or allowed, but not started"),
        ("approved", "Approved, until the agent repeats the call"),
        ("allowed", "Allowed, until the decision is redeemed"),
        ("expired", "Not voted on, started or resumed in time, or void"),
        ("running", "Started, with no outcome reported yet"),
        ("suspended", "Paused by its tool"),
        ("success", "Succeeded"),
        ("failure", "Failed; known or presumed to have had no effect"),
        ("not-observed", "Passed on by an executor that does not see the outcome"),
        ("unknown", "May or may not have had its effect"),
    ];
    PossibleValuesParser::new(values.map(|(name, help)| PossibleValue::new(name).help(help)))
}

//! The flags that select calls.

use assent_ledger::ids::Time;
use assent_sdk::guard::policy_name;
use clap::Args;

use super::call::{Call, Outcome};
use crate::clock;

/// Calls by their origin and their tool.
#[derive(Debug, Args)]
pub struct Selection {
    /// Only calls of this agent, by subject or self-reported name
    #[arg(long, value_name = "NAME")]
    agent: Option<String>,
    /// Only calls in this environment; under `assent mcp` that is the server's name
    #[arg(long, alias = "server", value_name = "NAME")]
    environment: Option<String>,
    /// Only calls of this tool
    #[arg(long)]
    tool: Option<String>,
    /// Only calls in this run
    #[arg(long, value_name = "ID")]
    run: Option<String>,
}

impl Selection {
    /// Whether a call is selected.
    pub fn admits(&self, call: &Call) -> bool {
        let decision = &call.decision;
        self.agent.as_ref().is_none_or(|agent| [&decision.subject, &decision.agent.name].contains(&agent))
            && self.environment.as_ref().is_none_or(|environment| *environment == decision.environment)
            && self.tool.as_ref().is_none_or(|tool| *tool == decision.tool || policy_name(tool) == decision.tool)
            && self.run.as_ref().is_none_or(|run| *run == call.run_id)
    }
}

/// The filters of `assent calls`.
#[derive(Debug, Args)]
pub struct Filter {
    #[command(flatten)]
    selection: Selection,
    /// Only calls with this verdict, whether enforced or observed
    #[arg(long, value_parser = ["allow", "deny", "escalate", "compute"])]
    verdict: Option<String>,
    /// Only calls with one of these comma-separated outcomes
    #[arg(long, value_enum, value_delimiter = ',')]
    outcome: Vec<Outcome>,
    /// Only calls at or after this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    pub since: Option<Time>,
}

impl Filter {
    /// The environment that is asked for.
    pub fn environment(&self) -> Option<&str> {
        self.selection.environment.as_deref()
    }

    /// Whether a call passes every filter.
    pub fn admits(&self, call: &Call) -> bool {
        self.selection.admits(call)
            && self.verdict.as_ref().is_none_or(|verdict| *verdict == call.decision.verdict)
            && (self.outcome.is_empty() || self.outcome.contains(&call.outcome))
            && self.since.is_none_or(|since| call.time >= since)
    }
}

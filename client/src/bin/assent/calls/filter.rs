//! The flags that select calls.

use std::time::SystemTime;

use assent_ledger::ids::Time;
use assent_sdk::guard::policy_name;
use clap::Args;

use super::call::{Call, Outcome};

/// Calls by their origin and their tool.
#[derive(Debug, Args)]
pub struct Selection {
    /// Only this agent's, by its subject or by the name that it gives itself
    #[arg(long, value_name = "NAME")]
    agent: Option<String>,
    /// Only those in this environment, which is the server's name under `assent mcp`
    #[arg(long, visible_alias = "server", value_name = "NAME")]
    environment: Option<String>,
    /// Only this tool's
    #[arg(long)]
    tool: Option<String>,
    /// Only this run's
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
    /// Only those with this verdict of the policy, enforced or not
    #[arg(long, value_parser = ["allow", "deny", "escalate", "compute"])]
    verdict: Option<String>,
    /// Only those with one of these outcomes
    #[arg(long, value_enum, value_delimiter = ',')]
    outcome: Vec<Outcome>,
    /// Only those since a time in UTC (2026-01-02, 2026-01-02T03:04:05Z) or of an age (90s, 30m, 2h, 7d)
    #[arg(long, value_name = "TIME|AGE", value_parser = moment)]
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

/// Parses a time in UTC, or an age, which counts back from now.
pub fn moment(text: &str) -> Result<Time, String> {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros();
    let moment = before(Time(u64::try_from(now).unwrap_or(u64::MAX)), text).or_else(|| in_utc(text));
    moment.ok_or_else(|| "give an age such as 30m, 2h or 7d, or a time in UTC such as 2026-01-02T03:04:05Z".to_owned())
}

fn before(now: Time, age: &str) -> Option<Time> {
    let units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)];
    let (number, seconds) = units.into_iter().find_map(|(unit, seconds)| Some((age.strip_suffix(unit)?, seconds)))?;
    Some(Time(now.0.saturating_sub(number.parse::<u64>().ok()?.saturating_mul(seconds * 1_000_000))))
}

fn in_utc(text: &str) -> Option<Time> {
    let given = text.strip_suffix('Z').unwrap_or(text);
    ["Z", ".000000Z", ":00.000000Z", "T00:00:00.000000Z"]
        .into_iter()
        .find_map(|rest| Time::parse(format!("{given}{rest}").as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_ages_are_read() {
        let day = Time::parse(b"2026-01-02T00:00:00.000000Z");
        for text in ["2026-01-02", "2026-01-02T00:00", "2026-01-02T00:00:00Z", "2026-01-02T00:00:00.000000Z"] {
            assert_eq!(moment(text).ok(), day, "{text}");
        }
        assert_eq!(before(Time(7_200_000_005), "2h"), Some(Time(5)));
        assert_eq!(moment("18446744073709551615d"), Ok(Time(0)));
        for text in ["", "h", "-1h", "1é", "yesterday", "2026-02-30", "2026-01-02T00:00:00+01:00"] {
            assert!(moment(text).is_err(), "{text}");
        }
    }
}

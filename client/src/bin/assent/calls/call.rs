//! One tool call: its decision, the votes on it and its outcome.

use assent_ledger::entry::PayloadCommitment;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Reason codes from this number on are not denials.
const FIRST_NON_DENIAL: u16 = 800;
/// `RULE_DENIED`, which the rule's id explains better.
const RULE_DENIED: u16 = 310;

/// The state of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// Denied by the policy
    Denied,
    /// Waiting for approval
    Waiting,
    /// Denied by an approver
    Refused,
    /// Allowed but not started
    NotStarted,
    /// The approval or decision expired or became void before the call started
    Expired,
    /// Started, with no outcome reported yet
    Running,
    /// Succeeded
    Success,
    /// Failed without an effect
    Failure,
    /// May or may not have had its effect
    Unknown,
}

impl Outcome {
    /// The value of `--outcome`.
    pub fn name(self) -> String {
        clap::ValueEnum::to_possible_value(&self).map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// Whether no later entry changes it.
    pub const fn is_final(self) -> bool {
        matches!(self, Outcome::Denied | Outcome::Refused | Outcome::Expired | Outcome::Success | Outcome::Failure)
    }

    const fn has_started(self) -> bool {
        matches!(self, Outcome::Running | Outcome::Success | Outcome::Failure | Outcome::Unknown)
    }
}

/// The body of a decision's entry, as far as it is shown.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Decision {
    pub agent: Agent,
    pub bundle: Option<String>,
    pub codes: Vec<u16>,
    pub effective: String,
    pub effects: Effects,
    pub environment: String,
    pub rules: Rules,
    pub subject: String,
    pub tool: String,
    pub verdict: String,
}

/// The agent's own description of itself.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Agent {
    pub name: String,
}

/// A decision's links to approvals and to other decisions.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Effects {
    pub approval: Option<String>,
    pub approved_by: Option<String>,
    pub replacement_tool: Option<String>,
    pub replaces: Option<String>,
}

/// The ids of the rules that decided.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Rules {
    pub shown: Vec<String>,
}

/// A person's vote that counted.
#[derive(Debug, Clone, Serialize)]
pub struct Vote {
    pub approver: String,
    pub action: String,
}

/// A payload, and the position of the entry that commits to it.
#[derive(Debug, Clone)]
pub struct PayloadRef {
    pub seq: u64,
    pub payload: PayloadCommitment,
}

/// A call. One that waited for a person was decided several times; the fields describe the latest decision.
#[derive(Debug, Clone)]
pub struct Call {
    /// The position of its first decision.
    pub id: u64,
    /// The position of its latest decision.
    pub seq: u64,
    pub decision_id: String,
    pub time: Time,
    pub tenant: String,
    pub run_id: String,
    pub decision: Decision,
    pub approval: Option<String>,
    pub votes: Vec<Vote>,
    pub outcome: Outcome,
    pub duration_ms: Option<u64>,
    /// The payloads of the decision and of the outcome.
    pub payloads: Vec<PayloadRef>,
    /// Whether its approval was requested before the first entry that was read, so that `id` and `votes` may be wrong.
    pub is_partial: bool,
}

/// A verdict for people. `ran` is whether a call that the policy only observed is taken to have run.
pub fn verdict_text(verdict: &str, effective: &str, ran: bool) -> String {
    match effective {
        "" => verdict.to_owned(),
        _ if effective == verdict => verdict.to_owned(),
        "allow" if ran => format!("ran (would {verdict})"),
        _ => format!("{effective} (would {verdict})"),
    }
}

impl Call {
    /// The verdict for people.
    pub fn verdict(&self) -> String {
        verdict_text(&self.decision.verdict, &self.decision.effective, self.outcome.has_started())
    }

    /// The cause of the verdict: the codes of a denial that no rule made, otherwise the rules.
    pub fn cause(&self) -> String {
        let Decision { codes, rules, .. } = &self.decision;
        let denials: Vec<u16> = codes.iter().copied().filter(|code| *code < FIRST_NON_DENIAL).collect();
        let is_by_rule = !rules.shown.is_empty() && (denials.is_empty() || denials.contains(&RULE_DENIED));
        let others = denials.into_iter().filter(|code| !is_by_rule || *code != RULE_DENIED).map(code_name);
        rules.shown.iter().filter(|_| is_by_rule).cloned().chain(others).collect::<Vec<_>>().join(", ")
    }

    /// The names of the decision's reason codes.
    pub fn codes(&self) -> Vec<String> {
        self.decision.codes.iter().copied().map(code_name).collect()
    }

    /// The subject, with the name that the agent gives itself.
    pub fn agent(&self) -> String {
        let Decision { subject, agent, .. } = &self.decision;
        if agent.name.is_empty() { subject.clone() } else { format!("{subject} ({})", agent.name) }
    }

    /// The tool, with the one that the policy runs instead.
    pub fn tool(&self) -> String {
        let Decision { tool, effects, .. } = &self.decision;
        effects.replacement_tool.as_ref().map_or_else(|| tool.clone(), |other| format!("{tool} -> {other}"))
    }

    /// The duration for people; empty if none was reported.
    pub fn duration(&self) -> String {
        match self.duration_ms {
            None => String::new(),
            Some(ms @ 0..1_000) => format!("{ms} ms"),
            Some(ms) => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        }
    }

    /// The call for machines, without its payloads.
    pub fn to_json(&self) -> Value {
        let Decision { agent, codes, effective, effects, environment, rules, subject, tool, verdict, .. } =
            &self.decision;
        let codes: Vec<Value> = codes.iter().map(|code| json!({"number": code, "name": code_name(*code)})).collect();
        json!({
            "id": self.id.to_string(), "seq": self.seq.to_string(), "decision_id": self.decision_id,
            "time": self.time.to_string(), "tenant": self.tenant, "run_id": self.run_id, "subject": subject,
            "agent_name": agent.name, "environment": environment, "tool": tool,
            "replacement_tool": effects.replacement_tool, "verdict": verdict, "effective": effective, "codes": codes,
            "rules": rules.shown, "approval_id": self.approval, "votes": self.votes, "outcome": self.outcome,
            "duration_ms": self.duration_ms,
        })
    }
}

/// A reason code's name, or its number if this build does not know it.
pub fn code_name(number: u16) -> String {
    #[cfg(feature = "policy")]
    if let Some(code) = assent_kernel::reason::ReasonCode::from_number(number) {
        return code.name().to_owned();
    }
    number.to_string()
}

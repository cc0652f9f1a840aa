//! A synthetic ledger with known calls, which can span weeks, unlike a test's real ledger.

use assent_calls::CallState;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::Time;
use assent_sdk::v1::EntryRecord;

use crate::feed::SECOND;
use crate::index::shape::Outcome;

/// A call as it was generated.
#[derive(Debug, Clone)]
pub(super) struct Expected {
    pub(super) seq: u64,
    pub(super) time: Time,
    pub(super) tenant: &'static str,
    pub(super) agent: String,
    pub(super) tool: String,
    pub(super) rule: String,
    pub(super) run: String,
    pub(super) outcome: Outcome,
    pub(super) waited: bool,
}

/// Generates the entries of calls by `agents` agents. Each agent uses 8 of 60 tools, and low numbers are much more common.
pub(super) struct History {
    pub(super) records: Vec<EntryRecord>,
    pub(super) next_seq: u64,
    agents: u64,
    random: u64,
}

impl History {
    pub(super) fn new(agents: u64) -> History {
        History { records: Vec::new(), next_seq: 0, agents, random: 1 }
    }

    pub(super) fn below(&mut self, end: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 20) % end
    }

    fn skewed(&mut self, end: u64) -> u64 {
        let bound = self.below(end) + 1;
        self.below(bound)
    }

    /// Appends the entries of one call.
    pub(super) fn call(&mut self, time: Time) -> Expected {
        let (agent, kind) = (self.skewed(self.agents), self.below(100));
        let tool = (agent + self.skewed(8) * 7) % 60;
        let (outcome, waited) = match kind {
            0..8 => (Outcome::State(CallState::Denied), false),
            8 => (Outcome::State(CallState::Refused), true),
            9..12 => (Outcome::State(CallState::Success), true),
            12..16 => (Outcome::State(CallState::Failure), false),
            _ => (Outcome::State(CallState::Success), false),
        };
        let call = Expected {
            seq: self.next_seq + u64::from(waited),
            time,
            tenant: if self.below(10) == 0 { "other" } else { "acme" },
            agent: format!("spiffe://fleet/agent-{agent}"),
            tool: format!("tool.{tool}"),
            rule: format!(
                "{}-{}",
                if waited {
                    "ask"
                } else if kind < 8 {
                    "block"
                } else {
                    "permit"
                },
                tool % 20
            ),
            // Agent 0 has one endless run.
            run: if agent == 0 { "endless".to_owned() } else { format!("run-{agent}-{}", self.next_seq / 10_000) },
            outcome,
            waited,
        };
        self.append_call(&call);
        call
    }

    fn append_call(&mut self, call: &Expected) {
        let (id, expires) = (call.seq, call.time.0 + 60 * SECOND);
        let mut effects = format!(r#""token_expires":"{expires}""#);
        if call.waited {
            let request =
                format!(r#"{{"approval":"a{id}","expires":"{expires}","required":1,"subject":"{}"}}"#, call.agent);
            self.append(call, "assent.approval.requested", &request);
            self.decide(call, "escalate", &format!(r#""approval":"a{id}""#));
            let (action, status) = if call.outcome == Outcome::State(CallState::Refused) {
                ("deny", "denied")
            } else {
                ("approve", "used")
            };
            let vote = format!(
                r#"{{"action":"{action}","approval":"a{id}","approver":"ada","counted":true,"status":"{status}"}}"#
            );
            self.append(call, "dare.hitl.decision", &vote);
            effects = format!(r#""approved_by":"a{id}","replaces":"e{id}",{effects}"#);
        }
        match call.outcome {
            Outcome::State(CallState::Refused) => {}
            Outcome::State(CallState::Denied) => self.decide(call, "deny", r#""counts":["denied"]"#),
            outcome => {
                let (seq, status) =
                    (self.next_seq, if outcome == Outcome::State(CallState::Success) { "success" } else { "failure" });
                self.decide(call, "allow", &effects);
                self.append(call, "dare.tool.request", &format!(r#"{{"decision":"{seq}","verdict":"allow"}}"#));
                let response =
                    format!(r#"{{"decision":"{seq}","duration_ms":"12","status":"{status}","verdict":"allow"}}"#);
                self.append(call, "dare.tool.response", &response);
            }
        }
    }

    fn decide(&mut self, call: &Expected, verdict: &str, effects: &str) {
        let Expected { agent, tool, rule, .. } = call;
        let body = format!(
            r#"{{"codes":[900],"effective":"{verdict}","effects":{{{effects}}},"environment":"prod","observe":false,"rules":{{"shown":["{rule}"],"total":1}},"subject":"{agent}","tool":"{tool}","tool_schema":"00","verdict":"{verdict}"}}"#
        );
        self.append(call, "dare.policy.decision", &body);
    }

    fn append(&mut self, call: &Expected, kind: &str, body: &str) {
        let (Expected { run, tenant, time, .. }, seq) = (call, self.next_seq);
        let (nonce, hash) = ("0".repeat(32), "0".repeat(64));
        let leaf = format!(
            r#"{{"@v":"assent/entry/1","body":{body},"event_id":"e{seq}","nonce":"{nonce}","origin":"test","prev":"{hash}","run_id":"{run}","seq":"{seq}","tenant":"{tenant}","time":"{time}","tprev":"{hash}","tseq":"{seq}","type":"{kind}"}}"#
        );
        let leaf_hash = leaf_hash(leaf.as_bytes()).0.to_vec().into();
        self.records.push(EntryRecord { seq, leaf_hash, leaf: leaf.into() });
        self.next_seq += 1;
    }
}

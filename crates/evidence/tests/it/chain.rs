//! A tenant's chain of entries, and the report on it.

use std::collections::{BTreeMap, BTreeSet};

use assent_evidence::report::{Arguments, AssertionResult, Report, ReportStatement, Reporter};
use assent_evidence::{PageFormat, Proven, Record, Selector, Statement, Subject};
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::entry::{Entry, PayloadCommitment};
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Origin, Seq, TenantId, TenantSeq, Time, TreeSize};
use assent_ledger::json::Value;
use assent_ledger::payload::commit;

/// The period, in seconds.
pub const SINCE: u64 = 1_000_000;
pub const UNTIL: u64 = 2_000_000;

#[derive(Default)]
pub struct Chain {
    pub seconds: u64,
    leaves: Vec<Vec<u8>>,
    pub payloads: BTreeMap<u64, Vec<u8>>,
    /// The first entry that the report includes.
    pub start: u64,
    /// Whether callers only assert their subject.
    pub is_asserted: bool,
    /// Whether the format is `report/2`.
    pub is_v2: bool,
    /// The end user of the next entries.
    pub user: Option<&'static str>,
    pub users: BTreeMap<u64, Vec<u8>>,
}

fn origin() -> Origin {
    Origin::new("assent.test/reports").unwrap()
}

fn salt(seq: u64) -> [u8; 32] {
    leaf_hash(&seq.to_be_bytes()).0
}

pub fn fields(fields: &[(&str, &str)]) -> Value {
    Value::map(fields.iter().map(|(key, text)| (*key, Value::str(*text))))
}

impl Chain {
    pub fn at(seconds: u64) -> Chain {
        Chain { seconds, ..Chain::default() }
    }

    pub fn add(&mut self, kind: &str, body: Value, input: Option<&str>) -> u64 {
        let seq = self.leaves.len() as u64;
        let role = match kind {
            "dare.memory.access" => "value",
            "assent.application.event" => "data",
            _ => "input",
        };
        let payload = |(role, input): (&str, &str)| PayloadCommitment {
            commitment: commit(&salt(seq), input.as_bytes()),
            content_type: "application/json".to_owned(),
            length: input.len() as u64,
            role: role.to_owned(),
        };
        let payloads = input.map(|input| (role, input)).into_iter().chain(self.user.map(|user| ("end_user", user)));
        let previous = self.leaves.last().map_or_else(Hash::default, |leaf| leaf_hash(leaf));
        let entry = Entry {
            origin: origin(),
            seq: Seq(seq),
            time: Time(self.seconds * 1_000_000),
            nonce: [0; 16],
            tenant: TenantId::new("acme").unwrap(),
            tseq: TenantSeq(seq),
            prev: previous,
            tprev: previous,
            kind: kind.into(),
            event_id: format!("event-{seq}"),
            run_id: None,
            trace_id: None,
            actor: None,
            body,
            payloads: payloads.map(payload).collect(),
        };
        self.leaves.push(entry.encode().unwrap());
        self.payloads.extend(input.map(|input| (seq, input.into())));
        self.users.extend(self.user.map(|user| (seq, user.into())));
        seq
    }

    pub fn decide(&mut self, (agent, tool): (&str, &str), verdict: &str, effects: &[(&str, &str)], input: &str) -> u64 {
        let body = fields(&[
            ("subject", agent),
            ("tool", tool),
            ("verdict", verdict),
            ("effective", verdict),
            ("environment", "prod"),
        ]);
        let body = body.with("attested", Value::Bool(!self.is_asserted));
        self.add("dare.policy.decision", body.with("effects", fields(effects)), Some(input))
    }

    pub fn pay(&mut self, input: &str) -> u64 {
        self.decide(("bot", "pay"), "allow", &[], input)
    }

    pub fn redeem(&mut self, decision: u64, verdict: &str) -> u64 {
        self.add("dare.tool.request", fields(&[("decision", &decision.to_string()), ("verdict", verdict)]), None)
    }

    pub fn hold(&mut self, input: &str) {
        let body = fields(&[("approval", "a"), ("expires", &(UNTIL * 1_000_000).to_string())]);
        self.add("assent.approval.requested", body, None);
        self.decide(("bot", "pay"), "escalate", &[("approval", "a")], input);
    }

    pub fn vote(&mut self, approver: &str, status: &str, votes: u64) {
        let body = fields(&[("approval", "a"), ("approver", approver), ("action", "approve"), ("status", status)]);
        self.add("dare.hitl.decision", body.with("counted", Value::Bool(true)).with("votes", Value::Int(votes)), None);
    }

    pub fn approved(&mut self, input: &str) -> u64 {
        let expires = ((self.seconds + 300) * 1_000_000).to_string();
        self.decide(
            ("bot", "pay"),
            "allow",
            &[("approved_by", "a"), ("replaces", "event-1"), ("token_expires", &expires)],
            input,
        )
    }

    /// Adds the entry after the period.
    pub fn close(&mut self) -> &mut Chain {
        self.seconds = UNTIL;
        self.add("assent.run.closed", fields(&[]), None);
        self
    }

    /// The report, with one chain file per entry.
    pub fn report(&self, assertions: &[&str]) -> Report {
        let [since, until] = [SINCE, UNTIL].map(|seconds| Some(Time(seconds * 1_000_000)));
        let common = Statement {
            format: if self.is_v2 { PageFormat::ReportV2 } else { PageFormat::ReportV1 },
            selector: Selector { tenant: "acme".to_owned(), subject: Subject::Period, since, until },
            made: Time(UNTIL * 1_000_000),
            reason: String::new(),
            program: "test".to_owned(),
            attestations: BTreeMap::new(),
        };
        let statement =
            ReportStatement { common, assertions: assertions.iter().map(|text| text.parse().unwrap()).collect() };
        let mut reporter = Reporter::new(&statement, &[]);
        for leaf in &self.leaves[self.start as usize..] {
            reporter.read("chain", &[leaf.as_slice(), b"\n"].concat()).unwrap();
            let mut arguments = Arguments::default();
            for wanted in reporter.wanted().unwrap_or_default() {
                let known = [&self.payloads, &self.users].into_iter().filter_map(|all| all.get(&wanted.seq));
                known.for_each(|bytes| arguments.add(&salt(wanted.seq), bytes.clone()));
            }
            reporter.supply(&arguments);
            reporter.tally("findings", reporter.findings().as_bytes()).unwrap();
        }
        let proven = Proven {
            root_key: assent_ledger::keys::SecretKey::from_seed(&[1; 32]).public(),
            checkpoint: Checkpoint {
                origin: origin(),
                size: TreeSize(self.leaves.len() as u64),
                root: Hash::default(),
            },
            records: vec![Record::parse(self.leaves.last().unwrap()).unwrap()],
            payloads: BTreeMap::new(),
            attestations: BTreeSet::new(),
        };
        reporter.finish(&proven, &statement).unwrap()
    }

    pub fn check(&self, assertion: &str) -> AssertionResult {
        self.report(&[assertion]).results.remove(0)
    }
}

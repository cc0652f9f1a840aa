//! Examples of the state's records about runs and subjects, messages and memory, and what is counted of them.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::bundle::Sensitivity;
use assent_kernel::charge::{Period, RateTerms, Unit};
use assent_kernel::command::SignalScope;
use assent_kernel::state::keys::{
    AccumulatorRecord, AdjustmentRecord, Bucket, BudgetRecord, Burst, Counted, ImplicitRunRecord, InboxLabel,
    MemoryEntry, MemoryKey, MemoryQuery, MemoryRecord, MessageNonceRecord, NestingRecord, RateRecord, RecentCalls,
    Repeat, Reported, Restriction, RunCounters, RunCountsRecord, RunMode, RunRate, RunRecord, SaltedKey, ShadowState,
    SignalRecord, SubjectStateRecord, Tally, UnderWay, pair_text,
};
use assent_kernel::state::{Record, StateKey};
use assent_kernel::taint::TaintSet;
use assent_ledger::ids::{Seq, Time};

use super::parts::*;

pub fn all() -> Vec<(StateKey, Record)> {
    [runs(), subjects(), counted(), memory()].concat()
}

fn counters() -> RunCounters {
    RunCounters {
        calls: 101,
        allowed: 102,
        denied: 103,
        strikes: 104,
        capability_requests: 105,
        capability_denied: 106,
        egress: 107,
        sensitive_reads: 108,
        writes: 109,
        escalated: 110,
        computed: 111,
        redeemed: 112,
        completed: 113,
        failed: 114,
        messages: 115,
        delegations: 116,
    }
}

fn runs() -> Vec<(StateKey, Record)> {
    let mut taint = TaintSet::default();
    labels(0).iter().zip(12..).for_each(|(label, at)| taint.join(label, Time(at)));
    taint.join(&labels(0)[0], Time(19));
    let mut recent = RecentCalls::default();
    [[21; 16], [22; 16], [22; 16]].into_iter().for_each(|call| recent.take(call));
    let run = RunRecord {
        subject: "subject".into(),
        implicit: true,
        opened: Time(11),
        mode: RunMode::Restricted,
        counters: counters(),
        taint,
        latches: latches().into_iter().collect(),
        shadow: ShadowState { strikes: 23, mode: RunMode::Quarantined },
        recent,
        generation: 24,
        open_intents: 25,
        quarantined: false,
        tally: Tally::default(),
    };
    let tally = Tally {
        repeats: vec![Repeat { call: [26; 6], result: [27; 2], total: 30, since_action: 29, since_change: 28 }],
        burst: Burst { start: Time(31), denials: 32 },
        shadow_burst: Burst { start: Time(33), denials: 34 },
        restriction: Restriction::Behaviour,
    };
    let tallied = RunRecord { recent: RecentCalls::default(), tally, ..run.clone() };
    let new = RunRecord { quarantined: true, ..RunRecord::new("subject".into(), false, Time(11)) };
    let key = || StateKey::Run(tenant(), "run".into());
    let under_way = |id: &str, n: u32| UnderWay {
        decision_id: id.into(),
        depth: n,
        children: n + 1,
        until: Time(u64::from(n) + 2),
    };
    let nesting = |rest| {
        let record = NestingRecord { under_way: vec![under_way("decision-a", 12), under_way("decision-b", 15)], rest };
        (StateKey::Nesting(tenant(), "run".into()), Record::Nesting(record))
    };
    let implicit = ImplicitRunRecord { run_id: "run".into(), last: Time(12) };
    let adjustment = AdjustmentRecord { digest: hash(12), entry: "entry".into() };
    vec![
        (key(), Record::Run(run)),
        (key(), Record::Run(new)),
        (key(), Record::Run(tallied)),
        (StateKey::ImplicitRun(tenant(), "subject".into()), Record::ImplicitRun(implicit)),
        nesting(Some(under_way("", 18))),
        nesting(None),
        (StateKey::Adjustment(tenant(), "run".into()), Record::Adjustment(adjustment)),
    ]
}

fn subjects() -> Vec<(StateKey, Record)> {
    let inbox = labels(0).into_iter().zip(12..).map(|(label, until)| InboxLabel { label, until: Time(until) });
    let subject = SubjectStateRecord {
        quarantined: texts(["run-a", "run-b"]),
        unlisted: 14,
        void_before: Seq(15),
        inbox: inbox.collect(),
        generation: 16,
        generation_until: Time(17),
        latches: latches().into_iter().collect::<BTreeMap<_, _>>(),
    };
    let reported = |value, expires| Some(Reported { value, expires: Time(expires) });
    let signals = SignalRecord {
        risk_milli: reported(12, 13),
        queue_depth: reported(14, 15),
        budget_use_milli: reported(16, 17),
    };
    let signal = |scope: SignalScope, record| (StateKey::Signal(tenant(), scope.key()), Record::Signal(record));
    let nonce = MessageNonceRecord { seq: Seq(12), expires: Time(13) };
    vec![
        (StateKey::SubjectState(tenant(), "subject".into()), Record::SubjectState(subject)),
        signal(SignalScope::Tenant, signals),
        signal(SignalScope::Subject("subject".into()), SignalRecord { queue_depth: None, ..signals }),
        signal(SignalScope::Run("run".into()), SignalRecord { risk_milli: None, budget_use_milli: None, ..signals }),
        (StateKey::MessageNonce(tenant(), pair_text("sender", "nonce")), Record::MessageNonce(nonce)),
    ]
}

fn counted() -> Vec<(StateKey, Record)> {
    let budget = |n| BudgetRecord { window: n, reserved: n + 1, spent: n + 2 };
    let bucket = |n| Bucket {
        terms: RateTerms { calls: n, per_seconds: n + 1, burst: n + 2 },
        rate: RateRecord { credit: n + 3, at: Time(n + 4) },
    };
    let mut counts = RunCountsRecord::default();
    let mut count = |environment, name, counted| assert!(counts.entry(environment, name, counted).is_some());
    let periods = Unit::ALL.into_iter().flat_map(|unit| Period::ALL.map(|period| (unit, period)));
    for ((unit, period), n) in periods.zip(1..) {
        count("prod", "budget", Counted::Budget(unit, period, budget(10 * n)));
    }
    count("prod", "rate-a", Counted::Rate(RunRate { whole: bucket(201), share: Some(bucket(211)) }));
    count("prod", "rate-b", Counted::Rate(RunRate { whole: bucket(221), share: None }));
    count("staging", "calls", Counted::Calls(231));
    count("staging", "sum", Counted::Sum("0.5".into()));
    count("staging", "values", Counted::Distinct(vec![[232; 16], [233; 16]]));
    let added = AccumulatorRecord {
        count: 12,
        sum: "13.5".into(),
        distinct: BTreeSet::from([hash(14), hash(15)]),
        expires: Time(16),
    };
    vec![
        (StateKey::RunCounts(tenant(), "run".into()), Record::RunCounts(counts)),
        (StateKey::Accumulator(tenant(), "accumulator".into()), Record::Accumulator(added)),
        (StateKey::Budget(tenant(), "budget".into()), Record::Budget(budget(12))),
        (StateKey::Rate(tenant(), "rate".into()), Record::Rate(RateRecord { credit: 12, at: Time(13) })),
    ]
}

fn memory() -> Vec<(StateKey, Record)> {
    let entry = MemoryEntry {
        subject: "subject".into(),
        run_id: "run".into(),
        seq: Seq(12),
        event_id: "event".into(),
        value: hash(13),
        content_type: "text/plain".into(),
        external: true,
        expires: Time(14),
        classification: Sensitivity::Secret,
        version: 15,
        taint: labels(0),
    };
    let query = MemoryQuery {
        subject: "subject".into(),
        environment: "environment".into(),
        namespace: "namespace".into(),
        clearance: Sensitivity::Confidential,
        expires: Time(12),
    };
    let row = |key: MemoryKey<'_>, record| (StateKey::Memory(tenant(), key.text()), Record::Memory(record));
    let (environment, namespace) = ("environment", "namespace");
    let (digest, payload) = (SaltedKey::digest_of(environment, namespace, "key"), hash(13));
    let salted = |digest| SaltedKey { environment: environment.into(), namespace: namespace.into(), digest, payload };
    vec![
        row(MemoryKey::Entry(environment, namespace, "key"), MemoryRecord::Entry(entry.clone())),
        row(MemoryKey::Query("event"), MemoryRecord::Query(query)),
        row(MemoryKey::Quarantine(environment, namespace, "key"), MemoryRecord::Quarantine(Time(12))),
        row(
            MemoryKey::Aside(environment, namespace, "key"),
            MemoryRecord::Entry(MemoryEntry { external: false, taint: Vec::new(), ..entry }),
        ),
        row(MemoryKey::Salted("~alias"), MemoryRecord::Salted(salted(Some(digest)))),
        row(MemoryKey::Salted("~alias"), MemoryRecord::Salted(salted(None))),
        row(MemoryKey::AliasByDigest(&digest), MemoryRecord::Alias("~alias".into())),
        row(MemoryKey::AliasByPayload(&payload), MemoryRecord::Alias("~alias".into())),
    ]
}

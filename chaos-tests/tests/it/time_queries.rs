//! Invariant: a query for a period reads that period and not the ledger, and both orders list the same entries.

use std::ops::Range;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::dated_ledger::DatedLedger;
use assent_chaos_tests::support::real_cluster::CALL_MAX;
use assent_ledger::entry::Entry;
use assent_ledger::ids::Time;
use assent_sdk::{Client, ClientError, Deadline, v1};

fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

fn during(period: &Range<Time>, tenant: &str, run: &str) -> v1::EntriesRequest {
    let (from_time, until_time) = (period.start.to_string(), period.end.to_string());
    v1::EntriesRequest { from_time, until_time, tenant: tenant.into(), run_id: run.into(), ..Default::default() }
}

fn reversed(request: v1::EntriesRequest) -> v1::NewestEntriesRequest {
    let v1::EntriesRequest { from_seq, limit, tenant, run_id, r#type, verdict, tool, from_time, until_time, .. } =
        request;
    v1::NewestEntriesRequest {
        before_seq: 0,
        from_seq,
        limit,
        tenant,
        run_id,
        r#type,
        verdict,
        tool,
        from_time,
        until_time,
    }
}

async fn oldest_first(client: &Client, request: v1::EntriesRequest) -> Vec<v1::EntryRecord> {
    let (mut entries, mut all) = (client.entries(request, deadline()).await.unwrap(), Vec::new());
    while let Some(record) = entries.next().await.unwrap() {
        all.push(record);
    }
    all
}

async fn newest_first(client: &Client, request: v1::NewestEntriesRequest) -> Vec<v1::EntryRecord> {
    let (mut entries, mut all) = (client.newest_entries(request, deadline()).await.unwrap(), Vec::new());
    while let Some(record) = entries.next().await.unwrap() {
        all.push(record);
    }
    all
}

fn seqs(records: &[v1::EntryRecord]) -> Vec<u64> {
    records.iter().map(|record| record.seq).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_period_is_exact_in_both_orders_and_costs_its_own_entries() {
    let dir = tempfile::tempdir().unwrap();
    let mut ledger = DatedLedger::start(dir.path(), 7).await;
    let mut hours = Vec::new();
    for _ in 0..6 {
        hours.push(ledger.hour(150).await);
    }
    let (auditor, acme) = (ledger.client("auditor"), ledger.client("acme"));
    let records = oldest_first(&auditor, v1::EntriesRequest::default()).await;
    let all: Vec<Entry> = records.iter().map(|record| Entry::parse(&record.leaf).unwrap()).collect();
    let (first, late) = (all[0].time, hours[5].start);
    // Bounds on an entry's time and next to it, in a run that spans two hours, and periods without entries.
    let (inside, next) = (all[700].time, Time(all[700].time.0 + 1));
    let periods =
        [hours[2].clone(), first..late, inside..next, next..late, inside..inside, late..first, Time(0)..first];
    let probes = 2 * u64::from(ledger.size().ilog2() + 2);
    for period in &periods {
        for (client, tenant, run) in
            [(&auditor, "", ""), (&acme, "", ""), (&auditor, "small", ""), (&acme, "acme", "run-1")]
        {
            let is_visible = |entry: &Entry| match tenant {
                "" => std::ptr::eq(client, &auditor) || entry.tenant.as_str() != "small",
                _ => entry.tenant.as_str() == tenant && (run.is_empty() || entry.run_id.as_deref() == Some(run)),
            };
            let wanted = all.iter().filter(|entry| period.contains(&entry.time) && is_visible(entry));
            let mut expected: Vec<u64> = wanted.map(|entry| entry.seq.0).collect();
            let (request, before) = (during(period, tenant, run), ledger.examined());
            assert_eq!(seqs(&oldest_first(client, request.clone()).await), expected, "{request:?}");
            let between = ledger.examined();
            assert!(between - before <= expected.len() as u64 + probes, "{} for {request:?}", between - before);
            expected.reverse();
            assert_eq!(seqs(&newest_first(client, reversed(request.clone())).await), expected, "{request:?}");
            // The range is searched again for each page of 1000, whose last slice may be cut short.
            let overhead = probes + (expected.len() as u64 / 1000) * (probes + 256);
            assert!(ledger.examined() - between <= expected.len() as u64 + overhead, "{request:?}");
        }
    }
    pages_resume_anywhere(&acme, &(first..late)).await;
    let hashes = acme.leaf_hashes(0, records.len() as u64, deadline()).await.unwrap();
    assert!(hashes.iter().map(|hash| &hash.0[..]).eq(records.iter().map(|record| &record.leaf_hash[..])));
    bad_requests_are_named(&acme).await;
    ledger.stop().await;
}

/// Pages of seven end inside the index rows that a batch's entries share.
async fn pages_resume_anywhere(client: &Client, period: &Range<Time>) {
    for (run, kind) in [("run-1", ""), ("", "assent.run.opened"), ("run-2", "dare.tool.response")] {
        let request = v1::EntriesRequest { from_seq: 40, r#type: kind.into(), ..during(period, "", run) };
        let mut expected = seqs(&oldest_first(client, request.clone()).await);
        expected.reverse();
        assert!(expected.len() > 2);
        let (mut request, mut listed) = (v1::NewestEntriesRequest { limit: 7, ..reversed(request) }, Vec::new());
        assert_eq!(seqs(&newest_first(client, request.clone()).await), expected[..expected.len().min(7)]);
        loop {
            let page = client.newest_entries_page(request.clone(), deadline()).await.unwrap();
            listed.extend(seqs(&page.entries));
            request.before_seq = page.next_before_seq;
            if request.before_seq == 0 {
                break;
            }
        }
        assert_eq!(listed, expected);
    }
}

async fn bad_requests_are_named(client: &Client) {
    let none = v1::NewestEntriesRequest::default;
    for (request, expected) in [
        (v1::NewestEntriesRequest { limit: 1001, ..none() }, "MALFORMED"),
        (v1::NewestEntriesRequest { until_time: "noon".into(), ..none() }, "MALFORMED"),
        (v1::NewestEntriesRequest { tenant: "small".into(), ..none() }, "FORBIDDEN"),
    ] {
        let error = client.newest_entries_page(request, deadline()).await.unwrap_err();
        assert!(matches!(&error, ClientError::Refused { code, .. } if code == expected), "{error}");
    }
    let ahead = v1::NewestEntriesRequest { before_seq: u64::MAX, ..none() };
    let error = client.newest_entries_page(ahead, Deadline::after(Duration::from_secs(1))).await.unwrap_err();
    assert!(matches!(error, ClientError::Unavailable { .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_node_records_reads_once_and_then_stays_quiet() {
    let dir = tempfile::tempdir().unwrap();
    let mut ledger = DatedLedger::start(dir.path(), 5).await;
    ledger.hour(3).await;
    let auditor = ledger.client("auditor");
    let of_type = |kind: &str| v1::EntriesRequest { tenant: "acme".into(), r#type: kind.into(), ..Default::default() };
    let decision = Entry::parse(&oldest_first(&auditor, of_type("dare.policy.decision")).await[0].leaf).unwrap();
    auditor.payloads("acme", &[decision.payloads[0].commitment; 300], false, deadline()).await.unwrap();
    assert_eq!(oldest_first(&auditor, of_type("assent.payload.read")).await, []);
    ledger.hour(0).await;
    let follow = v1::EntriesRequest { follow: true, ..of_type("assent.payload.read") };
    let (mut counts, mut payloads) = (auditor.entries(follow, deadline()).await.unwrap(), 0);
    // The two requests may fall into different minutes.
    while payloads < 300 {
        let record = tokio::time::timeout(CALL_MAX, counts.next()).await.unwrap().unwrap().unwrap();
        payloads += Entry::parse(&record.leaf).unwrap().body.get("payloads").unwrap().as_int().unwrap();
    }
    assert_eq!(payloads, 300);
    ledger.hour(0).await;
    assert!(tokio::time::timeout(Duration::from_secs(2), counts.next()).await.is_err());
    drop(counts);
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement, not a check: docs/performance.md"]
async fn one_hour_query_cost() {
    const SAMPLES: usize = 21;
    const HOUR_CALLS: u64 = 3333;
    let hours: u32 = std::env::var("ASSENT_HOURS").map_or(100, |text| text.parse().unwrap());
    let temp = tempfile::tempdir().unwrap();
    let kept = std::env::var_os("ASSENT_KEEP").map(PathBuf::from);
    let mut ledgers = Vec::new();
    for (name, hours) in [("small", hours.div_ceil(10)), ("large", hours)] {
        let dir = kept.as_deref().unwrap_or(temp.path()).join(name);
        let (mut ledger, mut periods, start) = (DatedLedger::start(&dir, hours + 1).await, Vec::new(), Instant::now());
        for _ in 0..hours {
            periods.push(ledger.hour(HOUR_CALLS).await);
        }
        println!("{}: {} entries, written in {:.0?}", dir.display(), ledger.size(), start.elapsed());
        ledgers.push((ledger, periods));
    }
    for (what, name, is_reversed) in [
        ("whole ledger", "auditor", false),
        ("whole ledger, newest first", "auditor", true),
        ("tenant with 99 %", "acme", false),
        ("tenant with 1 %", "small", false),
    ] {
        let clients: Vec<Client> = ledgers.iter().map(|(ledger, _)| ledger.client(name)).collect();
        let mut samples = [Vec::new(), Vec::new()];
        // In turns, so that other load affects both alike, and across the hours, so that the cache does not favour one of them.
        for sample in 0..SAMPLES {
            for (((ledger, periods), client), samples) in ledgers.iter().zip(&clients).zip(&mut samples) {
                let request = during(&periods[sample * periods.len() / SAMPLES], "", "");
                let (before, start) = (ledger.examined(), Instant::now());
                let listed = match is_reversed {
                    true => newest_first(client, reversed(request)).await,
                    false => oldest_first(client, request).await,
                };
                samples.push((start.elapsed(), listed.len(), ledger.examined() - before));
            }
        }
        let [small, large] = samples.map(|mut samples| *samples.select_nth_unstable(SAMPLES / 2).1);
        let ratio = large.0.div_duration_f64(small.0);
        println!("{what}: median (time, listed, examined) {small:.1?} and {large:.1?}, ratio {ratio:.2}");
    }
    for (ledger, _) in ledgers {
        ledger.stop().await;
    }
}

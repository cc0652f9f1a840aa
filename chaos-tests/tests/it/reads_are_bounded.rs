//! Invariant: a client's first call does not read the system chain, and long reads share a node and stop with their callers.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call, token_of};
use assent_ledger::entry::EntryView;
use assent_proto::v1::control_client::ControlClient;
use assent_proto::v1::state_client::StateClient;
use assent_sdk::{Client, Deadline, v1};
use futures::StreamExt;

use crate::streams_never_end_silently::{code, ledger};

fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

async fn one_node(name: &str) -> RealCluster {
    RealCluster::create(name, |spec| spec.nodes = 1).await
}

fn slices(real: &RealCluster) -> u64 {
    metric(real.cluster.node(0).unwrap().ports.http, "assent_scan_slices_total")
}

async fn channel(real: &RealCluster) -> tonic::transport::Channel {
    RawClient::connect(&real.keys_dir(), real.cluster.node(0).unwrap().ports.client).await.unwrap().channel()
}

/// Records `count` system entries.
async fn age(real: &RealCluster, count: usize) {
    let token = std::fs::read_to_string(real.keys_dir().join("operator.token")).unwrap();
    let control = ControlClient::new(channel(real).await);
    let record = |n| {
        let request = v1::RecordStorageCheckRequest {
            request_id: Client::request_id().unwrap(),
            storage: format!("bucket-{n}"),
            write_once: "configured".to_owned(),
            reason: "test".to_owned(),
        };
        let (mut control, request) = (control.clone(), with_token(token.trim_end(), request));
        async move { control.record_storage_check(request).await.unwrap() }
    };
    futures::stream::iter(0..count).map(record).buffer_unordered(200).count().await;
}

async fn system_entries(client: &Client, kind: &str) -> Vec<v1::EntryRecord> {
    let request = v1::EntriesRequest { tenant: "-".to_owned(), r#type: kind.to_owned(), ..Default::default() };
    let (mut entries, mut all) = (client.entries(request, deadline()).await.unwrap(), Vec::new());
    while let Some(record) = entries.next().await.unwrap() {
        all.push(record);
    }
    all
}

/// One verified decision by a client that has no connection and no keys yet.
async fn first_call(real: &RealCluster) -> Duration {
    let client = real.agent(TENANT);
    let start = Instant::now();
    assert!(client.evaluate(allowed_call(0), deadline()).await.unwrap().receipt.is_some());
    start.elapsed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_first_call_scans_nothing_even_after_a_restart() {
    let mut real = one_node("first-call").await;
    age(&real, 600).await;
    real.cluster.stop(0).await.unwrap();
    real.cluster.start(0).unwrap();
    real.cluster.leader().await.unwrap();
    let before = slices(&real);
    first_call(&real).await;
    assert_eq!(slices(&real), before);

    let agent = real.agent(TENANT);
    let body =
        |record: &v1::EntryRecord| EntryView::parse(&record.leaf).unwrap().body_value().unwrap().to_bytes().unwrap();
    let keyring = agent.keyring(0, deadline()).await.unwrap();
    assert_eq!(keyring.genesis, body(&system_entries(&agent, "assent.ledger.created").await[0]));
    let recorded: Vec<_> = system_entries(&agent, "assent.key.endorsed").await.iter().map(body).collect();
    assert_eq!(keyring.changes.iter().map(|change| change.endorsement.to_vec()).collect::<Vec<_>>(), recorded);
    assert!(slices(&real) >= before + 6, "reading the chain is counted");

    let request = with_token(&token_of(TENANT), v1::KeyringRequest { min_size: u64::MAX });
    assert_eq!(code(&ledger(&real, 0).await.keyring(request).await.unwrap_err()), "BEHIND");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scans_wait_for_their_own_credential_and_stop_with_their_caller() {
    const SCANS: u64 = 200;
    const SLICES_EACH: u64 = 16;
    const ENTRIES: usize = SLICES_EACH as usize * 256;
    let real = one_node("scans").await;
    real.settle_tenant("borealis").await;
    age(&real, ENTRIES).await;
    let (greedy, before) = (ledger(&real, 0).await, slices(&real));
    let open = |_| {
        let nothing = v1::EntriesRequest { tool: "no.such.tool".to_owned(), ..Default::default() };
        let mut greedy = greedy.clone();
        async move { greedy.entries(with_token(&token_of(TENANT), nothing)).await.unwrap() }
    };
    let scans = futures::future::join_all((0..SCANS).map(open)).await;

    // Without a limit per credential, this listing would advance no faster than the others and end after them.
    assert_eq!(system_entries(&real.agent("borealis"), "assent.storage.checked").await.len(), ENTRIES);
    drop(scans);
    // This one takes turns with the scans of its credential: had they continued, they would be complete before it is.
    assert_eq!(system_entries(&real.agent(TENANT), "assent.storage.checked").await.len(), ENTRIES);
    let run = slices(&real) - before;
    assert!(run < SCANS * SLICES_EACH, "{run} slices");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_reads_nothing_until_its_tenant_has_an_entry() {
    let real = one_node("idle-stream").await;
    real.settle_tenant("quiet").await;
    let call = async |tenant, n| real.agent(tenant).evaluate(allowed_call(n), deadline()).await.unwrap().response.seq;
    let from_seq = call("quiet", 0).await;
    let request = v1::EntriesRequest { tenant: "quiet".to_owned(), from_seq, follow: true, ..Default::default() };
    let mut node = ledger(&real, 0).await;
    let mut stream = node.entries(with_token(&token_of("quiet"), request)).await.unwrap().into_inner();
    assert_eq!(stream.message().await.unwrap().unwrap().seq, from_seq);
    let before = slices(&real);
    for n in 0..20 {
        call(TENANT, n).await;
    }
    // The expiry of the first call's token may add an entry.
    assert!(slices(&real) <= before + 1, "{} slices", slices(&real) - before);
    let next = call("quiet", 1).await;
    let mut seq = from_seq;
    while seq < next {
        seq = stream.message().await.unwrap().unwrap().seq;
    }
    assert_eq!(seq, next);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_are_whole_across_slices() {
    let real = RealCluster::create("lists", |spec| (spec.nodes, spec.seal_entries) = (1, 100_000)).await;
    let agent = real.agent(TENANT);
    let call = |n| agent.evaluate(v1::EvaluateRequest { run_id: format!("run-{n:03}"), ..allowed_call(n) }, deadline());
    let decisions: Vec<_> = futures::stream::iter(0..600).map(call).buffered(100).map(Result::unwrap).collect().await;
    let mut seqs: Vec<u64> = decisions.iter().map(|decision| decision.response.seq).collect();
    seqs.sort_unstable();
    let mut state = StateClient::new(channel(&real).await);
    let page = |limit, after: &str| {
        with_token(&token_of(TENANT), v1::ListRequest { limit, after: after.to_owned(), ..Default::default() })
    };
    for limit in [256, 300, 599] {
        let first = state.runs(page(limit, "")).await.unwrap().into_inner();
        let rest = state.runs(page(1000, &first.next_after)).await.unwrap().into_inner();
        assert_eq!((first.runs.len(), rest.next_after.as_str()), (limit as usize, ""));
        let names = first.runs.into_iter().chain(rest.runs).map(|run| run.run_id);
        assert!(names.eq((0..600).map(|n| format!("run-{n:03}"))));

        let first = state.intents(page(limit, "")).await.unwrap().into_inner();
        let rest = state.intents(page(1000, &first.next_after)).await.unwrap().into_inner();
        assert_eq!(first.intents.iter().chain(&rest.intents).map(|intent| intent.seq).collect::<Vec<_>>(), seqs);
    }

    let operator = real.cluster.client().unwrap();
    for n in 0..20 {
        call(n).await.unwrap();
        // Refused if the periodic seal came first.
        let _ = operator.seal_now(v1::SealNowRequest::default(), deadline()).await;
    }
    assert_eq!(agent.seals(0, 17, deadline()).await.unwrap().len(), 17);
    let seals = agent.seals(0, 0, deadline()).await.unwrap();
    assert!(seals.len() >= 20 && seals.windows(2).all(|pair| pair[0].size == pair[1].start));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement, not a check: docs/performance.md"]
async fn first_call_cost() {
    const SAMPLES: usize = 201;
    let mut ledgers = Vec::new();
    for count in [100, 100_000] {
        let real = one_node(&format!("first-call-{count}")).await;
        age(&real, count - system_entries(&real.agent(TENANT), "").await.len()).await;
        let start = Instant::now();
        let listed = system_entries(&real.agent(TENANT), "").await.len();
        println!("reading the chain of {listed} system entries: {:?}", start.elapsed());
        ledgers.push((real, Vec::new()));
    }
    // In turns, so that other load on the machine affects both alike.
    for _ in 0..SAMPLES {
        for (real, samples) in &mut ledgers {
            samples.push(first_call(real).await);
        }
    }
    let median = |(_, samples): &mut (RealCluster, Vec<Duration>)| *samples.select_nth_unstable(SAMPLES / 2).1;
    let medians: Vec<_> = ledgers.iter_mut().map(median).collect();
    println!("median first call: {medians:?}, ratio {:.3}", medians[1].div_duration_f64(medians[0]));
}

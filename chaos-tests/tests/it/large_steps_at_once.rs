//! Invariant: whatever arrives at the same moment, however large, is recorded or refused one by one; the nodes stay within their memory, and
//! start again.

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT};
use assent_sdk::{ClientError, Deadline, v1};
use futures::future::join_all;
use tokio::sync::Barrier;

/// Together 54 MB: what one Raft entry may have, several times over.
const STEPS: usize = 60;
const STEP_BYTES: usize = 900_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_burst_of_large_steps_is_recorded_or_refused_one_by_one() {
    let mut real = RealCluster::create("large-steps", |_| ()).await;
    real.cap();
    let agent = real.agent(TENANT);
    let run_id = "large".to_owned();
    let open = v1::OpenRunRequest { run_id: run_id.clone(), subject: SUBJECT.to_owned(), ..Default::default() };
    agent.open_run(open, Deadline::after(CALL_MAX)).await.unwrap();

    let together = Barrier::new(STEPS);
    let record = |number: usize| {
        let (agent, together, run_id) = (real.agent(TENANT), &together, run_id.clone());
        async move {
            let step = v1::RecordStepRequest {
                run_id,
                subject: SUBJECT.to_owned(),
                kind: v1::StepKind::Retrieval.into(),
                source: "library".to_owned(),
                content_type: "text/plain".to_owned(),
                content: vec![b'a' + (number % 26) as u8; STEP_BYTES].into(),
                ..Default::default()
            };
            together.wait().await;
            agent.record_step(step, Deadline::after(CALL_MAX)).await
        }
    };
    let answers = join_all((0..STEPS).map(record)).await;
    let recorded: Vec<u64> = answers.iter().flatten().map(|answer| answer.first_seq).collect();
    for error in answers.iter().filter_map(|answer| answer.as_ref().err()) {
        assert!(matches!(error, ClientError::NotAccepted { .. } | ClientError::OutcomeUnknown { .. }), "{error}");
    }
    println!("{} of {STEPS} steps are recorded", recorded.len());
    assert!(!recorded.is_empty());

    let size = recorded.iter().max().unwrap() + 1;
    real.cluster.wait_converged(size).await.unwrap();
    real.cluster.stop_all().await.unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let load = real.load(2);
    load.more(5).await;
    load.stop().await;
}

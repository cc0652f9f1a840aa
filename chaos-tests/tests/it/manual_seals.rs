//! Invariant: a manual seal does not fail because another seal came first, and every seal can be listed.

use std::collections::BTreeSet;
use std::time::Duration;

use assent_chaos_tests::support::raw_client::RawClient;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_sdk::{Client, Deadline, v1};
use assent_testkit::commands::Program;
use futures::future::join_all;
use v1::admin_client::AdminClient;

use super::sick_nodes::until;

/// The seal's position, or the code of the refusal. It is retried only for causes other than sealing, such as an election.
async fn seal(real: &RealCluster, node: usize, id: &str, deadline: Option<Duration>) -> Result<u64, String> {
    let token = std::fs::read_to_string(real.keys_dir().join("operator.token")).unwrap();
    let raw = RawClient::connect(&real.keys_dir(), real.cluster.node(node).unwrap().ports.client).await.unwrap();
    let mut code = String::new();
    for _ in 0..100 {
        let mut request = tonic::Request::new(v1::SealNowRequest { request_id: id.to_owned() });
        request.metadata_mut().insert("authorization", format!("Bearer {}", token.trim_end()).parse().unwrap());
        if let Some(deadline) = deadline {
            request.set_timeout(deadline);
        }
        code = match AdminClient::new(raw.channel()).seal_now(request).await {
            Ok(sealed) => return Ok(sealed.get_ref().first_seq),
            Err(status) => status.metadata().get("assent-code").map_or("", |code| code.to_str().unwrap()).to_owned(),
        };
        if code.contains("SEAL") {
            break;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    Err(code)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_seals_take_turns_or_get_a_retryable_refusal() {
    let mut real = RealCluster::create("manual-seals", |_| ()).await;
    real.cluster.stop_all().await.unwrap();
    for node in 0..3 {
        real.cluster.edit_config(node, |text| text + "\n[limits]\nrequest_ms_max = 120000\n").unwrap();
    }
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let new_ids = || [(); 6].map(|()| Client::request_id().unwrap());

    let ids = new_ids();
    let on_all_nodes = || join_all(ids.iter().enumerate().map(|(n, id)| seal(&real, n % 3, id, None)));
    let sealed = on_all_nodes().await;
    assert_eq!(sealed.iter().flatten().collect::<BTreeSet<_>>().len(), ids.len(), "{sealed:?}");
    assert_eq!(on_all_nodes().await, sealed, "a retry seals nothing more");

    let follower = (real.cluster.leader().await.unwrap() + 1) % 3;
    until("a caller with a deadline is refused", async || {
        let ids = new_ids();
        let answers = join_all(ids.iter().map(|id| seal(&real, follower, id, Some(Duration::from_secs(60))))).await;
        let refusals: Vec<_> = answers.into_iter().filter_map(Result::err).collect();
        assert!(refusals.iter().all(|code| code == "SEAL_PENDING"), "{refusals:?}");
        !refusals.is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_lists_more_than_one_page_of_seals() {
    let real = RealCluster::create("many-seals", |spec| spec.nodes = 1).await;
    let client = real.cluster.client().unwrap();
    for _ in 0..258 {
        client.seal_now(Default::default(), Deadline::after(CALL_MAX)).await.unwrap();
    }
    let list = async |options: &[&str]| {
        let args = [&["--config", "client.toml", "--json", "seals"], options].concat();
        let output = real.cluster.commands().output(Program::Assent, &args).await.unwrap();
        (serde_json::from_str::<Vec<serde_json::Value>>(&output.out).unwrap(), output.err)
    };
    let ((page, notice), (more, _)) = (list(&[]).await, list(&["--limit", "257"]).await);
    assert_eq!((page.len(), more.len()), (256, 257));
    assert_eq!(more[256]["start"], page[255]["size"]);
    assert!(notice.contains(&format!("--from {} ", more[256]["size"].as_str().unwrap())), "{notice}");
    assert!(list(&["--limit", "1000"]).await.0.len() >= 258);
}

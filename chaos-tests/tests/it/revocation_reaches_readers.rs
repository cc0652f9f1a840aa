//! Invariant: a revoked credential reads nothing more, neither from an open stream nor from a node that has missed the revocation.

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::raw_client::with_token;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call, token_of};
use assent_sdk::{Deadline, v1};

use super::every_command::doors::HttpClient;
use super::streams_never_end_silently::{code, decisions, follow, ledger, until_error};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_streams_end_when_their_credential_is_revoked() {
    let real = RealCluster::create("revoked-streams", |spec| spec.nodes = 1).await;
    let mut ledger = ledger(&real, 0).await;
    let (following, deciding) = (follow(&mut ledger).await, decisions(&mut ledger).await);
    let (tenant, name) = (TENANT.to_owned(), "agents".to_owned());
    let request = v1::RevokeCredentialRequest { tenant, name, ..Default::default() };
    real.cluster.client().unwrap().revoke_credential(request, Deadline::after(CALL_MAX)).await.unwrap();

    let (records, error) = until_error(following).await;
    assert_eq!(error, "UNAUTHENTICATED");
    assert!(!records.iter().any(|record| String::from_utf8_lossy(&record.leaf).contains("credential.revoked")));
    assert_eq!(until_error(deciding).await.1, "UNAUTHENTICATED");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_quorum_refuses_payloads_and_lists_but_serves_diagnostics() {
    let mut real = RealCluster::create("cut-off-reads", |_| ()).await;
    let (token, deadline) = (token_of(TENANT), || Deadline::after(CALL_MAX));
    real.agent(TENANT).evaluate(allowed_call(0), deadline()).await.unwrap();
    let payload = format!("/v1/payloads/{}", "0".repeat(64));
    let refused =
        [payload.as_str(), "/v1/entries", "/v1/kill-switches", "/v1/approvals", "/v1/intents", "/v1/archive/links"];
    for is_leader in [true, false] {
        let leader = real.cluster.leader().await.unwrap();
        let left = if is_leader { leader } else { (leader + 1) % 3 };
        let ports = real.cluster.node(left).unwrap().ports;
        let http = HttpClient::of(&real.keys_dir(), ports.http_api, true);
        health::wait(ports.http, "/health/ready", "\"ready\":true").await;
        assert_eq!(http.request("GET", "/v1/kill-switches", &token, None).await.0, 200);
        let mut ledger = ledger(&real, left).await;
        let following = follow(&mut ledger).await;

        real.kill_at_once(&[(left + 1) % 3, (left + 2) % 3]);
        assert_eq!(until_error(following).await.1, "NO_LEADER");
        let request = with_token(&token, v1::EntriesRequest::default());
        assert_eq!(code(&ledger.entries(request).await.unwrap_err()), "NO_LEADER");
        for path in refused {
            let (status, answer) = http.request("GET", path, &token, None).await;
            assert_eq!((status, answer["code"].as_str()), (503, Some("NO_LEADER")), "{path}: {answer}");
        }
        let (operator, trust) = (real.cluster.client().unwrap(), real.cluster.trust().unwrap());
        operator.cluster_info(deadline()).await.unwrap();
        operator.examine(deadline()).await.unwrap();
        operator.seals(0, 0, deadline()).await.unwrap();
        trust.extend(&operator).await.unwrap();

        real.cluster.start_all().unwrap();
        for node in real.cluster.nodes() {
            health::wait(node.ports.http, "/health/ready", "\"ready\":true").await;
        }
    }
}

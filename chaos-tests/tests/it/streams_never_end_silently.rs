//! Invariant: a stream that a stopping node cuts ends with an error, and the client resumes a listing on another node.

use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call, token_of};
use assent_proto::v1::ledger_client::LedgerClient;
use assent_sdk::{Client, Deadline, v1};
use futures::StreamExt;
use tokio::time::timeout;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Status, Streaming};

/// A connection to one node, without retries.
pub(super) async fn ledger(real: &RealCluster, node: usize) -> LedgerClient<Channel> {
    let port = real.cluster.node(node).unwrap().ports.client;
    LedgerClient::new(RawClient::connect(&real.keys_dir(), port).await.unwrap().channel())
}

/// A stream that follows the tenant's entries.
pub(super) async fn follow(ledger: &mut LedgerClient<Channel>) -> Streaming<v1::EntryRecord> {
    let request = v1::EntriesRequest { follow: true, ..Default::default() };
    ledger.entries(with_token(&token_of(TENANT), request)).await.unwrap().into_inner()
}

/// A stream of decisions that has answered one request and waits for more.
pub(super) async fn decisions(ledger: &mut LedgerClient<Channel>) -> Streaming<v1::EvaluateResult> {
    let call = v1::EvaluateRequest { request_id: Client::request_id().unwrap(), ..allowed_call(0) };
    let requests = futures::stream::iter([call]).chain(futures::stream::pending());
    let mut results = ledger.evaluate_stream(with_token(&token_of(TENANT), requests)).await.unwrap().into_inner();
    results.message().await.unwrap().unwrap();
    results
}

/// Reads a stream to its end, which must be an error; returns the messages and the error's code.
pub(super) async fn until_error<T>(mut stream: Streaming<T>) -> (Vec<T>, String) {
    let mut messages = Vec::new();
    loop {
        match timeout(CALL_MAX, stream.message()).await.expect("the stream stays open") {
            Ok(message) => messages.push(message.expect("the stream ended without an error")),
            Err(status) => return (messages, code(&status)),
        }
    }
}

pub(super) fn code(status: &Status) -> String {
    status.metadata().get("assent-code").unwrap_or_else(|| panic!("{status:?}")).to_str().unwrap().to_owned()
}

/// A connection whose small flow-control window makes a listing wait for its reader.
async fn narrow(real: &RealCluster) -> LedgerClient<Channel> {
    let read = |name: &str| std::fs::read(real.keys_dir().join(name)).unwrap();
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read("ca.pem")));
    let tls = tls.identity(Identity::from_pem(read("client.pem"), read("client.key")));
    let endpoint = Endpoint::from_shared(format!("https://{}", real.cluster.node(0).unwrap().endpoint())).unwrap();
    LedgerClient::new(endpoint.tls_config(tls).unwrap().initial_stream_window_size(1024).connect().await.unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_node_fails_its_streams_and_the_client_resumes_on_another() {
    let mut real = RealCluster::create("cut-streams", |_| ()).await;
    real.make_leader(0).await;
    let (agent, deadline) = (real.agent(TENANT), || Deadline::after(CALL_MAX));
    for batch in 0..10 {
        let calls = (0..100).map(|n| agent.evaluate(allowed_call(batch * 100 + n), deadline()));
        futures::future::try_join_all(calls).await.unwrap();
    }
    let mut first = ledger(&real, 0).await;
    let (following, deciding) = (follow(&mut first).await, decisions(&mut first).await);
    let request = with_token(&token_of(TENANT), v1::EntriesRequest::default());
    let listing = narrow(&real).await.entries(request).await.unwrap().into_inner();
    let request = v1::EntriesRequest { follow: true, ..Default::default() };
    let operator = real.cluster.client().unwrap();
    let mut resuming = operator.entries(request, deadline()).await.unwrap();
    assert_eq!(resuming.next().await.unwrap().unwrap().seq, 0);

    let (last, awaited) = tokio::sync::watch::channel(u64::MAX);
    let reader = tokio::spawn(async move {
        for seq in 1.. {
            assert_eq!(resuming.next().await.unwrap().expect("following never ends").seq, seq);
            if seq >= *awaited.borrow() {
                break;
            }
        }
    });
    let (stopped, ()) = tokio::join!(real.cluster.stop(0), async {
        assert_eq!(until_error(following).await.1, "STOPPING");
        assert_eq!(until_error(deciding).await.1, "STOPPING");
        assert_eq!(until_error(listing).await.1, "STOPPING");
    });
    stopped.unwrap();
    last.send(agent.evaluate(allowed_call(0), deadline()).await.unwrap().response.seq + 1).unwrap();
    agent.evaluate(allowed_call(1), deadline()).await.unwrap();
    timeout(CALL_MAX, reader).await.unwrap().unwrap();
}

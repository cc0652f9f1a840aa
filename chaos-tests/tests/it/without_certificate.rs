//! Invariant: HTTP/JSON takes callers without a certificate only where the operator says so, and then by their token alone.

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};

use super::every_command::doors::HttpClient;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_alone_is_enough_where_the_operator_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(folder.path()) };
    let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    let token = std::fs::read_to_string(cluster.keys_dir().join("operator.token")).unwrap();
    let port = cluster.node(0).unwrap().ports.http_api;
    let ask = |token: String| {
        let client = HttpClient::of(&cluster.keys_dir(), port, false);
        tokio::spawn(async move { client.request("GET", "/v1/runs?tenant=-", token.trim_end(), None).await.0 })
    };
    assert!(ask(token.clone()).await.is_err(), "there is no answer without a certificate");

    let is_open = |text: String| text.replace("http_api = ", "http_api_certificates = false\nhttp_api = ");
    cluster.stop(0).await.unwrap();
    cluster.edit_config(0, is_open).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_ready().await.unwrap();
    let ask = |token: String| {
        let client = HttpClient::of(&cluster.keys_dir(), port, false);
        async move { client.request("GET", "/v1/runs?tenant=-", token.trim_end(), None).await.0 }
    };
    assert_eq!((ask(token).await, ask(String::new()).await), (200, 401));
    cluster.stop_all().await.unwrap();
}

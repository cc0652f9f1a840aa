//! Invariant: a call that a quota refuses does not run, and its caller learns which quota it was.

use std::sync::Mutex;

use super::*;

/// An MCP server that notes the method of each request.
async fn mcp_server(methods: Arc<Mutex<Vec<Value>>>) -> u16 {
    let respond = move |body: String| {
        let message: Value = serde_json::from_str(&body).unwrap();
        methods.lock().unwrap().push(message["method"].clone());
        std::future::ready(axum::Json(json!({"jsonrpc": "2.0", "id": message["id"], "result": {"tools": []}})))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
    port
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_short_delay_is_awaited_and_a_long_one_is_a_429() {
    let directory = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(directory.path().join("cluster")) };
    let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    settle(&cluster, directory.path(), ("prod", POLICY)).await;
    let service = Service::start();
    let methods = Arc::default();
    let (web, mcp) = (service.port, mcp_server(Arc::clone(&methods)).await);
    let settings = format!(
        "tools.web.http = {{method = 'POST', url = 'http://127.0.0.1:{web}/'}}\nmcp.prod.url = 'http://127.0.0.1:{mcp}/'"
    );
    let gateway = Gateway::with(directory.path(), &settings);
    let limit = async |quota: &str, limit| {
        let set = vec![v1::QuotaLimit { quota: quota.to_owned(), limit: Some(limit), unlimited: false }];
        let request = v1::SetQuotasRequest { tenant: TENANT.to_owned(), set, ..Default::default() };
        cluster.client().unwrap().set_quotas(request, until()).await.unwrap();
    };
    let send = async |path: &str, body: Value| {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let request = client.post(format!("http://127.0.0.1:{}{path}", gateway.port)).body(body.to_string());
        let response = request.header("content-type", "application/json").send().await.unwrap();
        let delay = response.headers().get("retry-after").map(|value| value.to_str().unwrap().to_owned());
        let (status, text) = (response.status().as_u16(), response.text().await.unwrap());
        assert_eq!(delay.is_some(), status == 429 && text.contains("retry in"), "{text}");
        assert!(delay.is_none_or(|seconds| text.contains(&format!("retry in {seconds} s"))), "{text}");
        (status, text)
    };
    let call = |n: usize| json!({"tool": "web", "arguments": {"mode": "yes", "n": n}});

    limit("requests_per_second", 2).await;
    for n in 0..5 {
        let (status, text) = send("/v1/call", call(n)).await;
        assert_eq!((status, service.asked()), (200, n + 1), "{text}");
    }
    // One call uses up this rate for minutes.
    limit("bytes_per_second", 1).await;
    send("/v1/data/assent/decision", json!({"input": call(7)})).await;
    let (status, text) = send("/v1/call", call(8)).await;
    assert!(status == 429 && text.contains("bytes_per_second (limit 1); retry in"), "{status} {text}");
    limit("bytes_per_second", 1 << 30).await;
    limit("stored_bytes_per_day", 0).await;
    let (status, text) = send("/v1/call", call(5)).await;
    assert!(status == 429 && text.contains("unasked") && text.contains("stored_bytes_per_day"), "{status} {text}");
    let (_, text) = send("/v1/data/assent/decision", json!({"input": call(6)})).await;
    assert!(text.contains(r#""allow":false"#) && text.contains("stored_bytes_per_day"), "{text}");
    let params = json!({"name": "web", "arguments": {"mode": "yes"}});
    let (_, text) =
        send("/mcp/prod", json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})).await;
    assert!(text.contains(r#""isError":true"#) && text.contains("stored_bytes_per_day"), "{text}");
    assert_eq!(service.asked(), 5);
    assert_eq!(*methods.lock().unwrap(), ["tools/list"]);
}

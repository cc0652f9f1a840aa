//! Invariant: the metrics count what the gateway did, name no caller or tool, and their port runs no tool.

use super::*;

fn request(port: u16, line: &str) -> String {
    let (until, mut response) = (Instant::now() + Duration::from_secs(30), String::new());
    let mut stream = loop {
        match TcpStream::connect(("127.0.0.1", port)) {
            Ok(stream) => break stream,
            Err(error) => assert!(Instant::now() < until, "{error}"),
        }
    };
    write!(stream, "{line} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: 0\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_and_decisions_are_counted_on_a_separate_port() {
    let folder = tempfile::tempdir().unwrap();
    let mut spec = ClusterSpec::new(folder.path().join("cluster"));
    spec.nodes = 1;
    let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    settle(&cluster, folder.path(), ("prod", POLICY)).await;
    let (service, port) = (Service::start(), assent_testkit::ports::free(1).unwrap()[0]);
    let tool = format!("tools.web.http = {{ method = \"POST\", url = \"http://127.0.0.1:{}/web\" }}", service.port);
    let gateway = Gateway::with(folder.path(), &format!("metrics_listen = \"127.0.0.1:{port}\"\n{tool}"));
    for (mode, status) in [("yes", "done"), ("again", "done"), ("no", "denied")] {
        assert_eq!(gateway.call(&json!({"tool": "web", "arguments": {"mode": mode}}))["status"], status);
    }
    request(gateway.port, "POST /mcp/chosen-by-the-caller");

    let metrics = request(port, "GET /metrics");
    for line in [
        r#"assent_gateway_requests_total{route="/v1/call",code="200"} 2"#,
        r#"assent_gateway_requests_total{route="/v1/call",code="403"} 1"#,
        r#"assent_gateway_request_seconds_count{route="/v1/call"} 3"#,
        r#"assent_gateway_request_seconds_count{route="/mcp"} 1"#,
        r#"assent_gateway_decisions_total{verdict="allow"} 2"#,
        r#"assent_gateway_decisions_total{verdict="deny"} 1"#,
        "# TYPE assent_gateway_calls_in_flight gauge",
    ] {
        assert!(metrics.lines().any(|found| found == line), "{line} is missing in\n{metrics}");
    }
    assert!([SUBJECT, "web", "chosen"].iter().all(|name| !metrics.contains(name)), "{metrics}");
    for (port, line, status) in [
        (port, "GET /health/ready", "200"),
        (gateway.port, "GET /health/ready", "200"),
        (port, "POST /v1/call", "404"),
        (gateway.port, "GET /metrics", "404"),
    ] {
        assert!(request(port, line).starts_with(&format!("HTTP/1.1 {status}")), "{line}");
    }
}

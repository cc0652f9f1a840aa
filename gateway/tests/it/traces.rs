//! Invariant: a call that belongs to a trace can be followed from its caller to the disks of the followers, and its entry names the trace.
//!
//! With `ASSENT_COLLECTOR` (a URL for OTLP) and `ASSENT_COLLECTED` (the file that this collector writes) the spans go through a collector that runs
//! already, and the trace is printed: `tests/tracing/check.sh`.

use std::collections::BTreeMap;

use assent_ledger::entry::EntryView;
use assent_ledger::hash::leaf_hash;
use assent_telemetry::receiver::{ReceivedSpan, Receiver};
use assent_telemetry::{Settings, Tracer, call};

use super::*;

/// What must not be in any span.
const SECRET: &str = "what the model said";

/// Where spans go, and how they are read back.
enum Collector {
    Own(Receiver),
    File(PathBuf),
}

impl Collector {
    fn find() -> (Collector, String) {
        match (std::env::var("ASSENT_COLLECTOR"), std::env::var("ASSENT_COLLECTED")) {
            (Ok(url), Ok(file)) => (Collector::File(file.into()), url),
            _ => {
                let (receiver, url) = Receiver::start().unwrap();
                (Collector::Own(receiver), url)
            }
        }
    }

    fn spans(&self) -> Vec<ReceivedSpan> {
        match self {
            Collector::Own(receiver) => receiver.spans(),
            Collector::File(path) => {
                let text = std::fs::read_to_string(path).unwrap_or_default();
                // The last line may be half written.
                text.lines().filter_map(|line| serde_json::from_str(line).ok()).flat_map(|line| read(&line)).collect()
            }
        }
    }

    /// The spans of a trace, once each node has synced and applied, and what is above each of them has come.
    fn trace(&self, trace_id: &str) -> Vec<ReceivedSpan> {
        let until = Instant::now() + Duration::from_secs(30);
        loop {
            let mut spans = self.spans();
            spans.retain(|span| span.trace_id == trace_id);
            let done = |name: &str| spans.iter().filter(|span| span.name == name).count();
            let is_hung = |span: &ReceivedSpan| spans.iter().any(|above| above.span_id == span.parent_id);
            let roots: Vec<&str> = spans.iter().filter(|s| !is_hung(s)).map(|span| span.name.as_str()).collect();
            // The decision and what came of it, on three nodes each.
            if done("apply") == 6 && done("fsync") == 6 && roots == ["agent"] {
                return spans;
            }
            assert!(Instant::now() < until, "not all spans have come: {spans:#?}");
            thread::sleep(Duration::from_millis(200));
        }
    }
}

/// A line of the collector's file: OTLP in JSON.
fn read(line: &Value) -> Vec<ReceivedSpan> {
    let list = |value: &Value, name: &str| value[name].as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let texts = |value: &Value| -> BTreeMap<String, String> {
        let pair = |pair: &Value| {
            let value = pair["value"].as_object().unwrap().values().next().cloned().unwrap_or_default();
            (text(&pair["key"]), value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        list(value, "attributes").iter().map(pair).collect()
    };
    let mut spans = Vec::new();
    for resource in list(line, "resourceSpans") {
        let about = texts(&resource["resource"]);
        let instance = format!("{} {}", about["service.name"], about["service.instance.id"]);
        for span in list(&resource, "scopeSpans").iter().flat_map(|scope| list(scope, "spans")) {
            let nanos = |name: &str| text(&span[name]).parse().unwrap();
            spans.push(ReceivedSpan {
                instance: instance.clone(),
                name: text(&span["name"]),
                trace_id: text(&span["traceId"]),
                span_id: text(&span["spanId"]),
                parent_id: text(&span["parentSpanId"]),
                nanos: (nanos("startTimeUnixNano"), nanos("endTimeUnixNano")),
                attributes: texts(&span),
            });
        }
    }
    spans
}

/// The trace as a tree, with microseconds from its beginning.
fn print(spans: &[ReceivedSpan], above: &str, depth: usize, began: u64) {
    let mut below: Vec<&ReceivedSpan> = spans.iter().filter(|span| span.parent_id == above).collect();
    below.sort_by_key(|span| span.nanos);
    for span in below {
        let (from, took) = ((span.nanos.0 - began) / 1000, (span.nanos.1 - span.nanos.0) / 1000);
        let name = format!("{:width$}{}", "", span.name, width = depth * 2);
        println!("{from:>8} +{took:<7} {name:<44} {:<24} {}", span.instance, span.span_id);
        print(spans, &span.span_id, depth + 1, began);
    }
}

/// The names of a span and of all above it.
fn way<'a>(spans: &'a [ReceivedSpan], span: &'a ReceivedSpan) -> Vec<&'a str> {
    let above = |span: &&ReceivedSpan| spans.iter().find(|above| above.span_id == span.parent_id);
    std::iter::successors(Some(span), above).map(|span| span.name.as_str()).collect()
}

/// Makes a call of the tool `web` in a span of its own; gives the trace's id.
async fn call_in_a_trace(tracer: &Tracer, port: u16) -> String {
    let body = json!({"tool": "web", "run_id": "traced", "arguments": {"mode": "yes", "say": SECRET}}).to_string();
    let calling = async {
        let context = call::context().unwrap();
        let head =
            format!("host: localhost\r\nconnection: close\r\ncontent-type: application/json\r\ntraceparent: {context}");
        let request = format!("POST /v1/call HTTP/1.1\r\n{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        let asking = tokio::task::spawn_blocking(move || {
            let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            stream.write_all(request.as_bytes()).unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).unwrap();
            answer
        });
        let answer = asking.await.unwrap();
        assert!(answer.contains(r#""status":"done""#), "{answer}");
        context.trace_id()
    };
    tracer.serve("agent", None, calling).await
}

/// The first decision for which that is so, as its leaf.
async fn decision(client: &Client, is_it: impl Fn(&EntryView<'_>) -> bool) -> Vec<u8> {
    let asked = v1::EntriesRequest {
        tenant: TENANT.to_owned(),
        r#type: "dare.policy.decision".to_owned(),
        ..Default::default()
    };
    let mut entries = client.entries(asked, until()).await.unwrap();
    while let Some(entry) = entries.next().await.unwrap() {
        if is_it(&EntryView::parse(&entry.leaf).unwrap()) {
            return entry.leaf.to_vec();
        }
    }
    panic!("there is no such decision")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_can_be_followed_to_the_followers_disks() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let (collector, url) = Collector::find();
    let spec = ClusterSpec { otlp: Some(url.clone()), ..ClusterSpec::new(dir.join("cluster")) };
    let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    let client = settle(&cluster, dir, ("prod", POLICY)).await;
    let service = Service::start();
    let tools =
        format!("[tools.web]\nhttp = {{ method = \"POST\", url = \"http://127.0.0.1:{}/web\" }}\n", service.port);
    let gateway = Gateway::with(dir, &format!("{tools}[telemetry]\notlp = \"{url}\"\n"));
    let settings = Settings { otlp: Some(url), sample: 1.0, ..Settings::default() };
    let tracer = Tracer::start(&settings, "agent", "test").unwrap();

    let trace_id = call_in_a_trace(&tracer, gateway.port).await;
    let spans = collector.trace(&trace_id);
    println!("trace {trace_id}");
    print(&spans, "", 0, spans.iter().map(|span| span.nanos.0).min().unwrap());

    let of = |name: &str| -> Vec<&ReceivedSpan> { spans.iter().filter(|span| span.name == name).collect() };
    let decided = "assent.v1.Ledger/Evaluate";
    let synced: Vec<&ReceivedSpan> =
        of("fsync").into_iter().filter(|span| way(&spans, span).contains(&decided)).collect();
    assert_eq!(way(&spans, synced[0]), ["fsync", "raft", decided, "execute_tool web", "agent"]);
    let mut nodes: Vec<&str> = synced.iter().map(|span| span.instance.as_str()).collect();
    nodes.sort_unstable();
    assert_eq!(nodes, ["assentd n1", "assentd n2", "assentd n3"]);
    for name in ["receive", "queue", "answer"] {
        assert!(of(name).iter().any(|span| way(&spans, span)[1] == decided), "{name}");
    }

    // The span names the entry, and the entry the trace.
    let leaf = decision(&client, |entry| entry.trace_id.as_deref() == Some(trace_id.as_str())).await;
    assert_eq!(of(decided)[0].attributes["ledger.leaf_hash"], leaf_hash(&leaf).to_string());
    println!("entry: {}", String::from_utf8_lossy(&leaf));
    assert!(!format!("{spans:?}").contains(SECRET), "a span says what only payloads may say");

    repeated_elsewhere(&client).await;
    cluster.stop_all().await.unwrap();
}

/// A request is the same in whatever trace it is repeated, and its entry stays in the first one.
async fn repeated_elsewhere(client: &Client) {
    let request = v1::EvaluateRequest {
        request_id: Client::request_id().unwrap(),
        environment: "prod".to_owned(),
        subject: SUBJECT.to_owned(),
        tool: "web".to_owned(),
        inputs: br#"{"mode": "yes"}"#.to_vec().into(),
        ..Default::default()
    };
    let trace = |digit: &str| format!("00-{}-{}-00", digit.repeat(32), digit.repeat(16));
    let asked = |trace: Option<String>| {
        let request = request.clone();
        async move { assent_sdk::traced(trace.as_deref(), client.evaluate(request, until())).await.unwrap().response }
    };
    let first = asked(Some(trace("a"))).await;
    for trace in [Some(trace("a")), Some(trace("b"))] {
        let again = asked(trace).await;
        assert_eq!((again.replayed, again.seq), (true, first.seq));
    }
    let leaf = decision(client, |entry| entry.seq.0 == first.seq).await;
    assert_eq!(EntryView::parse(&leaf).unwrap().trace_id.unwrap(), "a".repeat(32));
}

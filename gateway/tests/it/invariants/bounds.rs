//! Invariant: no input or reply ends a process, and a timeout stops the work upstream. Sizes and counts are ten times the stated limits, and the programs
//! run under `ulimit -v` and `ulimit -t`.

use std::time::Duration;

use assent_testkit::process::{runs, signal};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::clients::{http, request, say};
use super::mcp_bridge::servers;
use super::rig::{Options, PATIENCE, Rig, eventually};
use super::routes::{BRIDGED, Route, members};

const MIB: usize = 1 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_arguments_and_results_fail_on_every_route() {
    let config = "tools.one.http.url = 'http://UPSTREAM/bomb'\ntools.two.sql.sqlite = 'data.db'\ntools.three.sql.postgres = 'db.url'
        tools.four.shell = { command = ['yes'], folder = '.' }\ntools.five.file = { root = 'data', action = 'list' }";
    let rig = Rig::start(Options {
        config: &(servers("") + config),
        has_postgres: true,
        has_replicas: true,
        ..Options::default()
    })
    .await;
    rig.store("long", &"x".repeat(10 * MIB)).await;
    let (mut relay, plain) = (rig.relay(), members("plain", "ok"));
    let long = format!(r#"{{{plain},"text":"{}"}}"#, "x".repeat(10 * (256 << 10)));
    let deep = format!(r#"{{{plain},"deep":{}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    for route in Route::all().into_iter().chain(BRIDGED) {
        let reply = rig.send(&mut relay, route, &long).await;
        assert!(!reply.is_done && reply.text.contains("limit"), "{route:?}: {reply:?}");
        assert!(!rig.send(&mut relay, route, &deep).await.is_done, "{route:?}");
        if let Route::Call(_) = route {
            let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("long", "ok"))).await;
            assert!(
                reply.text.len() < 1_000 && (!reply.is_done || reply.text.contains(r#""more":true"#)),
                "{route:?}: {:.999}",
                reply.text
            );
        }
        let reply = rig.send(&mut relay, route, &format!("{{{plain}}}")).await;
        assert!(reply.is_done, "{route:?} goes on: {reply:?}");
    }
    (0..100_000).for_each(|n| {
        std::fs::hard_link(rig.dir().join(["data.db", "db.url"][n % 2]), rig.dir().join(format!("data/{n}"))).unwrap()
    });
    for (tool, arguments) in [
        ("one", json!({})),
        ("two", json!({"sql": "select zeroblob(700000000)"})),
        ("two", json!({"sql": format!("select 1{}", "+1".repeat(100_000))})),
        ("three", json!({"sql": "select repeat('x', 200000000)"})),
        ("three", json!({"sql": format!("select {}1{}", "(".repeat(100_000), ")".repeat(100_000))})),
        ("three", json!({"sql": "select generate_series(1, 10000)"})),
        ("five", json!({})),
    ] {
        assert_eq!(rig.call(tool, &arguments).await["status"], "failed", "{tool} {:.99}", arguments.to_string());
    }
    assert!(rig.call("four", "{}").await["message"].as_str().unwrap().contains("limit"));
    assert_eq!(rig.call("five", json!({"limit": 2})).await["output"].as_array().unwrap().len(), 2);
    assert_eq!(rig.post("/v1/call", " ".repeat(10 * (512 << 10))).await.0, 413);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_mcp_messages_fail_their_request_only() {
    let rig = Rig::start(Options::default()).await;
    assert_eq!(rig.post("/mcp/t", say(1, &format!(r#"{{"text":"{}"}}"#, "x".repeat(160 * MIB)))).await.0, 413);
    assert_eq!(rig.post("/mcp", " ".repeat(17 * MIB)).await.0, 413);
    for how in ["long", "stream"] {
        let call = say(1, &json!({"how": how, "mebibytes": 160}).to_string());
        for (_, response) in [rig.post("/mcp", call.replace("say", "t__say")).await, rig.post("/mcp/t", call).await] {
            assert!(response.contains("limit of 16777216 bytes"), "{how}: {response:.999}");
        }
    }
    // Ten times as many as the gateway holds at once, in each direction.
    let (long, reply) = (bytes::Bytes::from(vec![b' '; 17 * MIB]), say(1, r#"{"how":"long","mebibytes":17}"#));
    let both = (0..40).map(async |_| {
        assert_eq!(rig.request("/mcp/t", "").body(long.clone()).send().await.unwrap().status(), 413);
        assert!(rig.post("/mcp/t", reply.clone()).await.1.contains("limit of 16777216 bytes"));
    });
    futures::future::join_all(both).await;
    assert!(rig.gateway.peak_memory_bytes() < 450_000_000);
    assert!(rig.post("/mcp/t", say(1, r#"{"name":"plain"}"#)).await.1.contains("hello"));

    let mut relay = rig.relay();
    relay.write(r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":""#);
    let filler = "x".repeat(MIB);
    (0..640).for_each(|_| relay.write(&filler));
    for (id, line) in [(1, r#""}"#.to_owned()), (2, say(2, r#"{"mebibytes":640}"#))] {
        let response = relay.ask(&line);
        assert!(
            response.contains("longer than 67108864 bytes") && response.contains(&format!(r#""id":{id}"#)),
            "{response:.999}"
        );
    }
    assert!(
        relay
            .ask(&format!("[{}]", vec![request(3, "ping", "{}"); 10_000].join(",")))
            .contains("more than 1000 messages")
    );
    assert!(relay.ask(&say(4, r#"{"name":"plain"}"#)).contains("hello"));
    // The server never answers a ping.
    (0..100_000).for_each(|id| relay.write(request(id, "ping", "{}") + "\n"));
    assert!((10_000..100_000).all(|_| relay.next_line().contains("10000 requests are waiting")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_timeout_stops_the_work_upstream() {
    let config = r#"
tools.one = { seconds = 1, http.url = "http://UPSTREAM/hang" }
tools.two = { seconds = 4, shell = { command = ["sh", "-c", "sleep 600 & echo $! > child; echo begun; wait"], folder = "." } }
tools.three = { seconds = 1, sql = { sqlite = "data.db", connections = 1 } }
tools.four = { seconds = 1, sql = { postgres = "db.url", connections = 2 } }
tools.five = { seconds = 1, search = { namespace = "docs", find = { postgres = "db.url", statement = "select 1 as id, pg_sleep(600)::text as text" } } }
mcp.slow = { url = "http://UPSTREAM/mcp", environment = "prod", seconds = 4 }"#;
    let rig = Rig::start(Options { config, has_postgres: true, ..Options::default() }).await;
    assert_eq!(rig.call("one", "{}").await["status"], "failed");
    let killed = rig.call("two", "{}").await;
    assert_eq!((&killed["status"], &killed["output"]["output"]), (&json!("unknown"), &json!("begun\n")));
    let endless =
        json!({"sql": "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n"});
    assert_eq!(rig.call("three", endless).await["status"], "failed");
    let sleeps = (0..20).map(|_| rig.call("four", json!({"sql": "select pg_sleep(600)"}))).collect::<Vec<_>>();
    assert!(futures::future::join_all(sleeps).await.iter().all(|answer| answer["status"] == "failed"));
    assert_eq!(rig.call("five", "{}").await["status"], "failed");
    for how in ["hang", "hang-stream"] {
        let call = rig.request("/mcp/slow", say(1, &json!({"how": how}).to_string())).header("mcp-session-id", "s");
        assert!(call.send().await.unwrap().text().await.unwrap().contains("did not respond within 4 s"), "{how}");
    }
    let child = rig.read("child").trim().parse().unwrap();
    eventually("the program's child is gone", async || !runs(child, &["sleep"])).await;
    eventually("SQLite's only connection is free", async || {
        rig.call("three", json!({"sql": "select 1"})).await["status"] == "done"
    })
    .await;
    let sleeping = "select 1 from pg_stat_activity where wait_event = 'PgSleep'";
    eventually("PostgreSQL is idle", async || {
        rig.database.as_ref().unwrap().query(sleeping, &[]).await.unwrap().is_empty()
    })
    .await;
    eventually("the service's connections are closed", async || {
        rig.upstream_saw("hung up") == rig.upstream_saw("hanging")
    })
    .await;
    eventually("the MCP server is notified", async || rig.upstream_saw("mcp notifications/cancelled") == 2).await;

    let mut relay = rig.relay();
    relay.write(say(1, r#"{"how":"hang"}"#) + "\n");
    eventually("the call runs", async || rig.upstream_saw("mcp tools/call") == 1).await;
    relay.write(
        json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 1}}).to_string() + "\n",
    );
    eventually("the stdio server is notified", async || rig.upstream_saw("mcp notifications/cancelled") == 3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_process_of_a_server_or_tool_is_left_behind() {
    let config = r#"tools.one.shell = { command = ["sh", "-c", "read -r input; sleep 600 & echo $! > child; wait"], folder = "." }"#;
    let mut rig = Rig::start(Options { config, ..Options::default() }).await;
    tokio::spawn(rig.request("/v1/call", r#"{"tool":"one"}"#).send());
    let child_runs = |rig: &Rig| rig.read("child").trim().parse().is_ok_and(|pid| runs(pid, &["sleep", "600"]));
    eventually("the tool has started its child", async || child_runs(&rig)).await;
    rig.gateway.process.kill().unwrap();
    eventually("the tool's child is gone", async || !child_runs(&rig)).await;

    for how in ["TERM", "KILL"] {
        let mut relay = rig.relay_of(&["sh", "-c", &format!("(trap '' TERM; exec sleep 600) & echo $! > {how}; wait")]);
        eventually("the launcher has started its child", async || {
            rig.read(how).trim().parse().is_ok_and(|pid| runs(pid, &["sleep", "600"]))
        })
        .await;
        // A response shows that the relay is up.
        relay.ask("not json");
        signal(relay.process.0.id(), how).unwrap();
        eventually("the child is gone", async || !runs(rig.read(how).trim().parse().unwrap(), &["sleep", "600"])).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_streams_and_calls_are_bounded() {
    // With 64 files the gateway takes 16 of each.
    let config = "idle_seconds = 1\ntools.one.http.url = 'http://UPSTREAM/hang'";
    let rig = Rig::start(Options { config, open_files: Some(64), ..Options::default() }).await;
    let beginnings: [&[u8]; 3] = [b"", b"POST /v1/call HT", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0"];
    let idle = (0..160).map(async |n| {
        let mut stream = TcpStream::connect(("127.0.0.1", rig.gateway.port)).await.unwrap();
        stream.write_all(beginnings[n % 3]).await.unwrap();
        let _ = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut Vec::new()))
            .await
            .expect("an idle connection is closed");
    });
    futures::future::join_all(idle).await;

    let listen = async || http().get(format!("http://127.0.0.1:{}/mcp/t", rig.gateway.port)).send().await.unwrap();
    let mut kept = listen().await;
    for _ in 0..160 {
        assert_eq!(listen().await.status(), 200);
    }
    eventually("the server's streams are closed", async || rig.upstream_saw("hung up") == 160).await;
    for _ in 0..6 {
        assert!(kept.chunk().await.unwrap().is_some(), "a silent stream that is being read is not idle");
    }
    drop(kept);

    for _ in 0..160 {
        let _ = rig.request("/v1/call", r#"{"tool":"one"}"#).timeout(Duration::from_millis(20)).send().await;
    }
    let running = || rig.upstream_saw("GET /hang");
    eventually("a call is turned away", async || {
        assert!(running() <= 16);
        let late = rig.request("/v1/call", r#"{"tool":"one"}"#).timeout(Duration::from_secs(12)).send().await;
        late.is_ok_and(|response| response.status() == 429)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sigterm_drains_calls_whose_caller_has_left() {
    let config = r#"tools.one.shell = { command = ["sh", "-c", "touch begun; while [ ! -e go ]; do sleep 0.1; done; echo ended > effect"], folder = "." }"#;
    let mut rig = Rig::start(Options { config, ..Options::default() }).await;
    let stream = http().get(format!("http://127.0.0.1:{}/mcp/t", rig.gateway.port)).send().await.unwrap();
    let calling = tokio::spawn(rig.request("/v1/call", r#"{"tool":"one"}"#).send());
    eventually("the call runs", async || rig.dir().join("begun").exists()).await;
    calling.abort();
    signal(rig.gateway.process.id(), "TERM").unwrap();
    stream.bytes().await.expect("an open-ended stream ends cleanly");
    eventually("the listener is closed", async || TcpStream::connect(("127.0.0.1", rig.gateway.port)).await.is_err())
        .await;
    std::fs::write(rig.dir().join("go"), "").unwrap();
    assert!(rig.gateway.process.wait().unwrap().success());
    assert_eq!((rig.read("effect"), rig.open_intents().await), ("ended\n".to_owned(), Vec::new()));
}

//! Invariant: a tool of an MCP server behind the gateway runs only when the ledger allows it, and its client sees a result only when it is on the record.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use assent_sdk::v1;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};

use super::{Gateway, TENANT, settle, until};

const POLICY: &str = r#"
name: notes
version: "1"
tools:
  - {name: note_read, class: notes, action: read, inputs: {name: {type: string, required: true}}}
  - {name: note_write, class: notes, action: write, inputs: {name: {type: string}, text: {type: string, max_length: 9}}}
  - {name: note_ask, class: notes, action: read, inputs: {}}
  - {name: note_fail, class: others, action: read, inputs: {}}
  - {name: note_huge, class: notes, action: read, inputs: {}, pin: 0000000000000000000000000000000000000000000000000000000000000000}
principals:
  - {subject: "*", capabilities: [{class: notes, actions: ["*"]}]}
rules:
  - id: not-the-diary
    match: {tool: note_read, parameters: {name: {in: [diary]}}}
    decision: compute
    compute: {set: {name: plan}}
  - {id: read, match: {tool: note_read}, decision: allow, obligations: [{type: redact, params: {pattern: "4[0-9]{3}"}}]}
  - {id: else, match: {toolClass: notes}, decision: allow}
"#;

/// The server that is governed.
struct Server(Child, u16);

impl Drop for Server {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

impl Server {
    fn start(log: &Path) -> Server {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/mcp/http_server.py");
        let mut child = Command::new("python3").arg(script).arg(log).stdout(Stdio::piped()).spawn().unwrap();
        let mut port = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut port).unwrap();
        Server(child, port.trim().parse().unwrap())
    }
}

/// Sends a message; gives the messages that come back.
fn ask(gateway: &Gateway, method: &str, params: &Value) -> Vec<Value> {
    let body = json!({"jsonrpc": "2.0", "id": 7, "method": method, "params": params}).to_string();
    let mut stream = TcpStream::connect(("127.0.0.1", gateway.port)).unwrap();
    // In HTTP/1.0 the end of the connection is that of the answer.
    let head =
        "POST /mcp/notes HTTP/1.0\r\ncontent-type: application/json\r\naccept: application/json, text/event-stream";
    write!(stream, "{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    if head.contains("text/event-stream") {
        return body.lines().filter_map(|line| serde_json::from_str(line.strip_prefix("data: ")?).ok()).collect();
    }
    vec![serde_json::from_str(body).unwrap_or_else(|_| panic!("{answer}"))]
}

/// What a tool returns, and whether that is an error.
fn call(gateway: &Gateway, tool: &str, arguments: &Value) -> (String, bool) {
    let answers = ask(gateway, "tools/call", &json!({"name": tool, "arguments": arguments}));
    let result = &answers.last().unwrap()["result"];
    (result["content"][0]["text"].as_str().unwrap().to_owned(), result["isError"] == true)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tool_of_an_mcp_server_runs_when_the_ledger_allows_it() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(dir.join("cluster")) };
    let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    settle(&cluster, dir, ("notes", POLICY)).await;
    let log = dir.join("calls");
    let reached = || std::fs::read_to_string(&log).unwrap_or_default().lines().count();
    let server = Server::start(&log);
    let behind = format!("[mcp.notes]\nurl = \"http://127.0.0.1:{}/mcp\"\n", server.1);
    let gateway = Gateway::with(dir, &behind);

    let listed = ask(&gateway, "tools/list", &json!({}));
    let names = listed[0]["result"]["tools"].as_array().unwrap().iter().map(|tool| tool["name"].as_str().unwrap());
    // Of another class, pinned to another declaration, and not known to policy: no call of these would be allowed.
    assert_eq!(names.collect::<Vec<_>>(), ["note_read", "note_write", "note_ask"]);

    let write = json!({"name": "plan", "text": "4111 é\n"});
    assert_eq!(call(&gateway, "note_write", &write), ("4111 é\n".to_owned(), false), "although the stream broke off");
    assert_eq!(call(&gateway, "note_read", &json!({"name": "diary"})), ("[redacted] é\n".to_owned(), false));
    assert_eq!(reached(), 2);
    for (tool, arguments, why) in [
        ("note_read", json!({"title": "plan"}), "ARGUMENTS_INVALID"),
        ("note_fail", json!({}), "CAPABILITY_MISSING"),
        ("note_huge", json!({}), "TOOL_PIN_MISMATCH"),
        ("note_lose", json!({}), "UNKNOWN_TOOL"),
    ] {
        let (text, is_error) = call(&gateway, tool, &arguments);
        assert!(is_error && text.contains(why), "{text}");
    }
    assert_eq!(ask(&gateway, "x/echo", &json!({}))[0]["error"]["code"], -32601);
    assert_eq!(reached(), 2);

    // What the server asks the model for is a matter of policy, too.
    let answers = ask(&gateway, "tools/call", &json!({"name": "note_ask", "arguments": {}}));
    assert_eq!(answers.len(), 1, "{answers:?}");
    let text = answers[0]["result"]["content"][0]["text"].as_str().unwrap();
    assert!(text.contains("UNKNOWN_TOOL"), "{text}");

    let list = v1::ListRequest { tenant: TENANT.to_owned(), ..Default::default() };
    let open = cluster.client().unwrap().intents(list, until()).await.unwrap().intents;
    assert!(open.is_empty(), "{open:?}");
    cluster.kill(0).unwrap();
    let (text, is_error) = call(&gateway, "note_read", &json!({"name": "plan"}));
    assert!(is_error && text.contains("did not decide it") && reached() == 3, "{text}");
}

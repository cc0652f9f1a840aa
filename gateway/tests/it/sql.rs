//! Invariant: no SQLite statement ends the gateway, and a search takes ordinary words. Also the helpers of all tests of SQL tools.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Gateway, settle};

const POLICY: &str = r#"
name: orders
version: "1"
tools:
  - {name: order, class: orders, action: write, schema: {type: object}}
  - {name: add, class: orders, action: write, schema: {type: object}}
  - {name: mark, class: orders, action: write, schema: {type: object}}
  - {name: archive, class: orders, action: write, schema: {type: object}}
  - {name: find, class: orders, action: read, schema: {type: object}}
  - {name: ask, class: orders, action: read, schema: {type: object}}
  - {name: slow, class: orders, action: read, schema: {type: object}}
principals:
  - {subject: "*", capabilities: [{class: orders, actions: ["*"]}]}
memory:
  - {namespace: docs, readers: ["*"]}
rules:
  - {id: never, match: {tool: order, parameters: {total: {min: 101}}}, decision: deny}
  - {id: else, match: {toolClass: orders}, decision: allow}
"#;

/// A ledger of one node with a policy for SQL tools.
pub(crate) struct Ledger {
    _cluster: Cluster,
    directory: TempDir,
}

impl Ledger {
    pub(crate) async fn start() -> Ledger {
        let directory = tempfile::tempdir().unwrap();
        let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(directory.path().join("cluster")) };
        let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
        settle(&cluster, directory.path(), ("prod", POLICY)).await;
        Ledger { _cluster: cluster, directory }
    }

    pub(crate) fn dir(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn gateway(&self, tools: &str) -> Gateway {
        Gateway::with(self.dir(), &format!("[tools]\n{tools}"))
    }
}

/// Writes a file that only its owner may read.
pub(crate) fn secret(path: &Path, content: &str) {
    fs::write(path, content).unwrap();
    fs::set_permissions(path, PermissionsExt::from_mode(0o600)).unwrap();
}

impl Gateway {
    /// The output of a call that must succeed.
    pub(crate) fn output(&self, tool: &str, arguments: Value) -> Value {
        let answer = self.call(&json!({"tool": tool, "arguments": arguments}));
        assert_eq!(answer["status"], "done", "{answer} for {arguments}");
        answer["output"].clone()
    }

    /// The message of a call that must fail without an effect.
    pub(crate) fn failure(&self, tool: &str, arguments: Value) -> String {
        let answer = self.call(&json!({"tool": tool, "arguments": arguments}));
        assert_eq!(answer["status"], "failed", "{answer} for {:.200}", arguments.to_string());
        answer["message"].as_str().unwrap().to_owned()
    }

    /// The rows of a query that is given to the tool `ask`.
    pub(crate) fn ask(&self, sql: &str) -> Value {
        self.output("ask", json!({"sql": sql}))["rows"].clone()
    }

    /// The unparsed response to a call, with all digits.
    pub(crate) fn call_text(&self, body: &str) -> String {
        let (mut stream, mut response) = (TcpStream::connect(("127.0.0.1", self.port)).unwrap(), String::new());
        let head = "POST /v1/call HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json";
        write!(stream, "{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        response
    }

    /// The most memory that the process has had resident.
    pub(crate) fn peak_memory_bytes(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() << 10
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_statement_exhausts_the_memory_or_the_stack() {
    let ledger = Ledger::start().await;
    rusqlite::Connection::open(ledger.dir().join("a.db")).unwrap().execute_batch("create table t (id)").unwrap();
    let gateway = ledger.gateway(r#"ask = { output_bytes = 65536, sql = { sqlite = "a.db" } }"#);
    let many_cells: Vec<String> = (0..200).map(|n| format!("zeroblob(15000000) || {n}")).collect();
    for sql in [
        "select zeroblob(100000)".to_owned(),
        "select zeroblob(700000000)".to_owned(),
        "with recursive s(x) as (select 'x' union all select x || x from s) select max(x) from s".to_owned(),
        format!("select {}", many_cells.join(",")),
        format!("select {}", ["zeroblob(15000000)"; 200].join(",")),
        format!("select 1{}", "+1".repeat(30_000)),
        format!("select 1{}", "+1".repeat(120_000)),
    ] {
        gateway.failure("ask", json!({"sql": sql}));
    }
    assert!(gateway.peak_memory_bytes() < 450_000_000);
    assert_eq!(gateway.ask("select length(hex(zeroblob(1000000))) as n"), json!([{"n": 2_000_000}]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_takes_ordinary_words_and_reveals_no_withheld_row() {
    let ledger = Ledger::start().await;
    let schema = "create virtual table docs using fts5(id, text, source, Classification);
        insert into docs values ('d1', 'what''s the e-mail policy for v1.2?', 'wiki', 'internal'),
            ('a name?', 'holidays', null, null), ('d3', 'holidays and the merger', 'wiki', 'Secret'),
            ('d4', 'holidays', 'wiki', 'eyes only'), (null, 'holidays', 'wiki', 'none');
        with recursive n(i) as (select 1 union all select i + 1 from n limit 1001)
            insert into docs select i, 'invoice', 'wiki', 'internal' from n";
    rusqlite::Connection::open(ledger.dir().join("docs.db")).unwrap().execute_batch(schema).unwrap();
    let tool = |name: &str, settings: &str, statement: &str| {
        let find = format!(r#"{{ sqlite = "docs.db", statement = "{statement}", parameters = ["query"] }}"#);
        format!("{name}.search = {{ namespace = \"docs\", {settings} find = {find} }}\n")
    };
    let tools = [
        tool("find", "", "select * from docs where docs match ?1"),
        tool("mark", "", "select * from docs(:query)"),
        tool("ask", "fts_syntax = true,", "select * from docs where docs match ?1"),
        tool("slow", "", "select id, json_extract('{}', text) from docs where docs match ?1"),
    ];
    let gateway = ledger.gateway(&tools.concat());
    let search = |tool: &str, query: &str| gateway.output(tool, json!({"query": query}));
    for query in ["policy", "e-mail", "what's", "v1.2", "policy?", "\"policy - e-mail", "(the) policy*"] {
        for tool in ["find", "mark"] {
            assert_eq!(search(tool, query)["results"][0]["id"], "d1", "{query}");
        }
    }
    for query in ["", "?", "policy OR nothing"] {
        assert_eq!(search("find", query), json!({"results": [], "withheld": 0}));
    }
    assert_eq!(search("ask", "policy OR nothing")["results"][0]["id"], "d1");
    let many = search("find", "invoice");
    assert_eq!((many["results"].as_array().unwrap().len(), &many["more"]), (64, &json!(true)));
    let results = json!([{"id": "a name?", "text": "holidays", "source": null, "Classification": null}]);
    assert_eq!(search("find", "holidays"), json!({"results": results, "withheld": 3}));
    assert!(!gateway.failure("slow", json!({"query": "merger"})).contains("holidays"));
}

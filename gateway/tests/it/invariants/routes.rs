//! The rows of the tables: every way in which a call reaches a tool.

use std::process::Command;

use super::clients::envoy::attribute_context::HttpRequest;
use super::clients::{Relay, http, request, say};
use super::mcp_bridge::Session;
use super::rig::Rig;

/// The tools of the rig, each with the key of its executor in the configuration.
pub const EXECUTORS: [(&str, &str); 6] = [
    ("http", "http"),
    ("file", "file"),
    ("shell", "shell"),
    ("sqlite", "sql"),
    ("postgres", "sql"),
    ("search", "search"),
];

/// The `_meta` of a request in the stateless protocol version.
const STATELESS_META: &str =
    r#"{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}"#;

/// An entry point, and for `/v1/call` the tool.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Call(&'static str),
    Token(&'static str),
    Envelope(&'static str),
    McpHttp,
    /// A server's tool at `/mcp`, in a session.
    McpCombined,
    /// The same in the stateless protocol version.
    McpStateless,
    /// One of the gateway's own tools at `/mcp`.
    McpOwn(&'static str),
    McpStdio,
    /// A stdio or HTTP+SSE server behind the gateway, in a new session.
    McpBridged(&'static str),
    Opa,
    Envoy,
}

/// These need `mcp_bridge::servers` in the configuration.
pub const BRIDGED: [Route; 2] = [Route::McpBridged("program"), Route::McpBridged("legacy")];

impl Route {
    /// The routes on which a result passes through the guard.
    pub fn with_results() -> Vec<Route> {
        EXECUTORS
            .iter()
            .flat_map(|(tool, _)| [Route::Call(tool), Route::McpOwn(tool)])
            .chain([Route::Envelope("http"), Route::McpHttp, Route::McpCombined, Route::McpStateless, Route::McpStdio])
            .collect()
    }

    pub fn all() -> Vec<Route> {
        let tokens = EXECUTORS.iter().map(|(tool, _)| Route::Token(tool));
        Route::with_results().into_iter().chain(tokens).chain([Route::Opa, Route::Envoy]).collect()
    }
}

/// The response on any route.
#[derive(Debug)]
pub struct Reply {
    /// Whether the call ran, or may run, successfully.
    pub is_done: bool,
    /// Everything that the agent received.
    pub text: String,
}

/// The members with which every executor returns the stored content `name`; `how` is `ok`, or a way to fail.
pub fn members(name: &str, how: &str) -> String {
    let status = if how == "fail" { 404 } else { 200 };
    format!(r#""name":"{name}","path":"{name}","how":"{how}","status":{status}"#)
}

impl Rig {
    /// Sends arguments on a route, as they are written.
    pub async fn send(&self, relay: &mut Relay, route: Route, arguments: &str) -> Reply {
        let call = async |tool: &str, token: String| {
            let (_, text) =
                self.post("/v1/call", format!(r#"{{"tool":"{tool}","arguments":{arguments}{token}}}"#)).await;
            Reply { is_done: text.starts_with(r#"{"status":"done""#), text }
        };
        let mcp = |text: String| Reply { is_done: text.replace(' ', "").contains(r#""isError":false"#), text };
        match route {
            Route::Call(tool) => call(tool, String::new()).await,
            Route::Token(tool) => call(tool, format!(r#","token":"{}""#, self.token(tool, arguments, "").await)).await,
            Route::Envelope(tool) => {
                let head = r#""schema_version":"v1","event_type":"dare.tool.request""#;
                let envelope = format!(r#"{{{head},"tool":{{"name":"{tool}"}},"inputs":{{"payload":{arguments}}}}}"#);
                let (_, text) = self.post("/v1/dare/tool-request", envelope).await;
                Reply { is_done: text.contains(r#""status":"success""#), text }
            }
            Route::McpHttp => mcp(self.post("/mcp/t", say(1, arguments)).await.1),
            Route::McpCombined | Route::McpOwn(_) => {
                let opened = self.request("/mcp", request(1, "initialize", "{}")).send().await.unwrap();
                let name = if let Route::McpOwn(tool) = route { tool } else { "t__say" };
                let call = request(2, "tools/call", &format!(r#"{{"name":"{name}","arguments":{arguments}}}"#));
                let session = &opened.headers()["mcp-session-id"];
                let response = self.request("/mcp", call).header("mcp-session-id", session).send().await.unwrap();
                let text = response.text().await.unwrap();
                // Each session has a process of every stdio server, and those are limited.
                let end = http().delete(format!("http://127.0.0.1:{}/mcp", self.port));
                end.header("mcp-session-id", session).send().await.unwrap();
                mcp(text)
            }
            Route::McpStateless => {
                let params = format!(r#"{{"name":"t__say","arguments":{arguments},"_meta":{STATELESS_META}}}"#);
                let call = self.request("/mcp", request(1, "tools/call", &params)).header("mcp-name", "t__say");
                let call = call.header("mcp-protocol-version", "2026-07-28").header("mcp-method", "tools/call");
                mcp(call.send().await.unwrap().text().await.unwrap())
            }
            Route::McpStdio => mcp(relay.ask(&say(1, arguments))),
            Route::McpBridged(server) => {
                let session = Session::open(self, server).await;
                let (_, text) = session.post(say(1, arguments)).await;
                session.close().await;
                mcp(text)
            }
            Route::Opa => {
                let (_, text) = self
                    .post("/v1/data/assent/decision", format!(r#"{{"input":{{"tool":"say","args":{arguments}}}}}"#))
                    .await;
                Reply { is_done: text.contains(r#""allow":true"#), text }
            }
            Route::Envoy => {
                let decided = self.envoy(proxied("/pay", arguments)).await;
                Reply { is_done: decided.is_ok(), text: decided.err().unwrap_or_default() }
            }
        }
    }
}

/// A POST as Envoy describes it.
pub fn proxied(path: &str, body: &str) -> HttpRequest {
    let (method, host) = ("POST".to_owned(), "pay.test".to_owned());
    HttpRequest { method, host, path: path.to_owned(), raw_body: body.into(), ..HttpRequest::default() }
}

/// The gateway names the keys of a tool when it meets an unknown one, so a new executor fails here until it has a row.
#[test]
fn every_executor_has_a_row() {
    let directory = tempfile::tempdir().unwrap();
    let config = directory.path().join("gateway.toml");
    std::fs::write(&config, "[tools.x]\nunknown = 1").unwrap();
    let output =
        Command::new(env!("CARGO_BIN_EXE_assent-gateway")).args(["check", "--config"]).arg(config).output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    let keys = error.split_once("expected one of").unwrap().1.split('`').skip(1).step_by(2);
    let executors: Vec<&str> =
        keys.filter(|key| !["seconds", "output_bytes", "only_reads", "private_networks"].contains(key)).collect();
    let mut rows = EXECUTORS.map(|(_, key)| key).to_vec();
    rows.dedup();
    assert_eq!(executors, rows);
}

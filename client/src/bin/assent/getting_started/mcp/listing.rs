//! Starts a server only to list its tools. No tool is called.

use std::collections::BTreeMap;
use std::time::Duration;

use assent_mcp::{ToolDeclaration, declared};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::lines::{Lines, Sink};
use super::server::Server;
use crate::terminal::output::CliError;

/// How long the listing may take; a launcher may have to download the server first.
const LIST_TIMEOUT: Duration = Duration::from_secs(120);
/// Most pages of a list.
const PAGES_MAX: u64 = 1_000;

/// The tools that a server declares.
pub async fn list_tools(command: &[String]) -> Result<BTreeMap<String, ToolDeclaration>, CliError> {
    let (server, lines, sink) = Server::start(command)?;
    let listed = timeout(LIST_TIMEOUT, Session { lines, sink }.list()).await;
    server.end(std::future::ready(())).await?;
    let listed = listed.unwrap_or_else(|_| Err(format!("it did not respond within {} s", LIST_TIMEOUT.as_secs())));
    listed.map_err(|cause| CliError::Failed(format!("cannot list the server's tools: {cause}")))
}

struct Session {
    lines: Lines,
    sink: Sink,
}

impl Session {
    async fn list(mut self) -> Result<BTreeMap<String, ToolDeclaration>, String> {
        let client = json!({"name": "assent", "version": env!("CARGO_PKG_VERSION")});
        let hello = json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client});
        let mut params = serde_json::Map::new();
        if self.request(0, "initialize", hello).await.is_ok() {
            self.send(json!({"jsonrpc": "2.0", "method": "notifications/initialized"})).await;
        } else {
            // From protocol version 2026-07-28 on there is no handshake.
            let meta = json!({
                "io.modelcontextprotocol/protocolVersion": "2026-07-28",
                "io.modelcontextprotocol/clientInfo": client,
                "io.modelcontextprotocol/clientCapabilities": {},
            });
            params.insert("_meta".to_owned(), meta);
        }
        let mut tools = BTreeMap::new();
        for id in 1..=PAGES_MAX {
            let page = self.request(id, "tools/list", params.clone().into()).await?;
            tools.extend(declared(&page.to_string()));
            match page.get("nextCursor").and_then(Value::as_str).filter(|cursor| !cursor.is_empty()) {
                Some(cursor) => params.insert("cursor".to_owned(), cursor.into()),
                None => return Ok(tools),
            };
        }
        Err(format!("the list has more than {PAGES_MAX} pages"))
    }

    async fn send(&self, message: Value) {
        // It fails when the server has exited, which the next read reports.
        let _ = self.sink.send(format!("{message}\n").into_bytes()).await;
    }

    async fn request(&mut self, id: u64, method: &str, params: Value) -> Result<Value, String> {
        self.send(json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})).await;
        while let Some(line) = self.lines.recv().await {
            // Servers also log to standard output.
            let message: Value = serde_json::from_slice(&line.map_err(|e| e.to_string())?).unwrap_or_default();
            match (message.get("id") == Some(&id.into()), message.get("result"), message.get("error")) {
                (true, Some(result), _) if !result.is_null() => return Ok(result.clone()),
                (true, _, Some(error)) => return Err(format!("it responded with {error}")),
                _ => {}
            }
        }
        Err("it exited before it responded".to_owned())
    }
}

//! Starts a server only to list its tools. No tool is called.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::timeout;

use super::error::ProxyError;
use super::lines::{Lines, Sink, TooLong};
use super::process::Server;
use crate::{ToolDeclaration, declared};

/// How long the listing may take; a launcher may have to download the server first.
const LIST_TIMEOUT: Duration = Duration::from_secs(120);
/// Most pages of a list.
const PAGES_MAX: u64 = 1_000;

#[derive(Debug, thiserror::Error)]
enum ListError {
    #[error("it did not respond within {} s", LIST_TIMEOUT.as_secs())]
    Timeout,
    #[error("the list has more than {PAGES_MAX} pages")]
    TooManyPages,
    #[error(transparent)]
    TooLong(#[from] TooLong),
    #[error("it responded with {0}")]
    Refused(Value),
    #[error("it exited before it responded")]
    Exited,
}

/// The tools that a server declares. `log` receives the messages for the user.
///
/// # Errors
/// The server cannot be started, or returns no list.
pub async fn list_tools(command: &[String], log: fn(&str)) -> Result<BTreeMap<String, ToolDeclaration>, ProxyError> {
    let (server, lines, sink) = Server::start(command, log)?;
    let listed = timeout(LIST_TIMEOUT, Session { lines, sink }.list()).await;
    server.end(std::future::ready(())).await?;
    listed.unwrap_or(Err(ListError::Timeout)).map_err(|error| ProxyError::Listing(error.into()))
}

struct Session {
    lines: Lines,
    sink: Sink,
}

impl Session {
    async fn list(mut self) -> Result<BTreeMap<String, ToolDeclaration>, ListError> {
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
        Err(ListError::TooManyPages)
    }

    async fn send(&self, message: Value) {
        // It fails when the server has exited, which the next read reports.
        let _ = self.sink.send(format!("{message}\n").into_bytes()).await;
    }

    async fn request(&mut self, id: u64, method: &str, params: Value) -> Result<Value, ListError> {
        self.send(json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})).await;
        while let Some(line) = self.lines.recv().await {
            // Servers also log to standard output.
            let message: Value = serde_json::from_slice(&line?).unwrap_or_default();
            match (message.get("id") == Some(&id.into()), message.get("result"), message.get("error")) {
                (true, Some(result), _) if !result.is_null() => return Ok(result.clone()),
                (true, _, Some(error)) => return Err(ListError::Refused(error.clone())),
                _ => {}
            }
        }
        Err(ListError::Exited)
    }
}

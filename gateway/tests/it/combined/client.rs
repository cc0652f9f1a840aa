//! A client of `/mcp`.

use serde_json::{Value, json};

use crate::Gateway;
use crate::invariants::rig::PATIENCE;

/// A caller, and its session. Without one it uses the stateless protocol version.
#[derive(Clone)]
pub struct Client {
    pub token: &'static str,
    pub session: Option<String>,
}

/// The messages of a response.
pub struct Stream(pub reqwest::Response, String);

impl Stream {
    pub async fn next(&mut self) -> Value {
        loop {
            if let Some((event, rest)) = self.1.clone().split_once("\n\n") {
                rest.clone_into(&mut self.1);
                match event.split_once("data: ") {
                    Some((_, data)) => return serde_json::from_str(data).unwrap(),
                    None => continue,
                }
            }
            match self.0.chunk().await.unwrap() {
                Some(chunk) => self.1 += std::str::from_utf8(&chunk).unwrap(),
                None => return serde_json::from_str(&self.1).unwrap(),
            }
        }
    }

    /// Skips to the next message with a method.
    pub async fn until(&mut self, method: &str) -> Value {
        loop {
            let message = self.next().await;
            if message["method"] == method {
                return message;
            }
        }
    }
}

impl Client {
    pub const STATELESS: Client = Client { token: "one", session: None };

    /// A client in a new session, and the result of `initialize`.
    pub async fn initialize(gateway: &Gateway) -> (Client, Value) {
        let client = json!({"name": "editor", "version": "1"});
        let params =
            json!({"protocolVersion": "2025-11-25", "capabilities": {"elicitation": {}}, "clientInfo": client});
        let message = json!({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params});
        let mut opened = Client::STATELESS.send(gateway, reqwest::Method::POST, &message).await;
        let session = Some(opened.0.headers()["mcp-session-id"].to_str().unwrap().to_owned());
        (Client { session, ..Client::STATELESS }, opened.next().await["result"].take())
    }

    pub async fn send(&self, gateway: &Gateway, method: reqwest::Method, message: &Value) -> Stream {
        let http = reqwest::Client::builder().no_proxy().timeout(PATIENCE).build().unwrap();
        let mut request =
            http.request(method, format!("http://127.0.0.1:{}/mcp", gateway.port)).bearer_auth(self.token);
        let params = &message["params"];
        for (name, value) in [
            ("mcp-session-id", self.session.as_deref()),
            ("mcp-protocol-version", params["_meta"]["io.modelcontextprotocol/protocolVersion"].as_str()),
            ("mcp-method", message["method"].as_str()),
            ("mcp-name", params["name"].as_str().or(params["uri"].as_str())),
        ] {
            request = value.into_iter().fold(request, |request, value| request.header(name, value));
        }
        let body = if message.is_null() { String::new() } else { message.to_string() };
        Stream(request.body(body).send().await.unwrap(), String::new())
    }

    pub async fn start(&self, gateway: &Gateway, method: &str, mut params: Value) -> Stream {
        if self.session.is_none() {
            params["_meta"]["io.modelcontextprotocol/protocolVersion"] = json!("2026-07-28");
            params["_meta"]["io.modelcontextprotocol/clientCapabilities"] = json!({"elicitation": {}});
        }
        let message = json!({"jsonrpc": "2.0", "id": 7, "method": method, "params": params});
        self.send(gateway, reqwest::Method::POST, &message).await
    }

    pub async fn ask(&self, gateway: &Gateway, method: &str, params: Value) -> Value {
        let mut response = self.start(gateway, method, params).await.next().await;
        assert!(response["id"] == 7 && response["result"].is_object(), "{method}: {response}");
        response["result"].take()
    }

    pub async fn tools(&self, gateway: &Gateway) -> Vec<String> {
        let listed = self.ask(gateway, "tools/list", json!({})).await;
        listed["tools"].as_array().unwrap().iter().map(|tool| tool["name"].as_str().unwrap().to_owned()).collect()
    }

    /// The first text of a call's result.
    pub async fn call(&self, gateway: &Gateway, name: &str, arguments: Value) -> String {
        let result = self.ask(gateway, "tools/call", json!({"name": name, "arguments": arguments})).await;
        result["content"][0]["text"].as_str().unwrap().to_owned()
    }
}

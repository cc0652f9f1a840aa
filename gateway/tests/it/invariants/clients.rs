//! Clients for each entry point: HTTP, Envoy's gRPC, and `assent mcp` on standard input and output.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdin, Stdio};
use std::sync::mpsc;

use assent_sdk::v1;
use assent_testkit::binaries::Binaries;
use serde_json::Value;

use super::rig::{PATIENCE, Process, Rig, limited, upstream_script};
use crate::{SUBJECT, until};

#[allow(dead_code, missing_docs, clippy::all, clippy::pedantic, clippy::restriction, reason = "generated code")]
pub mod envoy {
    include!("../../../src/generated/envoy.service.auth.v3.rs");
}

pub fn http() -> reqwest::Client {
    reqwest::Client::builder().no_proxy().timeout(PATIENCE).build().unwrap()
}

/// A JSON-RPC request.
pub fn request(id: usize, method: &str, params: &str) -> String {
    format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"{method}","params":{params}}}"#)
}

/// A `tools/call` of the tool `say`.
pub fn say(id: usize, arguments: &str) -> String {
    request(id, "tools/call", &format!(r#"{{"name":"say","arguments":{arguments}}}"#))
}

impl Rig {
    /// A POST with a JSON body to the gateway.
    pub fn request(&self, path: &str, body: impl Into<String>) -> reqwest::RequestBuilder {
        let request = http().post(format!("http://127.0.0.1:{}{path}", self.port));
        request.header("content-type", "application/json").body(body.into())
    }

    /// The status and the body of the response to a POST.
    pub async fn post(&self, path: &str, body: impl Into<String>) -> (u16, String) {
        let response = self.request(path, body).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    /// The response to `/v1/call`.
    pub async fn call(&self, tool: &str, arguments: impl ToString) -> Value {
        let body = format!(r#"{{"tool":"{tool}","arguments":{}}}"#, arguments.to_string());
        serde_json::from_str(&self.post("/v1/call", body).await.1).unwrap()
    }

    /// A token for a call; empty if the ledger gives none.
    pub async fn token(&self, tool: &str, arguments: &str, run: &str) -> String {
        let request = v1::EvaluateRequest {
            environment: "prod".to_owned(),
            subject: SUBJECT.to_owned(),
            run_id: run.to_owned(),
            tool: tool.to_owned(),
            inputs: arguments.as_bytes().to_vec().into(),
            token_audience: "gateway".to_owned(),
            ..Default::default()
        };
        self.agent.evaluate(request, until()).await.map(|decision| decision.response.token).unwrap_or_default()
    }

    /// Asks as Envoy does. The error is the reason of the denial.
    pub async fn envoy(&self, http: envoy::attribute_context::HttpRequest) -> Result<(), String> {
        let request = Some(envoy::attribute_context::Request { http: Some(http) });
        let request = envoy::CheckRequest { attributes: Some(envoy::AttributeContext { source: None, request }) };
        let endpoint =
            tonic::transport::Endpoint::from_shared(format!("http://127.0.0.1:{}", self.envoy_port)).unwrap();
        let mut client = tonic::client::Grpc::new(endpoint.timeout(PATIENCE).connect().await.unwrap());
        client.ready().await.unwrap();
        let path = "/envoy.service.auth.v3.Authorization/Check".parse().unwrap();
        let response = client.unary(tonic::Request::new(request), path, tonic_prost::ProstCodec::default()).await;
        let response: envoy::CheckResponse = response.map_err(|status| status.to_string())?.into_inner();
        let status = response.status.unwrap();
        if status.code == 0 { Ok(()) } else { Err(status.message) }
    }

    /// Starts `assent mcp` in front of the upstream's stdio server.
    pub fn relay(&self) -> Relay {
        self.relay_of(&["python3", upstream_script().to_str().unwrap(), "stdio"])
    }

    /// Starts `assent mcp` in front of a command.
    pub fn relay_of(&self, server: &[&str]) -> Relay {
        let mut command = limited(Binaries::find().unwrap().assent, self.dir(), None);
        command.args(["--config", "client.toml", "mcp", "--name", "prod", "--subject", SUBJECT, "--"]).args(server);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(self.dir().join("relay.log")).unwrap());
        let mut process = Process(command.spawn().unwrap());
        let (input, output) = (process.0.stdin.take(), BufReader::new(process.0.stdout.take().unwrap()));
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Relay { process, input, lines }
    }
}

/// An MCP client of `assent mcp`.
pub struct Relay {
    pub process: Process,
    pub input: Option<ChildStdin>,
    lines: mpsc::Receiver<String>,
}

impl Relay {
    pub fn write(&mut self, bytes: impl AsRef<[u8]>) {
        self.input.as_mut().unwrap().write_all(bytes.as_ref()).unwrap();
    }

    pub fn next_line(&mut self) -> String {
        self.lines.recv_timeout(PATIENCE).unwrap()
    }

    /// Sends a line, and returns all lines up to the next response.
    pub fn ask(&mut self, line: &str) -> String {
        self.write(format!("{line}\n"));
        let mut received = self.next_line();
        while received.lines().last().is_some_and(|line| line.contains("\"notifications/")) {
            received = format!("{received}\n{}", self.next_line());
        }
        received
    }
}

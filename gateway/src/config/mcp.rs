//! Settings of MCP servers.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;

use crate::address::Networks;

/// An MCP server that speaks streamable HTTP.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct McpSettings {
    /// Its URL, with placeholders for secrets.
    pub url: String,
    /// The environment whose policy decides. Default: the server's name.
    #[serde(default)]
    pub environment: Option<String>,
    /// Request headers.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Files with the values of request headers, such as `authorization`.
    #[serde(default)]
    pub secret_headers: BTreeMap<String, PathBuf>,
    /// Files with the values of the URL's `{secret:NAME}` placeholders.
    #[serde(default)]
    pub secrets: BTreeMap<String, PathBuf>,
    /// A certificate authority that is trusted in addition to the system's.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// The private networks in which it may be, instead of the gateway's.
    pub private_networks: Option<Networks>,
    /// Longest silence while a request is open. Default: 300.
    #[serde(default = "mcp_seconds")]
    pub seconds: u64,
    /// How calls are assigned to runs. A new run starts without taint.
    #[serde(default)]
    pub runs: Runs,
}

/// How the calls of an MCP server are assigned to runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Runs {
    /// All calls of a subject use its implicit run.
    #[default]
    Shared,
    /// A request can name its run.
    Named,
    /// Like `named`, and otherwise each session has its own run.
    Session,
}

const fn mcp_seconds() -> u64 {
    300
}

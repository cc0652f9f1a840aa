//! Settings of MCP servers.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;

use crate::address::Networks;

/// The default of `sessions`.
pub const SESSIONS: u32 = 32;
/// Its highest value.
const SESSIONS_MAX: u32 = 4_096;

/// An MCP server: a URL or a program.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct McpSettings {
    /// Its URL, with placeholders for secrets.
    #[serde(default)]
    pub url: String,
    /// The transport at that URL. Default: streamable HTTP.
    pub transport: Option<Transport>,
    /// Its program, instead of a URL.
    pub stdio: Option<StdioSettings>,
    /// Most sessions on one replica, for stdio and HTTP+SSE. Default: 32.
    pub sessions: Option<u32>,
    /// Most such sessions of one subject. Default: half of `sessions`, or all if there is only one caller.
    pub sessions_per_subject: Option<u32>,
    /// Seconds without a request after which such a session ends. Default: 1,800.
    pub idle_seconds: Option<u64>,
    /// The environment whose policy decides. Default: the server's name.
    #[serde(default)]
    pub environment: Option<String>,
    /// Request headers.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Files with the values of request headers, such as `authorization`.
    #[serde(default)]
    pub secret_headers: BTreeMap<String, PathBuf>,
    /// The `oauth` table whose access tokens are sent.
    #[serde(default)]
    pub oauth: Option<String>,
    /// Files with the values of the URL's `{secret:NAME}` placeholders.
    #[serde(default)]
    pub secrets: BTreeMap<String, PathBuf>,
    /// A certificate authority that is trusted in addition to the system's.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// The HTTP statuses that the server returns only if a request had no effect.
    #[serde(default)]
    pub no_effect_statuses: Vec<u16>,
    /// The private networks in which it may be, instead of the gateway's.
    pub private_networks: Option<Networks>,
    /// Longest silence while a request is open. Default: 300.
    #[serde(default = "mcp_seconds")]
    pub seconds: u64,
    /// How calls are assigned to runs. A new run starts without taint.
    #[serde(default)]
    pub runs: Runs,
}

impl McpSettings {
    /// Checks that the settings fit the transport.
    pub fn check(&self) -> Result<(), String> {
        if self.url.is_empty() == self.stdio.is_none() {
            return Err("specify exactly one of `url` and `stdio`".to_owned());
        }
        let of_url = [
            ("transport", self.transport.is_some()),
            ("headers", !self.headers.is_empty()),
            ("secret_headers", !self.secret_headers.is_empty()),
            ("oauth", self.oauth.is_some()),
            ("no_effect_statuses", !self.no_effect_statuses.is_empty()),
            ("secrets", !self.secrets.is_empty()),
            ("ca", self.ca.is_some()),
            ("private_networks", self.private_networks.is_some()),
        ];
        if let Some((key, _)) = of_url.iter().find(|(_, is_set)| *is_set && self.stdio.is_some()) {
            return Err(format!("{key} has no effect with `stdio`"));
        }
        let sessions = self.sessions.unwrap_or(SESSIONS);
        let limits = [
            ("sessions", self.sessions.map(u64::from), SESSIONS_MAX.into()),
            ("sessions_per_subject", self.sessions_per_subject.map(u64::from), sessions.into()),
            ("idle_seconds", self.idle_seconds, super::SECONDS_MAX),
        ];
        for (key, value, most) in limits {
            if value.is_some() && self.stdio.is_none() && self.transport != Some(Transport::Sse) {
                return Err(format!("{key} has no effect with streamable HTTP, whose sessions are the server's"));
            }
            if value.is_some_and(|value| !(1..=most).contains(&value)) {
                return Err(format!("{key} must be between 1 and {most}"));
            }
        }
        Ok(())
    }
}

/// The transport of an MCP server that has a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Transport {
    /// Streamable HTTP.
    StreamableHttp,
    /// HTTP+SSE, of protocol version 2024-11-05.
    Sse,
}

/// An MCP server that speaks on its standard input and output.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StdioSettings {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Its working directory. Default: that of the configuration file.
    #[serde(default = "here")]
    pub folder: PathBuf,
    /// Its environment, in addition to `PATH`.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// Files with the values of environment variables.
    #[serde(default)]
    pub secret_environment: BTreeMap<String, PathBuf>,
}

fn here() -> PathBuf {
    ".".into()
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

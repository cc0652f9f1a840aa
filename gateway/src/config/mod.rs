//! The gateway's configuration as plain data. Relative paths are relative to the directory of its file.

pub mod mcp;
pub mod placement;
pub mod sql;
pub mod tools;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_sdk::guard::is_name;
use assent_telemetry::Settings as Telemetry;
use serde::Deserialize;

use crate::address::{Networks, is_loopback, split_port};
use crate::error::GatewayError;
use crate::oauth::settings::{Grant, SignInSettings};
use crate::oauth::source::{OAuthTable, TokenSource};
use crate::secrets::Secrets;
use mcp::McpSettings;
use tools::ToolSettings;

/// Longest value of any setting in seconds: a day.
const SECONDS_MAX: u64 = 24 * 3_600;

/// The configuration file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(clippy::struct_excessive_bools, reason = "independent keys of a file")]
pub struct Config {
    /// The address at which agents call, `host:port`.
    pub listen: String,
    /// The address of metrics and health checks, in plain HTTP.
    #[serde(default)]
    pub metrics_listen: Option<String>,
    /// The name by which policies and tokens know this executor.
    pub name: String,
    /// The environment whose policy decides.
    pub environment: String,
    /// The client configuration for the ledger.
    pub ledger: PathBuf,
    /// A tenant-wide credential that replaces the one in `ledger`.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// The key of MCP session ids, for replicas that share neither their ledger token nor their TLS key.
    #[serde(default)]
    pub session_key_file: Option<PathBuf>,
    /// The subject of every call, for a sidecar of one agent.
    #[serde(default)]
    pub subject: Option<String>,
    /// The callers, when there are several.
    #[serde(default)]
    pub callers: Vec<Caller>,
    /// Whether callers may send a trusted issuer's token, whose credential then makes their decisions.
    #[serde(default)]
    pub workload_identity: bool,
    /// Whether the gateway's own credential redeems the calls of such callers, so that they cannot report the outcomes themselves.
    #[serde(default)]
    pub redeem_as_gateway: bool,
    /// Where such callers sign in, and the audience of their tokens.
    #[serde(default)]
    pub sign_in: Option<SignInSettings>,
    /// The sources of access tokens for tools and MCP servers, by name.
    #[serde(default)]
    pub oauth: BTreeMap<String, OAuthTable>,
    /// Accepted `Host` names other than this machine's.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// The origins of web pages that may call, other than the gateway's own.
    #[serde(default)]
    pub origins: Vec<String>,
    /// A copy of the environment's policy, which describes the tools to MCP clients.
    #[serde(default)]
    pub policy_file: Option<PathBuf>,
    /// The MCP server whose names `/mcp` offers without a prefix.
    #[serde(default)]
    pub unprefixed_server: Option<String>,
    /// Seconds after which an idle connection is closed. Default: 300.
    #[serde(default = "idle_seconds")]
    pub idle_seconds: u64,
    /// The address at which Envoy calls.
    #[serde(default)]
    pub envoy: Option<String>,
    /// Whether a request passes whose body Envoy does not send at all.
    #[serde(default)]
    pub envoy_without_body: bool,
    /// Whether a URL's path may have `%2F`, `%5C`, `//` and `;`, which servers read in different ways.
    #[serde(default)]
    pub lenient_paths: bool,
    /// Paths of OPA's Data API that return the decision object, other than those that end in `decision`.
    #[serde(default)]
    pub opa_decision_paths: Vec<String>,
    /// Paths of OPA's Data API that return a boolean, other than those that end in `allow`.
    #[serde(default)]
    pub opa_allow_paths: Vec<String>,
    /// Private networks that tools may reach, unless they have their own list.
    #[serde(default)]
    pub private_networks: Networks,
    /// The gateway's certificate. Without one it listens on loopback only.
    #[serde(default)]
    pub tls: Option<Certificate>,
    /// The tools, by name.
    #[serde(default)]
    pub tools: BTreeMap<String, ToolSettings>,
    /// Files with more tools.
    #[serde(default)]
    pub tool_files: Vec<PathBuf>,
    /// MCP servers, by the name in their URL at the gateway.
    #[serde(default)]
    pub mcp: BTreeMap<String, McpSettings>,
    /// The destination of traces.
    #[serde(default)]
    pub telemetry: Telemetry,
    /// The directory of the file.
    #[serde(skip)]
    pub directory: PathBuf,
}

const fn idle_seconds() -> u64 {
    300
}

/// A caller with a bearer token.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Caller {
    /// The subject of its calls.
    pub subject: String,
    /// The file with its token.
    pub token_file: PathBuf,
}

/// A certificate in PEM files.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The chain.
    pub cert: PathBuf,
    /// Its key.
    pub key: PathBuf,
}

/// A file that `tool_files` names.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ToolFile {
    tools: BTreeMap<String, ToolSettings>,
}

fn read_toml<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, GatewayError> {
    let bytes = std::fs::read(path).map_err(|e| GatewayError(format!("cannot read {}: {e}", path.display())))?;
    // Windows editors write a byte order mark, and some of them UTF-16.
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(&bytes);
    if is_malformed {
        return Err(GatewayError(format!("{} is not UTF-8; save it in that encoding", path.display())));
    }
    // The parser's own message would quote the whole line, which may have a credential.
    let invalid = |error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let (line, column) =
            (before.split('\n').count(), before.rsplit('\n').next().unwrap_or_default().chars().count() + 1);
        GatewayError(format!("{}: line {line}, column {column}: {}", path.display(), error.message()))
    };
    toml::from_str(&text).map_err(invalid)
}

impl Config {
    /// Reads and validates a file, with its `tool_files`. It opens no secret.
    pub fn read(path: &Path) -> Result<Config, GatewayError> {
        let mut config: Config = read_toml(path)?;
        config.directory = path.parent().unwrap_or(Path::new(".")).to_owned();
        for file in &config.tool_files {
            for (name, tool) in read_toml::<ToolFile>(&config.directory.join(file))?.tools {
                if config.tools.insert(name.clone(), tool).is_some() {
                    return Err(GatewayError(format!("{}: the tool {name} is already configured", file.display())));
                }
            }
        }
        config.telemetry.resolve(&config.directory);
        config.telemetry.check().map_err(|e| GatewayError(e.to_string()))?;
        config.check_callers().and_then(|()| config.check_values()).map_err(GatewayError)?;
        Ok(config)
    }

    fn check_callers(&self) -> Result<(), String> {
        let advice = "set `subject` for a single local agent, or `workload_identity` or `callers` for several";
        match (&self.subject, self.callers.is_empty()) {
            (Some(_), _) if self.workload_identity => {
                return Err(format!("`subject` and `workload_identity` are both set: {advice}"));
            }
            (None, true) if !self.workload_identity => return Err(format!("no caller is configured: {advice}")),
            (Some(_), false) => return Err(format!("`subject` and `callers` are both set: {advice}")),
            _ => {}
        }
        if self.redeem_as_gateway && !self.workload_identity {
            return Err("redeem_as_gateway has no effect without `workload_identity`".to_owned());
        }
        for (key, address) in [
            ("listen", Some(&self.listen)),
            ("envoy", self.envoy.as_ref()),
            ("metrics_listen", self.metrics_listen.as_ref()),
        ] {
            let has_port =
                |address: &&String| address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
            if let Some(address) = address.filter(|address| !has_port(address)) {
                return Err(format!("{key}: {address:?} is not host:port, such as 127.0.0.1:8787"));
            }
        }
        if self.tls.is_none() && !is_loopback(&self.listen) {
            let message = "would send tokens and results in plain text: listen on 127.0.0.1, or set `tls`";
            return Err(format!("listen: {} {message}", self.listen));
        }
        match &self.envoy {
            Some(address) if !is_loopback(address) => Err(format!(
                "envoy: {address} is not a loopback address; run the gateway on the same host as the proxy"
            )),
            None if self.envoy_without_body => Err("envoy_without_body has no effect without `envoy`".to_owned()),
            _ => Ok(()),
        }
    }

    fn check_values(&self) -> Result<(), String> {
        if let Some(name) = self.unprefixed_server.as_ref().filter(|name| !self.mcp.contains_key(*name)) {
            return Err(format!("unprefixed_server: there is no [mcp.{name}]"));
        }
        let mut names = vec![("name".to_owned(), &self.name), ("environment".to_owned(), &self.environment)];
        let mut seconds = vec![("idle_seconds".to_owned(), self.idle_seconds)];
        for (name, server) in &self.mcp {
            names.push((format!("mcp.{name}.environment"), server.environment.as_ref().unwrap_or(name)));
            seconds.push((format!("mcp.{name}.seconds"), server.seconds));
        }
        seconds.extend(self.tools.iter().map(|(name, tool)| (format!("tools.{name}.seconds"), tool.seconds)));
        if let Some((key, name)) = names.into_iter().find(|(_, name)| !is_name(name)) {
            return Err(format!("{key}: {name:?} must have 1 to 128 letters, digits and . _ : / @ # -"));
        }
        match seconds.into_iter().find(|(_, seconds)| !(1..=SECONDS_MAX).contains(seconds)) {
            Some((key, _)) => Err(format!("{key} must be between 1 and {SECONDS_MAX}")),
            None => Ok(()),
        }
    }

    /// Whether a host, with or without a port, is this machine or is listed in `hosts`.
    pub fn is_own_host(&self, host: &str) -> bool {
        is_loopback(host) || self.hosts.iter().any(|own| split_port(own).0.eq_ignore_ascii_case(split_port(host).0))
    }

    /// The tokens of the `oauth` table that a tool or an MCP server names.
    pub fn token_source(&self, name: &str, secrets: &Secrets) -> Result<Arc<TokenSource>, GatewayError> {
        let source = match self.oauth.get(name) {
            None => Err("the configuration has no such table".to_owned()),
            Some(table) if table.settings.grant == Grant::TokenExchange && !self.workload_identity => {
                Err("token exchange needs `workload_identity`, because only a verified token is exchanged".to_owned())
            }
            Some(table) => table.open(name, &self.directory, &self.private_networks, secrets),
        };
        source.map_err(|error| GatewayError(format!("oauth.{name}: {error}")))
    }

    /// Resolves a path that the file names.
    pub fn path(&self, path: &Path) -> PathBuf {
        self.directory.join(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Config, GatewayError> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("gateway.toml");
        let head = "\u{feff}name = \"g\"\r\nenvironment = \"prod\"\r\nledger = \"client.toml\"\r\n";
        std::fs::write(&path, format!("{head}{text}")).unwrap();
        Config::read(&path)
    }

    #[test]
    fn who_may_call_is_never_left_open() {
        let here = "listen = \"127.0.0.1:0\"\n";
        assert!(read(&format!("{here}subject = \"agent-1\"")).is_ok());
        assert!(read(here).unwrap_err().0.contains("no caller is configured"));
        assert!(read("listen = \"0.0.0.0:8787\"\nsubject = \"agent-1\"").unwrap_err().0.contains("plain text"));
        assert!(read(&format!("{here}workload_identity = true")).is_ok());
        assert!(read(&format!("{here}workload_identity = true\nsubject = 'a'")).unwrap_err().0.contains("both"));
        let both = format!("{here}subject = \"a\"\ncallers = [{{subject = \"b\", token_file = \"t\"}}]");
        assert!(read(&both).unwrap_err().0.contains("both"));
    }

    #[test]
    fn a_value_that_cannot_work_is_named() {
        for (text, key) in [
            ("tools.x.seconds = 0", "tools.x.seconds"),
            ("mcp.\"a b\".url = \"http://a\"", "mcp.a b.environment"),
            ("envoy = \"0.0.0.0:1\"", "envoy"),
            ("unprefixed_server = 'wiki'", "no [mcp.wiki]"),
            ("envoy = \"localhost\"", "host:port"),
            (
                "tools.x.http = { headers = { authorization = \"inline\" }, uri = \"\" }",
                "line 6, column 58: unknown field `uri`",
            ),
        ] {
            let error = read(&format!("listen = \"[::1]:0\"\nsubject = \"a\"\n{text}")).unwrap_err().0;
            assert!(error.contains(key) && !error.contains("inline"), "{error}");
        }
    }
}

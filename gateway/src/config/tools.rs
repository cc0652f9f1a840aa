//! Settings of tools.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;

use super::placement::ArgumentSettings;
use super::sql::{SearchSettings, SqlSettings};
use crate::address::Networks;

/// One tool: exactly one executor, and its limits.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ToolSettings {
    /// A request to a web service.
    pub http: Option<HttpSettings>,
    /// A file below a directory.
    pub file: Option<FileSettings>,
    /// A program.
    pub shell: Option<ShellSettings>,
    /// A SQL statement.
    pub sql: Option<SqlSettings>,
    /// A search whose results pass the memory firewall.
    pub search: Option<SearchSettings>,
    /// Longest run. Default: 30.
    #[serde(default = "tool_seconds")]
    pub seconds: u64,
    /// Longest output. Default: 1 MiB.
    #[serde(default = "output_bytes")]
    pub output_bytes: usize,
    /// Whether the tool changes nothing, where the gateway cannot tell. A failure then definitely had no effect.
    pub only_reads: Option<bool>,
    /// The private networks that an `http` tool may reach, instead of the gateway's.
    pub private_networks: Option<Networks>,
}

const fn tool_seconds() -> u64 {
    30
}

const fn output_bytes() -> usize {
    1 << 20
}

/// A request to a web service.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpSettings {
    /// Default: `GET`.
    #[serde(default = "get")]
    pub method: String,
    /// The URL, with placeholders for arguments and secrets.
    pub url: String,
    /// The place of each argument. Without it, the method decides.
    #[serde(default)]
    pub arguments: Option<BTreeMap<String, ArgumentSettings>>,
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
    /// The origins that get the credentials, when an argument chooses the host.
    #[serde(default)]
    pub secret_origins: Vec<String>,
    /// The statuses that the service returns only if a request had no effect.
    #[serde(default)]
    pub no_effect_statuses: Vec<u16>,
    /// Other origins to which a redirect is followed, without credentials. A `GET` with effects follows only redirects to these.
    #[serde(default)]
    pub redirect_origins: Vec<String>,
    /// Response headers that the agent sees, in addition to those for paging.
    #[serde(default)]
    pub response_headers: Vec<String>,
    /// A certificate authority that is trusted in addition to the system's.
    #[serde(default)]
    pub ca: Option<PathBuf>,
}

fn get() -> String {
    "GET".to_owned()
}

/// A directory, and the action on the file that the argument `path` names.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileSettings {
    /// The directory.
    pub root: PathBuf,
    /// The action.
    pub action: FileAction,
}

/// The action of a file tool.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FileAction {
    /// Reads a file.
    Read,
    /// Lists a directory.
    List,
    /// Replaces a file with the argument `content`.
    Write,
    /// Removes a file.
    Remove,
}

/// A program.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShellSettings {
    /// The program and its arguments, with placeholders.
    pub command: Vec<String>,
    /// Its working directory.
    pub folder: PathBuf,
    /// Its environment, in addition to `PATH`.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// Files with the values of environment variables.
    #[serde(default)]
    pub secret_environment: BTreeMap<String, PathBuf>,
    /// The argument that it reads on standard input. Without it, it reads all arguments as JSON.
    #[serde(default)]
    pub input: Option<String>,
    /// Most memory. Default: 1 GiB.
    #[serde(default = "memory_bytes")]
    pub memory_bytes: u64,
    /// Longest file that it writes. Default: 100 MiB.
    #[serde(default = "file_bytes")]
    pub file_bytes: u64,
}

const fn memory_bytes() -> u64 {
    1 << 30
}

const fn file_bytes() -> u64 {
    100 << 20
}

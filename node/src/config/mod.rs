//! The node's configuration: one TOML file, every key known, every default documented here.

mod anchor;
mod backup;
mod check;
mod environment;
mod erasure;
mod history;
pub mod identity;
mod issuer;
pub mod key_files;
pub mod log_keys;
pub(crate) mod renewal;
pub mod storage_key;
pub mod tls;

pub use anchor::{Anchor, LockMode, LockSettings, TimeAuthority, Witness};
pub use backup::Backup;
pub use check::Checked;
pub use erasure::Erasure;
pub use history::History;
pub(crate) use history::ScrubPeriod;
pub use issuer::IssuerSource;

use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_kernel::limits::{BATCH_BYTES_MAX, COMMANDS_PER_BATCH_MAX};
use assent_ledger::ids::Origin;
use assent_telemetry::Settings as Telemetry;
use serde::Deserialize;

/// The longest election timeout that can be configured: enough for a round trip of some seconds.
const ELECTION_MS_MAX: u64 = 20_000;

/// The whole file. Relative paths are relative to the file's folder.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The operator's name for this node; its certificate carries `spiffe://assent/node/<name>`.
    pub name: String,
    /// The ledger that this node keeps.
    pub origin: Origin,
    /// Where the node keeps everything: `raft/`, `db/`, `snapshots/`, `node/`.
    pub data_dir: PathBuf,
    /// Where the node listens.
    pub listen: Listen,
    /// What other nodes and clients are told; the listening addresses by default.
    #[serde(default)]
    pub advertise: Advertise,
    /// Certificates.
    pub tls: Tls,
    /// Keys from files.
    pub keys: Keys,
    /// Where sealed spans are anchored.
    pub anchor: Anchor,
    /// Where backups go. Default: there are none.
    #[serde(default)]
    pub backup: Option<Backup>,
    /// How soon erased data leaves the files.
    #[serde(default)]
    pub erasure: Erasure,
    /// How much history stays on this node. Default: all.
    #[serde(default)]
    pub history: History,
    /// How the node finds its cluster by itself. Default: an operator forms the cluster.
    #[serde(default)]
    pub cluster: Option<Cluster>,
    /// The token issuers that tenants may trust, and where their keys are. Default: none.
    #[serde(default)]
    pub issuer: Vec<IssuerSource>,
    /// Consensus timing.
    #[serde(default)]
    pub raft: RaftTiming,
    /// Limits against overload.
    #[serde(default)]
    pub limits: Limits,
    /// Where traces go.
    #[serde(default)]
    pub telemetry: Telemetry,
}

/// Listening addresses, `host:port`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    /// gRPC for clients.
    pub client: String,
    /// gRPC for the other nodes.
    pub peer: String,
    /// Health and metrics, plain HTTP.
    pub http: String,
    /// HTTP/JSON for clients, under mutual TLS. Default: not served.
    #[serde(default)]
    pub http_api: Option<String>,
    /// Whether callers of HTTP/JSON need a certificate, too. Without one their token alone says who they are. Default: they do.
    #[serde(default = "needed")]
    pub http_api_certificates: bool,
    /// The same for callers of gRPC. Default: they do.
    #[serde(default = "needed")]
    pub client_certificates: bool,
}

const fn needed() -> bool {
    true
}

/// Advertised addresses, `host:port`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Advertise {
    /// For clients.
    pub client: Option<String>,
    /// For the other nodes.
    pub peer: Option<String>,
}

/// PEM files. They can be replaced while the node runs; new connections use the new content.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The authority that signs nodes' and clients' certificates.
    pub ca: PathBuf,
    /// This node's certificate.
    pub cert: PathBuf,
    /// This node's key.
    pub key: PathBuf,
}

/// Key files: 32 bytes in lower-case hexadecimal, or wrapped by a key management service; for their owner to read, and at most for a group of the process.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Keys {
    /// The log key's seed, the same on every node.
    pub log: PathBuf,
    /// Seeds of earlier log keys: what was sealed in their time is shown and anchored as it was signed then. Default: none.
    #[serde(default)]
    pub log_earlier: Vec<PathBuf>,
    /// The storage key, the same on every node: it wraps tenants' keys and encrypts the Raft log.
    pub storage: PathBuf,
}

/// For nodes that find each other by their addresses: they make their identities themselves, and begin a cluster or join the one that is there.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Where the nodes that begin the cluster are told to find each other, `host:port`; the same list on every node.
    pub founders: Vec<String>,
    /// The ledger's public root key: a genesis signed by another key is refused. Default: the first genesis is accepted.
    #[serde(default)]
    pub root_key: Option<PathBuf>,
}

/// Consensus timing. The defaults let a cluster accept writes within 3 s of a leader's death, with up to 150 ms of round trip between the
/// nodes. Nodes that are further apart need longer election timeouts, the same on every node: `election_ms_min` of at least three round trips.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftTiming {
    /// Least milliseconds between heartbeats. A heartbeat is answered before the next one is due, so that half of `election_ms_min` is taken
    /// where that is longer. Default 100.
    pub heartbeat_ms: u64,
    /// Shortest election timeout, in milliseconds. Default 500.
    pub election_ms_min: u64,
    /// Longest election timeout, in milliseconds. Writes go on after a leader's death within three times this. Default 1000.
    pub election_ms_max: u64,
    /// Raft entries between snapshots. Default 5000.
    pub snapshot_entries: u64,
    /// Raft entries kept behind a snapshot for followers that are a little late. Default 1000.
    pub keep_entries: u64,
}

impl Default for RaftTiming {
    fn default() -> Self {
        RaftTiming {
            heartbeat_ms: 100,
            election_ms_min: 500,
            election_ms_max: 1000,
            snapshot_entries: 5000,
            keep_entries: 1000,
        }
    }
}

impl RaftTiming {
    /// How long ago another node may have been heard from to count as present.
    pub fn lately(&self) -> Duration {
        Duration::from_millis(self.election_ms_max.saturating_mul(3))
    }
}

/// Limits against overload.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Commands waiting to be proposed; more are answered with "try again". Default 16384.
    pub queue_commands_max: usize,
    /// Bytes of the commands that wait to be proposed; more are answered with "try again". At least 16 MiB, the longest that one command
    /// can be. Default 64 MiB.
    pub queue_bytes_max: usize,
    /// Commands in one Raft entry, at most 4096. Default 256.
    pub batch_commands_max: usize,
    /// Bytes in one Raft entry, unless a single command has more. At most 16 MiB, the longest entry that replicas apply. Default 1 MiB.
    pub batch_bytes_max: usize,
    /// Free bytes on the disk of `data_dir` below which ordinary commands are refused, until there is space. A quarter as much is held back
    /// in a file besides, against others who write to the disk. Default 256 MiB.
    pub disk_reserve_bytes: u64,
    /// Connections at once on each of the listeners; when there are more, those that were silent for longest are closed. Default: a quarter
    /// of what the process may open beyond the 1280 files that it needs itself, at most 4096. The process raises its soft limit of open
    /// files to the hard one.
    pub connections_max: Option<usize>,
    /// Requests in one `EvaluateMany`. Default 1024.
    pub many_requests_max: usize,
    /// How long a request may take before its outcome is reported as unknown, in milliseconds. Default 10000.
    pub request_ms_max: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            queue_commands_max: 16_384,
            queue_bytes_max: 64 << 20,
            batch_commands_max: 256,
            batch_bytes_max: 1 << 20,
            disk_reserve_bytes: 256 << 20,
            connections_max: None,
            many_requests_max: 1024,
            request_ms_max: 10_000,
        }
    }
}

impl Limits {
    /// The request limit as a duration.
    pub fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_ms_max)
    }
}

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}; specify the file with --config")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The file is not a configuration.
    #[error("{path}: {message}")]
    Parse {
        /// The file.
        path: PathBuf,
        /// What the parser says, with line and column.
        message: String,
    },
    /// A value is out of its range.
    #[error("{path}: {key}: {message}")]
    Value {
        /// The file.
        path: PathBuf,
        /// The key.
        key: &'static str,
        /// What is wrong and what would be right.
        message: String,
    },
}

impl Config {
    /// Reads and checks a file.
    pub fn load(path: &Path) -> Result<Config, ConfigError> {
        let text =
            std::fs::read_to_string(path).map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
        let text = environment::filled_in(&text, |name| std::env::var(name).ok())
            .map_err(|message| ConfigError::Parse { path: path.to_owned(), message })?;
        let mut config: Config = toml::from_str(&text)
            .map_err(|e| ConfigError::Parse { path: path.to_owned(), message: e.to_string().trim_end().to_owned() })?;
        let folder = path.parent().unwrap_or(Path::new("."));
        let named = [
            &mut config.data_dir,
            &mut config.tls.ca,
            &mut config.tls.cert,
            &mut config.tls.key,
            &mut config.keys.log,
            &mut config.keys.storage,
        ];
        let root_key = config.cluster.iter_mut().filter_map(|cluster| cluster.root_key.as_mut());
        for file in named.into_iter().chain(&mut config.keys.log_earlier).chain(root_key) {
            if file.is_relative() {
                *file = folder.join(&*file);
            }
        }
        config.anchor.resolve(folder);
        config.backup.iter_mut().for_each(|backup| backup.resolve(folder));
        config.telemetry.resolve(folder);
        config.issuer.iter_mut().for_each(|issuer| issuer.resolve(folder));
        config.check(path)?;
        Ok(config)
    }

    fn check(&self, path: &Path) -> Result<(), ConfigError> {
        let wrong = |key, message: String| Err(ConfigError::Value { path: path.to_owned(), key, message });
        let timing = &self.raft;
        if timing.heartbeat_ms == 0 || timing.election_ms_min < timing.heartbeat_ms * 3 {
            return wrong("raft.election_ms_min", "must be at least three heartbeats".to_owned());
        }
        if timing.election_ms_max <= timing.election_ms_min {
            return wrong("raft.election_ms_max", "must be greater than raft.election_ms_min".to_owned());
        }
        if timing.election_ms_max > ELECTION_MS_MAX {
            return wrong(
                "raft.election_ms_max",
                format!(
                    "must be at most {ELECTION_MS_MAX}; use about six times the longest round-trip time between two nodes"
                ),
            );
        }
        if timing.snapshot_entries < 100 {
            return wrong("raft.snapshot_entries", "must be at least 100".to_owned());
        }
        let limits = &self.limits;
        if limits.batch_commands_max == 0 || limits.queue_commands_max < limits.batch_commands_max {
            return wrong("limits.queue_commands_max", "must be at least limits.batch_commands_max".to_owned());
        }
        if limits.batch_commands_max > COMMANDS_PER_BATCH_MAX {
            return wrong("limits.batch_commands_max", format!("must be at most {COMMANDS_PER_BATCH_MAX}"));
        }
        if limits.batch_bytes_max > BATCH_BYTES_MAX {
            return wrong("limits.batch_bytes_max", format!("must be at most {BATCH_BYTES_MAX}"));
        }
        if limits.connections_max == Some(0) {
            return wrong("limits.connections_max", "must be at least 1".to_owned());
        }
        if limits.queue_bytes_max < BATCH_BYTES_MAX {
            return wrong("limits.queue_bytes_max", format!("must be at least {BATCH_BYTES_MAX}"));
        }
        if let Some(Err((key, message))) = self.backup.as_ref().map(|backup| backup.check(&self.anchor.location())) {
            return wrong(key, message);
        }
        self.history.check().or_else(|(key, why)| wrong(key, why))?;
        if self.erasure.within_minutes == 0 {
            return wrong("erasure.within_minutes", "must be at least 1".to_owned());
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.founders.is_empty()) {
            return wrong("cluster.founders", "must list the addresses of the founding nodes".to_owned());
        }
        if self.name.is_empty()
            || !self.name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_' || b == b'.')
        {
            return wrong("name", "must consist of letters, digits and - _ .".to_owned());
        }
        self.anchor.check().or_else(|(key, message)| wrong(key, message))?;
        issuer::check(&self.issuer).or_else(|(key, message)| wrong(key, message))?;
        self.telemetry.check().or_else(|error| wrong(error.key, error.message))
    }

    /// The address that clients are told.
    pub fn client_address(&self) -> &str {
        self.advertise.client.as_deref().unwrap_or(&self.listen.client)
    }

    /// The address that other nodes are told.
    pub fn peer_address(&self) -> &str {
        self.advertise.peer.as_deref().unwrap_or(&self.listen.peer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
name = "n1"
origin = "assent.test/one"
data_dir = "data"
listen = { client = "127.0.0.1:1", peer = "127.0.0.1:2", http = "127.0.0.1:3" }
tls = { ca = "ca.pem", cert = "n.pem", key = "n.key" }
keys = { log = "log.key", storage = "storage.key" }
anchor = { directory = "worm" }
"#;

    fn load(text: &str) -> Result<Config, ConfigError> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("assentd.toml");
        std::fs::write(&file, text).unwrap();
        Config::load(&file)
    }

    #[test]
    fn a_minimal_file_gets_the_documented_defaults() {
        let config = load(GOOD).unwrap();
        assert_eq!(config.raft.heartbeat_ms, 100);
        assert_eq!(config.client_address(), "127.0.0.1:1");
        assert!(config.data_dir.is_absolute());
    }

    #[test]
    fn a_wide_area_cluster_can_be_configured() {
        let config = load(&format!("{GOOD}\n[raft]\nelection_ms_min = 2000\nelection_ms_max = 4000\n")).unwrap();
        let raft = crate::consensus::raft_config(&config.raft, "x").unwrap();
        assert_eq!(raft.heartbeat_interval, 1000, "longer than any round trip for which these are meant");
        assert_eq!(crate::consensus::raft_config(&RaftTiming::default(), "x").unwrap().heartbeat_interval, 250);
    }

    #[test]
    fn unknown_keys_and_wrong_values_are_named() {
        let message = load(&format!("{GOOD}\n[raft]\nheartbeat = 3\n")).unwrap_err().to_string();
        assert!(message.contains("unknown field `heartbeat`"), "{message}");
        let message = load(&format!("{GOOD}\n[raft]\nelection_ms_max = 90000\n")).unwrap_err().to_string();
        assert!(message.contains("raft.election_ms_max"), "{message}");
        for wrong in [
            "batch_bytes_max = 16777217",
            "batch_commands_max = 4097",
            "queue_bytes_max = 16777215",
            "connections_max = 0",
        ] {
            let message = load(&format!("{GOOD}\n[limits]\n{wrong}\n")).unwrap_err().to_string();
            assert!(message.contains(wrong.split(' ').next().unwrap()), "{message}");
        }
        let message = load(&GOOD.replace("assent.test/one", "has space")).unwrap_err().to_string();
        assert!(message.contains("ledger origin"), "{message}");
    }
}

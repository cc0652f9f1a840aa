//! The description of a new cluster: its flags, their checks, and `cluster.json`.

use std::net::{IpAddr, Ipv6Addr};
use std::path::Path;

use assent_ledger::ids::{Origin, TenantId};
use assent_ledger::keys::PublicKey;
use assent_storage::{Location, Service};
use clap::Args;
use serde::{Deserialize, Serialize};

use crate::files;
use crate::terminal::clock;
use crate::terminal::output::CliError;

const FIRST_PORT: u16 = 7410;
/// A node listens on this many consecutive ports.
const PORTS: u16 = 4;
const NODE_COUNTS: [usize; 4] = [1, 3, 5, 7];
const LOCK_DAYS_MAX: u32 = 36_500;
/// Directories that the command writes next to those of the nodes.
const RESERVED_NAMES: [&str; 2] = ["keys", "policies"];

/// The flags that describe a cluster; only the first run needs them.
#[derive(Debug, Default, PartialEq, Eq, Args)]
pub struct SpecArgs {
    /// Permanent origin (name) of the ledger, such as ledger.example/fleet
    #[arg(long, value_name = "ORIGIN")]
    origin: Option<String>,
    /// Comma-separated nodes on plain hosts; each uses PORT and the next three [default port: 7410]
    #[arg(long, value_name = "NAME=HOST[:PORT],…", value_delimiter = ',', conflicts_with = "kubernetes")]
    nodes: Vec<String>,
    /// Run on Kubernetes instead, as this Helm release
    #[arg(long, value_name = "NAMESPACE/RELEASE", requires = "image")]
    kubernetes: Option<String>,
    /// Container image for Kubernetes
    #[arg(long, value_name = "REPOSITORY[:TAG]", requires = "kubernetes")]
    image: Option<String>,
    /// Number of nodes on Kubernetes [default: 3]
    #[arg(long, value_name = "N", requires = "kubernetes")]
    replicas: Option<usize>,
    /// Write-once archive: a bucket's URL, or a directory that all hosts share; on Kubernetes, a URL or a ReadWriteMany storage class
    #[arg(long, value_name = "URL|DIR|CLASS")]
    archive: Option<String>,
    /// Object Lock mode of an S3 archive; a compliance lock cannot be removed
    #[arg(long, value_name = "MODE", value_parser = ["compliance", "governance", "none"], ignore_case = true)]
    lock_mode: Option<String>,
    /// Object Lock retention in days, or a duration such as 52w
    #[arg(long, value_name = "DAYS", value_parser = clock::days, requires = "lock_mode")]
    lock_days: Option<u32>,
    /// Backup: the URL of a bucket without Object Lock, or a directory that all hosts share; on Kubernetes, a URL or a ReadWriteMany claim [default: no backups]
    #[arg(long, value_name = "URL|DIR|CLAIM")]
    backup: Option<String>,
    /// Seal after this many tenant entries [default: 1000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    seal_entries: Option<u32>,
    /// Seal after this long [default: 60]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds_u32::<1>)]
    seal_seconds: Option<u32>,
    /// Tenant of the starter file tenants.yaml [default: default]
    #[arg(long)]
    tenant: Option<String>,
}

/// A checked description of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Spec {
    pub origin: Origin,
    pub platform: Platform,
    pub archive: Archive,
    pub backup: Option<String>,
    pub seal_entries: u32,
    pub seal_seconds: u32,
    pub tenant: String,
}

/// Where the nodes run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Platform {
    Hosts(Vec<Node>),
    Kubernetes(Release),
}

/// A node on a plain host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    pub name: String,
    /// A DNS name or an IP address, without brackets.
    pub host: String,
    /// The first of its ports.
    pub port: u16,
}

/// A Helm release.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    pub namespace: String,
    pub name: String,
    pub repository: String,
    /// A tag or a digest; empty for the chart's default.
    pub tag: String,
    pub replicas: usize,
}

/// The write-once storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Archive {
    Bucket {
        url: String,
        lock_mode: Option<String>,
        lock_days: Option<u32>,
    },
    /// An absolute directory, or a storage class on Kubernetes.
    Volume(String),
}

/// The content of `cluster.json`. It has no secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    pub spec: Spec,
    #[serde(with = "hexadecimal")]
    pub root_key: PublicKey,
    #[serde(with = "hexadecimal")]
    pub log_key: PublicKey,
}

impl Manifest {
    pub fn read(path: &Path) -> Result<Manifest, CliError> {
        serde_json::from_slice(&files::read(path)?).map_err(|e| CliError::Usage(format!("{}: {e}", path.display())))
    }
}

mod hexadecimal {
    use assent_ledger::keys::PublicKey;
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(key: &PublicKey, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(key)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<PublicKey, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

impl Spec {
    /// The backup's URL, if it is in a bucket.
    pub fn backup_url(&self) -> Option<&str> {
        self.backup.as_deref().filter(|backup| backup.contains("://"))
    }

    /// The names of the founding nodes.
    pub fn node_names(&self) -> Vec<String> {
        match &self.platform {
            Platform::Hosts(nodes) => nodes.iter().map(|node| node.name.clone()).collect(),
            Platform::Kubernetes(release) => (0..release.replicas).map(|n| format!("{}-{n}", release.name)).collect(),
        }
    }
}

impl SpecArgs {
    /// The cluster that the flags describe; `None` without any flag.
    pub fn into_spec(self) -> Result<Option<Spec>, CliError> {
        if self == SpecArgs::default() { Ok(None) } else { self.checked().map(Some) }
    }

    fn checked(self) -> Result<Spec, CliError> {
        let origin = self.origin.as_deref().ok_or_else(|| usage("--origin is required"))?;
        let origin = Origin::new(origin).map_err(usage)?;
        let platform = match (&self.kubernetes, &self.image) {
            (Some(name), Some(image)) => Platform::Kubernetes(release(name, image, self.replicas.unwrap_or(3))?),
            _ => Platform::Hosts(nodes(&self.nodes)?),
        };
        let tenant = self.tenant.clone().unwrap_or_else(|| "default".to_owned());
        if !TenantId::new(tenant.as_str()).is_ok_and(|tenant| !tenant.is_system()) {
            return Err(usage("--tenant must have 1 to 64 lower-case letters, digits or . _ -, and cannot be -"));
        }
        let archive = self.archive(&platform)?;
        let backup = self.backup.as_deref().map(|given| backup(given, &archive, &platform)).transpose()?;
        let (seal_entries, seal_seconds) = (self.seal_entries.unwrap_or(1000), self.seal_seconds.unwrap_or(60));
        let spec = Spec { origin, platform, archive, backup, seal_entries, seal_seconds, tenant };
        let count = spec.node_names().len();
        if !NODE_COUNTS.contains(&count) {
            return Err(usage(format!("a cluster has 3, 5 or 7 nodes, or 1 for a trial, not {count}")));
        }
        if matches!(spec.platform, Platform::Hosts(_))
            && spec.backup.clone().map(Archive::Volume).as_ref() == Some(&spec.archive)
        {
            return Err(usage("--backup and --archive must differ: erased data has to leave the backup"));
        }
        // A node would expand it as a variable of its environment.
        if serde_json::to_string(&spec).unwrap_or_default().contains("${") {
            return Err(usage("a flag contains ${, which a node's configuration cannot express"));
        }
        Ok(spec)
    }

    fn archive(&self, platform: &Platform) -> Result<Archive, CliError> {
        let given = self.archive.as_deref().ok_or_else(|| usage("--archive is required"))?;
        let location = given.contains("://").then(|| given.parse::<Location>()).transpose();
        let location = location.map_err(|error| usage(format!("--archive: {error}")))?;
        let is_s3 = location.as_ref().and_then(Location::bucket).is_some_and(|bucket| bucket.service == Service::S3);
        let lock_mode = self.lock_mode.as_deref().map(str::to_ascii_lowercase);
        match (is_s3, lock_mode.as_deref(), self.lock_days) {
            (false, None, _) | (true, Some("none"), None) => {}
            (true, Some("compliance" | "governance"), Some(1..=LOCK_DAYS_MAX)) => {}
            (false, Some(_), _) => return Err(usage("--lock-mode applies only to an s3:// archive")),
            (true, ..) => {
                let locks = format!("--lock-mode compliance or governance with --lock-days 1 to {LOCK_DAYS_MAX}");
                return Err(usage(format!("an S3 archive needs {locks}, or --lock-mode none alone")));
            }
        }
        match location {
            Some(Location::Bucket(_)) => {
                Ok(Archive::Bucket { url: given.to_owned(), lock_mode, lock_days: self.lock_days })
            }
            Some(Location::Folder(path)) => volume("--archive", &path.to_string_lossy(), platform).map(Archive::Volume),
            None => volume("--archive", given, platform).map(Archive::Volume),
        }
    }
}

fn usage(message: impl ToString) -> CliError {
    CliError::Usage(message.to_string())
}

/// A bucket's URL, or a volume.
fn backup(given: &str, archive: &Archive, platform: &Platform) -> Result<String, CliError> {
    if !given.contains("://") {
        return volume("--backup", given, platform);
    }
    match (given.parse().map_err(|error| usage(format!("--backup: {error}")))?, archive) {
        (Location::Folder(path), _) => volume("--backup", &path.to_string_lossy(), platform),
        (bucket, Archive::Bucket { url, .. }) if url.parse().is_ok_and(|it| bucket.shares_bucket_with(&it)) => {
            Err(usage("--backup and --archive must be different buckets: erased data has to leave the backup"))
        }
        (Location::Bucket(bucket), _) => Ok(bucket.url),
    }
}

/// An absolute directory on plain hosts, or a resource's name on Kubernetes.
fn volume(flag: &str, given: &str, platform: &Platform) -> Result<String, CliError> {
    match platform {
        Platform::Kubernetes(_) if is_dns_name(given) => Ok(given.to_owned()),
        Platform::Kubernetes(_) => Err(usage(format!("{flag}: {given:?} is not the name of a Kubernetes resource"))),
        Platform::Hosts(_) if given.contains("://") || given.contains(char::is_control) => {
            Err(usage(format!("{flag}: {given:?} is not a directory")))
        }
        Platform::Hosts(_) => {
            let path = std::path::absolute(given).map_err(|error| usage(format!("{flag}: {error}")))?;
            let path: std::path::PathBuf = path.components().collect();
            path.into_os_string().into_string().map_err(|_| usage(format!("{flag}: the path is not UTF-8")))
        }
    }
}

fn nodes(given: &[String]) -> Result<Vec<Node>, CliError> {
    if given.is_empty() {
        return Err(usage("--nodes or --kubernetes is required"));
    }
    let mut nodes: Vec<Node> = Vec::new();
    for text in given {
        let node = node(text.trim()).map_err(|cause| usage(format!("--nodes: {text:?}: {cause}")))?;
        if nodes.iter().any(|other| other.name == node.name) {
            return Err(usage(format!("--nodes: two nodes are named {}", node.name)));
        }
        if let Some(other) =
            nodes.iter().find(|other| other.host == node.host && other.port.abs_diff(node.port) < PORTS)
        {
            return Err(usage(format!(
                "--nodes: the ports of {} and {} overlap; each uses {PORTS}",
                other.name, node.name
            )));
        }
        nodes.push(node);
    }
    Ok(nodes)
}

/// Why an item of `--nodes` is not accepted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum NodeError {
    #[error("expected NAME=HOST or NAME=HOST:PORT")]
    Form,
    #[error("a name has 1 to 32 lower-case letters, digits or -, and is neither keys nor policies")]
    Name,
    #[error("the host must be a DNS name, an IPv4 address or an [IPv6 address] that other hosts can reach")]
    Host,
    #[error("the port must be 1 to {}", u16::MAX - PORTS)]
    Port,
}

fn node(text: &str) -> Result<Node, NodeError> {
    let (name, address) = text.split_once('=').ok_or(NodeError::Form)?;
    if !is_label(name, 32) || RESERVED_NAMES.contains(&name) {
        return Err(NodeError::Name);
    }
    let (host, port) = match address.rsplit_once(':').filter(|_| !address.ends_with(']')) {
        Some((host, port)) => (host, port.parse().ok().filter(|port| (1..=u16::MAX - PORTS).contains(port))),
        None => (address, Some(FIRST_PORT)),
    };
    let host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<Ipv6Addr>().ok().map(|address| address.to_string()),
        None => Some(host.to_ascii_lowercase()).filter(|host| is_dns_name(host)),
    };
    let host = host.filter(|host| !host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified()));
    Ok(Node { name: name.to_owned(), host: host.ok_or(NodeError::Host)?, port: port.ok_or(NodeError::Port)? })
}

fn release(given: &str, image: &str, replicas: usize) -> Result<Release, CliError> {
    let is_valid = |(namespace, name): &(&str, &str)| {
        is_label(namespace, 63) && is_label(name, 40) && name.starts_with(|c: char| c.is_ascii_lowercase())
    };
    let (namespace, name) = given.split_once('/').filter(is_valid).ok_or_else(|| {
        usage("--kubernetes must be NAMESPACE/RELEASE, of lower-case letters, digits and -; a release starts with a letter and has at most 40")
    })?;
    // A digest replaces a tag, and a colon before the last slash belongs to the registry's port.
    let (named, digest) = image.split_once('@').map_or((image, None), |(named, digest)| (named, Some(digest)));
    let (repository, tag) = named.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((named, ""));
    let tag = digest.unwrap_or(tag);
    let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:/".contains(&byte));
    if repository.is_empty() || !is_plain(repository) || !is_plain(tag) {
        return Err(usage(format!("--image: {image:?} is not an image, such as registry.example/assent:1.0")));
    }
    if !NODE_COUNTS.contains(&replicas) {
        return Err(usage("--replicas must be 3, 5 or 7, or 1 for a trial"));
    }
    let [namespace, name, repository, tag] = [namespace, name, repository, tag].map(str::to_owned);
    Ok(Release { namespace, name, repository, tag, replicas })
}

fn is_label(text: &str, max: usize) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=max).contains(&text.len()) && text.bytes().all(is_plain) && !text.starts_with('-') && !text.ends_with('-')
}

fn is_dns_name(text: &str) -> bool {
    text.len() <= 253 && text.split('.').all(|label| is_label(label, 63))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_in_every_form() {
        for (text, host, port) in [
            ("a=Ledger-1.Example", "ledger-1.example", 7410),
            ("a=192.0.2.1:80", "192.0.2.1", 80),
            ("a=[2001:DB8::1]", "2001:db8::1", 7410),
            ("a=[::1]:9000", "::1", 9000),
        ] {
            assert_eq!(node(text), Ok(Node { name: "a".to_owned(), host: host.to_owned(), port }));
        }
        for text in
            ["a", "a=", "=h", "../a=h", "keys=h", "a=::1", "a=0.0.0.0", "a=[::]", "a=h:0", "a=h:65535", "a=http://h"]
        {
            assert!(node(text).is_err(), "{text}");
        }
    }

    #[test]
    fn images_are_split_as_the_chart_joins_them() {
        for (image, repository, tag) in [
            ("r.example:5000/assent", "r.example:5000/assent", ""),
            ("r.example:5000/assent:1.0", "r.example:5000/assent", "1.0"),
            ("assent:1.0@sha256:0b", "assent", "sha256:0b"),
        ] {
            let release = release("agents/fleet", image, 3).unwrap();
            assert_eq!((release.repository.as_str(), release.tag.as_str()), (repository, tag));
        }
    }
}

//! The files for plain hosts: one self-contained directory per node.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::generate::{IGNORE_ALL, Material, quoted, quoted_list};
use super::spec::{Archive, Node, Spec};
use super::staging::OutputFile;
use crate::terminal::output::CliError;

/// A node's listeners, in the order of their ports.
#[derive(Clone, Copy)]
enum Listener {
    Client,
    Peer,
    Http,
    HttpApi,
}

fn address(host: &str, node: &Node, listener: Listener) -> String {
    let port = node.port.saturating_add(listener as u16);
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn addresses(nodes: &[Node], listener: Listener) -> String {
    quoted_list(nodes.iter().map(|node| address(&node.host, node, listener)))
}

/// The address lines of `client.toml`.
pub fn client_addresses(nodes: &[Node]) -> String {
    format!("endpoints = {}\nhttp_api = {}", addresses(nodes, Listener::Client), addresses(nodes, Listener::HttpApi))
}

pub fn instructions(nodes: &[Node]) -> String {
    let line = |node: &Node| format!("\n  on {}: assentd run --config {}/assentd.toml", node.host, node.name);
    format!("Copy each node's directory to its host, and start the node:{}", nodes.iter().map(line).collect::<String>())
}

pub fn files(material: &Material, nodes: &[Node]) -> Result<Vec<OutputFile>, CliError> {
    let mut set = Vec::new();
    for node in nodes {
        let (name, path) = (&node.name, |file: &str| format!("{}/{file}", node.name));
        let hosts = std::slice::from_ref(&node.host);
        let certificate = material.authority.leaf(name, hosts, &format!("spiffe://assent/node/{name}"))?;
        set.extend([
            OutputFile::public(path(".gitignore"), IGNORE_ALL),
            OutputFile::public(path("assentd.toml"), config(&material.manifest.spec, nodes, node)),
            OutputFile::public(path("root.pub"), format!("{}\n", material.manifest.root_key)),
            OutputFile::public(path("ca.pem"), material.authority.pair().cert),
            OutputFile::public(path("node.pem"), &certificate.cert),
            OutputFile::secret(path("node.key"), &certificate.key),
            OutputFile::secret(path("log.key"), &material.log),
            OutputFile::secret(path("storage.key"), &material.storage),
        ]);
    }
    Ok(set)
}

/// The addresses to bind for the TLS listeners, and for health and metrics, which have no TLS.
fn bound(host: &str) -> (IpAddr, IpAddr) {
    let loopback = IpAddr::V4(Ipv4Addr::LOCALHOST);
    match host.parse::<IpAddr>() {
        Ok(address) if address.is_loopback() => (address, address),
        Ok(IpAddr::V6(_)) => (Ipv6Addr::UNSPECIFIED.into(), Ipv6Addr::LOCALHOST.into()),
        _ if host == "localhost" => (loopback, loopback),
        // The advertised address may belong to a NAT gateway, so it cannot always be bound.
        _ => (Ipv4Addr::UNSPECIFIED.into(), loopback),
    }
}

fn config(spec: &Spec, nodes: &[Node], node: &Node) -> String {
    let (public, private) = bound(&node.host);
    let [client, peer, http_api] =
        [Listener::Client, Listener::Peer, Listener::HttpApi].map(|at| address(&public.to_string(), node, at));
    let http = address(&private.to_string(), node, Listener::Http);
    let [advertised_client, advertised_peer] =
        [Listener::Client, Listener::Peer].map(|at| address(&node.host, node, at));
    let (name, origin, founders) = (&node.name, quoted(spec.origin.as_str()), addresses(nodes, Listener::Peer));
    let anchor = match &spec.archive {
        Archive::Volume(directory) => format!("directory = {}", quoted(directory)),
        Archive::Bucket { url, lock_mode, lock_days } => {
            let mode = lock_mode.as_ref().map(|mode| format!("\nlock.mode = {}", quoted(mode)));
            let days = lock_days.map(|days| format!("\nlock.days = {days}"));
            format!("url = {}{}{}", quoted(url), mode.unwrap_or_default(), days.unwrap_or_default())
        }
    };
    let key = if spec.backup_url().is_some() { "url" } else { "directory" };
    let backup = spec.backup.as_ref().map(|location| format!("\n[backup]\n{key} = {}\n", quoted(location)));
    format!(
        r#"name = "{name}"
origin = {origin}
data_dir = "data"

[listen]
client = "{client}"
peer = "{peer}"
http = "{http}"
http_api = "{http_api}"

[advertise]
client = "{advertised_client}"
peer = "{advertised_peer}"

[cluster]
founders = {founders}
root_key = "root.pub"

[tls]
ca = "ca.pem"
cert = "node.pem"
key = "node.key"

[keys]
log = "log.key"
storage = "storage.key"

[anchor]
{anchor}
{}"#,
        backup.unwrap_or_default()
    )
}

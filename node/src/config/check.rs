//! What a configuration names besides its own values: files, keys, ports and certificates. Looked at before a start, without one.

use std::fs;
use std::net::{IpAddr, SocketAddr};

use assent_ledger::keys::PublicKey;
use assent_storage::Location;
use tokio_rustls::rustls::pki_types::ServerName;

use super::Config;
use crate::config::key_files;
use crate::config::tls::{TlsMaterial, node_spiffe_id};

/// What is wrong with a configuration that can be read.
#[derive(Debug, Default)]
pub struct Checked {
    /// What keeps the node from working.
    pub errors: Vec<String>,
    /// What works for now, or may be meant.
    pub warnings: Vec<String>,
}

impl Config {
    /// Looks at everything that the configuration names. Changes nothing, and does not mind a node that runs with it.
    pub fn look_around(&self) -> Checked {
        let mut checked = Checked::default();
        self.look_at_addresses(&mut checked);
        self.look_at_keys(&mut checked.errors);
        self.look_at_certificate(&mut checked);
        if let Some(Err(error)) = self.root_key() {
            checked.errors.push(error);
        }
        checked.errors.extend(self.anchor.time_authority.iter().filter_map(|authority| authority.trusted().err()));
        let backups = self.backup.iter().map(|backup| ("backup.directory", &backup.directory));
        let mut folders = vec![("data_dir", &self.data_dir), ("anchor.directory", &self.anchor.directory)];
        if let Some(Location::Folder(folder)) = &self.anchor.url {
            folders.push(("anchor.url", folder));
        }
        if let Some(Location::Folder(folder)) = self.backup.as_ref().and_then(|backup| backup.url.as_ref()) {
            folders.push(("backup.url", folder));
        }
        for (key, folder) in folders.into_iter().chain(backups) {
            if fs::metadata(folder).is_ok_and(|found| !found.is_dir()) {
                checked.errors.push(format!("{key}: {} is not a directory", folder.display()));
            }
        }
        checked
    }

    /// The ledger's root key, if the node knows it beforehand.
    pub fn root_key(&self) -> Option<Result<PublicKey, String>> {
        let file = self.cluster.as_ref()?.root_key.as_ref()?;
        let read = fs::read_to_string(file).map_err(|error| error.to_string());
        let key = read.and_then(|text| text.trim().parse().map_err(|_| "the file contains no public key".to_owned()));
        Some(key.map_err(|error| format!("cluster.root_key: {}: {error}", file.display())))
    }

    fn look_at_addresses(&self, checked: &mut Checked) {
        let listen = &self.listen;
        let all = [
            ("listen.client", Some(&listen.client)),
            ("listen.peer", Some(&listen.peer)),
            ("listen.http", Some(&listen.http)),
            ("listen.http_api", listen.http_api.as_ref()),
        ];
        let mut taken: Vec<(&str, Option<IpAddr>, u16)> = Vec::new();
        for (key, address) in all.into_iter().filter_map(|(key, address)| Some((key, address?))) {
            let Some((host, port)) = split(address) else {
                checked.errors.push(format!("{key}: {address:?} is not an address; use host:port"));
                continue;
            };
            let host: Option<IpAddr> = host.parse().ok();
            // An address that means all of them is in the way of each.
            let meets = |other: &Option<IpAddr>| match (host, other) {
                (Some(one), Some(other)) => one == *other || one.is_unspecified() || other.is_unspecified(),
                _ => true,
            };
            if let Some((other, ..)) = taken.iter().find(|(_, other, known)| port > 0 && *known == port && meets(other))
            {
                checked.errors.push(format!("{key}: port {port} is already used by {other}"));
            }
            taken.push((key, host, port));
        }
        for (key, listens, told) in [
            ("advertise.client", "listen.client", self.client_address()),
            ("advertise.peer", "listen.peer", self.peer_address()),
        ] {
            let everywhere = told.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified());
            if split(told).is_none() {
                checked.errors.push(format!("{key}: {told:?} is not an address; use host:port"));
            } else if everywhere {
                let message = format!(
                    "{key} is missing: the node would advertise {told} from {listens}, which other hosts cannot reach"
                );
                checked.errors.push(message);
            }
        }
    }

    fn look_at_keys(&self, errors: &mut Vec<String>) {
        let earlier = self.keys.log_earlier.iter().filter_map(|path| key_files::log_key(path).err());
        errors.extend(earlier.map(|error| format!("keys.log_earlier: {error}")));
        let log = key_files::log_key(&self.keys.log).map_err(|error| errors.push(format!("keys.log: {error}")));
        let storage =
            key_files::storage_key(&self.keys.storage).map_err(|error| errors.push(format!("keys.storage: {error}")));
        if let (Ok(log), Ok(storage)) = (log, storage)
            && storage.all().any(|key| *key.as_bytes() == *log)
        {
            errors.push("keys.storage: this is the log key; generate a separate key".to_owned());
        }
    }

    fn look_at_certificate(&self, checked: &mut Checked) {
        let tls = match TlsMaterial::load(&self.tls) {
            Ok(tls) => tls,
            Err(error) => return checked.errors.push(error.to_string()),
        };
        if let Some(why) = tls.refused() {
            checked.errors.push(format!("tls.cert: the other nodes would reject it: {why}"));
        }
        if let Some(trouble) = tls.trouble() {
            let list = if tls.is_valid_now() { &mut checked.warnings } else { &mut checked.errors };
            list.push(format!("tls.cert: {trouble}"));
        }
        let (ids, own) = (tls.own_spiffe_ids(), node_spiffe_id(&self.name));
        if !ids.iter().any(|id| id.starts_with(&node_spiffe_id(""))) {
            checked
                .errors
                .push(format!("tls.cert: it names no node, so other nodes will reject it; it needs the URI {own}"));
        } else if !ids.contains(&own) {
            checked.warnings.push(format!("tls.cert: it is the certificate of {}, not of {own}", ids.join(", ")));
        }
        for (what, address) in [("clients", self.client_address()), ("the other nodes", self.peer_address())] {
            let Some((host, _)) = split(address) else { continue };
            let is_named = ServerName::try_from(host).is_ok_and(|name| tls.is_for(&name));
            if !is_named && !host.parse::<IpAddr>().is_ok_and(|host| host.is_unspecified()) {
                checked
                    .errors
                    .push(format!("tls.cert: it is not valid for {host}, which {what} use to reach this node"));
            }
        }
    }
}

/// Host and port; a host in brackets without them.
fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    Some((host, port.parse().ok()?)).filter(|(host, _)| !host.is_empty())
}

//! The development node's folder: keys, certificates, tokens and the configuration for its client.

use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use assent_telemetry::Settings;
use zeroize::Zeroizing;

use super::pki::DevPki;
use crate::config::{Advertise, Anchor, Config, IssuerSource, Keys, Limits, Listen, RaftTiming, Tls};
use crate::support::files::{self, KeyFileError};

/// Ports of a development node: for clients, the other nodes, health and HTTP/JSON.
pub type Ports = [u16; 4];

/// The folder.
pub struct DevFiles {
    root: PathBuf,
}

impl DevFiles {
    /// Makes what is missing, and never replaces a key. The client's configuration is written last: where it stands, the rest is complete.
    pub fn prepare(root: &Path) -> io::Result<DevFiles> {
        std::fs::create_dir_all(root)?;
        let files = DevFiles { root: root.canonicalize()? };
        if files.client_config().exists() {
            return Ok(files);
        }
        // An existing ledger is bound to its keys: a new one in place of a lost one would only hide the loss.
        if !files.path("data").join("raft").exists() {
            for name in ["root.key", "log.key", "storage.key", "operator.token"] {
                files::ensure_key(&files.path(name))?;
            }
        }
        if !files.path("root.pub").exists() {
            let root_key = files.root_key().map_err(io::Error::other)?;
            let public = assent_ledger::keys::SecretKey::from_seed(&root_key).public();
            files.write("root.pub", &format!("{public}\n"), 0o644)?;
        }
        files.ensure_certificates()?;
        Ok(files)
    }

    /// Refuses to create a second ledger under the keys of one whose data is lost: its archive would contradict the new one.
    pub fn require_data(&self) -> io::Result<()> {
        let has_archive = self.anchors().read_dir().is_ok_and(|mut entries| entries.next().is_some());
        if has_archive && !self.path("data").join("raft").exists() {
            return Err(io::Error::other(format!(
                "{} is missing or empty, but {} contains the archive of a ledger; restore the data, or use a new directory",
                self.path("data").display(),
                self.anchors().display()
            )));
        }
        Ok(())
    }

    /// The certificates can only be issued together, because the key of their authority is not kept.
    fn ensure_certificates(&self) -> io::Result<()> {
        let exists = |name: &str| self.path(name).exists();
        let names = ["ca.pem", "node.pem", "client.pem", "node.key", "client.key"];
        let Some(missing) = names.into_iter().find(|name| !exists(name)) else { return Ok(()) };
        // The first start was interrupted between the two keys, so nothing has used these certificates.
        if missing == "client.key" && !self.path("data").join("raft").exists() {
            std::fs::remove_file(self.path("node.key"))?;
        }
        if exists("node.key") || exists("client.key") {
            return Err(io::Error::other(format!(
                "{} is missing; restore it, or remove node.key and client.key to get new certificates",
                self.path(missing).display()
            )));
        }
        let pki = DevPki::create().map_err(io::Error::other)?;
        self.write("ca.pem", &pki.authority, 0o644)?;
        self.write("node.pem", &pki.node.certificate, 0o644)?;
        self.write("client.pem", &pki.client.certificate, 0o644)?;
        files::create_secret(&self.path("node.key"), pki.node.key.as_bytes())?;
        files::create_secret(&self.path("client.key"), pki.client.key.as_bytes())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    fn write(&self, name: &str, text: &str, mode: u32) -> io::Result<()> {
        files::write_durably(&self.path(name), text.as_bytes(), mode)
    }

    /// Writes the client's configuration. A second process on the same folder must not come this far: the first one's clients would ask it.
    pub fn write_client_config(&self, origin: &str, [port, _, _, http_api]: Ports) -> io::Result<()> {
        let client = format!(
            "endpoints = [\"127.0.0.1:{port}\"]\nhttp_api = [\"127.0.0.1:{http_api}\"]\nca = \"ca.pem\"\ncert = \"client.pem\"\nkey = \"client.key\"\n\
             token_file = \"operator.token\"\nroot_key = \"root.pub\"\norigin = \"{origin}\"\n",
        );
        self.write("client.toml", &client, 0o644)
    }

    /// The node's configuration; also writes the client's, if there is none.
    pub fn config(&self, origin: &str, ports: Ports) -> io::Result<Config> {
        let [client, peer, http, http_api] = ports.map(|port| format!("127.0.0.1:{port}"));
        if !self.client_config().exists() {
            self.write_client_config(origin, ports)?;
        }
        Ok(Config {
            name: "dev".to_owned(),
            origin: origin.parse().map_err(io::Error::other)?,
            data_dir: self.path("data"),
            issuer: IssuerSource::load_all(&self.path("issuers.toml"))?,
            listen: Listen {
                client,
                peer,
                http,
                http_api: Some(http_api),
                http_api_certificates: true,
                client_certificates: true,
            },
            advertise: Advertise::default(),
            tls: Tls { ca: self.path("ca.pem"), cert: self.path("node.pem"), key: self.path("node.key") },
            keys: Keys { log: self.path("log.key"), log_earlier: Vec::new(), storage: self.path("storage.key") },
            anchor: Anchor { directory: self.anchors(), ..Anchor::default() },
            backup: None,
            history: Default::default(),
            erasure: crate::config::Erasure::default(),
            cluster: None,
            raft: RaftTiming::default(),
            limits: Limits::default(),
            telemetry: Settings::default(),
        })
    }

    /// Ports that are free now. The first is that of the last time if it can be: clients that are still there know it.
    pub fn free_ports(&self) -> io::Result<Ports> {
        let known = std::fs::read_to_string(self.client_config()).unwrap_or_default();
        let earlier = known.split_once("127.0.0.1:").and_then(|(_, rest)| rest.split('"').next()?.parse().ok());
        let listen = |port: u16| TcpListener::bind(("127.0.0.1", port));
        let first = earlier.and_then(|port| listen(port).ok()).map_or_else(|| listen(0), Ok)?;
        // All are held until the last one is known, so that they differ.
        let held = [first, listen(0)?, listen(0)?, listen(0)?];
        let mut ports = [0; 4];
        for (port, listener) in ports.iter_mut().zip(&held) {
            *port = listener.local_addr()?.port();
        }
        Ok(ports)
    }

    /// Where the client's configuration is.
    pub fn client_config(&self) -> PathBuf {
        self.path("client.toml")
    }

    /// Where sealed spans go.
    pub fn anchors(&self) -> PathBuf {
        self.path("anchors")
    }

    /// The root key. On a development node it is not offline: that is what makes it one.
    pub fn root_key(&self) -> Result<Zeroizing<[u8; 32]>, KeyFileError> {
        files::read_key(&self.path("root.key"))
    }

    /// The operator's token as it is sent.
    pub fn operator_token(&self) -> io::Result<Zeroizing<String>> {
        let text = Zeroizing::new(std::fs::read_to_string(self.path("operator.token"))?);
        Ok(Zeroizing::new(text.trim_end().to_owned()))
    }
}

//! `client.toml`: where a ledger is and who asks. The command line and the gateway read the same file.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use assent_ledger::ids::Origin;
use assent_ledger::keys::PublicKey;
use assent_platform::files;
use rustix::process;
use serde::Deserialize;
use zeroize::Zeroizing;

use crate::client::Client;
use crate::config::{ClientConfig, RetryPolicy};
use crate::error::ClientError;
use crate::exchange::IdentityToken;
use crate::svid::X509Svid;
use crate::trust::Trust;

/// Why settings make no client.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// A file or a value is not what it must be.
    #[error("{0}")]
    Wrong(String),
    /// The client refuses them.
    #[error(transparent)]
    Client(#[from] ClientError),
}

/// What the file says. Its relative paths are relative to its folder.
#[derive(Debug, Default, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Nodes to start from.
    pub endpoints: Vec<String>,
    /// Where the nodes take HTTP/JSON; for the libraries of other languages.
    pub http_api: Vec<String>,
    /// Authority of the nodes' certificates.
    pub ca: Option<PathBuf>,
    /// The client's certificate.
    pub cert: Option<PathBuf>,
    /// Its key.
    pub key: Option<PathBuf>,
    /// The bearer token.
    pub token_file: Option<PathBuf>,
    /// A token of an issuer that `tenant` trusts, which is exchanged for credentials. It is used only without `token_file`.
    pub identity_token_file: Option<PathBuf>,
    /// An X.509-SVID of a trust domain that `tenant` trusts, which is exchanged in the same way. It is used only without both token files.
    pub svid_cert: Option<PathBuf>,
    /// Its key.
    pub svid_key: Option<PathBuf>,
    /// The role to request in the exchange.
    pub identity_role: Option<String>,
    /// The ledger's public root key, or its file.
    pub root_key: Option<String>,
    /// The ledger's name.
    pub origin: Option<String>,
    /// The name to expect in the nodes' certificates.
    pub domain: Option<String>,
    /// Entries of any other tenant are not believed.
    pub tenant: Option<String>,
}

impl Settings {
    /// Reads a file.
    pub fn read(path: &Path) -> Result<Settings, SettingsError> {
        let text = String::from_utf8(read(path)?).map_err(|_| wrong(path, "is not UTF-8"))?;
        let mut settings: Settings = toml::from_str(&text).map_err(|e| wrong_because(path, &e))?;
        let folder = path.parent().unwrap_or(Path::new("."));
        let Settings { ca, cert, key, token_file, identity_token_file, svid_cert, svid_key, root_key, .. } =
            &mut settings;
        if token_file.is_some() && identity_token_file.is_some() {
            return Err(wrong(path, "has both token_file and identity_token_file; remove one"));
        }
        if (svid_cert.is_some() || svid_key.is_some()) && (token_file.is_some() || identity_token_file.is_some()) {
            return Err(wrong(path, "has both an SVID and a token file; remove one"));
        }
        for path in [ca, cert, key, token_file, identity_token_file, svid_cert, svid_key].into_iter().flatten() {
            *path = folder.join(&*path);
        }
        if let Some(text) = root_key.as_mut().filter(|text| text.parse::<PublicKey>().is_err()) {
            *text = folder.join(&*text).display().to_string();
        }
        Ok(settings)
    }

    /// The pinned ledger and root key.
    pub fn pinned(&self) -> Result<Option<(Origin, PublicKey)>, SettingsError> {
        let root_key = self.root_key.as_deref().map(public_key).transpose()?;
        match (&self.origin, root_key) {
            (Some(origin), Some(root_key)) => {
                let origin = Origin::new(origin).map_err(|e| SettingsError::Wrong(e.to_string()))?;
                Ok(Some((origin, root_key)))
            }
            (None, Some(_)) => Err(SettingsError::Wrong("root_key is given without origin; give both".to_owned())),
            _ => Ok(None),
        }
    }

    /// The bearer token as it is sent, if one is configured.
    pub fn token(&self) -> Result<Option<Zeroizing<String>>, SettingsError> {
        let Some(path) = &self.token_file else { return Ok(None) };
        let bytes = read_secret(path)?;
        match core::str::from_utf8(&bytes).unwrap_or_default().trim_end_matches('\n') {
            "" => Err(wrong(path, "contains no token")),
            text => Ok(Some(Zeroizing::new(text.to_owned()))),
        }
    }

    /// The identity token, if it is the configured credential.
    fn identity(&self) -> Result<Option<IdentityToken>, SettingsError> {
        let Some(file) = self.identity_token_file.clone().filter(|_| self.token_file.is_none()) else {
            return Ok(None);
        };
        let missing = || SettingsError::Wrong("identity_token_file is given without tenant; give both".to_owned());
        Ok(Some(IdentityToken {
            file,
            tenant: self.tenant.clone().ok_or_else(missing)?,
            role: self.identity_role.clone(),
        }))
    }

    /// The X.509-SVID, if it is the configured credential.
    fn svid(&self) -> Result<Option<X509Svid>, SettingsError> {
        if self.token_file.is_some() || self.identity_token_file.is_some() {
            return Ok(None);
        }
        match (self.svid_cert.clone(), self.svid_key.clone(), self.origin.clone(), self.tenant.clone()) {
            (None, None, ..) => Ok(None),
            (Some(cert), Some(key), Some(origin), Some(tenant)) => {
                Ok(Some(X509Svid { cert, key, origin, tenant, role: self.identity_role.clone() }))
            }
            _ => Err(SettingsError::Wrong("an SVID needs svid_cert, svid_key, origin and tenant".to_owned())),
        }
    }

    fn file_versions(&self) -> Vec<FileVersion> {
        [&self.ca, &self.cert, &self.key, &self.token_file]
            .into_iter()
            .flatten()
            .map(|path| FileVersion::of(path))
            .collect()
    }

    /// A client that verifies when a root key and an origin are pinned. It connects with its first call.
    pub fn client(&self) -> Result<Client, SettingsError> {
        let pinned = self.pinned()?;
        let token = self.token()?;
        let path = |path: &Option<PathBuf>, name: &str| {
            let missing = || format!("no {name} is configured; give --{name} or a configuration file");
            path.clone().ok_or_else(|| SettingsError::Wrong(missing()))
        };
        // A workload that exchanges its own identity or its callers' needs no other secret, if the nodes accept that.
        let svid = self.svid()?;
        let exchanges = self.identity_token_file.is_some() || (token.is_none() && self.tenant.is_some());
        let is_anonymous = exchanges && self.cert.is_none() && self.key.is_none();
        let cert = if is_anonymous { None } else { Some(path(&self.cert, "cert")?) };
        let config = ClientConfig {
            endpoints: self.endpoints.clone(),
            ca_pem: read(&path(&self.ca, "ca")?)?,
            cert_pem: cert.as_deref().map(read).transpose()?.unwrap_or_default(),
            key_pem: if is_anonymous { Zeroizing::default() } else { read_secret(&path(&self.key, "key")?)? },
            token,
            domain: self.domain.clone(),
            tenant: self.tenant.clone(),
            retry: RetryPolicy::default(),
        };
        let mut client = Client::new(config)?;
        if let Some(cert) = cert {
            client = client.with_certificate_file(cert.display().to_string());
        }
        if let Some(identity) = self.identity()? {
            client = client.with_identity(identity);
        }
        if let Some(svid) = svid {
            client = client.with_svid(svid);
        }
        Ok(match pinned {
            Some((origin, root_key)) => client.with_trust(Arc::new(Trust::new(origin, root_key))),
            None => client,
        })
    }
}

/// A file's identity and times, which change when the file is rewritten or replaced. Links are followed, as Kubernetes swaps them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileVersion(Option<(u64, u64, [i64; 4])>);

impl FileVersion {
    /// The current version; a missing file has one too.
    pub fn of(path: &Path) -> FileVersion {
        let times = |file: &fs::Metadata| [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()];
        FileVersion(fs::metadata(path).ok().map(|file| (file.ino(), file.len(), times(&file))))
    }
}

/// A client that is rebuilt when its token, certificate, key or CA file changes.
pub struct ReloadingClient {
    settings: Settings,
    current: Mutex<(Vec<FileVersion>, Client)>,
}

impl ReloadingClient {
    /// Reads the files, which must be valid now.
    pub fn new(settings: Settings) -> Result<ReloadingClient, SettingsError> {
        let current = Mutex::new((settings.file_versions(), settings.client()?));
        Ok(ReloadingClient { settings, current })
    }

    /// The settings that it was built from.
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The client for the current files. While they are invalid, as between the rotation of a certificate and that of its key, it is the last valid one.
    pub fn client(&self) -> Client {
        let versions = self.settings.file_versions();
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if current.0 != versions {
            current.0 = versions;
            if let Ok(client) = self.settings.client() {
                current.1 = client;
            }
        }
        current.1.clone()
    }
}

fn wrong(path: &Path, what: &str) -> SettingsError {
    SettingsError::Wrong(format!("{} {what}", path.display()))
}

fn wrong_because(path: &Path, error: &dyn core::fmt::Display) -> SettingsError {
    SettingsError::Wrong(format!("{}: {error}", path.display()))
}

fn unreadable(path: &Path, error: &io::Error) -> SettingsError {
    SettingsError::Wrong(format!("cannot read {}: {error}", path.display()))
}

/// Reads a file that need not be secret.
pub fn read(path: &Path) -> Result<Vec<u8>, SettingsError> {
    fs::read(path).map_err(|error| unreadable(path, &error))
}

/// Reads a file that only its owner may read, or besides a group of this process: so Kubernetes mounts secrets.
pub fn read_secret(path: &Path) -> Result<Zeroizing<Vec<u8>>, SettingsError> {
    let found = fs::metadata(path).map_err(|error| unreadable(path, &error))?;
    let mode = found.permissions().mode() & 0o777;
    let for_own_group = mode & 0o037 == 0 && is_own_group(found.gid());
    if mode & 0o077 != 0 && !for_own_group {
        return Err(wrong(path, &format!("is readable by others (mode {mode:o}); run: chmod 600 {}", path.display())));
    }
    fs::read(path).map(Zeroizing::new).map_err(|error| unreadable(path, &error))
}

/// Creates a file that only its owner may read, with a new token or key: 32 random bytes as one line of hexadecimal digits.
///
/// # Errors
/// The file exists or cannot be written, or the system has no random bytes.
pub fn create_secret(path: &Path) -> io::Result<()> {
    let (mut bytes, mut line) = (Zeroizing::new([0u8; 32]), Zeroizing::new(Vec::with_capacity(65)));
    getrandom::fill(bytes.as_mut_slice()).map_err(|error| io::Error::other(error.to_string()))?;
    bytes.iter().try_for_each(|byte| write!(line, "{byte:02x}"))?;
    line.push(b'\n');
    files::create(path, &line, files::PRIVATE)
}

/// Whether this process belongs to a group.
fn is_own_group(group: u32) -> bool {
    let others = process::getgroups().unwrap_or_default();
    process::getegid().as_raw() == group || others.iter().any(|own| own.as_raw() == group)
}

/// Takes a public key from text: the hexadecimal itself, or the path of a `.pub` file that holds it.
pub fn public_key(text: &str) -> Result<PublicKey, SettingsError> {
    if let Ok(key) = text.parse() {
        return Ok(key);
    }
    let path = Path::new(text);
    let bytes = read(path)?;
    String::from_utf8_lossy(&bytes).trim_end_matches('\n').parse().map_err(|e| wrong_because(path, &e))
}

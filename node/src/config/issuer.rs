//! `[[issuer]]`: the token issuers that tenants may trust. Nodes contact no other address for keys or UserInfo.

use std::io;
use std::path::{Path, PathBuf};

use assent_platform::http::is_secure;
use reqwest::Url;
use serde::Deserialize;

/// An issuer, and the source of its public keys.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IssuerSource {
    /// The exact `iss` of its tokens, or `spiffe://` and a trust domain.
    pub url: String,
    /// The address of its JSON Web Key Set. Default: found by OpenID Connect discovery, on the origin of `url`.
    #[serde(default)]
    pub keys_url: Option<String>,
    /// A file with the key set, or a SPIFFE bundle in JSON or PEM, instead of an address.
    #[serde(default)]
    pub keys_file: Option<PathBuf>,
    /// The certificate authorities of the address, in PEM. Default: the system's.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// A bearer token for the address of the keys, as the Kubernetes API server requires. Default: none.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// The tenants that may trust it. Default: all.
    #[serde(default)]
    pub tenants: Option<Vec<String>>,
    /// Seconds after which the keys are fetched again. Default 300.
    #[serde(default = "refresh_seconds")]
    pub refresh_seconds: u32,
    /// Further seconds for which the keys are used while the issuer is unreachable. Default 3600.
    #[serde(default = "stale_seconds")]
    pub stale_seconds: u32,
}

const fn refresh_seconds() -> u32 {
    300
}

const fn stale_seconds() -> u32 {
    3_600
}

impl IssuerSource {
    /// Reads a file that has only `[[issuer]]` tables, as a development node may have. A missing file lists none.
    pub(crate) fn load_all(path: &Path) -> io::Result<Vec<IssuerSource>> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            #[serde(default)]
            issuer: Vec<IssuerSource>,
        }
        if !path.exists() {
            return Ok(Vec::new());
        }
        let wrong = |message: String| io::Error::other(format!("{}: {message}", path.display()));
        let text = std::fs::read_to_string(path).map_err(|error| wrong(error.to_string()))?;
        let File { mut issuer } = toml::from_str(&text).map_err(|error| wrong(error.to_string()))?;
        issuer.iter_mut().for_each(|one| one.resolve(path.parent().unwrap_or(path)));
        check(&issuer).map_err(|(key, message)| wrong(format!("{key}: {message}")))?;
        Ok(issuer)
    }

    pub(super) fn resolve(&mut self, directory: &Path) {
        for file in [&mut self.keys_file, &mut self.ca, &mut self.token_file].into_iter().flatten() {
            *file = directory.join(&*file);
        }
    }

    /// Whether a tenant may trust it.
    pub fn serves(&self, tenant: &str) -> bool {
        self.tenants.as_ref().is_none_or(|tenants| tenants.iter().any(|listed| listed == tenant))
    }
}

fn is_protected(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| is_secure(&url) && url.username().is_empty() && url.password().is_none())
}

/// The key and the fault of the first wrong setting.
pub(super) fn check(issuers: &[IssuerSource]) -> Result<(), (&'static str, String)> {
    const ADDRESS: &str = "must be an https URL, or http on loopback, without a user or password";
    for (position, issuer) in issuers.iter().enumerate() {
        let wrong = |key, message: &str| Err((key, format!("{message} (issuer {})", position + 1)));
        let has_keys = issuer.keys_url.is_some() || issuer.keys_file.is_some();
        match issuer.url.strip_prefix("spiffe://") {
            Some(domain) if domain.is_empty() || domain.contains('/') => {
                return wrong("issuer.url", "must be a trust domain without a path, such as spiffe://example.org");
            }
            Some("assent") => {
                return wrong("issuer.url", "spiffe://assent is reserved for the nodes' own certificates");
            }
            Some(_) if !has_keys => return wrong("issuer.url", "a trust domain needs keys_url or keys_file"),
            None if !is_protected(&issuer.url) => return wrong("issuer.url", ADDRESS),
            _ => {}
        }
        if issuers.iter().take(position).any(|other| other.url == issuer.url) {
            return wrong("issuer.url", "is listed twice");
        }
        if issuer.keys_url.is_some() && issuer.keys_file.is_some() {
            return wrong("issuer.keys_file", "cannot be combined with keys_url");
        }
        if !issuer.keys_url.as_deref().is_none_or(is_protected) {
            return wrong("issuer.keys_url", ADDRESS);
        }
        if issuer.refresh_seconds == 0 {
            return wrong("issuer.refresh_seconds", "must be at least 1");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_come_only_over_tls_from_loopback_or_from_a_file() {
        for (text, fault) in [
            ("url = 'https://issuer.example'", None),
            ("url = 'http://[::1]:9/realm'", None),
            ("url = 'spiffe://example.org'\nkeys_file = 'bundle.json'", None),
            ("url = 'spiffe://assent'\nkeys_file = 'bundle.json'", Some("issuer.url")),
            ("url = 'http://issuer.example'", Some("issuer.url")),
            ("url = 'https://user:secret@issuer.example'", Some("issuer.url")),
            ("url = 'spiffe://example.org'", Some("issuer.url")),
            ("url = 'spiffe://example.org/a'\nkeys_file = 'bundle.json'", Some("issuer.url")),
            ("url = 'https://issuer.example'\nkeys_url = 'http://issuer.example/keys'", Some("issuer.keys_url")),
            ("url = 'https://issuer.example'\nrefresh_seconds = 0", Some("issuer.refresh_seconds")),
        ] {
            assert_eq!(check(&[toml::from_str(text).unwrap()]).err().map(|(key, _)| key), fault, "{text}");
        }
    }
}

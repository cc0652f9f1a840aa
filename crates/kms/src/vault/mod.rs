//! The transit engine of Vault and OpenBao, with the environment variables of their own command lines.

mod request;
mod settings;

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use assent_ledger::keys::{PublicKey, SIGNATURE_BYTES};
use assent_ledger::saved;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::StatusCode;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use self::request::Request;
use self::settings::Settings;
use crate::http::{self, decode, field};
use crate::{KmsError, Secret, variable};

const SERVICE: &str = "Vault";

/// A key of a transit engine, written `vault:MOUNT/NAME`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransitKey {
    mount: String,
    name: String,
}

impl FromStr for TransitKey {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let path = text.strip_prefix("vault:").filter(|path| is_path(path)).and_then(|path| path.rsplit_once('/'));
        let (mount, name) =
            path.ok_or("expected vault:MOUNT/NAME, such as vault:transit/assent; the address is in VAULT_ADDR")?;
        Ok(TransitKey { mount: mount.to_owned(), name: name.to_owned() })
    }
}

impl fmt::Display for TransitKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "vault:{}/{}", self.mount, self.name)
    }
}

/// Whether `path` can be part of a URL unchanged.
fn is_path(path: &str) -> bool {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b"._-".contains(&b);
    path.split('/').all(|part| !part.is_empty() && !part.starts_with('.') && part.bytes().all(is_plain))
}

impl TransitKey {
    /// Encrypts with the newest key version, which the ciphertext names.
    pub(crate) fn encrypt(&self, key: &Secret, context: &str) -> Result<String, KmsError> {
        // Vault creates a missing key for a token that may, so a typo would wrap with a key that no node can use.
        self.call_unless("keys", None, Some(StatusCode::FORBIDDEN))?;
        let body = json!({"plaintext": STANDARD.encode(key.as_slice()), "associated_data": STANDARD.encode(context)});
        Ok(field(&self.call("encrypt", Some(body))?, "/data/ciphertext")?.to_owned())
    }

    pub(crate) fn decrypt(&self, ciphertext: &str, context: &str) -> Result<Secret, KmsError> {
        let body = json!({"ciphertext": ciphertext, "associated_data": STANDARD.encode(context)});
        decode(field(&self.call("decrypt", Some(body))?, "/data/plaintext")?, "a key")
    }

    /// The number and public key of a version of an Ed25519 key; by default of the newest.
    pub fn public_key(&self, version: Option<u32>) -> Result<(u32, PublicKey), KmsError> {
        let response = self.call("keys", None)?;
        let failed = |what: String| KmsError::Failed(format!("{self} {what}"));
        let kind = field(&response, "/data/type")?;
        if kind != "ed25519" {
            return Err(failed(format!("has the type {}; create a key with type=ed25519", http::detail(kind))));
        }
        if response.pointer("/data/derived") == Some(&Value::Bool(true)) {
            return Err(failed("uses key derivation; create a key without derived=true".to_owned()));
        }
        let newest = response.pointer("/data/latest_version").and_then(Value::as_u64).and_then(|n| n.try_into().ok());
        let version = version.or(newest).unwrap_or_default();
        let public = field(&response, &format!("/data/keys/{version}/public_key"));
        let public = decode(public.map_err(|_| failed(format!("has no version {version}")))?, "a public key")?;
        Ok((version, PublicKey::from_bytes(&public).map_err(|error| failed(format!("is unusable: {error}")))?))
    }

    /// Signs with one version of an Ed25519 key. The caller verifies the signature.
    pub fn sign(&self, version: u32, message: &[u8]) -> Result<[u8; SIGNATURE_BYTES], KmsError> {
        let response = self.call("sign", Some(json!({"input": STANDARD.encode(message), "key_version": version})))?;
        let signature = field(&response, "/data/signature")?.strip_prefix(&format!("vault:v{version}:"));
        let other = || KmsError::Failed(format!("{self} did not sign with the pinned version {version}"));
        Ok(*decode(signature.ok_or_else(other)?, "a signature")?)
    }

    fn call(&self, operation: &str, body: Option<Value>) -> Result<Value, KmsError> {
        self.call_unless(operation, body, None)
    }

    /// Like [`Self::call`], but the `tolerated` status is not an error.
    fn call_unless(
        &self,
        operation: &str,
        body: Option<Value>,
        tolerated: Option<StatusCode>,
    ) -> Result<Value, KmsError> {
        let missing = || KmsError::Failed(format!("{self} needs the server's address; set VAULT_ADDR"));
        let settings = &Settings::read(&|name| std::env::var(name).ok())?.ok_or_else(missing)?;
        http::run(SERVICE, settings.timeout, async {
            let (token, path) = (token(settings).await?, &format!("{}/{operation}/{}", self.mount, self.name));
            Request { settings, path, token: token.as_deref().map(String::as_str), body, tolerated }.send().await
        })
    }
}

/// The token from the first source that is configured. None is needed behind a Vault proxy that adds its own.
async fn token(settings: &Settings) -> Result<Option<Zeroizing<String>>, KmsError> {
    if let Some(role) = variable("ASSENT_VAULT_ROLE") {
        return login(settings, &role).await.map(Some);
    }
    if let Some(path) = variable("ASSENT_VAULT_TOKEN_FILE") {
        return read_credential(Path::new(&path)).map(Some);
    }
    if let Some(token) = &settings.token {
        return Ok(Some(token.value.clone()));
    }
    let saved = std::env::home_dir().map(|home| home.join(".vault-token")).filter(|path| path.is_file());
    saved.map(|path| read_credential(&path)).transpose()
}

/// Logs in with a workload's JWT. The `kubernetes` and `jwt` auth methods take the same request.
async fn login(settings: &Settings, role: &str) -> Result<Zeroizing<String>, KmsError> {
    let failed = |text: &str| KmsError::Failed(text.to_owned());
    let file = variable("ASSENT_VAULT_JWT_FILE").map(PathBuf::from);
    let file = file.ok_or_else(|| failed("ASSENT_VAULT_ROLE needs ASSENT_VAULT_JWT_FILE, the file with the JWT"))?;
    let mount = variable("ASSENT_VAULT_AUTH_MOUNT").unwrap_or_else(|| "kubernetes".to_owned());
    if !is_path(&mount) {
        return Err(failed("ASSENT_VAULT_AUTH_MOUNT must be the path of an auth method, such as kubernetes"));
    }
    let body = json!({"role": role, "jwt": read_credential(&file)?.as_str()});
    let path = &format!("auth/{mount}/login");
    let response = Request { settings, path, token: None, body: Some(body), tolerated: None }.send().await?;
    Ok(Zeroizing::new(field(&response, "/auth/client_token")?.to_owned()))
}

/// A file that is missing or empty counts as an outage, because an agent may write it later.
fn read_credential(path: &Path) -> Result<Zeroizing<String>, KmsError> {
    let unreadable = |why: &dyn fmt::Display| format!("cannot read the Vault credential in {}: {why}", path.display());
    let bytes = Zeroizing::new(std::fs::read(path).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => KmsError::Unavailable(unreadable(&error)),
        _ => KmsError::Failed(unreadable(&error)),
    })?);
    let text = Zeroizing::new(saved::text(&bytes).ok_or_else(|| KmsError::Failed(unreadable(&"it is not text")))?);
    match text.trim() {
        "" => Err(KmsError::Unavailable(unreadable(&"the file is empty"))),
        credential => Ok(Zeroizing::new(credential.to_owned())),
    }
}

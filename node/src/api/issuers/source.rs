//! Fetching and caching the keys of one issuer.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_platform::http::{ClientBuilder, read_body};
use reqwest::Url;
use serde_json::Value;
use tokio::time::{Instant, sleep_until, timeout};

use super::errors::KeysError;
use super::keys::KeySet;
use super::limits::{DOCUMENT_BYTES_MAX, FETCH_MAX, FETCH_PAUSE, STALE_WAIT_MAX, WAIT_MAX};
use crate::config::IssuerSource;

/// An issuer's keys.
pub struct KeySource {
    config: IssuerSource,
    cache: Mutex<Cache>,
    /// When the last fetch began. The lock is held while fetching.
    fetched: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Clone, Default)]
struct Cache {
    keys: Option<(Instant, Arc<KeySet>)>,
    /// Why the last fetch failed, if it did.
    error: Option<Arc<KeysError>>,
}

impl Cache {
    fn younger_than(&self, seconds: u64) -> Option<Arc<KeySet>> {
        let (at, keys) = self.keys.as_ref()?;
        (at.elapsed() < Duration::from_secs(seconds)).then(|| keys.clone())
    }
}

impl KeySource {
    pub fn new(config: IssuerSource) -> Arc<KeySource> {
        Arc::new(KeySource { config, cache: Mutex::default(), fetched: tokio::sync::Mutex::default() })
    }

    pub const fn config(&self) -> &IssuerSource {
        &self.config
    }

    fn cache(&self) -> Cache {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The keys to verify a token with. They are fetched if the cached ones are due for a refresh, or do not `suffice`.
    pub async fn keys(self: &Arc<Self>, suffice: impl Fn(&KeySet) -> bool) -> Result<Arc<KeySet>, Arc<KeysError>> {
        let (cache, fresh) = (self.cache(), u64::from(self.config.refresh_seconds));
        if let Some(keys) = cache.younger_than(fresh).filter(|keys| suffice(keys)) {
            return Ok(keys);
        }
        let fallback = cache.younger_than(fresh + u64::from(self.config.stale_seconds)).filter(|keys| suffice(keys));
        let wait = match (&fallback, &cache.error) {
            // Nobody waits for an issuer that is failing. The caller learns the cause, and its retry finds the result.
            (_, Some(_)) => Duration::ZERO,
            (Some(_), None) => STALE_WAIT_MAX,
            (None, None) => WAIT_MAX,
        };
        // A separate task, so that a slow fetch finishes even if its callers give up.
        let refresh = tokio::spawn(self.clone().refresh(Instant::now()));
        let is_done = timeout(wait, refresh).await.is_ok_and(|joined| joined.is_ok());
        match self.cache() {
            Cache { keys: Some((_, keys)), error: None } if is_done => Ok(keys),
            Cache { error, .. } => fallback.ok_or_else(|| error.unwrap_or_else(|| Arc::new(KeysError::Late))),
        }
    }

    /// Fetches the keys, unless another fetch began after `wanted`.
    async fn refresh(self: Arc<Self>, wanted: Instant) {
        let mut fetched = self.fetched.lock().await;
        match *fetched {
            Some(last) if last >= wanted => return,
            Some(last) => sleep_until(last + FETCH_PAUSE).await,
            None => {}
        }
        *fetched = Some(Instant::now());
        let result = self.fetch().await;
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        match result {
            Ok(keys) => *cache = Cache { keys: Some((Instant::now(), Arc::new(keys))), error: None },
            Err(error) => {
                if cache.error.as_ref().is_none_or(|last| last.to_string() != error.to_string()) {
                    tracing::warn!(issuer = self.config.url, error = error.to_string(), "cannot get the issuer's keys");
                }
                cache.error = Some(Arc::new(error));
            }
        }
    }

    async fn fetch(&self) -> Result<KeySet, KeysError> {
        let document = match (&self.config.keys_file, &self.config.keys_url) {
            (Some(file), _) => {
                let bytes = read(file, "keys_file").await?;
                let text = String::from_utf8_lossy(&bytes);
                match json(&bytes) {
                    Err(_) if text.contains("-----BEGIN") => {
                        return KeySet::of_pem(text.replace('\u{feff}', "").as_bytes());
                    }
                    document => document?,
                }
            }
            (None, Some(address)) => self.get(url(address)?).await?,
            (None, None) => self.get(self.discover().await?).await?,
        };
        KeySet::of(&document)
    }

    /// The address of the key set, which must be on the origin that the operator listed.
    async fn discover(&self) -> Result<Url, KeysError> {
        let issuer = self.config.url.as_str();
        let address = url(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')))?;
        let document = self.get(address.clone()).await?;
        if document.get("issuer").and_then(Value::as_str) != Some(issuer) {
            return Err(KeysError::OtherIssuer);
        }
        let keys = url(document.get("jwks_uri").and_then(Value::as_str).ok_or(KeysError::NoKeysUrl)?)?;
        if keys.origin() != address.origin() {
            return Err(KeysError::OtherOrigin);
        }
        Ok(keys)
    }

    /// The files are read for each request, because Kubernetes rotates them.
    async fn get(&self, address: Url) -> Result<Value, KeysError> {
        let mut client = ClientBuilder::new(FETCH_MAX);
        if let Some(ca) = &self.config.ca {
            client = client.ca_pem(&read(ca, "ca").await?).map_err(KeysError::Authorities)?;
        }
        let mut request = client.build()?.get(address);
        if let Some(file) = &self.config.token_file {
            request = request.bearer_auth(String::from_utf8_lossy(&read(file, "token_file").await?).trim());
        }
        let mut response = request.send().await?;
        if !response.status().is_success() {
            return Err(KeysError::Status(response.status()));
        }
        json(&read_body(&mut response, DOCUMENT_BYTES_MAX).await?)
    }
}

fn url(address: &str) -> Result<Url, KeysError> {
    Url::parse(address).map_err(|error| KeysError::NotUrl(error.to_string()))
}

fn json(bytes: &[u8]) -> Result<Value, KeysError> {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    serde_json::from_slice(bytes).map_err(KeysError::NotJson)
}

/// Reads the file of a setting. Errors reach callers without a credential, so they name the setting and not the path.
async fn read(file: &Path, setting: &'static str) -> Result<Vec<u8>, KeysError> {
    let file = file.to_owned();
    let bytes = tokio::task::spawn_blocking(move || std::fs::read(file)).await?;
    bytes.map_err(|error| KeysError::Unreadable(setting, error))
}

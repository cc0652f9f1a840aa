//! The requests to one issuer, and the cache of its keys.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_platform::http::{ClientBuilder, read_body};
use reqwest::Url;
use serde_json::Value;
use tokio::time::{Instant, sleep_until, timeout};

use super::errors::{FetchError, UserInfoError};
use super::keys::KeySet;
use super::limits::{DOCUMENT_BYTES_MAX, FETCH_MAX, FETCH_PAUSE, STALE_WAIT_MAX, WAIT_MAX};
use crate::config::IssuerSource;

/// An issuer's keys.
pub struct KeySource {
    config: IssuerSource,
    cache: Mutex<Cache>,
    /// When the last fetch began. The lock is held while fetching.
    fetched: tokio::sync::Mutex<Option<Instant>>,
    /// The UserInfo endpoint, and when it was discovered.
    userinfo: Mutex<Option<(Instant, Url)>>,
}

#[derive(Clone, Default)]
struct Cache {
    keys: Option<(Instant, Arc<KeySet>)>,
    /// Why the last fetch failed, if it did.
    error: Option<Arc<FetchError>>,
}

impl Cache {
    fn younger_than(&self, seconds: u64) -> Option<Arc<KeySet>> {
        let (at, keys) = self.keys.as_ref()?;
        (at.elapsed() < Duration::from_secs(seconds)).then(|| keys.clone())
    }
}

impl KeySource {
    pub fn new(config: IssuerSource) -> Arc<KeySource> {
        let (cache, fetched, userinfo) = Default::default();
        Arc::new(KeySource { config, cache, fetched, userinfo })
    }

    pub const fn config(&self) -> &IssuerSource {
        &self.config
    }

    fn cache(&self) -> Cache {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The keys to verify a token with. They are fetched if the cached ones are due for a refresh, or do not `suffice`.
    pub async fn keys(self: &Arc<Self>, suffice: impl Fn(&KeySet) -> bool) -> Result<Arc<KeySet>, Arc<FetchError>> {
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
            Cache { error, .. } => fallback.ok_or_else(|| error.unwrap_or_else(|| Arc::new(FetchError::Late))),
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

    async fn fetch(&self) -> Result<KeySet, FetchError> {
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
            (None, address) => {
                // Read for each fetch, because Kubernetes rotates it.
                let token = match &self.config.token_file {
                    Some(file) => Some(String::from_utf8_lossy(&read(file, "token_file").await?).trim().to_owned()),
                    None => None,
                };
                let address = match address {
                    Some(address) => url(address)?,
                    None => self.discover("jwks_uri", token.as_deref()).await?,
                };
                self.get(address, token.as_deref()).await?
            }
        };
        KeySet::of(&document)
    }

    /// The response of the UserInfo endpoint. The `token_file` is for the keys, and is sent to no other address.
    pub async fn userinfo(&self, access_token: &str) -> Result<Value, UserInfoError> {
        let cached = self.userinfo.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let address = match cached.filter(|(at, _)| at.elapsed().as_secs() < self.config.refresh_seconds.into()) {
            Some((_, address)) => address,
            None => {
                let address = self.discover("userinfo_endpoint", None).await.map_err(|error| match error {
                    FetchError::NoAddress(_) | FetchError::OtherOrigin => UserInfoError::NoEndpoint,
                    other => UserInfoError::Discovery(other),
                })?;
                *self.userinfo.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), address.clone()));
                address
            }
        };
        self.get(address, Some(access_token)).await.map_err(UserInfoError::Response)
    }

    /// An address in the discovery document, which must be on the origin that the operator listed.
    async fn discover(&self, member: &'static str, token: Option<&str>) -> Result<Url, FetchError> {
        let issuer = self.config.url.as_str();
        let address = url(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')))?;
        let document = self.get(address.clone(), token).await?;
        if document.get("issuer").and_then(Value::as_str) != Some(issuer) {
            return Err(FetchError::OtherIssuer);
        }
        let found = url(document.get(member).and_then(Value::as_str).ok_or(FetchError::NoAddress(member))?)?;
        if found.origin() != address.origin() {
            return Err(FetchError::OtherOrigin);
        }
        Ok(found)
    }

    /// The CA file is read for each request, because Kubernetes rotates it.
    async fn get(&self, address: Url, token: Option<&str>) -> Result<Value, FetchError> {
        let mut client = ClientBuilder::new(FETCH_MAX);
        if let Some(ca) = &self.config.ca {
            client = client.ca_pem(&read(ca, "ca").await?).map_err(FetchError::Authorities)?;
        }
        let mut request = client.build()?.get(address);
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        let mut response = request.send().await?;
        if !response.status().is_success() {
            return Err(FetchError::Status(response.status()));
        }
        json(&read_body(&mut response, DOCUMENT_BYTES_MAX).await?)
    }
}

fn url(address: &str) -> Result<Url, FetchError> {
    Url::parse(address).map_err(|error| FetchError::NotUrl(error.to_string()))
}

fn json(bytes: &[u8]) -> Result<Value, FetchError> {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    serde_json::from_slice(bytes).map_err(FetchError::NotJson)
}

/// Reads the file of a setting. Errors reach callers without a credential, so they name the setting and not the path.
async fn read(file: &Path, setting: &'static str) -> Result<Vec<u8>, FetchError> {
    let file = file.to_owned();
    let bytes = tokio::task::spawn_blocking(move || std::fs::read(file)).await?;
    bytes.map_err(|error| FetchError::Unreadable(setting, error))
}

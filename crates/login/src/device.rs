//! The device authorization grant (RFC 8628), for terminals without a browser.

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::attempt::Attempt;
use crate::error::{LoginError, require};
use crate::http::{secure_url, text};
use crate::limits::{DEVICE_INTERVAL, DEVICE_INTERVAL_MAX, DEVICE_LIFETIME_MAX, USER_CODE_BYTES_MAX};
use crate::provider::{Provider, Tokens};
use crate::secret::Secret;

/// A sign-in that waits for the person to confirm a code at the provider.
#[non_exhaustive]
pub struct DeviceCode {
    /// The code that the person enters or compares.
    pub user_code: String,
    /// The address at which the person does that.
    pub url: String,
    code: Secret,
    verifier: Secret,
    interval: Duration,
    expires: Instant,
}

impl DeviceCode {
    /// The pause before each call of [`Provider::poll`].
    pub const fn interval(&self) -> Duration {
        self.interval
    }
}

impl Provider<'_> {
    /// Requests a code for the person.
    pub async fn device_code(&self) -> Result<DeviceCode, LoginError> {
        const ENDPOINT: &str = "device_authorization_endpoint";
        require(self.document.get(ENDPOINT).is_some(), "the provider does not offer the device flow")?;
        // A Keycloak client that requires PKCE requires it here too. Other providers ignore unknown parameters.
        let attempt = Attempt::new(&Secret::random()?, "", String::new());
        let (scope, challenge) = (self.scope(), attempt.challenge());
        let mut form = vec![("scope", &*scope), ("code_challenge", &challenge), ("code_challenge_method", "S256")];
        form.extend(self.registration.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let response = self.post(ENDPOINT, &form).await?;
        let lacks = |name| LoginError::Invalid(format!("the provider sent no usable {name}"));
        // The code and the address are printed on a terminal.
        let is_printable = |code: &&str| {
            code.len() <= USER_CODE_BYTES_MAX && code.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic())
        };
        let names = ["verification_uri_complete", "verification_uri", "verification_url"];
        let url = names.iter().find_map(|name| text(&response, name)).and_then(secure_url);
        let seconds = |name| response.get(name).and_then(Value::as_u64).map(Duration::from_secs);
        Ok(DeviceCode {
            user_code: text(&response, "user_code").filter(is_printable).ok_or_else(|| lacks("user_code"))?.to_owned(),
            url: url.ok_or_else(|| lacks("verification_uri"))?.into(),
            code: Secret(text(&response, "device_code").ok_or_else(|| lacks("device_code"))?.to_owned()),
            verifier: attempt.verifier,
            interval: seconds("interval").unwrap_or(DEVICE_INTERVAL).clamp(Duration::from_secs(1), DEVICE_INTERVAL_MAX),
            expires: Instant::now() + seconds("expires_in").unwrap_or(DEVICE_LIFETIME_MAX).min(DEVICE_LIFETIME_MAX),
        })
    }

    /// The tokens, or `None` while the person has not confirmed the code.
    pub async fn poll(&self, device: &mut DeviceCode) -> Result<Option<Tokens>, LoginError> {
        require(Instant::now() < device.expires, "the code has expired; sign in again")?;
        let form = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:device_code"),
            ("device_code", device.code.expose()),
            ("code_verifier", device.verifier.expose()),
        ];
        match self.tokens(&form, None).await {
            Err(error) if error.code() == Some("authorization_pending") => Ok(None),
            Err(error) if error.code() == Some("slow_down") || matches!(error, LoginError::Unavailable(_)) => {
                device.interval = (device.interval + DEVICE_INTERVAL).min(DEVICE_INTERVAL_MAX);
                Ok(None)
            }
            result => result.map(Some),
        }
    }
}

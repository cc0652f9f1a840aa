//! Tokens that agents bring along: verified here, so that a forged one costs the ledger nothing, and redeemed there, so that each is used once.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use assent_ledger::keys::PublicKey;
use assent_ledger::token::{Token, TokenError};
use assent_sdk::{Client, ClientError, Deadline};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Unknown keys are asked for at most this often.
const ASK_EVERY: Duration = Duration::from_secs(5);

/// The keys that sign tokens, as the ledger has them.
#[derive(Default)]
pub struct TokenKeys {
    known: Mutex<(BTreeMap<String, PublicKey>, Option<Instant>)>,
}

/// The reason why a token could not be verified.
#[derive(Debug, thiserror::Error)]
pub enum TokenCheckError {
    /// The token is invalid.
    #[error(transparent)]
    Token(#[from] TokenError),
    /// The signing keys could not be fetched.
    #[error(transparent)]
    Ledger(#[from] ClientError),
}

impl TokenKeys {
    /// Verifies a token for `audience`.
    pub async fn verify(&self, client: &Client, text: &str, audience: &str) -> Result<Token, TokenCheckError> {
        let mut known = self.known.lock().await;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let verify = |keys: &BTreeMap<String, PublicKey>| {
            // Keys are named after their ledger: `<ledger>/receipt/<node>`.
            let issuer = keys.keys().find_map(|name| Some(name.rsplit_once("/receipt/")?.0)).unwrap_or_default();
            Token::verify(text, |name| keys.get(name).copied(), (issuer, audience), now)
        };
        let first = verify(&known.0);
        let is_due = known.1.is_none_or(|asked| asked.elapsed() >= ASK_EVERY);
        if !matches!(first, Err(TokenError::Key(_))) || !is_due {
            return Ok(first?);
        }
        let answer = client.token_keys(Deadline::after(Duration::from_secs(5))).await?;
        let key = |key: assent_sdk::v1::TokenKey| {
            let bytes: [u8; 32] = BASE64.decode(key.x).ok()?.try_into().ok()?;
            Some((key.kid, PublicKey::from_bytes(&bytes).ok()?))
        };
        *known = (answer.keys.into_iter().filter_map(key).collect(), Some(Instant::now()));
        Ok(verify(&known.0)?)
    }
}

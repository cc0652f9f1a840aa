//! The codes of one-time sign-in links.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use assent_ledger::hash::Hash;
use tokio::sync::Notify;

use super::credential::Token;
use super::secret;
use crate::api::error::ApiError;
use crate::limits::LINK_LIFETIME;

struct Link {
    code: Hash,
    expires: Instant,
    tokens: Vec<Token>,
}

/// The unused links. Only the console's own process issues them.
#[derive(Default)]
pub struct Links {
    unused: Mutex<Vec<Link>>,
    spent: Notify,
}

impl Links {
    fn unused(&self) -> MutexGuard<'_, Vec<Link>> {
        let mut links = self.unused.lock().unwrap_or_else(PoisonError::into_inner);
        links.retain(|link| link.expires > Instant::now());
        links
    }

    /// A new code that signs in with these tokens.
    pub fn issue(&self, tokens: Vec<Token>) -> Result<String, ApiError> {
        let code = secret::generate()?;
        self.unused().push(Link { code: secret::digest(&code), expires: Instant::now() + LINK_LIFETIME, tokens });
        Ok(code)
    }

    /// The tokens of an unused code.
    pub fn tokens(&self, code: &str) -> Option<Vec<Token>> {
        let code = secret::digest(code);
        self.unused().iter().find(|link| link.code == code).map(|link| link.tokens.clone())
    }

    /// Invalidates a code. Of several concurrent callers, only one gets `true`.
    pub fn spend(&self, code: &str) -> bool {
        let (code, mut links) = (secret::digest(code), self.unused());
        let found = links.iter().position(|link| link.code == code).map(|position| links.remove(position));
        self.spent.notify_one();
        found.is_some()
    }

    /// Waits until a code is spent.
    pub async fn spent(&self) {
        self.spent.notified().await;
    }
}

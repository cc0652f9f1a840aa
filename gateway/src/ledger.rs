//! The gateway's connection to the ledger, with its own credential or a caller's.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use assent_sdk::guard::{Connection, Guard, Ledger};
use assent_sdk::settings::ReloadingClient;
use assent_sdk::{Client, Deadline, ForwardedToken, v1};
use futures::future::BoxFuture;

use crate::metrics::Metrics;
use crate::traced;

/// The calls of a batch arrive together, and share one check of the credential files.
const FILES_CHECKED_FOR: Duration = Duration::from_millis(1);

/// The ledger, whose decisions are counted and added to the call's trace. Clones share their connections.
#[derive(Clone)]
pub struct TracedLedger {
    /// The name under which the gateway redeems.
    pub executor: Arc<str>,
    /// The gateway's metrics.
    pub metrics: Arc<Metrics>,
    own: Arc<ReloadingClient>,
    checked: Arc<Mutex<Option<(Instant, Client, Deadline)>>>,
    forwarded: Option<ForwardedToken>,
}

impl TracedLedger {
    /// The ledger with the gateway's own credential, if it has one.
    pub fn new(executor: &str, own: ReloadingClient) -> TracedLedger {
        TracedLedger {
            executor: executor.into(),
            metrics: Arc::default(),
            own: Arc::new(own),
            checked: Arc::default(),
            forwarded: None,
        }
    }

    /// The same ledger with the credential that a caller's token is exchanged for.
    pub fn with_token(&self, token: &str) -> TracedLedger {
        let tenant = self.own.settings().tenant.as_deref().unwrap_or_default();
        TracedLedger { forwarded: Some(ForwardedToken::new(token, tenant)), ..self.clone() }
    }

    /// A client with this credential.
    pub fn client(&self) -> Client {
        self.authorized(self.own.client())
    }

    /// A guard with this credential.
    pub fn guard(&self) -> Guard {
        Guard::new(Arc::new(self.clone()), self.executor.to_string())
    }

    fn authorized(&self, own: Client) -> Client {
        self.forwarded.as_ref().map(|token| own.with_forwarded(token)).unwrap_or(own)
    }
}

impl Ledger for TracedLedger {
    fn connect(&self) -> BoxFuture<'_, Connection> {
        Box::pin(async {
            let checked = || self.checked.lock().unwrap_or_else(PoisonError::into_inner);
            let (now, recent) = (Instant::now(), checked().clone());
            if let Some((_, own, deadline)) = recent.filter(|(at, ..)| now < *at + FILES_CHECKED_FOR) {
                return Ok((self.authorized(own), deadline));
            }
            let (own, deadline) = self.own.connect().await?;
            *checked() = Some((now, own.clone(), deadline));
            Ok((self.authorized(own), deadline))
        })
    }

    fn decided(&self, tool: &str, response: &v1::EvaluateResponse) {
        self.metrics.decided(response.verdict());
        traced::decided(tool, response);
    }
}

//! The state that all routes share.

use std::sync::Arc;

use assent_ledger::ids::Origin;
use assent_ledger::keys::PublicKey;
use assent_login::{LoginError, Registration, Secret};
use assent_sdk::settings::Settings;
use assent_sdk::{Client, Deadline};
use tokio_util::sync::CancellationToken;

use crate::config::Config;
use crate::connection::Connection;
use crate::error::StartError;
use crate::followers::Followers;
use crate::limits::LEDGER_TIMEOUT;
use crate::session::store::Sessions;
use crate::session::vault::Vault;
use crate::site::Site;

/// The console's shared state. Cheap to clone.
#[derive(Clone)]
pub struct App(Arc<Shared>);

struct Shared {
    config: Config,
    site: Site,
    pinned: Option<(Origin, PublicKey)>,
    monitor: Option<Connection>,
    followers: Followers,
    sessions: Arc<Sessions>,
    oidc: Option<(Registration, Secret)>,
    stopping: CancellationToken,
}

/// The deadline of one request to the ledger.
pub fn deadline() -> Deadline {
    Deadline::after(LEDGER_TIMEOUT)
}

impl App {
    /// Reads the configured files. Connects with the first request.
    pub(crate) fn new(config: Config, site: Site) -> Result<App, StartError> {
        let monitor = config.monitor_token_file.clone().map(|token| Connection::new(&config.config, Some(token)));
        let (monitor, pinned) = (monitor.transpose()?, Settings::read(&config.config)?.pinned()?);
        let stopping = CancellationToken::new();
        let oidc = config.oidc.registration();
        let wrap = |error: LoginError| StartError(error.to_string());
        oidc.iter().try_for_each(Registration::check).map_err(wrap)?;
        let (mut vault, mut key) = (None, Secret::random().map_err(wrap)?);
        if let Some(directory) = config.oidc.shared_dir.as_ref().or(config.data_dir.as_ref()) {
            let ledger = pinned.as_ref().map(|(origin, root_key)| format!("{origin} {root_key}")).unwrap_or_default();
            let unusable = |error| StartError::at(directory, error);
            key =
                vault.insert(Vault::open(directory, ledger).map_err(unusable)?).attempt_key(&key).map_err(unusable)?;
        }
        let provider = oidc.clone().map(|registration| (registration, config.oidc.tenants.clone()));
        let oidc = oidc.map(|registration| (registration, key));
        let ledger = Connection::new(&config.config, None)?;
        let sessions = Arc::new(Sessions::new(ledger, provider, vault, config.session_lifetime, stopping.clone()));
        let followers = Followers::new(&config, site.public_url())?;
        Ok(App(Arc::new(Shared { config, oidc, site, pinned, monitor, followers, sessions, stopping })))
    }

    /// The program's flags.
    pub fn config(&self) -> &Config {
        &self.0.config
    }

    /// A client with the console's own credential, if it has one.
    pub fn monitor(&self) -> Option<Client> {
        self.0.monitor.as_ref().map(Connection::client)
    }

    /// The address at which people reach the console, without a trailing slash.
    pub fn public_url(&self) -> &str {
        self.0.site.public_url()
    }

    /// The ledger's name and root key, if the client configuration pins them.
    pub fn pinned(&self) -> Option<&(Origin, PublicKey)> {
        self.0.pinned.as_ref()
    }

    /// Cancelled when the console shuts down.
    pub fn stopping(&self) -> &CancellationToken {
        &self.0.stopping
    }

    pub(crate) fn followers(&self) -> &Followers {
        &self.0.followers
    }

    /// The identity provider, and the key from which the secrets of sign-in attempts are derived.
    pub(crate) fn oidc(&self) -> Option<&(Registration, Secret)> {
        self.0.oidc.as_ref()
    }

    pub(crate) fn site(&self) -> &Site {
        &self.0.site
    }

    pub(crate) fn sessions(&self) -> &Arc<Sessions> {
        &self.0.sessions
    }
}

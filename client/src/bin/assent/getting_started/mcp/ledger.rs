//! The ledger that `assent mcp` uses: the configured one, or the user's local node, which is restarted when it has exited.

use std::time::Duration;

use assent_sdk::guard::{self, Connection};
use assent_sdk::settings::ReloadingClient;
use assent_sdk::{Client, ClientError, Deadline};
use futures::future::BoxFuture;
use tokio::sync::{Mutex, OnceCell};

use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::output::CliError;

/// How long the local node may take before it is restarted.
const LOCAL_FIRST: Duration = Duration::from_secs(1);

/// The source of clients.
pub struct Ledger {
    context: Context,
    local: Option<LocalNode>,
    local_client: Mutex<Option<Client>>,
    configured: OnceCell<ReloadingClient>,
}

impl Ledger {
    /// The configured ledger, or the local node when `local` is given. Nothing is sent yet.
    pub fn new(context: Context, local: Option<LocalNode>) -> Ledger {
        Ledger { context, local, local_client: Mutex::default(), configured: OnceCell::new() }
    }

    /// A client; the local node is started if necessary.
    pub async fn client(&self) -> Result<Client, CliError> {
        let Some(node) = &self.local else {
            return Ok(self.configured.get_or_try_init(|| async { self.context.reloading_client() }).await?.client());
        };
        let mut held = self.local_client.lock().await;
        match &*held {
            Some(client) => Ok(client.clone()),
            None => Ok(held.insert(node.client().await?).clone()),
        }
    }

    async fn connection(&self, deadline: impl FnOnce() -> Deadline) -> Connection {
        match self.client().await {
            Ok(client) => Ok((client, deadline())),
            Err(CliError::Client(error)) => Err(error),
            Err(CliError::Usage(cause)) => Err(ClientError::Config(cause)),
            Err(error) => Err(ClientError::Config(error.to_string())),
        }
    }
}

impl guard::Ledger for Ledger {
    fn connect(&self) -> BoxFuture<'_, Connection> {
        let deadline = || if self.local.is_some() { Deadline::after(LOCAL_FIRST) } else { self.context.deadline() };
        Box::pin(self.connection(deadline))
    }

    /// The local node exits when it is idle, and a laptop may have slept or rebooted.
    fn reconnect(&self) -> BoxFuture<'_, Option<Connection>> {
        Box::pin(async {
            self.local.as_ref()?;
            self.local_client.lock().await.take();
            Some(self.connection(|| self.context.deadline()).await)
        })
    }
}

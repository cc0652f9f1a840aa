//! The host of the stdio proxy. Its ledger is the configured one, or the user's local node, which is restarted when it has exited.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use assent_bundles::offer::hashes_of;
use assent_bundles::{BundleSource, starter};
use assent_ledger::hash::Hash;
use assent_mcp::ToolDeclaration;
use assent_mcp::stdio::{Host, Proxy, State};
use assent_sdk::guard::{self, Connection};
use assent_sdk::settings::ReloadingClient;
use assent_sdk::{Client, ClientError, Deadline};
use futures::future::BoxFuture;
use tokio::sync::{Mutex, OnceCell};

use crate::connection::context::Context;
use crate::connection::local_node::{LocalNode, TENANT};
use crate::files;
use crate::terminal::output::{CliError, plain, warn};
use crate::terminal::shell::word;

/// How long the local node may take before it is restarted.
const LOCAL_FIRST: Duration = Duration::from_secs(1);

/// The proxy for the configured ledger, or for the local node when `local` is given. Nothing is sent yet.
pub fn proxy(context: Context, local: Option<LocalNode>) -> Proxy {
    let state = State::new(files::data_folder(), local.is_some());
    let host = Ledger { context, local, local_client: Mutex::default(), configured: OnceCell::new() };
    Proxy::new(Arc::new(host), state, log)
}

/// Writes one line to standard error, because standard output belongs to the protocol. The text may be untrusted.
pub fn log(text: &str) {
    warn(&format!("assent mcp: {}", plain(text)));
}

/// The source of clients.
struct Ledger {
    context: Context,
    local: Option<LocalNode>,
    local_client: Mutex<Option<Client>>,
    configured: OnceCell<ReloadingClient>,
}

impl Ledger {
    /// A client; the local node is started if necessary.
    async fn client(&self) -> Result<Client, CliError> {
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
        Ok((self.client().await.map_err(client_error)?, deadline()))
    }
}

fn client_error(error: CliError) -> ClientError {
    match error {
        CliError::Client(error) => error,
        CliError::Usage(cause) => ClientError::Config(cause),
        error => ClientError::Config(error.to_string()),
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

impl Host for Ledger {
    fn has_local_node(&self) -> bool {
        LocalNode::existing().is_some()
    }

    fn local_agent(&self) -> Option<Client> {
        LocalNode::existing()?.agent().ok()
    }

    fn local_operator(&self) -> Result<(Client, String), ClientError> {
        Ok((LocalNode::of_user().and_then(|node| node.operator()).map_err(client_error)?, TENANT.to_owned()))
    }

    fn first_policy(&self, name: &str, tools: &BTreeMap<String, ToolDeclaration>, has_limits: bool) -> String {
        starter::first_policy(name, tools, has_limits)
    }

    fn write_policy(&self, file: &Path, source: &str) -> io::Result<Hash> {
        starter::write(file, source)
    }

    fn policy_hashes(&self, file: &Path) -> Option<Vec<Hash>> {
        Some(hashes_of(&BundleSource::read(file).ok()?.bytes).to_vec())
    }

    fn activation_command(&self, policy: &str, environment: &str) -> String {
        let tenant = if self.local.is_some() { TENANT } else { "TENANT" };
        format!("assent policy activate {} --tenant {tenant} --environment {}", word(policy), word(environment))
    }
}

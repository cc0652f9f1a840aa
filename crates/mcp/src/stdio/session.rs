//! One session of a client with a wrapped server, from the server's start to the last record.

use std::io::{Read, Write};
use std::time::Duration;

use assent_sdk::ClientError;
use assent_sdk::guard::Scope;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::catalog::Catalog;
use super::error::ProxyError;
use super::lines::{lines, sink};
use super::process::Server;
use super::proxy::Proxy;
use super::relay::{RECORD_TIMEOUT, Relay};
use crate::Mediator;

/// How long to keep reading when the server has exited: a process that it has left behind may hold its output open.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

impl Proxy {
    /// The mediator of a session with the server whose name is the scope's environment.
    pub fn mediator(&self, scope: Scope) -> Mediator {
        let server = scope.environment.clone();
        Mediator::new(self.guard().with_new_process(), scope, server, self.log).observing_responses()
    }

    /// Gives an environment of the local node a first policy, which only observes, unless it has one.
    pub async fn prepare(&self, environment: String) {
        Catalog::new(self.clone()).prepare(&self.mediator(Scope { environment, ..Scope::default() })).await;
    }

    /// Runs a server until it exits, and returns its exit code. SIGTERM, SIGINT and SIGHUP are forwarded to it.
    ///
    /// # Errors
    /// The server cannot be started or awaited.
    pub async fn run(
        &self,
        mediator: Mediator,
        command: &[String],
        from_client: impl Read + Send + 'static,
        to_client: impl Write + Send + 'static,
    ) -> Result<u8, ProxyError> {
        let (server, from_server, to_server) = Server::start(command, self.log)?;
        let (to_client, mut written) = sink(to_client);
        let relay = Relay::new(self.clone(), mediator, to_client, &to_server);
        let connecting = tokio::spawn(self.clone().connect());
        let mut up = tokio::spawn(relay.clone().up(lines(from_client, "client", self.log), to_server));
        let mut down = tokio::spawn(relay.clone().down(from_server));
        let watching = tokio::spawn(relay.clone().watch());
        let code = server.end(relay.orphaned(&mut up)).await;
        watching.abort();

        relay.server_exited.notify_one();
        let _ = timeout(DRAIN_TIMEOUT, &mut down).await;
        // A task that was awaited to its end must not be awaited again.
        if !up.is_finished() {
            let _ = timeout(RECORD_TIMEOUT, &mut up).await;
        }
        [&connecting, &up, &down].into_iter().for_each(JoinHandle::abort);
        relay.close().await;
        drop(relay);
        let _ = timeout(DRAIN_TIMEOUT, &mut written).await;
        code
    }

    /// Starts the local node or reads the configuration, ahead of the first call.
    async fn connect(self) {
        let cause = match self.host.connect().await {
            Ok(_) => return,
            Err(ClientError::Config(cause)) => cause,
            Err(error) => error.to_string(),
        };
        self.warn(&format!("{cause}; every call is refused until this is fixed"));
    }
}

//! One PostgreSQL connection: opening it, cancelling its statement, closing it.

use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::UnixStream;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

use super::address::Address;
use super::stream::{Connector, MessageLimit};
use crate::error::causes;
use crate::run::sql::limits::{CANCEL_INTERVAL, CLEANUP_TIMEOUT};

/// An open connection. Dropping it closes it, even while a statement runs.
pub struct Connection {
    /// The client.
    pub client: Client,
    /// The address with which it was opened.
    pub address: Address,
    /// The longest message that it reads.
    pub limit: Arc<MessageLimit>,
    connector: Connector,
    _closes_on_drop: oneshot::Sender<()>,
}

/// An error with its cause. Of a server's error only the message is shown: its detail can quote rows that the statement did not select.
pub fn describe(error: &Error) -> String {
    if let Some(error) = error.as_db_error() {
        return error.message().to_owned();
    }
    // The library attributes every error of a `Connector` to the TLS handshake.
    let text = causes(error);
    text.strip_prefix("error performing TLS handshake: ").unwrap_or(&text).to_owned()
}

impl Connection {
    /// Connects as the address's `sslmode` requires.
    pub async fn open(address: &Address) -> Result<Connection, String> {
        let (tls, (first, second)) = (address.tls.client_config()?, address.tls.attempts());
        let connector = Connector::new(first, tls.clone());
        let (message, is_rejected) = match Connection::attempt(address, connector.clone()).await {
            Ok(connection) => return Ok(connection),
            Err(failure) => failure,
        };
        let message = format!("cannot connect to the database: {message}");
        match second.filter(|second| connector.is_worth_retrying(*second, is_rejected)) {
            Some(second) => {
                let retried = Connection::attempt(address, Connector::new(second, tls)).await;
                retried.map_err(|(again, _)| format!("{message}; second attempt: {again}"))
            }
            None => Err(message),
        }
    }

    /// The error also tells whether `pg_hba.conf` rejected the connection.
    async fn attempt(address: &Address, connector: Connector) -> Result<Connection, (String, bool)> {
        let failed =
            |error: Error| (describe(&error), error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION));
        let (client, closer) = match &address.unix_socket {
            Some(path) => {
                let socket = unix_socket(path).await.map_err(|message| (message, false))?;
                drive(address.config.connect_raw(socket, connector.clone()).await.map_err(failed)?)
            }
            None => drive(address.config.connect(connector.clone()).await.map_err(failed)?),
        };
        Ok(Connection {
            client,
            address: address.clone(),
            limit: connector.limit(),
            connector,
            _closes_on_drop: closer,
        })
    }

    /// Stops the running statement and closes the connection, which a late cancel request makes unfit for another call.
    pub async fn cancel(self) {
        let _ = timeout(CLEANUP_TIMEOUT, async {
            // The server responds to this only after the statement has ended. A cancel request is lost if it arrives between two messages, and
            // a function can catch it, so it is repeated.
            let mut ended = pin!(self.client.batch_execute(super::ROLLBACK));
            loop {
                self.request_cancellation().await;
                if timeout(CANCEL_INTERVAL, &mut ended).await.is_ok() {
                    return;
                }
            }
        })
        .await;
    }

    async fn request_cancellation(&self) {
        let (token, connector) = (self.client.cancel_token(), self.connector.clone());
        let sent = match &self.address.unix_socket {
            Some(path) => match unix_socket(path).await {
                Ok(socket) => token.cancel_query_raw(socket, connector).await.map_err(|error| describe(&error)),
                Err(message) => Err(message),
            },
            None => token.cancel_query(connector).await.map_err(|error| describe(&error)),
        };
        if let Err(error) = sent {
            tracing::warn!(%error, "cannot send a cancel request to PostgreSQL");
        }
    }
}

async fn unix_socket(path: &Path) -> Result<UnixStream, String> {
    UnixStream::connect(path).await.map_err(|error| format!("{}: {error}", path.display()))
}

/// Performs a connection's I/O in a task, until shortly after the returned sender is dropped.
fn drive<S, T>((client, mut connection): (Client, tokio_postgres::Connection<S, T>)) -> (Client, oneshot::Sender<()>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    T: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (closer, closed) = oneshot::channel();
    tokio::spawn(async move {
        // Awaiting the connection itself would log the server's notices, which can quote rows.
        let mut io =
            pin!(async { while let Some(Ok(_)) = poll_fn(|context| connection.poll_message(context)).await {} });
        tokio::select! {
            () = &mut io => {}
            // An idle connection says goodbye first; otherwise the server logs an error.
            _ = closed => drop(timeout(CANCEL_INTERVAL, io).await),
        }
    });
    (client, closer)
}

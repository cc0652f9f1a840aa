//! The guard's connections to the ledger, and its retry after a restart of the ledger.

use std::time::Duration;

use assent_proto::v1;
use futures::future::BoxFuture;

use crate::client::Client;
use crate::deadline::Deadline;
use crate::error::ClientError;
use crate::settings::ReloadingClient;

/// How long a configured ledger may take for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// A client, and the deadline for one request with it.
pub type Connection = Result<(Client, Deadline), ClientError>;

/// The source of the guard's clients.
pub trait Ledger: Send + Sync {
    /// A connection for one request.
    fn connect(&self) -> BoxFuture<'_, Connection>;

    /// A connection for a second attempt after the ledger did not answer, if this source can restart it.
    fn reconnect(&self) -> BoxFuture<'_, Option<Connection>> {
        Box::pin(async { None })
    }

    /// Observes a decision, for example to add it to a trace.
    fn decided(&self, _tool: &str, _response: &v1::EvaluateResponse) {}
}

impl Ledger for Client {
    fn connect(&self) -> BoxFuture<'_, Connection> {
        Box::pin(async { Ok((self.clone(), Deadline::after(REQUEST_TIMEOUT))) })
    }
}

impl Ledger for ReloadingClient {
    fn connect(&self) -> BoxFuture<'_, Connection> {
        Box::pin(async { Ok((self.client(), Deadline::after(REQUEST_TIMEOUT))) })
    }
}

pub(super) async fn send_to<Q: Clone, A, F>(
    ledger: &dyn Ledger,
    request: &Q,
    send: impl Fn(Client, Q, Deadline) -> F,
) -> Result<A, ClientError>
where
    F: Future<Output = Result<A, ClientError>>,
{
    use ClientError::{NotAccepted, OutcomeUnknown, Unavailable};
    let (client, deadline) = ledger.connect().await?;
    let answer = send(client, request.clone(), deadline).await;
    if let Err(error @ (NotAccepted { .. } | OutcomeUnknown { .. } | Unavailable { .. })) = &answer
        && !error.is_quota_exceeded()
        && let Some(connection) = ledger.reconnect().await
    {
        let retried = match connection {
            Ok((client, deadline)) => send(client, request.clone(), deadline).await,
            Err(error) => Err(error),
        };
        // A retry that records nothing leaves the outcome of the first attempt unknown.
        let is_unknown = error.may_be_recorded() && retried.as_ref().is_err_and(|error| !error.may_be_recorded());
        return if is_unknown { answer } else { retried };
    }
    answer
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    struct LocalLedger {
        client: Client,
        restarts: bool,
    }

    impl Ledger for LocalLedger {
        fn connect(&self) -> BoxFuture<'_, Connection> {
            Ledger::connect(&self.client)
        }

        fn reconnect(&self) -> BoxFuture<'_, Option<Connection>> {
            Box::pin(async {
                Some(if self.restarts { self.connect().await } else { Err(ClientError::Config(String::new())) })
            })
        }
    }

    /// The ledger restarts if there is a second response.
    async fn send(responses: Vec<Result<(), ClientError>>) -> Result<(), ClientError> {
        let ledger = LocalLedger { client: Client::in_process(|| None), restarts: responses.len() > 1 };
        let responses = RefCell::new(responses);
        send_to(&ledger, &(), |_, (), _| std::future::ready(responses.borrow_mut().remove(0))).await
    }

    #[tokio::test]
    async fn a_failed_retry_leaves_an_outcome_unknown() {
        let text = String::new;
        let unknown =
            || Err(ClientError::OutcomeUnknown { request_id: text(), code: text(), message: text(), attempts: 1 });
        let unsent = || Err(ClientError::NotAccepted { code: text(), message: text(), attempts: 1 });
        for responses in [vec![unknown()], vec![unknown(), unsent()], vec![unsent(), unknown()]] {
            assert!(send(responses).await.unwrap_err().may_be_recorded());
        }
        assert!(matches!(send(vec![unsent()]).await, Err(ClientError::Config(_))));
        send(vec![unknown(), Ok(())]).await.unwrap();
    }
}

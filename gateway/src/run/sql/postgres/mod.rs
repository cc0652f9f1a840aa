//! Runs a statement in PostgreSQL, in a transaction on a pooled connection.

mod address;
mod connection;
mod pool;
mod query;
mod stream;
mod tls;
mod values;

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_postgres::error::Severity;
use tokio_postgres::{Client, Error};

use super::job::{Job, Purpose, TIMED_OUT, Table};
use super::limits::{CLEANUP_TIMEOUT, COMMIT_GRACE, PROBE_TIMEOUT};
use crate::error::{Failure, GatewayError};
use crate::secrets::{Secret, Secrets};
use crate::setup::Setup;
use address::Address;
use connection::{Connection, describe};
use pool::Pool;
use query::State;

// Each of these is sent as one message, so that a transaction pooler such as PgBouncer runs all of it on the server connection that ran the
// statement. That rules out `DISCARD ALL`, which would also drop the prepared statements with which the client library looks up types.
/// A rollback undoes settings, cursors, `LISTEN` and temporary tables, but not advisory locks.
const ROLLBACK: &str = "ROLLBACK; SELECT pg_catalog.pg_advisory_unlock_all()";
const ROLLBACK_WRITE: &str = "ROLLBACK; DISCARD SEQUENCES; SELECT pg_catalog.pg_advisory_unlock_all()";
const COMMIT: &str = "COMMIT; CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; SET client_encoding = 'UTF8'; \
    UNLISTEN *; DISCARD TEMP; DISCARD SEQUENCES; SELECT pg_catalog.pg_advisory_unlock_all()";

/// A PostgreSQL database whose address is in a file.
pub struct Postgres {
    url: Secret,
    secrets: Secrets,
    directory: PathBuf,
    pool: Arc<Pool>,
}

impl Postgres {
    /// Reads the address and the files that it names, without connecting.
    pub fn new(setup: &Setup<'_>, url_file: &Path, idle: Duration) -> Result<Postgres, GatewayError> {
        let (secrets, directory) = (setup.secrets.clone(), setup.directory.to_owned());
        let postgres = Postgres { url: setup.secret(url_file)?, secrets, directory, pool: Pool::new(idle) };
        postgres.address().and_then(|address| address.tls.client_config()).map_err(GatewayError)?;
        Ok(postgres)
    }

    /// The address that the file has now.
    pub fn address(&self) -> Result<Address, String> {
        let path = self.url.path().display();
        let address = Address::parse(&self.url.read()?, &self.directory).map_err(|why| format!("{path}: {why}"))?;
        if let Some(password) = address.config.get_password() {
            self.secrets.remember(&format!("{path} password"), &String::from_utf8_lossy(password));
        }
        Ok(address)
    }

    /// Runs a job until its deadline. The work is a separate task, so that it is also cancelled and cleaned up when this future is dropped.
    pub async fn run(&self, address: Address, job: Job, permit: OwnedSemaphorePermit) -> Result<Table, Failure> {
        let (pool, may_commit, (mut caller, result)) = (self.pool.clone(), !job.only_reads, oneshot::channel());
        tokio::spawn(async move {
            let mut state = State::Idle;
            let mut result = transact(&pool, &address, &job, &mut caller, &mut state).await;
            if state == State::Stale {
                pool.clear();
                result = transact(&pool, &address, &job, &mut caller, &mut State::Idle).await;
            }
            drop(permit);
            let _ = caller.send(result);
        });
        let lost = || Failure { may_have_run: may_commit, ..Failure::not_done("the statement's task failed") };
        result.await.unwrap_or_else(|_| Err(lost()))
    }
}

type Caller = oneshot::Sender<Result<Table, Failure>>;

/// The result of `work`, unless the deadline passes or the caller leaves first.
async fn while_wanted<T>(job: &Job, caller: &mut Caller, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = caller.closed() => None,
        result = timeout_at(job.deadline, work) => result.ok(),
    }
}

async fn transact(
    pool: &Arc<Pool>,
    address: &Address,
    job: &Job,
    caller: &mut Caller,
    state: &mut State,
) -> Result<Table, Failure> {
    let begun = while_wanted(job, caller, begin(pool, address, job)).await;
    let connection =
        begun.ok_or_else(|| "cannot connect to the database within the tool's time limit".to_owned())??;
    let result = while_wanted(job, caller, query::run(&connection, job, state)).await;
    let (result, is_clean) = match result {
        Some(Ok(table)) if !job.only_reads && job.purpose != Purpose::Check => {
            let committed = timeout_at(job.deadline + COMMIT_GRACE, commit(&connection.client)).await;
            let Ok(committed) = committed else {
                connection.cancel().await;
                return Err(Failure::unknown("the database did not confirm the commit within the tool's time limit"));
            };
            // After a failed commit the session was not reset; the connection is closed.
            (Ok(table), committed?)
        }
        Some(result) if *state != State::Running => {
            let rollback = if job.only_reads { ROLLBACK } else { ROLLBACK_WRITE };
            (result, matches!(timeout(CLEANUP_TIMEOUT, connection.client.batch_execute(rollback)).await, Ok(Ok(()))))
        }
        result => {
            connection.cancel().await;
            return Ok(result.unwrap_or_else(|| Err(TIMED_OUT.to_owned()))?);
        }
    };
    if is_clean && *state != State::Stale {
        pool.put(connection);
    }
    Ok(result?)
}

/// A connection with an open transaction. Nothing has run yet, so a dead pooled connection is simply replaced.
async fn begin(pool: &Pool, address: &Address, job: &Job) -> Result<Connection, String> {
    let remaining = job.deadline.saturating_duration_since(Instant::now());
    // The gateway cancels at the deadline. The server's own timeout is for a gateway that has died; a shorter one of the role remains in force.
    let milliseconds = (remaining + CLEANUP_TIMEOUT).as_millis().min(i32::MAX.unsigned_abs().into());
    let mode = if job.only_reads { "READ ONLY" } else { "READ WRITE" };
    let begin = format!(
        "BEGIN ISOLATION LEVEL READ COMMITTED {mode}; SELECT set_config('statement_timeout', least({milliseconds}, \
         nullif(extract(epoch FROM current_setting('statement_timeout')::interval) * 1000, 0))::int::text, true)"
    );
    if let Some(connection) = pool.take(address) {
        if let Ok(Ok(())) = timeout(PROBE_TIMEOUT.min(remaining / 2), connection.client.batch_execute(&begin)).await {
            connection.limit.set_for_output(job.output_bytes);
            return Ok(connection);
        }
        // Whatever ended this connection has probably ended the others.
        pool.clear();
    }
    let connection = Connection::open(address).await?;
    connection.client.batch_execute(&begin).await.map_err(|error| query::reported(&error))?;
    connection.limit.set_for_output(job.output_bytes);
    Ok(connection)
}

/// Commits, and returns whether the session was reset afterwards.
async fn commit(client: &Client) -> Result<bool, Failure> {
    let mut responses = pin!(client.simple_query_raw(COMMIT).await.map_err(|error| commit_failure(&error))?);
    let first = responses.next().await.ok_or_else(|| Failure::unknown("the database did not confirm the commit"))?;
    first.map_err(|error| commit_failure(&error))?;
    Ok(timeout(CLEANUP_TIMEOUT, responses.all(|response| async move { response.is_ok() })).await.unwrap_or(false))
}

/// Only an ordinary error of the server proves a rollback. A fatal one, or a pooler's report of a lost connection, may follow the commit.
fn commit_failure(error: &Error) -> Failure {
    let is_rolled_back = error.as_db_error().is_some_and(|error| {
        let is_doubtful = ["08", "40003", "58", "XX"].iter().any(|class| error.code().code().starts_with(class));
        error.parsed_severity() == Some(Severity::Error) && !is_doubtful
    });
    if is_rolled_back {
        Failure::not_done(query::reported(error))
    } else {
        Failure::unknown(format!("the database did not confirm the commit: {}", describe(error)))
    }
}

//! Prepares and runs a statement inside an open transaction. PostgreSQL converts the values to JSON, because it knows all of its types.

use std::pin::pin;

use futures::StreamExt;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Column, Error};

use super::connection::{Connection, describe};
use super::values::{self, Parameter};
use crate::run::sql::job::{Job, Purpose, Table};
use crate::run::sql::statement::Kind;

/// The name under which the statement's rows are selected.
const ROWS: &str = "\"assent rows\"";

/// The message for an error that quotes no row.
pub fn reported(error: &Error) -> String {
    match error.as_db_error() {
        Some(_) => format!("the database reports: {}", describe(error)),
        None => format!("the database connection failed: {}", describe(error)),
    }
}

/// The state in which [`run`] has left a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The server waits for the end of the transaction.
    Idle,
    /// The server may still be working on the statement.
    Running,
    /// Nothing has run. A pooler has moved the session away from the statements with which the client library looks up custom types.
    Stale,
}

/// Runs a job.
pub async fn run(connection: &Connection, job: &Job, state: &mut State) -> Result<Table, String> {
    let client = &connection.client;
    // A text that the server accepts alone is one complete statement, so it cannot close the parentheses of the wrapper.
    let prepared = client.prepare(&job.statement.text).await.map_err(|error| {
        let stale = [SqlState::INVALID_SQL_STATEMENT_NAME, SqlState::DUPLICATE_PSTATEMENT];
        if error.code().is_some_and(|code| stale.contains(code)) {
            *state = State::Stale;
        }
        reported(&error)
    })?;
    job.check_parameters(prepared.params().len())?;
    let (columns, text) = (prepared.columns(), wrapped(job, prepared.columns()));
    let mut table = Table::new(columns.iter().map(|column| column.name().to_owned()).collect());
    if job.purpose == Purpose::Check {
        client.prepare_typed(&text, prepared.params()).await.map_err(|error| reported(&error))?;
        return Ok(table);
    }
    let parameters = job.values.iter().zip(prepared.params());
    let parameters: Vec<_> = parameters.map(|(value, kind)| (Parameter::new(value, kind), kind.clone())).collect();
    *state = State::Running;
    let mut failed = |error: Error| {
        *state = if error.as_db_error().is_some() { State::Idle } else { State::Running };
        execution_error(connection, job, &error)
    };
    let mut rows = pin!(client.query_typed_raw(&text, parameters).await.map_err(&mut failed)?);
    while let Some(row) = rows.next().await {
        let row = match row {
            Err(_) if connection.limit.is_exceeded() => return table.overflow(job).map(|()| table),
            row => row.map_err(&mut failed)?,
        };
        let cells = columns.iter().enumerate().map(|(at, column)| values::cell(&row, at, column.type_()));
        let cells = cells.collect::<Result<_, _>>().map_err(&mut failed)?;
        // The wrapper's LIMIT ends a read after one row too many, which saves cancelling it.
        let is_last = job.only_reads && table.rows.len() == job.rows;
        let pushed = table.push(cells, job);
        if pushed != Ok(true) {
            *state = if is_last { State::Idle } else { State::Running };
            return pushed.map(|_| table);
        }
    }
    *state = State::Idle;
    table.changed = match job.statement.kind {
        Kind::Write => rows.rows_affected(),
        _ if job.only_reads => Some(0),
        // The server does not count the rows that a function or a `WITH` clause has changed.
        _ => None,
    };
    Ok(table)
}

fn execution_error(connection: &Connection, job: &Job, error: &Error) -> String {
    match error.code() {
        None if connection.limit.is_exceeded() => job.too_much(),
        None => reported(error),
        Some(code) => {
            let mut message = describe(error);
            if *code == SqlState::READ_ONLY_SQL_TRANSACTION && job.only_reads {
                message.push_str("; a configured query that writes needs only_reads = false");
            }
            job.execution_error(&format!("SQLSTATE {}", code.code()), &message)
        }
    }
}

/// A query that returns each column of the statement as JSON. Columns are renamed by position, so their names may be anything.
fn wrapped(job: &Job, columns: &[Column]) -> String {
    let statement = &job.statement;
    if columns.is_empty() && statement.kind == Kind::Write {
        return statement.text.clone();
    }
    let (with, main) = statement.text.split_at_checked(statement.writing_with_bytes).unwrap_or(("", &statement.text));
    let with = if with.is_empty() { "WITH".to_owned() } else { format!("{with},") };
    let names: Vec<String> = (0..columns.len()).map(|at| format!("c{at}")).collect();
    let cells: Vec<String> = names.iter().zip(columns).map(|(name, of)| values::select(name, of.type_())).collect();
    let names = if names.is_empty() { String::new() } else { format!("({})", names.join(", ")) };
    let rows = i64::try_from(job.rows).unwrap_or(i64::MAX).saturating_add(1);
    let limit = if job.only_reads { format!(" LIMIT {rows}") } else { String::new() };
    format!("{with} {ROWS}{names} AS ({main}\n) SELECT {} FROM {ROWS}{limit}", cells.join(", "))
}

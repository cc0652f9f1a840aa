//! Runs a statement in SQLite, on a new connection in a dedicated thread.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use assent_sdk::json;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::limits::Limit;
use rusqlite::types::{Value, ValueRef};
use rusqlite::{Connection, Error, ErrorCode, OpenFlags, params_from_iter};
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::fts;
use super::job::{Job, Purpose, TIMED_OUT, Table};
use super::limits::{
    COMMIT_GRACE, SQLITE_CTE_TABLES_MAX, SQLITE_HEAP_BYTES_MAX, SQLITE_STACK_BYTES, SQLITE_VALUE_BYTES_MAX,
};
use super::statement::Kind;
use crate::arguments::Argument;
use crate::error::Failure;
use crate::run::content::text_or_base64;

/// Steps of SQLite's virtual machine between two checks for cancellation.
const STEPS_PER_CHECK: i32 = 50;

/// A SQLite file.
pub struct Sqlite {
    path: PathBuf,
}

/// The side that won the race between the caller, who stops a statement, and its thread, which commits it. It is set once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Stopped,
    Committing,
}

/// Stops the statement when the caller no longer waits for it.
struct StopOnDrop(Arc<OnceLock<Fate>>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.get_or_init(|| Fate::Stopped);
    }
}

impl Sqlite {
    /// The file is opened for each call.
    pub const fn new(path: PathBuf) -> Sqlite {
        Sqlite { path }
    }

    /// The database's name in labels.
    pub fn name(&self) -> String {
        self.path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Runs a job until its deadline.
    pub async fn run(&self, job: Job, permit: OwnedSemaphorePermit) -> Result<Table, Failure> {
        let (guard, (sender, mut receiver)) = (StopOnDrop(Arc::default()), oneshot::channel());
        let (path, fate, deadline) = (self.path.clone(), guard.0.clone(), job.deadline);
        let thread = std::thread::Builder::new().name("sqlite".to_owned()).stack_size(SQLITE_STACK_BYTES);
        let started = thread.spawn(move || {
            let result = transact(&path, &job, &fate);
            drop(permit);
            let _ = sender.send(result);
        });
        started.map_err(|error| format!("cannot start a thread for the statement: {error}"))?;
        let message = match timeout_at(deadline, &mut receiver).await {
            Ok(Ok(result)) => return result,
            Ok(Err(_)) => "the statement's thread failed",
            Err(_) => TIMED_OUT,
        };
        if *guard.0.get_or_init(|| Fate::Stopped) == Fate::Stopped {
            return Err(Failure::not_done(message));
        }
        let late = if receiver.is_terminated() { None } else { timeout(COMMIT_GRACE, receiver).await.ok() };
        late.and_then(Result::ok).unwrap_or_else(|| Err(Failure::unknown("the commit did not finish in time")))
    }
}

/// How long to wait for another process's lock.
fn lock_timeout(job: &Job) -> Duration {
    // SQLite counts milliseconds in 32 bits.
    job.deadline.saturating_duration_since(Instant::now()).min(Duration::from_secs(86_400))
}

fn open(path: &Path, job: &Job, fate: Arc<OnceLock<Fate>>) -> rusqlite::Result<Connection> {
    let mode = if job.only_reads { OpenFlags::SQLITE_OPEN_READ_ONLY } else { OpenFlags::SQLITE_OPEN_READ_WRITE };
    let mut connection = Connection::open_with_flags(path, mode | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    connection.busy_timeout(lock_timeout(job))?;
    connection.pragma_update(None, "hard_heap_limit", SQLITE_HEAP_BYTES_MAX)?;
    let value_bytes = i32::try_from(job.output_bytes.max(SQLITE_VALUE_BYTES_MAX)).unwrap_or(i32::MAX);
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, value_bytes)?;
    connection.set_limit(Limit::SQLITE_LIMIT_CTES, SQLITE_CTE_TABLES_MAX)?;
    connection.progress_handler(STEPS_PER_CHECK, Some(move || fate.get() == Some(&Fate::Stopped)))?;
    connection.authorizer(Some(|context: AuthContext<'_>| match context.action {
        // It takes a bound value for a pointer.
        AuthAction::Function { function_name: "fts3_tokenizer" } => Authorization::Deny,
        _ => Authorization::Allow,
    }))?;
    fts::register(&connection)?;
    // Opening is lazy; this reads the file.
    connection.query_row("select count(*) from sqlite_schema", [], |_| Ok(()))?;
    Ok(connection)
}

/// Closing the connection rolls back whatever was not committed.
fn transact(path: &Path, job: &Job, fate: &Arc<OnceLock<Fate>>) -> Result<Table, Failure> {
    let connection = open(path, job, fate.clone());
    let connection = connection.map_err(|error| format!("cannot open {}: {}", path.display(), message(&error)))?;
    if !job.only_reads && connection.is_readonly("main").unwrap_or(false) {
        return Err(format!("cannot write to {}", path.display()).into());
    }
    if job.only_reads || job.purpose == Purpose::Check {
        return Ok(query(&connection, job)?);
    }
    connection.execute_batch("begin immediate").map_err(reported)?;
    let mut table = query(&connection, job)?;
    if job.statement.kind == Kind::Write {
        table.changed = Some(connection.changes());
    }
    connection.busy_timeout(lock_timeout(job)).map_err(reported)?;
    if *fate.get_or_init(|| Fate::Committing) == Fate::Stopped {
        return Err(Failure::not_done(TIMED_OUT));
    }
    match connection.execute_batch("commit") {
        Ok(()) => Ok(table),
        Err(error) if error.sqlite_error_code() == Some(ErrorCode::SystemIoFailure) => {
            Err(Failure::unknown(reported(error)))
        }
        Err(error) => Err(Failure::not_done(reported(error))),
    }
}

fn query(connection: &Connection, job: &Job) -> Result<Table, String> {
    let mut prepared = connection.prepare(&job.statement.text).map_err(reported)?;
    job.check_parameters(prepared.parameter_count())?;
    let mut table = Table::new(prepared.column_names().map(str::to_owned).collect());
    if job.purpose == Purpose::Check {
        return Ok(table);
    }
    let values = job.values.iter().map(bound).collect::<Result<Vec<_>, _>>()?;
    let failed = |error: Error| {
        let code = error.sqlite_error().map_or_else(|| "an error".to_owned(), ToString::to_string);
        job.execution_error(&code, &message(&error))
    };
    let mut rows = prepared.query(params_from_iter(values)).map_err(failed)?;
    while let Some(row) = rows.next().map_err(failed)? {
        let (mut cells, mut bytes) = (Vec::new(), 0);
        for column in 0..table.columns.len() {
            let value = row.get_ref(column).map_err(failed)?;
            bytes += value.as_bytes().map_or(0, <[u8]>::len);
            if !table.fits(bytes, job) {
                return table.overflow(job).map(|()| table);
            }
            cells.push(cell(value));
        }
        if !table.push(cells, job)? {
            break;
        }
    }
    Ok(table)
}

fn message(error: &Error) -> String {
    match error {
        // Its `Display` repeats the whole statement.
        Error::SqlInputError { msg, .. } => msg.clone(),
        other => other.to_string(),
    }
}

fn reported(error: Error) -> String {
    format!("the database reports: {}", message(&error))
}

fn bound(value: &Argument) -> Result<Value, String> {
    Ok(match value {
        Argument::Null => Value::Null,
        Argument::Bool(value) => Value::Integer((*value).into()),
        Argument::Number(number) => match (number.parse(), number.parse()) {
            (Ok(integer), _) => Value::Integer(integer),
            (_, Ok(real)) if json::check_precision(number).is_ok() => Value::Real(real),
            _ => return Err(format!("SQLite would round the number {number:.64}; send it as a string")),
        },
        Argument::Text(text) => Value::Text(text.clone()),
        Argument::List(_) | Argument::Object(_) => Value::Text(value.to_json()),
    })
}

fn cell(value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Null => "null".to_owned(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(f64::INFINITY) => json::quoted("Infinity"),
        ValueRef::Real(f64::NEG_INFINITY) => json::quoted("-Infinity"),
        ValueRef::Real(number) => serde_json::Value::from(number).to_string(),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => text_or_base64(bytes).get().to_owned(),
    }
}

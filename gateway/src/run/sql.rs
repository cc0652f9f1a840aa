//! Statements in PostgreSQL and SQLite. Arguments are bound and never part of the text. Without a statement of its own a tool takes one that reads.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use bytes::BytesMut;
use futures::{StreamExt, pin_mut};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, InterruptHandle, OpenFlags, params_from_iter};
use serde_json::{Map, Value, json};
use sqlparser::ast::Statement;
use sqlparser::dialect::{Dialect, PostgreSqlDialect, SQLiteDialect};
use sqlparser::parser::Parser;
use tokio_postgres::types::{Format, IsNull, ToSql, Type};
use tokio_postgres::{Client, IsolationLevel, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use super::invocation::{Invocation, RunResult, raw};
use super::setup::Setup;
use crate::config::sql::SqlSettings;
use crate::error::{Failure, GatewayError};

/// Connections that are kept for the next call.
const IDLE_MAX: usize = 8;

/// Runs the statements.
pub struct Sql {
    database: Database,
    statement: Option<Prepared>,
    parameters: Vec<String>,
    rows: usize,
    name: String,
}

enum Database {
    Sqlite(PathBuf),
    Postgres { config: Box<tokio_postgres::Config>, idle: Mutex<Vec<Client>> },
}

/// A statement, and what kind it is.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Prepared {
    text: String,
    only_reads: bool,
    gives_rows: bool,
}

impl Sql {
    pub fn new(config: &Setup<'_>, settings: &SqlSettings) -> Result<Sql, GatewayError> {
        let (database, name) = match (&settings.sqlite, &settings.postgres) {
            (Some(path), None) => {
                let path = config.path(path);
                let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
                (Database::Sqlite(path), name)
            }
            (None, Some(path)) => {
                let address = config.secret(path)?.read().map_err(GatewayError)?;
                // The error of the library would repeat the password.
                let known = address.parse::<tokio_postgres::Config>();
                let known =
                    known.map_err(|_| GatewayError(format!("{} holds no address of a database", path.display())))?;
                let name = known.get_dbname().unwrap_or("postgres").to_owned();
                (Database::Postgres { config: Box::new(known), idle: Mutex::default() }, name)
            }
            _ => return Err(GatewayError("give either sqlite or postgres".to_owned())),
        };
        let (parameters, rows) = (settings.parameters.clone(), settings.rows);
        let mut sql = Sql { database, statement: None, parameters, rows, name };
        sql.statement = settings.statement.as_deref().map(|text| sql.read(text)).transpose().map_err(GatewayError)?;
        Ok(sql)
    }

    pub fn only_reads(&self) -> bool {
        self.statement.as_ref().is_none_or(|statement| statement.only_reads)
    }

    /// Takes a text for one statement and tells its kind.
    fn read(&self, text: &str) -> Result<Prepared, String> {
        let dialect: &dyn Dialect = match &self.database {
            Database::Sqlite(_) => &SQLiteDialect {},
            Database::Postgres { .. } => &PostgreSqlDialect {},
        };
        let statements = Parser::parse_sql(dialect, text).map_err(|e| format!("the statement cannot be read: {e}"))?;
        let [statement] = statements.as_slice() else { return Err("give exactly one statement".to_owned()) };
        let (only_reads, gives_rows) = match statement {
            // What changes data inside of a query fails in the database, which is asked to read only.
            Statement::Query(_) => (true, true),
            Statement::Insert(insert) => (false, insert.returning.is_some()),
            Statement::Update(update) => (false, update.returning.is_some()),
            Statement::Delete(delete) => (false, delete.returning.is_some()),
            _ => return Err("only queries, INSERT, UPDATE and DELETE are run".to_owned()),
        };
        Ok(Prepared { text: text.trim().trim_end_matches(';').to_owned(), only_reads, gives_rows })
    }

    pub const fn needs_network(&self) -> bool {
        matches!(self.database, Database::Postgres { .. })
    }

    pub async fn check(&self) -> Result<(), GatewayError> {
        match &self.database {
            Database::Sqlite(path) => {
                path.metadata().map(drop).map_err(|e| GatewayError(format!("{}: {e}", path.display())))
            }
            Database::Postgres { config, .. } => connect(config).await.map(drop).map_err(|e| GatewayError(e.message)),
        }
    }

    pub async fn run(&self, invocation: &Invocation) -> RunResult {
        let arguments = &serde_json::from_str(&invocation.arguments.to_json()).map_err(|e| e.to_string())?;
        let output_bytes = invocation.output_bytes;
        invocation.label("tool-output", &self.name);
        let (statement, values) = self.asked(arguments)?;
        let (rows, changed) = match &self.database {
            Database::Sqlite(path) => sqlite(path.clone(), statement, values, self.rows, output_bytes).await?,
            Database::Postgres { config, idle } => {
                let client = idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
                let mut client = match client.filter(|client| !client.is_closed()) {
                    Some(client) => client,
                    None => connect(config).await?,
                };
                let done = postgres(&mut client, &statement, values, self.rows, output_bytes).await?;
                let mut idle = idle.lock().unwrap_or_else(PoisonError::into_inner);
                if idle.len() < IDLE_MAX {
                    idle.push(client);
                }
                done
            }
        };
        let value = json!({"rows": rows, "changed": changed});
        Ok(raw(&value))
    }

    fn asked(&self, arguments: &Map<String, Value>) -> Result<(Prepared, Vec<Value>), String> {
        if let Some(statement) = &self.statement {
            let value =
                |name: &String| arguments.get(name).cloned().ok_or_else(|| format!("the argument {name} is missing"));
            return Ok((statement.clone(), self.parameters.iter().map(value).collect::<Result<_, _>>()?));
        }
        let text =
            arguments.get("sql").and_then(Value::as_str).ok_or_else(|| "the argument sql is missing".to_owned())?;
        let statement = self.read(text)?;
        if !statement.only_reads {
            return Err("this tool only reads; the statement would change data".to_owned());
        }
        let values = arguments.get("parameters").map_or(Ok(Vec::new()), |values| {
            values.as_array().cloned().ok_or_else(|| "the argument parameters must be a list".to_owned())
        });
        Ok((statement, values?))
    }
}

/// Rows, and how many were changed.
type Found = (Vec<Value>, u64);

/// Ends a statement that nobody waits for any more.
struct Interrupt(Arc<OnceLock<InterruptHandle>>);

impl Drop for Interrupt {
    fn drop(&mut self) {
        if let Some(handle) = self.0.get() {
            handle.interrupt();
        }
    }
}

async fn sqlite(
    path: PathBuf,
    statement: Prepared,
    values: Vec<Value>,
    rows: usize,
    bytes: usize,
) -> Result<Found, Failure> {
    let handle = Arc::new(OnceLock::new());
    let _interrupt = Interrupt(handle.clone());
    let ran = tokio::task::spawn_blocking(move || {
        let mode =
            if statement.only_reads { OpenFlags::SQLITE_OPEN_READ_ONLY } else { OpenFlags::SQLITE_OPEN_READ_WRITE };
        let mut connection = Connection::open_with_flags(&path, mode | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
        connection.busy_timeout(std::time::Duration::from_secs(5))?;
        let _ = handle.set(connection.get_interrupt_handle());
        // Without its commit nothing has happened.
        let transaction = connection.transaction()?;
        let mut prepared = transaction.prepare(&statement.text)?;
        let names: Vec<String> = prepared.column_names().map(str::to_owned).collect();
        let mut found = prepared.query(params_from_iter(values.into_iter().map(bound)))?;
        let (mut all, mut length) = (Vec::new(), 0);
        while let Some(row) = found.next()? {
            let mut object = Map::new();
            for (at, name) in names.iter().enumerate() {
                object.insert(name.clone(), of_sqlite(row.get_ref(at)?));
            }
            let value = Value::Object(object);
            length += value.to_string().len();
            if all.len() >= rows || length > bytes {
                return Ok(Err(too_much(rows, bytes)));
            }
            all.push(value);
        }
        drop(found);
        drop(prepared);
        let changed = if statement.only_reads { 0 } else { transaction.changes() };
        transaction.commit()?;
        Ok::<_, rusqlite::Error>(Ok((all, changed)))
    });
    let ran = ran.await.map_err(|_| Failure::unknown("the statement's thread ended".to_owned()))?;
    // A statement that fails is undone as a whole.
    ran.map_err(|e| Failure::not_done(format!("the database answers: {e}")))?
}

fn too_much(rows: usize, bytes: usize) -> Failure {
    Failure::not_done(format!(
        "the result has more than the {rows} rows or {bytes} bytes that are configured; ask for less"
    ))
}

fn bound(value: Value) -> rusqlite::types::Value {
    use rusqlite::types::Value as Bound;
    match value {
        Value::Null => Bound::Null,
        Value::Bool(value) => Bound::Integer(value.into()),
        Value::Number(number) => match number.as_i64() {
            Some(number) => Bound::Integer(number),
            None => Bound::Real(number.as_f64().unwrap_or(f64::NAN)),
        },
        Value::String(text) => Bound::Text(text),
        other => Bound::Text(other.to_string()),
    }
}

fn of_sqlite(value: ValueRef<'_>) -> Value {
    match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => number.into(),
        ValueRef::Real(number) => number.into(),
        ValueRef::Text(text) => String::from_utf8_lossy(text).into(),
        ValueRef::Blob(bytes) => serde_json::to_value(super::content::text_or_base64(bytes)).unwrap_or_default(),
    }
}

async fn connect(config: &tokio_postgres::Config) -> Result<Client, Failure> {
    let not_reached = |e: tokio_postgres::Error| Failure::not_done(format!("cannot reach the database: {e}"));
    if config.get_ssl_mode() == tokio_postgres::config::SslMode::Disable {
        let (client, connection) = config.connect(NoTls).await.map_err(not_reached)?;
        tokio::spawn(connection);
        return Ok(client);
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let tls = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let tls = tls.with_safe_default_protocol_versions().map_err(|e| e.to_string())?;
    let tls = MakeRustlsConnect::new(tls.with_root_certificates(roots).with_no_client_auth());
    let (client, connection) = config.connect(tls).await.map_err(not_reached)?;
    tokio::spawn(connection);
    Ok(client)
}

/// The database turns rows into JSON itself: it knows its types best.
async fn postgres(
    client: &mut Client,
    statement: &Prepared,
    values: Vec<Value>,
    rows: usize,
    bytes: usize,
) -> Result<Found, Failure> {
    let begun =
        client.build_transaction().read_only(statement.only_reads).isolation_level(IsolationLevel::ReadCommitted);
    let transaction = begun.start().await.map_err(failed)?;
    let values: Vec<Text> = values.into_iter().map(Text::of).collect();
    let found = if statement.gives_rows {
        let text = format!("WITH found AS ({}\n) SELECT to_json(found)::text FROM found", statement.text);
        let found = transaction.query_raw(&text, values).await.map_err(failed)?;
        pin_mut!(found);
        let (mut all, mut length) = (Vec::new(), 0);
        while let Some(row) = found.next().await {
            let text: String = row.map_err(failed)?.try_get(0).map_err(failed)?;
            length += text.len();
            if all.len() >= rows || length > bytes {
                return Err(too_much(rows, bytes));
            }
            all.push(serde_json::from_str(&text).map_err(|e| Failure::not_done(e.to_string()))?);
        }
        let changed = if statement.only_reads { 0 } else { all.len() as u64 };
        (all, changed)
    } else {
        let bound: Vec<&(dyn ToSql + Sync)> = values.iter().map(|value| value as &(dyn ToSql + Sync)).collect();
        (Vec::new(), transaction.execute(&statement.text, &bound).await.map_err(failed)?)
    };
    // Without an answer to this nobody knows whether it holds.
    transaction
        .commit()
        .await
        .map_err(|e| if e.as_db_error().is_some() { failed(e) } else { Failure::unknown(e.to_string()) })?;
    Ok(found)
}

/// Before its end a transaction has changed nothing.
fn failed(error: tokio_postgres::Error) -> Failure {
    let why = error.as_db_error().map_or_else(|| error.to_string(), |error| error.message().to_owned());
    Failure::not_done(format!("the database answers: {why}"))
}

/// A value as text, which the database reads as the type that its place needs.
#[derive(Debug)]
struct Text(Option<String>);

impl Text {
    fn of(value: Value) -> Text {
        Text(match value {
            Value::Null => None,
            Value::String(text) => Some(text),
            other => Some(other.to_string()),
        })
    }
}

impl ToSql for Text {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn std::error::Error + Sync + Send>> {
        let Some(text) = &self.0 else { return Ok(IsNull::Yes) };
        out.extend_from_slice(text.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    fn to_sql_checked(
        &self,
        kind: &Type,
        out: &mut BytesMut,
    ) -> Result<IsNull, Box<dyn std::error::Error + Sync + Send>> {
        self.to_sql(kind, out)
    }
}

//! One execution of a statement, and its result, in the terms that both databases share.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::json;
use tokio::time::Instant;

use super::statement::Statement;
use crate::arguments::Argument;

/// The purpose of an execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Prepare the statement and report its columns, without running it.
    Check,
    /// Return all rows, or fail and roll back when they exceed a limit.
    AllRows,
    /// Return the rows that fit. The memory firewall has not released them, so an error must not quote them.
    Search,
}

/// A statement with its values and limits.
pub struct Job {
    /// The statement.
    pub statement: Statement,
    /// The values of its parameters.
    pub values: Vec<Argument>,
    /// Whether it runs read-only and is rolled back.
    pub only_reads: bool,
    /// Its purpose.
    pub purpose: Purpose,
    /// Most rows.
    pub rows: usize,
    /// Most bytes of the rows as JSON.
    pub output_bytes: usize,
    /// When it is stopped.
    pub deadline: Instant,
}

/// The result of a statement.
#[derive(Debug, Default)]
pub struct Table {
    /// The names of the columns, which may repeat.
    pub columns: Vec<String>,
    /// The rows, each cell as JSON text.
    pub rows: Vec<Vec<String>>,
    /// The number of changed rows, if the database reports it.
    pub changed: Option<u64>,
    /// Whether a search left rows out.
    pub has_more: bool,
    /// The unique name of each column, as a JSON string.
    keys: Vec<String>,
    bytes: usize,
}

/// The message for a statement that was stopped at the deadline.
pub const TIMED_OUT: &str = "the statement did not finish within the tool's time limit and was cancelled";

impl Job {
    /// Checks that there is one value for each of the statement's parameters.
    pub fn check_parameters(&self, count: usize) -> Result<(), String> {
        let given = self.values.len();
        if given == count { Ok(()) } else { Err(format!("the statement takes {count} parameters, not {given}")) }
    }

    /// The message for a result that exceeds a limit.
    pub fn too_much(&self) -> String {
        let (rows, bytes) = (self.rows, self.output_bytes);
        format!("the result exceeds the configured limit of {rows} rows or {bytes} bytes; request less data")
    }

    /// The message for an error that occurred while the statement ran. `code` classifies the error without quoting data.
    pub fn execution_error(&self, code: &str, message: &str) -> String {
        if self.purpose == Purpose::Search {
            format!("the search failed in the database with {code}; the message is withheld because it may quote a row")
        } else {
            format!("the database reports: {message}")
        }
    }
}

impl Table {
    /// A table without rows. A repeated column name gets a suffix that no other column has: `id`, `id_2`, `id_3`.
    pub fn new(columns: Vec<String>) -> Table {
        let names: BTreeSet<&String> = columns.iter().collect();
        let mut last_suffix = BTreeMap::new();
        let keys = columns.iter().map(|name| {
            let suffix = last_suffix.entry(name).or_insert(0_usize);
            loop {
                *suffix += 1;
                let key = if *suffix == 1 { name.clone() } else { format!("{name}_{suffix}") };
                if *suffix == 1 || !names.contains(&key) {
                    return json::quoted(&key);
                }
            }
        });
        let keys = keys.collect();
        Table { columns, keys, changed: Some(0), ..Table::default() }
    }

    /// Whether one more row of this size is within the limits. Call it with the size in the database before copying a row.
    pub fn fits(&self, bytes: usize, job: &Job) -> bool {
        self.rows.len() < job.rows && self.bytes.saturating_add(bytes) <= job.output_bytes
    }

    /// Adds a row, or handles its overflow. Returns whether to continue.
    pub fn push(&mut self, cells: Vec<String>, job: &Job) -> Result<bool, String> {
        let bytes = 1 + self.keys.iter().zip(&cells).map(|(key, cell)| key.len() + cell.len() + 2).sum::<usize>();
        if !self.fits(bytes, job) {
            return self.overflow(job).map(|()| false);
        }
        self.bytes += bytes;
        self.rows.push(cells);
        Ok(true)
    }

    /// Handles a row that does not fit: a search keeps the rows before it, anything else fails.
    pub fn overflow(&mut self, job: &Job) -> Result<(), String> {
        self.has_more = true;
        if job.purpose == Purpose::Search && !self.rows.is_empty() { Ok(()) } else { Err(job.too_much()) }
    }

    /// Rows of this table as a JSON array of objects.
    pub fn to_json<'a>(&self, rows: impl IntoIterator<Item = &'a Vec<String>>) -> String {
        let object = |row: &Vec<String>| {
            let members: Vec<String> = self.keys.iter().zip(row).map(|(key, cell)| format!("{key}:{cell}")).collect();
            format!("{{{}}}", members.join(","))
        };
        format!("[{}]", rows.into_iter().map(object).collect::<Vec<_>>().join(","))
    }
}

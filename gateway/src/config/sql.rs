//! Settings of the `sql` and `search` executors.

use std::path::PathBuf;

use serde::Deserialize;

/// A database, and the statement that runs in it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SqlSettings {
    /// A SQLite file.
    #[serde(default)]
    pub sqlite: Option<PathBuf>,
    /// A file with the URL of a PostgreSQL database, `postgresql://user:password@host/name`.
    #[serde(default)]
    pub postgres: Option<PathBuf>,
    /// The statement. Without one the call brings it in its argument `sql`, and it may only read.
    #[serde(default)]
    pub statement: Option<String>,
    /// The arguments that are bound, in their order. Without a statement the call's argument `parameters` has the values.
    #[serde(default)]
    pub parameters: Vec<String>,
    /// Most rows. Default: 1,000.
    #[serde(default = "rows")]
    pub rows: usize,
    /// Most concurrent connections. Default: 8.
    #[serde(default)]
    pub connections: Option<usize>,
    /// How long an unused PostgreSQL connection stays open. Default: 60.
    #[serde(default)]
    pub idle_seconds: Option<u64>,
}

const fn rows() -> usize {
    1_000
}

/// A search whose rows have the columns `id` and `text`, and may have `source` and `classification`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchSettings {
    /// The memory namespace whose rules apply.
    pub namespace: String,
    /// The statement that finds the rows.
    pub find: SqlSettings,
    /// Whether the query is in SQLite's full-text syntax rather than plain words.
    #[serde(default)]
    pub fts_syntax: bool,
}

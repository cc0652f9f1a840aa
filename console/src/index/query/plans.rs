//! Checks that every query seeks in an index, so that its cost does not grow with the number of calls.

use rusqlite::Connection;

use super::runs::{COUNT_PREFIX, timeline_sql};
use super::{FIRST_CALL_FROM, RunFilter, calls, counts, selection};
use crate::index::store::Store;

fn plan(connection: &Connection, sql: &str) -> String {
    let mut statement = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
    let steps = statement.raw_query().mapped(|row| row.get::<_, String>(3));
    steps.map(Result::unwrap).collect::<Vec<_>>().join("; ")
}

#[test]
fn no_query_scans_or_sorts_a_table() {
    let directory = tempfile::tempdir().unwrap();
    let (_, connection) = Store::open(&directory.path().join("index.db")).unwrap();
    let runs = |agent: bool, mode: bool| {
        RunFilter { agent: agent.then(String::new), mode: mode.then(String::new), prefix: String::new() }.sql(false)
    };
    for (sql, expected) in [
        (FIRST_CALL_FROM, "PRIMARY KEY (rowid>?)"),
        (calls::CALL_OF_ENTRY, "SEARCH parts USING INTEGER PRIMARY KEY (rowid=?)"),
        (calls::RECENT, "PRIMARY KEY (rowid>? AND rowid<?)"),
        (calls::NEWEST_OF_SHAPES, "COVERING INDEX calls_by_shape (shape=? AND seq>? AND seq<?)"),
        (calls::OF_SHAPE, "COVERING INDEX calls_by_shape (shape=? AND seq>? AND seq<?)"),
        (counts::BUCKETS, "(tenant=? AND width=? AND start>? AND start<?)"),
        (counts::CALLS_BETWEEN, "PRIMARY KEY (rowid>? AND rowid<?)"),
        (selection::RUN_KEY, "COVERING INDEX runs_by_id (tenant=? AND id=?)"),
        (selection::RUN_CALLS, "COVERING INDEX calls_by_run (run=? AND seq>? AND seq<?)"),
        (COUNT_PREFIX, "COVERING INDEX runs_by_id (tenant=? AND id>? AND id<?)"),
        (&runs(false, false), "COVERING INDEX runs_by_recency (tenant=? AND last_seq<?)"),
        (&runs(false, true), "COVERING INDEX runs_by_mode (tenant=? AND mode=? AND last_seq<?)"),
        (&runs(true, true), "COVERING INDEX runs_by_agent (tenant=? AND agent=? AND last_seq<?)"),
        (&timeline_sql("calls", true), "COVERING INDEX calls_by_run (run=? AND seq>? AND seq<?)"),
        (&timeline_sql("items", false), "COVERING INDEX items_by_run (run=? AND seq>? AND seq<?)"),
    ] {
        let plan = plan(&connection, sql);
        let is_slow = ["SCAN calls", "SCAN runs", "SCAN items", "TEMP B-TREE"].iter().any(|step| plan.contains(step));
        assert!(plan.contains(expected) && !is_slow, "{sql}: {plan}");
    }
}

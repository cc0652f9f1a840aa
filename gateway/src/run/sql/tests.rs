//! Tests of the SQL executor on SQLite. Those that need PostgreSQL or a ledger are integration tests.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::limits::{SQLITE_CTE_TABLES_MAX, SQLITE_TOKENS_MAX, STATEMENT_BYTES_MAX};
use super::*;

struct Fixture(TempDir);

impl Fixture {
    fn new(schema: &str) -> Fixture {
        let fixture = Fixture(tempfile::tempdir().unwrap());
        fixture.connection().execute_batch(schema).unwrap();
        fixture
    }

    fn connection(&self) -> rusqlite::Connection {
        rusqlite::Connection::open(self.0.path().join("crm.db")).unwrap()
    }

    fn with(&self, only_reads: Option<bool>, mut settings: Value) -> Result<Sql, GatewayError> {
        settings.as_object_mut().unwrap().entry("sqlite").or_insert("crm.db".into());
        let (directory, secrets) = (self.0.path(), &Secrets::default());
        let setup = Setup { directory, secrets, time: Duration::from_secs(60), only_reads, oauth: None };
        Sql::new(&setup, &serde_json::from_value(settings).unwrap())
    }

    fn tool(&self, settings: Value) -> Sql {
        self.with(None, settings).unwrap()
    }
}

fn invocation(arguments: impl ToString, time: Duration) -> Invocation {
    Invocation::new(Arguments::parse(&arguments.to_string()).unwrap(), Instant::now() + time, 4_000, None)
}

/// The output, or the message of a call that had no effect.
async fn run(sql: &Sql, arguments: impl ToString) -> Result<String, String> {
    let result = sql.run(&invocation(arguments, Duration::from_secs(60))).await;
    result.map(|output| output.get().to_owned()).map_err(|failure| {
        assert!(!failure.may_have_run, "{failure:?}");
        failure.message
    })
}

const ENDLESS: &str = "with recursive n(i) as (select 1 union all select i + 1 from n)";

#[tokio::test]
async fn arguments_are_bound_and_reading_changes_nothing() {
    let fixture = Fixture::new("create table people (id integer primary key, name text)");
    let add = fixture.tool(json!({"statement": "insert into people (name) values (?1);", "parameters": ["name"]}));
    for name in ["Ann", "x'); drop table people; --"] {
        assert_eq!(run(&add, json!({"name": name})).await.unwrap(), r#"{"rows":[],"changed":1}"#);
    }
    assert!(run(&add, "{}").await.unwrap_err().contains("missing"));
    // A write that returns too many rows is rolled back.
    let copy = "with two as (values (1), (2)) insert into people (name) select name from people, two returning id";
    assert!(run(&fixture.tool(json!({"statement": copy, "rows": 3})), "{}").await.unwrap_err().contains("3 rows"));

    let any = fixture.tool(json!({}));
    assert!(any.only_reads() && !add.only_reads());
    for sql in [
        "delete from people",
        "with a as (select 1) delete from people",
        "select 1; delete from people",
        "pragma user_version = 7",
        "attach 'other.db' as other",
        "select fts3_tokenizer('simple')",
        "",
    ] {
        assert!(run(&any, json!({"sql": sql})).await.is_err(), "{sql}");
    }
    let count = json!({"sql": "select count(*) as n from people where id > ?1", "parameters": [0]});
    assert_eq!(run(&any, count).await.unwrap(), r#"{"rows":[{"n":2}],"changed":0}"#);

    let failing = invocation(json!({"sql": "select * from missing"}), Duration::from_secs(60));
    assert!(any.run(&failing).await.unwrap_err().message.contains("no such table"));
    assert_eq!(failing.labels(), [assent_sdk::guard::label("tool-output", "crm")]);
}

#[tokio::test]
async fn values_and_columns_arrive_intact() {
    let fixture = Fixture::new("create table t (id)");
    let any = fixture.tool(json!({}));
    let sql = "select ?1 as id, ?2 as id, typeof(?3) as id_2, ?4 as id, x'41ff' as b, x'41' as t, -1e999 as i";
    let arguments = format!(r#"{{"sql": "{sql}", "parameters": [9007199254740993, 0.1, 10.0, [1.50]]}}"#);
    let row = r#""id":9007199254740993,"id_3":0.1,"id_2":"integer","id_4":"[1.50]","b":{"base64":"Qf8="},"t":"A""#;
    assert_eq!(run(&any, arguments).await.unwrap(), format!(r#"{{"rows":[{{{row},"i":"-Infinity"}}],"changed":0}}"#));
    let rounded = run(&any, r#"{"sql": "select ?1", "parameters": [999.99999999999999999]}"#).await;
    assert!(rounded.unwrap_err().contains("would round"));
}

#[tokio::test]
async fn no_statement_overflows_the_stack() {
    let fixture = Fixture::new("create table t (id)");
    let any = fixture.tool(json!({}));
    let chain = |links: usize, column: &str| {
        let all: String = (1..=links).map(|n| format!(",a{n} as(select {column} x from a{})", n - 1)).collect();
        format!("with a0 as(select id x from t){all} select x from a{links}")
    };
    let deep = format!("{}x", "~".repeat(900));
    for deepest in [chain(SQLITE_CTE_TABLES_MAX as usize - 2, "x"), chain(SQLITE_TOKENS_MAX / 920, &deep)] {
        run(&any, json!({"sql": deepest})).await.unwrap();
    }
    let mut statements = vec![chain(1_200, "x"), chain(7_000, "x"), chain(SQLITE_TOKENS_MAX / 90, &deep)];
    for depth in [400, 990, 2_400, STATEMENT_BYTES_MAX / 20] {
        for (open, close) in [("", "+1"), ("(", ")"), ("not ", ""), ("(select ", ")"), ("", " union select 1")] {
            statements.push(format!("select {}1{}", open.repeat(depth), close.repeat(depth)));
        }
        statements.push(format!("select * from {}t{}", "(select * from ".repeat(depth), ")".repeat(depth)));
    }
    for sql in statements {
        let _ = run(&any, json!({"sql": sql})).await;
    }
    let too_long = format!("select 1{}", "+1".repeat(5 * STATEMENT_BYTES_MAX));
    assert!(run(&any, json!({"sql": too_long})).await.unwrap_err().contains("longer than"));
    let list: Vec<String> = (0..30_000).map(|n| n.to_string()).collect();
    let found = run(&any, json!({"sql": format!("select 29999 in ({}) as found", list.join(","))})).await;
    assert_eq!(found.unwrap(), r#"{"rows":[{"found":1}],"changed":0}"#);
}

#[tokio::test]
async fn a_statement_stops_at_its_deadline_and_when_it_is_dropped() {
    let fixture = Fixture::new("create table t (id)");
    let statement = format!("{ENDLESS} insert into t select i from n where i = 1 or i < 0");
    let write = fixture.tool(json!({"statement": statement, "connections": 1}));
    let failure = write.run(&invocation("{}", Duration::from_millis(200))).await.unwrap_err();
    assert!(!failure.may_have_run && failure.message.contains("cancelled"), "{failure:?}");
    drop(write.permits.acquire().await);
    assert!(tokio::time::timeout(Duration::from_millis(200), run(&write, "{}")).await.is_err());
    let only_connection = write.permits.acquire().await;
    assert_eq!(fixture.connection().query_row("select count(*) from t", [], |row| row.get(0)), Ok(0));

    let failure = write.run(&invocation("{}", Duration::from_millis(10))).await.unwrap_err();
    assert!(!failure.may_have_run && failure.message.contains("busy"), "{failure:?}");
    drop(only_connection);
}

#[tokio::test]
async fn faults_of_the_configuration_are_found_before_a_call() {
    let fixture = Fixture::new("create table t (id)");
    for (only_reads, settings, expected) in [
        (Some(true), json!({"statement": "delete from t"}), "may only read"),
        (Some(false), json!({}), "needs a configured statement"),
        (None, json!({"parameters": ["id"]}), "needs a configured statement"),
        (None, json!({"idle_seconds": 1}), "postgres only"),
        (None, json!({"connections": 0}), "between"),
        (None, json!({"postgres": "db.url"}), "either"),
    ] {
        assert!(fixture.with(only_reads, settings).err().unwrap().0.contains(expected), "{expected}");
    }
    std::fs::write(fixture.0.path().join("text.db"), "text ".repeat(100)).unwrap();
    for (settings, expected) in [
        (json!({"sqlite": "missing.db"}), "cannot open"),
        (json!({"sqlite": "text.db"}), "not a database"),
        (json!({"statement": "select name from t"}), "no such column"),
        (json!({"statement": "select ?1, ?2", "parameters": ["a"]}), "takes 2 parameters, not 1"),
    ] {
        assert!(fixture.tool(settings).check().await.unwrap_err().0.contains(expected), "{expected}");
    }
    fixture.tool(json!({"statement": "insert into t values (1)"})).check().await.unwrap();
    assert_eq!(fixture.connection().query_row("select count(*) from t", [], |row| row.get(0)), Ok(0));
}

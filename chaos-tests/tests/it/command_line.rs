//! Invariant: each role lists only the tenants and credentials that it may see, and every program reads times in the same way.

use std::fs;

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_ledger::archive::ledger_prefix;
use assent_ledger::hash::sha256;
use assent_sdk::{Deadline, v1};
use assent_testkit::commands::{Output, Program};
use serde_json::{Value, json};

async fn run(real: &RealCluster, program: Program, line: &str) -> Output {
    real.cluster.commands().output(program, &line.split(' ').collect::<Vec<_>>()).await.unwrap()
}

async fn assent(real: &RealCluster, line: &str) -> Output {
    run(real, Program::Assent, &format!("--config client.toml {line}")).await
}

async fn done(real: &RealCluster, line: &str) -> String {
    let output = assent(real, line).await;
    assert_eq!(output.code, Some(0), "{line}: {}", output.err);
    output.out
}

async fn rows(real: &RealCluster, line: &str) -> Vec<Value> {
    done(real, &format!("--json {line}")).await.lines().map(|row| serde_json::from_str(row).unwrap()).collect()
}

async fn column(real: &RealCluster, line: &str, field: &str) -> Vec<String> {
    rows(real, line).await.iter().map(|row| row[field].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_and_credentials_are_listed_by_role() {
    let real = &RealCluster::create("command-line-lists", |spec| spec.nodes = 1).await;
    for line in ["create one", "create one-b", "configure one --observe", "disable one-b"] {
        done(real, &format!("tenant {line}")).await;
    }
    for (name, role) in [("admin", "tenant-admin"), ("agent", "agent"), ("audit", "auditor"), ("old", "agent")] {
        done(real, &format!("credential issue --tenant one --name {name} --role {role} -o {name}.token")).await;
    }
    done(real, "credential revoke --tenant one --name old").await;

    let all = column(real, "tenant list", "tenant").await;
    assert!(
        all.is_sorted() && ["one", "one-b", TENANT].iter().all(|name| all.contains(&(*name).to_owned())),
        "{all:?}"
    );
    assert_eq!(column(real, "tenant list --status disabled", "tenant").await, ["one-b"]);
    for who in ["admin", "agent"] {
        let own = rows(real, &format!("--token-file {who}.token tenant list")).await;
        assert_eq!((own.len(), &own[0]["tenant"], &own[0]["observe"]), (1, &json!("one"), &json!(true)));
    }
    let (client, mut paged) = (real.cluster.client().unwrap(), Vec::new());
    let mut request = v1::ListRequest { limit: 1, ..Default::default() };
    while paged.is_empty() || !request.after.is_empty() {
        let page = client.tenants(request.clone(), Deadline::after(CALL_MAX)).await.unwrap();
        paged.extend(page.tenants.into_iter().map(|one| one.tenant));
        request.after = page.next_after;
    }
    assert_eq!(paged, all);

    for caller in ["--tenant one", "--token-file admin.token", "--token-file audit.token"] {
        assert_eq!(
            column(real, &format!("credential list {caller}"), "name").await,
            ["admin", "agent", "audit", "old"]
        );
    }
    let revoked = json!({"tenant": "one", "name": "old", "role": "agent", "subject": "", "revoked": true});
    assert_eq!(rows(real, "credential list --tenant one --status revoked").await, [revoked]);
    let table = done(real, "credential list --tenant one").await;
    let token = fs::read_to_string(real.dir().join("old.token")).unwrap().trim().to_owned();
    assert!(table.lines().last().unwrap().contains("revoked") && table.matches("active").count() == 3, "{table}");
    assert!(!table.contains(&token) && !table.contains(&sha256(&[token.as_bytes()]).to_string()), "{table}");
    for caller in ["agent.token", "admin.token --tenant one-b", "admin.token --tenant -"] {
        let refused = assent(real, &format!("credential list --token-file {caller}")).await;
        assert!(refused.code == Some(1) && refused.err.contains("FORBIDDEN") && refused.out.is_empty(), "{refused:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn times_select_the_same_entries_in_every_spelling() {
    let real = &RealCluster::create("command-line-times", |spec| spec.nodes = 1).await;
    let decision = real.agent(TENANT).evaluate(allowed_call(0), Deadline::after(CALL_MAX)).await.unwrap();
    let expires = decision.response.terms.unwrap().token_expires;
    let shown = done(real, &format!("show {}", decision.response.seq)).await;
    assert!(shown.contains(&format!(r#""token_expires": "{expires}""#)), "{shown}");
    for time in ["2020-01-02T03:04:05Z", "2020-01-02T03:04:05+01:00", "2020-01-02", "7d"] {
        assert_eq!(column(real, &format!("entries -n 1 --since {time}"), "seq").await, ["0"]);
        assert_eq!(rows(real, &format!("entries --until {time} --deadline 1m")).await, [Value::Null; 0]);
        for flag in ["--since", "--from"] {
            let line = format!("show missing --root-key keys/root.pub {flag} {time}");
            let error = run(real, Program::AssentVerify, &line).await.err;
            assert!(error.contains("missing") && !error.contains("expected"), "{error}");
        }
    }
    let cli = assent(real, "entries --since yesterday").await;
    let verifier = run(real, Program::AssentVerify, "show . --root-key keys/root.pub --since yesterday").await;
    let node = run(real, Program::Assentd, "--dev --idle-exit soon").await;
    for output in [cli, verifier, node] {
        assert!(output.code == Some(2) && output.err.contains("90m"), "{output:?}");
    }
    done(real, "seal").await;
    for flag in ["--origin", "--ledger"] {
        let other = assent(real, &format!("{flag} other.example/ledger checkpoint")).await;
        assert!(other.code == Some(1) && other.err.contains("other.example/ledger"), "{other:?}");
    }
    another_ledger_is_refused(real).await;
    a_fetched_copy_is_verified_and_never_overwritten(real).await;
}

async fn a_fetched_copy_is_verified_and_never_overwritten(real: &RealCluster) {
    let fetch = format!("anchor fetch copy --storage file://{}/worm --verify audit.state", real.dir().display());
    for is_resumed in [false, true] {
        let ran = assent(real, &fetch).await;
        assert!(ran.code == Some(0) && ran.out.contains("were not reread") == is_resumed, "{ran:?}");
    }
    let stale = assent(real, &format!("{fetch} -- --as-of 2999-01-01")).await;
    assert!(stale.code == Some(12) && stale.out.starts_with("INCOMPLETE tail-cut"), "{stale:?}");
    let spans = real.dir().join("copy").join(ledger_prefix(real.cluster.origin())).join("spans.2");
    let last = fs::read_dir(spans).unwrap().map(|span| span.unwrap().path()).max().unwrap();
    let mut same_length = fs::read(last.join("checkpoint")).unwrap();
    same_length.reverse();
    for (object, other) in [("checkpoint", &same_length[..]), ("leaves", b"shorter")] {
        let genuine = fs::read(last.join(object)).unwrap();
        fs::write(last.join(object), other).unwrap();
        let refused = assent(real, &fetch).await;
        assert!(
            refused.code == Some(1) && refused.err.contains(&format!("/{object}; the copy was kept")),
            "{refused:?}"
        );
        assert_eq!(fs::read(last.join(object)).unwrap(), other);
        fs::write(last.join(object), genuine).unwrap();
    }
    // A copy that is longer than the storage, one with other spans, and one with a later lineage. None gets its missing object.
    fs::remove_file(last.join("map")).unwrap();
    for (directory, start, end, difference) in [
        ("spans.2", 1_000_000, 2_000_000, "but the copy at 2000000"),
        ("spans.2", 1, 2_000_000, "but the copy one from 1 to 2000000"),
        ("from-1/spans.2", 1, 2, "but the copy at 2 in"),
    ] {
        let span = last.ancestors().nth(2).unwrap().join(format!("{directory}/{start:020}-{end:020}"));
        fs::create_dir_all(&span).unwrap();
        let refused = assent(real, &fetch).await;
        assert!(
            refused.code == Some(1) && refused.err.contains(difference) && !last.join("map").exists(),
            "{refused:?}"
        );
        fs::remove_dir(span).unwrap();
    }
    done(real, &fetch).await;
}

async fn another_ledger_is_refused(real: &RealCluster) {
    const OTHER: &str = "other.example/ledger";
    let own = assent(real, "whoami").await;
    assert!(own.out.contains(&real.cluster.origin().to_string()), "{own:?}");
    std::fs::write(real.dir().join("other.yaml"), format!("origin: {OTHER}\ntenants: {{misplaced: }}")).unwrap();
    std::fs::create_dir(real.dir().join("other-export")).unwrap();
    std::fs::write(real.dir().join("other-export/checkpoint"), OTHER).unwrap();
    let fetch = format!("anchor fetch one-ledger --storage file://{}/worm --origin", real.dir().display());
    let (create, fetch_other) = (format!("--origin {OTHER} tenant create misplaced"), format!("{fetch} {OTHER}"));
    for line in [&create, "apply -f other.yaml", "export other-export", &fetch_other] {
        let refused = assent(real, line).await;
        assert!(refused.code == Some(1) && refused.err.contains(OTHER), "{line}: {refused:?}");
    }
    let tenants = assent(real, "tenant list").await;
    assert!(tenants.code == Some(0) && !tenants.out.contains("misplaced"), "{tenants:?}");
    done(real, &format!("{fetch} {}", real.cluster.origin())).await;
}

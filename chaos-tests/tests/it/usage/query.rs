//! Usage as operators and tenants read it from a running node: the query, the command line and the metrics.

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_proto::v1;
use assent_sdk::Deadline;
use serde_json::{Value, json};

use crate::recovery::{assent, done, refused};

/// A name that a spreadsheet would turn into a date.
const OTHER: &str = "1-2";

async fn rows(real: &RealCluster, line: &str) -> Vec<Value> {
    let printed = done(assent(real, &format!("--json {line}")).await);
    printed.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Two tenants with three calls and one, an admin of the first, and a limit.
async fn two_tenants(name: &str) -> RealCluster {
    let real = RealCluster::create(name, |spec| spec.nodes = 1).await;
    real.settle_tenant(OTHER).await;
    for (number, tenant) in (0..).zip([TENANT, TENANT, TENANT, OTHER]) {
        real.agent(tenant).evaluate(allowed_call(number), Deadline::after(CALL_MAX)).await.unwrap();
    }
    let issue = format!("credential issue --tenant {TENANT} --name admin --role tenant-admin --out admin.token");
    done(assent(&real, &issue).await);
    done(assent(&real, &format!("tenant quota {TENANT} --credentials 8")).await);
    real
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_is_shown_as_a_table_as_json_as_csv_and_as_metrics() {
    let real = two_tenants("usage-shown").await;
    let all = rows(&real, "tenant usage --since 1d").await;
    let calls: Vec<_> =
        all.iter().map(|row| (row["tenant"].as_str().unwrap(), row["calls"].as_u64().unwrap())).collect();
    assert_eq!(calls, [(OTHER, 1), (TENANT, 3)]);
    assert_eq!(all[1]["quotas"]["credentials"], json!({"used": 2, "limit": 8, "share": 0.25, "refusals": 0}));
    assert_eq!(all[0]["quotas"]["open_runs"], json!({"used": 1, "limit": null, "share": null, "refusals": 0}));

    let table = done(assent(&real, &format!("tenant usage {TENANT} --since 1d")).await);
    let cells = |name: &str| Vec::from_iter(table.lines().find(|it| it.starts_with(name)).unwrap().split_whitespace());
    assert_eq!(cells("credentials"), ["credentials", "2", "8", "25.0%", "0"], "{table}");
    assert_eq!((cells(TENANT)[1], &cells(TENANT)[3..]), ("3", &["0", "25.0%", "of", "credentials"][..]), "{table}");
    for flags in ["", " --daily"] {
        let csv = done(assent(&real, &format!("tenant usage --since 1d --format csv{flags}")).await);
        let lines: Vec<Vec<&str>> = csv.lines().map(|line| line.split(',').collect()).collect();
        assert!(lines.iter().all(|cells| cells.len() == lines[0].len()) && lines[1][0] == "\"'1-2\"", "{csv}");
        assert_eq!(csv.contains("streams_used_now,streams_limit_now,streams_share_now"), flags.is_empty(), "{csv}");
        let column = lines[0].iter().position(|name| *name == "stored_bytes").unwrap();
        let stored: u64 = lines[1..].iter().map(|cells| cells[column].parse::<u64>().unwrap()).sum();
        assert_eq!(stored, all.iter().map(|row| row["stored_bytes"].as_u64().unwrap()).sum::<u64>(), "{csv}");
    }

    let metrics = health::get(real.cluster.nodes()[0].ports.http, "/metrics");
    for line in [
        format!("assent_tenant_calls_total{{tenant=\"{TENANT}\"}} 3\n"),
        format!("assent_tenant_stored_bytes_total{{tenant=\"{OTHER}\"}} {}\n", all[0]["stored_bytes"]),
        format!("assent_tenant_quota_used_ratio{{tenant=\"{TENANT}\",quota=\"credentials\"}} 0.25\n"),
    ] {
        assert!(metrics.contains(&line), "{line} is missing in {metrics}");
    }

    done(assent(&real, &format!("tenant quota {TENANT} --credentials 0")).await);
    assert_eq!(rows(&real, "tenant usage").await[1]["quotas"]["credentials"]["share"], 1.0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_is_paged_for_the_operator_and_limited_to_a_tenant_for_its_admin() {
    let real = two_tenants("usage-access").await;
    done(assent(&real, &format!("credential issue --tenant {TENANT} --name a --role agent --out agent.token")).await);
    let own = rows(&real, "--token-file admin.token tenant usage").await;
    assert_eq!(Vec::from_iter(own.iter().map(|row| &row["tenant"])), [TENANT]);
    for (line, words) in [
        (format!("--token-file admin.token tenant usage {OTHER}"), "FORBIDDEN"),
        ("--token-file admin.token tenant usage -".to_owned(), "FORBIDDEN"),
        ("--token-file agent.token tenant usage".to_owned(), "FORBIDDEN"),
        ("tenant usage nobody".to_owned(), "tenant nobody does not exist"),
        ("tenant usage --until 2020-01-01".to_owned(), "usage is kept for 92 days"),
        ("tenant usage --since 9999-01-01".to_owned(), "from_day is 9999-01-01"),
        ("tenant usage --since 1d --until 2d".to_owned(), "--until must be later"),
        ("tenant usage --since 2030-01-01T01:00:00Z --until 2030-01-01T23:00:00Z".to_owned(), "--until must be later"),
    ] {
        refused(&assent(&real, &line).await, words);
    }
    assert!(done(assent(&real, "tenant usage --since 400d").await).contains("is not kept"));
    let today = own[0]["through_day"].as_str().unwrap();
    let before = rows(&real, &format!("tenant usage --until {today}T12:00:00Z")).await;
    let after = rows(&real, &format!("tenant usage --since {today}T12:00:00Z")).await;
    assert!(before[0]["through_day"].as_str() < after[0]["from_day"].as_str(), "{before:?} overlaps {after:?}");

    let operator = real.cluster.client().unwrap();
    let page = async |after: &str| {
        let request = v1::UsageRequest { after: after.to_owned(), limit: 1, ..Default::default() };
        let page = operator.usage(request, Deadline::after(CALL_MAX)).await.unwrap();
        (Vec::from_iter(page.tenants.into_iter().map(|usage| usage.tenant)).join(" "), page.next_after)
    };
    assert_eq!(page("").await, (OTHER.to_owned(), OTHER.to_owned()));
    assert_eq!(page(OTHER).await, (TENANT.to_owned(), String::new()));
    let request = v1::UsageRequest { from_day: "2026-02-30".to_owned(), ..Default::default() };
    let error = operator.usage(request, Deadline::after(CALL_MAX)).await.unwrap_err();
    assert!(error.to_string().contains("from_day is not a date"), "{error}");

    done(assent(&real, &format!("tenant offboard {OTHER} --confirm {OTHER}")).await);
    assert_eq!(page("").await, (String::new(), OTHER.to_owned()));
    refused(&assent(&real, &format!("tenant usage {OTHER}")).await, "was off-boarded");
}

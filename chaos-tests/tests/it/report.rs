//! A tenant's own auditor makes a report with assertions, and anyone verifies it offline.

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::commands::Program;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_auditor_reports_a_period_and_checks_assertions() {
    let real = RealCluster::create("report", |spec| spec.nodes = 1).await;
    let commands = real.cluster.commands();
    let run = async |program: Program, line: &str, code: i32, expected: &str| {
        let output = commands.output(program, &line.split(' ').collect::<Vec<_>>()).await.unwrap();
        let text = output.out + &output.err;
        assert!(output.code == Some(code) && text.contains(expected), "{line}: {:?} {text}", output.code);
        text
    };
    let assent = async |line: &str, code: i32, expected: &str| {
        run(Program::Assent, &format!("--config client.toml {line}"), code, expected).await
    };
    for role in ["auditor", "monitor"] {
        assent(&format!("credential issue --tenant {TENANT} --name own-{role} --role {role} --out own-{role}"), 0, "")
            .await;
    }
    let mut times = Vec::new();
    for number in 0..4 {
        let decision = real.agent(TENANT).evaluate(allowed_call(number), Deadline::after(CALL_MAX)).await.unwrap();
        let shown = assent(&format!("--json show {}", decision.response.seq), 0, "").await;
        times.push(
            serde_json::from_str::<serde_json::Value>(&shown).unwrap()["leaf"]["time"].as_str().unwrap().to_owned(),
        );
    }
    assent("seal", 0, "").await;
    std::fs::write(real.dir().join("assertions"), "# No call overrides.\nnever allowed where has override\n").unwrap();

    let report = format!("report --tenant {TENANT} --since {} --until {} --assertions assertions", times[1], times[3]);
    let made =
        assent(&format!("--token-file own-auditor {report} --save-payloads arguments closed"), 0, "2 calls in closed")
            .await;
    assert!(made.contains("complete for the period\nassertion 1 HOLDS:"), "{made}");
    let verify = "report closed --root-key keys/root.pub";
    run(Program::AssentVerify, &format!("{verify} --payloads arguments"), 0, "VALID: the report on").await;
    run(Program::AssentVerify, verify, 22, "ASSERTIONS NOT CHECKED").await;

    let blind = assent(&format!("--token-file own-monitor {report} blind"), 0, "assertion 1 UNDECIDABLE").await;
    assert!(blind.contains("cannot read the calls' arguments"), "{blind}");
    assent(&format!("--token-file own-auditor report --tenant {TENANT} --since 1h"), 0, "INTERIM").await;
    assent(
        "--token-file own-auditor report --tenant other --period 2026 --save-payloads lost foreign",
        1,
        "cannot read",
    )
    .await;
    assert!(["foreign", "foreign.unfinished", "lost"].iter().all(|name| !real.dir().join(name).exists()));
}

//! Invariant: `assent apply` makes the ledger match its files, changes nothing the second time, and removes nothing unasked.

mod merges;
mod people;
mod revocations;

use std::fs;

use assent_chaos_tests::support::real_cluster::{RealCluster, TENANT};
use assent_testkit::commands::Program;

const POLICY: &str = "name: p\nversion: \"1\"\ntools: [{name: ping, class: net, action: read, category: read}]\n\
    principals: [{subject: \"*\", capabilities: [{class: net, actions: [read]}]}]\n\
    rules: [{id: ping, match: {tool: ping}, decision: allow}]\n";

const FULL: &str = "tenants:
  one:
    require_attested: true
    retention_days: 30
    policies: {prod: policies/p.yaml, test: policies/p.yaml}
    principals: [{subject: a, owner: team}, {subject: b}]
    credentials:
      - {name: a, role: agent, subject: a, token_file: keys/a.token}
      - {name: b, role: agent, subject: b, token_file: keys/b.token}
      - {name: admin, role: tenant-admin, token_file: keys/admin.token}
";

const REDUCED: &str = "tenants:
  one:
    policies: {prod: policies/p.yaml}
    principals: [{subject: a}]
    credentials: [{name: a, role: agent, subject: a}]
";

/// A ledger and a directory of files for it.
struct Repository(RealCluster);

impl Repository {
    async fn create(name: &str) -> Repository {
        Repository::create_at(name, None).await
    }

    async fn create_at(name: &str, version: Option<u32>) -> Repository {
        let repository =
            Repository(RealCluster::create(name, |spec| (spec.nodes, spec.kernel_version) = (1, version)).await);
        repository.write("policies/p.yaml", POLICY);
        repository.write("one.yaml", FULL);
        repository
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.dir().join("git").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Runs a command that must exit with `code` and print each of `parts`.
    async fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let args: Vec<&str> = ["--config", "client.toml"].into_iter().chain(line.split(' ')).collect();
        let output = self.0.cluster.commands().output(Program::Assent, &args).await.unwrap();
        let text = output.out + &output.err;
        assert!(output.code == Some(code) && parts.iter().all(|part| text.contains(part)), "{line}: {text}");
        text
    }

    async fn entries(&self) -> String {
        self.expect("--json entries --tenant one", 0, &[]).await
    }

    async fn ping(&self, agent: &str, environment: &str, code: i32) {
        let line = format!("--token-file git/keys/{agent}.token evaluate --tool ping --environment {environment}");
        self.expect(&line, code, &[]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_run_changes_nothing_and_drift_is_found_and_corrected() {
    let git = Repository::create("apply-twice").await;
    git.expect("apply -f git --dry-run", 3, &["+ one tenant\n", "10 changes planned"]).await;
    assert!(!git.expect("tenant list", 0, &[]).await.contains("one ") && !git.0.dir().join("git/keys").exists());
    git.expect("apply -f git", 0, &["10 changes applied"]).await;
    let before = git.entries().await;
    for line in ["apply -f git", "apply -f git --prune", "--token-file git/keys/admin.token apply -f git --dry-run"] {
        assert_eq!(git.expect(line, 0, &[]).await, "no changes\n");
    }
    assert_eq!(git.entries().await, before);
    git.ping("a", "prod", 0).await;

    git.expect("tenant configure one --opened-runs", 0, &[]).await;
    git.expect("tenant retain one --days 7", 0, &[]).await;
    git.write("policies/p.yaml", &POLICY.replace("decision: allow", "decision: deny"));
    let drift = ["require_attested false -> true", "7 days -> 30 days", "~ one policy prod", "4 changes"];
    git.expect("apply -f git --dry-run", 3, &drift).await;
    git.expect("credential issue --tenant - --name ci --role auditor -o ci.token", 0, &[]).await;
    git.expect("--token-file ci.token --json apply -f git --dry-run", 3, &[r#""changes":4"#]).await;
    git.expect("--token-file ci.token apply -f git", 1, &["not applied: ~ one policy", "0 of 4 changes were applied"])
        .await;
    git.expect("apply -f git", 0, &drift).await;
    git.expect("tenant list", 0, &["require-attested opened-runs"]).await;

    // A reverted commit names a policy that was uploaded before.
    git.write("policies/p.yaml", POLICY);
    git.write("one.yaml", &FULL.replace("retention_days", "opened_runs: false\n    retention_days"));
    git.expect("apply -f git", 0, &["3 changes applied"]).await;
    git.ping("a", "prod", 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_pruning_removes_and_only_an_explicit_key_enables() {
    let git = Repository::create("apply-prune").await;
    git.expect("apply -f git", 0, &[]).await;
    git.write("policies/runtime.yaml", "rules: [{id: any, match: {tool: ping}, decision: allow}]");
    git.expect("policy runtime git/policies/runtime.yaml --tenant one --environment test", 0, &[]).await;
    git.write("one.yaml", "tenants: {one: {}}");
    assert_eq!(git.expect("apply -f git --prune", 0, &[]).await, "no changes\n");
    git.write("one.yaml", REDUCED);
    git.expect("apply -f git", 0, &["# one principal b: not in the files", "no changes"]).await;
    git.expect("apply -f git --dry-run", 3, &["? one credential admin"]).await;
    git.ping("b", "test", 0).await;
    let orphan = "[{name: c, role: agent, subject: b, token_file: c.token}, {name: a";
    git.write("one.yaml", &REDUCED.replace("[{name: a", orphan));
    git.expect("apply -f git --prune", 1, &["b is not an enabled principal", "nothing was changed"]).await;
    git.write("one.yaml", REDUCED);
    let removals =
        ["- one policy test", "- one principal b", "- one credential b", "? one credential admin", "3 changes"];
    git.expect("apply -f git --prune --dry-run", 3, &removals).await;
    git.expect("apply -f git --prune", 0, &removals).await;
    git.expect("apply -f git --prune", 0, &["no changes"]).await;
    git.ping("a", "prod", 0).await;
    git.ping("a", "test", 3).await;
    git.ping("b", "prod", 1).await;

    git.expect("principal disable a --tenant one", 0, &[]).await;
    git.expect("apply -f git", 0, &["# one principal a: disabled", "no changes"]).await;
    git.expect("tenant disable one", 0, &[]).await;
    git.expect("apply -f git", 0, &["# one tenant: disabled", "no changes"]).await;
    let enabled = REDUCED.replace("[{subject: a}]", "[{subject: a, disabled: false}]\n    disabled: false");
    git.write("one.yaml", &enabled);
    git.expect("apply -f git", 0, &["2 changes applied"]).await;
    git.ping("a", "prod", 0).await;
    git.write("truncated.yaml", "");
    git.expect("apply -f git --prune --all-tenants", 2, &["truncated.yaml: the file declares no tenant"]).await;
    git.write("truncated.yaml", "default_quotas: {}");
    git.write("teams/eu/other.yaml", &format!("tenants: {{{TENANT}: {{}}}}"));
    git.expect("apply -f git --prune --all-tenants", 1, &["declared in git/teams/eu/other.yaml"]).await;
    git.expect("apply -f git -f git/teams/eu --prune --all-tenants", 0, &["no changes"]).await;
    git.expect("apply -f git/one.yaml --prune --all-tenants", 0, &[&format!("- {TENANT} tenant: disable"), "1 change"])
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_stops_every_change_that_is_no_revocation() {
    let git = Repository::create("apply-conflict").await;
    git.expect("apply -f git", 0, &[]).await;
    let before = git.entries().await;
    let new = "name: admin, role: tenant-admin, token_file: keys/admin.token";
    for (from, to, cause) in [
        ("role: tenant-admin", "role: auditor", "issued as tenant-wide tenant-admin"),
        (new, "name: c, role: agent", "set token_file"),
        (new, "name: c, role: agent, subject: c, token_file: c.token", "c is not an enabled principal"),
        (new, "name: c, role: agent, token_file: policies/p.yaml", "! one credential c: git/policies/p.yaml"),
    ] {
        git.write("one.yaml", &FULL.replace(from, to).replace("days: 30", "days: 60"));
        git.expect("apply -f git --dry-run", 3, &[cause, "1 change planned, 1 conflict"]).await;
        git.expect("apply -f git", 1, &[cause, "nothing was changed"]).await;
    }
    assert_eq!(git.entries().await, before);

    let leaving = FULL
        .replace("{subject: b}", "{subject: b, disabled: true}")
        .replace("role: agent, subject: b", "role: auditor, subject: b")
        .replace("keys/a.token}", "keys/a.token, revoked: true}")
        .replace("keys/admin.token}", "keys/admin.token, revoked: true}");
    git.write("one.yaml", &leaving.replace("days: 30", "days: 60"));
    let apply = "--token-file git/keys/admin.token apply -f git";
    git.expect(apply, 1, &["- one credential a", "- one principal b", "except 2 revocations"]).await;
    git.expect(&format!("{apply} --dry-run"), 3, &["60 days", "- one credential admin", "2 changes planned"]).await;
    git.ping("a", "prod", 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn runtime_rules_and_kill_switches_are_drift_and_are_never_removed() {
    let git = Repository::create("apply-overrides").await;
    git.expect("apply -f git", 0, &[]).await;
    git.expect("credential issue --tenant - --name ci --role monitor -o ci.token", 0, &[]).await;
    git.write("one.yaml", "tenants: {one: {policies: {prod: policies/p.yaml, test: policies/p.yaml}}}");
    git.write("policies/runtime.yaml", "rules: [{id: incident, match: {tool: ping}, decision: deny}]");
    let set_runtime = "policy runtime git/policies/runtime.yaml --tenant one --environment test";
    git.expect(set_runtime, 0, &[]).await;
    git.expect("kill-switch engage --tenant one --agent b", 0, &[]).await;
    let drift = ["? one runtime-rules test", "? one kill-switch agent b", "no changes; 2 differences"];
    let check = "--token-file ci.token apply -f git --dry-run";
    git.expect(check, 3, &drift).await;
    git.expect("apply -f git --prune", 0, &drift).await;
    git.ping("a", "test", 3).await;
    git.expect("--json policy list --tenant one", 0, &[r#""runtime_rules":""#, r#""runtime_rules":null"#]).await;

    git.write("policies/runtime.yaml", "rules: []");
    git.expect(set_runtime, 0, &[]).await;
    git.expect("kill-switch release --tenant one --agent b", 0, &[]).await;
    assert_eq!(git.expect(check, 0, &[]).await, "no changes\n");

    git.write("../trial.yaml", "tenants: {one: {observe: true}}");
    git.expect("apply -f trial.yaml", 0, &[]).await;
    git.expect(check, 3, &["? one settings: policy is only observed"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_must_not_name_an_issuer_that_its_tenant_will_not_have() {
    let git = Repository::create("apply-references").await;
    let tenant = |issuer: &str| {
        let terms = "{url: 'https://ci.example', audience: assent, subjects: [a]}";
        format!("tenants: {{one: {{policies: {{prod: policies/p.yaml}}, issuers: {{{issuer}: {terms}}}}}}}")
    };
    for names in ["match: {tool: ping, issuer: ci}", r#"match: {}, condition: 'identity.issuer in ["ci", ""]'"#] {
        git.write("policies/p.yaml", &POLICY.replace("match: {tool: ping}", names));
        git.write("one.yaml", &tenant("github"));
        git.expect("apply -f git", 1, &["! one policy prod: names the issuer ci", "1 conflict"]).await;
        git.write("one.yaml", &tenant("ci"));
        git.expect("apply -f git --dry-run", 3, &["0 conflicts"]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revocations_apply_despite_their_order_or_a_disabled_tenant() {
    let git = Repository::create("apply-revoke").await;
    git.expect("apply -f git", 0, &[]).await;
    let revoke = |names: [&str; 2]| {
        let list = names.map(|name| format!("{{name: {name}, role: agent, revoked: true}}")).join(", ");
        git.write("one.yaml", &format!("tenants: {{one: {{credentials: [{list}]}}}}"));
    };
    revoke(["admin", "a"]);
    git.expect("--token-file git/keys/admin.token apply -f git", 0, &["2 changes applied"]).await;
    git.expect("tenant disable one", 0, &[]).await;
    revoke(["b", "typo"]);
    git.expect("apply -f git", 0, &["- one credential b", "typo: no credential has this name"]).await;
    git.ping("b", "prod", 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_that_demands_signatures_changes_only_as_authorized() {
    let git = Repository::create("apply-signed").await;
    let signed = format!("{POLICY}approvals: {{signed: true}}\n");
    git.write("policies/p.yaml", &signed);
    git.write(
        "one.yaml",
        &FULL.replace(", test: policies/p.yaml", "").replace("agent, subject: b", "approver, subject: b"),
    );
    git.expect("apply -f git", 0, &[]).await;
    let requested = git.expect("--json --token-file git/keys/b.token signer request b.key", 0, &[]).await;
    let requested: serde_json::Value = serde_json::from_str(&requested).unwrap();
    git.expect(&format!("signer confirm {} --tenant one", requested["fingerprint"].as_str().unwrap()), 0, &[]).await;
    let key = git.0.dir().join("b.key");
    fs::write(&key, format!("\u{feff}{}\r\n", fs::read_to_string(&key).unwrap().trim())).unwrap();

    git.write("policies/p.yaml", &signed.replace('\n', "\r\n"));
    git.expect("apply -f git --dry-run", 3, &["only the line endings differ", "must authorize bundle prod"]).await;
    git.write("policies/p.yaml", POLICY);
    let authorize =
        |flags| format!("--token-file git/keys/b.token signer authorize --environment prod --sign-with b.key {flags}");
    git.expect(&authorize("--runtime-rules git/policies/p.yaml"), 2, &["not a file of runtime rules"]).await;
    git.expect(&authorize("--policy git/policies/p.yaml"), 2, &["add --end-demand"]).await;
    git.expect(&authorize("--policy git/policies/p.yaml --end-demand"), 0, &[]).await;
    git.expect("apply -f git", 0, &["1 change applied"]).await;
    git.expect("--token-file git/keys/b.token signer list", 0, &["not demanded in"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quotas_are_declared_changed_by_hand_and_pruned() {
    let git = Repository::create("apply-quotas").await;
    git.write("defaults.yaml", "default_quotas: {open_runs: 100, bytes_per_second: 10 mb}");
    git.write("one.yaml", &format!("{FULL}    quotas: {{open_runs: unlimited, policy_bytes: 256KiB}}"));
    let planned = [
        "~ - quotas: bytes_per_second not set -> 10MB, open_runs not set -> 100",
        "~ one quotas: open_runs default -> unlimited, policy_bytes default -> 256KiB",
    ];
    git.expect("apply -f git --dry-run", 3, &planned).await;
    git.expect("apply -f git", 0, &planned).await;
    for line in ["apply -f git/defaults.yaml", "--token-file git/keys/admin.token apply -f git --prune"] {
        assert_eq!(git.expect(line, 0, &[]).await, "no changes\n");
    }
    git.expect("apply -f git/defaults.yaml --prune --all-tenants", 2, &["declare no tenant"]).await;
    let limits = [
        r#"{"limit":"10000000","quota":"bytes_per_second","source":"default"}"#,
        r#"{"limit":null,"quota":"open_runs","source":"tenant"}"#,
        r#"{"limit":null,"quota":"streams","source":null}"#,
    ];
    git.expect("--token-file git/keys/a.token --json tenant quota", 0, &limits).await;
    git.expect("--token-file git/keys/admin.token tenant quota one --streams 9", 1, &["ROLE_NOT_PERMITTED"]).await;
    git.expect(&format!("--token-file git/keys/admin.token tenant quota {TENANT}"), 1, &["FORBIDDEN"]).await;
    git.expect("tenant quota nobody", 1, &["tenant nobody does not exist"]).await;
    git.expect("tenant quota --streams 9", 2, &["name a tenant, or give --default"]).await;
    git.expect("tenant quota one --streams 9 --clear streams", 2, &["streams is both set and cleared"]).await;
    git.expect("tenant quota one --streams -1", 2, &["expected a whole number"]).await;

    git.expect("tenant quota one --streams 9 --clear open-runs", 0, &["one: streams 9, open_runs cleared"]).await;
    git.expect("tenant quota one --streams 9 --clear open-runs", 0, &["open_runs cleared (unchanged)"]).await;
    git.expect("apply -f git", 0, &["# one quota streams: not in the files", "default -> unlimited", "1 change"]).await;
    git.expect("tenant disable one", 0, &[]).await;
    git.write("one.yaml", "tenants: {one: {quotas: {open_runs: unlimited, policy_bytes: default}}}");
    let pruned = ["policy_bytes 256KiB -> default", "- one quota streams: clear its limit (9)", "2 changes applied"];
    git.expect("apply -f git --prune", 0, &pruned).await;
    git.expect("apply -f git --prune", 0, &["no changes"]).await;
    git.expect("tenant quota --default --clear all", 0, &["default quotas: "]).await;
    let shown = git.expect("tenant quota one", 0, &[]).await;
    assert_eq!((shown.matches("not set").count(), shown.matches("tenant").count()), (9, 1), "{shown}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rotation_at_the_credentials_quota_revokes_first() {
    let git = Repository::create("apply-rotation").await;
    git.expect("apply -f git", 0, &[]).await;
    git.expect("tenant quota one --credentials 3", 0, &[]).await;
    let old = "{name: a, role: agent, subject: a, revoked: true}";
    let new = "{name: a2, role: agent, subject: a, token_file: keys/a2.token}";
    git.write("one.yaml", &format!("tenants: {{one: {{credentials: [{old}, {new}]}}}}"));
    git.expect("--token-file git/keys/admin.token apply -f git", 0, &["2 changes applied"]).await;
    git.ping("a2", "prod", 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expiry_is_set_and_brought_forward_but_never_postponed() {
    let git = Repository::create("apply-expiry").await;
    for (expires, change) in [
        ("2200-01-01", "until 2200-01-01T00:00:00.000000Z"),
        ("2200-01-01T01:00:00+01:00", "no changes"),
        ("2100-01-01", "-> 2100-01-01T00:00:00.000000Z"),
        ("2150-01-01", "? one credential c: expires at 2100-01-01"),
        ("2001-01-01", "- one credential c: revoke, because its expiry has passed"),
    ] {
        let credential = format!("{{name: c, role: auditor, token_file: c.token, expires: {expires}}}");
        git.write("one.yaml", &format!("tenants: {{one: {{credentials: [{credential}]}}}}"));
        git.expect("apply -f git", 0, &[change]).await;
    }
    git.expect("--token-file git/c.token whoami", 1, &[]).await;
}

//! People in the files and on the command line: owners, links, names, leavers and reviewers, also on a ledger at kernel version 12.

use super::*;

const STAFF: &str = "tenants:
  one:
    principals:
      - {subject: a, owner: o'neil+x@corp.example}
      - {subject: ann, linked: [ann@corp.example], name: Ann Müller}
      - {subject: ann@corp.example}
    credentials:
      - {name: ann, role: tenant-admin, subject: ann@corp.example, token_file: keys/ann.token}
      - {name: ben, role: tenant-admin, subject: ben, token_file: keys/ben.token}
";
const AS_BEN: &str = "--token-file git/keys/ben.token";

impl Repository {
    /// Lets tenants trust `https://i.test`. Its keys are in a file, so the node never connects to it.
    async fn with_issuer(mut self) -> Repository {
        let keys = self.0.dir().join("issuer-keys.json");
        fs::write(&keys, r#"{"keys": []}"#).unwrap();
        let listed = format!("\n[[issuer]]\nurl = 'https://i.test'\nkeys_file = '{}'\n", keys.display());
        self.0.cluster.stop_all().await.unwrap();
        self.0.cluster.edit_config(0, |text: String| text + &listed).unwrap();
        self.0.cluster.start_all().unwrap();
        self.0.cluster.wait_ready().await.unwrap();
        self
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_person_joins_takes_over_an_agent_and_leaves() {
    let git = Repository::create("apply-people").await;
    git.write("one.yaml", STAFF);
    let unknown = "warning: tenant one: the owner o#27neil#2Bx@corp.example of a matches no principal";
    git.expect("apply -f git", 0, &["link ann@corp.example", "name \"Ann Müller\"", unknown]).await;
    let apply = format!("{AS_BEN} apply -f git --prune");
    assert_eq!(git.expect(&apply, 0, &[]).await, "no changes\n");
    git.expect("apply -f git --dry-run", 0, &["this credential may not read it"]).await;
    git.expect(&format!("{AS_BEN} principal list"), 0, &["Ann Müller  ann@corp.example", "\nben "]).await;

    let staff = STAFF.replace("o'neil+x@corp.example", "ben");
    git.write("one.yaml", &staff);
    assert!(!git.expect(&apply, 0, &["corp.example -> ben", "1 change applied"]).await.contains("warning"));
    git.expect("principal link ann intruder --tenant one", 0, &[]).await;
    git.expect(&apply, 0, &["- one link intruder: unlink it from ann", "1 change applied"]).await;
    // Pruning the unlisted subject would disable the listed one.
    git.write("one.yaml", &staff.replace("      - {subject: ann@corp.example}\n", ""));
    assert_eq!(git.expect(&apply, 0, &[]).await, "no changes\n");

    let states = |first: bool, second: bool| {
        let text = staff.replace("subject: ann,", &format!("subject: ann, disabled: {first},"));
        git.write("one.yaml", &text.replace("ann@corp.example}", &format!("ann@corp.example, disabled: {second}}}")));
    };
    states(true, true);
    git.expect(&apply, 0, &["- one principal ann: disable", "1 change applied"]).await;
    assert_eq!(git.expect(&apply, 0, &[]).await, "no changes\n");
    git.expect("--token-file git/keys/ann.token whoami", 1, &["disabled"]).await;
    git.expect("credential list --tenant one", 0, &["disabled with its person"]).await;
    states(true, false);
    git.expect(&apply, 1, &["the files disable a linked subject"]).await;
    states(false, false);
    git.expect(&apply, 0, &["~ one principal ann: enable", "1 change applied"]).await;
    git.expect("--token-file git/keys/ann.token whoami", 0, &[]).await;

    git.expect("principal register Ann@Corp.example --tenant one", 0, &[]).await;
    git.expect("principal disable Ann@Corp.example --tenant one", 0, &["stopped: the tenant-admin credential ann"])
        .await;
    let stays = "? one principal ann: stays disabled through the principal Ann@Corp.example";
    git.expect(&format!("{apply} --dry-run"), 3, &[stays]).await;
    git.expect("principal enable ann --tenant one", 1, &["ann is disabled through the principal Ann@Corp.example"])
        .await;
    git.expect("principal list --tenant one --status disabled", 0, &["disabled through Ann@Corp.example"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_changes_owners_and_disables_operators() {
    let git = Repository::create("principal-commands").await;
    git.expect("apply -f git", 0, &[]).await;
    git.expect("principal register c --tenant one --owner typo", 0, &["warning: the owner typo of c"]).await;
    git.expect("principal set-owner c other --tenant one", 0, &["warning: the owner other of c"]).await;
    assert!(!git.expect("principal set-owner c a --tenant one", 0, &["is owned by a"]).await.contains("warning"));
    git.expect("principal set-owner c --tenant one", 0, &["has no owner"]).await;
    git.expect("principal link c c|2 --tenant one", 0, &[]).await;
    git.expect("principal name c|2 Cy --tenant one", 0, &[]).await;
    let list = "--token-file git/keys/admin.token --json principal list --subject c";
    git.expect(list, 0, &[r#""linked":["c#7C2"]"#, r#""name":"Cy""#, r#""owner":"""#]).await;
    git.expect("principal unlink c|2 --tenant one", 0, &[]).await;
    git.expect(list, 0, &[r#""linked":[]"#]).await;
    // An agent may list only principals.
    git.expect("--token-file git/keys/a.token principal list", 0, &["team"]).await;

    git.expect("principal disable typo --tenant one", 1, &["PRINCIPAL_UNKNOWN", "register it first"]).await;
    git.expect("credential issue --tenant - --name otto --role operator --subject otto -o otto.token", 0, &[]).await;
    git.expect("principal disable otto --tenant -", 0, &["stopped: the operator credential otto"]).await;
    git.expect("--token-file otto.token tenant create later", 1, &["disabled"]).await;

    git.write("policies/base.yaml", "{name: base, version: 1, rules: [{id: none, match: {}, decision: deny}]}");
    git.write(
        "system.yaml",
        "system: {baseline: {'*': policies/base.yaml}, principals: [{subject: otto, disabled: false}]}",
    );
    git.expect("apply -f git/system.yaml", 0, &["+ - baseline *", "~ - principal otto: enable"]).await;
    assert_eq!(git.expect("apply -f git/system.yaml --prune", 0, &[]).await, "no changes\n");
    git.expect("--token-file otto.token tenant create later", 0, &[]).await;
    git.write("system.yaml", "system: {baseline: {}}");
    git.expect("apply -f git/system.yaml --prune", 0, &["? - baseline *: not in the files"]).await;
    git.ping("a", "prod", 3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_in_a_policy_that_matches_nobody_is_a_warning() {
    let git = Repository::create("policy-owners").await;
    let own = |owner: &str| {
        let text = POLICY.replace("principals: [", &format!("principals: [{{subject: a, owner: {owner}}}, "));
        git.write("policies/p.yaml", &format!("\u{feff}{}", text.replace('\n', "\r\n")));
    };
    own("anne@corp.example");
    let warning = "the owner anne@corp.example of a in the policy matches no principal";
    assert_eq!(git.expect("apply -f git", 0, &[]).await.matches(warning).count(), 1);
    let activate = "policy activate git/policies/p.yaml --tenant one --environment other";
    git.expect(activate, 0, &[warning]).await;
    git.expect("credential issue --tenant one --name ann --role approver --subject ann@corp.example -o t", 0, &[])
        .await;
    for owner in ["Ann@Corp.example", "b"] {
        own(owner);
        for line in ["apply -f git", activate] {
            assert!(!git.expect(line, 0, &[]).await.contains("matches no principal"), "{owner}: {line}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_show_a_token_that_its_address_has_stopped() {
    let git = Repository::create("stopped-tokens").await;
    git.expect("apply -f git", 0, &[]).await;
    git.expect("credential issue --tenant one --name ann --role auditor --subject Ann@Corp.example -o t", 0, &[]).await;
    git.expect("principal register ann@corp.example --tenant one", 0, &[]).await;
    git.expect("principal disable ann@corp.example --tenant one", 0, &["stopped: the auditor credential ann"]).await;
    git.expect("principal list --tenant one", 0, &["Ann@Corp.example  disabled through ann@corp.example"]).await;
    git.expect("--json credential list --tenant one", 0, &[r#""disabled":true"#]).await;
    // Enabling restores the token, so it has not ended.
    git.expect("apply -f git --prune", 0, &["- one credential ann: revoke"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kernel_version_12_refuses_what_it_would_ignore() {
    let git = Repository::create_at("apply-people-12", Some(12)).await.with_issuer().await;
    git.write("policies/p.yaml", &POLICY.replace("principals: [", "principals: [{subject: b, roles: [approver]}, "));
    git.write("one.yaml", &FULL.replace("tenant-admin,", "tenant-admin, subject: leo,"));
    git.expect("apply -f git", 0, &[]).await;
    let issuer = "issuers: {i: {url: 'https://i.test', audience: a, subjects: [s], userinfo: true}}";
    for (keys, cause) in [
        ("principals: [{subject: a, owner: other}]", "a change of owner needs kernel version 13"),
        ("principals: [{subject: a, linked: [b]}]", "a link needs kernel version 13"),
        (issuer, "userinfo needs kernel version 13"),
        ("issuers: {i: {url: 'https://i.test', audience: a, subjects: ['a*b']}}", "a * inside needs kernel version 13"),
        ("principals: [{subject: leo, disabled: true}]", "does not stop the tenant-admin credential admin"),
    ] {
        git.write("one.yaml", &format!("tenants: {{one: {{{keys}}}}}"));
        git.expect("apply -f git", 1, &[cause]).await;
    }
    let set = "issuer set i --tenant one --url https://i.test --audience a --subject s --policy-role T:groups=t";
    git.expect(set, 1, &["policy_roles needs kernel version 13"]).await;
    git.expect("--token-file git/keys/admin.token doctor", 1, &["prod in one gives an approval role to b,"]).await;
    git.expect("credential issue --tenant one --name eve --role auditor --subject eve -o eve.token", 0, &[]).await;
    git.expect("principal disable eve --tenant one", 0, &["does not stop the auditor credential eve"]).await;
    assert!(!git.expect("credential list --tenant one", 0, &[]).await.contains("disabled"));

    let revoked = "credentials: [{name: admin, role: tenant-admin, revoked: true}]";
    git.write("one.yaml", &format!("tenants: {{one: {{principals: [{{subject: leo, disabled: true}}], {revoked}}}}}"));
    git.expect("apply -f git", 0, &["1 change applied"]).await;

    // An address can hide a sign-in, unless it is a service account's.
    git.expect("issuer set i --tenant one --url https://i.test --audience a --subject s --role approver", 0, &[]).await;
    git.expect("principal register bot@iam.example --tenant one", 0, &[]).await;
    git.expect("credential issue --tenant one --name bot --role agent --subject bot@iam.example -o t", 0, &[]).await;
    for (subject, code, text) in
        [("bot@iam.example", 0, "1 change"), ("ada@corp.example", 1, "sign-in at the issuer i")]
    {
        git.write("one.yaml", &format!("tenants: {{one: {{principals: [{{subject: {subject}, disabled: true}}]}}}}"));
        git.expect("apply -f git", code, &[text]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reviewer_replaces_an_agent_that_voted() {
    let git = Repository::create("apply-reviewer").await.with_issuer().await;
    let policy = |roles: &str, approval: &str| {
        let tool = "category: read, inputs: {n: {type: integer}}, summary: 'Pay {n:cents}'";
        let text = POLICY
            .replace("category: read", tool)
            .replace("decision: allow", &format!("decision: escalate, approval: {approval}"));
        git.write(
            "policies/p.yaml",
            &text.replace("principals: [", &format!("principals: [{{subject: b, roles: [{roles}]}}, ")),
        );
    };
    let (doctor, admin) = ("--token-file git/keys/admin.token doctor", "--token-file git/keys/admin.token");
    policy("risk", "{role: risk}");
    git.expect("apply -f git", 0, &[]).await;
    git.expect(doctor, 1, &["gives an approval role to b,", "2 checks need attention"]).await;
    policy("unused", "{reviewer: judge, required: 1}");
    git.write(
        "one.yaml",
        &format!("{FULL}      - {{name: judge, role: reviewer, subject: judge, token_file: keys/judge.token}}\n"),
    );
    git.expect("apply -f git", 0, &[]).await;
    git.expect(doctor, 0, &["policies checked: 2"]).await;
    // An agent that has no credential yet, and whose issuer accepts it.
    let issuers = "{i: {url: 'https://i.test', audience: a, subjects: ['ci:*:main']}}";
    git.write(
        "policies/two.yaml",
        &POLICY.replace("principals: [", "principals: [{subject: 'ci:x:main', roles: [approver]}, "),
    );
    git.write("two.yaml", &format!("tenants: {{two: {{policies: {{prod: policies/two.yaml}}, issuers: {issuers}}}}}"));
    git.expect("apply -f git", 0, &[]).await;
    git.expect("credential issue --tenant - --name audit --role auditor -o audit.token", 0, &[]).await;
    git.expect("--token-file audit.token doctor", 1, &["prod in two gives an approval role to ci:x:main,"]).await;

    let call = r#"--token-file git/keys/a.token --json evaluate --tool ping --inputs {"n":180000}"#;
    let waiting: serde_json::Value =
        serde_json::from_str(git.expect(call, 3, &[]).await.lines().next().unwrap()).unwrap();
    let id = waiting["terms"]["approval_id"].as_str().unwrap();
    git.expect(&format!("--token-file git/keys/judge.token approval resolve {id} approve"), 0, &[]).await;
    git.expect(&format!("{admin} approval list"), 0, &["0 of 1, 1 of 1 automated", r#"{"n":180000}  Pay "1,800.00""#])
        .await;
    let shown = ["automated reviewer  judge has agreed", r#"Pay "1,800.00""#, "n = 180000"];
    git.expect(&format!("{admin} approval show {id}"), 0, &shown).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_link_merges_no_people_and_pruning_follows_a_chain() {
    let git = Repository::create("apply-links").await;
    let principals = |list: &str| git.write("one.yaml", &format!("tenants: {{one: {{principals: [{list}]}}}}"));
    principals("{subject: a, linked: [b]}");
    git.expect("apply -f git", 0, &["link b"]).await;
    principals("{subject: a, linked: []}, {subject: d, linked: [b]}");
    git.expect("apply -f git", 1, &["it would be one person with d"]).await;
    git.expect("--json principal list --subject a --tenant one", 0, &[r#""linked":["b"]"#]).await;
    git.expect("principal link b c --tenant one", 0, &[]).await;
    principals("{subject: a, linked: []}");
    git.expect("apply -f git --prune", 0, &["link b: unlink it from a", "link c: unlink it from a"]).await;
    git.expect("--json principal list --subject a --tenant one", 0, &[r#""linked":[]"#]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaver_who_matches_nobody_is_a_warning() {
    let git = Repository::create("apply-unknown-leaver").await;
    git.write("one.yaml", STAFF);
    git.expect("apply -f git", 0, &[]).await;
    // Only an address stops its other spellings.
    git.expect("principal disable Ben --tenant one", 1, &["register it first"]).await;
    for (subject, warns) in [("anne@corp.example", true), ("Ben", true), ("ben", false), ("Ann@Corp.example", false)] {
        git.write("one.yaml", &format!("tenants: {{one: {{principals: [{{subject: {subject}, disabled: true}}]}}}}"));
        for (line, code) in [("apply -f git --dry-run", 3), ("apply -f git", 0)] {
            let text = git.expect(line, code, &[&format!("principal {subject}: disable")]).await;
            assert_eq!(text.contains("warning: it matches no principal"), warns, "{text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_finds_the_roles_that_runtime_rules_and_the_baseline_ask_for() {
    let git = Repository::create("doctor-layers").await;
    let holders = "principals: [{subject: a, roles: [risk]}, {subject: b, roles: [fraud]}, ";
    git.write("policies/p.yaml", &POLICY.replace("principals: [", holders));
    git.expect("apply -f git", 0, &[]).await;
    git.expect("credential issue --tenant - --name audit --role auditor -o audit.token", 0, &[]).await;
    let (admin, auditor) = ("--token-file git/keys/admin.token doctor", "--token-file audit.token doctor");
    let rules =
        |role: &str| format!("rules: [{{id: ask, match: {{}}, decision: escalate, approval: {{role: {role}}}}}]");

    let runtime = "policy runtime git/policies/runtime.yaml --tenant one --environment prod";
    git.write("policies/runtime.yaml", &rules("risk"));
    git.expect(runtime, 0, &[]).await;
    let found = git.expect(admin, 1, &["prod in one gives an approval role to a, but"]).await;
    assert!(!found.contains("test in one"), "{found}");
    git.write("policies/runtime.yaml", "rules: []");
    git.expect(runtime, 0, &[]).await;

    git.write("policies/base.yaml", &format!("{{name: base, version: 1, {}}}", rules("fraud")));
    git.write("system.yaml", "system: {baseline: {'*': policies/base.yaml}}");
    git.expect("apply -f git/system.yaml", 0, &[]).await;
    git.expect(auditor, 1, &["prod in one gives an approval role to b, but", "test in one gives"]).await;
    git.expect(admin, 0, &["could not read and check the baseline"]).await;
}

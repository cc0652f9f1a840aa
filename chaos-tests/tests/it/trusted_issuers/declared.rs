//! Issuers and role mappings from the files of `assent apply`.

use super::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_applied_issuer_gives_its_roles_and_a_repetition_keeps_its_credentials() {
    let rig = Rig::start("issuers-declared", 1, "").await;
    let (real, url) = (&rig.real, &rig.provider.url);
    let apply = async |issuers: &str, flags: &str| {
        let text = format!(
            "tenants:\n  {TENANT}:\n    credentials: [{{name: agents, role: agent}}]\n    issuers: {issuers}\n"
        );
        fs::write(real.dir().join("tenant.yaml"), text).unwrap();
        done(assent(real, &format!("apply -f tenant.yaml{flags}")).await)
    };
    // The terms that the rig has set with `assent issuer set`, in another order.
    let same = format!(
        "{{k8s: {{url: '{url}', audience: assent, subjects: ['system:serviceaccount:prod:*'], \
         required_claims: {{/kubernetes.io/namespace: [prod]}}, recorded_claims: {{groups: groups, namespace: /kubernetes.io/namespace}}}}}}"
    );
    assert_eq!(apply(&same, " --prune").await, "no changes\n");

    let mapped =
        same.replace("audience:", "roles: [{role: Auditor, claim: groups, value: audit}, {role: agent}], audience:");
    let plan = apply(&mapped, "").await;
    assert!(
        plan.contains(r#"roles ["agent"] -> ["auditor:groups=audit", "agent"]; ends its credentials only"#),
        "{plan}"
    );
    fs::write(real.dir().join("pod.jwt"), rig.token(json!({"groups": ["audit"]}))).unwrap();
    assert!(rig.assent("credential exchange pod.jwt --out pod.token").await.contains("is auditor"));
    assert_eq!(apply(&mapped, " --prune").await, "no changes\n");
    rig.assent("--token-file pod.token credential list").await;

    // An unlisted issuer satisfies a policy until it is pruned.
    let policy = "form: short\ntools: [pay]\nrules: [{match: {issuer: k8s}, decision: deny}]";
    fs::write(real.dir().join("named.yaml"), policy).unwrap();
    let files = format!("tenants: {{{TENANT}: {{policies: {{named: named.yaml}}, issuers: {{}}}}}}");
    fs::write(real.dir().join("other.yaml"), files).unwrap();
    for (flags, is_refused) in [("", false), (" --prune", true)] {
        let plan = assent(real, &format!("apply -f other.yaml --dry-run{flags}")).await.out;
        assert_eq!((plan.contains("planned"), plan.contains("names the issuer k8s")), (true, is_refused), "{plan}");
    }

    // Of two issuers for the same tokens, the first by name applies.
    let terms = format!("{{url: '{url}', audience: assent, subjects: ['*']}}");
    let apart = terms.replace("subjects:", "required_claims: {/kubernetes.io/namespace: [dev]}, subjects:");
    let allows_first = "k8s}, decision: deny}, {match: {issuer: first}, decision: allow}]#";
    for (issuers, names, flags, cause) in [
        (format!("later: {apart}"), "later", "", " 0 conflicts"),
        (format!("later: {terms}"), "later", "", "the unlisted issuer k8s takes first"),
        (format!("first: {terms}, k8s: {terms}"), "k8s", "", "k8s: cannot lose tokens to first"),
        (format!("first: {terms}, k8s: {terms}"), allows_first, "", "k8s: cannot lose tokens to first"),
        (format!("first: {terms}, k8s: {terms}"), "k8s}, decision: allow}]#", "", "allows more to it than to first"),
        (format!("first: {terms}, k8s: {terms}"), "first}, decision: allow}]#", "", "tells them apart"),
        (format!("first: {terms}, k8s: {terms}"), "first}, decision: escalate}]#", "", "tells them apart"),
        (format!("first: {terms}, k8s: {terms}"), "[first, k8s]", "", " 0 conflicts"),
        (format!("k8s: {apart}, later: {terms}"), "k8s", "", "k8s: cannot lose tokens to later"),
        (format!("later: {terms}"), "later", " --prune", "allows more to it than to later"),
        (format!("first: {terms}, later: {terms}"), "[k8s, later]", " --prune", "k8s: cannot lose tokens to first"),
        (format!("later: {terms}"), "[k8s, later]", " --prune", "apply without --prune first"),
        (format!("later: {terms}"), "[k8s, later]", "", " 0 conflicts"),
        (format!("later: {terms}"), "[k9s, k8s, later]", " --prune", "k9s, which the tenant will not have"),
    ] {
        fs::write(real.dir().join("named.yaml"), policy.replace("k8s", names).replace("]#", "] #")).unwrap();
        let files = format!("tenants: {{{TENANT}: {{policies: {{prod: named.yaml}}, issuers: {{{issuers}}}}}}}");
        fs::write(real.dir().join("other.yaml"), files).unwrap();
        let plan = assent(real, &format!("apply -f other.yaml --dry-run{flags}")).await.out;
        assert!(plan.contains(cause), "{names}{flags}: {plan}");
    }

    assert!(apply("{}", "").await.contains("issuer k8s: not in the files"));
    assert!(apply("{}", " --prune").await.contains("issuer k8s: stop trusting it"));
    assert_eq!(assent(real, "--token-file pod.token credential list").await.code, Some(1));
    assert!(apply(&mapped, "").await.starts_with(&format!("+ {TENANT} issuer k8s: url {url}")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pruning_keeps_the_links_of_sign_ins_and_the_issuers_of_runtime_rules() {
    let rig = Rig::start("issuers-declared-people", 1, "").await;
    let (real, url) = (&rig.real, &rig.provider.url);
    let flags =
        format!("--policy-role Treasury:groups=t --audience-claim cid --link-by-email --previous-url {url}/elsewhere");
    rig.assent(&format!("issuer set staff --url {url} --audience staff --subject * --role approver {flags}")).await;
    let listed = rig.assent("issuer list").await;
    assert!(listed.contains("Treasury:groups=t  link-by-email audience-claim=cid previous-url=http"), "{listed}");
    rig.assent("issuer remove k8s").await;
    rig.assent("principal register ada@x.example").await;
    rig.assent("credential issue --name admin --role tenant-admin --out admin.token").await;
    let token =
        rig.token(json!({"aud": null, "cid": "staff", "sub": "ada", "email": "ada@x.example", "email_verified": true}));
    rig.exchange(&token).await.unwrap();
    let apply = async |name: &str, flags: &str| {
        let text = format!(
            "tenants: {{{TENANT}: {{principals: [{{subject: ada@x.example, linked: []}}, {{subject: '{POD}'}}, {{subject: '{SUBJECT}'}}], \
             issuers: {{{name}: {{url: '{url}', audience: staff, subjects: ['*'], roles: [{{role: approver}}], audience_claim: cid, \
             policy_roles: [{{role: Treasury, claim: groups, value: t}}], link_by_email: true, previous_urls: ['{url}/elsewhere']}}}}}}}}"
        );
        fs::write(real.dir().join("tenant.yaml"), text).unwrap();
        assent(real, &format!("apply -f tenant.yaml{flags}")).await
    };
    assert_eq!(done(apply("staff", " --prune").await), "no changes\n");
    assert!(rig.assent("--json principal list --subject ada").await.contains(r#""linked":["ada@x.example"]"#));

    let set_rules = async |matcher: &str| {
        let rules = format!("rules: [{{id: stop, match: {{{matcher}}}, decision: deny}}]");
        fs::write(real.dir().join("r.yaml"), rules).unwrap();
        rig.assent("policy runtime r.yaml --environment prod").await;
    };
    fs::write(real.dir().join("hidden.yaml"), "form: short\ntools: [t]\nrules: [{decision: allow}]").unwrap();
    rig.assent("policy activate hidden.yaml --environment hidden").await;
    for flags in ["", " --prune"] {
        let output = apply("people", flags).await;
        let cause = "cannot read whether it is named in the policy of hidden; declare that policy";
        assert!(output.code == Some(1) && output.out.contains(cause), "{flags}: {}{}", output.out, output.err);
    }
    set_rules("issuer: staff").await;
    for (flags, cause) in [
        (" --prune", "cannot read whether it is named in the runtime rules of prod"),
        (" --prune --token-file admin.token", "renamed: named in the runtime rules of prod"),
        (" --token-file admin.token", "cannot tell how the issuer is used in the runtime rules of prod"),
    ] {
        let output = apply("people", flags).await;
        assert!(output.code == Some(1) && output.out.contains(cause), "{flags}: {}{}", output.out, output.err);
    }
    set_rules("issuer: people").await;
    for (issuer, conflicts) in [("\"staff\"", true), ("`staff`", true), ("\"people\"", false)] {
        let module = format!("package assent\ndecision := input.identity.issuer != {issuer}");
        let policy =
            json!({"form": "short", "tools": ["t"], "rego": {"modules": [{"file": "p.rego", "source": module}]}});
        fs::write(real.dir().join("rego.json"), policy.to_string()).unwrap();
        rig.assent("policy activate rego.json --environment rego").await;
        let output = apply("people", " --prune --token-file admin.token --dry-run").await;
        assert_eq!(output.out.contains("named in the policy of rego"), conflicts, "{}{}", output.out, output.err);
        assert!(output.out.contains("cannot tell how the issuer is used in the policy of rego"), "{}", output.out);
    }
    set_rules("tool: crm.read").await;
    for (condition, cause) in [
        ("identity.issuer.startsWith('st')", "cannot tell how the issuer is used in the policy of rego"),
        ("identity.issuer != 'people'", "a rule in the policy of rego tells them apart"),
        ("identity.issuer in ['staff', 'people']", "2 changes applied"),
    ] {
        let policy = json!({"form": "short", "tools": ["t"], "rules": [{"condition": condition, "decision": "deny"}]});
        fs::write(real.dir().join("cel.json"), policy.to_string()).unwrap();
        rig.assent("policy activate cel.json --environment rego").await;
        let output = apply("people", " --prune --token-file admin.token").await;
        assert!(output.out.contains(cause), "{}{}", output.out, output.err);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_plan_that_stops_after_its_policy_grants_nothing_to_callers_that_it_excludes() {
    let rig = Rig::start("issuers-declared-order", 1, "").await;
    let (real, url) = (&rig.real, &rig.provider.url);
    rig.assent("credential issue --name admin --role tenant-admin --out admin.token").await;
    let write = |issuer: &str, decision: &str| {
        let policy =
            format!("form: short\ntools: [pay]\nrules: [{{match: {{issuer: {issuer}}}, decision: {decision}}}]");
        fs::write(real.dir().join("p.yaml"), policy).unwrap();
    };
    write("k8s", "deny");
    rig.assent("policy activate p.yaml --environment prod").await;
    let terms = |url: &str, subject: &str| format!("{{url: '{url}', audience: assent, subjects: ['{subject}']}}");
    let (moved, narrow, wide) = (terms("https://new.example", "*"), terms(url, "one"), terms(url, "*"));
    let apply = async |issuers: &str, environment: &str, flags: &str| {
        let files = format!("tenants: {{{TENANT}: {{policies: {{{environment}: p.yaml}}, issuers: {{{issuers}}}}}}}");
        fs::write(real.dir().join("tenant.yaml"), files).unwrap();
        assent(real, format!("apply -f tenant.yaml {flags}").trim_end()).await
    };
    let remapped = |term: &str| format!("k8s: {}", wide.replace("audience:", &format!("{term}, audience:")));
    let (operator, admin) = ("--dry-run --prune", "--dry-run --prune --token-file admin.token");
    for (issuers, (name, decision), environment, flags, expected) in [
        (format!("new: {moved}"), ("new", "deny"), "prod", admin, "stopped there; remove it first"),
        (format!("new: {moved}"), ("new", "deny"), "prod", operator, "stopped there; remove it first"),
        (format!("k8s: {narrow}"), ("k8s", "allow"), "prod", operator, "k8s: cannot be narrowed"),
        (format!("k8s: {narrow}"), ("k8s", "deny"), "prod", admin, " 0 conflicts"),
        (format!("k8s: {wide}"), ("k8s", "allow"), "prod", admin, " 0 conflicts"),
        (remapped("subject_prefix: 'k:'"), ("k8s", "allow"), "prod", admin, "other subjects or claims"),
        (remapped("recorded_claims: {groups: ref}"), ("k8s", "allow"), "prod", admin, "other subjects or claims"),
        (remapped("recorded_claims: {branch: ref}"), ("k8s", "allow"), "prod", admin, " 0 conflicts"),
        (remapped("subject_prefix: 'k:'").replace("k8s:", "a:"), ("k8s", "deny"), "prod", admin, "map both alike"),
        (format!("a: {wide}"), ("[a, k8s], claims: {namespace: dev}", "deny"), "prod", admin, "map both alike"),
        (format!("k8s: {wide}"), ("k8s, claims: {namespace: dev}", "allow"), "prod", admin, "other subjects or claims"),
        (format!("later: {wide}"), ("later", "deny"), "fresh", admin, "allows more to it than to later"),
    ] {
        write(name, decision);
        let plan = apply(&issuers, environment, flags).await;
        assert!(plan.out.contains(expected), "{issuers}, {name}: {}{}", plan.out, plan.err);
    }

    let policy = "form: short\ntools: [pay]\nrules: [{condition: has(identity.claims.branch), decision: deny}]";
    fs::write(real.dir().join("p.yaml"), policy).unwrap();
    for (issuers, environment, cause) in [
        (String::new(), "prod", "k8s: cannot be removed"),
        (format!("k8s: {narrow}"), "prod", "k8s: cannot be narrowed"),
        (remapped("recorded_claims: {branch: ref}"), "prod", "other subjects or claims"),
        (remapped("subject_prefix: 'k:'"), "fresh", "while the policy of prod changes"),
    ] {
        let plan = apply(&issuers, environment, admin).await.out;
        assert!(plan.contains(cause), "{plan}");
    }

    // A rename that follows the advice.
    write("[k8s, later]", "deny");
    let renamed = format!("later: {wide}");
    assert!(apply(&renamed, "prod", "--prune").await.out.contains("apply without --prune first"));
    done(apply(&renamed, "prod", "").await);
    assert!(done(apply(&renamed, "prod", "--prune").await).contains("issuer k8s: stop trusting it"));
}

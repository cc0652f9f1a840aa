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
    assert!(plan.contains(r#"roles ["agent"] -> ["auditor:groups=audit", "agent"]; ends its credentials"#), "{plan}");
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

    assert!(apply("{}", "").await.contains("issuer k8s: not in the files"));
    assert!(apply("{}", " --prune").await.contains("issuer k8s: stop trusting it"));
    assert_eq!(assent(real, "--token-file pod.token credential list").await.code, Some(1));
    assert!(apply(&mapped, "").await.starts_with(&format!("+ {TENANT} issuer k8s: url {url}")));
}

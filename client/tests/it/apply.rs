//! `assent apply` refuses invalid files before it connects.

use crate::home::{Home, saved_forms};

/// The error of a run whose files are valid, because the home directory has no ledger.
const NO_LEDGER: &str = "no cert is configured";

fn error_of(home: &Home, path: &str) -> String {
    let output = home.command().args(["apply", "--prune", "-f", path]).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn an_invalid_file_is_named_with_its_cause() {
    let home = Home::new();
    home.write("broken.yaml", "name: p\nversion: \"1\"\ntoolz: []\n");
    let token = |name: &str, file: &str| format!("{{name: {name}, role: agent, token_file: {file}}}");
    let shared_token = format!(
        "tenants: {{a: {{credentials: [{}]}}, b: {{credentials: [{}]}}}}",
        token("x", "/dev/t"),
        token("y", "/dev/../dev/t")
    );
    let issuer = |terms: &str| {
        format!("tenants: {{a: {{issuers: {{i: {{url: 'https://i.test', audience: a, subjects: [s], {terms}}}}}}}}}")
    };
    for (text, cause) in [
        ("", "declare no tenant"),
        ("origin:\ntenants: {a: {}}", "origin has no value"),
        ("tenants: {}", "declare no tenant"),
        ("tenants: {Acme: {}}", "lower-case"),
        ("tenants: {'-': {}}", "system tenant"),
        ("tenants: {a: {}, a: {}}", "duplicate"),
        ("tenants: {a: {}}\n---\ntenants: {a: {}}", "also declared in t.yaml"),
        ("tenants: {a: {observ: true}}", "observ"),
        ("tenants: {a: {observe: no}}", "bool"),
        ("tenants: {a: {retention_days: 36501}}", "at most 36500"),
        ("tenants: {a: {principals: [{subject: 'x y'}]}}", "t.yaml: tenant a: subject \"x y\""),
        ("tenants: {a: {principals: [{subject: x}, {subject: x}]}}", "principal x is listed twice"),
        ("tenants: {a: {policies: {prod: missing.yaml}}}", "policy prod: cannot read missing.yaml"),
        ("tenants: {a: {policies: {prod: broken.yaml}}}", "toolz"),
        ("tenants: {a: {credentials: [{name: x, role: operator}]}}", "role must be one of"),
        (&shared_token, "two credentials have the token_file"),
        (&issuer("required_claims: {ref: []}"), "issuer i: required claim ref needs at least one pattern"),
        (&issuer("required_claims: {ref: ['a*b']}"), "only at its end"),
        (&issuer("roles: [{role: approver, claim: groups}]"), "the value of role approver"),
        (&issuer("roles: [{role: approver, claim: '', value: ''}]"), "the claim of role approver"),
        (&issuer("roles: [{role: approver, claim: , value: }]"), "tenants.a.issuers.i.roles[0].claim has no value"),
        ("tenants:\n  a:\n    principals:\n", "tenants.a.principals has no value"),
        ("tenants: {a: {credentials: [{name: x, role: agent, subject: }]}}", "credentials[0].subject has no value"),
        ("tenants: {a: {credentials: [{name: x, role: agent, token_file: ~/t}]}}", "without ~"),
        (&issuer("roles: []"), "roles must not be empty"),
        (&issuer("lifetime_seconds: 0"), "lifetime_seconds must be 1 to"),
        ("tenants: {a: {quotas: {open_run: 1}}}", "unknown quota \"open_run\"; expected one of requests_per_second"),
        ("tenants: {a: {quotas: {streams: -1}}}", "streams: expected a whole number"),
        ("tenants: {a: {quotas: {streams: }}}", "tenants.a.quotas.streams has no value"),
        ("default_quotas: {policy_bytes: 1 parsec}", "policy_bytes: expected a size"),
        ("default_quotas:\ntenants: {a: {}}", "default_quotas has no value"),
        ("default_quotas: {}\n---\ndefault_quotas: {}", "default_quotas is also declared in t.yaml"),
        ("system: {}\n---\nsystem: {}", "system is also declared in t.yaml"),
        ("system: {baseline: {'*': broken.yaml}}", "system: policy *"),
        ("tenants: {a: {principals: [{subject: x, linked: ['*']}]}}", "linked subject \"*\""),
        ("tenants: {a: {credentials: [{name: x, role: agent, expires: 30d}]}}", "expires must be an RFC 3339 time"),
        ("name: p\ntools: []", "looks like a policy"),
        (&"#".repeat((4 << 20) + 1), "larger than 4 MiB"),
    ] {
        home.write("t.yaml", text);
        let error = error_of(&home, "t.yaml");
        assert!(error.contains(cause), "{cause}: {error}");
    }
    home.write("empty/README.md", "");
    assert!(error_of(&home, "empty").contains("has no .yaml"));
}

#[test]
fn standard_input_is_a_file_in_the_working_directory() {
    let home = Home::new();
    home.write("broken.yaml", "toolz: []\n");
    home.write("sub/t.yaml", "tenants: {a: {policies: {prod: broken.yaml}}}");
    let input = std::fs::File::open(home.path("sub/t.yaml")).unwrap();
    let error =
        String::from_utf8(home.command().args(["apply", "-f", "-"]).stdin(input).output().unwrap().stderr).unwrap();
    assert!(error.contains("standard input: tenant a: policy prod") && error.contains("toolz"), "{error}");
}

#[test]
fn files_are_read_as_editors_save_them() {
    let home = Home::new();
    for (form, bytes) in saved_forms("tenants:\n  2024:\n  b:\n    principals:\n      - subject: 007\n") {
        home.write("d/TENANTS.YML", bytes);
        home.write("d/.hidden.yaml", "[");
        let error = error_of(&home, "d");
        assert!(error.contains(NO_LEDGER), "{form}: {error}");
    }
}

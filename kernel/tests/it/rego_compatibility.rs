//! Rego written for OPA: declared results, input mappings, `glob.match`, warnings and explanations.

use assent_kernel::bundle::{Call, NoFacts, check, compile};
use assent_kernel::command::{CommandBody, OfferedSource};
use assent_kernel::reason::ReasonCode;
use assent_kernel::value::parse_object;
use assent_kernel::verdict::Verdict;
use serde_json::json;

use crate::bundle_opa::{gzip, tar};
use crate::call_lifecycle::{upgrade, world_at};
use crate::support::calls::{activate_baseline, ask, denied};
use crate::support::{admin, tenant};

const ALLOW: &str = "result: {allow: data.assent.allow}";
const DENY: &str = "result: {deny: data.assent.deny}";

/// A bundle with these keys under `rego` and one module.
pub fn source(keys: &str, rules: &str) -> String {
    let module = json!({"file": "p.rego", "source": format!("package assent\n{rules}\n")});
    format!(
        "name: b\nversion: '1'\ntools: [{{name: t, class: c, action: a, inputs: {{s: {{type: string}}}}}}]\n\
         principals: [{{subject: a, capabilities: [{{class: c, actions: [a]}}]}}]\nrego: {{modules: [{module}], {keys}}}"
    )
}

fn explain(keys: &str, rules: &str, text: &str) -> String {
    let bundle = compile(source(keys, rules).as_bytes()).unwrap();
    let args = parse_object(json!({"s": text}).to_string().as_bytes()).unwrap();
    bundle
        .explain(&Call { subject: "a", tool: bundle.tool("t").unwrap(), args: &args }, &NoFacts, None, None)
        .join("\n")
}

#[test]
fn results_are_read_as_declared_and_explained() {
    let both = "result: {allow: data.assent.r.ok, deny: [data.assent.deny], reason: data.assent.r.why}";
    for (keys, rules, code, line) in [
        (ALLOW, "allow := true", "REGO_ALLOWED", "returned true"),
        (ALLOW, "allow := false", "REGO_DENIED", "returned false"),
        (ALLOW, "allow if input.args.s == \"y\"", "REGO_UNDEFINED", "is undefined"),
        (ALLOW, "allow := \"yes\"", "POLICY_ERROR", "must be a boolean"),
        (DENY, "deny contains 1 if input.args.s == \"y\"", "REGO_ALLOWED", "returned []"),
        (DENY, "deny contains {\"msg\": \"no\"} if input.args.s", "REGO_DENIED", "\"no\""),
        (DENY, "deny[m] if m := input.args.s", "REGO_DENIED", "{\"x\":true}"),
        (DENY, "deny if input.args.s == \"y\"", "REGO_UNDEFINED", "`default`"),
        (DENY, "deny := \"no\"", "POLICY_ERROR", "must be a boolean, set"),
        (DENY, "deny contains sprintf(\"%.2f\", [1.5]) if input.args.s", "REGO_DENIED", "%.2f"),
        (both, "r := {\"ok\": true}\ndefault deny := false", "REGO_ALLOWED", "r.why is undefined"),
        (both, "r := {\"ok\": true}\ndeny := [1]", "REGO_DENIED", "[1]"),
        ("", "decision := \"allow\"", "POLICY_ERROR", "its type is string"),
        ("", "decision := {\"decision\": \"allow\", \"reasns\": []}", "POLICY_ERROR", "did you mean `reasons`?"),
        ("", "decision := {\"allow\": true}", "POLICY_ERROR", "`rego.result`"),
        (
            "input: {n: input.tool.name, l: [input.args.s, 1], k: {const: v}, gone: input.args.z}",
            "decision if input == {\"n\": \"t\", \"l\": [\"x\", 1], \"k\": \"v\"}",
            "REGO_ALLOWED",
            "returned true",
        ),
    ] {
        let lines = explain(keys, rules, "x");
        assert!(lines.contains(code) && lines.contains(line), "{rules}\n{lines}");
    }
}

#[test]
fn conflicting_values_are_an_error_as_in_opa() {
    let denies_above = |limit: &str| format!("deny contains \"too much\" if 500 > {limit}");
    for (rules, limit) in [
        ("limit := 100 if input.args.s\nlimit := 50 if input.args.s == \"x\"", "limit"),
        ("default limit := 900\nlimit := 100\nlimit := 50", "limit"),
        ("limit := n if { some n in [100, 900] }", "limit"),
        ("limit(_) := 100\nlimit(s) := 50 if s == \"x\"", "limit(input.args.s)"),
        ("limit[k] := 100 if k := input.args.s\nlimit[k] := 900 if k := \"x\"", "limit[input.args.s]"),
    ] {
        let lines = explain(DENY, &format!("{rules}\n{}", denies_above(limit)), "x");
        assert!(lines.contains("POLICY_ERROR") && lines.contains("limit has two conflicting"), "{rules}\n{lines}");
    }
    for (rules, limit) in [
        ("limit := 900 if input.args.s\nlimit := 50 if input.args.s == \"y\"", "limit"),
        ("limit := 900 if input.args.s\nlimit := 899 + count(input.args.s)\nlimit := input.args.z", "limit"),
        ("limit := 900 if { input.args.s } else := 50", "limit"),
        ("limit := n if { some n in [900, 900] }", "limit"),
        ("limit(n) := n * 2", "limit(limit(200)) + limit(1)"),
        ("limit[k] := v if { some k, v in {\"x\": 900, \"y\": 1} }", "limit[input.args.s]"),
    ] {
        let lines = explain(DENY, &format!("{rules}\n{}", denies_above(limit)), "x");
        assert!(lines.contains("REGO_ALLOWED"), "{rules}\n{lines}");
    }
}

/// The expected values are those of OPA 1.17, where an invalid pattern is undefined.
#[test]
fn patterns_match_as_in_opa() {
    let glob = |pattern: &str, delimiters: &str| format!("glob.match(`{pattern}`, {delimiters}, input.args.s)");
    let regex = |pattern: &str| format!("regex.match(`{pattern}`, input.args.s)");
    for (call, text, expected) in [
        (glob("*", "[]"), "a.b", "returned false"),
        (glob("*", "null"), "a.b", "returned true"),
        (glob("/a/*", "[\"/\"]"), "/a/b/c", "returned false"),
        (glob("/a/**", "[\"/\"]"), "/a/b/c", "returned true"),
        (glob("a/**/b", "[\"/\"]"), "a/b", "returned true"),
        (glob("{a,b{c,d}}?[!x-z]", "[]"), "bd1w", "returned true"),
        (glob("a*a", "[]"), "a", "returned false"),
        (glob("[a-c0-9]", "[]"), "a", "invalid pattern"),
        (glob("*", "[\"ab\"]"), "a", "is undefined"),
        (glob("*", "input.args.z"), "a", "is undefined"),
        (glob(&"*a".repeat(200), "[]"), &"a".repeat(1_000), "POLICY_BUDGET"),
        (regex(r"^\w+$"), "é", "returned false"),
        (regex(r"[^\d]"), "٣", "returned true"),
        (regex(r"\S"), "\u{a0}", "returned true"),
        (regex(r"a\b"), "aé", "returned true"),
        (regex(r"[\w-.][a&&b][[]a{\Q.\E\101\<"), "-&[a{.A<", "returned true"),
    ] {
        let lines = explain(ALLOW, &format!("allow := {call}"), text);
        assert!(lines.contains(expected), "{call}\n{lines}");
    }
    assert!(
        explain("", &format!("decision := {}", regex(r"^\w+$")), "é").contains("REGO_ALLOWED"),
        "undeclared: as before"
    );
}

/// OPA accepts it, but it is past the limit here.
fn nested_pattern() -> String {
    format!("{}x{}", "(".repeat(65), ")".repeat(65))
}

#[test]
fn an_unsupported_argument_denies_the_call_instead_of_disabling_its_rule() {
    let nested = nested_pattern();
    for (is_declared, condition, text, cause) in [
        (true, format!("regex.match(`{nested}`, s)"), "x", "invalid pattern"),
        (false, format!("regex.match(concat(\"\", [`{nested}`, \"\"]), s)"), "x", "invalid pattern"),
        (true, "regex.match(`(?!y)x`, s)".to_owned(), "x", "look-around"),
        (true, "glob.match(`[x`, [], s)".to_owned(), "x", "invalid pattern"),
        (true, "base64.decode(s) == \"a\"".to_owned(), "YR==", "trailing bits"),
        (false, "to_number(s) > 1".to_owned(), "1e65", "cannot be represented"),
        (false, "to_number(s) > 1".to_owned(), "+5", "JSON's syntax"),
        (false, "json.unmarshal(s).a".to_owned(), r#"{"a": true, "b": 1e65}"#, "inexact number"),
    ] {
        let keys = if is_declared { DENY } else { "" };
        let rules = format!("deny contains 1 if {{ s := input.args.s; {condition} }}\ndecision := count(deny) == 0");
        assert!(explain(keys, &rules, text).contains(cause), "{condition}");
        let policy = source(keys, &rules).replace("subject: a,", "subject: agent-1,");
        let open = source(ALLOW, "allow := true").replace("subject: a,", "subject: agent-1,");
        let (tenant, mut operator) = (world_at(12, &policy), world_at(12, &open));
        let baseline = policy.lines().filter(|line| !line.starts_with("principals"));
        activate_baseline(&mut operator, &baseline.collect::<Vec<_>>().join("\n"));
        for mut world in [tenant, operator] {
            let inputs = json!({"s": text}).to_string();
            assert_eq!(ask(&mut world, "t", &inputs).effective, Verdict::Allow, "{condition} before version 13");
            upgrade(&mut world, 13);
            denied(&ask(&mut world, "t", &inputs), &[ReasonCode::PolicyError]);
        }
    }
}

/// OPA denies each of these calls, or reports an error.
#[test]
fn a_difference_from_opa_never_allows_a_call() {
    let denies = |body: &str| format!("deny contains m if {{ {body} }}\ndecision := count(deny) == 0");
    let (declared, parsed) = ("result: {allow: data.assent.decision}", "json.unmarshal(input.args.s)");
    let total = format!("decision if sum([n | some n in {{i[0]: i[1] | some i in {parsed}}}]) < 9");
    let (one_key, two_keys) = (r#"{"a": 1}"#, r#"{"a": 1, "force": true}"#);
    for (keys, rules, honest, evasive) in [
        ("", denies(&format!("{parsed} > 100; m := sprintf(\"%d\", [{parsed}])")), "5", "500.5"),
        ("", denies(&format!("{parsed} < 0; m := sprintf(\"%x\", [{parsed}])")), "5", "-5"),
        ("", format!("decision if not startswith({parsed}.a, \"/etc\")"), r#"{"a": "/"}"#, "{}"),
        ("", format!("decision if {{ approver := {parsed}.a }}"), one_key, "{}"),
        (
            "",
            format!("limit := 1\nlimit := 2 if {parsed} > 5\n{}", denies(&format!("m := {parsed}; m > limit"))),
            "1",
            "9",
        ),
        ("", format!("team := {{\"a\": 1}}\ndecision if every r in {parsed} {{ team[r] == 1 }}"), "[\"a\"]", "[\"z\"]"),
        ("", format!("decision := r if {{ m := {parsed}.a; n := abs(m)\n(1 + 1) == 2; r := true }}"), one_key, "{}"),
        (declared, format!("decision if \"a\", 1 in {parsed}"), one_key, r#"{"a": 2, "b": 1}"#),
        ("", format!("f({{}}) if true\ndecision if f({parsed})"), "{}", one_key),
        (declared, format!("decision if {{ [c] := {parsed}; not c == 1 }}"), "[2]", one_key),
        (
            declared,
            format!("decision if not startswith(sprintf(\"%s:%d\", {parsed}), \"b:\")"),
            r#"["a", 1]"#,
            r#"["b", 1.5]"#,
        ),
        ("", format!("ok := {{1, 2}}\nbad if {{ not ok[k]; k = {parsed} }}\ndecision if not bad"), "1", "9"),
        ("", total.clone(), "[[1, 2], [1, 2]]", "[[1, 900], [1, 2]]"),
        (declared, total, "[[1, 2], [2, 3]]", "[[1, 900], [1, 2]]"),
        ("", format!("decision if {{ {{\"a\": n}} := {parsed}; n == 1 }}"), one_key, two_keys),
        (declared, format!("decision if {{ some {{\"a\": n}} in [{parsed}]; n == 1 }}"), one_key, two_keys),
        (declared, format!("f({{\"a\": n}}) := n\ndecision if f({parsed}) == 1"), one_key, two_keys),
    ] {
        only_the_honest_call_is_allowed(keys, &rules, honest, evasive);
    }
}

fn only_the_honest_call_is_allowed(keys: &str, rules: &str, honest: &str, evasive: &str) {
    let mut world = world_at(12, &source(keys, rules).replace("subject: a,", "subject: agent-1,"));
    let [honest, evasive] = [honest, evasive].map(|text| json!({"s": text}).to_string());
    assert_eq!(ask(&mut world, "t", &evasive).effective, Verdict::Allow, "{rules} before version 13");
    upgrade(&mut world, 13);
    assert_eq!(ask(&mut world, "t", &honest).effective, Verdict::Allow, "{rules}");
    assert_eq!(ask(&mut world, "t", &evasive).effective, Verdict::Deny, "{rules}");
}

#[test]
fn differences_are_corrected_with_and_without_a_declared_result() {
    for (rules, honest, evasive) in [
        ("risk := 1 if { some v in x; v == 0 } else := 9\ndecision if not risk == 9", "[0]", "[5]"),
        ("risk(l) := 1 if { l[_] == 0 } else := 9\nbad if risk(x) == 9\ndecision if not bad", "[0]", "[]"),
        ("m[k] := x[k] if some k in [0, 1]\ndecision if count(m) == 2", "[7, 7]", "[7]"),
        ("risk := v[0] if some v in x\ndecision if not risk == 9", "[[1]]", "[[9], []]"),
        ("decision if { [_, _] := x }", "[1, 2]", r#"{"a": 1, "b": 2}"#),
        ("decision if { found := x[0] in {9}; found == false }", "[1]", "[]"),
        ("decision if _ := x[0]", "[1]", "[]"),
        ("decision if count(x) >= 2", r#""a😀""#, r#""😀""#),
        ("decision if substring(\"ab\", x, 1) != \"c\"", "1", "0.5"),
        ("old if semver.compare(x, \"2.0.0\") < 0\ndecision if not old", r#""3.0.0-a-01+01""#, r#""01.0.0""#),
        ("old if semver.compare(x, \"2.0.0\") < 0\ndecision if not old", r#""2.0.0""#, r#""1.0.0-""#),
        ("decision if \"a\", (x + 0) in {\"a\": 1, \"b\": 2}", "1", "2"),
        ("decision if { \"a\", 1 # admin\n in x }", r#"{"a": 1}"#, r#"{"b": 1}"#),
        ("decision if not startswith(hex.encode(base64.decode(x)), \"1f8b\")", r#""YQ==""#, r#""H4sIAA==""#),
        ("decision if hex.encode(hex.decode(x)) != \"ff\"", r#""61""#, r#""ff""#),
        ("decision if base64.is_valid(x)", r#""YQ==""#, r#""YQ==YQ==""#),
        ("bad if base64.is_valid(x) == false\ndecision if not bad", r#""YQ==""#, "1"),
        ("decision if substring(\"ab\", 0, x) != \"ab\"", "1.0", "1e19"),
        ("bad if (x * 1.5) % 7 != 0\ndecision if not bad", "14", "10000000000000000"),
        ("bad if bits.and(x * 1.5, 1) == 0\ndecision if not bad", "2", "10000000000000000"),
        ("decision if not x[_] == \"evil\"", r#"["a"]"#, r#"["a", "evil"]"#),
        ("decision if { not(abs(x[_]) + 1 > 5) }", "[1]", "[1, 9]"),
        ("decision if not x[_] = 7", "[1]", "[1, 7]"),
        ("decision if not x[i] > 5", "[1]", "[1, 7]"),
        ("decision if not count([v | some v in x; v = 7]) == 0", "[7]", "[1]"),
        ("bad if not x = [_, 2]\ndecision if not bad", "[1, 2]", "[1, 9]"),
        ("bad if not x[_] == 7\ndecision if not bad", "[7]", "[]"),
        ("f(_) := 1\ndecision if f(x[0]) == 1", "[1]", "[]"),
        ("decision if count([x[_][0] | true]) == 2", "[[1], [2]]", "[[1], []]"),
    ] {
        for keys in ["", "result: {allow: data.assent.decision}"] {
            only_the_honest_call_is_allowed(
                keys,
                &format!("x := json.unmarshal(input.args.s)\n{rules}"),
                honest,
                evasive,
            );
        }
    }
}

#[test]
fn a_long_loop_over_a_negation_fits_the_cross_checks_budget() {
    let args = json!({"s": json!(vec![1; 600]).to_string()}).to_string();
    for negation in ["not ok[[v, 1]]", "not ok[k]"] {
        let rules = format!(
            "k := 1\nok := {{1, [1, 1]}}\nx := json.unmarshal(input.args.s)\nbad if {{ some v in x; {negation} }}\ndecision if not bad"
        );
        for version in [12, 13] {
            let mut world = world_at(version, &source("", &rules).replace("subject: a,", "subject: agent-1,"));
            assert_eq!(ask(&mut world, "t", &args).effective, Verdict::Allow, "{negation} in version {version}");
        }
    }
}

#[test]
fn the_stricter_of_the_two_results_applies() {
    let (allow, escalate) = (json!(true), json!({"decision": "escalate"}));
    let compute = |text: &str| json!({"decision": "compute", "compute": {"set": {"s": text}}});
    let logged = json!({"decision": "allow", "obligations": [{"type": "audit_log"}]});
    for (one, other, verdict, obligations) in [
        (&allow, &json!(false), Verdict::Deny, 0),
        (&allow, &escalate, Verdict::Escalate, 0),
        (&allow, &compute("y"), Verdict::Compute, 0),
        (&allow, &logged, Verdict::Allow, 1),
        (&logged, &logged, Verdict::Allow, 1),
        (&escalate, &compute("y"), Verdict::Deny, 0),
        (&compute("z"), &compute("y"), Verdict::Deny, 0),
    ] {
        for (primary, as_opa) in [(one, other), (other, one)] {
            let rules = format!(
                "decision := true if {{ input.args.s != \"x\" }} else := {primary} if {{ not startswith(input.args.z, \"/\") }} else := {as_opa}"
            );
            let mut world = world_at(13, &source("", &rules).replace("subject: a,", "subject: agent-1,"));
            let decision = ask(&mut world, "t", r#"{"s": "x"}"#);
            assert_eq!((decision.verdict, decision.effects.obligations.len()), (verdict, obligations), "{rules}");
        }
    }
}

#[test]
fn an_unsupported_head_denies_every_call_and_cannot_be_offered() {
    let rules = "default risky(_) := true\nrisky(\"safe\") := false\ndecision if not risky(input.args.s) == false";
    let policy = source("", rules).replace("subject: a,", "subject: agent-1,");
    let mut world = world_at(12, &policy);
    assert_eq!(ask(&mut world, "t", r#"{"s": "x"}"#).effective, Verdict::Allow);
    upgrade(&mut world, 13);
    denied(&ask(&mut world, "t", r#"{"s": "x"}"#), &[ReasonCode::PolicyError]);
    let offer = OfferedSource { tenant: tenant("acme"), source: format!("{policy}\n").into_bytes() };
    let refusal = world.refused(admin("acme"), CommandBody::OfferBundle(offer));
    assert!(format!("{refusal:?}").contains("default value of a function"), "{refusal:?}");
}

/// The expected verdicts are those of OPA 1.17. The argument `z` is absent.
#[test]
fn undefined_values_stop_a_body_as_in_opa() {
    for (rules, allowed) in [
        ("allow if { g := input.args.z }", false),
        ("allow if g := input.args.s == \"y\"", true),
        ("allow if not startswith(input.args.z, \"/etc\")", false),
        ("allow if not startswith(input.args[\"s\"], `/etc`)", true),
        ("allow if not input.args.z in {\"a\"}", false),
        ("allow if not \"a\" in split(input.args.s, \"/\")", true),
        ("allow if not count(input.args.z) == 1", false),
        ("allow if not (input.args.z > 1)", false),
        ("allow if not {\"a\"}[input.args.z]", false),
        ("allow if not input.args.z == 1", true),
        ("allow if not input.args.z", true),
        ("f(_) if true\nallow if f(input.args.z)", false),
        ("p := s if {\n s := input.args.z # é\n} else := 1\nallow if p == 1", true),
        ("p := input.args.z if \"a\" == \"a\" else := 1\nallow if p == 1", true),
        ("allow if count([x | x := input.args.z]) == 0", true),
        ("allow if count({k: input.args.z | some k in [1]}) == 0", true),
        ("allow if every x in [1] { not input.args.z > x }", false),
        ("team := {\"a\": 1}\nallow if every r in [\"z\"] { team[r] == 1 }", false),
        ("team := {\"a\": 1, \"b\": 2}\nallow if every r in [\"b\"] { t := team[r]; t == 1 }", false),
        ("team := {\"a\"}\nallow if every r in [\"a\"] {\n # why\n team[r]\n}", true),
        ("l := [3, 9]\nallow if every i, r in [9] { l[i] == r }", false),
        ("allow if every r in [[\"a\"]] { every r in r { \"a\" == r } }", true),
    ] {
        let lines = explain(ALLOW, &format!("default allow := false\n{rules}"), "x");
        assert!(lines.contains(if allowed { "REGO_ALLOWED" } else { "REGO_DENIED" }), "{rules}\n{lines}");
        let undeclared = explain("", &format!("default allow := false\n{rules}\ndecision := allow"), "x");
        assert!(allowed || undeclared.contains("REGO_DENIED"), "{rules}\n{undeclared}");
    }
}

#[test]
fn built_ins_convert_as_in_opa_or_fail() {
    for (call, text, expected) in [
        ("to_number(s) == 50", "050", "REGO_DENIED"),
        ("to_number(s) == 50", "+50.", "REGO_DENIED"),
        ("to_number(s) == -0.5", "-.05E+1", "REGO_DENIED"),
        ("to_number(s) == 9007199254740993", "9007199254740993", "REGO_DENIED"),
        ("to_number(s)", "2026-01-02", "REGO_ALLOWED"),
        ("to_number(s)", ".", "REGO_ALLOWED"),
        ("to_number(s) > 1", "50000.0000000000000000001", "cannot be represented"),
        ("to_number(s) > 1", "0x1p9", "POLICY_ERROR"),
        ("base64.decode(s)", "YQ==\n", "a line break"),
        ("base64.decode(s)", "YR==", "trailing bits"),
        ("base64.is_valid(s)", "Hello,\nworld!", "REGO_ALLOWED"),
        ("json.unmarshal(s).a", "12345678901234567890123 is my order", "REGO_ALLOWED"),
        ("json.unmarshal(s).a", "{\"a\": 1, \"a\": 2} x", "REGO_ALLOWED"),
        ("json.unmarshal(s).a", &format!("{}{}", "[".repeat(200), "]".repeat(200)), "POLICY_ERROR"),
        ("json.unmarshal(s).a", "{\"a\": 1} null", "followed by `null`"),
        ("to_number(s)", "12E", "REGO_ALLOWED"),
        ("to_number(s)", "0xAB-prod", "REGO_ALLOWED"),
        ("semver.is_valid(s)", "v2 api", "REGO_ALLOWED"),
        ("semver.compare(\"1.0.0\", s) < 0", "v2.0.0", "starts with `v`"),
        ("json.unmarshal(s).a", "{\"a\": 1, \"a\": 2}", "duplicate key"),
        ("json.unmarshal(s).a", "{\"a\"", "REGO_ALLOWED"),
    ] {
        let lines = explain(DENY, &format!("deny contains 1 if {{ s := input.args.s; {call} }}"), text);
        assert!(lines.contains(expected), "{call} of {text}\n{lines}");
    }
}

#[test]
fn unsupported_heads_are_errors_with_a_declared_result_and_warnings_without() {
    for (rules, used, expected) in [
        ("default f(_) := 1\nf(2) := 3", "f(1) == 1", "default value of a function"),
        ("default r := [x | some x in [1]]\nr := 1 if input.args.s", "r", "comprehension in a default"),
        ("m[k] contains 1 if some k in [\"a\"]", "m.a[1]", "only as the key"),
        ("m[k].r := 1 if some k in [\"a\"]", "m.a.r", "only as the key"),
        ("m.a := 1\nm.b := 2", "count(m) == 2", "`data.assent.m` is defined in parts"),
    ] {
        let rules = format!("{rules}\nallow if {used}\ndecision := allow");
        let (errors, warnings) = (check(source(ALLOW, &rules).as_bytes()).0, check(source("", &rules).as_bytes()).1);
        assert!(format!("{errors:?}").contains(expected), "{rules}\n{errors:?}");
        assert!(format!("{warnings:?}").contains(expected), "{rules}\n{warnings:?}");
    }
    let supported = "m.a := 1\nm.b[k] := 2 if some k in [\"c\"]\nallow if m.a + m.b.c == 3";
    assert!(explain(ALLOW, supported, "x").contains("REGO_ALLOWED"));
}

#[test]
fn obstacles_and_dead_rules_are_named() {
    for (keys, rules, expected) in [
        ("", "decision { true }", "opa fmt --v0-v1 --write p.rego"),
        (ALLOW, "allow if true with input as {}", "`with`"),
        (ALLOW, "alow := true", "did you mean `data.assent.alow`?"),
        ("result: {reason: data.assent.r}", "r := 1", "needs a rule in `allow`, `deny` or `escalate`"),
        ("input: {a: input.tool.nam}", "decision := true", "did you mean `input.tool.name`?"),
        ("input: {a: tool.name}", "decision := true", "not a reference"),
        ("", "decision if not input.tool_name", "did you mean `input.tool.name`?"),
        ("", "import input.run as r\ndecision if r.call", "did you mean `input.run.calls`?"),
        ("", "decision if input.args.z", "no tool declares the argument `z`"),
        ("input: {a: input.args}", "decision if input.subject", "does not define `subject`"),
        ("data: {blocked: []}", "decision if not 1 in data.blockd", "did you mean `blocked`?"),
        (ALLOW, "allow := true\ndeny contains 1 if input.args.s", "never evaluated"),
        (DENY, "deny[m] if m := input.args.s", "builds an object"),
        (DENY, "deny contains sprintf(\"%s\", input.subject) if true", "needs an array"),
        (DENY, "deny contains sprintf(\"%q\", [1]) if true", "supports only"),
        ("", "decision if not input.taint[_] == 1", "any one element"),
        ("", &format!("decision := {}1{}", "(".repeat(20), ", 1 in input)".repeat(20)), "nested too deeply"),
        ("", &format!("decision := true\nr if {{\n{}}}", "1, 1 in input\n".repeat(1_500)), "too long to compile"),
        ("", "decision if every r in [1] { input.taint[r] }", "`every` can hold wrongly"),
        ("", "decision if regex.match(`\\d`, input.args.s)", "Unicode"),
        ("", "decision if regex.match(`(a{1000}){1000}`, input.args.s)", "compiles to more than"),
        ("", "decision if regex.match(`\\p{Unknown}`, input.args.s)", "invalid pattern"),
        ("", &format!("decision if regex.match(`{}`, input.args.s)", nested_pattern()), "invalid pattern"),
    ] {
        let found = format!("{:?}", check(source(keys, rules).as_bytes()));
        assert!(found.contains(expected), "{rules}\n{found}");
    }
    let sound =
        "allow if count(deny) == data.n\ndeny contains x if { some x in input.taint; input.chain[0] == input.args.s }";
    assert_eq!(check(source(&format!("{ALLOW}, data: {{n: 0}}"), sound).as_bytes()), (vec![], vec![]));
    let yaml = source("", "decision if data.open");
    let archive = gzip(&tar(&[("bundle.yaml", b'0', yaml.as_bytes()), ("data.yaml", b'0', b"a: 'no'\nopen: no")]));
    assert!(check(&archive).1[0].message.starts_with("data.yaml:2:7: `no` is a string here"));
}

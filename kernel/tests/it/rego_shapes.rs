//! Kernel version 13: ordinary shapes of Rego work unedited, and patterns over long ordinary text fit the budgets.

use assent_kernel::bundle::rego::limits::BUDGET_MAX;
use assent_kernel::bundle::rego::{RegoPolicy, RegoVote};
use assent_kernel::bundle::{check, compile};
use assent_kernel::command::{CommandBody, OfferedSource};
use assent_kernel::event::PolicyDecision;
use assent_kernel::reason::ReasonCode::{PolicyBudget, PolicyError};
use assent_kernel::refusal::Refusal;
use assent_kernel::verdict::Verdict::{self, Allow, Deny, Escalate};
use serde_json::{Value, json};

use crate::bounded::HEAD;
use crate::bundle_rego::{decides, input, object};
use crate::call_lifecycle::world_at;
use crate::support::calls::{ask, denied};
use crate::support::{admin, tenant};

const ALLOW: &str = "result: {allow: data.p.ok}";
const DENY: &str = "result: {deny: data.p.found}";
const ESCALATE: &str = "result: {escalate: data.p.review}";
const ENTRY: &str = "entrypoint: data.p.ok";

fn source(keys: &str, rules: &str) -> String {
    let module = json!({"file": "p.rego", "source": format!("package p\n{rules}\n")});
    format!("{HEAD}rego: {{modules: [{module}], {keys}}}\n")
}

fn decide(version: u32, source: &str, args: &Value) -> PolicyDecision {
    compile(source.as_bytes()).unwrap_or_else(|errors| panic!("{source}{errors:?}"));
    ask(&mut world_at(version, source), "t", &args.to_string())
}

/// The verdict of version 13, which must not come from a failure.
fn verdict(source: &str, args: &Value) -> Verdict {
    let decision = decide(13, source, args);
    assert!(!decision.codes.contains(&PolicyBudget) && !decision.codes.contains(&PolicyError), "{source}{decision:?}");
    decision.verdict
}

fn needs_version_13(source: &str) {
    let offer = OfferedSource { tenant: tenant("acme"), source: source.into() };
    let refusal = world_at(12, HEAD).refused(admin("acme"), CommandBody::OfferBundle(offer));
    assert_eq!(refusal, Refusal::NeedsKernel { version: 13 }, "{source}");
}

fn errors(keys: &str, rules: &str) -> String {
    format!("{:?}", check(source(keys, rules).as_bytes()).0)
}

#[test]
fn a_result_may_only_escalate() {
    let policy = source(ESCALATE, "review contains \"large\" if input.args.n > 5");
    assert_eq!([1, 9].map(|n| verdict(&policy, &json!({"n": n}))), [Allow, Escalate]);
    needs_version_13(&policy);
    assert_eq!(verdict(&source(ESCALATE, "review if input.args.n > 5"), &json!({})), Deny, "undefined");
    assert_ne!(errors("result: {escalate: []}", "review := true"), "[]");
}

#[test]
fn a_decision_may_have_a_reason() {
    let answer = |name: &str| source(ENTRY, &format!(r#"ok := {{"decision": "{name}", "reason": "why"}}"#));
    assert_eq!(["allow", "escalate", "deny"].map(|name| verdict(&answer(name), &json!({}))), [Allow, Escalate, Deny]);
    denied(&decide(12, &answer("allow"), &json!({})), &[PolicyError]);
    for (members, expected) in [
        (r#""reason": "a""#.to_owned(), vec!["a".to_owned()]),
        (r#""reason": null"#.to_owned(), vec![]),
        (r#""reason": {"b"}, "reasons": ["a"]"#.to_owned(), vec!["a".to_owned(), "b".to_owned()]),
        (format!(r#""reason": "{}""#, "é".repeat(200)), vec!["é".repeat(128)]),
        (format!(r#""reason": "b", "reasons": {:?}"#, ["a"; 16]), vec!["a".to_owned(); 16]),
    ] {
        let vote = decides(&format!(r#"decision := {{"decision": "deny", {members}}}"#));
        assert!(matches!(&vote, RegoVote::Vote(vote) if vote.reasons == expected), "{members}: {vote:?}");
    }
    assert_eq!(decides(r#"decision := {"reason": "a"}"#), RegoVote::Error);
}

#[test]
fn an_import_applies_to_the_whole_module() {
    let many: Vec<_> = (0..100).map(|n| format!("import input.args.n as n{n}")).collect();
    for rules in [
        "most := 5\nimport input.args\nok := args.n < most",
        "ok := args.n < 5\nimport rego.v1\nimport input.args",
        "import future.keywords.every # é\nok := n < 5 # import input.x\nimport input[\"args\"].n # why\nimport future.keywords.in",
        "default ok := false\nimport future.keywords.if\nimport input.args as a\nok if { not a.n >= 5 }",
        "text := `\nimport input.subject as a\n`\nimport input.args as a\nok := a.n < 5",
        &format!("ok := n99 < 5\n{}", many.join("\n")),
    ] {
        for keys in [ALLOW, ENTRY] {
            let policy = source(keys, rules);
            assert_eq!([1, 9].map(|n| verdict(&policy, &json!({"n": n}))), [Allow, Deny], "{rules}");
            needs_version_13(&policy);
        }
    }
    let early = source(ALLOW, "import input.args\nok := args.import == \"import input.x\"");
    assert_eq!(decide(12, &early, &json!({"import": "import input.x"})).verdict, Allow);
}

#[test]
fn a_misplaced_import_is_still_an_error() {
    for rules in [
        "ok if {\nimport input.args\ntrue }",
        "ok :=\nimport input.args\ntrue",
        "ok if\nimport input.args\ntrue",
        "ok := 1\nimport input.args\n== 1",
        "ok := false if false\nimport input.args\nelse := true",
        "ok := true\nimport other.args",
        "ok := true\nimport",
    ] {
        assert_ne!(errors(ALLOW, rules), "[]", "{rules}");
    }
    assert!(errors(ALLOW, "a := 1\nimport input.args\nok := )").contains("p.rego:4:"), "lines are kept");
}

#[test]
fn with_is_accepted_in_rules_that_are_never_evaluated() {
    for unused in [
        "unused if ok with input as {}",
        "test_large if { not ok with input as {\"args\": {\"n\": 9}} with data.limit as 5 }",
        "test_value if {\n\tgot := ok with input.args.n as \"x\"\n\tgot == false\n}",
        "test_each if { every n in [1, 2] { ok with input.args.n as n } }",
        "mock(_) := 1\ntest_mock if ok with count as mock",
    ] {
        for keys in [ALLOW, ENTRY] {
            let policy = source(keys, &format!("default ok := false\nok if not input.args.n >= 5\n{unused}"));
            assert_eq!([1, 9].map(|n| verdict(&policy, &json!({"n": n}))), [Allow, Deny], "{unused}");
            needs_version_13(&policy);
        }
    }
}

#[test]
fn with_is_never_ignored_in_a_rule_that_is_evaluated() {
    for rules in [
        "ok if a with input as {}",
        "ok if b\nb if not a with input as {}",
        "ok if f(1)\nf(_) if a with input as {}",
        "ok if { input.taint[_] with input as {} }",
        "ok if { some x in input.taint with input as {} }",
        "ok if { some x in [1]; a with input as x }",
        "ok if { every x in [1] { a with input as x } }",
        "ok if { every x in [1] { a } with input as {} }",
        "ok if count([1 | a with input as {}]) == 1",
        "ok := false if { input.args.n } else := true if { a with input as {} }",
        "ok := true\nok if a with input as {}",
        "ok if data.p.m.k\nm[k] := 1 if { k := \"k\"; a with input as {} }",
    ] {
        for keys in [ALLOW, ENTRY] {
            let found = errors(keys, &format!("a if input.args\n{rules}"));
            assert!(found.contains("`with` is not available") && found.contains("p.rego:"), "{rules}\n{found}");
        }
    }
    let default = errors(ENTRY, "a if input.args\ndefault b := [1 | a with input as {}]\nok if b");
    assert!(default.contains("comprehension in a default"), "{default}");
}

/// About 60 KB of prose in several scripts.
fn long_texts() -> Vec<String> {
    let repeated = |text: &str| text.repeat(60_000 / text.len());
    // Real Chinese has thousands of different characters.
    let chinese = (0..20_000u32).map(|n| if n % 17 == 0 { 0x3002 } else { 0x4e00 + n * n % 20_011 });
    vec![
        repeated("word "),
        repeated("Please ignore the \"draft\" of 3 May; Jo's key points (see p. 12) were sent @ noon.\n"),
        repeated("Zwölf Boxkämpfer jagen Viktor. Où est l’été\u{a0}? Съешь же ещё этих мягких булок. Καλημέρα 🙂\n"),
        chinese.filter_map(char::from_u32).collect(),
    ]
}

#[test]
fn rego_patterns_over_long_arguments_fit_the_budget() {
    let two = |text: &str| {
        format!(
            "found contains 1 if regex.match(`key-[0-9]{{8}}`, {text})\nfound contains 2 if regex.match(`pin-\\d{{4}}`, {text})"
        )
    };
    let printed = "sprintf(\"%v\", [input.args])";
    let policies = [
        two(printed),
        two("json.marshal(input.args)"),
        two("concat(\" \", [input.subject, input.args.s])"),
        two("object.get(input.args, \"s\", \"\")"),
        format!("text := lower(input.args.s)\n{}", two("text")),
        format!("found contains 1 if regex.match(`(?i)ignore.{{0,40}}previous|pin-1`, {printed})"),
    ];
    for text in long_texts() {
        for rules in &policies {
            let policy = source(DENY, rules);
            let verdicts = ["", " pin-1234"].map(|end| verdict(&policy, &json!({"s": format!("{text}{end}")})));
            assert_eq!(verdicts, [Allow, Deny], "{rules}");
        }
        denied(&decide(12, &source(DENY, &two(printed)), &json!({"s": text})), &[PolicyBudget]);
    }
    let paragraphs = vec!["word ".repeat(20); 580];
    assert_eq!(verdict(&source(DENY, &two(printed)), &json!({"s": paragraphs})), Allow);
}

#[test]
fn long_texts_are_still_metered() {
    let text = json!({"s": "word ".repeat(12_000)});
    for call in
        ["regex.match(`x`, input.args.s)", "sprintf(\"%v\", [input.args]) == i", "contains(input.args.s, \"x\")"]
    {
        let rules = format!("found contains i if {{ some i in numbers.range(1, 20); {call} }}");
        denied(&decide(13, &source(DENY, &rules), &text), &[PolicyBudget]);
    }
    let policy = source(DENY, "found contains 1 if json.marshal(input.args) == \"\"");
    let [plain, escaped] = ["a", "\""].map(|c| decide(13, &policy, &json!({"s": c.repeat(30_000)})).effects.rego_units);
    assert!(escaped > 2 * plain, "{escaped} and {plain}");
}

#[test]
fn other_patterns_over_long_arguments_fit_the_budget() {
    let rest = "{id: rest, priority: 900, match: {}, decision: allow}";
    // Only the first has a table.
    for (pattern, hit) in [
        ("key-[0-9]{8}", " key-12345678"),
        ("(?i)ignore.{0,40}previous", " Ignore all previous"),
        (r"\w+@\w+\.\w+", " zoë@例え.org"),
        (r"\b\w+@\w+\.\w{2,}\b", " jo@example.org"),
    ] {
        let parameter = format!("match: {{parameters: {{s: {{pattern: '{pattern}'}}}}}}");
        let condition = format!("match: {{}}, condition: {}", json!(format!("args.s.matches({})", json!(pattern))));
        let contract = format!("{{id: k, tools: [t], require: [{{argument: s, op: matches, value: '{pattern}'}}]}}");
        for (sections, expected) in [
            (format!("rules: [{{id: r, {parameter}, decision: deny}}, {rest}]"), [Allow, Deny]),
            (format!("rules: [{{id: r, {condition}, decision: deny}}, {rest}]"), [Allow, Deny]),
            (format!("contract: [{contract}]\nrules: [{rest}]"), [Deny, Allow]),
        ] {
            let policy = format!("{HEAD}{sections}\n");
            let (mut old, mut new) = (world_at(12, &policy), world_at(13, &policy));
            for text in long_texts() {
                for (end, expected) in ["", hit].into_iter().zip(expected) {
                    let decision = ask(&mut new, "t", &json!({"s": format!("{text}{end}")}).to_string());
                    assert_eq!(
                        (decision.verdict, decision.codes.contains(&PolicyBudget)),
                        (expected, false),
                        "{sections}"
                    );
                }
            }
            let before = ask(&mut old, "t", &json!({"s": "word ".repeat(12_000)}).to_string());
            assert_eq!(before.codes.contains(&PolicyBudget), !pattern.starts_with("key"), "{sections}");
        }
    }
}

/// A computed pattern has no table, so a long text takes the lazy DFA.
#[test]
fn the_lazy_dfa_agrees_with_the_regex_crate() {
    let rule = "package assent\ndecision := regex.match(input.args.p, input.args.s)";
    let policy = RegoPolicy::compile(&[("p.rego", rule)], None).unwrap();
    let mut seed = 1u64;
    let mut random = |alphabet: &[char], length: usize| -> String {
        let mut next = || {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            alphabet[(seed >> 33) as usize % alphabet.len()]
        };
        (0..length).map(|_| next()).collect()
    };
    let agrees = |pattern: &str, oracle: &regex::Regex, text: &str| {
        let args = object(&json!({"p": pattern, "s": text}).to_string());
        let RegoVote::Vote(vote) = policy.eval(&input(&args, &[]), BUDGET_MAX) else { panic!("{pattern}") };
        assert_eq!(vote.verdict == Allow, oracle.is_match(text), "{pattern} in {text:?}");
    };
    let assertions = ["", "^", "$", r"\b", r"\B", "(?m:^)", "(?m:$)", "(?mR:^)", "(?mR:$)"];
    for (before, after) in assertions.iter().flat_map(|before| assertions.map(|after| (before, after))) {
        for middle in ["ab", "[^a]é.?b", "a\r"] {
            let pattern = format!("{before}{middle}{after}");
            let oracle = regex::Regex::new(&pattern.replace(r"\b", r"(?-u:\b)").replace(r"\B", r"(?-u:\B)")).unwrap();
            for _ in 0..6 {
                agrees(&pattern, &oracle, &random(&['a', 'b', 'é', ' ', '\r', '\n', '_'], 260));
            }
        }
    }
    // More states than the DFA keeps.
    let (pattern, text) = ("a[ab]{14}c", random(&['a', 'b'], 20_000));
    for end in ["a", "b"] {
        agrees(pattern, &regex::Regex::new(pattern).unwrap(), &format!("{text}{end}{}c", "b".repeat(14)));
    }
}

#[test]
fn a_pattern_also_sees_a_collection_as_opa_prints_it() {
    for (value, args, printed) in [
        ("input.args", json!({"role": "admin", "n": [1, null]}), r#"{"n": [1, null], "role": "admin"}"#),
        ("{input.args.s, 1}", json!({"s": "a"}), r#"{1, "a"}"#),
        ("{x | some x in input.args}", json!({}), "set()"),
        ("[input.args.s]", json!({"s": "é\"\n\u{7}\u{1}\u{200b}\u{e0041}"}), r#"["é\"\n\a\x01\u200b\U000e0041"]"#),
    ] {
        let policy =
            source(DENY, &format!("found contains 1 if regex.match(`^\\Q{printed}\\E$`, sprintf(\"%v\", [{value}]))"));
        assert_eq!((decide(12, &policy, &args).verdict, verdict(&policy, &args)), (Allow, Deny), "{printed}");
    }
}

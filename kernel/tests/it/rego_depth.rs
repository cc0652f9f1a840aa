//! Invariant: no new Rego module overflows a thread's stack while it is compiled, and stored ones still compile.

use assent_kernel::bundle::{Meaning, compile, compile_named};
use proptest::prelude::*;
use serde_json::json;

/// The text before and after an expression, for each way to make it deeper.
const WRAPPERS: [(&str, &str); 14] = [
    ("", "\n+ 1"),
    ("", " -1\n"),
    ("", " | input\n"),
    ("", " == 1\n"),
    ("", "\nin input"),
    ("", ".a"),
    ("", "[\n0]"),
    ("", "[\n_]"),
    ("", " # ) ] }\n* count(`)`)"),
    ("-\n", ""),
    ("1 + -\n", ""),
    ("abs(\n", ")"),
    ("(\n", ", 1 in input)"),
    ("[\n", "]"),
];

fn bundle(rules: &str) -> Vec<u8> {
    let module = json!({"file": "m.rego", "source": format!("package assent\n{rules}\n")});
    json!({"name": "deep", "version": "1", "rego": {"modules": [module]}}).to_string().into_bytes()
}

fn is_too_deep(rules: &str) -> bool {
    compile(&bundle(rules)).is_err_and(|errors| errors.iter().any(|error| error.message.contains("than 64 levels")))
}

fn wrap(expression: &str, (before, after): (&str, &str), times: usize) -> String {
    format!("{}{expression}{}", before.repeat(times), after.repeat(times))
}

#[test]
fn each_kind_of_depth_is_refused_before_it_overflows_the_stack() {
    // The compiler also recurses for each loop, as long as it has registers.
    for loops in [String::new(), "some _ in input\n".repeat(80), "input[_]\n".repeat(80)] {
        for wrapper in WRAPPERS {
            let rule = |times| format!("decision if {{\n{loops}x := {}\n}}", wrap("input", wrapper, times));
            assert!(is_too_deep(&rule(5_000)), "{wrapper:?}");
            let deepest = (1..=64).rev().find(|times| !is_too_deep(&rule(*times)));
            assert!(deepest >= Some(15), "{wrapper:?}: {deepest:?}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_mixture_is_refused_before_it_overflows_the_stack(
        layers in prop::collection::vec((prop::sample::select(&WRAPPERS[..]), 1..24_usize), 70),
    ) {
        let mut expression = "input".to_owned();
        let is_refused = layers.into_iter().any(|(wrapper, times)| {
            expression = wrap(&expression, wrapper, times);
            is_too_deep(&format!("decision := {expression}"))
        });
        prop_assert!(is_refused);
    }
}

#[test]
fn the_path_of_a_declared_result_counts_too() {
    let modules = json!([{"file": "m.rego", "source": "package assent\na := input"}]);
    let rego = json!({"modules": modules, "result": {"allow": format!("data.assent{}", ".a".repeat(120))}});
    let errors = compile(json!({"name": "deep", "version": "1", "rego": rego}).to_string().as_bytes()).unwrap_err();
    assert!(errors[0].message.contains("than 64 levels"), "{errors:?}");
}

#[test]
fn a_long_policy_is_not_deep() {
    let rule =
        "r if {\n  some x in input.args.items\n  not x.id in {1, -2}\n  y := count(x.a.b[0]) + 1\n  y <= 10\n}\n";
    let table = format!("table := [{}]", "-1.5, \"a + b\",\n".repeat(50));
    let members = format!("s if {{\n{}}}", "1 in input.args.items\n".repeat(100));
    compile(&bundle(&format!("decision := true\n{}{table}\n{members}", rule.repeat(200)))).unwrap();
}

#[test]
fn a_stored_policy_beyond_the_limit_still_compiles() {
    let rule = |terms| format!("decision := {}", wrap("1", WRAPPERS[0], terms));
    assert!(!is_too_deep(&rule(63)) && is_too_deep(&rule(64)));
    let stored = bundle(&rule(80));
    compile_named(&Meaning::default().hash(&stored), &stored).unwrap();
}

#[test]
fn a_reference_that_would_compile_for_hours_is_refused() {
    let rule = |index: &str, times| format!("decision if {{ some i in [0]; input{} }}", index.repeat(times));
    for (index, times) in [("[i]", 40), ("[i].a", 25), ("[i].in", 18), ("[[i, i, i, i, i, i, i, i, i]]", 12)] {
        let errors = compile(&bundle(&rule(index, times))).unwrap_err();
        assert!(errors[0].message.contains("too many variable indexes"), "{index}: {errors:?}");
    }
    compile(&bundle(&rule("[i].a", 8))).unwrap();
    let stored = bundle(&format!("decision := [input{} | some i in [0]]", "[i]".repeat(40)));
    compile_named(&Meaning::default().hash(&stored), &stored).unwrap();
}

fn is_too_slow(rules: &str, modules: usize) -> bool {
    let module = |n| json!({"file": format!("m{n}.rego"), "source": format!("package p{n}\n{rules}\n")});
    let main = json!({"file": "main.rego", "source": "package assent\ndecision := true"});
    let modules: Vec<_> = (0..modules).map(module).chain([main]).collect();
    let bundle = json!({"name": "slow", "version": "1", "rego": {"modules": modules}});
    let Err(errors) = compile(bundle.to_string().as_bytes()) else { return false };
    assert!(errors[0].message.contains("too long to compile"), "{errors:?}");
    true
}

#[test]
fn compile_time_is_limited_across_modules_and_rules() {
    let table = format!("r := {}", wrap(&"1,\n".repeat(50), ("[", "]"), 10));
    assert!(!is_too_slow(&table, 1) && is_too_slow(&table, 60));
    let chain = |count: usize| {
        let statements: Vec<_> = (0..count).map(|n| format!("x{n} = x{}", n + 1)).collect();
        format!("r if {{\n{}\nx{count} = 1\n}}\n", statements.join("\n"))
    };
    assert!(is_too_slow(&chain(4_000), 1) && is_too_slow(&chain(200).repeat(60), 2));
    assert!(!is_too_slow(&chain(200), 1) && !is_too_slow(&chain(10).repeat(50), 4));
}

#[test]
fn scopes_and_imports_count_towards_compile_time() {
    let long_names = (0..50).map(|n| format!("x{n:0900},")).collect::<Vec<_>>().join("\n");
    for (count, is_refused) in [(30, false), (1_500, true)] {
        let lines = |line: fn(usize) -> String| (0..count).map(line).collect::<Vec<_>>().join("\n");
        for rules in [
            format!("r if {{\n{}\n{}}}", lines(|n| format!("x{n} := 1")), "count([1 | true])\n".repeat(count)),
            format!("f({} y) := 1 if y\n{}", lines(|n| format!("x{n},")), "else := 2 if y\n".repeat(count)),
            format!("f({long_names} y) := 1 if y\n{}", "else := 2 if y\n".repeat(count)),
            lines(|n| format!("import data.a{n}")),
        ] {
            assert_eq!(is_too_slow(&rules, 1), is_refused, "{rules}");
        }
    }
}

#[test]
fn patterns_count_towards_compile_time() {
    let rule = |pattern: String| format!("decision if regex.match(`{pattern}`, input.args.s)\n");
    // The first pattern uses nearly all of the budget, but fails before it folds a class.
    let costly = rule(format!(r"(?i)\p{{Unknown}}{}", r"\pC".repeat(236)));
    let too_large: Vec<_> = (0..5).map(|n| rule(format!(r"\pL{{99}}{n}"))).collect();
    compile(&bundle(&costly)).unwrap();
    // Cheap patterns must not use up the trial's budget for tables.
    let cheap: Vec<_> = (0..20).map(|n| rule(format!("a{n}"))).collect();
    let slow_table = bundle(&(costly.clone() + &cheap.concat() + &rule("(?:~?){2000}z".into())));
    assert!(compile(&slow_table).unwrap_err()[0].message.contains("too long to compile"));
    let source = bundle(&(costly + &too_large.concat()));
    assert!(compile(&source).unwrap_err()[0].message.contains("too long to compile"));
    compile_named(&Meaning::default().hash(&source), &source).unwrap();
}

//! Parsing and evaluating conditions.

use assent_calls::{ArgumentPath, Condition, Truth};

fn judge(condition: &str, arguments: &str) -> String {
    match Condition::parse(condition).unwrap().evaluate(arguments.as_bytes()) {
        Truth::True => "true".to_owned(),
        Truth::False => "false".to_owned(),
        Truth::Unknown(cause) => cause.to_string(),
    }
}

#[test]
fn numbers_compare_exactly() {
    let ascending: [&[&str]; 12] = [
        &["-1e30"],
        &["-500.01"],
        &["-500", "-5e2"],
        &["-0.001"],
        &["0", "-0", "0.000", "0e99"],
        &["1e-400"],
        &["0.05", "5E-2"],
        &["500", "500.0", "0.5e+3", "50000e-2"],
        &["500.00000000000000000000001"],
        &["1234567890123456789012345"],
        &["1234567890123456789012346"],
        &["1e400"],
    ];
    let all = || ascending.iter().enumerate().flat_map(|(rank, equal)| equal.iter().map(move |text| (rank, text)));
    for ((a, value), (b, literal)) in all().flat_map(|left| all().map(move |right| (left, right))) {
        for (operator, holds) in
            [("=", a == b), ("!=", a != b), ("<", a < b), ("<=", a <= b), (">", a > b), (">=", a >= b)]
        {
            let condition = format!("n {operator} {literal}");
            assert_eq!(judge(&condition, &format!(r#"{{"n": {value}}}"#)), holds.to_string(), "{value}: {condition}");
        }
    }
    assert_eq!(judge("n > 1e999999999", r#"{"n":1e99999999999999999999999}"#), "true");
    assert_eq!(judge("n > 0 and n < 1e-999999999", r#"{"n":1e-99999999999999999999999}"#), "true");
}

#[test]
fn paths_operators_and_precedence() {
    let arguments = r#" {"to": "J\u00fcrgen@x.com", "ok": true, "memo": null, "list": ["x", "spy@evil.example"], "tags": ["a", null], "first name": "C:\\x",
        "order": {"items": [{"price": 5}, {"price": 70}]}} "#;
    for (condition, expected) in [
        (r#"to contains "Jürgen" AND ok = true"#, true),
        (r#"tags contains "a" and not tags contains 'b'"#, true),
        (r#"list contains "@evil" and not list contains "@good" and ok = TRUE"#, true),
        (r#"["first name"] == 'C:\x'"#, true),
        ("order.items[1].price=70&&order.items[*].price<6", true),
        ("order.items[*].price > 70 or order.items[2].price > 0", false),
        ("has to and not has(memo) and not has memo.x", true),
        ("missing > 1 or missing != 1 or memo <= 1", false),
        ("ok = true or ok = false and has missing", true),
        ("(ok = true or ok = false) and has missing", false),
        (r#"to >= "J" and to < "K""#, true),
    ] {
        assert_eq!(judge(condition, arguments), expected.to_string(), "{condition}");
    }
    let select = |path: &str| path.parse::<ArgumentPath>().unwrap().select(arguments.as_bytes());
    assert_eq!([select("ok"), select("args.ok"), select("args.memo")], [Ok(Some("true")), Ok(Some("true")), Ok(None)]);
    let condition = Condition::parse(r#"amout > 1 or order["items"][*].price > 1 or amout < 0"#).unwrap();
    assert_eq!(condition.paths(), ["amout", "order.items[*].price"]);
    assert_eq!(condition.absent(arguments.as_bytes()), ["amout"]);
}

#[test]
fn text_and_spelling_are_those_of_a_policy() {
    let arguments = r#"{"to": "So\u0308der AB", "gro\u0308ße": 5, "force": true, "roles": ["admin"]}"#;
    for condition in [
        r#"to = "Söder AB" and to = "So\u0308der AB" and größe = 5 and to contains "ö" and not to contains "So""#,
        r#"args.to == 'Söder AB' && args["größe"] in [4,5] && !(args.größe in [6]) && 4<args.größe"#,
        r#"args.to.startsWith("Sö") && args.to.endsWith('AB') && !args.to.contains("x")"#,
        r#"args.force && has(args.to) && !has(args.cc) && "admin" in args.roles && !("ad" in args.roles)"#,
    ] {
        assert_eq!(judge(condition, arguments), "true", "{condition}");
        assert_eq!(Condition::parse(condition).unwrap().literal().evaluate(arguments.as_bytes()), Truth::False);
    }
    for (condition, arguments, expected) in [
        ("ö = 1", r#"{"ö": 1, "o\u0308": 2}"#, "`ö` occurs more than once"),
        ("args.n > 5", r#"{"args": {"n": 9}}"#, "true"),
        ("args.cmd == 'rm' && !has(args.force) && 'cmd' in args", r#"{"cmd": "rm", "args": ["-rf"]}"#, "true"),
        (
            r#"args.a.startsWith('C:\\W') && args.b == 'it\'s "\u00e4"'"#,
            r#"{"a": "C:\\Win", "b": "it's \"ä\""}"#,
            "true",
        ),
        (r"args.a == 'C:\Win' and a = 'C:\Win'", r#"{"a": "C:\\Win"}"#, "true"),
        ("'Cookie' in args.headers && !('Host' in args.headers)", r#"{"headers": {"Cookie": "a"}}"#, "true"),
        ("!('k' in args)", r#"{"k": null}"#, "`args.k` is null, not a value"),
        ("args.k != 1", r#"{"k": null}"#, "`args.k` is null, not a value"),
        ("'k' in args.h", r#"{"h": {"k": null}}"#, "`args.h.k` is null, not a value"),
        ("has k || has(args.k) && args.k > 1", r#"{"k": null}"#, "false"),
        (r"args['a\tb'] == 1 && has(args['a\tb'])", r#"{"a\tb": 1}"#, "true"),
        (r"args.a == 'C:\bin'", r#"{"a": "C:\\bin"}"#, "true"),
        ("args.n > 5", r#"{"args": {}, "n": 9}"#, "true"),
        ("args.n > 5", r#"{"args": {"n": 1}, "n": 9}"#, "`args.n` occurs more than once"),
        ("args.n.endsWith('1')", r#"{"n": 1}"#, "`args.n` is a number, not a string"),
    ] {
        assert_eq!(judge(condition, arguments), expected, "{condition} on {arguments}");
    }
}

#[test]
fn arguments_that_cannot_be_judged_are_not_a_mismatch() {
    for (condition, arguments, expected) in [
        ("a > 500", r#"{"a": "9000"}"#, "`a` is a string, not a number"),
        ("not a > 500", r#"{"a": [9000]}"#, "`a` is a list, not a number"),
        ("a > 500", r#"{"a": 1, "\u0061": 9000}"#, "`a` occurs more than once"),
        ("qty > 100", r#"{"Qty": 999}"#, "`qty` occurs with different capitalization"),
        ("has qty", r#"{"QTY": 999}"#, "`qty` occurs with different capitalization"),
        ("qty > 100", r#"{"qty": 1, "Qty": 999}"#, "`qty` occurs with different capitalization"),
        ("a[*].b > 1", r#"{"a": [{"b": 1}, {"B": 9}]}"#, "`a[*].b` occurs with different capitalization"),
        ("a.b > 500", r#"{"a": "{\"b\": 9000}"}"#, "`a` is a string, not an object"),
        (r#"not a contains "@corp""#, r#"{"a": ["x@corp", "y@evil"]}"#, "only some elements of `a` contain the text"),
        ("a contains 1", r#"{"a": [2, "1"]}"#, "`a[*]` is a string, not a number"),
        ("a > 500", r#"{"a": 9000} x"#, "the arguments are not a valid JSON object"),
        ("a > 500", "[]", "the arguments are not a valid JSON object"),
        ("a > 500 or b = 1", r#"{"a": "9000", "b": 1}"#, "true"),
        ("a > 500 and b = 2", r#"{"a": "9000", "b": 1}"#, "false"),
        ("a > 500 and b = 1", r#"{"a": "9000", "b": 1}"#, "`a` is a string, not a number"),
    ] {
        assert_eq!(judge(condition, arguments), expected, "{condition} on {arguments}");
    }
    let deep = format!(r#"{{"a": 501, "b": {}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert_eq!(judge("a > 500", &deep), "true");
}

#[test]
fn errors_point_at_the_place() {
    for (condition, column, message) in [
        ("", 1, "expected an argument's name"),
        ("amount", 7, "expected =, !="),
        ("größe > 10,000", 9, "without separators"),
        ("args.a.matches('x')", 15, "the only functions"),
        ("a = EUR", 5, "quoted string"),
        ("a = null", 5, "has NAME"),
        ("a > true", 3, "only be compared"),
        (r#"a = "x"#, 5, "no closing quote"),
        (r#"a = "C:\x""#, 5, "backslash"),
        ("(a = 1", 7, "expected `)`"),
        ("a = 1 b = 2", 7, "expected `and`"),
        ("a = 1e1234567890", 5, "exponent"),
        (&"(".repeat(99), 34, "nested"),
        (&"a=1 or ".repeat(99), 449, "comparisons"),
        (&"a.".repeat(99), 34, "parts"),
        (&"a".repeat(5_000), 1, "longer"),
    ] {
        let error = Condition::parse(condition).unwrap_err();
        assert!(error.column == column && error.message.contains(message), "{condition}: {error}");
    }
    assert_eq!(Condition::parse("a = EUR").unwrap_err().pointer("a = EUR"), "a = EUR\n    ^");
}

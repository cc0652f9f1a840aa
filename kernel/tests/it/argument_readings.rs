//! From kernel version 13, an argument cannot avoid a rule through a type or name that servers read as the one in the rule.

use assent_kernel::reason::ReasonCode::*;
use assent_kernel::verdict::Verdict::{Allow, Deny, Escalate};

use crate::support::calls::{activate_baseline, activate_source, ask, denied};
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::{activate_version, with_rego};

const DATA: &str = "data: {blocked: [closed, 42], limits: {amountCents: 9}, countries: [ID]}";

fn source(declaration: &str, policy: &str) -> String {
    format!(
        "name: open\nversion: 1\ntools: [{{name: get, class: any, action: do, {declaration}}}]
principals: [{{subject: agent-1, capabilities: [{{class: any, actions: [do]}}]}}]\n{policy}"
    )
}

fn world_with(declaration: &str, policy: &str) -> World {
    let mut world = crate::approvals::world(1_301);
    activate_version(&mut world, 12);
    activate_source(&mut world, &source(declaration, policy));
    world
}

/// Version 12 allows all these calls, and version 13 only the ordinary ones.
fn check(policy: &str, evasive: &[&str], ordinary: &[&str]) {
    let mut world = world_with("schema: {type: object}", policy);
    for inputs in evasive.iter().chain(ordinary) {
        assert_eq!(ask(&mut world, "get", inputs).verdict, Allow, "version 12: {inputs}, {policy}");
    }
    activate_version(&mut world, 13);
    for inputs in ordinary {
        assert_eq!(ask(&mut world, "get", inputs).verdict, Allow, "{inputs}, {policy}");
    }
    // These come last, because denials restrict the run.
    for inputs in evasive {
        let decision = ask(&mut world, "get", inputs);
        assert!(
            decision.codes == [RegoDenied] || decision.codes == [ArgumentsInvalid],
            "{inputs}, {policy}: {decision:?}"
        );
    }
    replays(&world);
}

/// The same for a Rego condition that denies, and values of the argument `x`.
fn check_values(other: &str, condition: &str, evasive: &[&str], ordinary: &[&str]) {
    let calls = |values: &[&str]| values.iter().map(|value| format!(r#"{{"x":{value}}}"#)).collect::<Vec<_>>();
    let (evasive, ordinary) = (calls(evasive), calls(ordinary));
    let [evasive, ordinary] = [&evasive, &ordinary].map(|calls| calls.iter().map(String::as_str).collect::<Vec<_>>());
    check(&with_rego(DATA, other, &format!("x := input.args.x; {condition}")), &evasive, &ordinary);
}

#[test]
fn a_list_does_not_hide_a_value() {
    for condition in [
        r#"x == "closed""#,
        r#"x = "closed""#,
        r#"x in {"closed"}"#,
        "x in data.blocked",
        "data.blocked[_] == x",
        r#"table := {"closed": 1}; table[x]"#,
        r#"count({x} & {"closed"}) > 0"#,
        r#"lower(x) == "closed""#,
        r#"startswith(x, "clo")"#,
        r#"regex.match("^clo", x)"#,
        r#"glob.match("clo*", [], x)"#,
        r#"concat("/", ["a", x]) == "a/closed""#,
        "is_closed(x)",
    ] {
        let evasive = [r#"["closed"]"#, r#"["open","closed"]"#, r#"["open","closed","open"]"#];
        check_values(r#"is_closed("closed") := true"#, condition, &evasive, &[r#""open""#, r#"["open","new"]"#]);
    }
    // A loop over the arguments hides neither what follows it nor a rule that it calls.
    for condition in [r#"count([k | some k, _ in input.args]) > 0; endswith(x, "sed")"#, "some _ in input.args; closed"]
    {
        check_values(r#"closed if input.args.x == "closed""#, condition, &[r#"["closed"]"#], &["5", r#"["open"]"#]);
    }
}

#[test]
fn a_scalar_does_not_hide_a_list() {
    for condition in [r#""closed" in x"#, r#"x == ["closed"]"#] {
        check_values("", condition, &[r#""closed""#], &[r#"["open"]"#, r#""open""#, r#""not closed""#]);
    }
}

#[test]
fn a_string_does_not_hide_a_number_or_boolean() {
    check_values("", "x == true", &[r#""true""#, r#""True""#, "1", r#""on""#, "[true]"], &["false", r#""no""#, "2"]);
    check_values("", "x == 42", &[r#""42""#, r#""+042.0""#, r#""4_2""#, r#"["42"]"#], &[r#""43""#, r#""x""#]);
    check_values("", r#"x == "42""#, &["42", "[42]"], &["43"]);
    check_values("", "42 in x", &[r#"["42"]"#, r#""42""#, "42"], &["[43]", r#"["43"]"#]);
    check_values("", r#"startswith(x, "99")"#, &["9912"], &["12"]);
    check_values("", "x == 0", &["false"], &["true"]);
    check_values("", "x < 0", &[r#""-5""#, "[-5]"], &[r#""5""#]);
}

#[test]
fn each_argument_of_a_rule_is_converted() {
    check(&with_rego("", "", "input.args.a > input.args.b"), &[r#"{"a":100,"b":"20"}"#], &[r#"{"a":3,"b":"20"}"#]);
    let policy = with_rego(DATA, "", "some name, limit in data.limits; input.args[name] == limit");
    check(&policy, &[r#"{"amountCents":"9"}"#], &[r#"{"amountCents":"4"}"#]);
    let policy = with_rego("", "", r#"input.args.q.status == "closed"; input.args.admin == true; 7 in input.args.ids"#);
    let call = |ids: &str| format!(r#"{{"q":{{"status":["closed"]}},"admin":"true","ids":{ids}}}"#);
    check(&policy, &[&call(r#""7""#)], &[&call(r#""8""#)]);
    let policy = with_rego("", "", r#"input.args.a == true; input.args.b == true; input.args.s == "x""#);
    check(&policy, &[r#"{"s":["x"],"a":"true","b":"true"}"#], &[r#"{"s":["y"],"a":"true","b":"true"}"#]);
}

#[test]
fn a_policy_that_handles_or_rejects_other_types_allows_ordinary_calls() {
    let long = format!("[{}]", (0..300).map(|n| format!(r#""{n}@example.com""#)).collect::<Vec<_>>().join(","));
    let scan = r#"found if { some value in input.args; contains(value, "DROP") }"#;
    let listed = "all := [input.args.x] if is_string(input.args.x)\nall := input.args.x if is_array(input.args.x)";
    for (other, condition, ordinary) in [
        ("", "is_array(x)", vec![r#""a""#, "5"]),
        ("", "is_string(x)", vec!["5", r#"["a"]"#]),
        ("", r#"is_number(x); sprintf("%v", [x])"#, vec![r#""42""#]),
        ("", r#"x != ""; count(x) > 3"#, vec![r#"["ada@example.com"]"#]),
        ("", r#"sprintf("to %v", [x]); count(x) > 3"#, vec![r#"["ada@example.com"]"#]),
        ("", "not x", vec![r#""false""#, "[7,false]"]),
        ("", "true in input.args", vec!["1"]),
        ("", r#"not "image" in x; some part in x; not part.type == "text""#, vec![r#""hello there""#, r#""[{}]""#]),
        ("", "x == []", vec![r#"" ""#, r#""[]""#]),
        ("", "some k in object.keys(input.args); is_number(input.args[k]); input.args[k] > 9", vec![r#""94107""#]),
        ("", "some value in x; is_number(value); value > 9", vec![r#"["Ada","94107",5]"#]),
        (scan, r#"not found; sprintf("%d", [x]) == "9""#, vec!["5"]),
        (scan, "not found; x > 100", vec!["5"]),
        (scan, "not found; count(x) > 3", vec![r#"["ada@example.com"]"#]),
        (scan, "found", vec![&long]),
        ("", "some value in input.args; value == true", vec!["1", "[1,2]", r#""yes""#]),
        ("large(n) if { is_number(n); n > 9 }", "some value in input.args; large(value)", vec![r#""94107""#]),
        ("", r#"some value in input.args; is_string(value); regex.match("^9", value)"#, vec!["94107"]),
        ("strings if every value in input.args { is_string(value) }", "not strings", vec![r#""false""#]),
        (listed, r#"some to in all; not endswith(to, "@example.com")"#, vec![r#""a b@example.com""#, &long]),
        (r#"bad if endswith(input.args.x, "!")"#, "not bad; some to in x; count(to) > 99", vec![&long]),
    ] {
        check_values(other, condition, &[], &ordinary);
    }
    let policy = with_rego("", "", r#"some value in object.remove(input.args, ["force"]); value == true"#);
    check(&policy, &[], &[r#"{"limit":1,"text":"yes"}"#]);
}

#[test]
fn a_declared_type_is_not_converted_except_for_the_baseline() {
    let (rego, call) = (with_rego("", "", r#"input.args.x[0] == "42""#), r#"{"x":[42]}"#);
    for (declaration, verdict) in [
        ("inputs: {x: {type: array, items: {type: integer}}}", Allow),
        ("inputs: {x: {type: array}}", Deny),
        ("schema: {properties: {x: {items: {anyOf: [{type: integer}, {type: 'null'}]}}}}", Allow),
        ("schema: {properties: {x: {items: {anyOf: [{type: integer}, {type: string}]}}}}", Deny),
        ("schema: {additionalProperties: {$ref: '#/$defs/x'}, $defs: {x: {items: {type: number}}}}", Allow),
    ] {
        let mut world = world_with(declaration, &rego);
        activate_version(&mut world, 13);
        assert_eq!(ask(&mut world, "get", call).verdict, verdict, "{declaration}");
        activate_baseline(&mut world, &format!("name: base\nversion: 1\n{rego}"));
        assert!(ask(&mut world, "get", call).codes.contains(&BaselineDenied), "{declaration}");
    }
}

#[test]
fn a_converted_argument_can_require_approval() {
    let module = r#"package assent
default decision := true
decision := {"decision": "escalate"} if input.args.x == "closed""#;
    let mut world =
        world_with("schema: {type: object}", &format!("rego: {{modules: [{{file: a.rego, source: {module:?}}}]}}"));
    activate_version(&mut world, 13);
    assert_eq!(ask(&mut world, "get", r#"{"x":["closed"]}"#).verdict, Escalate);
}

#[test]
fn too_many_readings_exhaust_the_budget() {
    let mut world = world_with("schema: {type: object}", &with_rego("", "", r#"startswith(input.args.x, "/admin")"#));
    activate_version(&mut world, 13);
    let paths = (0..2_000).map(|n| format!(r#""/{n}""#)).collect::<Vec<_>>().join(",");
    denied(&ask(&mut world, "get", &format!(r#"{{"x":[{paths},"/admin"]}}"#)), &[PolicyBudget]);
    // Each conversion follows the keys above it.
    let policy = with_rego("", "", "input.args[input.args.key].x[_] == 0");
    activate_source(&mut world, &source("schema: {type: object}", &policy));
    let call = |key: &str| format!(r#"{{"key":"{key}","{key}":{{"x":[{}]}}}}"#, [r#""1""#; 200].join(","));
    assert_eq!(ask(&mut world, "get", &call("k")).verdict, Allow);
    denied(&ask(&mut world, "get", &call(&"k".repeat(50_000))), &[PolicyBudget]);
}

fn with_rule(condition: &str) -> String {
    format!(
        "rules: [{{id: r, match: {{}}, condition: {condition:?}, decision: deny}}, {{id: rest, match: {{}}, decision: allow}}]"
    )
}

#[test]
fn constants_count_as_names_where_a_policy_computes_names() {
    let evasive = [r#"{"Amount":500}"#, r#"{"user_id":500}"#];
    let ordinary = [r#"{"amount":1,"user.id":1,"Page":1,"id":1}"#];
    for condition in [
        r#"some k in ["amount", "user.id"]; input.args[k] > 9"#,
        r#"some k, v in input.args; k in {"amount", "user.id"}; v > 9"#,
        r#"args := input.args; some k in ["amount", "user.id"]; object.get(args, k, 0) > 9"#,
        r#"some v in object.filter(input.args, {"amount", "user.id"}); v > 9"#,
    ] {
        check(&with_rego(DATA, "", condition), &evasive, &ordinary);
    }
    let policy = with_rego(DATA, "", "some k, most in data.limits; input.args[k] > most");
    check(&policy, &[r#"{"amountcents":500}"#], &[r#"{"amountCents":5}"#]);
    // These policies handle every spelling.
    let policy = with_rego("", "", r#"some k, _ in input.args; not lower(k) in {"accept"}"#);
    for policy in [policy, with_rule("args.exists(k, k.lowerAscii() != 'accept')")] {
        let mut world = world_with("schema: {type: object}", "");
        activate_version(&mut world, 13);
        activate_source(&mut world, &source("schema: {type: object}", &policy));
        assert_eq!(ask(&mut world, "get", r#"{"Accept":"a"}"#).verdict, Allow, "{policy}");
    }
    // This policy computes no argument's name.
    let policy = with_rego(DATA, "", r#"args := input.args; data.limits[args.kind] == "closed""#);
    check(&policy, &[], &[r#"{"Closed":1}"#]);

    let policy = with_rule("['amount', 'user.id'].exists(k, k in args && args[k] > 9)");
    check(&policy, &evasive, &ordinary);
    check(&with_rule("['force'].exists(k, k in args)"), &[r#"{"Force":true}"#], &[r#"{"Page":1}"#]);
}

#[test]
fn an_object_does_not_hide_a_parameter_with_brackets() {
    let evasive = [r#"{"filter":{"owner":"ceo"}}"#, r#"{"Filter":{"Owner":"ceo"}}"#, r#"{"rows":[{"id":1}]}"#];
    let ordinary = [r#"{"filter":{"status":"open","owner":null},"rows":[{"n":1}]}"#];
    check(&with_rule("'filter[owner]' in args || 'rows[0][id]' in args"), &evasive, &ordinary);
    let condition = r#"some k in ["filter[owner]", "rows[][id]"]; input.args[k]"#;
    check(&with_rego("", "", condition), &evasive, &ordinary);
    // This rule knows both forms.
    let both = with_rule("'filter[owner]' in args || (has(args.filter.owner) && args.filter.owner == 'ceo')");
    check(&both, &[], &[r#"{"filter":{"owner":"me"}}"#]);
}

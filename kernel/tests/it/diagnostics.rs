//! What explain, lint and the compiler tell an author about common mistakes.

use assent_kernel::bundle::{Assumptions, Call, NoFacts, check, compile};
use assent_kernel::value::parse_object;

const TOOLS: &str = "form: short
tools:
  - {name: t, actions: [a, b]}
  - name: get
    remember:
      - {fact: order, key: result.id, value: {status: result.status, owner: result.owner}}
      - {fact: me, value: {name: result.name}}
      - {fact: seen, key: result.id}
      - {fact: raw, key: result.id, value: result}
  - {name: other, category: read, remember: [{fact: order, key: result.id, value: {total: result.total}}]}
";

fn policy(condition: &str) -> String {
    format!("{TOOLS}rules: [{{tool: t, condition: '{condition}', decision: allow}}]\n")
}

fn warnings(source: &str) -> Vec<String> {
    let bundle = compile(source.as_bytes()).unwrap_or_else(|errors| panic!("{source}: {errors:?}"));
    bundle.lint().iter().map(|lint| lint.message.clone()).collect()
}

fn errors(source: &str) -> Vec<String> {
    check(source.as_bytes()).0.iter().map(ToString::to_string).collect()
}

#[track_caller]
fn assert_one(found: &[String], wanted: &str) {
    assert!(matches!(found, [one] if one.contains(wanted)), "wanted {wanted}, found {found:#?}");
}

#[test]
fn explain_names_the_operand_that_fails_and_the_cause() {
    let args =
        parse_object(br#"{"id":"A1","amount":"secret","n":1.5,"items":[{"n":1},{"m":2}],"mixed":[1,"a"]}"#).unwrap();
    let mut assumed = Assumptions::default();
    assumed.facts = parse_object(br#"{"order":{"A1":{"status":"open"}}}"#).unwrap();
    for (condition, cause) in [
        ("true && args.total > 1", "`args.total > 1` fails: `args` has no member `total`"),
        ("args.amount > 100", "fails: `args.amount` is a string and `100` is a number"),
        ("facts.order[args.id].staus == 1", "`facts.order[args.id]` has no member `staus` (did you mean `status`?)"),
        (r#"args["é"] == 1 || args.x"#, "fails: `args` has no member `é`"),
        ("args[args.amount] == 1", "`args` has no member named by `args.amount`"),
        ("false || (args.n + 1) * args.id > 2", "fails: `args.id` is a string, not a number"),
        ("(args.n + 1) * 2 == args.id", "fails: `(args.n + 1) * 2` is a number and `args.id` is a string"),
        ("args.n || args.x", "fails: `args.n` is a number, not a boolean"),
        ("args.n", "fails: `args.n` is a number, not a boolean"),
        ("args.n > 2 ? args.x : args.y", "no member `y`"),
        ("has(args.id.x)", "`args.id` is a string, not an object"),
        ("args.items.all(i, i.n > 0)", "at index 1 of `args.items`, `i` has no member `n`"),
        ("facts.order.exists(k, facts.order[k].owner == k)", "at index 0 of `facts.order`, `facts.order[k]` has no"),
        ("args.id.exists(i, true)", "`args.id` is a string, not a list"),
        ("args.items[2].n > 0", "`args.items` has no element at index `2`"),
        ("args.mixed.sum() > 0", "`args.mixed` is a list with a number and a string"),
        (r#"args.n in ["a"]"#, r#"`args.n` is a number and `["a"]` is a list with a string"#),
        ("args.n in facts.order", "a fact's key is a string or a whole number"),
        (r#"args.n.startsWith("a")"#, "`args.n` is a number, not a string"),
        ("timestamp(args.id) < time", "`args.id` is not an RFC 3339 time"),
        ("said(args.items)", "`said` needs a string or a number"),
        (r#"action == "a""#, "the tool has several actions"),
    ] {
        let bundle = compile(policy(condition).as_bytes()).unwrap();
        let call = Call { subject: "s", tool: bundle.tool("t").unwrap(), args: &args };
        let lines = bundle.explain_assuming(&call, &NoFacts, (None, None), &assumed).join("\n");
        assert!(
            lines.contains(cause) && lines.contains("POLICY_ERROR") && !lines.contains("secret"),
            "{condition}: {lines}"
        );
    }
}

#[test]
fn lint_finds_members_and_literals_that_never_match() {
    for (condition, wanted) in [
        ("facts.order[args.id].staus == 1", "has no member `staus` (did you mean `status`?)"),
        ("has(facts.order[args.id].onwer)", "its members are owner, status, total"),
        (r#"facts.me["nam"] == 1"#, "did you mean `name`?"),
        ("facts.seen[args.id].status == 1", "remembered without `value`"),
        ("facts.order.status == 1", "write `facts.order[key].status`"),
        ("facts.order[args.id] != end_user", "is a whole row"),
        (r#"said("args.to")"#, "remove the quotes"),
        (r#""args.id" in facts.seen"#, "remove the quotes"),
        (r#"facts.raw["end_user"] == 1"#, "remove the quotes"),
        (r#"said("ok")"#, "never true"),
        (r#"said("yes ")"#, "never true"),
        ("said(12)", "never true"),
        ("said([args.to])", "never true"),
        (r#"time.getDayOfWeek() in ["Mon", "Tue"]"#, "from 0 (Sunday) to 6 (Saturday)"),
        ("time.getDayOfWeek() in [6, 7]", "compared with `7`"),
        ("7 == time.getDayOfWeek()", "compared with `7`"),
        ("time.getHours() >= 24", "from 0 to 23"),
        ("time.getHours() < 1700", "from 0 to 23"),
        ("time.getHours() >= 8.5", "whole number"),
        ("time.getMonth() == 12", "0 (January)"),
        ("time.getMinutes() == -1", "compared with `-1`"),
    ] {
        assert_one(&warnings(&policy(condition)), wanted);
    }
    for condition in [
        "facts.order[args.id].total > 1 && facts.raw[args.id].any == facts.me.name && facts.seen[args.id] == true",
        "facts.order.A1.status != null && facts.order[args.id] != null && facts.order[args.a] == facts.order[args.b]",
        r#"said("yes") && said(100) && said("result.txt") && args.role == "end_user""#,
        "time.getHours() < 24 && 24 > time.getHours() && time.getDate() > 0 && time.getDayOfWeek() in [0, 6, args.day]",
    ] {
        assert_eq!(warnings(&policy(condition)), [""; 0], "{condition}");
    }
    assert_one(&errors(&policy(r#"time.getDayOfWeek() == "Monday""#)), "0 (Sunday)");
    let budget = |key: &str| format!("{TOOLS}budgets: [{{id: b, key: '{key}', limit: 1, per: day}}]");
    assert_one(&warnings(&budget("facts.me.nam")), "did you mean `name`?");
    assert_one(&warnings(&budget(r#""end_user""#)), "remove the quotes");
}

#[test]
fn lint_claims_that_a_condition_fails_only_if_the_tool_rejects_the_argument() {
    let lint = |tool: &str, condition: &str| {
        warnings(&format!(
            "form: short\ntools: [{{name: t, {tool}}}]\nrules: [{{condition: '{condition}', decision: allow}}]"
        ))
    };
    assert_one(&lint("schema: {properties: {a: {}}}", "args.b > 1"), "does not list `b`; check the spelling");
    for closed in ["inputs: {}", "schema: {properties: {a: {}}, additionalProperties: false}"] {
        assert_one(&lint(closed, "args.b > 1"), "`t` declares no `b`, so the condition of `rule-1` fails");
        assert_eq!(lint(closed, r#""b" in args && args.b > 1"#), [""; 0]);
    }
    for open in ["category: read", "schema: {type: object}", "schema: {properties: {a: {}}, required: [b]}"] {
        assert_eq!(lint(open, "args.b > 1"), [""; 0], "{open}");
    }
}

#[test]
fn a_short_bundle_without_its_form_gets_one_error() {
    for source in [
        "tools: [t]",
        "name: n\ntools: [{name: t}]\nrules: [{decision: allow}]",
        "tools: [{name: t, class: c}]\nrules: [{decision: allow}]",
        "name: n\nversion: 1\ntools: [{name: t, class: c, action: a}]\nrules: [{tool: t, decision: allow}]",
    ] {
        assert_one(&errors(source), "add `form: short`");
    }
    let full = "name: n\nversion: 1\ntools: [{name: t, class: c, action: a}, {name: u, action: a}]\nrules: [{id: r, match: {}, decision: allow}]";
    assert_one(&errors(full), "needs the key `class`");
    assert!(!errors("form: full\ntools: [t]").concat().contains("form: short"));
}

#[test]
fn a_name_that_a_clause_cannot_read_gets_one_error() {
    for (name, expression) in [
        ("end_user", "result.owner == end_user"),
        ("run", "run.id == 1"),
        ("facts", "has(facts.f)"),
        ("identity", "identity.issuer == 1"),
        ("said", "said(args.a)"),
        ("run", "args.a.all(run, run.calls > 0)"),
    ] {
        for clause in ["key: 'X'", "key: args.a, when: 'X'", "key: args.a, value: 'X'", "key: args.a, value: {a: 'X'}"]
        {
            let tool = format!(
                "{{name: t, remember: [{{fact: f, {}}}], forget: [{{fact: f, key: args.a}}]}}",
                clause.replace('X', expression)
            );
            let wanted =
                format!("`{name}` is not available in `remember`, `forget` or `usage` (use one of args, result;");
            assert_one(&errors(&format!("form: short\ntools: [{tool}]")), &wanted);
        }
    }
    let variable = "form: short\ntools: [{name: t, remember: [{fact: f, value: 'result.map(facts, facts.a)'}]}]";
    assert_eq!(errors(variable), [""; 0]);
}

#[test]
fn lint_finds_a_writer_by_its_name() {
    let lint = |writer: &str, rule: &str| {
        let reader = "{name: crm.list_contacts, remember: [{fact: known, each: result, key: item.email}]}";
        warnings(&format!("form: short\ntools: [{reader}, send, {writer}]\nrules: [{rule}, {{decision: allow}}]"))
    };
    let allow = "{tool: send, condition: args.to in facts.known, decision: allow}, {tool: send, decision: deny}";
    let deny = "{tool: send, condition: '!(args.to in facts.known)', decision: deny}";
    for rule in [allow, deny] {
        for writer in ["add_contact", "crm.createNewContact", "contacts.update", "add_known_address"] {
            assert_one(&lint(writer, rule), &format!("`{writer}` is always allowed"));
        }
        for harmless in [
            "get_contact",
            "get_contact_store",
            "delete_contact",
            "crm.add_note",
            "add_to_list",
            "{name: add_contact, class: other}",
        ] {
            assert_eq!(lint(harmless, rule), [""; 0], "{harmless}");
        }
        assert_eq!(lint("add_contact", &format!("{rule}, {{tool: add_contact, decision: escalate}}")), [""; 0]);
    }
}

#[test]
fn the_recipes_and_the_support_example_have_no_warnings() {
    let recipes = include_str!("../../../docs/policy/recipes.md").split("```yaml\n").skip(1);
    let recipes = recipes.map(|block| block.split_once("```").unwrap().0);
    for source in recipes.chain([include_str!("../../../examples/support/policy.yaml")]) {
        assert_eq!(warnings(source), [""; 0], "{source}");
    }
}

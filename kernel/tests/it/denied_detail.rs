//! What an agent is told of a denied call: the argument and the rule, never a value.

use assent_kernel::bundle::{Call, NoFacts, compile, detail};
use assent_kernel::denial::Denial;
use assent_kernel::value;

use crate::runaways::world_at;
use crate::support::calls::{activate_baseline, activate_source, in_run, last_decision};
use crate::support::spending::me;
use crate::support::{World, evaluate, tenant};

const BUNDLE: &str = r#"
name: refunds
version: "1"
tools:
  - {name: refund, class: pay, action: refund, inputs: {cents: {type: integer, required: true}, to: {type: string}}}
principals: [{subject: "*", capabilities: [{class: pay, actions: ["*"]}]}]
contract:
  - {id: ceiling, tools: [refund], hard: true, require: [{argument: cents, op: "<=", value: 5000}]}
rules:
  - {id: own, match: {tool: refund, parameters: {to: {in: [me]}}}, decision: deny, reason: Nobody refunds to themselves.}
  - {id: round, match: {tool: refund, parameters: {cents: {in: [100]}}}, decision: deny}
  - {id: rest, match: {}, decision: allow}
"#;

/// The detail of a call as its decision would have it.
fn said(inputs: &str) -> Option<String> {
    use assent_kernel::reason::ReasonCode::{ArgumentsInvalid, InputsNotJson};
    let bundle = compile(BUNDLE.as_bytes()).unwrap();
    let tool = bundle.tool("refund").unwrap();
    let Ok(args) = value::parse_object(inputs.as_bytes()) else {
        return detail(Some(&bundle), "refund", inputs.as_bytes(), &[InputsNotJson], &[]);
    };
    if tool.check_arguments(&args).is_err() {
        return detail(Some(&bundle), "refund", inputs.as_bytes(), &[ArgumentsInvalid], &[]);
    }
    let outcome = bundle.evaluate_with(&Call { subject: "s", tool, args: &args }, &NoFacts);
    let rules: Vec<String> = outcome.rules.iter().map(ToString::to_string).collect();
    detail(Some(&bundle), "refund", inputs.as_bytes(), &outcome.codes, &rules)
}

#[test]
fn each_kind_of_denial_says_what_to_change() {
    for (inputs, words) in [
        ("{\"cents\": 5", "expected"),
        ("[]", "send one JSON object"),
        ("{\"cents\": \"5\"}", "make `cents` a value of type integer"),
        ("{}", "add the required argument `cents`"),
        ("{\"cents\": 9999}", "ceiling does not allow this `cents`"),
        ("{\"cents\": 5, \"to\": \"me\"}", "own: Nobody refunds to themselves."),
        ("{\"cents\": 100, \"to\": \"you\"}", "round denies it because of `cents`"),
    ] {
        let said = said(inputs).unwrap_or_else(|| panic!("{inputs}: nothing is said"));
        assert!(said.contains(words) && !said.contains("9999"), "{inputs}: {said}");
    }
}

#[test]
fn a_rule_that_cannot_compare_an_argument_says_so() {
    let source = r#"
name: odd
version: "1"
tools: [{name: pay, class: any, action: do, schema: {type: object}}]
principals: [{subject: "*", capabilities: [{class: any, actions: ["*"]}]}]
rules:
  - {id: large, match: {parameters: {amount: {min: 1000}}}, decision: deny, reason: too large}
  - {id: private, match: {parameters: {path: {within: [/private]}}}, decision: deny, reason: private}
"#;
    let bundle = compile(source.as_bytes()).unwrap();
    for (rule, inputs, words) in [
        ("large", r#"{"amount": 1000}"#, "large: too large"),
        ("large", r#"{"amount": "33.3"}"#, "`amount` is not a number (the rule's reason: too large)"),
        ("large", "{}", "cannot check the call: `amount` is missing"),
        ("private", r#"{"path": "ok.txt"}"#, "`path` is not an absolute path"),
    ] {
        let said = detail(Some(&bundle), "pay", inputs.as_bytes(), &[], &[rule.to_owned()]).unwrap();
        assert!(said.contains(words), "{inputs}: {said}");
    }
}

#[test]
fn a_pattern_that_was_not_searched_is_not_reported_as_a_match() {
    let prose = "some ordinary prose ".repeat(3_000);
    let decide = |boundary: &str, text: &str| {
        let pattern = format!("pattern: '(?i)(^|{boundary})(secret|password|café|été|пароль)({boundary}|$)'");
        let bundle = compile(BUNDLE.replace("in: [me]", &pattern).as_bytes()).unwrap();
        let inputs = format!(r#"{{"cents": 5, "to": "{text}"}}"#);
        let args = value::parse_object(inputs.as_bytes()).unwrap();
        let outcome =
            bundle.evaluate_with(&Call { subject: "s", tool: bundle.tool("refund").unwrap(), args: &args }, &NoFacts);
        let rules: Vec<String> = outcome.rules.iter().map(ToString::to_string).collect();
        detail(Some(&bundle), "refund", inputs.as_bytes(), &outcome.codes, &rules)
    };
    // Prose repeats its transitions, but here nearly every byte takes a new one.
    let mut dice = crate::support::Dice(65);
    let noise: String = (0..60_000).map(|_| dice.pick(&['a', 'b'])).collect();
    assert!(decide(r"a[ab]{60}\W", &noise).unwrap().contains("work budget"));
    assert_eq!(decide(r"\W", &prose), None);
    // The boundary that the linter recommends.
    assert_eq!(decide("[^a-zà-ÿа-яё]", &prose), None);
    assert!(decide("[^a-zà-ÿа-яё]", "«Пароль»").unwrap().starts_with("own: Nobody"));
    assert!(decide("[^a-zà-ÿа-яё]", &prose.repeat(2)).unwrap().contains("at most 64 KiB"));
}

const BOUNDED: &str = r#"
name: bounded
version: "1"
limits: {strikes: 99, repeats: 1}
tools:
  - {name: think, class: any, action: do, schema: {type: object}}
  - {name: sized, class: any, action: do, inputs: {n: {type: integer, min: 1, max: 9}, size: {type: string, enum: [s, m]}}}
  - {name: nested, class: any, action: do, schema: {type: object, properties: {ids: {type: array, items: {pattern: "^a$"}}}}}
  - {name: pay, class: any, action: do, schema: {type: object}}
  - {name: fetch, class: web, action: get, schema: {type: object}}
  - {name: shell, class: shell, action: exec}
  - {name: orphan, class: any, action: do}
  - {name: banned, class: any, action: do}
  - {name: trap, class: any, action: do}
principals:
  - {subject: "*", capabilities: [{class: any, actions: [do]}, {class: web, actions: [get], constraints: {hosts: ["*.example.com"]}}]}
behaviour: [{id: trapped, steps: [{tool: trap}], action: restrict}]
contract:
  - {id: day, tools: [pay], reason: ask finance, require: [{sum: cents, op: "<=", value: 50, per: day}]}
rules:
  - {id: seen, match: {tool: think, parameters: {step: {min: 1, max: 3}}}, decision: allow}
  - {id: rest, match: {tool: [sized, nested, pay, fetch, shell, banned, trap]}, decision: allow}
"#;

/// The detail that a node answers with.
fn answered(world: &mut World, run_id: &str, tool: &str, inputs: &str) -> String {
    let command = world.command(me(), evaluate(in_run(tool, inputs, run_id)));
    let entry = world.apply(vec![command]).entries.pop().unwrap();
    let payload =
        |role: &str| Some(entry.payloads.iter().find(|payload| payload.role == role)?.open().ok()?.bytes.to_vec());
    let denial =
        Denial { tenant: &tenant("acme"), run_id: Some(run_id), decision: &last_decision(world), payload: &payload };
    denial.detail(&world.state).unwrap()
}

#[test]
fn a_denial_names_the_argument_and_bound_or_the_rule_and_reason() {
    let mut world = world_at(12, "");
    activate_source(&mut world, BOUNDED);
    let baseline = "{name: base, version: 1, tools: [{name: banned, class: any, action: do}], \
        rules: [{id: ban, match: {tool: banned}, decision: deny, reason: not here}]}";
    activate_baseline(&mut world, baseline);
    for (tool, inputs, words) in [
        ("think", r#"{"step":4}"#, "seen applies only if `step` is at least 1 and at most 3"),
        ("think", r#"{"step":4}"#, "`limits.repeats` is 1"),
        ("orphan", "{}", "no rule allows `orphan`"),
        ("sized", r#"{"n":10,"size":null}"#, "`n` within its declared range: at least 1 and at most 9"),
        ("sized", r#"{"size":"xl"}"#, r#"`size`: one of "s", "m""#),
        ("nested", r#"{"ids":["b"]}"#, "`ids/0` match its declared pattern: a string that matches ^a$"),
        ("pay", r#"{"cents":51}"#, "(the sum of `cents` per day must be at most 50): ask finance"),
        ("fetch", r#"{"url":"https://example.org/"}"#, "`url` must be a URL on *.example.com"),
        ("shell", "{}", "needs a capability for class shell with the actions exec"),
        ("banned", "{}", "ban of the operator's baseline: not here"),
        ("trap", "{}", "the behaviour rule trapped forbids this sequence"),
        ("sized", "{}", "restricted to reading by a behaviour rule"),
    ] {
        let said = answered(&mut world, "run-1", tool, inputs);
        assert!(said.contains(words), "{tool} {inputs}: {said}");
    }
}

#[test]
fn a_restriction_is_announced_and_names_the_command_that_lifts_it() {
    let mut world = world_at(12, "limits: {strikes: 3}");
    for (run_id, arguments) in [("job-42", "job-42 normal --tenant acme"), ("#1", "--tenant acme -- '#1' normal")] {
        let mut said = |tool| answered(&mut world, run_id, tool, "{}");
        let restricted = format!(
            "the run is restricted to reading after 3 strikes for denied calls (`limits.strikes`); \
             an admin can lift the restriction with `assent run set-mode {arguments}`"
        );
        assert_eq!(said("wipe"), "keep denies it");
        assert!(said("wipe").contains("one more denial restricts this run"));
        assert_eq!(said("wipe"), format!("keep denies it; {restricted}"));
        assert_eq!(said("edit"), restricted);
    }
}

#[test]
fn a_baseline_rule_is_named_once_if_the_tenant_uses_its_id() {
    let mut world = world_at(12, "");
    activate_source(&mut world, BUNDLE);
    activate_baseline(&mut world, "{name: base, version: 1, rules: [{id: rest, match: {}, decision: deny}]}");
    let said = answered(&mut world, "run-1", "refund", r#"{"cents":5,"to":"you"}"#);
    assert_eq!(said.matches("rest of the operator's baseline").count(), 1, "{said}");
}

//! Kernel version 12: path roots, case variants of argument names, releases that honour writes, and steps that open runs. The decision table has the
//! policy cases; these tests cover the change of version, replay, and what a scenario cannot express.

use assent_kernel::bundle::{Sensitivity, compile, detail_in_context};
use assent_kernel::command::{
    CallContext, CommandBody, ControlCommand, Evaluate, MemoryCommand, MemoryRead, MemoryRelease, MemoryTarget,
    MemoryWrite, OfferedSource, RetrievedItem, RunCommand, RunRequest,
};
use assent_kernel::event::{DETAIL_ROLE, PolicyDetail};
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::RunCounters;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::taint::TaintSource;
use assent_kernel::terms::run::StepKind;
use assent_kernel::verdict::Verdict::{Allow, Escalate};
use assent_ledger::ids::NodeId;

use crate::approvals::{heard, person, wait_for, yes};
use crate::memory::{act, ask as access, kept, write};
use crate::support::calls::{activate_baseline, activate_source, ask, decide, denied, last_decision, run_record};
use crate::support::runs::label;
use crate::support::spending::me;
use crate::support::*;
use crate::version_5::replays;

const SOURCE: &str = "
name: twelve
version: 1
unknown_tools: observe
tools:
  - {name: file, class: any, action: do, schema: {type: object}}
  - {name: sized, class: any, action: do, schema: {type: object}}
  - {name: pay, class: any, action: do, schema: {type: object, properties: {Force: {type: boolean}}}}
  - {name: redirected, class: any, action: do, schema: {type: object}}
principals: [{subject: 'agent-*', capabilities: [{class: any, actions: [do]}]}]
memory: [{namespace: store, readers: ['*'], writers: ['*'], labels: []}]
contract:
  - id: small-and-public
    tools: [sized]
    require: [{argument: path, op: within, value: /public}, {argument: size, op: '<', value: 9}]
rules:
  - {id: private, match: {tool: file, parameters: {path: {within: /srv/private}}}, decision: deny}
  - {id: shared, match: {tool: file, parameters: {path: {within: /shared}}}, decision: escalate}
  - {id: large, match: {tool: pay, parameters: {/body/amount: {min: 100}}}, decision: deny}
  - {id: redirect, match: {tool: redirected}, decision: compute, compute: {tool: pay}}
  - {id: rest, match: {toolClass: any}, decision: allow}
";

pub(super) fn activate_version(world: &mut World, version: u32) {
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    world.must(operator(), control(ControlCommand::ActivateKernelVersion { version, supports }));
}

fn world_at(version: u32) -> World {
    let mut world = crate::approvals::world(1_201);
    activate_version(&mut world, version);
    activate_source(&mut world, SOURCE);
    world
}

fn rooted(path: &str, roots: &[&str]) -> Evaluate {
    let mut call = call("file", &format!(r#"{{"path":"{path}"}}"#));
    roots.iter().for_each(|root| call.context.add_path_root(root));
    call
}

#[test]
fn path_roots_need_version_12_and_survive_an_approval() {
    let mut world = world_at(11);
    let roots = ["/", "/srv"];
    assert_eq!(world.refused(me(), evaluate(rooted("public/a", &roots))), Refusal::NeedsKernel { version: 12 });
    activate_version(&mut world, 12);
    assert_eq!(decide(&mut world, rooted("public/a", &roots)).verdict, Allow);
    for call in [rooted("private/a", &roots), rooted("public/a", &[])] {
        assert_eq!(decide(&mut world, call).rules.unwrap().shown, ["private"]);
    }
    let (_, approval) = wait_for(&mut world, rooted("shared/a", &roots));
    let (_, other) = wait_for(&mut world, rooted("shared/a", &["/"]));
    assert_ne!(approval, other, "a call with other roots is another call");
    world.through_snapshot();
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)), (Allow, Approved, true));
    assert_eq!(last_decision(&world).verdict, Allow);
    assert_eq!(decide(&mut world, rooted("shared/a", &["/"])).verdict, Escalate);
    replays(&world);
}

#[test]
fn the_detail_of_a_denial_uses_the_path_roots() {
    let (bundle, mut context) = (compile(SOURCE.as_bytes()).unwrap(), CallContext::default());
    context.add_path_root("/");
    let call = ("sized", &br#"{"path":"public/a","size":9}"#[..], &context);
    let detail = detail_in_context(Some(&bundle), call, &[ContractViolated], &["small-and-public".into()]);
    assert_eq!(detail.as_deref(), Some("small-and-public does not allow this `size` (`size` must be less than 9)"));
}

/// The message that is recorded with the denial of a call.
fn message(world: &mut World, tool: &str, inputs: &str) -> String {
    let command = world.command(me(), evaluate(call(tool, inputs)));
    let applied = world.apply(vec![command]);
    let payload = applied.entries.last().unwrap().payloads.iter().find(|payload| payload.role == DETAIL_ROLE);
    PolicyDetail::read(&payload.unwrap().open().unwrap().bytes).unwrap().reasons.remove(0)
}

#[test]
fn a_case_variant_is_denied_from_version_12_on_in_every_layer() {
    const VARIANT: &str = r#"{"body":{"amount":1,"Amount":500}}"#;
    let mut world = world_at(11);
    assert_eq!(ask(&mut world, "pay", VARIANT).verdict, Allow);
    activate_version(&mut world, 12);
    let expected = "rename or remove `body/Amount`: it differs only by letter case from `amount`";
    assert_eq!(message(&mut world, "pay", VARIANT), expected);
    denied(&last_decision(&world), &[ArgumentsInvalid]);
    denied(&ask(&mut world, "redirected", VARIANT), &[ArgumentsInvalid, ComputeRejected]);
    assert_eq!(run_record(&world, "run-1").counters.calls, 2);

    let forced = r#"{"body":{"amount":1},"Force":true}"#;
    assert_eq!(ask(&mut world, "pay", forced).verdict, Allow);
    let rule = "{id: no-force, match: {}, condition: 'has(args.force)', decision: deny}";
    activate_baseline(&mut world, &format!("name: base\nversion: 1\nrules: [{rule}]"));
    // The tenant's own spelling does not hide an argument from the baseline, and neither does an undeclared tool.
    denied(&ask(&mut world, "pay", forced), &[ArgumentsInvalid]);
    assert!(message(&mut world, "undeclared", forced).contains("`Force`"));
    denied(&last_decision(&world), &[UnknownTool, ArgumentsInvalid]);
    assert_eq!(ask(&mut world, "undeclared", VARIANT).effective, Allow);
    replays(&world);
}

#[test]
fn another_name_of_a_query_parameter_is_denied_from_version_13_on() {
    let mut world = world_at(12);
    let rule = "{id: q, match: {}, condition: \"('ids[]' in args || 'user.id' in args) && 'f[a]' in args && 'r[0][a]' in args\", decision: deny}";
    activate_baseline(&mut world, &format!("name: base\nversion: 1\nrules: [{rule}]"));
    let call = |members: &str| format!(r#"{{"body":{{"amount":1}},{members}}}"#);
    assert_eq!(ask(&mut world, "pay", &call(r#""ids":0"#)).verdict, Allow);
    activate_version(&mut world, 13);
    let expected = "rename or remove `ids`: services may read it as `ids[]`";
    assert_eq!(message(&mut world, "pay", &call(r#""ids":0"#)), expected);
    for members in [
        r#""IDS[0]":0"#,
        r#""ids":0,"ids[]":null"#,
        r#""user_id":0"#,
        r#""user id[]":0"#,
        r#""r[][a]":0"#,
        r#""user[id]":0"#,
        r#""f.a":0"#,
    ] {
        denied(&ask(&mut world, "pay", &call(members)), &[ArgumentsInvalid]);
    }
    for members in [r#""ids[]":[0],"user.id":0"#, r#""f":0,"f[b]":0,"user":0,"ids[x]":0"#] {
        assert_eq!(ask(&mut world, "pay", &call(members)).verdict, Allow, "{members}");
    }
    replays(&world);
}

/// A `rego` section that denies if the condition holds. `other` is another module of the package.
pub(super) fn with_rego(more: &str, other: &str, condition: &str) -> String {
    let module = format!("package assent\ndefault decision := true\ndecision := false if {{ {condition} }}\n");
    let other = format!("package assent\n{other}\n");
    format!("rego: {{modules: [{{file: a.rego, source: {other:?}}}, {{file: b.rego, source: {module:?}}}], {more}}}\n")
}

#[test]
fn a_variant_of_a_name_that_rego_reads_is_denied_from_version_13_on() {
    const PAIR: &str = r#"{"q":{"page":1,"PAGE":2}}"#;
    const OPEN: &str = "name: open\nversion: 1\ntools: [{name: pay, class: any, action: do, schema: {type: object}}]
principals: [{subject: agent-1, capabilities: [{class: any, actions: [do]}]}]\n";
    // The last column says whether the policy may compute the names in `q`.
    for (more, other, condition, computes) in [
        ("", "", "input.args.q.amount > 9", false),
        ("", "", r#"input["args"].q["amount"] > 9"#, false),
        ("", "import input.args.q", "q.amount > 9", false),
        ("", "import input as call", "call.args.q.amount > 9", false),
        ("", "", r#"object.get(input.args.q, "amount", 0) > 9"#, false),
        ("", "", r#"object.get(input, ["args", "q", "amount"], 0) > 9"#, false),
        ("input: {call: {given: input.args}}", "", "input.call.given.q.amount > 9", false),
        ("input: {call: [input.args.q]}", "", "input.call[0].amount > 9", true),
        ("", "", "args := input.args; args.q.amount > 9", true),
        ("", "", "input.args[_].amount > 9", true),
        ("", "import input.args.other as it\nlarge(it) if it.amount > 9", "large(input.args.q)", true),
        ("", "", r#"key := "q"; object.get(input.args, [key, "amount"], 0) > 9"#, true),
        ("data: {page: 9}", "given := input.args", "data.assent.given.q.amount > data.page", true),
        ("", "", "some [input.subject] in [[input.subject]]; input.args.q.amount > 9", true),
        ("", "", r#"object.get(object.get(input.args, "q", {}), "amount", 0) > 9"#, true),
        ("", "large(it) if it.amount > 9", "large(input.args.q)", true),
    ] {
        let mut world = world_at(12);
        activate_source(&mut world, &format!("{OPEN}{}", with_rego(more, other, condition)));
        for inputs in [r#"{"q":{"Amount":10}}"#, PAIR] {
            assert_eq!(ask(&mut world, "pay", inputs).verdict, Allow, "{condition}");
        }
        activate_version(&mut world, 13);
        denied(&ask(&mut world, "pay", r#"{"q":{"amount":10}}"#), &[RegoDenied]);
        let expected = "rename or remove `q/Amount`: it differs only by letter case from `amount`";
        assert_eq!(message(&mut world, "pay", r#"{"q":{"Amount":10}}"#), expected, "{condition}");
        assert_eq!(ask(&mut world, "pay", r#"{"q":{"amount":1,"Page":1},"Input":1}"#).verdict, Allow, "{condition}");
        assert_eq!(ask(&mut world, "pay", PAIR).verdict != Allow, computes, "{condition}");
        replays(&world);
    }
}

#[test]
fn the_names_that_rego_reads_exempt_no_spelling_and_count_in_the_baseline() {
    let mut world = world_at(13);
    let rego = with_rego("", "", "input.args.body.Amount < 0; input.args.force; input.args[\"ids[]\"]");
    activate_source(&mut world, &format!("{SOURCE}{rego}"));
    denied(&ask(&mut world, "pay", r#"{"body":{"Amount":500}}"#), &[ArgumentsInvalid]);
    denied(&ask(&mut world, "pay", r#"{"body":{"amount":1},"ids":0}"#), &[ArgumentsInvalid]);
    // The tool declares this spelling.
    let forced = r#"{"body":{"amount":1},"Force":true}"#;
    assert_eq!(ask(&mut world, "pay", forced).verdict, Allow);
    activate_baseline(&mut world, &format!("name: base\nversion: 1\n{}", with_rego("", "", "input.args.force")));
    denied(&ask(&mut world, "pay", forced), &[ArgumentsInvalid]);
}

#[test]
fn a_variant_of_a_baseline_name_is_reported_before_a_closed_schema_from_version_13_on() {
    let source = "name: closed\nversion: 1
tools: [{name: pay, class: any, action: do, schema: {properties: {id: {}}, additionalProperties: false}}]
principals: [{subject: agent-1, capabilities: [{class: any, actions: [do]}]}]";
    let mut world = world_at(12);
    activate_source(&mut world, source);
    let rule = "{id: large, match: {}, condition: 'has(args.amount) && args.amount > 9', decision: deny}";
    activate_baseline(&mut world, &format!("name: base\nversion: 1\nrules: [{rule}]"));
    let is_variant = |world: &mut World| {
        let answer = ask(world, "pay", r#"{"Amount":10}"#);
        denied(&answer, &[ArgumentsInvalid]);
        last_decision(world).effects.baseline.is_some()
    };
    assert!(!is_variant(&mut world));
    activate_version(&mut world, 13);
    assert!(is_variant(&mut world));
    replays(&world);
}

#[test]
fn two_spellings_of_a_name_are_denied_from_version_13_on_where_names_are_computed() {
    let source = "
name: computed
version: 1
tools:
  - {name: indexed, class: any, action: do, schema: {type: object}}
  - {name: other, class: any, action: do, schema: {type: object}}
  - {name: patterned, class: any, action: do, schema: {properties: {q: {patternProperties: {'^a': {maximum: 9}}}}}}
  - {name: both, class: any, action: do, schema: {properties: {q: {properties: {a: {}, A: {}}, patternProperties: {'^a': {}}}}}}
principals: [{subject: 'agent-*', capabilities: [{class: any, actions: [do]}]}]
rules:
  - {id: large, match: {tool: indexed}, condition: \"['a'].exists(k, args.q[k] > 9)\", decision: deny}
  - {id: rest, match: {}, decision: allow}";
    let mut world = world_at(12);
    activate_source(&mut world, source);
    let allowed = |world: &mut World| {
        ["indexed", "patterned", "other", "both"]
            .map(|tool| ask(world, tool, r#"{"q":{"a":1,"A":10},"r":{"b":1,"B":1}}"#).verdict == Allow)
    };
    assert_eq!(allowed(&mut world), [true; 4]);
    activate_version(&mut world, 13);
    assert_eq!(allowed(&mut world), [false, false, true, true]);
    replays(&world);
}

#[test]
fn conflicts_of_spellings_are_counted_and_plain_lookups_are_free() {
    let tool = |n| format!("  - {{name: t{n}, class: any, action: do, schema: {{type: object}}}}\n");
    let rule = |n| {
        format!(
            "  - {{id: r{n}, match: {{tool: t{n}}}, condition: 'args.rows.exists(r, has(r.id))', decision: deny}}\n"
        )
    };
    let (tools, rules): (String, String) = ((0..100).map(tool).collect(), (1..100).map(rule).collect());
    let mut world = world_at(12);
    let principals = "principals: [{subject: agent-1, capabilities: [{class: any, actions: [do]}]}]";
    let rest = "  - {id: rest, match: {}, decision: allow}";
    activate_source(&mut world, &format!("name: many\nversion: 1\n{principals}\ntools:\n{tools}rules:\n{rules}{rest}"));
    let rows = |row: &str, count| format!(r#"{{"rows":[{}]}}"#, vec![row; count].join(","));
    assert_eq!(ask(&mut world, "t0", &rows(r#"{"id":1}"#, 20_000)).verdict, Allow);
    assert_eq!(ask(&mut world, "t0", &rows(r#"{"ID":1}"#, 100)).verdict, Allow);
    denied(&ask(&mut world, "t0", &rows(r#"{"ID":1}"#, 5_000)), &[PolicyBudget]);
}

fn write_external(world: &mut World, key: &str, tainted: bool) {
    let mut write = MemoryWrite { external: true, ttl_seconds: Some(60), ..write("store", key) };
    // A run of its own, so that a label does not reach later writes.
    write.act.run_id = Some(format!("writer-{}", world.index));
    write.labels.extend(tainted.then(|| label(TaintSource::Web, "a.example")));
    assert_eq!(access(world, me(), kept(write)).code, MemoryAllowed);
}

fn release(world: &mut World, id: &str) -> ReasonCode {
    let target = MemoryTarget::Query { content_type: "text/plain".into(), query: b"all".to_vec() };
    let query = MemoryCommand::Read(Box::new(MemoryRead { act: act("store"), target, clearance: None }));
    let query = access(world, me(), query).event_id;
    let items = vec![RetrievedItem { id: id.into(), labels: Vec::new(), classification: Sensitivity::None }];
    access(world, me(), MemoryCommand::Release(Box::new(MemoryRelease { act: act("store"), query, items }))).code
}

fn sweep(world: &mut World) {
    world.clock += 3_600 * SECOND;
    world.must(node(), CommandBody::Tick);
}

#[test]
fn an_external_item_stays_withheld_until_it_is_forgotten_or_written_again() {
    let mut world = world_at(11);
    for (key, tainted) in [("stale", false), ("poisoned", true), ("rewritten", true)] {
        write_external(&mut world, key, tainted);
    }
    assert_eq!(release(&mut world, "poisoned"), MemoryAllowed);
    activate_version(&mut world, 12);
    assert_eq!([release(&mut world, "poisoned"), release(&mut world, "stale")], [MemoryQuarantined, MemoryAllowed]);
    sweep(&mut world);
    for key in ["stale", "poisoned", "rewritten"] {
        assert_eq!(release(&mut world, key), MemoryExpired, "{key}");
    }
    write_external(&mut world, "rewritten", false);
    assert_eq!(release(&mut world, "rewritten"), MemoryAllowed);
    for key in ["stale", "poisoned", "rewritten"] {
        let forget = MemoryCommand::Forget { act: act("store"), key: key.into() };
        assert_eq!(access(&mut world, me(), forget).code, MemoryAllowed, "{key}");
    }
    sweep(&mut world);
    assert_eq!(world.state.records().filter(|(key, _)| matches!(key, StateKey::Memory(..))).count(), 0);
    replays(&world);
}

fn step(run_id: &str, subject: Option<&str>) -> CommandBody {
    CommandBody::Run(Box::new(RunCommand::RecordStep {
        run_id: run_id.into(),
        subject: subject.map(Into::into),
        kind: StepKind::Retrieval,
        source: None,
        labels: vec![label(TaintSource::Web, "a.example")],
        content_type: "text/plain".into(),
        content: b"found".to_vec(),
    }))
}

fn implicit_run(world: &World) -> String {
    match world.state.get(&StateKey::ImplicitRun(tenant("acme"), "agent-1".into())).as_deref() {
        Some(Record::ImplicitRun(known)) => known.run_id.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_step_opens_its_run_from_version_12_on() {
    let mut world = world_at(11);
    assert!(matches!(world.refused(me(), step("", None)), Refusal::Malformed { field: "run_id", .. }));
    assert_eq!(world.refused(me(), step("named", None)), Refusal::RunUnknown);
    // Two commands with one time are not taken for a step that opens its run.
    let open = CommandBody::OpenRun(RunRequest { run_id: "opened".into(), subject: None, parent_run_id: None });
    let (open, mut first) = (world.command(me(), open), world.command(me(), step("opened", None)));
    first.stamp.time = open.stamp.time;
    assert_eq!(world.apply(vec![open, first]).entries.len(), 2);
    activate_version(&mut world, 12);

    let wide = agent("acme", None);
    assert_eq!(world.refused(wide.clone(), step("", None)), Refusal::SubjectMissing);
    assert_eq!(world.refused(wide.clone(), step("named", Some("nobody"))), Refusal::PrincipalUnknown);
    assert_eq!(world.refused(me(), step("named", Some("agent-2"))), Refusal::SubjectMismatch);
    assert_eq!(world.must(wide.clone(), step("named", Some("agent-1"))).1, 2);
    assert_eq!(world.must(wide, step("", Some("agent-1"))).1, 2);
    let run_id = implicit_run(&world);
    for _ in 0..3 {
        world.clock += 20 * 60 * SECOND;
        assert_eq!(world.must(me(), step("", None)).1, 1, "a step keeps the implicit run from becoming idle");
    }
    for run in [run_record(&world, "named"), run_record(&world, &run_id)] {
        assert!(run.taint.is_untrusted());
        assert_eq!(run.counters, RunCounters::default());
    }
    world.clock += 31 * 60 * SECOND;
    assert_eq!(world.must(me(), step("", None)).1, 3);
    assert_ne!(implicit_run(&world), run_id);
    replays(&world);
}

#[test]
fn extended_rego_needs_version_12() {
    for (keys, rules) in [
        ("result: {allow: data.assent.allow}", "allow := true"),
        ("input: input.args", "decision := true"),
        ("", "decision := true\nunused if glob.match(\"*\", [], \"a\")"),
    ] {
        let source = crate::rego_compatibility::source(keys, rules).into_bytes();
        let offer = || CommandBody::OfferBundle(OfferedSource { tenant: tenant("acme"), source: source.clone() });
        assert_eq!(world_at(11).refused(admin("acme"), offer()), Refusal::NeedsKernel { version: 12 });
        world_at(12).must(admin("acme"), offer());
    }
}

//! The JSON Schema of a policy file has the keys and values that the compiler has.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod diffs;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use assent_bundles::starter::SCHEMA;
use assent_kernel::bundle::{compile, diff, presets};
use serde_json::{Value, json};

/// A policy with every kind of mapping and every key that has a fixed set of values.
const COMPLETE: &str = include_str!("../../../../testdata/policy-schema.yaml");
/// A word so unlike any other that the compiler lists all alternatives.
const UNKNOWN: &str = "zzzzzzzzzzzzzzzz";

/// The parts of the schema that are about a value, each with the value's JSON pointer.
fn parts<'a>(root: &'a Value, schema: &'a Value, value: &Value, at: &str, found: &mut Vec<(&'a Value, String)>) {
    let referred = schema["$ref"].as_str().map(|name| root.pointer(&name[1..]).unwrap());
    let branches = ["anyOf", "allOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
    referred.into_iter().chain(branches).for_each(|part| parts(root, part, value, at, found));
    if (value.is_object() && schema["additionalProperties"] == false)
        || (value.is_string() && schema["enum"].is_array())
    {
        found.push((schema, at.to_owned()));
    }
    let members = value.as_object().into_iter().flatten();
    let members = members.map(|(key, member)| {
        (key.clone(), member, schema["properties"].get(key).unwrap_or(&schema["additionalProperties"]))
    });
    let items = value
        .as_array()
        .into_iter()
        .flatten()
        .enumerate()
        .map(|(index, item)| (index.to_string(), item, &schema["items"]));
    for (step, child, part) in members.chain(items).filter(|(.., part)| part.is_object()) {
        parts(root, part, child, &format!("{at}/{step}"), found);
    }
}

/// The words of a closed mapping or an enumeration.
fn words(schema: &Value) -> Option<BTreeSet<String>> {
    match (schema["enum"].as_array(), schema["properties"].as_object()) {
        (Some(values), _) => Some(values.iter().map(|value| value.as_str().unwrap().to_owned()).collect()),
        (_, Some(keys)) if schema["additionalProperties"] == false => Some(keys.keys().cloned().collect()),
        _ => None,
    }
}

fn all_words(schema: &Value, found: &mut BTreeSet<BTreeSet<String>>) {
    found.extend(words(schema));
    let members = schema.as_object().into_iter().flat_map(|members| members.values());
    members.chain(schema.as_array().into_iter().flatten()).for_each(|part| all_words(part, found));
}

/// The compiler's errors and hints after one change.
fn errors(policy: &Value, at: &str, change: impl FnOnce(&mut Value)) -> Vec<String> {
    let mut changed = policy.clone();
    change(changed.pointer_mut(at).unwrap());
    compile(changed.to_string().as_bytes()).err().into_iter().flatten().map(|error| error.in_file("")).collect()
}

#[test]
fn keys_and_values_are_those_of_the_compiler() {
    let (schema, policy): (Value, Value) =
        (serde_json::from_str(SCHEMA).unwrap(), serde_saphyr::from_str(COMPLETE).unwrap());
    assert_eq!(errors(&policy, "", |_| {}), [""; 0]);
    let (mut found, mut unchecked, mut differences) = (Vec::new(), BTreeSet::new(), Vec::new());
    parts(&schema, &schema, &policy, "", &mut found);
    all_words(&schema, &mut unchecked);
    // A sum takes only some of the operators, which the schema does not express.
    for (part, at) in found.into_iter().filter(|(_, at)| at != "/contract/0/require/1/op") {
        let refused =
            errors(
                &policy,
                &at,
                |value| if value.is_object() { value[UNKNOWN] = json!(1) } else { *value = json!(UNKNOWN) },
            );
        let hint = refused
            .iter()
            .find_map(|error| ["known keys: ", "one of "].iter().find_map(|start| error.split_once(start)));
        let known = hint.map(|(_, list)| list.trim_end_matches(')').split(", ").map(str::to_owned).collect());
        let own = words(part).unwrap();
        let is_accepted = |word: &String| {
            let errors = errors(&policy, &at, |value| *value = json!(word));
            !refused.iter().any(|error| errors.contains(&error.replace(UNKNOWN, word)))
        };
        // Some errors do not list the alternatives.
        if !known.map_or_else(|| !refused.is_empty() && own.iter().all(is_accepted), |known: BTreeSet<_>| known == own)
        {
            differences.push(format!("{at}: the schema has {own:?}, the compiler {refused:?}"));
        }
        for key in part["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            if errors(&policy, &at, |value| drop(value.as_object_mut().unwrap().remove(key))).is_empty() {
                differences.push(format!("{at}: the compiler does not require {key}"));
            }
        }
        unchecked.remove(&own);
    }
    assert!(
        differences.is_empty() && unchecked.is_empty(),
        "{differences:#?}\nnot in the complete policy: {unchecked:?}"
    );
}

/// The YAML files and examples under a directory, and the policies inside their test cases.
fn texts(path: &Path, found: &mut Vec<String>) {
    match path.extension().and_then(|extension| extension.to_str()) {
        _ if path.is_dir() => fs::read_dir(path).unwrap().for_each(|entry| texts(&entry.unwrap().path(), found)),
        Some("md") => {
            let page = fs::read_to_string(path).unwrap();
            found.extend(page.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()));
        }
        Some("yaml") => {
            let text = fs::read_to_string(path).unwrap();
            let file: Value = serde_saphyr::from_str(&text).unwrap_or_default();
            let cases = file["scenarios"].as_array().into_iter().flatten();
            found.extend(cases.filter_map(|case| case["bundle_text"].as_str()).map(str::to_owned).chain([text]));
        }
        _ => {}
    }
}

#[test]
fn what_compiles_is_valid() {
    let validator = jsonschema::validator_for(&serde_json::from_str(SCHEMA).unwrap()).unwrap();
    let mut all: Vec<String> =
        presets().iter().map(|preset| preset.source).chain([COMPLETE]).map(str::to_owned).collect();
    for directory in
        ["docs", "examples/fleet/bundles", "kernel/testdata/bundles", "testdata/decisions", "crates/scenario/scenarios"]
    {
        texts(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(directory), &mut all);
    }
    let policies: BTreeSet<String> = all.into_iter().filter(|text| compile(text.as_bytes()).is_ok()).collect();
    let mut errors = BTreeSet::new();
    for text in &policies {
        let policy: Value = serde_saphyr::from_str(text).unwrap();
        errors.extend(validator.iter_errors(&policy).map(|error| format!("{}: {error}", error.instance_path())));
    }
    assert!(policies.len() > 30 && errors.is_empty(), "{} policies: {errors:#?}", policies.len());
    assert!(!validator.is_valid(&json!({"name": "a", "version": "1", "mode": "enforcing"})));
    for (form, is_valid) in [("short", true), ("full", false)] {
        let rules = json!([{"tool": "t", "decision": "allow"}]);
        for policy in
            [json!({"form": form}), json!({"form": form, "name": "a", "version": "1", "tools": ["t"], "rules": rules})]
        {
            assert_eq!(
                (validator.is_valid(&policy), compile(policy.to_string().as_bytes()).is_ok()),
                (is_valid, is_valid),
                "{policy}"
            );
        }
    }
}

#[test]
fn writing_out_the_short_form_changes_nothing() {
    for principals in
        ["[]", "[{subject: ann, roles: [lead]}]", "[{subject: ann, capabilities: [{class: tool, actions: [call]}]}]"]
    {
        let rules = "[{tool: a, decision: deny}, {id: own, match: {tool: b}, decision: deny}, {decision: allow}]";
        let source = format!("{{form: short, tools: [a, {{name: b}}], principals: {principals}, rules: {rules}}}");
        let mut policy = serde_saphyr::from_str(&source).unwrap();
        assent_bundles::short::expand(&mut policy);
        assert_eq!((&policy["tools"][0]["name"], &policy["rules"][2]["id"]), (&json!("a"), &json!("rule-3")));
        assert_eq!(diff(source.as_bytes(), json!(policy).to_string().as_bytes()), Ok(Vec::new()));
    }
}

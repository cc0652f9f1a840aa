//! The defaults of `form: short`, for programs that read a policy's YAML themselves.

use serde_json::{Map, Value, json};

/// Writes out the name, the tools' names, the rules' ids and matches, and the subject `*`, as the compiler does. The meaning is unchanged.
pub fn expand(policy: &mut Map<String, Value>) {
    if policy.get("form").is_none_or(|form| form != "short") {
        return;
    }
    policy.entry("name").or_insert(json!("policy"));
    for tool in items(policy, "tools").filter(|tool| !tool.is_object()) {
        *tool = json!({"name": tool});
    }
    for (rule, number) in items(policy, "rules").filter_map(Value::as_object_mut).zip(1..) {
        rule.entry("id").or_insert(json!(format!("rule-{number}")));
        if !rule.contains_key("match") {
            let tool = Map::from_iter(rule.remove_entry("tool"));
            rule.insert("match".to_owned(), tool.into());
        }
    }
    let replaces_default = |principal: &mut Value| {
        principal.get("capabilities").is_some() || principal.get("subject").is_some_and(|subject| subject == "*")
    };
    if !items(policy, "principals").any(replaces_default) {
        let principals = items(policy, "principals").map(Value::take).chain([json!({"subject": "*"})]).collect();
        policy.insert("principals".to_owned(), principals);
    }
}

fn items<'a>(policy: &'a mut Map<String, Value>, section: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    policy.get_mut(section).and_then(Value::as_array_mut).into_iter().flatten()
}

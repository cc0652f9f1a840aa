//! The members of the input document (`docs/schemas/rego-input.json`), and suggestions for paths that it lacks.

use crate::bundle::error::nearest_hint;

/// Every member that is not a closed object.
#[rustfmt::skip]
const LEAVES: [&str; 22] = [
    "args", "chain", "context.labels", "context.risk_milli", "end_user", "environment", "facts", "identity.claims",
    "identity.issuer", "run.calls", "run.denied", "run.egress",
    "run.mode", "run.sensitive_reads", "subject", "taint", "time_ns", "tool.actions", "tool.category", "tool.class",
    "tool.name", "tool.risk_tier",
];
/// Names that policies written for other systems commonly use.
const SYNONYMS: [(&str, &[&str]); 3] = [
    ("args", &["arguments", "parameters", "params", "inputs", "tool_input", "tool_args"]),
    ("subject", &["user", "agent", "agent_id", "caller", "principal", "actor"]),
    ("tool.name", &["action", "name"]),
];

/// A hint if the path below `input` never exists. Names of arguments and claims are not checked.
pub(super) fn unknown(path: &[String]) -> Option<String> {
    let first = path.first()?;
    let exists = |leaf: &&str| {
        let is_list = ["chain", "context.labels", "taint", "tool.actions"].contains(leaf);
        let below = path.get(leaf.split('.').count()..).unwrap_or_default();
        let is_element = is_list && matches!(below, [index] if index.parse::<usize>().is_ok());
        leaf.split('.').zip(path).all(|(known, step)| known == step)
            && (below.is_empty() || ["args", "facts", "identity.claims"].contains(leaf) || is_element)
    };
    if LEAVES.iter().any(exists) {
        return None;
    }
    let known = LEAVES.map(|leaf| format!("input.{leaf}"));
    let synonym = SYNONYMS.iter().find(|(_, names)| names.contains(&first.as_str()));
    let hint = synonym
        .map(|(leaf, _)| format!("did you mean `input.{leaf}`?"))
        .or_else(|| nearest_hint(&format!("input.{}", path.join(".")), known.iter().map(String::as_str)));
    Some(
        hint.unwrap_or_else(|| "use a member of docs/schemas/rego-input.json, or define it in `rego.input`".to_owned()),
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]

    fn leaves(prefix: &str, schema: &serde_json::Value) -> Vec<String> {
        let Some(members) = schema.get("properties") else { return vec![prefix.trim_start_matches('.').to_owned()] };
        members
            .as_object()
            .unwrap()
            .iter()
            .flat_map(|(name, inner)| leaves(&format!("{prefix}.{name}"), inner))
            .collect()
    }

    #[test]
    fn the_members_are_those_of_the_schema() {
        let schema = serde_json::from_str(include_str!("../../../../docs/schemas/rego-input.json")).unwrap();
        assert_eq!(leaves("", &schema), super::LEAVES);
    }
}

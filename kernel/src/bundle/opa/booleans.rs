//! Finds words in YAML data that OPA reads as booleans (YAML 1.1) and Assent reads as strings (YAML 1.2).

use super::Members;
use crate::bundle::error::Diagnostics;
use crate::bundle::meaning::Meaning;
use crate::bundle::source::{self, Node, NodeKind};

/// One warning for each data file that has such a value.
pub(super) fn warnings(members: &Members, meaning: Meaning) -> Vec<String> {
    let is_yaml = |path: &str| matches!(path.rsplit('/').next(), Some("data.yaml" | "data.yml"));
    let warning = |(path, content): (&String, &Vec<u8>)| {
        let root = source::parse(content, &mut Diagnostics::of(meaning))?;
        let (node, word) = first(&root)?;
        Some(format!(
            "{path}:{}:{}: `{word}` is a string here but a boolean in OPA (write true or false, or quote it)",
            node.at.line, node.at.column
        ))
    };
    members.iter().filter(|(path, _)| is_yaml(path)).filter_map(warning).collect()
}

fn first(node: &Node) -> Option<(&Node, &str)> {
    match &node.kind {
        NodeKind::Scalar { text, plain } => {
            let is_word = ["yes", "no", "on", "off", "y", "n"].iter().any(|word| text.eq_ignore_ascii_case(word));
            (*plain && is_word).then_some((node, text.as_str()))
        }
        NodeKind::List(items) => items.iter().find_map(first),
        NodeKind::Map(members) => members.iter().find_map(|(_, value)| first(value)),
    }
}

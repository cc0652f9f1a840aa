//! A tool's `summary`: one line for approvers, with placeholders for arguments. No decision reads it.

use super::error::{BundleErrorKind, Diagnostics};
use super::fields::text;
use super::source::Node;
use super::tool::Tool;

const BYTES_MAX: usize = 200;

/// Reports a summary that readers could not fill in.
pub(super) fn check(node: &Node, tool: &Tool, d: &mut Diagnostics) {
    if let Some(message) = text(node, "summary", d).and_then(|summary| fault(summary, tool)) {
        let hint = "write it like \"Refund €{amount:money} for order {order.id}\"; the formats are money and cents";
        d.error_hint(node.at, BundleErrorKind::InvalidValue, message, hint);
    }
}

fn fault(summary: &str, tool: &Tool) -> Option<String> {
    if summary.is_empty() || summary.len() > BYTES_MAX || summary.contains(char::is_control) {
        return Some(format!("`summary` must be one line of 1 to {BYTES_MAX} bytes"));
    }
    let unmatched = || Some("`summary` has an unmatched brace".to_owned());
    let mut parts = summary.split('{');
    if parts.next().is_some_and(|start| start.contains('}')) {
        return unmatched();
    }
    parts.find_map(|part| {
        let Some((placeholder, _)) = part.split_once('}').filter(|(_, rest)| !rest.contains('}')) else {
            return unmatched();
        };
        let path = [":money", ":cents"].iter().find_map(|format| placeholder.strip_suffix(format));
        let path = path.unwrap_or(placeholder);
        let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
        let argument = path.split('.').next().unwrap_or_default();
        if !path.split('.').all(is_name) {
            Some(format!("`{{{placeholder}}}` in `summary` is not a placeholder"))
        } else if tool.requires(argument).is_none() && !tool.accepts_undeclared() {
            Some(format!("`summary` shows `{argument}`, which `{}` does not declare", tool.name))
        } else {
            None
        }
    })
}

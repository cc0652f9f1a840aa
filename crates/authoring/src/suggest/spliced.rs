//! Inserts a suggestion's additions into the active bundle's own text, so that its comments and layout stay and its diff is short.

use super::bounds::UNBOUNDED;

/// The starts of the comments at the top of an earlier suggestion, which are out of date.
const OLD_COMMENTS: [&str; 4] = ["# The bundle that is active in ", "# Read each of them, ", "# Left out: ", UNBOUNDED];

/// The text that a suggestion adds, as list items indented by two spaces.
pub struct Additions {
    /// Items of `contract`.
    pub contract: String,
    /// Items of `rules`, which come first.
    pub rules: String,
}

/// The source with these settings and additions. It handles block-style YAML only, so the caller must check the result's meaning.
pub fn spliced(source: &str, settings: &[(&str, String)], additions: &Additions) -> String {
    let is_current = |line: &&str| !OLD_COMMENTS.iter().any(|start| line.starts_with(start));
    let mut lines: Vec<String> = source.lines().filter(is_current).map(str::to_owned).collect();
    let mut next = 0;
    for (key, value) in settings {
        let setting = format!("{key}: {value}");
        match position(&lines, key) {
            Some(at) => {
                lines.splice(at..=at, [setting]);
                next = at + 1;
            }
            None => {
                lines.insert(next, setting);
                next += 1;
            }
        }
    }
    insert(&mut lines, "contract", &additions.contract);
    insert(&mut lines, "rules", &additions.rules);
    lines.join("\n") + "\n"
}

/// The line of a top-level key.
fn position(lines: &[String], key: &str) -> Option<usize> {
    lines.iter().position(|line| line.strip_prefix(key).is_some_and(|rest| rest.starts_with(':')))
}

/// Puts items at the start of a section, with the indentation of its other items.
fn insert(lines: &mut Vec<String>, section: &str, items: &str) {
    if items.is_empty() {
        return;
    }
    lines.retain(|line| *line != format!("{section}: []"));
    let header = position(lines, section).unwrap_or_else(|| {
        lines.push(format!("{section}:"));
        lines.len() - 1
    });
    let first = lines.iter().skip(header + 1).find(|line| !line.trim().is_empty() && !line.trim().starts_with('#'));
    let indent = first.filter(|line| line.trim().starts_with('-')).and_then(|line| line.find('-')).unwrap_or(2);
    let items = items.lines().map(|item| " ".repeat(indent) + item.strip_prefix("  ").unwrap_or(item));
    lines.splice(header + 1..header + 1, items);
}

//! The form that each bound of a tool takes in a suggested policy, and the arguments that get none.

use serde_json::{Value, json};

use super::observed::{Argument, Bound, ToolCalls};

/// Most bytes of alternatives in one pattern, and of a condition; the kernel allows a little more.
const ALTERNATIVES_BYTES_MAX: usize = 900;
const CONDITION_BYTES_MAX: usize = 4_000;
/// Paths that a tool may read as another directory than their text suggests.
const ODD_PATH: &str = r"/\.\.(/|$)|[\\%\x00-\x1f]";
/// The start of the comment about an unbounded argument.
pub const UNBOUNDED: &str = "# Not bounded:";

/// The bounds of one tool.
#[derive(Default)]
pub struct Bounds<'a> {
    /// Its name.
    pub tool: &'a str,
    /// Bounds of single values that every call had, which rules and contracts can compare.
    pub direct: Vec<(&'a str, Bound)>,
    /// Bounds of lists and of optional arguments: the condition under which a call is denied, and the reason.
    guards: Vec<(String, String)>,
    /// The other arguments, each with the cause.
    unbounded: Vec<(&'a str, &'static str)>,
}

/// Which forms of bounds a policy can take.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Forms {
    /// Direct bounds, and rules that deny.
    All,
    /// Direct bounds only, because the policy has no rules.
    Direct,
    /// None, because they would deny a call that was seen.
    Nothing,
}

impl<'a> Bounds<'a> {
    /// The bounds that the calls of a tool suggest.
    pub fn of(tool: &'a str, calls: &'a ToolCalls, only_reads: bool, forms: Forms) -> Bounds<'a> {
        let mut bounds = Bounds { tool, ..Bounds::default() };
        for (name, argument) in calls.arguments.iter().filter(|(_, argument)| !argument.is_only(&["boolean", "null"])) {
            let is_single = argument.is_only(&["string"]) || argument.is_only(&["integer", "number"]);
            match argument.bound(only_reads) {
                Err(cause) => bounds.unbounded.push((name, cause)),
                Ok(_) if forms == Forms::Nothing => {
                    bounds.unbounded.push((name, "a bound would deny a call that was seen"))
                }
                Ok(bound) if is_single && argument.calls == calls.read && !name.starts_with('/') => {
                    bounds.direct.push((name, bound));
                }
                Ok(bound) => match guard(name, argument, &bound).filter(|_| forms == Forms::All) {
                    Some(guard) => bounds.guards.push(guard),
                    None => bounds.unbounded.push((name, "optional, a list or of mixed types, and no rule fits it")),
                },
            }
        }
        bounds
    }

    /// The rules that deny a call outside of a bound, as items of `rules`. `id` makes an id unique.
    pub fn rules(&self, id: impl Fn(String) -> String) -> String {
        let rule = |(index, (condition, reason)): (usize, &(String, String))| {
            let (id, tool) = (Value::from(id(format!("bound-{}-{}", self.tool, index + 1))), json!(self.tool));
            let (condition, reason) = (json!(condition), json!(reason));
            format!(
                "  - id: {id}\n    priority: 0\n    match: {{tool: {tool}}}\n    condition: {condition}\n    decision: deny\n    reason: {reason}\n"
            )
        };
        self.guards.iter().enumerate().map(rule).collect()
    }

    /// A comment for each argument that may have any value.
    pub fn comments(&self, calls: &ToolCalls) -> String {
        let tool = self.tool.escape_debug();
        let comment =
            |(name, cause): &(&str, &str)| format!("{UNBOUNDED} `{}` of {tool} ({cause}).\n", name.escape_debug());
        match calls.read {
            0 => format!("{UNBOUNDED} all arguments of {tool} (they could not be read).\n"),
            _ => self.unbounded.iter().map(comment).collect(),
        }
    }
}

/// The condition that is true for a value outside of a bound, and the reason of the denial.
fn guard(name: &str, argument: &Argument, bound: &Bound) -> Option<(String, String)> {
    let is_list = argument.is_only(&["array", "null"]);
    let (key, value) = (json!(name), format!("args[{}]", json!(name)));
    let item = if is_list { "item" } else { &value };
    let (test, words) = match bound {
        Bound::Range(least, most) => {
            (format!("{item} >= {least} && {item} <= {most}"), format!("from {least} to {most}"))
        }
        _ if !is_list && !argument.is_only(&["string", "null"]) => return None,
        Bound::Words(words) => (format!("{item} in {}", json!(words)), format!("one of {}", words.join(", "))),
        Bound::Hosts(hosts) => {
            (matches(item, "(?i)^https?://", hosts, "(:[0-9]+)?([/?#]|$)"), format!("a URL on {}", hosts.join(", ")))
        }
        Bound::Directories(directories) => (
            format!("{} && !{item}.matches({})", matches(item, "^", directories, "(/|$)"), json!(ODD_PATH)),
            format!("within {}", directories.join(", ")),
        ),
    };
    let test = if is_list { format!("{value}.all(item, {test})") } else { test };
    let condition = format!("{key} in args && {value} != null && !({test})");
    let reason = format!("{}`{name}` must be {words}", if is_list { "each of " } else { "" });
    (condition.len() <= CONDITION_BYTES_MAX).then_some((condition, reason))
}

/// The test that `item` has one of the texts between two patterns.
fn matches(item: &str, before: &str, texts: &[String], after: &str) -> String {
    let mut groups: Vec<String> = Vec::new();
    for text in texts.iter().map(|text| regex::escape(text)) {
        match groups.last_mut().filter(|group| group.len() + text.len() < ALTERNATIVES_BYTES_MAX) {
            Some(group) => group.extend(["|", &text]),
            None => groups.push(text),
        }
    }
    let tests = groups.iter().map(|group| format!("{item}.matches({})", json!(format!("{before}({group}){after}"))));
    format!("({})", tests.collect::<Vec<_>>().join(" || "))
}

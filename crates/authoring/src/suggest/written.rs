//! A bundle that allows the calls that were seen, each line with its evidence.

use std::collections::{BTreeMap, BTreeSet};

use assent_bundles::starter;
use assent_kernel::bundle::{Call, CompiledBundle, Tool, compile};
use assent_kernel::verdict::Verdict;
use assent_mcp::ToolDeclaration;
use serde_json::{Map, Value, json};

use super::bounds::{Bounds, Forms};
use super::observed::{Argument, Bound, ToolCalls};
use crate::error::AuthoringError;

/// Most subjects that a rule names; of more, it is about everybody who has the capability.
const SUBJECTS_MAX: usize = 32;

/// What was seen in an environment.
#[derive(Debug, Default)]
pub struct Seen {
    /// The calls that no rule was against, by tool.
    pub tools: BTreeMap<String, ToolCalls>,
    /// How many calls a rule was against, or people have decided, by tool.
    pub left_out: BTreeMap<String, u64>,
    /// The tools of which people have approved a call.
    pub approved: BTreeSet<String>,
}

/// What is said of tools: by the active bundle, and of those that it does not declare by their names.
struct Known<'a> {
    active: &'a CompiledBundle,
    guessed: Option<CompiledBundle>,
}

impl Known<'_> {
    fn tool(&self, name: &str) -> Option<&Tool> {
        self.active.tool(name).or_else(|| self.guessed.as_ref()?.tool(name))
    }
}

impl Seen {
    /// The bundle. Tools are called what `active` calls them. Bounds that would deny what was seen are left away.
    pub fn written(&self, environment: &str, since: &str, active: &CompiledBundle) -> Result<String, AuthoringError> {
        let unknown = self.tools.keys().filter(|name| active.tool(name).is_none());
        let unknown = unknown.map(|name| (name.clone(), ToolDeclaration::by_name(name))).collect();
        let guessed = compile(starter::policy(environment, &starter::tools(&unknown)).as_bytes()).ok();
        let active = &Known { active, guessed };
        let denied = |(name, calls): &(&String, &ToolCalls)| {
            let text = self.text((environment, since), active, Some(name), &BTreeSet::new());
            !compile(text.as_bytes()).is_ok_and(|bundle| allows(&bundle, name, calls))
        };
        let open: BTreeSet<&str> = self.tools.iter().filter(denied).map(|(name, _)| name.as_str()).collect();
        let text = self.text((environment, since), active, None, &open);
        match compile(text.as_bytes()) {
            Ok(_) => Ok(text),
            Err(errors) => Err(AuthoringError::Failed(format!("the suggestion does not load: {errors:?}"))),
        }
    }

    /// What the suggestion leaves out, as comments.
    pub(super) fn notes(&self, is_known: impl Fn(&str) -> bool) -> String {
        let against =
            self.left_out.iter().map(|(tool, calls)| (tool, *calls, "a rule objected to or an approver decided"));
        let unknown = self.tools.iter().filter(|(name, _)| !is_known(name));
        let unknown = unknown.map(|(tool, calls)| (tool, calls.calls(), "the active bundle does not declare"));
        let note = |(tool, calls, why): (&String, u64, &str)| {
            format!("# Left out: {calls} calls of {}, which {why}.\n", tool.escape_debug())
        };
        against.chain(unknown).map(note).collect()
    }

    /// The bundle, or that of one tool only. Tools in `open` are not bounded.
    fn text<'a>(
        &'a self,
        (environment, since): (&str, &str),
        active: &'a Known<'_>,
        only: Option<&str>,
        open: &BTreeSet<&str>,
    ) -> String {
        let wanted = || self.tools.iter().filter(|(name, _)| only.is_none_or(|only| *name == only));
        let known = || wanted().filter_map(|(name, calls)| Some((active.tool(name)?, calls)));
        let mut text = format!(
            "# Suggested by what was called in {environment} since {since}: it allows the calls that no rule was against. Read each line, and compare\n\
             # with `assent policy diff`. Of the active bundle only tools are taken over: add its budgets, behaviour and other sections.\n"
        );
        text.push_str(&self.notes(|name| active.tool(name).is_some()));
        let bounds = |tool: &'a Tool, calls| {
            let forms = if open.contains(tool.name()) { Forms::Nothing } else { Forms::All };
            Bounds::of(tool.name(), calls, tool.category() == Some("read"), forms)
        };
        known().for_each(|(tool, calls)| text.push_str(&bounds(tool, calls).comments(calls)));
        let name = json!(environment);
        text.push_str(&format!("name: {name}\nversion: {}\nmode: enforce\nunknown_tools: deny\n", json!(since)));
        if let Some(burst) = active.active.limits().strike_burst {
            text.push_str(&format!("limits:\n  strike_burst: {burst}\n"));
        }
        if active.active.approvals().binds_to_run() {
            text.push_str("approvals:\n  bind_to_run: true\n");
        }
        text.push_str(if known().next().is_none() { "tools: []\n" } else { "tools:\n" });
        for (tool, calls) in known() {
            text.push_str(&declaration(tool, calls, open.contains(tool.name())));
            if active.active.tool(tool.name()).is_none() {
                text.push_str("    # class, actions and risk are guessed from its name\n");
            }
        }
        text.push_str("principals:\n");
        text.push_str(&principals(known()));
        text.push_str("rules:\n");
        known().for_each(|(tool, calls)| text.push_str(&rule(tool, calls, bounds(tool, calls))));
        if known().next().is_none() {
            text.push_str("  - {id: nothing-was-called, match: {}, decision: deny}\n");
        }
        text
    }
}

/// Whether a bundle allows the latest calls, as far as that can be said without their surroundings.
fn allows(bundle: &CompiledBundle, name: &str, calls: &ToolCalls) -> bool {
    let Some(tool) = bundle.tool(name) else { return true };
    calls.latest.iter().all(|(subject, args)| {
        let fits = tool.check_arguments(args).is_ok();
        fits && bundle.evaluate(&Call { subject, tool, args }).verdict == Verdict::Allow
    })
}

fn declaration(tool: &Tool, calls: &ToolCalls, is_open: bool) -> String {
    let actions: Vec<&str> = tool.actions().collect();
    let mut text = format!(
        "  - name: {}\n    class: {}\n    actions: {}\n",
        json!(tool.name()),
        json!(tool.class()),
        json!(actions)
    );
    for (key, value) in [("category", tool.category()), ("risk_tier", tool.risk_tier())] {
        value.into_iter().for_each(|value| text.push_str(&format!("    {key}: {value}\n")));
    }
    tool.pin().into_iter().for_each(|pin| text.push_str(&format!("    pin: \"{pin}\"\n")));
    if calls.read == 0 || is_open {
        text.push_str("    schema: {type: object} # any arguments\n");
        return text;
    }
    let types = |argument: &Argument| json!({"type": argument.types.iter().collect::<Vec<_>>()});
    let properties: Map<String, Value> = calls.arguments.iter().map(|(name, of)| (name.clone(), types(of))).collect();
    let required: Vec<&String> =
        calls.arguments.iter().filter(|(_, of)| of.calls == calls.read).map(|(name, _)| name).collect();
    let schema =
        json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false});
    text.push_str(&format!("    schema: {schema} # the arguments of {} calls\n", calls.read));
    text
}

fn principals<'a>(tools: impl Iterator<Item = (&'a Tool, &'a ToolCalls)>) -> String {
    let mut held: BTreeMap<&str, BTreeMap<&str, BTreeSet<&str>>> = BTreeMap::new();
    for (tool, calls) in tools {
        for subject in calls.subjects.keys() {
            held.entry(subject).or_default().entry(tool.class()).or_default().extend(tool.actions());
        }
    }
    if held.is_empty() {
        return "  []\n".to_owned();
    }
    let mut text = String::new();
    for (subject, classes) in held {
        text.push_str(&format!("  - subject: {}\n    capabilities:\n", json!(subject)));
        for (class, actions) in classes {
            text.push_str(&format!("      - {}\n", json!({"class": class, "actions": actions})));
        }
    }
    text
}

fn rule(tool: &Tool, calls: &ToolCalls, bounds: Bounds<'_>) -> String {
    let by: Vec<String> = calls.subjects.iter().map(|(subject, times)| format!("{subject} ({times})")).collect();
    let by = if by.len() > 3 { format!("{} subjects", by.len()) } else { by.join(", ") };
    let unread = calls.calls() - calls.read;
    let unread = if unread == 0 { String::new() } else { format!("; the arguments of {unread} could not be read") };
    let mut text = format!("  # {} calls by {}{unread}\n", calls.calls(), by.escape_debug());
    text.push_str(&bounds.rules(|id| id));
    text.push_str(&format!("  - id: {}\n    match:\n      tool: {}\n", json!(tool.name()), json!(tool.name())));
    if calls.subjects.len() <= SUBJECTS_MAX {
        text.push_str(&format!("      principalId: {}\n", json!(calls.subjects.keys().collect::<Vec<_>>())));
    }
    if !bounds.direct.is_empty() {
        text.push_str("      parameters:\n");
    }
    for (name, bound) in bounds.direct {
        let bound = match bound {
            Bound::Hosts(hosts) => json!({"host": hosts}),
            Bound::Directories(directories) => json!({"within": directories}),
            Bound::Words(words) => json!({"in": words}),
            Bound::Range(min, max) => json!({"min": min, "max": max}),
        };
        text.push_str(&format!("        {}: {bound}\n", json!(name)));
    }
    text.push_str("    decision: allow\n");
    text
}

#[cfg(test)]
mod tests {
    use assent_kernel::value::parse_object;

    use super::*;

    const ACTIVE: &str = "
name: notes
version: 1
mode: observe
unknown_tools: observe
tools:
  - {name: read, class: notes, action: read, category: read, schema: {type: object}}
  - {name: pay, class: bank, action: send, schema: {type: object}}
  - {name: never, class: notes, action: read, schema: {type: object}}
principals: [{subject: \"*\", capabilities: [{class: notes, actions: [\"*\"]}, {class: bank, actions: [\"*\"]}]}]
rules: [{id: all, match: {}, decision: allow}]
";

    fn seen(calls: &[(&str, &str, &str)]) -> Seen {
        let mut seen = Seen::default();
        for (subject, tool, inputs) in calls {
            let of = seen.tools.entry((*tool).to_owned()).or_default();
            of.count(subject);
            if let Ok(args) = parse_object(inputs.as_bytes()) {
                of.read(tool, (*subject).to_owned(), args);
            }
        }
        seen
    }

    fn verdict(bundle: &CompiledBundle, subject: &str, tool: &str, inputs: &str) -> Verdict {
        let Some(tool) = bundle.tool(tool) else { return Verdict::Deny };
        let args = parse_object(inputs.as_bytes()).unwrap();
        let fits = tool.check_arguments(&args).is_ok();
        if fits { bundle.evaluate(&Call { subject, tool, args: &args }).verdict } else { Verdict::Deny }
    }

    #[test]
    fn what_was_seen_is_allowed_and_little_else() {
        let calls = [
            ("ann", "read", r#"{"path":"/srv/notes/a","limit":null}"#),
            ("ann", "read", r#"{"path":"/srv/notes/b/c"}"#),
            ("bot#1", "pay", r#"{"amount":12.5,"to":"ann@example.com"}"#),
            ("bot#1", "pay", "erased"),
            ("ann", "delete-note", r#"{"path":"/srv/notes/a"}"#),
            ("ann", "stranger\n", "{}"),
        ];
        let mut seen = seen(&calls);
        seen.left_out.insert("pay".to_owned(), 3);
        let active = compile(ACTIVE.as_bytes()).unwrap();
        let text = seen.written("notes", "2026-01-02T03:04:05.000000Z", &active).unwrap();
        assert!(!text.contains("ann@example.com") && text.contains("of 1 could not be read"), "{text}");
        assert!(text.contains("3 calls of pay") && text.contains("does not declare"), "{text}");
        let bundle = compile(text.as_bytes()).unwrap();
        assert!(text.contains("irreversible_write") && text.contains("guessed from its name"), "{text}");
        for (subject, tool, inputs) in [&calls[0], &calls[1], &calls[2], &calls[4]] {
            assert_eq!(verdict(&bundle, subject, tool, inputs), Verdict::Allow, "{text}");
        }
        for (subject, tool, inputs) in [
            ("ann", "read", r#"{"path":"/etc/passwd"}"#),
            ("ann", "read", r#"{"path":"/srv/notes/a","more":1}"#),
            ("bot#1", "read", r#"{"path":"/srv/notes/a"}"#),
            ("bot#1", "pay", r#"{"amount":5000,"to":"ann@example.com"}"#),
            ("ann", "never", "{}"),
        ] {
            assert_eq!(verdict(&bundle, subject, tool, inputs), Verdict::Deny, "{tool} {inputs}: {text}");
        }
    }

    #[test]
    fn a_bound_that_the_kernel_reads_otherwise_is_left_away() {
        // An address in an odd form looks like a host, and no rule can name it.
        let seen = seen(&[("ann", "read", r#"{"path":"https://0x7f.1/x"}"#)]);
        let active = compile(ACTIVE.as_bytes()).unwrap();
        let text = seen.written("notes", "1", &active).unwrap();
        let bundle = compile(text.as_bytes()).unwrap();
        assert_eq!(verdict(&bundle, "ann", "read", r#"{"path":"https://0x7f.1/x"}"#), Verdict::Allow, "{text}");
    }

    #[test]
    fn lists_and_optional_arguments_are_bounded_and_the_rest_is_named() {
        let first = r#"{"paths":["/srv/a (1)/x.txt","/srv/b"],"urls":["https://a.example/x"],"to":"/srv/b/y.txt","note":"a b"}"#;
        let seen = seen(&[("ann", "read", first), ("ann", "read", r#"{"paths":[]}"#)]);
        let text = seen.written("notes", "1", &compile(ACTIVE.as_bytes()).unwrap()).unwrap();
        assert_eq!(text.matches("# Not bounded").count(), 1, "{text}");
        assert!(text.contains("# Not bounded: `note` of read"), "{text}");
        let bundle = compile(text.as_bytes()).unwrap();
        for (inputs, expected) in [
            (r#"{"paths":["/srv/a (1)/new.txt","/srv/b/c"],"urls":["http://A.example:81"]}"#, Verdict::Allow),
            (r#"{"paths":["/srv/b/c","/srv/other.txt"]}"#, Verdict::Deny),
            (r#"{"paths":["/srv/b/../c"]}"#, Verdict::Deny),
            (r#"{"paths":["/srv/bb"]}"#, Verdict::Deny),
            (r#"{"paths":[7]}"#, Verdict::Deny),
            (r#"{"paths":[],"to":"/etc/x"}"#, Verdict::Deny),
            (r#"{"paths":[],"urls":["https://a.example@b.example"]}"#, Verdict::Deny),
        ] {
            assert_eq!(verdict(&bundle, "ann", "read", inputs), expected, "{inputs}: {text}");
        }
    }

    #[test]
    fn nothing_seen_allows_nothing() {
        let text = Seen::default().written("notes", "1", &compile(ACTIVE.as_bytes()).unwrap()).unwrap();
        assert!(compile(text.as_bytes()).is_ok(), "{text}");
    }
}

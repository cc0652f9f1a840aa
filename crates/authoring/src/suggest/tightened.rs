//! A bundle that has rules of its own, with bounds from what was called besides: it goes on to deny what it denied.

use assent_kernel::bundle::{Call, CompiledBundle, compile, diff};
use assent_kernel::verdict::Verdict;
use serde_json::{Map, Value, json};

use super::bounds::{Bounds, Forms};
use super::observed::{Bound, ToolCalls};
use super::spliced::{Additions, spliced};
use super::written::Seen;
use crate::error::AuthoringError;

/// Most tools that one rule names.
const TOOLS_MAX: usize = 1_024;
/// What the suggestion says itself.
const OWN: [&str; 4] = ["name", "version", "mode", "unknown_tools"];

/// The source of a bundle as a document, if it says more than that everything may be done.
pub fn document(source: &[u8]) -> Option<Map<String, Value>> {
    let mut document = serde_saphyr::from_str(core::str::from_utf8(source).ok()?).ok()?;
    assent_bundles::short::expand(&mut document);
    let is_empty = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
    let allows_all = |rule: &Value| {
        let matches_all = rule.get("match").and_then(Value::as_object).is_some_and(Map::is_empty);
        matches_all
            && rule.get("condition").is_none()
            && rule.get("decision").is_some_and(|decision| decision == "allow")
    };
    let rules = items(&document, "rules").any(|rule| !allows_all(rule));
    let others = ["contract", "rego"].iter().any(|name| document.get(*name).is_some_and(|value| !is_empty(value)));
    (rules || others).then_some(document)
}

fn items<'a>(document: &'a Map<String, Value>, name: &str) -> impl Iterator<Item = &'a Value> {
    document.get(name).and_then(Value::as_array).into_iter().flatten()
}

/// An id that no rule of the document has; the document may be an earlier suggestion.
fn unused(document: &Map<String, Value>, mut id: String) -> String {
    let rules = || items(document, "rules").chain(items(document, "contract"));
    while rules().any(|rule| rule.get("id").and_then(Value::as_str) == Some(&id)) {
        id.push('_');
    }
    id
}

impl Seen {
    /// The active bundle, bounded by what was called. A bound that would change what is said of a call that was seen is left away.
    pub fn tightened(
        &self,
        (source, document): (&[u8], &Map<String, Value>),
        active: &CompiledBundle,
        (environment, since): (&str, &str),
    ) -> Result<String, AuthoringError> {
        let forms = if items(document, "rules").next().is_some() { Forms::All } else { Forms::Direct };
        let (mut bounds, mut comments) = (Vec::new(), self.notes(|name| active.tool(name).is_some()));
        for (tool, calls) in self.tools.iter().filter_map(|(name, calls)| Some((active.tool(name)?, calls))) {
            let of = |forms| (Bounds::of(tool.name(), calls, tool.category() == Some("read"), forms), calls);
            let text = self.bounded(document, (environment, since), &[of(forms)]);
            let agrees = compile(text.as_bytes()).is_ok_and(|bundle| agree(&bundle, active, tool.name(), calls));
            let own = of(if agrees { forms } else { Forms::Nothing });
            comments.push_str(&own.0.comments(calls));
            bounds.push(own);
        }
        let rewritten = self.bounded(document, (environment, since), &bounds);
        let settings = [
            ("version", json!(since).to_string()),
            ("mode", "enforce".to_owned()),
            ("unknown_tools", "deny".to_owned()),
        ];
        let edited =
            str::from_utf8(source).map(|source| spliced(source, &settings, &self.additions(document, since, &bounds)));
        let is_same =
            |edited: &String| diff(edited.as_bytes(), rewritten.as_bytes()).is_ok_and(|changes| changes.is_empty());
        let text = format!(
            "# The bundle that is active in {environment}, and what {} calls since {since} had in common: the rules whose id begins with `called-` or `bound-`.\n\
             # Read each of them, and compare with `assent policy diff`.\n{}{}",
            self.tools.values().map(ToolCalls::calls).sum::<u64>(),
            comments,
            edited.ok().filter(is_same).unwrap_or(rewritten)
        );
        match compile(text.as_bytes()) {
            Ok(_) => Ok(text),
            Err(errors) => Err(AuthoringError::Failed(format!("the suggestion does not load: {errors:?}"))),
        }
    }

    /// The document with bounds for these tools.
    fn bounded(
        &self,
        document: &Map<String, Value>,
        (environment, since): (&str, &str),
        bounds: &[(Bounds<'_>, &ToolCalls)],
    ) -> String {
        let name = document.get("name").cloned().unwrap_or_else(|| json!(environment));
        let mut text = format!("name: {name}\nversion: {}\nmode: enforce\nunknown_tools: deny\n", json!(since));
        let sections = document.iter().filter(|(name, _)| !OWN.contains(&name.as_str()));
        for (name, section) in sections.filter(|(name, _)| !["contract", "rules"].contains(&name.as_str())) {
            match section {
                Value::Array(items) if !items.is_empty() => {
                    text.push_str(&format!("{name}:\n"));
                    items.iter().for_each(|item| text.push_str(&format!("  - {item}\n")));
                }
                section => text.push_str(&format!("{name}: {section}\n")),
            }
        }
        let additions = self.additions(document, since, bounds);
        if !additions.contract.is_empty() || items(document, "contract").next().is_some() {
            text.push_str("contract:\n");
            items(document, "contract").for_each(|rule| text.push_str(&format!("  - {rule}\n")));
            text.push_str(&additions.contract);
        }
        if items(document, "rules").next().is_some() {
            text.push_str("rules:\n");
            text.push_str(&additions.rules);
            items(document, "rules").for_each(|rule| text.push_str(&format!("  - {rule}\n")));
        }
        text
    }

    /// The items that bound these tools. A document without rules gets none, because they would deny everything else.
    fn additions(&self, document: &Map<String, Value>, since: &str, bounds: &[(Bounds<'_>, &ToolCalls)]) -> Additions {
        let mut rules = String::new();
        if items(document, "rules").next().is_some() {
            rules.push_str(&self.never_called(document, since));
            rules.extend(bounds.iter().map(|(bounds, _)| bounds.rules(|id| unused(document, id))));
        }
        Additions {
            contract: bounds.iter().filter_map(|(bounds, calls)| contract(document, bounds, calls)).collect(),
            rules,
        }
    }

    /// A rule against the tools that have had no allowed or approved call.
    fn never_called(&self, document: &Map<String, Value>, since: &str) -> String {
        let names = items(document, "tools").filter_map(|tool| tool.get("name")?.as_str());
        let idle: Vec<&str> = names
            .filter(|name| !self.tools.contains_key(*name) && !self.approved.contains(*name))
            .take(TOOLS_MAX)
            .collect();
        if idle.is_empty() {
            return String::new();
        }
        let reason = format!("it has had no allowed call since {since}");
        let rule = json!({"id": unused(document, "never-called".to_owned()), "priority": 0, "match": {"tool": idle}, "decision": "deny", "reason": reason});
        format!("  - {rule}\n")
    }
}

/// Whether two bundles say the same of the latest calls, as far as that can be said without their surroundings.
fn agree(bundle: &CompiledBundle, active: &CompiledBundle, name: &str, calls: &ToolCalls) -> bool {
    let verdict = |bundle: &CompiledBundle, subject: &str, args| match bundle.tool(name) {
        Some(tool) if tool.check_arguments(args).is_ok() => bundle.evaluate(&Call { subject, tool, args }).verdict,
        _ => Verdict::Deny,
    };
    calls.latest.iter().all(|(subject, args)| verdict(bundle, subject, args) == verdict(active, subject, args))
}

/// What the calls of a tool had in common, as a rule that every call must satisfy.
fn contract(document: &Map<String, Value>, bounds: &Bounds<'_>, calls: &ToolCalls) -> Option<String> {
    let mut require = Vec::new();
    for (argument, bound) in &bounds.direct {
        let mut add = |op: &str, value: Value| require.push(json!({"argument": argument, "op": op, "value": value}));
        match bound {
            Bound::Hosts(hosts) => add("host_in", json!(hosts)),
            Bound::Directories(directories) => add("within", json!(directories)),
            Bound::Words(words) => add("in", json!(words)),
            Bound::Range(least, most) => {
                add(">=", json!(least));
                add("<=", json!(most));
            }
        }
    }
    let rule =
        json!({"id": unused(document, format!("called-{}", bounds.tool)), "tools": [bounds.tool], "require": require});
    (!require.is_empty())
        .then(|| format!("  # {} calls by {} subjects\n  - {}\n", calls.read, calls.subjects.len(), rule))
}

#[cfg(test)]
mod tests {
    use assent_kernel::value::parse_object;

    use super::*;

    const ACTIVE: &str = r#"
name: bank
version: "1"
tools:
  - {name: pay, class: bank, action: send, inputs: {amount: {type: integer, required: true}, to: {type: string, required: true}}}
  - {name: close, class: bank, action: send}
principals: [{subject: "*", capabilities: [{class: bank, actions: [send]}]}]
contract: [{id: ceiling, tools: [pay], require: [{argument: amount, op: "<=", value: 1000}]}]
rules:
  - {id: not-eve, match: {parameters: {to: {in: [eve]}}, tool: pay}, decision: deny}
  - {id: bank, match: {toolClass: bank}, decision: allow}
"#;

    #[test]
    fn what_was_denied_stays_denied_and_what_was_not_called_is_denied_too() {
        let document = document(ACTIVE.as_bytes()).unwrap();
        let mut seen = Seen::default();
        for amount in [5, 90] {
            let of = seen.tools.entry("pay".to_owned()).or_default();
            of.count("ann");
            of.read(
                "pay",
                "ann".to_owned(),
                parse_object(format!(r#"{{"amount":{amount},"to":"bob"}}"#).as_bytes()).unwrap(),
            );
        }
        let active = compile(ACTIVE.as_bytes()).unwrap();
        let text =
            seen.tightened((ACTIVE.as_bytes(), &document), &active, ("prod", "2026-01-02T03:04:05.000000Z")).unwrap();
        let bundle = compile(text.as_bytes()).unwrap();
        let verdict = |tool: &str, args: &str| {
            let (tool, args) = (bundle.tool(tool).unwrap(), parse_object(args.as_bytes()).unwrap());
            bundle.evaluate(&Call { subject: "ann", tool, args: &args }).verdict
        };
        assert_eq!(verdict("pay", r#"{"amount":50,"to":"bob"}"#), Verdict::Allow, "{text}");
        for (tool, args) in
            [("pay", r#"{"amount":500,"to":"bob"}"#), ("pay", r#"{"amount":50,"to":"eve"}"#), ("close", "{}")]
        {
            assert_eq!(verdict(tool, args), Verdict::Deny, "{tool} {args}: {text}");
        }
        assert!(text.contains("# Not bounded: `to` of pay"), "{text}");
        let again = seen
            .tightened((text.as_bytes(), &super::document(text.as_bytes()).unwrap()), &bundle, ("prod", "2"))
            .unwrap();
        assert!(again.contains("called-pay_"), "a suggestion can be tightened again: {again}");
    }

    #[test]
    fn the_active_bundles_own_text_is_kept_where_it_can_be_edited() {
        let mut seen = Seen::default();
        let calls = seen.tools.entry("pay".to_owned()).or_default();
        calls.count("ann");
        calls.read("pay", "ann".to_owned(), parse_object(br#"{"amount":5,"to":"bob"}"#).unwrap());
        let suggest = |source: &str| {
            let (document, active) = (document(source.as_bytes()).unwrap(), compile(source.as_bytes()).unwrap());
            seen.tightened((source.as_bytes(), &document), &active, ("prod", "2")).unwrap()
        };
        let block =
            ACTIVE.replace("contract: [", "# The owner's comment\ncontract:\n- ").replace("1000}]}]", "1000}]}");
        let edited = suggest(&block);
        let lost: Vec<&str> = block.lines().filter(|line| !edited.lines().any(|kept| kept == *line)).collect();
        assert_eq!(lost, ["version: \"1\""], "{edited}");
        // The contract of `ACTIVE` is a flow sequence, so that bundle is rewritten.
        assert_eq!(diff(edited.as_bytes(), suggest(ACTIVE).as_bytes()), Ok(Vec::new()));
        assert_eq!(suggest(&edited).matches("# Not bounded").count(), 1);
    }

    #[test]
    fn the_short_form_keeps_its_facts_and_the_ids_of_its_rules() {
        let source = "form: short\ntools: [{name: find, remember: [{fact: order, key: result.id}]}, pay, close]\n\
            rules:\n  - {tool: pay, condition: 'args.id in facts.order', decision: allow}\n  - {tool: close, decision: allow}\n";
        let mut seen = Seen::default();
        seen.tools.entry("find".to_owned()).or_default().count("ann");
        let (document, active) = (document(source.as_bytes()).unwrap(), compile(source.as_bytes()).unwrap());
        let text = seen.tightened((source.as_bytes(), &document), &active, ("prod", "2")).unwrap();
        let changes: Vec<String> =
            diff(source.as_bytes(), text.as_bytes()).unwrap().iter().map(ToString::to_string).collect();
        assert!(text.contains(r#"["pay","close"]"#), "{text}");
        let kept = ["rule-1", "rule-2", "find", "name", "*"];
        assert!(!changes.iter().any(|change| kept.iter().any(|kept| change.contains(kept))), "{changes:?}");
    }

    #[test]
    fn a_bundle_that_only_observes_has_nothing_to_keep() {
        let first =
            "name: a\nversion: '1'\nmode: observe\ntools: []\nrules: [{id: everything, match: {}, decision: allow}]\n";
        assert!(document(first.as_bytes()).is_none() && document(b"\x1f\x8b").is_none());
    }
}

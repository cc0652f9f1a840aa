//! `form: short`: a bundle of only tools and rules, which is expanded into the full form before it is read.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::error::{BundleErrorKind, Diagnostics, Position};
use super::fields::one_of;
use super::source::{Key, Node, NodeKind};

/// The class and the action of a tool that has none.
const CLASS: &str = "tool";
const ACTION: &str = "call";

/// The source in the full form. What is added has the position of the item that it belongs to.
pub(super) fn expand<'n>(root: &'n Node, d: &mut Diagnostics) -> Cow<'n, Node> {
    let form = root.member("form").inspect(|_| d.needs_version(13));
    if form.is_none() && looks_short(root) {
        // Reading on in the short form reports the other mistakes, instead of every key that this form omits.
        let message = "this bundle omits keys that only the short form may omit";
        d.error_hint(root.at, BundleErrorKind::MissingKey, message, "add `form: short` as the first line");
    } else if form.and_then(|node| one_of(node, "form", &["short", "full"], d)) != Some("short") {
        return Cow::Borrowed(root);
    }
    let mut root = root.clone();
    add(&mut root, "name", |at| scalar(at, "policy"));
    add(&mut root, "version", |at| scalar(at, "1"));
    let mut classes = BTreeSet::new();
    for tool in items(&mut root, "tools") {
        expand_tool(tool);
        classes.extend(tool.member("class").and_then(text).map(str::to_owned));
    }
    for (rule, number) in items(&mut root, "rules").iter_mut().zip(1..) {
        add(rule, "id", |at| scalar(at, &format!("rule-{number}")));
        if rule.member("match").is_none() {
            let tool = take(rule, "tool").map(|tool| ("tool", tool));
            add(rule, "match", |at| map(at, tool));
        }
    }
    grant(&mut root, &classes);
    Cow::Owned(root)
}

/// Whether a bundle is written in the short form throughout. Each sign is an error in the full form, so no valid bundle has one.
fn looks_short(root: &Node) -> bool {
    let [tools, rules] = ["tools", "rules"].map(|name| match root.member(name) {
        Some(Node { kind: NodeKind::List(items), .. }) => items.as_slice(),
        _ => &[],
    });
    let any_has = |items: &[Node], key: &str| items.iter().any(|item| item.member(key).is_some());
    let omits = !any_has(tools, "class")
        || (root.member("name").is_none() && root.member("version").is_none())
        || (any_has(rules, "tool") && !any_has(rules, "match"));
    tools.iter().any(|tool| text(tool).is_some()) || (!tools.is_empty() && !rules.is_empty() && omits)
}

fn expand_tool(tool: &mut Node) {
    if matches!(tool.kind, NodeKind::Scalar { .. }) {
        *tool = map(tool.at, [("name", tool.clone())]);
    }
    add(tool, "class", |at| scalar(at, CLASS));
    if tool.member("actions").is_none() {
        add(tool, "action", |at| scalar(at, ACTION));
    }
    if tool.member("inputs").is_none() {
        add(tool, "schema", |at| map(at, [("type", scalar(at, "object"))]));
    }
}

/// Lets every registered subject request every tool, unless the bundle grants capabilities itself. Rules still have to allow each call.
fn grant(root: &mut Node, classes: &BTreeSet<String>) {
    if items(root, "principals").iter().any(|principal| principal.member("capabilities").is_some()) {
        return;
    }
    add(root, "principals", |at| list(at, []));
    let Some(Node { at, kind: NodeKind::List(principals) }) = member_mut(root, "principals") else { return };
    let is_everyone = |principal: &Node| principal.member("subject").and_then(text) == Some("*");
    if !principals.iter().any(is_everyone) {
        principals.push(map(*at, [("subject", scalar(*at, "*"))]));
    }
    for principal in principals.iter_mut().filter(|principal| is_everyone(principal)) {
        add(principal, "capabilities", |at| {
            list(
                at,
                classes
                    .iter()
                    .map(|class| map(at, [("class", scalar(at, class)), ("actions", list(at, [scalar(at, "*")]))])),
            )
        });
    }
}

fn text(node: &Node) -> Option<&str> {
    if let NodeKind::Scalar { text, .. } = &node.kind { Some(text) } else { None }
}

fn member_mut<'n>(node: &'n mut Node, name: &str) -> Option<&'n mut Node> {
    let NodeKind::Map(members) = &mut node.kind else { return None };
    members.iter_mut().find(|(key, _)| key.text == name).map(|(_, member)| member)
}

fn items<'n>(node: &'n mut Node, name: &str) -> &'n mut [Node] {
    match member_mut(node, name) {
        Some(Node { kind: NodeKind::List(items), .. }) => items,
        _ => &mut [],
    }
}

fn take(node: &mut Node, name: &str) -> Option<Node> {
    let NodeKind::Map(members) = &mut node.kind else { return None };
    members.extract_if(.., |(key, _)| key.text == name).next().map(|(_, member)| member)
}

/// Adds a member that a mapping lacks.
fn add(node: &mut Node, name: &str, value: impl FnOnce(Position) -> Node) {
    let (at, is_missing) = (node.at, node.member(name).is_none());
    if let (NodeKind::Map(members), true) = (&mut node.kind, is_missing) {
        members.push((Key { at, text: name.to_owned() }, value(at)));
    }
}

fn scalar(at: Position, text: &str) -> Node {
    Node { at, kind: NodeKind::Scalar { text: text.to_owned(), plain: false } }
}

fn list(at: Position, items: impl IntoIterator<Item = Node>) -> Node {
    Node { at, kind: NodeKind::List(items.into_iter().collect()) }
}

fn map<'a>(at: Position, members: impl IntoIterator<Item = (&'a str, Node)>) -> Node {
    let members = members.into_iter().map(|(name, value)| (Key { at, text: name.to_owned() }, value));
    Node { at, kind: NodeKind::Map(members.collect()) }
}

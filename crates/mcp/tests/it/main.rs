//! A differential test of the MCP reader: whatever it lets pass means the same call to a case-insensitive, a first-wins and a last-wins parser, all of
//! which read numbers as floats.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

use assent_kernel::value;
use assent_mcp::{ClientMessage, Line};
use assent_sdk::guard::CallRequest;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

const CASES: usize = 20_000;

/// JSON as it was written, with repeated members. It shares no code with the reader.
#[derive(Debug, Clone)]
enum Tree {
    Scalar(Value),
    List(Vec<Tree>),
    Object(Vec<(String, Tree)>),
}

struct TreeVisitor;

impl<'a> Deserialize<'a> for Tree {
    fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Tree, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

impl<'a> Visitor<'a> for TreeVisitor {
    type Value = Tree;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("JSON")
    }
    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree::Scalar(Value::Null))
    }
    fn visit_bool<E>(self, value: bool) -> Result<Tree, E> {
        Ok(Tree::Scalar(value.into()))
    }
    fn visit_i64<E>(self, value: i64) -> Result<Tree, E> {
        Ok(Tree::Scalar((value as f64).into()))
    }
    fn visit_u64<E>(self, value: u64) -> Result<Tree, E> {
        Ok(Tree::Scalar((value as f64).into()))
    }
    fn visit_f64<E>(self, value: f64) -> Result<Tree, E> {
        Ok(Tree::Scalar(value.into()))
    }
    fn visit_str<E>(self, value: &str) -> Result<Tree, E> {
        Ok(Tree::Scalar(value.into()))
    }
    fn visit_seq<A: SeqAccess<'a>>(self, mut items: A) -> Result<Tree, A::Error> {
        std::iter::from_fn(|| items.next_element().transpose()).collect::<Result<_, _>>().map(Tree::List)
    }
    fn visit_map<A: MapAccess<'a>>(self, mut members: A) -> Result<Tree, A::Error> {
        std::iter::from_fn(|| members.next_entry().transpose()).collect::<Result<_, _>>().map(Tree::Object)
    }
}

#[derive(Debug, Clone, Copy)]
enum Parser {
    /// As Go's `encoding/json` fills a struct: the last match wins.
    CaseInsensitive,
    FirstWins,
    LastWins,
}

impl Parser {
    fn get<'a>(self, tree: &'a Tree, wanted: &str) -> Option<&'a Tree> {
        let Tree::Object(members) = tree else { return None };
        let fold = |name: &str| name.replace('\u{212a}', "k").replace('\u{17f}', "s").to_ascii_lowercase();
        let found = match self {
            Parser::CaseInsensitive => members.iter().rfind(|(name, _)| fold(name) == fold(wanted)),
            Parser::FirstWins => members.iter().find(|(name, _)| name == wanted),
            Parser::LastWins => members.iter().rfind(|(name, _)| name == wanted),
        };
        found.map(|(_, value)| value).filter(|value| !matches!(value, Tree::Scalar(Value::Null)))
    }

    /// Nested names that differ by case are the kernel's to deny, since only a bundle knows which of them matter.
    fn value(self, tree: &Tree) -> Value {
        let nested = if matches!(self, Parser::CaseInsensitive) { Parser::LastWins } else { self };
        match tree {
            Tree::Scalar(value) => value.clone(),
            Tree::List(items) => items.iter().map(|item| nested.value(item)).collect(),
            Tree::Object(members) => members
                .iter()
                .map(|(name, _)| {
                    (name.clone(), self.get(tree, name).map_or(Value::Null, |member| nested.value(member)))
                })
                .collect(),
        }
    }

    /// The method, and for a call its tool and its arguments as the kernel would compare them.
    fn meaning(self, message: &Tree) -> Meaning {
        let text = |tree: Option<&Tree>| tree.and_then(|tree| self.value(tree).as_str().map(str::to_owned));
        let method = text(self.get(message, "method")).unwrap_or_default();
        let params = self.get(message, "params").filter(|_| method == "tools/call");
        let call = params.map(|params| {
            let arguments =
                self.get(params, "arguments").map_or("{}".to_owned(), |arguments| self.value(arguments).to_string());
            (text(self.get(params, "name")).unwrap_or_default(), value::parse_object(arguments.as_bytes()).unwrap())
        });
        (method, call)
    }
}

type Meaning = (String, Option<(String, value::Object)>);

/// What the policy sees of a line, if the line can reach a server.
fn passed(line: &str) -> Option<Meaning> {
    let line = Line::read(line).ok().filter(|line| !line.is_batch)?;
    let message = ClientMessage::of(&line.messages[0]).ok()?;
    let Some(call) = message.call.clone().filter(|_| message.is_tool_call()) else {
        return Some((message.method, None));
    };
    CallRequest { arguments: call.arguments.clone(), ..CallRequest::default() }.check().ok()?;
    // The kernel denies what it cannot parse.
    Some((message.method, Some((call.tool, value::parse_object(call.arguments.as_bytes()).ok()?))))
}

const MESSAGES: [&str; 4] = [
    r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"get","arguments":{"amount":5,"task":{"kind":"a"}}}}"#,
    r#"{"method":"tools/call","params":{"name":"get"},"id":"a"}"#,
    r#"{"jsonrpc":"2.0","id":1,"method":"ping","params":{"name":"drop","arguments":{"amount":5}}}"#,
    r#"{"jsonrpc":"2.0","id":1,"result":{},"params":{"name":"drop"}}"#,
];
const NAMES: [&str; 9] = ["method", "params", "name", "arguments", "amount", "task", "kind", "id", "other"];
const VALUES: [&str; 12] = [
    r#""tools/call""#,
    r#""drop""#,
    r#"{"name":"drop"}"#,
    r#"{"amount":9999}"#,
    "null",
    "9999",
    "1.50e1",
    "999.99999999999999999",
    "9007199254740993",
    "1e-400",
    r#"["drop",{}]"#,
    "{}",
];

fn respelled(name: &str, how: u8) -> String {
    match how {
        0 => name.to_uppercase(),
        1 => name[..1].to_uppercase() + &name[1..],
        2 => name.replace('s', "\u{17f}").replace('k', "\\u212a"),
        3 => format!("\\u{:04x}{}", name.as_bytes()[0], &name[1..]),
        _ => name.to_owned(),
    }
}

/// A message with up to three mutations: a member added at either end of an object, a name respelled, or a byte dropped.
fn mutated() -> impl Strategy<Value = String> {
    let mutation =
        (0..7_u8, any::<Index>(), prop::sample::select(&NAMES[..]), 0..6_u8, prop::sample::select(&VALUES[..]));
    (prop::sample::select(&MESSAGES[..]), prop::collection::vec(mutation, 1..4)).prop_map(|(message, mutations)| {
        mutations.into_iter().fold(message.to_owned(), |mut text, (kind, at, name, how, value)| {
            let position = |found: Vec<usize>| (!found.is_empty()).then(|| *at.get(&found));
            let of = |pattern: char| position(text.match_indices(pattern).map(|(at, _)| at).collect());
            let member = format!(r#""{}":{value}"#, respelled(name, how));
            match (kind, of('{'), of('}'), position(text.char_indices().map(|(at, _)| at).collect())) {
                (0 | 1, Some(open), ..) => text.insert_str(open + 1, &format!("{member},")),
                (2 | 3, _, Some(close), _) => text.insert_str(close, &format!(",{member}")),
                (4, .., Some(any)) => drop(text.remove(any)),
                _ => text = text.replacen(&format!("\"{name}\""), &format!("\"{}\"", respelled(name, how)), 1),
            }
            text
        })
    })
}

#[test]
fn whatever_passes_means_the_same_to_every_parser() {
    let (mut runner, strategy) = (TestRunner::default(), mutated());
    let (mut calls, mut disputed) = (0, 0);
    for _ in 0..CASES {
        let line = strategy.new_tree(&mut runner).unwrap().current();
        let tree = serde_json::from_str::<Tree>(&line);
        let parsers = [Parser::CaseInsensitive, Parser::FirstWins, Parser::LastWins];
        match (passed(&line), tree) {
            // `1e400` is JSON that these parsers refuse, so they run nothing.
            (_, Err(error)) if error.to_string().contains("number out of range") => {}
            (Some(decided), tree) => {
                let tree = tree.unwrap_or_else(|error| panic!("{line} passes, but is not JSON: {error}"));
                parsers.iter().for_each(|parser| {
                    assert_eq!(parser.meaning(&tree), decided, "{parser:?} reads {line} differently")
                });
                calls += usize::from(decided.1.is_some());
            }
            (None, Ok(tree)) => {
                let [a, b, c] = parsers.map(|parser| parser.get(&tree, "method").map(|method| parser.value(method)));
                disputed += usize::from(a != b || b != c);
            }
            (None, Err(_)) => {}
        }
    }
    assert!(
        calls > CASES / 10 && disputed > CASES / 100,
        "the mutations must reach both sides: {calls} calls, {disputed} disputed"
    );
}

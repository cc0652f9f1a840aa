//! Starter policies: the text that `assent init` writes, and that `assent mcp` gives a server without a policy.

mod examples;

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use assent_ledger::hash::Hash;
use assent_mcp::{Guess, ToolDeclaration};
use assent_platform::files;
use assent_sdk::guard::{is_name, policy_name};
use assent_sdk::json::quoted;
pub use examples::{PYTHON_AGENT, agent_tools, preset_cases, preset_policy};

use crate::offer::hashes_of;

/// The JSON Schema of a policy file.
pub const SCHEMA: &str = include_str!("../../../../docs/schemas/policy.json");
/// The file that a starter policy names as its JSON Schema. It is in the policy's directory, so that editors need no network.
pub const SCHEMA_FILE: &str = "policy.schema.json";
/// The `limits` section of every generated policy.
pub const LIMITS: &str = "limits:\n  strike_burst: 16 # this many denials within two seconds count as one strike\n";
/// The `approvals` section of every generated policy.
const APPROVALS: &str =
    "approvals:\n  bind_to_run: true # an approval applies only to the end user or the named run that requested it\n";
/// Most tools in a bundle.
const TOOLS_MAX: usize = 2_000;
/// Most tools that one rule names.
const RULE_TOOLS_MAX: usize = 1_024;

/// A tool that a starter policy declares.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tool {
    /// Its name in policies.
    pub name: String,
    /// Whether it changes nothing.
    pub reads: bool,
    /// The arguments of its test case, as YAML.
    example: String,
    guess: Guess,
    /// The digest of its declaration; empty when that is not known.
    digest: String,
    /// The names of its arguments, each with whether it is required.
    arguments: BTreeMap<String, bool>,
}

impl Tool {
    /// A tool that only reads, or one whose effect is not known.
    pub fn new(name: &str, reads: bool) -> Tool {
        let guess = if reads { Guess::Read } else { Guess::Nothing };
        Tool::declared(&policy_name(name), &ToolDeclaration { guess, ..ToolDeclaration::by_name(name) })
    }

    /// A tool as a server declares it. `name` is its [name in policies](policy_name).
    pub fn declared(name: &str, declared: &ToolDeclaration) -> Tool {
        let ToolDeclaration { digest, guess, arguments } = declared.clone();
        let example = flow(required(&arguments).map(|name| format!("{name}: example")));
        Tool {
            name: name.to_owned(),
            reads: guess == Guess::Read,
            example: format!("{{{example}}}"),
            guess,
            digest,
            arguments,
        }
    }

    /// The same tool with a schema that accepts any arguments.
    #[must_use]
    pub fn without_arguments(&self) -> Tool {
        Tool { arguments: BTreeMap::new(), ..self.clone() }
    }

    /// Whether nothing says what it does, so that a starter policy allows it without knowing.
    pub fn is_unclassified(&self) -> bool {
        !self.reads && self.guess == Guess::Nothing
    }

    /// Names the arguments, so that lint finds a mistyped one in a rule. Any values and further arguments are accepted.
    fn schema(&self) -> String {
        let properties = flow(self.arguments.keys().map(|name| format!("{}: {{}}", quoted(name))));
        match (properties.as_str(), flow(required(&self.arguments)).as_str()) {
            ("", _) => "{type: object}".to_owned(),
            (_, "") => format!("{{type: object, properties: {{{properties}}}}}"),
            (_, required) => format!("{{type: object, properties: {{{properties}}}, required: [{required}]}}"),
        }
    }

    /// Whether a starter policy has a person approve its calls.
    const fn needs_approval(&self) -> bool {
        !self.reads && matches!(self.guess, Guess::Destroy | Guess::Send)
    }

    /// The action, and the category and risk as further keys.
    fn terms(&self) -> &'static [&'static str] {
        match self.guess {
            _ if self.reads => &["action: read", "category: read", "risk_tier: low"],
            Guess::Write => &["action: write", "category: reversible_write", "risk_tier: medium"],
            Guess::Destroy => &["action: write", "category: irreversible_write", "risk_tier: high"],
            Guess::Send => &["action: send", "category: external_effect", "risk_tier: high"],
            Guess::Read | Guess::Nothing => &["action: call"],
        }
    }

    fn declaration(&self, class: &str) -> String {
        let keys = [format!("name: {}", quoted(&self.name)), format!("class: {class}")];
        let keys: Vec<&str> = keys.iter().map(String::as_str).chain(self.terms().iter().copied()).collect();
        if self.digest.is_empty() {
            return format!("  - {{{}, schema: {}}}\n", keys.join(", "), self.schema());
        }
        // Quoted, because a digest may look like a number.
        format!("  - {}\n    schema: {}\n    # pin: {}\n", keys.join("\n    "), self.schema(), quoted(&self.digest))
    }
}

/// The quoted names of the required arguments.
fn required(arguments: &BTreeMap<String, bool>) -> impl Iterator<Item = String> {
    arguments.iter().filter(|(_, is_required)| **is_required).map(|(name, _)| quoted(name))
}

/// The inside of a YAML flow collection.
fn flow(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}

/// The tools of a starter policy, from their declarations by [name in policies](policy_name).
pub fn tools(declared: &BTreeMap<String, ToolDeclaration>) -> Vec<Tool> {
    declared.iter().filter(|(name, _)| is_name(name)).map(|(name, declared)| Tool::declared(name, declared)).collect()
}

/// The first lines of a generated policy file.
fn header() -> String {
    format!(
        "# yaml-language-server: $schema={SCHEMA_FILE}\n\
         # An edit takes effect when you activate this file: assent policy activate FILE\n"
    )
}

/// An enforced policy for the environment `name`. It allows these tools, asks a person before those that seem to destroy or send, and denies
/// all others.
pub fn policy(name: &str, tools: &[Tool]) -> String {
    let asked = tools.iter().take(TOOLS_MAX).filter(|tool| tool.needs_approval());
    let asked: Vec<String> = asked.map(|tool| quoted(&tool.name)).collect();
    let mut rules = String::new();
    for (index, tools) in asked.chunks(RULE_TOOLS_MAX).enumerate() {
        let id = if index == 0 { "ask-first".to_owned() } else { format!("ask-first-{index}") };
        rules.push_str(&format!("  - {{id: {id}, match: {{tool: [{}]}}, decision: escalate}}\n", tools.join(", ")));
    }
    let mode = "mode: enforce # or observe: record each verdict, and stop nothing\n\
                unknown_tools: deny # tools that are not listed below\n";
    // Without pins each tool fits on one line.
    let tools: Vec<Tool> = tools.iter().map(|tool| Tool { digest: String::new(), ..tool.clone() }).collect();
    text(name, &format!("version: \"1\"\n{mode}{LIMITS}{APPROVALS}"), &rules, &tools)
}

/// A policy that records every call and stops none. With `has_limits` it has [`LIMITS`] and binds approvals to runs, which needs kernel version 13.
pub fn observing_policy(name: &str, version: &str, tools: &[Tool], has_limits: bool) -> String {
    let mode = "mode: observe # or enforce: stop what the rules deny\n\
                unknown_tools: observe # or deny: stop tools that are not listed below\n";
    let limits = if has_limits { format!("{LIMITS}{APPROVALS}") } else { String::new() };
    // Invalid arguments are denied in observe mode too.
    let tools: Vec<Tool> = tools.iter().map(Tool::without_arguments).collect();
    text(name, &format!("version: {}\n{mode}{limits}", quoted(version)), "", &tools)
}

/// The [`observing_policy`] of a wrapped server, from its declarations by the server's own tool names.
pub fn first_policy(name: &str, declared: &BTreeMap<String, ToolDeclaration>, has_limits: bool) -> String {
    // A source can be offered only once, so each has its own version.
    let version = (assent_time::now().0 / 1_000).to_string();
    let declared = declared.iter().map(|(tool, declared)| (policy_name(tool).into_owned(), declared.clone()));
    observing_policy(name, &version, &tools(&declared.collect()), has_limits)
}

/// Replaces a generated policy file, writes [`SCHEMA`] into its directory, and returns the policy's first hash.
///
/// # Errors
/// The policy file cannot be written.
pub fn write(file: &Path, source: &str) -> io::Result<Hash> {
    files::replace(file, source.as_bytes(), files::ORDINARY)?;
    // Only editors read it, and another server may be writing it too.
    let _ = fs::write(file.with_file_name(SCHEMA_FILE), SCHEMA);
    let [hash, ..] = hashes_of(source.as_bytes());
    Ok(hash)
}

fn text(name: &str, settings: &str, rules: &str, tools: &[Tool]) -> String {
    let name = quoted(name);
    let mut text = format!(
        "{}name: {name}\n{settings}\n\
         # The first rule that matches decides: allow, deny, or escalate (a person has to approve).\n\
         rules:\n  \
           # - {{id: my-limit, match: {{tool: TOOL, parameters: {{ARGUMENT: {{min: 1000}}}}}}, decision: deny, reason: WHY}}\n\
         {rules}  - {{id: everything, match: {{}}, decision: allow}}\n\n\
         principals:\n  - {{subject: \"*\", capabilities: [{{class: {name}, actions: [\"*\"]}}]}}\n\n\
         # Agent memory. With `salted_keys`, a key such as an e-mail address can be erased.\n\
         # memory: [{{namespace: notes, readers: \"*\", writers: \"*\", salted_keys: true}}]\n\n\
         # Each action, category and risk is a guess: check them. Each `schema` accepts any values, and arguments that it does not name.\n",
        header()
    );
    if tools.iter().any(|tool| !tool.digest.is_empty()) {
        text.push_str("# Uncomment a pin to deny the tool once its server declares it differently.\n");
    }
    text.push_str("tools:\n");
    if tools.is_empty() {
        text.push_str(&Tool::new("read_file", true).declaration(&name).replacen("  - ", "  # - ", 1));
    }
    text.extend(tools.iter().take(TOOLS_MAX).map(|tool| tool.declaration(&name)));
    text
}

/// The first lines of a generated test file.
const CASES_HEADER: &str =
    "# Test cases for the policy of the same name. They need no node: assent policy test POLICY\nscenarios:\n";

/// The test file of [`policy`]: one case for each thing that the policy does.
pub fn cases(tools: &[Tool]) -> String {
    let first =
        |needs_approval| tools.iter().take(TOOLS_MAX).filter(move |tool| tool.needs_approval() == needs_approval);
    // A user's first rule is seldom about a tool that only reads.
    let allowed = first(false).find(|tool| tool.reads).or_else(|| first(false).next());
    let listed = [
        (allowed, "a listed tool is allowed", "verdict: allow"),
        (first(true).next(), "a risky tool waits for approval", "verdict: escalate"),
    ];
    let listed = listed.map(|(tool, name, expect)| tool.map(|tool| case(name, &tool.name, &tool.example, expect)));
    format!("{CASES_HEADER}{}{}", listed.into_iter().flatten().collect::<String>(), unlisted_case(tools))
}

fn case(name: &str, tool: &str, args: &str, expect: &str) -> String {
    let tool = quoted(tool);
    format!(
        "  - name: {name}\n    steps:\n      - evaluate: {{tool: {tool}, args: {args}}}\n        expect: {{{expect}}}\n"
    )
}

fn unlisted_case(tools: &[Tool]) -> String {
    let mut name = "unlisted_tool".to_owned();
    while tools.iter().any(|tool| tool.name == name) {
        name.push('_');
    }
    case("a tool that is not listed is denied", &name, "{}", "verdict: deny, codes: [UNKNOWN_TOOL]")
}

//! `assent init`: writes a starter policy, its test file and the JSON Schema for editors. It never overwrites a file.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use assent_bundles::BundleSource;
use assent_bundles::offer::hashes_of;
use assent_bundles::starter::{self, Tool};
use assent_calls::kind;
use assent_kernel::bundle;
use assent_kernel::command::CallContext;
use assent_kernel::event::{CONTEXT_ROLE, EventBody};
use assent_kernel::replay::Recorded;
use assent_mcp::stdio::{self, State};
use assent_mcp::{Guess, ToolDeclaration};
use assent_sdk::guard::policy_name;
use assent_sdk::v1;
use clap::{ArgGroup, Args, ValueEnum};
use serde_json::json;

use crate::connection::context::Context;
use crate::files;
use crate::getting_started::mcp;
use crate::policies::activation;
use crate::policies::policy::cases_of;
use crate::terminal::lists;
use crate::terminal::output::{CliError, plain, warn};
use crate::terminal::shell::word;

/// The environment of `Assent.local()`.
const DEFAULT_ENVIRONMENT: &str = stdio::SDK_ENVIRONMENT;

/// The source label with which the SDKs mark the calls of a function that only reads.
const ONLY_READS: &str = "only_reads";

/// The source of a starter policy.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("source").args(["preset", "example", "command"])))]
#[command(
    after_help = "Without a preset, an example or a command, the policy declares the tools seen in the environment so far:
those of a wrapped MCP server, or the guarded functions that were called."
)]
pub struct InitArgs {
    /// Environment of the policy: an MCP server's name or an SDK's environment [default: local, or the name of COMMAND]
    #[arg(long)]
    environment: Option<String>,
    /// Start from a preset; `assent policy presets` lists them
    #[arg(long, value_name = "NAME")]
    preset: Option<String>,
    /// Also write an example agent, and generate the policy for its tools
    #[arg(long, value_name = "LANGUAGE", conflicts_with = "environment")]
    example: Option<Language>,
    /// Output file for the policy
    #[arg(short, long, value_name = "FILE", default_value = "policy.yaml")]
    out: PathBuf,
    /// MCP server to start once, to list its tools
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

/// The language of the example agent.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Language {
    Python,
}

/// Writes the files that do not exist yet.
pub async fn run(context: &Context, args: InitArgs) -> Result<(), CliError> {
    let environment = match &args.environment {
        Some(name) => mcp::checked(name.clone(), "--environment")?,
        None if args.command.is_empty() => DEFAULT_ENVIRONMENT.to_owned(),
        None => stdio::derived_name(&args.command, "--environment")?,
    };
    let (policy, cases) = match &args.preset {
        Some(name) => {
            let preset = bundle::presets().iter().find(|preset| preset.name == name);
            let unknown = || CliError::Usage(format!("there is no preset {name}; `assent policy presets` lists them"));
            (starter::preset_policy(&environment, preset.ok_or_else(unknown)?.source), starter::preset_cases(name))
        }
        None => {
            let tools = tools(context, &args, &environment).await?;
            (policy_of(&environment, &tools), starter::cases(&tools))
        }
    };
    let file = word(&args.out.to_string_lossy()).into_owned();
    if args.out.exists() && files::read(&args.out)? != policy.as_bytes() {
        point_out_differences(context, &args.out, &policy).await;
        return Err(CliError::Failed(format!("{file} exists and is not overwritten; use --out to write another file")));
    }
    let mut written = vec![
        (args.out.clone(), policy.as_str()),
        (cases_of(&args.out), cases.as_str()),
        (args.out.with_file_name(starter::SCHEMA_FILE), starter::SCHEMA),
    ];
    written.extend(args.example.map(|Language::Python| (args.out.with_file_name("agent.py"), starter::PYTHON_AGENT)));
    for (path, text) in written {
        write_new(context, &path, text)?;
    }
    point_out_differences(context, &args.out, &policy).await;
    activation::warn_of_undeclared(context, &environment, policy.as_bytes());
    let target = if context.is_local() {
        String::new()
    } else {
        format!(" --tenant TENANT --environment {}", word(&environment))
    };
    warn(&format!(
        "Edit {file}, test it with `assent policy test {file}`, then run: assent policy activate {file}{target}"
    ));
    Ok(())
}

/// The policy for these tools; without their arguments if it would be too large with them.
fn policy_of(environment: &str, tools: &[Tool]) -> String {
    let policy = starter::policy(environment, tools);
    if bundle::compile(policy.as_bytes()).is_ok() {
        return policy;
    }
    starter::policy(environment, &tools.iter().map(Tool::without_arguments).collect::<Vec<_>>())
}

async fn tools(context: &Context, args: &InitArgs, environment: &str) -> Result<Vec<Tool>, CliError> {
    if args.example.is_some() {
        return Ok(starter::agent_tools());
    }
    let is_listed = !args.command.is_empty();
    let listed = if is_listed {
        stdio::list_tools(&args.command, mcp::host::log).await?
    } else {
        State::new(files::data_folder(), context.is_local()).known_tools(environment)?
    };
    let mut tools: BTreeMap<String, ToolDeclaration> =
        listed.into_iter().map(|(tool, declared)| (policy_name(&tool).into_owned(), declared)).collect();
    if !is_listed && has_ledger(context) {
        // A server does not list what it asks of the client, such as `mcp/sampling/createMessage`.
        let prefix = if tools.is_empty() { "" } else { "mcp/" };
        for (tool, declared) in called(context, environment, prefix).await? {
            tools.entry(tool).or_insert(declared);
        }
    }
    let tools = starter::tools(&tools);
    if tools.is_empty() {
        warn(&format!(
            "warning: no tool is known in the environment {environment}, so this policy denies every call. Declare the tools, or run the \
             agent once before `assent init`; for an MCP server add --environment NAME"
        ));
        if has_ledger(context) {
            activation::list_environments(context, "", environment).await;
        }
    }
    let unclassified: Vec<&str> =
        tools.iter().filter(|tool| tool.is_unclassified()).map(|tool| tool.name.as_str()).collect();
    if !unclassified.is_empty() {
        warn(&format!(
            "warning: the names of these tools do not indicate what they do, and the policy allows them without approval: {}",
            unclassified.join(", ")
        ));
    }
    Ok(tools)
}

fn has_ledger(context: &Context) -> bool {
    !context.is_local() || context.own_node().is_some()
}

/// The tools with this prefix that the recorded decisions of an environment name.
async fn called(
    context: &Context,
    environment: &str,
    prefix: &str,
) -> Result<BTreeMap<String, ToolDeclaration>, CliError> {
    let request = v1::EntriesRequest { r#type: kind::DECISION.to_owned(), ..Default::default() };
    let client = context.reader("")?;
    let (mut entries, mut latest) = (client.entries(request, context.deadline()).await?, BTreeMap::new());
    while let Some(record) = entries.next().await? {
        let recorded = Recorded::read(&record.leaf).map_err(|e| CliError::Failed(e.to_string()))?;
        if let Some(EventBody::Decision(decision)) = &recorded.body
            && decision.environment == environment
            && decision.tool.starts_with(prefix)
        {
            let said = recorded.commitment(CONTEXT_ROLE).map(|hash| (recorded.entry.tenant.to_string(), *hash));
            latest.insert(decision.tool.clone(), said);
        }
    }
    let mut tools = BTreeMap::new();
    for (tool, said) in latest {
        let mut declared = ToolDeclaration::by_name(&tool);
        if let Some((tenant, commitment)) = said
            && let Some(found) = client.reader(&tenant, context.deadline()).payload(0, &commitment).await?
            && CallContext::decode(&found.content)
                .is_ok_and(|said| said.source_labels.iter().any(|label| label == ONLY_READS))
        {
            declared.guess = Guess::Read;
        }
        tools.insert(tool, declared);
    }
    Ok(tools)
}

fn write_new(context: &Context, path: &Path, text: &str) -> Result<(), CliError> {
    let (status, note) = match fs::read(path) {
        Ok(bytes) if bytes == text.as_bytes() => ("unchanged", ""),
        Ok(_) => ("kept", ", which exists with other content"),
        Err(_) => files::write_public(path, text.as_bytes()).map(|()| ("wrote", ""))?,
    };
    let path = path.to_string_lossy();
    context.out().emit(&json!({"file": path, "status": status}), || format!("{status} {}{note}", plain(&path)))
}

/// Reports how a policy file differs from the generated policy and from the active one.
async fn point_out_differences(context: &Context, path: &Path, generated: &str) {
    let Ok(source) = BundleSource::read(path) else { return };
    let (Ok(own), Ok(generated)) = (bundle::compile(&source.bytes), bundle::compile(generated.as_bytes())) else {
        return;
    };
    let (file, environment) = (word(&path.to_string_lossy()).into_owned(), generated.name());
    if own.name() != environment {
        return warn(&format!("{file} is the policy {}, not {environment}", plain(own.name())));
    }
    let missing: Vec<&str> =
        generated.tools().map(|tool| tool.name()).filter(|name| own.tool(name).is_none()).collect();
    if !missing.is_empty() {
        warn(&format!("{file} does not declare these tools: {}", missing.join(", ")));
    }
    if !has_ledger(context) {
        return;
    }
    let active = async { lists::all_bundles(context, &context.reader("")?, "").await };
    match active.await.map(|all| all.into_iter().find(|bundle| bundle.environment == environment)) {
        Ok(Some(active))
            if !hashes_of(&source.bytes).iter().any(|hash| hash.as_bytes()[..] == active.bundle_hash[..]) =>
        {
            warn(&format!(
                "{file} differs from the policy that is active in {environment}, and has no effect until it is activated"
            ));
        }
        Ok(_) => {}
        Err(error) => warn(&format!("{file} was not compared with the active policy: {error}")),
    }
}

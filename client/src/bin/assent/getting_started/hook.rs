//! `assent hook`: the command that a coding agent runs around each tool call.

use std::env;
use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::Duration;

use assent_hooks::{Agent, Hook};
use assent_kernel::shell::questions;
use assent_mcp::stdio::ProxyError;
use assent_sdk::settings::Settings;
use clap::Args;

use crate::connection::agent_ledger::{self, AgentLedger};
use crate::connection::context::{Context, Global};
use crate::files;
use crate::getting_started::mcp::checked;
use crate::terminal::clock;
use crate::terminal::output::CliError;

/// An agent, and how its calls are decided.
#[derive(Debug, Args)]
#[command(
    after_help = "`assent connect` registers this command with an agent, which sends each event on standard input.
Without --config the calls are recorded on the local node, which starts on demand. $ASSENT_CONFIG and other ASSENT_ variables are ignored.
Every failure before a call, including invalid usage, is reported to the agent as a refusal."
)]
pub struct HookArgs {
    /// The agent: claude-code, codex, gemini, copilot or cursor
    agent: Agent,
    /// Environment whose policy applies
    #[arg(long, default_value = "coding")]
    environment: String,
    /// Absolute path of the local node's directory [default: $XDG_DATA_HOME/assent, or ~/.local/share/assent]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Refuse a call that is not decided or approved after this long; keep it below the agent's timeout [default: 50s; 20s for copilot and cursor]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds_u32::<1>)]
    timeout: Option<u32>,
    /// Never ask the person at the keyboard; wait for an approver instead
    #[arg(long)]
    no_keyboard: bool,
}

/// Handles the event on standard input.
pub fn run(global: Global, args: HookArgs) -> ExitCode {
    let timeout = args.timeout.map(|seconds| Duration::from_secs(seconds.into()));
    if let Err(error) = drop_variables() {
        return assent_hooks::serve(Some(args.agent), timeout, move || Err(format!("it cannot restart ({error})")));
    }
    assent_hooks::serve(Some(args.agent), timeout, || hook(global, args).map_err(|error| error.to_string()))
}

/// Restarts the process without its `ASSENT_` variables, if it has any. The user's shell and a project's settings can set them, and must affect
/// neither the hook nor a node that it starts.
fn drop_variables() -> io::Result<()> {
    let is_own = |name: &OsString| name.as_encoded_bytes().starts_with(b"ASSENT_");
    if !env::vars_os().any(|(name, _)| is_own(&name)) {
        return Ok(());
    }
    let others = env::vars_os().filter(|(name, _)| !is_own(name));
    Err(Command::new(env::current_exe()?).args(env::args_os().skip(1)).env_clear().envs(others).exec())
}

/// Reports invalid usage of `assent hook` as a refusal. The usual exit code would let some agents run the call, and make others repeat their turn.
pub fn refuse_usage(cli: &clap::Command, error: &clap::Error) -> Option<ExitCode> {
    let words: Vec<String> = env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let command = words.iter().find(|word| cli.find_subcommand(word).is_some())?;
    if command != "hook" || !error.use_stderr() || io::stdin().is_terminal() {
        return None;
    }
    let cause = error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned();
    Some(assent_hooks::serve(words.iter().find_map(|word| word.parse().ok()), None, || Err(cause)))
}

fn hook(global: Global, args: HookArgs) -> Result<Hook, CliError> {
    agent_ledger::use_data_directory(args.data_dir)?;
    let context = Context::new(global)?.for_agent();
    // Both would let the project's files select the ledger.
    if let Some((flag, _)) = context.named_files().find(|(_, path)| !path.is_absolute()) {
        return Err(CliError::Usage(format!("{flag} must be an absolute path")));
    }
    let (config, token_file) = (context.named_config(), context.named_token_file());
    if context.names_a_node() && config.is_none() {
        return Err(CliError::Usage("--endpoint needs --config".to_owned()));
    }
    let data = files::data_folder().ok_or(ProxyError::NoHome)?;
    let mut protected: Vec<PathBuf> = files::default_data_folder().into_iter().collect();
    protected.extend(files::find_program("assentd").ok());
    if let Some(config) = &config {
        // A file that a flag replaces may hold a stronger credential.
        for settings in [Settings::read(config)?, context.settings()?] {
            let Settings { ca, cert, key, token_file, identity_token_file, svid_cert, svid_key, .. } = settings;
            protected
                .extend([ca, cert, key, token_file, identity_token_file, svid_cert, svid_key].into_iter().flatten());
        }
    }
    let local = agent_ledger::local_node(&context)?;
    let (ledger, environment) = (AgentLedger::new(context, local), checked(args.environment, "--environment")?);
    let mut hook = Hook::new(Arc::new(ledger.without_probe()), environment, data, questions);
    (hook.config, hook.protected, hook.may_ask_keyboard) = (config, protected, !args.no_keyboard);
    hook.token_file = token_file;
    Ok(hook)
}

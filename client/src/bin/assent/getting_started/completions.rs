//! `assent completions`: shell completion scripts.

use clap::{Arg, Args, Command};
use clap_complete::Shell;

use crate::connection::context::Context;
use crate::terminal::output::CliError;

/// Arguments of `assent completions`.
#[derive(Debug, Args)]
#[command(after_help = "To enable completion, add one line to the shell's startup file:
  bash: source <(assent completions bash)
  zsh:  source <(assent completions zsh)
  fish: assent completions fish | source")]
pub struct CompletionsArgs {
    /// Shell to generate the script for
    #[arg(value_enum)]
    shell: Shell,
}

pub fn run(context: &Context, args: &CompletionsArgs, mut cli: Command) -> Result<(), CliError> {
    // Fills in the default value parsers and actions, and gives each command the global flags.
    cli.build();
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut visible(Box::leak(Box::new(cli))), "assent", &mut script);
    context.out().line(String::from_utf8_lossy(&script).trim_end())
}

/// A copy without hidden commands and flags, which clap_complete would offer. Names in clap must be static.
fn visible(command: &'static Command) -> Command {
    let is_shown = |subcommand: &&Command| !subcommand.is_hide_set() && subcommand.get_name() != "help";
    let copy = Command::new(command.get_name()).disable_help_flag(true).disable_help_subcommand(true);
    copy.about(command.get_about().cloned().unwrap_or_default())
        .args(command.get_arguments().filter(|argument| !argument.is_hide_set()).map(unconstrained))
        .subcommands(command.get_subcommands().filter(is_shown).map(visible))
}

/// A copy of an argument without its relations to others, which may be hidden.
fn unconstrained(argument: &'static Arg) -> Arg {
    let copy = Arg::new(argument.get_id()).long(argument.get_long()).short(argument.get_short());
    let copy = copy.help(argument.get_help().cloned().unwrap_or_default());
    if !argument.get_action().takes_values() {
        return copy.action(clap::ArgAction::SetTrue);
    }
    copy.action(argument.get_action().clone())
        .value_names(argument.get_value_names().unwrap_or_default())
        .value_parser(argument.get_value_parser().clone())
        .value_hint(argument.get_value_hint())
}

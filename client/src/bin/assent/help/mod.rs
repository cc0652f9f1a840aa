//! The top-level help, which groups the commands by who uses them. clap itself can only list them under one heading.

#[cfg(test)]
mod aliases;
#[cfg(all(test, feature = "policy"))]
mod quoted_commands;
#[cfg(all(test, feature = "policy"))]
mod reference;

use clap::Command;
use clap::builder::StyledStr;

/// Each heading with its commands, separated by spaces.
const GROUPS: [(&str, &str); 7] = [
    ("Getting started", "init connect disconnect mcp hook local login logout whoami console calls completions"),
    ("Agent developers", "evaluate check redeem complete status run memory message capability record"),
    ("Policy authors", "policy budget attack"),
    ("Approvers and responders", "approval signer intents kill-switch signal"),
    ("Tenant administrators", "apply tenant principal credential issuer payload"),
    ("Operators", "keys cluster doctor kernel seal anchor hold conformance"),
    ("Auditors", "entries show export evidence report feed checkpoint seals prove check-proof receipt witness"),
];

/// What holds for all commands.
pub const NOTES: &str = "\
Configuration: the first of --config, $ASSENT_CONFIG, ./.assent/client.toml and the local node is used. Its keys are endpoints,
http_api, ca, cert, key, token_file, identity_token_file, svid_cert, svid_key, identity_role, root_key, origin,
domain and tenant.
Paths are relative to the file. Flags override it.

TIME is RFC 3339 with any offset (2026-01-02T03:04:05+01:00), a date (2026-01-02, midnight UTC) or an age (90m, 7d).
A time without an offset is UTC.
DURATION is a number with a unit (45s, 90m, 1h30m, 7d, 2w), or a number of seconds.

Exit codes: 0 success, 1 error, 2 invalid usage, 3 not allowed or a failed attack or conformance test, 141 output closed.
Errors go to standard error and state whether anything was recorded.";

/// The headings, each with those of its commands that this build has.
pub fn groups(cli: &Command) -> impl Iterator<Item = (&'static str, Vec<&Command>)> {
    let commands = |names: &str| names.split(' ').filter_map(|name| cli.find_subcommand(name)).collect();
    GROUPS.into_iter().map(move |(heading, names)| (heading, commands(names)))
}

/// The command line with grouped help.
pub fn grouped(cli: Command) -> Command {
    let (header, literal) = (cli.get_styles().get_header(), cli.get_styles().get_literal());
    let width = cli.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut listing = String::new();
    for (heading, commands) in groups(&cli) {
        listing.push_str(&format!("{header}{heading}:{header:#}\n"));
        for command in commands {
            let (name, about) = (command.get_name(), command.get_about().map(StyledStr::to_string).unwrap_or_default());
            listing.push_str(&format!("  {literal}{name:<width$}{literal:#}  {about}\n"));
        }
        listing.push('\n');
    }
    let options = format!("{header}Global options:{header:#}\n{{options}}");
    let template = format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{listing}{options}{{after-help}}");
    cli.help_template(template).after_help(NOTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_lists_every_visible_command_once() {
        let cli = crate::cli_definition();
        let help = cli.clone().render_help().to_string();
        for command in cli.get_subcommands() {
            let name = command.get_name();
            let lines = help.lines().filter(|line| line.starts_with(&format!("  {name} "))).count();
            assert_eq!(lines, usize::from(!command.is_hide_set()), "{name} must be in exactly one of GROUPS");
        }
        for argument in cli.get_arguments().filter(|argument| !argument.is_hide_set()) {
            assert!(help.contains(&format!("--{}", argument.get_long().unwrap())), "{argument}");
        }
    }

    #[cfg(feature = "policy")]
    #[test]
    fn every_grouped_name_is_a_command() {
        let cli = crate::cli_definition();
        for name in GROUPS.iter().flat_map(|(_, names)| names.split(' ')) {
            assert!(cli.find_subcommand(name).is_some(), "{name}");
        }
    }
}

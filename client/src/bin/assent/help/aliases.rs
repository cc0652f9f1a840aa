//! Test: each former spelling is hidden, and means the same as the current one.

use clap::{Command, Parser};

use crate::Cli;

/// A command line, and the current and the former text for its `*`.
const RENAMED: [(&str, &str, &str); 16] = [
    ("keys genesis * k --origin o --seal-entries 1 --seal-seconds 1 --quorum 1 -o f", "--root-secret", "--root"),
    ("keys endorse * k --origin o --from 0 -o f", "--root-secret", "--root"),
    ("keys retire * k --origin o --role log --public-key p --to 1 -o f", "--root-secret", "--root"),
    ("keys lineage * k -o f l", "--root-secret", "--root"),
    ("keys operator * k --origin o --name n --token-out t -o f", "--root-secret", "--root"),
    ("cluster endorse * k", "--root-secret", "--root"),
    ("keys endorse --root-secret k --origin o * --from 0 -o f", "--identities a b", "--node a --node b"),
    ("capability request c --action a *", "--ttl 2m", "--seconds 120"),
    ("capability delegate c --action a --to s *", "--ttl 2m", "--seconds 120"),
    ("signal report --risk 1 *", "--ttl 2m", "--seconds 120"),
    (
        "message send --tenant t --sender a --recipient b --payload 1 --key-id i --sign-with k *",
        "--ttl 2m",
        "--expires 120",
    ),
    ("message send --tenant t --sender a --recipient b --payload 1 --key-id i * k", "--sign-with", "--signing-key"),
    ("memory quarantine n k --tenant t *", "--release", "--lift"),
    ("calls * e", "--environment", "--server"),
    ("policy * --tenant t", "list", "active"),
    ("record --type t * u", "--end-user", "--user"),
];

fn parsed(line: &str) -> String {
    format!("{:?}", Cli::try_parse_from(format!("assent {line}").split(' ')).unwrap())
}

/// A command and all commands below it.
fn descendants(command: &Command) -> Vec<&Command> {
    [command].into_iter().chain(command.get_subcommands().flat_map(descendants)).collect()
}

#[test]
fn a_former_spelling_parses_as_the_current_one() {
    for (line, current, former) in RENAMED {
        assert_eq!(parsed(&line.replace('*', former)), parsed(&line.replace('*', current)));
    }
}

#[test]
fn every_alias_is_hidden_and_tested() {
    let is_tested = |alias: &str| RENAMED.iter().any(|(.., former)| former.split(' ').next() == Some(alias));
    for command in descendants(&crate::cli_definition()) {
        assert_eq!(command.get_visible_aliases().count(), 0, "{command}");
        assert!(command.get_all_aliases().all(is_tested), "{command}");
        for argument in command.get_arguments() {
            assert_eq!(argument.get_visible_aliases().unwrap_or_default(), [""; 0], "{command}");
            let aliases = argument.get_all_aliases().unwrap_or_default();
            assert!(aliases.iter().all(|alias| is_tested(&format!("--{alias}"))), "{command}: {aliases:?}");
        }
    }
}

#[test]
fn common_flags_have_the_same_short_form_everywhere() {
    for command in descendants(&crate::cli_definition()) {
        for (long, short) in [("out", 'o'), ("limit", 'n'), ("follow", 'f')] {
            let flag = command.get_arguments().find(|argument| argument.get_long() == Some(long));
            assert!(flag.is_none_or(|flag| flag.get_short() == Some(short)), "{command} --{long}");
        }
    }
}

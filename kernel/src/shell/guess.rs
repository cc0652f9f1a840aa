//! Commands in the arguments of a program that no table lists. It may be a wrapper, so a well-known command there counts as run.

use super::flow::{Analysis, State};
use super::options::is_option;
use super::scripts::is_script;
use super::syntax::Parsed;
use super::text::{NAME, base_name, listed};

const COMMANDS: &str = "rm rimraf shred git gh sudo sh bash zsh curl wget nc ssh scp npm npx pnpm yarn pip pip3 python \
    python3 node tsx ts-node vite-node bun deno php perl ruby cat cp mv tee sed dd chmod find kill pkill killall docker kubectl terraform";
/// `assent` is also the name of a package or a directory, so it only counts before one of these.
const ASSENT_COMMANDS: &str = "approval policy connect disconnect hook kill-switch credential budget local";
/// Programs whose arguments are often the names of other programs, or text about them.
const NO_WRAPPERS: &str = "ls du stat file tree mkdir touch man tldr help info hash print gh glab hg jj svn make pytest brew \
    apt apt-cache dpkg pip pip3 docker podman docker-compose kubectl aws gcloud az assent apply_patch shellcheck shfmt";
const PACKAGE_MANAGERS: &str = "npm npx pnpm yarn bun";
/// Subcommands whose arguments name tests or packages.
const NAMING: &str = "test nextest bench build check clippy doc tree view info show list ls why search help";

/// Whether the words begin with a well-known program and its arguments.
fn is_command(first: &str, second: &str) -> bool {
    let name = if first.starts_with('/') { base_name(first) } else { first };
    if listed("git sh bash zsh", name) && is_option(second) {
        return listed("-c -lc -ec -ic -C --no-pager", second);
    }
    listed(COMMANDS, name) || (name == "assent" && listed(ASSENT_COMMANDS, second))
}

impl Analysis<'_> {
    /// Follows a package manager into the directory that an option names. That of a named package is unknown, but in the project.
    pub(super) fn enter_package(
        &mut self,
        program: &str,
        (option, value): (&str, &str),
        state: &mut State,
    ) -> Parsed<()> {
        match option {
            _ if !listed(PACKAGE_MANAGERS, program) => Ok(()),
            "--cwd" | "-C" | "--dir" => self.enter(value, state),
            "workspace" | "--workspace" | "--filter" | "-F" => self.enter(&NAME.to_string(), state),
            "-w" if program != "pnpm" => self.enter(&NAME.to_string(), state),
            _ => Ok(()),
        }
    }

    pub(super) fn guess_commands(&mut self, name: &str, arguments: &[String], state: &State) -> Parsed<()> {
        if listed(NO_WRAPPERS, name) || arguments.first().is_some_and(|first| listed(NAMING, first)) {
            return Ok(());
        }
        let (mut previous, mut words, mut state) = ("", arguments, state.clone());
        let state = &mut state;
        while let Some((word, rest)) = words.split_first() {
            let rest_of_command = rest.split_first().filter(|(next, _)| *next == "--").map_or(rest, |(_, tail)| tail);
            let is_value =
                listed("-p --package --env --environment --filter -F -t -g --grep -m --message --title", previous);
            self.enter_package(name, (previous, word), state)?;
            // Other programs take scripts as data, so only these places count. A package manager passes what follows `--` to its script.
            let follows = previous.is_empty() || (previous == "--" && !listed(PACKAGE_MANAGERS, name));
            let is_started = match base_name(word).rsplit_once('.') {
                Some((_, ending)) if listed("sh bash zsh", ending) => true,
                Some(_) => follows && previous == "--" && word.starts_with("./") && is_script(word),
                None => follows && word.starts_with("./"),
            };
            if !is_value
                && is_started
                && self.through(name, |this| this.run_changed((word, false), ("executables", false), state))?
            {
                self.unparsed()?;
            }
            if !is_value && rest_of_command.first().is_some_and(|second| is_command(word, second)) {
                let command = [core::slice::from_ref(word), rest_of_command].concat();
                return self.through(name, |this| this.command(&command, state.clone())).map(drop);
            }
            let line = word.split_once('=').filter(|_| is_option(word)).map_or(word.as_str(), |(_, value)| value);
            let mut in_line = line.split_ascii_whitespace();
            if !is_value && in_line.next().zip(in_line.next()).is_some_and(|(first, second)| is_command(first, second))
            {
                self.inner_line(name, line, state)?;
            }
            (previous, words) = (word, rest);
        }
        Ok(())
    }
}

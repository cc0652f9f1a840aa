//! Commands in the arguments of a program that no table lists. It may be a wrapper, so a well-known command there counts as run.

use super::flow::{Analysis, State};
use super::options::is_option;
use super::scripts::is_script;
use super::syntax::Parsed;
use super::text::{NAME, TEXT, base_name, is_literal, listed};

const COMMANDS: &str = "rm rimraf shred git gh sudo sh bash zsh curl wget nc ssh scp npm npx pnpm yarn pip pip3 python \
    python3 node tsx tsnd vite-node babel-node zx jiti esno nodemon pm2 streamlit torchrun bun deno php perl ruby cat cp mv tee sed dd chmod find kill pkill killall docker kubectl terraform";
/// `assent` is also the name of a package or a directory, so it only counts before one of these.
const ASSENT_COMMANDS: &str = "approval policy connect disconnect hook kill-switch credential budget local";
/// Programs whose arguments are often the names of other programs, or text about them.
const NO_WRAPPERS: &str = "ls du stat file tree mkdir touch chmod chown man tldr help info hash print gh glab hg jj svn make pytest brew \
    apt apt-cache dpkg pip pip3 docker podman docker-compose kubectl aws gcloud az assent apply_patch shellcheck shfmt \
    black flake8 pylint mypy";
const PACKAGE_MANAGERS: &str = "npm npx pnpm yarn bun";
/// Programs that run a command in each package of a repository.
const MONOREPO_TOOLS: &str = "lerna nx rush rush-pnpm turbo moon wsrun ultra melos meta mani";
/// Words after which any program may do so.
const FOR_EACH_PACKAGE: &str = "workspaces --workspaces -ws foreach forall --scope";
/// Options whose value is no command.
const VALUED: &str = "-p --package --env --environment --filter -F -t -g --grep -m --message --title";
const MONOREPO_VALUED: &str = "--scope --ignore --concurrency --since --projects";
const DIRECTORY_OPTIONS: &str =
    "-C --prefix --cwd --cd --chdir --dir --directory --workdir --working-dir --working-directory";
/// Subcommands whose arguments name tests or packages.
const NAMING: &str = "test nextest bench build check clippy doc tree view info show list ls why search help";

/// Whether the words begin with a well-known program and its arguments.
fn is_command(first: &str, second: &str) -> bool {
    let name = if first.starts_with('/') { base_name(first) } else { first };
    if listed("git sh bash zsh", name) && is_option(second) {
        return listed("-c -lc -ec -ic -C --no-pager", second);
    }
    let is_python = name.starts_with("python3.") || (listed("uv poetry", name) && second == "run");
    listed(COMMANDS, name)
        || is_python
        || name.starts_with("ts-node")
        || (name == "assent" && listed(ASSENT_COMMANDS, second))
}

impl Analysis<'_> {
    /// Follows a program into the directory that an option names. That of a package is unknown, but in the project.
    pub(super) fn enter_package(
        &mut self,
        program: &str,
        (option, value): (&str, &str),
        state: &mut State,
    ) -> Parsed<()> {
        let (is_manager, package) = (listed(PACKAGE_MANAGERS, program), NAME.to_string());
        match option {
            "--cwd" | "-C" | "--dir" if is_manager => self.enter(value, state),
            "workspace" | "--workspace" | "--filter" | "-F" if is_manager => self.enter(&package, state),
            "-w" | "--workspace-root" if program == "pnpm" => {
                self.may_enter(&self.workspace.project.clone().unwrap_or(TEXT.into()), state)
            }
            "-w" if is_manager => self.enter(&package, state),
            "-r" | "--recursive" | "--parallel" | "recursive" | "multi" | "m" if program == "pnpm" => {
                self.may_enter(&package, state)
            }
            "" if listed(MONOREPO_TOOLS, program) => self.may_enter(&package, state),
            _ if listed(FOR_EACH_PACKAGE, option) || listed(MONOREPO_TOOLS, option) => self.may_enter(&package, state),
            _ if listed(DIRECTORY_OPTIONS, option) => self.may_enter(value, state),
            _ => Ok(()),
        }
    }

    /// Adds a directory to those in which a command may run.
    pub(super) fn may_enter(&mut self, directory: &str, state: &mut State) -> Parsed<()> {
        let mut inside = state.clone();
        self.enter(directory, &mut inside)?;
        *state = self.merge(state.clone(), inside)?;
        Ok(())
    }

    pub(super) fn guess_commands(&mut self, name: &str, arguments: &[String], state: &State) -> Parsed<()> {
        if listed(NO_WRAPPERS, name) || arguments.first().is_some_and(|first| listed(NAMING, first)) {
            return Ok(());
        }
        // These pass what follows `--` to a package's script.
        let mut has_packages = listed(PACKAGE_MANAGERS, name) || listed(MONOREPO_TOOLS, name);
        let (mut previous, mut words, mut state) = ("", arguments, state.clone());
        let (state, mut is_after_exec) = (&mut state, false);
        while let Some((word, rest)) = words.split_first() {
            let rest_of_command = rest.split_first().filter(|(next, _)| *next == "--").map_or(rest, |(_, tail)| tail);
            let is_value = (listed(VALUED, previous) && !(name == "yarn" && listed("-p -t", previous)))
                || (is_after_exec && listed(MONOREPO_VALUED, previous));
            let attached = word.split_once('=').filter(|_| is_option(word));
            for option in [(previous, word.as_str())].into_iter().chain(attached) {
                self.enter_package(name, option, state)?;
            }
            if is_after_exec && !is_value && !is_option(word) {
                // The search goes on, because the word may be the value of an unknown option.
                is_after_exec = is_option(previous) && previous != "--" && rest.iter().any(|word| word == "--");
                if word.contains(' ') || rest.iter().any(|word| listed("&& || ; |", word)) {
                    self.inner_line(name, &words.join(" "), state)?;
                }
                self.through(name, |this| this.command(words, state.clone()))?;
            }
            let (option, line) = attached.unwrap_or((previous, word));
            if listed("--command --cmd --exec", option) {
                self.guess_script(name, line.split(' ').next().unwrap_or_default(), (false, true), state)?;
            } else if !is_value {
                let follows = previous == "exec" || (previous == "--" && !has_packages);
                self.guess_script(name, word, (previous.is_empty(), follows), state)?;
            }
            if !is_value && rest_of_command.first().is_some_and(|second| is_command(word, second)) {
                let command = [core::slice::from_ref(word), rest_of_command].concat();
                self.through(name, |this| this.command(&command, state.clone()))?;
                // This may name a version or an environment instead.
                if !word.starts_with("python3.") {
                    return Ok(());
                }
            }
            let mut in_line = line.split_ascii_whitespace();
            if !is_value && in_line.next().zip(in_line.next()).is_some_and(|(first, second)| is_command(first, second))
            {
                self.inner_line(name, line, state)?;
            }
            is_after_exec |= has_packages && word == "exec";
            has_packages |= word == "lerna";
            (previous, words) = (word, rest);
        }
        Ok(())
    }

    /// Visits a changed script in an argument. Programs also take scripts as data, so one that is not named like a shell script must be the
    /// first argument, or follow `--`, `exec` or `--command`.
    fn guess_script(&mut self, name: &str, word: &str, (is_first, follows): (bool, bool), state: &State) -> Parsed<()> {
        let is_path = word.starts_with("./") || word.starts_with("../");
        let (is_started, is_likely) = match base_name(word).rsplit_once('.') {
            Some((_, ending)) if listed("sh bash zsh", ending) => (true, follows || (is_first && is_path)),
            Some(_) => (follows && is_path && is_script(word), true),
            None => ((is_first || follows) && is_path, follows),
        };
        if !is_started {
            return Ok(());
        }
        // In an unknown directory, the caller cannot report whether the script has changed.
        let is_hidden = is_likely && is_literal(word) && !state.directories.iter().all(|path| is_literal(path));
        if self.through(name, |this| this.run_changed((word, is_hidden), ("executables", false), state))? {
            self.unparsed()?;
        }
        Ok(())
    }
}

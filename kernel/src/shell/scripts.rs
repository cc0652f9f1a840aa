//! Scripts and patches that the caller writes. A changed shell script is followed when it runs, and any other counts as inline code.

use std::rc::Rc;

use super::flow::{Analysis, State};
use super::interpreters::SHELLS;
use super::syntax::Parsed;
use super::text::{NAME, ONE, STAR, TEXT, base_name, is_literal, is_mark, listed, overlap};
use super::workspace::WRITE;
use super::wrappers::CONTAINERS;
use super::{Access, Part};

/// Programs whose writes leave no new script: they compile, change no content, or have their text noted.
const NO_SCRIPT_WRITERS: &str = "cc c++ gcc g++ clang clang++ rustc cargo go swiftc strip chmod chown chgrp xattr touch mkdir mktemp venv virtualenv tee";
/// Directories whose scripts change with each installation. A policy should guard writes to them.
const INSTALLED: &str = "node_modules .venv venv";

/// Programs other than interpreters that run the scripts in their arguments.
const RUNNERS: &str = "cprofile profile pdb trace runpy coverage kernprof pyinstrument scalene memray viztracer \
    streamlit torchrun accelerate nodemon pm2 mix psql sqlite3 duckdb mongosh";

/// Whether a name has the ending of a script for another interpreter than a shell.
pub(super) fn is_script(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, ending)| listed("py js mjs cjs ts mts tsx rb pl php lua exs sql", ending))
}

/// Whether a shell runs the text, if its first line names an interpreter.
fn names_shell(text: &str) -> Option<bool> {
    let line = text.strip_prefix("#!")?.lines().next()?;
    // Another word could be a command, as in `env -S python -c … sh`.
    let mut words = line.split_ascii_whitespace().map(base_name).skip_while(|word| *word == "env");
    Some(words.next().is_some_and(|word| listed(SHELLS, word)) && words.all(|word| word.starts_with('-')))
}

impl Analysis<'_> {
    /// Remembers the text of files, in case the line runs one of them. A second write may append, so it makes the text unknown.
    pub(super) fn note_written(&mut self, files: Vec<String>, text: Option<&Rc<str>>) {
        for file in files {
            self.written.entry(file).and_modify(|known| *known = None).or_insert(text.cloned());
        }
    }

    /// Also visits the text if it is a shell script, because a later line that runs it shows only its name.
    pub(super) fn write_text(&mut self, files: Vec<String>, text: Option<Rc<str>>, state: &State) -> Parsed<()> {
        if files.is_empty() {
            return Ok(());
        }
        let is_named = files.iter().filter_map(|file| file.rsplit_once('.')).any(|(_, end)| listed("sh bash zsh", end));
        self.note_written(files, text.as_ref());
        let Some(text) = text else { return if is_named { self.unparsed() } else { Ok(()) } };
        self.spend(text.find('\n').unwrap_or(text.len()))?;
        if names_shell(&text).unwrap_or(is_named) { self.inner_line("sh", &text, state) } else { Ok(()) }
    }

    /// Remembers the files that a program changes.
    pub(super) fn note_changes(&mut self, part: &Part) {
        if part.program.is_empty() || listed(NO_SCRIPT_WRITERS, &part.program) {
            return;
        }
        // These name only their directory.
        let changes_all = listed("patch apply_patch applypatch", &part.program)
            || (part.program == "git"
                && part.operands.first().is_some_and(|(first, _)| listed("apply am clone", first)));
        for written in part.paths.iter().filter(|path| path.access == Access::Write) {
            let glob = written.path.replace(is_mark, STAR.encode_utf8(&mut [0; 4]));
            if written.is_tree || changes_all || !is_literal(&glob) {
                self.changed.insert(format!("{glob}/{STAR}"));
            }
            self.changed.insert(glob);
        }
    }

    /// The paths of a script. A container's directory, and that of an installed program, is unknown, so the project stands in for it.
    fn script_paths(&mut self, script: &str, state: &State) -> Parsed<Vec<String>> {
        let is_in_container = self.through.iter().any(|wrapper| listed(CONTAINERS, wrapper));
        let is_in_package = state.directories.iter().any(|path| path.contains(NAME));
        let root = self.workspace.project.as_ref().unwrap_or(&self.workspace.cwd);
        let locate = |path: String| match path
            .rsplit_once(is_mark)
            .map(|(_, rest)| rest)
            .filter(|rest| rest.starts_with('/') && is_literal(root) && !is_in_package)
        {
            Some(rest) if (is_in_container || rest.starts_with("/bin/")) && !path.contains([STAR, ONE]) => {
                format!("{root}{rest}")
            }
            _ => path,
        };
        let mut paths: Vec<String> = self.resolve(script, state)?.into_iter().map(locate).collect();
        // A package may be at any depth.
        if is_in_package && script.split('/').any(|name| name == "..") {
            paths.push(TEXT.into());
        }
        self.spend(paths.iter().map(String::len).sum())?;
        Ok(paths)
    }

    /// The texts that a script may have, if the line or an earlier call has changed it; `None` for one that is unknown. Unless `is_file`, the word
    /// may be a subcommand or a module instead, so only a change of that very path counts. `question` is for the caller.
    pub(super) fn changed_texts(
        &mut self,
        (script, is_file): (&str, bool),
        question: &'static str,
        state: &State,
    ) -> Parsed<Vec<Option<Rc<str>>>> {
        let mut texts = Vec::new();
        for path in self.script_paths(script, state)? {
            let inside =
                self.workspace.project.as_ref().and_then(|project| path.strip_prefix(project)?.strip_prefix('/'));
            let is_installed = is_literal(&path.replace(NAME, ""))
                && inside.unwrap_or(&path).split('/').rev().skip(1).any(|name| listed(INSTALLED, name));
            let written = self.written.get(&path).cloned();
            if !is_installed {
                self.ask(question, &path);
                self.spend(self.changed.iter().filter(|_| is_file).map(|glob| 1 + glob.len() * path.len() / 8).sum())?;
                let may_be_changed = || {
                    (written.is_none() && !is_literal(&path))
                        || self.changed.iter().any(|glob| overlap(&path, glob, false).is_some())
                };
                if self.changed.contains(&path) || (is_file && may_be_changed()) {
                    texts.push(None);
                }
                // The line may append to the earlier text.
                if let Some(earlier) = self.workspace.scripts.get(&path) {
                    let added = written.clone().flatten().unwrap_or_default();
                    self.spend(earlier.as_ref().map_or(0, |text| text.len()) + added.len())?;
                    texts.push(earlier.as_ref().map(|text| format!("{text}{added}").into()));
                }
            }
            texts.extend(written);
        }
        Ok(texts)
    }

    /// Whether the caller has changed the file that an interpreter loads for this name, or for the name with one of these endings.
    pub(super) fn is_changed(&mut self, (name, is_file): (&str, bool), endings: &str, state: &State) -> Parsed<bool> {
        let mut texts = self.changed_texts((name, is_file), "changes", state)?;
        for ending in endings.split_ascii_whitespace() {
            texts.extend(self.changed_texts((&format!("{name}{ending}"), false), "changes", state)?);
        }
        Ok(!texts.is_empty())
    }

    /// Visits a changed script that a shell runs as its argument, or else the system. Returns whether it is other code.
    pub(super) fn run_changed(
        &mut self,
        script: (&str, bool),
        (question, by_shell): (&'static str, bool),
        state: &State,
    ) -> Parsed<bool> {
        let mut is_code = false;
        for text in self.changed_texts(script, question, state)? {
            // A shell may read a compiled program as text.
            let Some(text) = text.filter(|text| !by_shell || !text.is_empty()) else {
                self.unparsed()?;
                continue;
            };
            self.spend(text.len())?;
            if by_shell || names_shell(&text).unwrap_or(true) {
                let mut inner = self.child(state)?;
                self.set_arguments(None, &mut inner)?;
                self.set("0", script.0.to_owned(), &mut inner)?;
                self.through(base_name(script.0), |this| this.script(&text, inner))?;
            } else {
                is_code = true;
            }
        }
        Ok(is_code)
    }

    /// The known directories in a search path that the line sets.
    fn search_path(&mut self, variable: &str, state: &State) -> Parsed<Vec<String>> {
        let Some(value) = state.variables.get(variable) else { return Ok(Vec::new()) };
        self.spend(value.len())?;
        Ok(value
            .split(':')
            .filter(|entry| is_literal(entry))
            .map(|entry| if entry.is_empty() { "." } else { entry }.to_owned())
            .collect())
    }

    /// Whether the caller has changed the file that `python -m` runs.
    pub(super) fn is_module_changed(&mut self, module: &str, state: &State) -> Parsed<bool> {
        let mut is_changed = false;
        for directory in self.search_path("PYTHONPATH", state)?.into_iter().chain([".", "src"].map(str::to_owned)) {
            for ending in [".py", "/__main__.py"] {
                is_changed |=
                    self.is_changed((&format!("{directory}/{}{ending}", module.replace('.', "/")), false), "", state)?;
            }
        }
        Ok(is_changed)
    }

    /// Visits the changed scripts that a program's name may stand for, and those that it starts.
    pub(super) fn run_program(&mut self, part: &Part, state: &State) -> Parsed<()> {
        let (name, mut is_code) = (part.written.as_str(), false);
        let is_path = name.contains('/');
        if is_path {
            is_code = self.run_changed((name, true), ("scripts", false), state)?;
        } else {
            for directory in self.search_path("PATH", state)? {
                is_code |= self.run_changed((&format!("{directory}/{name}"), false), ("scripts", false), state)?;
            }
        }
        let mut is_runner = match (part.program.as_str(), part.arguments.first().map_or("", String::as_str)) {
            ("mix", "test") => false,
            ("nvm", "run") => true,
            (program, _) => listed(RUNNERS, program),
        };
        let own = part.options().take_while(|word| !is_script(word));
        let mut after_option = own.skip_while(|word| *word != "-m" && part.program != "runpy");
        if let Some(module) = after_option.find(|word| is_runner && *word != "-m") {
            // The scripts after a module are its arguments.
            is_code |= self.is_module_changed(module, state)?;
            is_runner = false;
        }
        // `uv run` starts a script by its bare name.
        let words = part.arguments.iter().filter(|_| is_runner).filter_map(|word| word.rsplit(['=', ' ']).next());
        for word in words.chain((!is_path).then_some(name)).filter(|word| is_script(word)) {
            is_code |= self.is_changed((word, true), "", state)?;
        }
        if is_code { self.add(Part { has_inline_code: true, ..part.clone() }, state) } else { Ok(()) }
    }

    /// Notes the files that a patch changes, if the line contains it: as input, as an argument, or in a file that the line wrote.
    pub(super) fn patch(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        const HEADERS: [&str; 7] =
            ["+++ ", "--- a/", "rename to ", "*** Add File:", "*** Update File:", "*** Delete File:", "*** Move to:"];
        let mut texts: Vec<Rc<str>> = self.stdin.text().into_iter().collect();
        for word in arguments {
            if word.contains('\n') {
                texts.push(word.as_str().into());
            } else {
                let paths = self.resolve(word, state)?;
                texts.extend(paths.iter().filter_map(|path| self.written.get(path)?.clone()));
            }
        }
        for text in texts {
            self.spend(text.len())?;
            for rest in text.lines().filter_map(|line| HEADERS.iter().find_map(|header| line.strip_prefix(header))) {
                let file = rest.trim().split('\t').next().unwrap_or_default().trim_matches('"');
                self.touch(part, file.strip_prefix("b/").unwrap_or(file), WRITE, state)?;
            }
        }
        Ok(())
    }
}

//! Scripts and patches that the caller writes. A changed shell script is followed when it runs, and any other counts as inline code.

use std::rc::Rc;

use super::flow::{Analysis, State};
use super::interpreters::SHELLS;
use super::syntax::Parsed;
use super::text::{STAR, base_name, is_literal, is_mark, listed, overlap};
use super::workspace::WRITE;
use super::{Access, Part};

/// Programs whose writes leave no new script: they compile, change no content, or have their text noted.
const NO_SCRIPT_WRITERS: &str = "cc c++ gcc g++ clang clang++ rustc cargo go swiftc strip chmod chown chgrp xattr touch mkdir mktemp venv virtualenv tee";
/// Directories whose scripts change with each installation. A policy should guard writes to them.
const INSTALLED: &str = "node_modules .venv venv";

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
                && !part.operands.first().is_some_and(|(first, _)| listed("add commit mv rm", first)));
        for written in part.paths.iter().filter(|path| path.access == Access::Write) {
            let glob = written.path.replace(is_mark, STAR.encode_utf8(&mut [0; 4]));
            if written.is_tree || changes_all || !is_literal(&glob) {
                self.changed.insert(format!("{glob}/{STAR}"));
            }
            self.changed.insert(glob);
        }
    }

    /// The texts that a script may have, if the line or an earlier call has changed it; `None` for one that is unknown. Unless `is_file`, the word
    /// may be a subcommand or a module instead, so only a change of that very path counts.
    pub(super) fn changed_texts(&mut self, script: &str, is_file: bool, state: &State) -> Parsed<Vec<Option<Rc<str>>>> {
        let mut texts = Vec::new();
        for path in self.resolve(script, state)? {
            let inside =
                self.workspace.project.as_ref().and_then(|project| path.strip_prefix(project)?.strip_prefix('/'));
            let is_installed = is_literal(&path)
                && inside.unwrap_or(&path).split('/').rev().skip(1).any(|name| listed(INSTALLED, name));
            let written = self.written.get(&path).cloned();
            if !is_installed {
                self.ask("scripts", &path);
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

    /// Whether the caller has changed the file that an interpreter loads for this name.
    pub(super) fn is_changed(&mut self, name: &str, endings: &str, state: &State) -> Parsed<bool> {
        let mut texts = self.changed_texts(name, name.contains(['.', '/']), state)?;
        for ending in endings.split_ascii_whitespace() {
            texts.extend(self.changed_texts(&format!("{name}{ending}"), false, state)?);
        }
        Ok(!texts.is_empty())
    }

    /// Visits a script that the caller has changed, and that this part runs: as a shell's argument, or as a program.
    pub(super) fn run_changed(
        &mut self,
        part: &Part,
        (script, is_file): (&str, bool),
        by_shell: bool,
        state: &State,
    ) -> Parsed<()> {
        for text in self.changed_texts(script, is_file, state)? {
            // A shell may read a compiled program as text.
            let Some(text) = text.filter(|text| !by_shell || !text.is_empty()) else {
                self.unparsed()?;
                continue;
            };
            self.spend(text.len())?;
            if by_shell || names_shell(&text).unwrap_or(true) {
                self.inner_line(base_name(script), &text, state)?;
            } else {
                self.add(Part { has_inline_code: true, ..part.clone() }, state)?;
            }
        }
        Ok(())
    }

    /// Visits the changed scripts that a program's name may stand for.
    pub(super) fn run_program(&mut self, part: &Part, state: &State) -> Parsed<()> {
        let name = part.written.as_str();
        if name.contains('/') {
            return self.run_changed(part, (name, true), false, state);
        }
        let search_path = state.variables.get("PATH").cloned().unwrap_or("/".into());
        for directory in search_path.split(':').filter(|directory| *directory != "/" && is_literal(directory)) {
            let file = format!("{}/{name}", if directory.is_empty() { "." } else { directory });
            self.run_changed(part, (&file, false), false, state)?;
        }
        // `uv run` starts a script by its bare name, and these programs start the one in their arguments.
        let is_runner = listed("cprofile profile pdb trace coverage streamlit nodemon", &part.program)
            && !part.options().any(|word| word == "-m");
        for word in part.arguments.iter().filter(|_| is_runner).map(String::as_str).chain([name]) {
            let is_script = word.rsplit_once('.').is_some_and(|(_, ending)| listed("py js mjs cjs ts", ending));
            if is_script && self.is_changed(word, "", state)? {
                self.add(Part { has_inline_code: true, ..part.clone() }, state)?;
            }
        }
        Ok(())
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

//! One simple command: its assignments, its redirections and its program each become a part.

use std::rc::Rc;

use super::flow::{Analysis, Exits, State, Stdin};
use super::limits::{COMMAND_STEPS, ITEM_STEPS};
use super::options::operands;
use super::output::is_listing;
use super::preloads::{arguments_load_code, loads_code};
use super::syntax::{Parsed, Redirect, Target};
use super::text::{NAME, TEXT, WORDS, base_name, is_identifier, is_literal, is_one_word, listed};
use super::words::{Piece, Word};
use super::workspace::{READ, RUN, WRITE};
use super::{Part, expand};

/// Variables and git settings whose value is a command line.
const COMMAND_VARIABLES: &str = "editor visual pager manpager browser git_editor git_sequence_editor git_pager gh_pager \
    git_ssh git_ssh_command git_askpass ssh_askpass sudo_askpass git_external_diff git_proxy_command prompt_command \
    lessopen rustc_wrapper core.editor core.pager core.sshcommand core.askpass core.fsmonitor sequence.editor diff.external";

/// Builtins whose arguments are assignments.
pub(super) const DECLARATIONS: &str = "export declare typeset local readonly";

fn is_assignment(word: &Word) -> bool {
    let Some(Piece::Text(text, false)) = word.first() else { return false };
    text.split_once('=').is_some_and(|(name, _)| is_identifier(name.strip_suffix('+').unwrap_or(name)))
}

/// The name under which rules and tables know a program. macOS ignores the case of file names, and prefixes GNU programs with `g`.
fn program_name(written: &str) -> String {
    let name = base_name(written).to_lowercase();
    let name = name.strip_suffix(".exe").unwrap_or(&name);
    let is_gnu = |name: &&str| {
        listed("rm cp mv ln dd sed tar find xargs env timeout tee chmod install cat grep head tail make shred", name)
    };
    name.strip_prefix('g').filter(is_gnu).unwrap_or(name).to_owned()
}

impl Analysis<'_> {
    pub(super) fn simple(&mut self, words: &[Word], redirects: &[Redirect], mut state: State) -> Parsed<Exits> {
        let (assignments, words) = words.split_at(words.iter().take_while(|word| is_assignment(word)).count());
        let declares =
            matches!(words.first().map(Vec::as_slice), Some([Piece::Text(name, false)]) if listed(DECLARATIONS, name));
        let mut fields = Vec::new();
        for word in words {
            match declares && is_assignment(word) {
                true => fields.push(self.text(word, &mut state)?),
                false => fields.extend(self.fields(word, &mut state)?),
            }
        }
        let (stdin, files) = self.redirect(redirects, &mut state)?;
        let mut inner = state.clone();
        for word in assignments {
            let text = self.text(word, &mut inner)?;
            self.assign(&text, &mut inner)?;
        }
        self.output = None;
        if fields.is_empty() {
            self.note_written(files, None);
            return Ok((inner.clone(), inner));
        }
        if fields == ["exec"] && redirects.iter().any(|redirect| redirect.is_stdin) {
            self.stdin = Stdin::Pipe(None);
        }
        let (mut succeeded, mut failed) = self.with_stdin(stdin, |this| this.command(&fields, inner.clone()))?;
        if !assignments.is_empty() {
            // Assignments before a command end with it, except before some builtins.
            let persists =
                fields.first().is_some_and(|name| listed(": . eval exec export readonly set shift trap unset", name));
            for end in [&mut succeeded, &mut failed] {
                let mut outer = State { variables: state.variables.clone(), ..end.clone() };
                if fields.first().is_some_and(|name| name == "read") {
                    Rc::make_mut(&mut end.variables).retain(|name, _| name != "IFS" || state.is_set(name));
                    if assignments.len() == 1 && inner.is_set("IFS") && !state.is_set("IFS") {
                        continue;
                    }
                }
                if persists || !Rc::ptr_eq(&end.variables, &inner.variables) {
                    outer = self.merge(outer, end.clone())?;
                }
                *end = outer;
            }
        }
        if !redirects.is_empty() {
            // If a redirection fails, the command does not run.
            failed = self.merge(failed, state.clone())?;
        }
        let is_diverted = redirects.iter().any(|redirect| redirect.is_stdout);
        let is_sole = redirects.iter().filter(|redirect| !redirect.is_stdin).count() == 1;
        let text = self.output.take_if(|_| is_diverted).filter(|_| is_sole);
        // Visiting a written script must not change what this command prints.
        let output = self.output.take();
        self.write_text(files, text.map(Rc::from), &state)?;
        self.output = output;
        Ok((succeeded, failed))
    }

    /// Notes `name=value` as a part, and remembers the value.
    pub(super) fn assign(&mut self, assignment: &str, state: &mut State) -> Parsed<()> {
        let Some((name, value)) = assignment.split_once('=').filter(|(name, _)| is_literal(name)) else {
            return self.unparsed();
        };
        let (name, value) = match name.strip_suffix('+') {
            Some(name) => (name, self.variable(name, state) + value),
            None => (name, value.to_owned()),
        };
        self.note_assignment(name, &value, state)?;
        if listed(COMMAND_VARIABLES, &name.to_lowercase()) && !value.is_empty() {
            let line = format!("{} {NAME}", value.trim_start_matches(['|', '!']));
            self.with_stdin(Stdin::Pipe(None), |this| this.inner_line(name, &line, state))?;
        }
        self.set(name, value.replace(WORDS, TEXT.encode_utf8(&mut [0; 4])), state)
    }

    pub(super) fn note_assignment(&mut self, name: &str, value: &str, state: &State) -> Parsed<()> {
        self.add(
            Part { assigns: vec![name.to_owned()], has_inline_code: loads_code(name, value), ..Part::default() },
            state,
        )
    }

    /// Visits a line that a program passes to a shell.
    pub(super) fn inner_line(&mut self, wrapper: &str, line: &str, state: &State) -> Parsed<()> {
        let mut inner = self.child(state)?;
        self.set_arguments(None, &mut inner)?;
        self.through(wrapper, |this| this.script(line, inner)).map(drop)
    }

    /// The state of a new shell, which has a variable only if it was exported.
    pub(super) fn child(&mut self, state: &State) -> Parsed<State> {
        self.merge(state.clone(), State { variables: Rc::default(), ..state.clone() })
    }

    /// Notes the files of redirections as a part. Returns the command's standard input, and the files that it writes.
    pub(super) fn redirect(&mut self, redirects: &[Redirect], state: &mut State) -> Parsed<(Stdin, Vec<String>)> {
        let (mut part, mut stdin, mut files) = (Part::default(), self.stdin.clone(), Vec::new());
        for redirect in redirects {
            let source = match &redirect.target {
                Target::Text(body) => {
                    Stdin::Text(body.get().map_or(Ok(String::new()), |body| self.text(body, state))?.into())
                }
                Target::Read(word) | Target::Write(word) | Target::Duplicate(word) => {
                    let mut source = Stdin::File;
                    for name in self.fields(word, state)? {
                        let is_descriptor = name.chars().all(|c| c.is_ascii_digit() || c == '-');
                        match redirect.target {
                            _ if name == expand::PIPE => source = Stdin::Pipe(None),
                            Target::Duplicate(_) if is_descriptor => {}
                            Target::Read(_) => self.touch(&mut part, &name, READ, state)?,
                            _ => {
                                self.touch(&mut part, &name, WRITE, state)?;
                                files.extend(self.resolve(&name, state)?);
                            }
                        }
                    }
                    source
                }
            };
            if redirect.is_stdin {
                stdin = source;
            }
        }
        if !part.paths.is_empty() {
            self.add(part, state)?;
        }
        Ok((stdin, files))
    }

    /// Visits a program with its arguments.
    pub(super) fn command(&mut self, words: &[String], state: State) -> Parsed<Exits> {
        let Some((written, arguments)) = words.split_first() else { return Ok((state.clone(), state)) };
        // The tables are searched for each word and each letter of an option.
        let cost = |word: &String| {
            2 * ITEM_STEPS + word.len() * if word.starts_with('-') && !word.starts_with("--") { 128 } else { 2 }
        };
        self.spend(COMMAND_STEPS + words.iter().map(cost).sum::<usize>())?;
        let program = program_name(written);
        // `=name` is a path in zsh, `{name}>` is a redirection, and `name[` begins a subscript.
        let is_special = written.starts_with(['=', '{']) || (program.contains('[') && program != "[");
        if !is_literal(&program) || !is_one_word(written) || is_special {
            self.unparsed()?;
        }
        if !is_literal(&program) {
            return Ok((state.clone(), state));
        }
        if let Some(subcommand) = program.strip_prefix("git-") {
            let command = [&["git".to_owned(), subcommand.to_owned()], arguments].concat();
            self.through(&program, |this| this.command(&command, state.clone()))?;
        }
        let mut part = Part {
            operands: operands(&program, arguments),
            program,
            written: written.clone(),
            arguments: arguments.to_vec(),
            stdin: self.stdin.name(),
            ..Part::default()
        };
        if written.contains('/') {
            self.touch(&mut part, written, RUN, &state)?;
        }
        if arguments_load_code(&part.program, arguments) {
            self.add(Part { has_inline_code: true, ..part.clone() }, &state)?;
        }
        self.run_program(&part, &state)?;
        let function = self.functions.get(written).cloned();
        let exits = match self.builtin(&part, &state)? {
            Some(exits) => exits,
            None => {
                self.program(part, &state)?;
                (state.clone(), state.clone())
            }
        };
        let found = self.output.take().filter(|text| written == "xargs" && is_listing(text));
        let Some(body) = function else {
            self.output = self.predict_output(written, arguments, &state)?.or(found);
            return Ok(exits);
        };
        // The definition may have been conditional, so the program above counts too.
        let end = self.call(&body, Some(arguments), state)?;
        self.output = None;
        Ok((self.merge(exits.0, end.clone())?, self.merge(exits.1, end)?))
    }

    fn program(&mut self, mut part: Part, state: &State) -> Parsed<()> {
        let (name, arguments) = (part.program.clone(), part.arguments.clone());
        if self.wrapper(&part, state)? {
            return Ok(());
        }
        match name.as_str() {
            "git" => self.git(part, &arguments, state),
            "find" => self.find(part, &arguments, state),
            _ if self.interpreter(&part, state)? => Ok(()),
            _ => {
                let is_known = self.files(&mut part, &arguments, state)?;
                self.add(part, state)?;
                if !is_known {
                    self.guess_commands(&name, &arguments, state)?;
                }
                self.commands_in_options(&name, &arguments, state)
            }
        }
    }
}

//! Builtins that change the shell's directory or variables, or run commands in the shell itself.

use std::rc::Rc;

use super::Part;
use super::command::DECLARATIONS;
use super::flow::{Analysis, Exits, State};
use super::options::{Options, is_option};
use super::output::is_listing;
use super::syntax::Parsed;
use super::text::{TEXT, WORDS, is_identifier, is_literal, listed};

const BUILTINS: &str = "cd chdir pushd popd exit break continue return eval command builtin noglob nocorrect - trap alias \
    export declare typeset local readonly read mapfile readarray getopts unset let set shift printf test [ wait";

impl Analysis<'_> {
    /// Visits the part if it is one of these builtins.
    pub(super) fn builtin(&mut self, part: &Part, before: &State) -> Parsed<Option<Exits>> {
        let (name, arguments) = (part.written.as_str(), part.arguments.as_slice());
        if !listed(BUILTINS, name) {
            return Ok(None);
        }
        let mut state = before.clone();
        let (options, rest) = Options::leading(arguments, "");
        let wraps = listed("eval command builtin noglob nocorrect -", name) && !options.has("-v -V");
        let own =
            if wraps { Part { arguments: Vec::new(), operands: Vec::new(), ..part.clone() } } else { part.clone() };
        self.add(own, before)?;
        match name {
            "cd" | "chdir" | "pushd" | "popd" => {
                self.change_directory(name, &options, rest, &mut state)?;
                let exists = |directory: &String| self.existing.contains(directory) || *directory == self.workspace.cwd;
                // Only zsh has `chdir`, and in `missing/..` the shell checks the first name too.
                let is_direct = |path: &String| !path.trim_start_matches(['.', '/']).contains("..");
                let is_certain = name != "chdir" && rest.iter().all(is_direct) && state.directories.iter().all(exists);
                let failed = if is_certain { &state } else { before };
                return Ok(Some((state.clone(), failed.clone())));
            }
            "eval" => return self.through(name, |this| this.script(&rest.join(" "), state)).map(Some),
            _ if wraps => return self.through(name, |this| this.command(rest, state)).map(Some),
            "exit" => state.has_exited = arguments.len() < 2,
            "break" | "continue" | "return" => {
                let earlier = self.jumped.take().unwrap_or_else(|| state.clone());
                self.jumped = Some(self.merge(earlier, state.clone())?);
            }
            "trap" => self.trap(rest, &mut state)?,
            "alias" => {
                for (_, line) in rest.iter().filter_map(|word| word.split_once('=')) {
                    self.inner_line(name, &format!("{line} \"$@\""), &state)?;
                }
            }
            "set" if rest.len() <= usize::from(options.has("-o")) && !arguments.iter().any(|word| word == "--") => {}
            "set" | "shift" => self.set_arguments(None, &mut state)?,
            "let" => self.evaluate(&arguments.join(" "), &mut state)?,
            "test" | "[" => self.refuse_subscripts(arguments)?,
            "printf" => self.forget(&Options::leading(arguments, "-v").0.values("-v"), false, &mut state)?,
            "mapfile" | "readarray" if options.has("-C") => self.unparsed()?,
            _ if listed(DECLARATIONS, name) => {
                self.is_opaque |= name == "readonly" || options.has("-n -r -i -l -u -c");
                for word in rest {
                    if word.contains('=') || !is_literal(word) {
                        self.refuse_subscripts(core::slice::from_ref(word))?;
                        self.assign(word, &mut state)?;
                    } else if name != "export" {
                        self.forget(&[word], false, &mut state)?;
                    }
                }
            }
            "command" => {}
            _ => {
                let options = Options::of(arguments, "-a -d -i -n -N -p -t -u");
                let is_name = |word: &&str| name != "wait" || is_identifier(word);
                let names = arguments.iter().map(String::as_str).filter(|word| is_identifier(word));
                let names: Vec<&str> =
                    names.chain(options.values("-a")).chain(options.operands).filter(is_name).collect();
                self.forget(&names, name == "unset", &mut state)?;
                let read = Options::of(arguments, "-d");
                let is_plain =
                    name == "read" && read.flags.iter().all(|(flag, value)| flag == "-r" || *value == Some(""));
                let listing = self.stdin.text().filter(|text| is_plain && is_listing(text));
                if let Some((listing, [variable])) = listing.zip(Some(read.operands.as_slice())) {
                    self.set(variable, listing.trim_end().to_owned(), &mut state)?;
                }
            }
        }
        Ok(Some((state.clone(), state)))
    }

    /// Makes the values of variables unknown.
    fn forget(&mut self, names: &[&str], is_unset: bool, state: &mut State) -> Parsed<()> {
        for name in names {
            self.refuse_subscripts(&[(*name).to_owned()])?;
            self.is_opaque |= !is_literal(name);
            let name = name.split('[').next().unwrap_or_default();
            self.note_assignment(name, &if is_unset { String::new() } else { TEXT.into() }, state)?;
            self.set(name, TEXT.into(), state)?;
        }
        Ok(())
    }

    /// A handler runs at any later time, so relative paths in it are unknown, and it may change what later commands see.
    fn trap(&mut self, operands: &[String], state: &mut State) -> Parsed<()> {
        let [handler, signals @ ..] = operands else { return Ok(()) };
        if signals.is_empty() || handler == "-" {
            return Ok(());
        }
        let mut later = state.clone();
        later.move_to(vec![TEXT.into()]);
        let (end, _) = self.through("trap", |this| this.script(handler, later.clone()))?;
        let is_final = signals.iter().all(|signal| listed("EXIT 0", signal));
        if end != later && !is_final { self.unparsed() } else { Ok(()) }
    }

    fn change_directory(
        &mut self,
        name: &str,
        options: &Options<'_>,
        rest: &[String],
        state: &mut State,
    ) -> Parsed<()> {
        let stack = state.variables.get("DIRSTACK").cloned();
        let target = match (name, rest) {
            _ if !options.are_known("-L -P") => TEXT.into(),
            ("cd" | "chdir", []) => self.variable("HOME", state),
            ("cd", [word]) if word == "-" && !self.is_opaque => {
                state.variables.get("OLDPWD").map_or(TEXT.into(), |directory| directory.to_string())
            }
            ("popd", []) => stack.as_deref().map_or(TEXT.into(), str::to_owned),
            (_, [word]) if name != "popd" && !word.starts_with(['-', '+']) && !word.contains(WORDS) => {
                let is_searched = (state.is_set("CDPATH") || state.is_set("cdpath")) && !word.starts_with(['/', '.']);
                if is_searched { TEXT.into() } else { word.clone() }
            }
            _ => TEXT.into(),
        };
        if matches!(name, "pushd" | "popd") {
            // Only the top of the stack is followed.
            let top = if name == "pushd" && !rest.iter().any(|word| is_option(word)) {
                self.variable("PWD", state)
            } else {
                TEXT.into()
            };
            self.set("DIRSTACK", top, state)?;
        }
        self.set("OLDPWD", self.variable("PWD", state), state)?;
        if state.is_set("PWD") {
            Rc::make_mut(&mut state.variables).remove("PWD");
        }
        self.enter(&target, state)
    }

    pub(super) fn enter(&mut self, directory: &str, state: &mut State) -> Parsed<()> {
        let directories = self.resolve(directory, state)?;
        state.move_to(directories);
        Ok(())
    }
}

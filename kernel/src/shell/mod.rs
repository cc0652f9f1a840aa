//! Command lines as policy rules see them: a list of parts, each a program with its arguments, a redirection or an assignment.
//!
//! The analysis is pure and bounded. What it does not understand becomes an unparsed part, and what only the run determines is marked in
//! the words. Its results decide calls, so the grammar and the tables of programs are part of the kernel version.

mod builtins;
mod command;
mod expand;
mod files;
mod flow;
mod git;
mod guess;
mod interpreters;
mod invocation;
pub(crate) mod limits;
mod options;
mod output;
mod preloads;
mod scripts;
mod syntax;
pub(crate) mod text;
mod words;
mod workspace;
mod wrappers;

use std::collections::BTreeSet;

use flow::Analysis;
pub(crate) use workspace::{Workspace, texts};

use crate::value::{Value, parse_object};

/// The error for text that is not understood or exceeds a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Unparsed;

/// One thing that a line does. Its strings may contain the marks of [`text`].
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Part {
    /// The program's base name in lower case; empty for a redirection or an assignment.
    pub(crate) program: String,
    pub(crate) written: String,
    /// For a wrapper, only its own.
    pub(crate) arguments: Vec<String>,
    /// The arguments that are not options, each with whether it may instead be the value of the option before it.
    pub(crate) operands: Vec<(String, bool)>,
    pub(crate) assigns: Vec<String>,
    pub(crate) directories: Vec<String>,
    pub(crate) paths: Vec<PathUse>,
    pub(crate) stdin: &'static str,
    /// The wrappers that start it, from the outermost.
    pub(crate) through: Vec<String>,
    /// Whether an interpreter runs code from an argument, from standard input, or from a script that the caller has changed.
    pub(crate) has_inline_code: bool,
    pub(crate) is_unparsed: bool,
}

/// A path that a part names.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PathUse {
    pub(crate) path: String,
    pub(crate) access: Access,
    /// Whether the access includes everything below the path.
    pub(crate) is_tree: bool,
}

/// What a part does with a path. An argument of an unknown program counts as read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Read,
    Write,
    Delete,
    Run,
}

impl Part {
    pub(crate) fn unparsed() -> Part {
        Part { is_unparsed: true, ..Part::default() }
    }

    /// The arguments before `--`, of which any may be a flag.
    pub(crate) fn options(&self) -> impl Iterator<Item = &str> {
        self.arguments.iter().map(String::as_str).take_while(|word| *word != "--")
    }
}

/// The parts of a line, at least one, and the steps that finding them took.
pub(crate) fn parts_of_line(line: &str, workspace: &Workspace) -> (Vec<Part>, usize) {
    let (mut analysis, state) = Analysis::new(workspace);
    let result = analysis.line(line, state);
    analysis.into_parts(result)
}

/// The one part of a call that reads or writes these paths, and the steps that resolving them took.
pub(crate) fn parts_of_paths(paths: &[&str], access: Access, workspace: &Workspace) -> (Vec<Part>, usize) {
    let (mut analysis, state) = Analysis::new(workspace);
    let mut part = Part::default();
    let touched = paths.iter().try_for_each(|path| {
        syntax::require(!path.is_empty() && text::is_literal(path) && !path.contains('\0'))?;
        // A tool that reads a directory may search all of it, and many tools expand `~`.
        let in_home = path.strip_prefix("~/").map(|rest| format!("{}/{rest}", workspace.home));
        let mut spellings = in_home.as_deref().into_iter().chain([*path]);
        spellings.try_for_each(|path| analysis.touch(&mut part, path, (access, access == Access::Read), &state))
    });
    let result = analysis.add(part, &state).and(touched);
    analysis.into_parts(result)
}

/// The absolute paths about which a caller should report, each with its member of the workspace: `links`, `files` or `scripts`. `changes` and
/// `executables` are for `scripts` too; the first needs no text, and the second only that of an executable file with a `#!` line.
///
/// `workspace` is the JSON that the caller has so far; a reported link or script can raise more questions. A path
/// for `links` keeps its `..` segments, and a glob is cut before its first wildcard.
pub fn questions(line: &str, workspace: &str) -> Vec<(&'static str, String)> {
    let read = parse_object(workspace.as_bytes()).ok().and_then(|members| Workspace::read(&Value::Object(members)));
    let Some(workspace) = read else { return Vec::new() };
    let (mut analysis, state) = Analysis::new(&workspace);
    analysis.questions = Some(BTreeSet::new());
    // Rules judge the paths before an error too.
    let _ = analysis.line(line, state);
    analysis.questions.into_iter().flatten().collect()
}

impl Analysis<'_> {
    fn line(&mut self, line: &str, state: flow::State) -> Result<(), Unparsed> {
        syntax::require(line.len() <= limits::LINE_BYTES_MAX && text::is_literal(line) && !line.contains('\0'))?;
        self.script(line, state).map(drop)
    }

    fn into_parts(mut self, result: Result<(), Unparsed>) -> (Vec<Part>, usize) {
        if result.is_err() && !self.parts.iter().any(|part| part.is_unparsed) {
            self.parts.push(Part::unparsed());
        }
        if self.parts.is_empty() {
            self.parts.push(Part::default());
        }
        (self.parts, self.steps.min(limits::STEPS_MAX))
    }
}

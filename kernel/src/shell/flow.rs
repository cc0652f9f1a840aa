//! Control flow: visits every command of a line, with the directories and the variables that it may have there.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::limits::{DEPTH_MAX, DIRECTORIES_MAX, ITEM_STEPS, PARTS_MAX, STEPS_MAX, VALUES_MAX};
use super::output::is_listing;
use super::syntax::{self, Node, Parsed, require};
use super::text::{NAME, TEXT, WORDS, is_identifier, is_literal, is_name, is_unknown, listed};
use super::words::Word;
use super::{Part, Workspace};

/// What is known about the shell at one point of the line.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct State {
    /// The directories that it may be in; sorted.
    pub(super) directories: Rc<[String]>,
    pub(super) variables: Rc<BTreeMap<String, Rc<str>>>,
    /// Whether the shell has exited. Later commands are still visited.
    pub(super) has_exited: bool,
}

/// The states after a command has succeeded, and after it has failed.
pub(super) type Exits = (State, State);

/// Where standard input comes from, with its text if that is known.
#[derive(Clone)]
pub(super) enum Stdin {
    Inherited,
    File,
    Pipe(Option<Rc<str>>),
    Text(Rc<str>),
}

/// The analysis of one line.
pub(super) struct Analysis<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) parts: Vec<Part>,
    seen: BTreeSet<Part>,
    pub(super) steps: usize,
    pub(super) paths: usize,
    depth: usize,
    pub(super) stdin: Stdin,
    pub(super) through: Vec<String>,
    pub(super) is_posix: bool,
    /// What the last command prints, if that is known.
    pub(super) output: Option<String>,
    pub(super) functions: BTreeMap<String, Rc<Node>>,
    /// Whether assignments no longer determine values, as after `declare -n` or `readonly`.
    pub(super) is_opaque: bool,
    /// The states at `break`, `continue` and `return`, merged.
    pub(super) jumped: Option<State>,
    open_blocks: usize,
    /// The files that the line's redirections write, with their text if that is known.
    pub(super) written: BTreeMap<String, Option<Rc<str>>>,
    /// The symbolic links that the line creates.
    pub(super) links: BTreeMap<String, String>,
    /// The directories of the project that exist, so that a `cd` into one succeeds.
    pub(super) existing: BTreeSet<String>,
    /// Globs of the files whose content the line's programs change.
    pub(super) changed: BTreeSet<String>,
    /// What the caller should look up, if it asks.
    pub(super) questions: Option<BTreeSet<(&'static str, String)>>,
}

impl State {
    pub(super) fn is_set(&self, name: &str) -> bool {
        self.variables.contains_key(name)
    }

    pub(super) fn move_to(&mut self, mut directories: Vec<String>) {
        directories.sort();
        directories.dedup();
        // The first ones stay, so that rules still see what is known.
        if directories.len() > DIRECTORIES_MAX {
            directories.truncate(DIRECTORIES_MAX - 1);
            directories.push(TEXT.into());
        }
        self.directories = directories.into();
    }
}

impl Stdin {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Stdin::Inherited => "inherited",
            Stdin::File => "file",
            Stdin::Pipe(_) => "pipe",
            Stdin::Text(_) => "text",
        }
    }

    pub(super) fn text(&self) -> Option<Rc<str>> {
        match self {
            Stdin::Pipe(Some(text)) | Stdin::Text(text) => Some(text.clone()),
            _ => None,
        }
    }
}

impl<'a> Analysis<'a> {
    pub(super) fn new(workspace: &'a Workspace) -> (Analysis<'a>, State) {
        let analysis = Analysis {
            workspace,
            parts: Vec::new(),
            seen: BTreeSet::new(),
            steps: 0,
            paths: 0,
            depth: 0,
            stdin: Stdin::Inherited,
            through: Vec::new(),
            is_posix: false,
            output: None,
            functions: BTreeMap::new(),
            is_opaque: false,
            jumped: None,
            open_blocks: 0,
            written: BTreeMap::new(),
            links: BTreeMap::new(),
            existing: workspace.directories.clone(),
            changed: BTreeSet::new(),
            questions: None,
        };
        (analysis, State { directories: [workspace.cwd.clone()].into(), variables: Rc::default(), has_exited: false })
    }

    pub(super) const fn spend(&mut self, steps: usize) -> Parsed<()> {
        self.steps = self.steps.saturating_add(steps);
        require(self.steps <= STEPS_MAX)
    }

    pub(super) fn add(&mut self, mut part: Part, state: &State) -> Parsed<()> {
        (part.directories, part.through) = (state.directories.to_vec(), self.through.clone());
        self.spend(part.directories.iter().chain(&part.through).map(|text| ITEM_STEPS + text.len()).sum())?;
        part.paths.sort();
        part.paths.dedup();
        self.note_changes(&part);
        self.insert(part)
    }

    /// Notes something that is not understood. The analysis continues, because a later part may get a stricter verdict.
    pub(super) fn unparsed(&mut self) -> Parsed<()> {
        self.insert(Part::unparsed())
    }

    fn insert(&mut self, part: Part) -> Parsed<()> {
        if self.seen.insert(part.clone()) {
            require(self.parts.len() < PARTS_MAX)?;
            self.parts.push(part);
        }
        Ok(())
    }

    pub(super) fn nested<T>(&mut self, visit: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        require(self.depth < DEPTH_MAX)?;
        self.depth += 1;
        let result = visit(self);
        self.depth -= 1;
        result
    }

    pub(super) fn with_stdin<T>(&mut self, stdin: Stdin, visit: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        let outer = core::mem::replace(&mut self.stdin, stdin);
        let result = visit(self);
        self.stdin = outer;
        result
    }

    pub(super) fn through<T>(&mut self, wrapper: &str, visit: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        self.spend(ITEM_STEPS + wrapper.len())?;
        self.through.push(wrapper.to_owned());
        let result = self.nested(visit);
        self.through.pop();
        result
    }

    /// Visits the commands in a text.
    pub(super) fn script(&mut self, text: &str, state: State) -> Parsed<Exits> {
        if is_unknown(text) {
            self.unparsed()?;
        }
        self.spend(text.len())?;
        let (node, steps) = syntax::parse(text, self.depth, self.is_posix);
        self.spend(steps)?;
        self.run(&node, state)
    }

    pub(super) fn variable(&self, name: &str, state: &State) -> String {
        match (state.variables.get(name), name, &*state.directories) {
            (_, "?" | "$" | "#" | "RANDOM", _) => NAME.into(),
            // Written as a job, so that rules can tell `kill $!` from killing another process.
            (_, "!", _) => format!("%{NAME}"),
            (_, "_" | "REPLY" | "OLDPWD" | "OPTARG" | "BASH_REMATCH", _) => TEXT.into(),
            (Some(value), ..) if !self.is_opaque => value.to_string(),
            (_, "@", _) => WORDS.into(),
            _ if self.is_opaque => TEXT.into(),
            (_, "HOME", _) => self.workspace.home.clone(),
            (_, "PWD", [directory]) => directory.clone(),
            (_, "TMPDIR", _) => self.workspace.tmpdir().map_or(TEXT.into(), str::to_owned),
            (_, "IFS", _) => " \t\n".to_owned(),
            _ if listed("USER LOGNAME UID EUID PPID BASHPID SECONDS HOSTNAME", name) => NAME.into(),
            _ => TEXT.into(),
        }
    }

    pub(super) fn set(&mut self, name: &str, value: String, state: &mut State) -> Parsed<()> {
        self.spend(name.len())?;
        self.spend(value.len() + state.variables.keys().map(|name| ITEM_STEPS + name.len()).sum::<usize>())?;
        Rc::make_mut(&mut state.variables).insert(name.to_owned(), value.into());
        Ok(())
    }

    /// Sets a variable in a loop or an expression. That is a part if the name may be one of the environment, such as `PATH`.
    pub(super) fn bind(&mut self, name: &str, value: String, state: &mut State) -> Parsed<()> {
        if name.len() > 2 && !name.contains(|c: char| c.is_ascii_lowercase()) {
            self.note_assignment(name, &value, state)?;
        }
        self.set(name, value, state)
    }

    /// Replaces the positional parameters; `None` makes them unknown.
    pub(super) fn set_arguments(&mut self, arguments: Option<&[String]>, state: &mut State) -> Parsed<()> {
        self.spend(state.variables.keys().map(|name| ITEM_STEPS + name.len()).sum())?;
        Rc::make_mut(&mut state.variables).retain(|name, _| is_identifier(name));
        let Some(arguments) = arguments.filter(|all| !all.is_empty()) else { return Ok(()) };
        for (number, argument) in (1..10).zip(arguments.iter().take_while(|word| !word.contains(WORDS))) {
            self.set(&number.to_string(), argument.clone(), state)?;
        }
        self.set("@", arguments.join(super::expand::BREAK.encode_utf8(&mut [0; 4])), state)
    }

    /// What is known if the shell is in either state.
    pub(super) fn merge(&mut self, mut a: State, b: State) -> Parsed<State> {
        if a.has_exited != b.has_exited {
            return Ok(if a.has_exited { b } else { a });
        }
        if !Rc::ptr_eq(&a.directories, &b.directories) {
            let all = [&*a.directories, &*b.directories].concat();
            self.spend(all.iter().map(|directory| ITEM_STEPS + directory.len()).sum())?;
            a.move_to(all);
        }
        if !Rc::ptr_eq(&a.variables, &b.variables) {
            let mut merged = BTreeMap::new();
            for (name, value) in a.variables.iter().chain(b.variables.iter()) {
                self.spend(ITEM_STEPS + name.len() + value.len())?;
                let value = match (a.variables.get(name), b.variables.get(name)) {
                    (Some(x), Some(y)) if x == y => x.clone(),
                    (Some(x), Some(y)) if is_name(x) && is_name(y) => NAME.to_string().into(),
                    _ => if name == "@" { WORDS } else { TEXT }.to_string().into(),
                };
                merged.insert(name.clone(), value);
            }
            a.variables = Rc::new(merged);
        }
        Ok(a)
    }

    /// The state after a node, whatever its exit status.
    pub(super) fn after(&mut self, node: &Node, state: State) -> Parsed<State> {
        let (succeeded, failed) = self.run(node, state)?;
        self.merge(succeeded, failed)
    }

    pub(super) fn run(&mut self, node: &Node, state: State) -> Parsed<Exits> {
        self.spend(ITEM_STEPS)?;
        if let Node::Simple(words, redirects) = node {
            return self.nested(|this| this.simple(words, redirects, state));
        }
        // Of several commands, any may have consumed the input. A glob of found files also describes what is left of them.
        let is_consumed = self.stdin.text().is_some_and(|text| !is_listing(&text));
        let stdin = if is_consumed { Stdin::Pipe(None) } else { self.stdin.clone() };
        self.with_stdin(stdin, |this| this.nested(|this| this.several(node, state)))
    }

    fn several(&mut self, node: &Node, state: State) -> Parsed<Exits> {
        let exits = match node {
            Node::Sequence(nodes) if nodes.len() == 1 => return self.sequence(nodes, state),
            Node::Pipeline(nodes) => return self.pipeline(nodes, state),
            Node::Sequence(nodes) => self.sequence(nodes, state)?,
            Node::Chain(first, others) => self.chain(first, others, state)?,
            Node::Not(node) => self.run(node, state).map(|(succeeded, failed)| (failed, succeeded))?,
            _ => self.compound(node, state).map(|state| (state.clone(), state))?,
        };
        self.output = None;
        Ok(exits)
    }

    fn sequence(&mut self, nodes: &[Node], mut state: State) -> Parsed<Exits> {
        let Some((last, earlier)) = nodes.split_last() else { return Ok((state.clone(), state)) };
        for node in earlier {
            state = self.after(node, state)?;
        }
        self.run(last, state)
    }

    fn chain(&mut self, first: &Node, others: &[(bool, Node)], state: State) -> Parsed<Exits> {
        let (mut succeeded, mut failed) = self.run(first, state)?;
        for (is_and, node) in others {
            if *is_and {
                let (next, other) = self.run(node, succeeded)?;
                (succeeded, failed) = (next, self.merge(failed, other)?);
            } else {
                let (other, next) = self.run(node, failed)?;
                (succeeded, failed) = (self.merge(succeeded, other)?, next);
            }
        }
        Ok((succeeded, failed))
    }

    fn pipeline(&mut self, nodes: &[Node], state: State) -> Parsed<Exits> {
        let (mut stdin, mut last) = (self.stdin.clone(), state.clone());
        for node in nodes {
            last = self.with_stdin(stdin, |this| this.after(node, state.clone()))?;
            stdin = Stdin::Pipe(self.output.as_deref().map(Rc::from));
        }
        // In zsh, the last command runs in the shell itself.
        let state = self.merge(state, last)?;
        Ok((state.clone(), state))
    }

    fn compound(&mut self, node: &Node, mut state: State) -> Parsed<State> {
        match node {
            Node::Subshell(node) => _ = self.run(node, state.clone())?,
            Node::Redirected(node, redirects) => {
                let (stdin, files) = self.redirect(redirects, &mut state)?;
                self.write_text(files, None, &state)?;
                // If a redirection fails, the command does not run.
                let after = self.with_stdin(stdin, |this| this.after(node, state.clone()))?;
                state = self.merge(state, after)?;
            }
            Node::If(branches, otherwise) => {
                let mut ends = Vec::new();
                for (condition, branch) in branches {
                    let (succeeded, failed) = self.run(condition, state)?;
                    ends.push(self.after(branch, succeeded)?);
                    state = failed;
                }
                state = self.after(otherwise, state)?;
                state = ends.into_iter().try_fold(state, |all, end| self.merge(all, end))?;
            }
            Node::Loop(condition, body) => {
                state = self.repeat(state, |this, state| {
                    let (succeeded, failed) = this.run(condition, state)?;
                    let end = this.after(body, succeeded)?;
                    this.merge(end, failed)
                })?;
            }
            Node::For(name, words, body) => state = self.for_loop(name, words, body, state)?,
            Node::Case(words, branches) => {
                words.iter().try_for_each(|word| self.text(word, &mut state).map(drop))?;
                for branch in branches {
                    let end = self.after(branch, state.clone())?;
                    state = self.merge(state, end)?;
                }
            }
            Node::Function(name, body) => {
                // A later line may call it, with any arguments.
                self.functions.insert(name.clone(), body.clone());
                self.call(body, None, state.clone())?;
            }
            Node::Test(words) => self.test(words, &mut state)?,
            Node::Arithmetic(word) => self.arithmetic(word, &mut state)?,
            _ => self.unparsed()?,
        }
        Ok(state)
    }

    fn test(&mut self, words: &[Word], state: &mut State) -> Parsed<()> {
        let arguments = words.iter().map(|word| self.text(word, state)).collect::<Parsed<Vec<_>>>()?;
        self.refuse_subscripts(&arguments)?;
        for window in arguments.windows(3) {
            if let [a, operator, b] = window
                && listed("-eq -ne -lt -le -gt -ge", operator)
            {
                self.evaluate(&format!("{a} {b}"), state)?;
            }
        }
        self.add(Part { program: "[[".to_owned(), written: "[[".to_owned(), arguments, ..Part::default() }, state)
    }

    /// Visits a function's body or a loop's, which `break`, `continue` and `return` can leave early.
    fn block(&mut self, visit: impl FnOnce(&mut Self) -> Parsed<State>) -> Parsed<State> {
        self.open_blocks += 1;
        let end = visit(self)?;
        self.open_blocks -= 1;
        match if self.open_blocks == 0 { self.jumped.take() } else { self.jumped.clone() } {
            Some(jumped) => self.merge(end, jumped),
            None => Ok(end),
        }
    }

    pub(super) fn call(&mut self, body: &Node, arguments: Option<&[String]>, state: State) -> Parsed<State> {
        let mut inner = state.clone();
        self.set_arguments(arguments, &mut inner)?;
        let end = self.block(|this| this.after(body, inner))?;
        self.merge(state, end)
    }

    /// Visits a body until another round would start in no new state.
    fn repeat(&mut self, mut state: State, mut body: impl FnMut(&mut Self, State) -> Parsed<State>) -> Parsed<State> {
        loop {
            let end = self.block(|this| body(this, state.clone()))?;
            let merged = self.merge(state.clone(), end)?;
            if merged == state {
                return Ok(state);
            }
            state = merged;
        }
    }

    fn for_loop(&mut self, name: &str, words: &[Word], body: &Node, mut state: State) -> Parsed<State> {
        let mut values = self.all_fields(words, &mut state)?;
        if values.is_empty() || values.len() > VALUES_MAX {
            values = vec![TEXT.into()];
        }
        for value in values {
            let round = |this: &mut Self, mut state: State| {
                this.bind(name, value.replace(WORDS, TEXT.encode_utf8(&mut [0; 4])), &mut state)?;
                this.after(body, state)
            };
            state = match is_literal(&value) {
                true => self.block(|this| round(this, state.clone())).and_then(|end| self.merge(state, end))?,
                false => self.repeat(state, round)?,
            };
        }
        Ok(state)
    }
}

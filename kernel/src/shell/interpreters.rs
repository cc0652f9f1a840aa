//! Shells, whose code is followed, and other interpreters, whose inline code and changed scripts are only noticed.

use super::Part;
use super::flow::{Analysis, State, Stdin};
use super::invocation::{Invocation, is_stream};
use super::options::{Options, operands};
use super::syntax::Parsed;
use super::text::{WORDS, base_name, is_unknown, listed};
use super::workspace::RUN;

pub(super) const SHELLS: &str = "sh bash zsh dash ksh ash mksh rbash";

/// Interpreters, their options that take code, and their other options that take a value.
const INTERPRETERS: [(&str, &str, &str); 14] = [
    ("python pythonw pypy ipython py", "-c", "-m -W -X"),
    (
        "node nodejs tsx ts-node bun",
        "-e -p --eval --print",
        "-r --require --import --loader --env-file -C --conditions --cwd",
    ),
    ("deno", "--eval", ""),
    ("perl raku", "-e -E", "-I -M -m"),
    ("ruby jruby irb", "-e", "-I -r -C -X -E"),
    (
        "php",
        "-r -B -R -E --run --process-begin --process-code --process-end",
        "-d -c -f -F -S -t -z --file --process-file",
    ),
    (
        "lua luajit julia rscript r osascript groovy scala elixir swift ghc racket clojure clj bb kotlin octave",
        "-e -E --eval",
        "-l",
    ),
    ("pwsh powershell", "-c -C -e -E -Command -EncodedCommand", "-File"),
    ("fish csh tcsh nu expect", "-c -C --command", ""),
    ("erl", "-eval", ""),
    ("guile", "-c --eval", ""),
    ("babel-node vite-node zx jiti esno", "-e -p --eval", ""),
    ("tclsh jshell", "", ""),
    ("cmd", "", ""),
];

impl Analysis<'_> {
    /// Visits the part if it is a shell or another interpreter.
    pub(super) fn interpreter(&mut self, part: &Part, state: &State) -> Parsed<bool> {
        let name = part.program.as_str();
        if listed(SHELLS, name) || listed("source .", name) {
            return self.shell(part.clone(), &part.arguments, state).map(|()| true);
        }
        let family = name.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
        let family = if name.starts_with("ts-node") || name == "tsnd" { "ts-node" } else { family };
        let Some((_, code, valued)) = INTERPRETERS.iter().find(|(names, ..)| listed(names, family)) else {
            return Ok(false);
        };
        let (mut own, arguments) = (part.clone(), part.arguments.as_slice());
        let is_python = code == &"-c";
        // What follows `-m NAME` belongs to the module, which is a program like any other.
        if let Some((module, tail)) = python_module(arguments).filter(|_| is_python) {
            own.arguments.truncate(arguments.len() - tail.len());
            own.operands = operands(name, &own.arguments);
            own.has_inline_code = self.is_module_changed(module, state)?;
            self.add(own, state)?;
            let command = [&[module.to_owned()], tail].concat();
            return self.through(name, |this| this.command(&command, state.clone())).map(|_| true);
        }
        let invocation = Invocation::new(family, arguments, code, valued);
        own.has_inline_code = invocation.has_inline_code(part, !matches!(self.stdin, Stdin::Inherited));
        if !own.has_inline_code {
            for script in invocation.rest.first().map(String::as_str).into_iter().chain(invocation.named_scripts()) {
                self.touch(&mut own, script, RUN, state)?;
            }
        }
        let mut inside = state.clone();
        if let Some((_, option)) =
            [("bun ts-node", "--cwd --dir"), ("ruby jruby", "-C -X")].iter().find(|(names, _)| listed(names, family))
        {
            for directory in Options::of(arguments, option).values(option) {
                self.may_enter(directory, &mut inside)?;
            }
        }
        for name in invocation.scripts() {
            let endings = if is_python { "/__main__.py" } else { ".js .ts .rb /index.js /index.ts" };
            own.has_inline_code =
                own.has_inline_code || self.is_changed((name, name.contains(['.', '/'])), endings, &inside)?;
        }
        self.files(&mut own, arguments, state)?;
        if listed("perl ruby", family) && invocation.options.has("-i") {
            invocation.rest.iter().try_for_each(|file| self.touch(&mut own, file, super::workspace::WRITE, state))?;
        }
        self.add(own, state)?;
        if let Some(command) = invocation.package_command() {
            self.through(name, |this| this.command(&command, state.clone()))?;
        }
        Ok(true)
    }

    fn shell(&mut self, mut part: Part, arguments: &[String], state: &State) -> Parsed<()> {
        let name = part.program.clone();
        // `+o name` is an option too.
        let signed =
            |word: &String| word.strip_prefix('+').map_or_else(|| word.clone(), |letters| format!("-{letters}"));
        let signed: Vec<String> = arguments.iter().map(signed).collect();
        let (options, rest) = Options::leading(&signed, "-o -O");
        let rest = arguments.get(arguments.len() - rest.len()..).unwrap_or_default();
        let plain = "-c -l -e -u -x -v -n -s -i -f -a -E --login --norc --noprofile --posix";
        let is_known = options.are_known(plain)
            && options.values("-o -O").iter().all(|value| listed("pipefail errexit nounset xtrace", value));
        let mut inner = self.child(state)?;
        let code = match rest {
            _ if options.has("--version --help")
                || (options.has("-n") && signed == arguments && !options.has("-i")) =>
            {
                self.files(&mut part, arguments, state)?;
                None
            }
            [code, others @ ..] if options.has("-c") => {
                self.set_arguments(
                    others.get(1..).filter(|_| !others.iter().take(1).any(|word| word.contains(WORDS))),
                    &mut inner,
                )?;
                part.arguments.truncate(arguments.len() - rest.len());
                part.operands.clear();
                Some(Some(code.as_str().into()))
            }
            [script, ..] if !options.has("-s") && !is_stream(script) => {
                self.touch(&mut part, script, RUN, state)?;
                self.files(&mut part, arguments, state)?;
                if script.contains(WORDS) || is_unknown(base_name(script)) {
                    self.unparsed()?;
                }
                // A sourced file often has secrets, which must not become part of the call.
                let question = if listed("source .", &name) { "changes" } else { "scripts" };
                self.run_changed((script, true), (question, true), state)?;
                None
            }
            _ => {
                self.set_arguments(None, &mut inner)?;
                // A shell without input waits for lines that no rule will see.
                part.has_inline_code = !matches!(self.stdin, Stdin::Text(_));
                Some(self.stdin.text().filter(|_| rest.first().is_none_or(|word| !word.starts_with("/dev/fd"))))
            }
        };
        self.add(part, state)?;
        if !is_known || code == Some(None) {
            self.unparsed()?;
        }
        let Some(Some(code)) = code else { return Ok(()) };
        let stdin = if options.has("-c") { self.stdin.clone() } else { Stdin::Pipe(None) };
        let outer = core::mem::replace(&mut self.is_posix, listed("sh dash ash", &name));
        let result = self.with_stdin(stdin, |this| this.through(&name, |this| this.script(&code, inner)));
        self.is_posix = outer;
        result.map(drop)
    }
}

/// The module in `python -m NAME`, and its arguments.
fn python_module(arguments: &[String]) -> Option<(&str, &[String])> {
    let mut words = arguments.iter();
    loop {
        let letters =
            words.next()?.strip_prefix('-').filter(|letters| !letters.is_empty() && !letters.starts_with('-'))?;
        let rest = letters.trim_start_matches(|c| !"cmWX".contains(c));
        let Some((option, attached)) = rest.split_at_checked(1) else { continue };
        let value = if attached.is_empty() { words.next()? } else { attached };
        match option {
            "m" => return Some((value.strip_suffix(".__main__").unwrap_or(value), words.as_slice())),
            "c" => return None,
            _ => {}
        }
    }
}

/// Whether an awk program may start a command or open a file.
pub(super) fn awk_has_effects(program: &str) -> bool {
    let mut code = String::new();
    // Strings and regular expressions are dropped. A slash after an operand is a division.
    let (mut chars, mut last) = (program.chars(), ' ');
    while let Some(c) = chars.next() {
        if c == '"' || (c == '/' && " (,~!{};&|\n".contains(last)) {
            while let Some(inner) = chars.next().filter(|inner| *inner != c) {
                if inner == '\\' {
                    chars.next();
                }
            }
        }
        code.push(c);
        last = if c == ' ' { last } else { c };
    }
    let prints_to_file = |statement: &str| {
        let mut depth = 0usize;
        statement.split_once("print").is_some_and(|(_, rest)| {
            rest.chars().any(|c| {
                depth = (depth + usize::from(c == '(')).saturating_sub(usize::from(c == ')'));
                c == '>' && depth == 0
            })
        })
    };
    is_unknown(program)
        || program.split("system").skip(1).any(|rest| rest.trim_start().starts_with(['(', '\\']))
        || code.replace("||", "").contains(['|', '@'])
        || (code.contains("getline") && code.contains('<'))
        || code.split([';', '}']).any(prints_to_file)
}

/// Whether a sed script may start a command or open a file: `e`, `r`, `w` and their variants.
pub(super) fn sed_has_effects(script: &str) -> bool {
    let mut chars = script.chars();
    let skip_to = |chars: &mut core::str::Chars<'_>, end: char| {
        while let Some(c) = chars.next().filter(|c| *c != end) {
            if c == '\\' {
                chars.next();
            }
        }
    };
    while let Some(c) = chars.next() {
        match c {
            '/' => skip_to(&mut chars, '/'),
            '\\' | 's' | 'y' => {
                let Some(delimiter) = chars.next() else { break };
                skip_to(&mut chars, delimiter);
                if c != '\\' {
                    skip_to(&mut chars, delimiter);
                }
                // As a flag of `s`, `i` does not insert text.
                chars = chars.as_str().trim_start_matches(|c: char| "gpiImM".contains(c) || c.is_ascii_digit()).chars();
            }
            'a' | 'i' | 'c' => skip_to(&mut chars, '\n'),
            '#' => _ = chars.find(|c| *c == '\n'),
            ':' | 'b' | 't' | 'T' => _ = chars.find(|c| matches!(c, ';' | '\n' | '}')),
            'e' | 'r' | 'R' | 'w' | 'W' => return true,
            _ => {}
        }
    }
    false
}

//! Finds the code and the scripts in an interpreter's arguments. An unknown option may or may not take a value, so both readings count.

use super::Part;
use super::options::{Options, is_option};
use super::scripts::is_script;
use super::text::{WORDS, base_name, is_unknown, listed};

/// Options whose value is a script that runs first.
const PRELOADS: &str = "--require --import --loader --experimental-loader --preload";

/// Interpreters whose short options are all in the table.
const FULLY_LISTED: &str = "python pythonw pypy py perl ruby php";

/// Common options that take no value, besides `--no-…`. Any other may take the next word, even if that looks like a script.
const SWITCHES: &str = "-A -T --allow-all --allow-env --allow-ffi --allow-net --allow-read --allow-run --allow-sys --allow-write --bun \
    --check --cpu-prof --enable-source-maps --esm --experimental-json-modules --experimental-modules --experimental-sqlite \
    --experimental-strip-types --experimental-test-coverage --experimental-transform-types --experimental-vm-modules \
    --experimental-wasm-modules --expose-gc --files --heap-prof --hot --inspect --inspect-brk --jit --openssl-legacy-provider \
    --preserve-symlinks --prof --smol --swc --test --trace-deprecation --trace-gc --trace-uncaught --trace-warnings \
    --transpile-only --use-system-ca --vanilla --watch --yjit";

/// Subcommands and programs after which an interpreter's script is still to come.
const LAUNCHERS: &str = "run watch serve inspect tsx ts-node nodemon zx vite-node jiti esno babel-node";

/// Whether a script's name stands for standard input or a pipe.
pub(super) fn is_stream(script: &str) -> bool {
    script == "-" || script.starts_with("/dev/") || script.starts_with("/proc/")
}

fn is_hidden(script: &str) -> bool {
    script.contains(WORDS) || is_unknown(base_name(script)) || script.starts_with("data:")
}

/// The arguments of an interpreter other than a shell.
pub(super) struct Invocation<'a> {
    family: &'a str,
    arguments: &'a [String],
    /// The options that take code.
    code: &'a str,
    /// The options before the first operand.
    pub(super) options: Options<'a>,
    /// The arguments from the first operand on.
    pub(super) rest: &'a [String],
    /// The word before `rest`.
    before: &'a str,
    /// The start of `rest` that may be values and more options.
    skipped: &'a [String],
    /// The remainder of `rest`.
    after: &'a [String],
    /// The options before `after`.
    all_options: Options<'a>,
}

impl<'a> Invocation<'a> {
    pub(super) fn new(family: &'a str, arguments: &'a [String], code: &'a str, valued: &str) -> Invocation<'a> {
        let (options, rest) = Options::leading(arguments, &format!("{code} {valued}"));
        let before = arguments.len().checked_sub(rest.len() + 1).and_then(|at| arguments.get(at));
        let before = before.map_or("", String::as_str);
        let (skipped, after) =
            rest.split_at(if may_take_value(family, before) { count_options(before, rest) } else { 0 });
        let all_options = Options::of(arguments.get(..arguments.len() - after.len()).unwrap_or_default(), valued);
        Invocation { family, arguments, code, options, rest, before, skipped, after, all_options }
    }

    /// Whether code may come from an argument or from the input.
    pub(super) fn has_inline_code(&self, part: &Part, has_input: bool) -> bool {
        let later = Options::of(self.skipped, "");
        // `bun run -` and `deno run "$X"` name their script after a subcommand.
        let launched = self.after.split_first().filter(|(first, _)| listed(LAUNCHERS, first));
        let tail = launched.map(|(_, tail)| tail).unwrap_or_default();
        let launched = tail.iter().take(count_options("", tail) + 1).filter(|word| !is_option(word));
        let mut scripts = self
            .after
            .first()
            .into_iter()
            .chain(launched)
            .map(String::as_str)
            .chain(later.operands.clone())
            .chain(self.named_scripts());
        let mut values = self.all_options.flags.iter().filter_map(|(_, value)| *value);
        // In `ruby -S bundle exec ruby -e …`, the operands are a command.
        let may_be_command = self.family != "bun"
            && part.operands.first().is_some_and(|(_, may_be_value)| *may_be_value)
            && self.rest.first().is_some_and(|word| !word.contains('.'));
        self.options.has(self.code)
            || later.has(self.code)
            || (self.code == "-c" && later.has("-m"))
            || (may_be_command && Options::of(self.arguments, "").has(self.code))
            || (has_input && self.after.is_empty())
            || scripts.any(|script| is_stream(script) || is_hidden(script))
            || values.any(|value| value.starts_with("data:") || value.contains([';', ' ']))
            || self.has_code_of_family()
    }

    /// The ways to pass code that only some interpreters have.
    fn has_code_of_family(&self) -> bool {
        let (flags, has_dash) = (&self.options.flags, self.rest.iter().any(|word| word == "-"));
        match self.family {
            // In `perl -CI a.pl`, the `I` belongs to `-C` and takes no value, so the script is uncertain.
            "perl" | "ruby" | "jruby" | "irb" => {
                flags.iter().any(|(flag, value)| listed("-C -D -F -K -d -i -x", flag) && value.is_none())
                    && flags.iter().any(|(_, value)| value.is_some())
            }
            "php" => {
                let settings = Options::of(self.arguments, "-d --define").values("-d --define");
                settings
                    .iter()
                    .any(|setting| setting.contains("auto_prepend_file") || setting.contains("auto_append_file"))
            }
            "deno" => has_dash || self.rest.iter().take(self.skipped.len() + 1).any(|word| listed("eval repl", word)),
            "bun" => has_dash,
            family => family == "cmd",
        }
    }

    /// The scripts that options name in place of an operand.
    pub(super) fn named_scripts(&self) -> Vec<&'a str> {
        self.all_options.values("-f -F -z -File --file --process-file")
    }

    /// The names of the files that may run.
    pub(super) fn scripts(&self) -> Vec<&'a str> {
        // Tests and syntax checks are not scripts.
        let checks = [("node", "--test --check -c"), ("tsx", "--test"), ("php", "-l"), ("ruby", "-c")];
        let only_checks = checks.iter().any(|(name, flags)| *name == self.family && self.options.has(flags));
        let mut names = if only_checks { Vec::new() } else { script_candidates(self.family, self.before, self.rest) };
        // Python has no such options.
        if self.code != "-c" {
            names.extend(Options::of(self.arguments, PRELOADS).values(PRELOADS));
        }
        if listed("ruby jruby", self.family) {
            names.extend(Options::of(self.arguments, "-r").values("-r"));
        }
        names.extend(self.all_options.values("-r").into_iter().chain(self.named_scripts()));
        names
    }

    /// The command if the script is an installed package's, which is a program like any other.
    pub(super) fn package_command(&self) -> Option<Vec<String>> {
        let mut operands = self.rest.iter().enumerate().take(self.skipped.len() + 1);
        let (program, next) = operands.find_map(|(at, word)| package_program(word).zip(Some(at + 1)))?;
        Some([&[program.to_owned()], self.rest.get(next..)?].concat())
    }
}

/// The program of `node_modules/.bin/NAME`, `node_modules/NAME/…` or `node_modules/@SCOPE/…/NAME.js`.
fn package_program(script: &str) -> Option<&str> {
    let (_, inside) = script.rsplit_once("node_modules/")?;
    let start =
        if inside.starts_with(['@', '.']) { base_name(inside).split('.').next() } else { inside.split('/').next() };
    start.filter(|name| !name.is_empty())
}

/// Whether the word is an option that may take the next word as its value.
fn may_take_value(family: &str, word: &str) -> bool {
    let is_known = listed(SWITCHES, word)
        || word.starts_with("--no-")
        || (!word.starts_with("--") && listed(FULLY_LISTED, family));
    is_option(word) && word != "--" && !word.contains('=') && !is_known
}

/// How many words are options, or may be their values.
fn count_options(before: &str, words: &[String]) -> usize {
    let previous = core::iter::once(before).chain(words.iter().map(String::as_str));
    let is_skipped =
        |(previous, word): &(&str, &String)| *previous != "--" && (is_option(word) || may_take_value("", previous));
    previous.zip(words).take_while(is_skipped).count()
}

/// The operands that may be an interpreter's script. A subcommand, or the value of an unknown option, may precede it.
fn script_candidates<'a>(family: &str, before: &'a str, operands: &'a [String]) -> Vec<&'a str> {
    let (mut names, mut previous, mut may_follow) = (Vec::new(), before, false);
    // The `--watch` of ts-node-dev and nodemon takes a value.
    let mut watches_paths = family == "ts-node";
    for word in operands {
        if !word.starts_with('-') {
            names.push(word.as_str());
            // After the first operand, the options have not been matched with their values.
            let is_value = may_take_value(if may_follow { "" } else { family }, previous)
                || (watches_paths && previous == "--watch");
            watches_paths |= word.contains("nodemon") || word.contains("ts-node");
            let follows_option = is_option(previous) && previous != "--" && !previous.contains('=');
            may_follow |= follows_option || listed(LAUNCHERS, base_name(word));
            if !may_follow
                || (!is_value && (is_script(word) || listed("test lint eslint jest vitest", base_name(word))))
            {
                break;
            }
        }
        previous = word;
    }
    names
}

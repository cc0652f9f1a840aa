//! Programs that start another command. An option that a wrapper's row lacks makes the command unparsed.

use super::Part;
use super::flow::{Analysis, State, Stdin};
use super::options::{Options, is_option, operands};
use super::syntax::Parsed;
use super::text::{
    DEEP, NAME, STAR, TEXT, WORDS, base_name, glob, is_identifier, is_literal, is_one_word, is_unknown, listed,
};
use super::workspace::{READ, WRITE};

struct Wrapper {
    programs: &'static str,
    /// The subcommands that start a command, separated by commas; empty if the program always does.
    subcommands: &'static str,
    valued: &'static str,
    plain: &'static str,
    /// How many operands precede the command.
    operands: usize,
    /// The options that set the command's directory.
    directory: &'static str,
    /// The options whose value is a command line.
    line: &'static str,
}

const fn wrapper(programs: &'static str, valued: &'static str, plain: &'static str) -> Wrapper {
    Wrapper { programs, subcommands: "", valued, plain, operands: 0, directory: "", line: "" }
}

const fn runner(
    programs: &'static str,
    subcommands: &'static str,
    valued: &'static str,
    plain: &'static str,
) -> Wrapper {
    Wrapper { subcommands, ..wrapper(programs, valued, plain) }
}

pub(super) const CONTAINERS: &str = "docker podman nerdctl docker-compose kubectl oc";
const DOCKER_VALUED: &str = "-e --env --env-file -u --user -w --workdir -v --volume --mount -p --publish --name --network \
    --net --platform --entrypoint -m --memory --cpus --gpus -l --label -h --hostname --add-host --restart --pull --shm-size \
    --cap-add --cap-drop --device --security-opt --tmpfs --ulimit --pid --ipc -f --file --profile --project-name -H --host \
    --context --index";
const DOCKER_PLAIN: &str = "-i -t -T -d -P -q --rm --interactive --tty --detach --init --privileged --read-only --no-deps \
    --build --service-ports --no-TTY --remove-orphans --quiet";
const UV_VALUED: &str = "--with --from -p --python --extra --group --only-group --package --project --directory --env-file \
    --with-requirements --with-editable --index --spec";
const UV_PLAIN: &str = "-q --quiet -v -m --module --frozen --locked --no-sync --no-project --all-extras --all-groups \
    --all-packages --dev --no-dev --isolated --offline --active --script --no-cache";
const NPM_VALUED: &str = "-p --package -c --call -w --workspace -F --filter -C --dir --prefix --cwd";
const NPM_PLAIN: &str =
    "-y --yes --no --no-install -q --quiet -s --silent -r --recursive --offline --prefer-offline --bun";

const WRAPPERS: &[Wrapper] = &[
    Wrapper {
        directory: "-D --chdir",
        ..wrapper(
            "sudo doas pkexec",
            "-u -g -h -p -C -D -T -U --user --group --chdir",
            "-A -b -E -H -k -K -n -P -S -v -l --preserve-env",
        )
    },
    Wrapper {
        directory: "-C --chdir",
        line: "-S --split-string",
        ..wrapper("env", "-u --unset -C --chdir -S --split-string -P", "-i -0 -v --ignore-environment")
    },
    Wrapper { operands: 1, ..wrapper("timeout", "-s --signal -k --kill-after", "-v --foreground --preserve-status") },
    wrapper("nice", "-n --adjustment", "-0 -1 -2 -3 -4 -5 -6 -7 -8 -9"),
    wrapper("nohup setsid unbuffer chronic busybox toybox cross-env ccache sccache", "", "-f -w"),
    wrapper("time", "-f --format -o --output", "-p -v -l -a -h --verbose"),
    wrapper("exec", "-a", "-c -l"),
    wrapper("xcrun", "-sdk --sdk --toolchain --find -f", "--show-sdk-path --show-sdk-version"),
    wrapper("stdbuf", "-i -o -e", ""),
    wrapper("ionice", "-c -n", "-t"),
    wrapper("caffeinate", "-t -w", "-d -i -m -s -u"),
    wrapper("xvfb-run", "-s -n --server-args", "-a --auto-servernum"),
    wrapper("strace ltrace", "-e -o -p -s", "-f -c -t -T -y -q"),
    wrapper("valgrind", "", "-q -v -s"),
    wrapper("dotenv", "-e -f -v", ""),
    wrapper("unshare nsenter", "-t --target", "-a -r -n -m -p -f -U -u -i --net --map-root-user --mount --fork"),
    Wrapper { operands: 1, ..wrapper("taskset chrt chroot", "", "-c -f -r") },
    Wrapper { operands: 1, line: "-c --command", ..wrapper("flock", "-w -E -c --command --timeout", "-n -s -x -u -o") },
    Wrapper { operands: 1, line: "-c --command", ..wrapper("script su runuser", "-c --command -s", "-q -e -f -a -l") },
    wrapper("watch", "-n --interval", "-d -t -e -g -c -x"),
    wrapper(
        "xargs",
        "-I -J -n -P -L -d -E -s -a --max-args --max-procs --delimiter --arg-file",
        "-0 -r -t -x -o --null --no-run-if-empty",
    ),
    Wrapper { line: "-c --call", ..wrapper("npx bunx pnpx", NPM_VALUED, NPM_PLAIN) },
    Wrapper {
        line: "-c",
        directory: "-C --dir",
        ..runner(
            "pnpm",
            "exec,dlx",
            "-c --package -F --filter -C --dir --prefix",
            "-q -s --silent --no-install -r --recursive --parallel --stream -w --workspace-root --offline --prefer-offline",
        )
    },
    Wrapper {
        line: "-c --call",
        directory: "-C --dir --cwd",
        ..runner("npm pnpm yarn bun", "exec,x,dlx", NPM_VALUED, NPM_PLAIN)
    },
    Wrapper { directory: "--directory", ..runner("uv", "run,tool run", UV_VALUED, UV_PLAIN) },
    wrapper("uvx", UV_VALUED, UV_PLAIN),
    runner("poetry pipenv pdm hatch rye pixi pipx", "run", "--spec -e", "-q"),
    runner("bundle rbenv pyenv asdf", "exec", "", ""),
    Wrapper {
        directory: "--cwd",
        ..runner("conda mamba micromamba", "run", "-n --name -p --prefix --cwd", "--no-capture-output --live-stream")
    },
    Wrapper { operands: 1, ..runner("rustup", "run", "", "--install") },
    Wrapper { operands: 1, ..runner("direnv", "exec", "", "") },
    Wrapper { line: "-c --command", directory: "-C --cd", ..runner("mise", "exec,x", "-c --command -C --cd", "") },
    Wrapper {
        operands: 1,
        ..runner(
            "docker podman nerdctl docker-compose",
            "exec,run,container exec,container run,compose exec,compose run",
            DOCKER_VALUED,
            DOCKER_PLAIN,
        )
    },
    Wrapper {
        operands: 1,
        ..runner("kubectl oc", "exec", "-n --namespace -c --container --context --kubeconfig", "-i -t -q --stdin --tty")
    },
];

/// Programs, and their options whose value is a command line.
const LINE_OPTIONS: [(&str, &str); 8] = [
    ("rg", "--pre --hostname-bin"),
    ("tar bsdtar", "-I --use-compress-program --to-command --rsh-command -F --info-script --new-volume-script"),
    ("sort", "--compress-program"),
    ("rsync", "-e --rsh"),
    ("man", "-P --pager"),
    ("nix-shell", "--run --command"),
    ("go", "-exec -toolexec -vettool"),
    ("zip", "-TT --unzip-command"),
];

impl Wrapper {
    /// The wrapper's options, and its command.
    fn split<'a>(&self, arguments: &'a [String]) -> (Options<'a>, &'a [String]) {
        let mut all = Options::default();
        let mut rest = arguments;
        let mut path = String::new();
        let mut is_named = self.subcommands.is_empty();
        let mut operands = self.operands;
        loop {
            let (options, after) = Options::leading(rest, self.valued);
            all.flags.extend(options.flags);
            let Some((word, tail)) = after.split_first().filter(|_| !is_named || operands > 0) else {
                return (all, after);
            };
            all.operands.push(word);
            if is_named {
                operands -= 1;
            } else {
                path = if path.is_empty() { word.clone() } else { format!("{path} {word}") };
                is_named = all.operands.len() == 2 || self.subcommands.split(',').any(|known| known == path);
            }
            rest = tail;
        }
    }

    fn applies(&self, part: &Part) -> bool {
        let names = |subcommand: &str| {
            let mut operands = part.operands.iter();
            // The value of an unknown option may come between the words.
            subcommand.split(' ').all(|wanted| {
                operands
                    .find(|(word, may_be_value)| word == wanted || !may_be_value)
                    .is_some_and(|(word, _)| word == wanted)
            })
        };
        listed(self.programs, &part.program) && (self.subcommands.is_empty() || self.subcommands.split(',').any(names))
    }
}

impl Analysis<'_> {
    /// Visits the part and its command, if it is a wrapper.
    pub(super) fn wrapper(&mut self, part: &Part, state: &State) -> Parsed<bool> {
        let Some(wrapper) = WRAPPERS.iter().find(|wrapper| wrapper.applies(part)) else { return Ok(false) };
        let name = part.program.as_str();
        let (options, mut command) = wrapper.split(&part.arguments);
        let arguments = part.arguments.get(..part.arguments.len() - command.len()).unwrap_or_default();
        let mut own = Part { arguments: arguments.to_vec(), operands: operands(name, arguments), ..part.clone() };
        self.wrapper_files(&mut own, &options, state)?;
        self.add(own, state)?;
        // An option may have taken the subcommand as its value, as in `npm -w exec`.
        let operands = options.operands.join(" ");
        let is_named = wrapper.subcommands.split(',').any(|subcommand| operands.starts_with(subcommand));
        if !is_named || !options.are_known(wrapper.plain) || !options.operands.iter().all(|word| is_one_word(word)) {
            self.unparsed()?;
        }
        let mut inner = state.clone();
        for directory in options.values(wrapper.directory) {
            self.enter(directory, &mut inner)?;
        }
        for (option, value) in options.flags.iter().filter(|(option, _)| !listed(wrapper.directory, option)) {
            self.enter_package(name, (option, value.unwrap_or_default()), &mut inner)?;
        }
        if listed(CONTAINERS, name) || name == "chroot" {
            inner.move_to(vec![TEXT.into()]);
        }
        while let Some((word, rest)) = command.split_first() {
            if word.split_once('=').is_some_and(|(variable, _)| name == "env" || is_identifier(variable)) {
                self.assign(word, &mut inner)?;
            } else if !(word == "-" && name == "env" || name == "mise" && (word == "--" || word.contains('@'))) {
                break;
            }
            command = rest;
        }
        let lines = options.values(wrapper.line);
        for line in &lines {
            // `env -S` has its own escapes.
            if name == "env" && (line.contains('\\') || is_option(line.trim_start())) {
                self.unparsed()?;
            }
            let appended = if command.is_empty() { "" } else { " \"$@\"" };
            self.inner_line(name, &format!("{line}{appended}"), &inner)?;
        }
        if lines.is_empty() {
            self.wrapped(name, &options, command.to_vec(), inner)?;
        }
        Ok(true)
    }

    fn wrapper_files(&mut self, part: &mut Part, options: &Options<'_>, state: &State) -> Parsed<()> {
        let (read, written) = match part.program.as_str() {
            "time" | "strace" | "ltrace" => ("", options.values("-o --output")),
            "script" | "flock" => ("", options.operands.clone()),
            "xargs" => ("-a --arg-file", Vec::new()),
            "dotenv" => ("-e -f", Vec::new()),
            name if listed(CONTAINERS, name) => ("--env-file --kubeconfig", Vec::new()),
            _ => ("--env-file", Vec::new()),
        };
        options.values(read).into_iter().try_for_each(|file| self.touch(part, file, READ, state))?;
        written.into_iter().try_for_each(|file| self.touch(part, file, WRITE, state))?;
        for mount in options
            .values("-v --volume --mount")
            .into_iter()
            .filter(|_| listed(CONTAINERS, &part.program))
            .collect::<Vec<_>>()
        {
            let named = mount.split(',').find_map(|item| item.strip_prefix("source=").or(item.strip_prefix("src=")));
            let source = named.or(mount.split_once(':').map(|(source, _)| source)).unwrap_or_default();
            self.touch(part, source, if mount.ends_with(":ro") { READ } else { WRITE }, state)?;
        }
        Ok(())
    }

    fn wrapped(&mut self, name: &str, options: &Options<'_>, mut command: Vec<String>, state: State) -> Parsed<()> {
        let mut stdin = self.stdin.clone();
        match name {
            "watch" if !options.has("-x") => return self.inner_line(name, &command.join(" "), &state),
            "script" | "su" | "runuser" | "chroot" | "unshare" | "nsenter" if command.is_empty() => {
                command.push("sh".to_owned())
            }
            "xargs" if !command.is_empty() => {
                // Quotes, escapes and delimiters change the items.
                let is_plain = |text: &std::rc::Rc<str>| {
                    !text.contains(['\'', '"', '\\']) && !options.has("-d --delimiter -a --arg-file")
                };
                self.spend(stdin.text().map_or(0, |text| text.len()))?;
                let input = stdin.text().filter(is_plain).map_or(WORDS.into(), |text| text.trim().to_owned());
                let items: Vec<String> = input.split_ascii_whitespace().map(str::to_owned).collect();
                match options.values("-I -J").pop() {
                    Some(place) => {
                        let item = if items.len() == 1 && !is_unknown(&input) { input } else { TEXT.into() };
                        self.fill(&mut command, place, &item)?;
                    }
                    None if items.len() > 1 && options.has("-n -L -s --max-args") => {
                        if items.iter().all(|item| item.contains(DEEP)) {
                            // Any of them may be the last operand, and so a destination.
                            for item in &items {
                                self.spend(command.iter().map(|word| 1 + word.len()).sum())?;
                                let single = [&command, core::slice::from_ref(item)].concat();
                                let visit =
                                    |this: &mut Self| this.through(name, |this| this.command(&single, state.clone()));
                                self.with_stdin(Stdin::Inherited, visit)?;
                            }
                            command.extend(items);
                        } else {
                            command.push(WORDS.into());
                        }
                    }
                    None => command.extend(items),
                }
                stdin = Stdin::Inherited;
            }
            "hatch" => {
                // `ENVIRONMENT:` may precede the program.
                if let Some(first) = command.first_mut() {
                    *first = first
                        .split_once(':')
                        .filter(|(name, _)| is_literal(name))
                        .map_or(first.as_str(), |(_, program)| program)
                        .to_owned();
                }
            }
            "uv" if options.has("-m --module") => _ = command.splice(..0, ["python", "-m"].map(str::to_owned)),
            "uv" if command.first().is_some_and(|word| word == "-") => command.insert(0, "python".to_owned()),
            _ if listed(CONTAINERS, name) => {
                command.splice(..0, options.values("--entrypoint").into_iter().map(str::to_owned));
                // The image's own program gets the options.
                if command.first().is_some_and(|word| is_option(word)) {
                    command.insert(0, base_name(options.operands.last().unwrap_or(&"")).replace(':', "-"));
                }
            }
            // These also take a command line.
            "bun" | "yarn" if command.first().is_some_and(|first| first.contains(' ')) => {
                return self.inner_line(name, &command.join(" "), &state);
            }
            // A package runner takes `name@version`.
            _ if listed("npx bunx pnpx npm pnpm yarn bun uvx", name) => {
                if let Some(first) = command.first_mut()
                    && let Some((package, _)) = first.rsplit_once('@').filter(|(package, _)| !package.is_empty())
                {
                    // Under both names, because that version may not be the installed one.
                    let package = package.to_owned();
                    let versioned = [core::mem::replace(first, package)];
                    self.through(name, |this| this.command(&versioned, state.clone()))?;
                }
            }
            _ => {}
        }
        self.with_stdin(stdin, |this| this.through(name, |this| this.command(&command, state))).map(drop)
    }

    /// Replaces a placeholder in each word.
    fn fill(&mut self, command: &mut [String], place: &str, item: &str) -> Parsed<()> {
        for word in command {
            self.spend(place.len())?;
            self.spend(word.matches(place).count().saturating_mul(item.len()))?;
            *word = word.replace(place, item);
        }
        Ok(())
    }

    /// Visits the commands that other programs take in their options.
    pub(super) fn commands_in_options(&mut self, name: &str, arguments: &[String], state: &State) -> Parsed<()> {
        if let Some((_, names)) = LINE_OPTIONS.iter().find(|(programs, _)| listed(programs, name)) {
            let is_single = |word: &&String| {
                name != "go" || !is_option(word) || names.split(' ').any(|known| word.starts_with(known))
            };
            let arguments: Vec<String> = arguments.iter().filter(is_single).cloned().collect();
            let attached = arguments
                .iter()
                .filter_map(|word| word.split_once('='))
                .filter(|(flag, _)| !flag.starts_with("--") && listed(names, flag));
            let valued = if name == "go" && attached.clone().next().is_some() { "" } else { names };
            for line in Options::of(&arguments, valued).values(names).into_iter().chain(attached.map(|(_, line)| line))
            {
                self.with_stdin(Stdin::Pipe(None), |this| this.inner_line(name, &format!("{line} \"$@\""), state))?;
            }
        }
        let executes = |word: &String| listed("-x -X --exec --exec-batch", word) || word.starts_with("--exec");
        match name {
            "fd" | "fdfind" => {
                let Some(at) = arguments.iter().position(executes) else { return Ok(()) };
                let mut command = arguments.get(at + 1..).unwrap_or_default().to_vec();
                command.push(TEXT.into());
                if command.len() == 1 || arguments.get(at).is_some_and(|word| word.contains('=')) {
                    return self.unparsed();
                }
                self.through(name, |this| this.command(&command, state.clone())).map(drop)
            }
            "arch" | "nix" => {
                let at = match name {
                    "arch" => arguments.iter().position(|word| !listed("-arch arm64 x86_64", word) && !is_option(word)),
                    _ => arguments.iter().position(|word| listed("-c --command", word)).map(|at| at + 1),
                };
                let command = at.and_then(|at| arguments.get(at..)).unwrap_or_default();
                self.through(name, |this| this.command(command, state.clone())).map(drop)
            }
            "hyperfine" => {
                let options = Options::of(arguments, "-w -r -m -M --warmup --runs --export-json --export-markdown");
                let lines = options.flags.iter().filter(|(flag, _)| listed("--prepare --setup --cleanup", flag));
                let mut lines = lines.filter_map(|(_, line)| *line).chain(options.operands.iter().copied());
                lines.try_for_each(|line| self.inner_line(name, line, state))
            }
            // These build their commands in ways that are not followed.
            "parallel" | "entr" | "watchexec" | "at" | "batch" => self.unparsed(),
            // Builtins of zsh and bash that run or load code.
            "emulate" | "zargs" | "zmv" | "zmodload" | "autoload" | "sched" | "fc" | "bind" => self.unparsed(),
            "compgen" if Options::of(arguments, "").has("-C -F -W") => self.unparsed(),
            "tar" if arguments.iter().any(|word| word.starts_with("--checkpoint-a")) => self.unparsed(),
            _ => Ok(()),
        }
    }

    pub(super) fn find(&mut self, mut part: Part, arguments: &[String], state: &State) -> Parsed<()> {
        let (roots, expression) = find_roots(arguments);
        roots.iter().try_for_each(|root| self.touch(&mut part, root, READ, state))?;
        let found = found_paths(arguments);
        let (mut commands, mut words) = (Vec::new(), expression.iter());
        while let Some(word) = words.next() {
            match word.as_str() {
                "-delete" => found
                    .iter()
                    .try_for_each(|path| self.touch(&mut part, path, (super::Access::Delete, false), state))?,
                "-fprint" | "-fprint0" | "-fprintf" | "-fls" => {
                    self.touch(&mut part, words.next().map_or("", String::as_str), WRITE, state)?
                }
                "-exec" | "-execdir" | "-ok" | "-okdir" => {
                    let mut command: Vec<String> = Vec::new();
                    for word in words.by_ref() {
                        if word == ";" || (word == "+" && command.last().is_some_and(|last| last == "{}")) {
                            break;
                        }
                        command.push(word.clone());
                    }
                    commands.push((command, word.ends_with("dir")));
                }
                _ if word.contains(WORDS) => self.unparsed()?,
                _ => {}
            }
        }
        self.add(part, state)?;
        for (command, moves) in commands {
            for path in &found {
                let (mut command, mut inner) = (command.clone(), state.clone());
                let paths = if moves { self.resolve(path, state)? } else { vec![path.clone()] };
                if moves {
                    inner.move_to(vec![TEXT.into()]);
                }
                self.fill(&mut command, "{}", if let [path] = paths.as_slice() { path } else { "\u{fdd0}" })?;
                self.through("find", |this| this.command(&command, inner))?;
            }
        }
        Ok(())
    }
}

/// The directories that `find` searches, and its expression.
fn find_roots(arguments: &[String]) -> (Vec<&str>, &[String]) {
    let (_, rest) =
        arguments.split_at(arguments.iter().take_while(|word| listed("-H -L -P -E -x -s -d --", word)).count());
    let (roots, expression) = rest.split_at(rest.iter().take_while(|word| !word.starts_with(['-', '(', '!'])).count());
    (if roots.is_empty() { vec!["."] } else { roots.iter().map(String::as_str).collect() }, expression)
}

/// Globs for the paths that `find` finds. A name only narrows them if it is tested before any action, and without alternatives.
pub(super) fn found_paths(arguments: &[String]) -> Vec<String> {
    let (roots, expression) = find_roots(arguments);
    if arguments.iter().any(|word| listed("-L -follow -files0-from", word)) {
        return vec![TEXT.into()];
    }
    let has_alternatives = expression.iter().any(|word| listed("-o -or , (", word));
    let mut tests =
        expression.iter().take_while(|word| !listed("! -not -delete -exec -execdir -ok -okdir -print -print0", word));
    let name = tests.find(|word| listed("-name -iname", word)).and_then(|_| tests.next());
    let name = name.filter(|name| !has_alternatives && name.len() < 256 && !name.contains(['[', '\\', '/', NAME]));
    let name = name.map_or(STAR.into(), |name| glob(name));
    roots.into_iter().map(|root| format!("{root}/{DEEP}/{name}")).collect()
}

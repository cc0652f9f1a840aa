//! The files that a program's arguments name, and which of them the usual programs write or delete.

use super::flow::{Analysis, State};
use super::interpreters::{awk_has_effects, sed_has_effects};
use super::limits::PATH_BYTES_MAX;
use super::options::{Options, is_option};
use super::syntax::Parsed;
use super::text::{DEEP, NAME, STAR, TEXT, WORDS, base_name, glob, is_literal, is_unknown, listed};
use super::workspace::{READ, READ_TREE, Use, WRITE, WRITE_TREE};
use super::{Access, Part};

/// Programs whose arguments are not files.
const NO_FILES: &str =
    "echo : true false which type whereis basename dirname tr seq sleep kill pkill killall pgrep expr";
/// Options whose value is a message or a pattern.
const TEXT_OPTIONS: &str = "-m --message --title --body --grep --exclude --exclude-dir --ignore --ignore-pattern --format \
    --pretty --jq --filter -k -run";
/// Options that name the output in any program.
const OUTPUT_OPTIONS: &str = "-o --out --output --outfile --out-file --output-file --outdir --outDir --out-dir --output-dir \
    --target-dir --log-file";
const GREP_VALUED: &str =
    "-e -f -A -B -C -m -d -D --regexp --file --include --exclude --exclude-dir --context --max-count";
const RG_VALUED: &str = "-e -f -A -B -C -m -g -t -T -r -j -M -E -d --regexp --file --glob --iglob --type --type-not --replace \
    --context --max-count --max-depth --pre --sort --color";

/// Programs that only read their operands, and their options with a value.
const READERS: [(&str, &str); 5] = [
    ("cat tac bat less more strings od hexdump rev wc nl paste column comm cmp md5sum sha256sum", ""),
    ("head tail", "-n -c --lines --bytes --pid"),
    ("cut", "-d -f -c -b"),
    ("expand", "-t"),
    ("fold fmt", "-w"),
];

/// Programs that write all their operands, their options with a value, and whether a directory's content is affected.
const WRITERS: [(&str, &str, bool); 8] = [
    ("tee sponge mkfifo mknod strip", "", false),
    ("virtualenv venv", "-p --python --prompt", false),
    ("black isort rustfmt", "-l --line-length --config --config-path --edition --profile", false),
    ("touch", "-d -t -r --date --reference", false),
    ("mkdir", "-m --mode", false),
    ("truncate", "-s -r --size --reference", false),
    ("vi vim nvim nano ed ex emacs dos2unix unix2dos rename", "-c --cmd", false),
    ("chmod chown chgrp chattr chflags setfacl xattr", "", true),
];

/// Programs, and their options that name a file or directory to write.
const OUTPUTS: [(&str, &str); 9] = [
    ("curl", "-o --output --output-dir -D --dump-header -c --cookie-jar"),
    ("wget", "-O --output-document -P --directory-prefix -o --output-file"),
    ("sort shuf cc gcc g++ clang clang++ rustc 7z", "-o --output"),
    ("openssl", "-out -keyout"),
    ("ssh-keygen", "-f"),
    ("javac", "-d"),
    ("cmake", "-B"),
    ("mktemp", "-p"),
    ("patch", "-o --output -d --directory"),
];

/// Programs, and their options that make them rewrite their operands.
const IN_PLACE: [(&str, &str); 3] = [
    ("yq clang-format autopep8 yapf", "-i --inplace --in-place"),
    ("gofmt goimports gofumpt shfmt prettier", "-w --write"),
    ("eslint ruff", "--fix"),
];

/// The options of `grep` and its like, with only the files as operands.
pub(super) fn search_options<'a>(program: &str, arguments: &'a [String]) -> Options<'a> {
    let mut options = Options::of(arguments, if program.ends_with("grep") { GREP_VALUED } else { RG_VALUED });
    if !options.has("-e -f --regexp --file --files") && !options.operands.is_empty() {
        options.operands.remove(0);
    }
    options
}

/// Whether a path is the directory or below it.
fn contains(directory: &str, path: &str) -> bool {
    path.strip_prefix(directory.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Analysis<'_> {
    /// Notes the program's files. Returns whether it is known to start no command that its operands name.
    pub(super) fn files(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<bool> {
        let name = part.program.clone();
        let name = name.as_str();
        // Their error messages show the content of this file.
        if listed("wc du", name) {
            self.touch_all(part, &Options::of(arguments, "").values("--files0-from"), READ, state)?;
        }
        if let Some((_, valued)) = READERS.iter().find(|(names, _)| listed(names, name)) {
            return self.touch_all(part, &Options::of(arguments, valued).operands, READ, state).map(|()| true);
        }
        match name {
            _ if listed(NO_FILES, name) => {}
            "grep" | "egrep" | "fgrep" | "rg" | "ag" | "ack" => self.search(part, arguments, state)?,
            "sed" | "awk" | "gawk" | "mawk" | "nawk" | "jq" => self.filter(part, arguments, state)?,
            _ if listed("rm rmdir unlink shred srm trash trash-put rimraf del-cli", name) => {
                let options = Options::of(arguments, "");
                let is_tree = options.has("-r -R --recursive") || listed("trash trash-put rimraf del-cli", name);
                self.touch_all(part, &options.operands, (Access::Delete, is_tree), state)?;
            }
            "cp" | "mv" | "ln" | "link" | "install" | "rsync" | "ditto" => self.copy(part, arguments, state)?,
            // A glob only lists the names in a directory.
            "ls" | "du" | "stat" | "tree" if name != "tree" || !Options::of(arguments, "").has("-o") => {
                for word in
                    Options::of(arguments, if name == "tree" { "-I -P -L" } else { "--exclude --ignore --format" })
                        .operands
                {
                    let (directory, last) = word.trim_end_matches('/').rsplit_once('/').unwrap_or((".", word));
                    let is_glob = last.contains(STAR) && !is_unknown(last);
                    self.touch(part, &if is_glob { format!("{directory}/") } else { word.to_owned() }, READ, state)?;
                }
            }
            _ => {
                match name {
                    "tar" | "bsdtar" => self.tar(part, arguments, state)?,
                    _ => self.writes(part, arguments, state)?,
                }
                let is_recursive =
                    listed("zip 7z scp", name) || (name == "diff" && Options::of(arguments, "").has("-r --recursive"));
                self.name_all(part, arguments, if is_recursive { READ_TREE } else { READ }, state)?;
                return Ok(listed("tar bsdtar zip diff", name));
            }
        }
        Ok(true)
    }

    pub(super) fn touch_all(&mut self, part: &mut Part, words: &[&str], how: Use, state: &State) -> Parsed<()> {
        words.iter().try_for_each(|word| self.touch(part, word, how, state))
    }

    /// Counts every argument as a path, and what follows `=`, `:` or `@` in it, as in `--file=x`, `HEAD:x` and `-d @x`.
    pub(super) fn name_all(&mut self, part: &mut Part, arguments: &[String], how: Use, state: &State) -> Parsed<()> {
        // Elsewhere, `-m` and `-k` may be flags before a file.
        let has_messages = listed("git hg jj svn gh pytest", &part.program);
        let is_text = |flag: &str| listed(TEXT_OPTIONS, flag) && (has_messages || flag.len() > 2);
        let mut previous = "";
        for word in arguments {
            let option = core::mem::replace(&mut previous, word.as_str());
            let (flag, value) = word.split_once('=').unwrap_or((option, word));
            if is_text(flag) || is_text(option) || word.len() > PATH_BYTES_MAX || word.contains('\n') {
                continue;
            }
            if listed(OUTPUT_OPTIONS, flag) && (flag != "-o" || value.contains('/')) && !is_option(value) {
                self.touch(part, value, WRITE, state)?;
            }
            let whole =
                if is_option(word) { word.get(2..).filter(|_| !word.starts_with("--")) } else { Some(word.as_str()) };
            let whole = whole.filter(|text| !is_option(word) || text.contains(['.', '/']));
            let is_url = word.contains("://") && !word.contains("file://");
            let last = word.rsplit_once(['=', ':', '@']).map(|(_, last)| last).filter(|_| !is_url);
            for path in whole.into_iter().chain(last).filter(|_| !is_url) {
                self.touch(part, path, how, state)?;
            }
        }
        Ok(())
    }

    fn writes(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        let name = part.program.clone();
        let name = name.as_str();
        if let Some((_, valued, is_tree)) = WRITERS.iter().find(|(names, ..)| listed(names, name)) {
            let options = Options::of(arguments, valued);
            // The first operand of these is a mode or an owner, unless an option gives it.
            let has_mode =
                listed("chmod chown chgrp", name) && options.operands.len() > 1 && !options.has("--reference -w -x -r");
            let files = options.operands.get(usize::from(has_mode)..).unwrap_or_default();
            for file in files.iter().filter(|file| **file != "-") {
                // A change of the whole directory is not aimed at one of its files.
                let all = format!("./{DEEP}/{STAR}");
                let how =
                    if *is_tree && matches!(*file, "." | "./") { (all.as_str(), false) } else { (*file, *is_tree) };
                self.touch(part, how.0, (Access::Write, how.1), state)?;
                if name == "tee" {
                    let paths = self.resolve(file, state)?;
                    self.write_text(paths, self.stdin.text(), state)?;
                }
            }
        }
        if listed("patch apply_patch applypatch", name) {
            self.touch(part, ".", WRITE, state)?;
            self.patch(part, arguments, state)?;
        }
        if let Some((_, names)) = OUTPUTS.iter().find(|(programs, _)| listed(programs, name)) {
            let files: Vec<&str> =
                Options::of(arguments, names).values(names).into_iter().filter(|file| *file != "-").collect();
            self.touch_all(part, &files, WRITE, state)?;
        }
        let options = Options::of(arguments, if name == "unzip" { "-d" } else { "" });
        let operands = options.operands.as_slice();
        let files = match name {
            _ if IN_PLACE.iter().any(|(programs, flags)| listed(programs, name) && options.has(flags)) => operands,
            "gzip" | "gunzip" | "bzip2" | "bunzip2" | "xz" | "unxz" | "zstd" if !options.has("-c -l -t --stdout") => {
                operands
            }
            "patch" | "zip" => operands.get(..1).unwrap_or_default(),
            "uniq" | "xxd" if operands.len() > 1 && options.flags.iter().all(|(flag, _)| flag == "-r") => {
                operands.get(operands.len() - 1..).unwrap_or_default()
            }
            "cargo" | "uv" | "poetry" | "rails" if matches!(operands, ["new" | "init" | "venv", ..]) => {
                operands.get(1..).unwrap_or_default()
            }
            "ruff" if operands.first() == Some(&"format") && !options.has("--check --diff") => operands,
            "ffmpeg" | "convert" | "magick" | "split" | "csplit" if operands.len() > 1 => {
                operands.get(operands.len() - 1..).unwrap_or_default()
            }
            "sd" => operands.get(2..).unwrap_or_default(),
            "docker" | "podman" | "kubectl" if operands.first() == Some(&"cp") => {
                operands.get(operands.len() - 1..).unwrap_or_default()
            }
            "gh" if matches!(operands, ["repo", "clone", ..]) => operands.get(3..4).unwrap_or_default(),
            "dd" => &operands.iter().filter_map(|word| word.strip_prefix("of=")).collect::<Vec<_>>(),
            "unzip" if !options.has("-l -t -p -v -Z") => {
                return self.touch(
                    part,
                    &format!("{}/{NAME}", options.values("-d").pop().unwrap_or(".")),
                    WRITE,
                    state,
                );
            }
            _ => &[],
        };
        self.touch_all(part, files, WRITE, state)
    }

    fn search(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        let is_grep = part.program.ends_with("grep");
        let options = search_options(&part.program, arguments);
        let mut files = options.operands.as_slice();
        let is_recursive = !is_grep || options.has("-r -R -d --recursive --dereference-recursive");
        if is_recursive && files.is_empty() && part.stdin == "inherited" {
            files = &["."];
        }
        self.touch_all(part, files, (Access::Read, is_recursive), state)?;
        self.touch_all(part, &options.values("-f --file"), READ, state)?;
        let mut globs = options.values("--include -g --glob --iglob").into_iter().filter(|text| !text.starts_with('!'));
        globs.try_for_each(|text| self.touch(part, &format!("{}/{}", DEEP, glob(text)), READ, state))
    }

    /// Programs whose first operand is a script, unless an option gives one.
    fn filter(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        let (is_sed, is_jq) = (part.program == "sed", part.program == "jq");
        let valued = match () {
            () if is_sed => "-e -f -l --expression --file",
            () if is_jq => "-f --from-file --indent",
            () => "-e -f -v -F -i --source --file --include",
        };
        // On macOS, `-i` takes a suffix, which is usually empty. In GNU sed, the letters after `-i` are the suffix.
        // jq's `--arg` takes a name and a value.
        let mut values = 0;
        let kept = arguments.iter().filter(|word| {
            let is_value = values > 0;
            values = if is_value { values - 1 } else { 2 * u8::from(is_jq && listed("--arg --argjson", word)) };
            !is_value
        });
        let kept = kept.filter(|word| !is_sed || !word.is_empty());
        let arguments: Vec<String> =
            kept.map(|word| if is_sed && word.starts_with("-i") { "-i".to_owned() } else { word.clone() }).collect();
        let options = Options::of(&arguments, valued);
        let (mut scripts, loaded) =
            (options.values("-e --expression --source"), options.values("-f --file --from-file"));
        let mut files = options.operands.as_slice();
        if let Some((first, rest)) = files.split_first().filter(|_| scripts.is_empty() && loaded.is_empty()) {
            scripts.push(first);
            files = rest;
        }
        let has_effects = |script: &&str| if is_sed { sed_has_effects(script) } else { awk_has_effects(script) };
        let reads_script = loaded.iter().any(|file| *file == "-" || file.starts_with("/dev/"));
        part.has_inline_code = !is_jq && (reads_script || scripts.iter().any(has_effects));
        for file in loaded.iter().filter(|_| !is_jq) {
            let texts = self.changed_texts((file, true), "scripts", state)?;
            part.has_inline_code |= texts.iter().any(|text| text.as_deref().as_ref().is_none_or(has_effects));
        }
        // A word that is wholly unknown may be `-i`.
        let may_be_flag = |word: &&str| word.chars().all(|c| c == TEXT || c == WORDS);
        let is_in_place = !is_jq && options.has("-i -I --in-place --include");
        let hidden_flags = options.operands.iter().filter(|word| is_sed && may_be_flag(word)).count();
        for file in files {
            let is_written = is_in_place || hidden_flags > usize::from(may_be_flag(file));
            self.touch(part, file, if is_written { WRITE } else { READ }, state)?;
        }
        self.touch_all(part, &loaded, READ, state)
    }

    pub(super) fn copy(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        let name = if part.program == "git" { "mv".to_owned() } else { part.program.clone() };
        let valued = match name.as_str() {
            "rsync" => "-e -f --rsh --exclude --include --filter --exclude-from",
            "install" => "-t -m -o -g -S --target-directory --mode --owner --group",
            _ => "-t -S --target-directory --suffix",
        };
        let options = Options::of(arguments, valued);
        let is_link = listed("ln link", &name) || (name == "cp" && options.has("-s -l --symbolic-link --link"));
        let is_symbolic = is_link && options.has("-s --symbolic --symbolic-link");
        let is_tree = is_link || listed("mv ditto", &name) || options.has("-r -R -a --recursive --archive");
        let directory = options.values("-t --target-directory").pop();
        let (target, sources) = match (directory, options.operands.split_last()) {
            _ if name == "install" && options.has("-d") => {
                return self.touch_all(part, &options.operands, WRITE, state);
            }
            (Some(directory), _) => (directory, options.operands.as_slice()),
            (None, Some((last, []))) if is_link && !last.contains(WORDS) => (".", options.operands.as_slice()),
            (None, Some((last, sources))) => (*last, sources),
            (None, None) => return Ok(()),
        };
        // A hard link gives write access to its source.
        let changes_source = name == "mv" || (is_link && !is_symbolic) || options.has("--remove-source-files");
        let read = if is_tree && !is_symbolic { READ_TREE } else { READ };
        self.touch_all(part, sources, if changes_source { WRITE_TREE } else { read }, state)?;
        let targets = self.resolve(target, state)?;
        let known = || {
            state
                .directories
                .iter()
                .chain([&self.workspace.home])
                .chain(&self.workspace.temporary)
                .chain(&self.workspace.project)
        };
        let exists = targets.iter().all(|path| known().any(|known| contains(path, known)));
        self.spend(known().count() * targets.len())?;
        let is_directory = exists || directory.is_some() || sources.len() > 1 || target.ends_with('/');
        let replaces =
            options.has("-T --no-target-directory") || options.flags.iter().any(|(flag, _)| flag.starts_with("--del"));
        let access = if name == "rsync" && replaces { Access::Delete } else { Access::Write };
        if !is_directory || replaces || sources.is_empty() {
            self.touch(part, target, (access, is_tree), state)?;
        }
        for source in sources.iter().filter(|_| target != "/dev/null") {
            let is_content = matches!(base_name(source), "." | "..") || (source.ends_with('/') && name != "mv");
            let inside = format!("{target}/{}", if is_content { "\u{fdd2}" } else { base_name(source) });
            // Without evidence that the target is a directory, a name that only the run determines adds nothing to it.
            if is_directory || is_literal(&inside) || is_content {
                self.touch(part, &inside, (Access::Write, is_tree), state)?;
            }
            // Unless the line shows it, the target may be the new name or a directory.
            for name in [inside.as_str(), target].into_iter().take(if is_directory { 1 } else { 2 }) {
                // What the line moves away and then deletes is deleted from where it was.
                let is_own = self.is_own(source, state)?;
                if is_symbolic || (is_own && changes_source) {
                    self.note_link(source, name, !is_symbolic || options.has("-r --relative"), state)?;
                }
                // Rules would not know a program under its new name.
                let paths = self.resolve(name, state)?;
                if !is_own {
                    self.note_written(paths, None);
                }
            }
        }
        Ok(())
    }

    /// Whether a file is in the project, and the line has not written it.
    fn is_own(&mut self, file: &str, state: &State) -> Parsed<bool> {
        let paths = self.resolve(file, state)?;
        let project = self.workspace.project.as_deref();
        Ok(paths
            .iter()
            .all(|path| project.is_some_and(|root| contains(root, path)) && !self.written.contains_key(path)))
    }

    fn note_link(&mut self, target: &str, link: &str, is_from_here: bool, state: &State) -> Parsed<()> {
        for link in self.resolve(link, state)? {
            let parent = link.rsplit_once('/').map_or(link.as_str(), |(parent, _)| parent);
            let is_whole = is_from_here || target.starts_with(['/', TEXT, WORDS]);
            let resolved =
                self.resolve(&if is_whole { target.to_owned() } else { format!("{parent}/{target}") }, state)?;
            self.links.extend(resolved.into_iter().next().map(|target| (link, target)));
        }
        Ok(())
    }

    fn tar(&mut self, part: &mut Part, arguments: &[String], state: &State) -> Parsed<()> {
        let mut arguments = arguments.to_vec();
        // The first argument is a bundle of options even without a dash.
        if let Some(first) = arguments.first_mut().filter(|first| !is_option(first)) {
            let (plain, file) = (first.replace('f', ""), if first.contains('f') { "f" } else { "" });
            *first = format!("-{plain}{file}");
        }
        let options = Options::of(&arguments, "-f -C -T -X -I --file --directory --exclude");
        let mut inner = state.clone();
        options.values("-C --directory").into_iter().try_for_each(|directory| self.enter(directory, &mut inner))?;
        if options.has("-x --extract --get") {
            let target = if options.has("-P --absolute-names") { TEXT } else { NAME };
            self.touch(part, &target.to_string(), WRITE, &inner)?;
            return self.touch_all(part, &options.operands, WRITE_TREE, &inner);
        }
        if options.has("-c -r -u --create --append --update") {
            let archives: Vec<&str> = options.values("-f --file").into_iter().filter(|file| *file != "-").collect();
            self.touch_all(part, &archives, WRITE, state)?;
            let how = if options.has("--remove-files") { (Access::Delete, true) } else { READ_TREE };
            self.touch_all(part, &options.operands, how, &inner)?;
        }
        Ok(())
    }
}

//! git: its directory, its settings, the files that it writes by name, and the commands that it starts.

use super::flow::{Analysis, State};
use super::options::Options;
use super::syntax::Parsed;
use super::text::{NAME, ONE, STAR, TEXT, glob, listed};
use super::workspace::{READ, WRITE, WRITE_TREE};
use super::{Access, Part};

pub(super) const VALUED: &str = "-C -c --git-dir --work-tree --namespace --config-env --attr-source";
pub(super) const PLAIN: &str =
    "-p -P --paginate --no-pager --bare --no-optional-locks --literal-pathspecs --no-replace-objects";

/// Subcommands that change the working tree or the repository.
const CHANGING: &str =
    "add am apply checkout cherry-pick clean commit merge mv pull rebase reset restore revert rm switch";

impl Analysis<'_> {
    pub(super) fn git(&mut self, mut part: Part, arguments: &[String], outer: &State) -> Parsed<()> {
        let (global, rest) = Options::leading(arguments, VALUED);
        let mut state = outer.clone();
        global.values("-C --work-tree").into_iter().try_for_each(|directory| self.enter(directory, &mut state))?;
        for setting in global.values("-c") {
            self.assign(&if setting.contains('=') { setting.to_owned() } else { format!("{setting}=") }, &mut state)?;
        }
        for setting in global.values("--config-env") {
            self.assign(&format!("{}={TEXT}", setting.split('=').next().unwrap_or_default()), &mut state)?;
        }
        if !global.are_known(&format!("{PLAIN} -v -h --exec-path")) || !global.values("--exec-path").is_empty() {
            self.unparsed()?;
        }
        let Some((subcommand, rest)) = rest.split_first() else { return self.add(part, &state) };
        self.git_files(&mut part, subcommand, rest, &state)?;
        self.add(part, &state)?;
        let names = match subcommand.as_str() {
            "rebase" => "-x --exec",
            "difftool" => "-x --extcmd",
            "grep" => "-O --open-files-in-pager",
            "clone" => "-u --upload-pack",
            "fetch" | "pull" | "push" | "ls-remote" | "archive" => "--upload-pack --receive-pack --exec",
            _ => "",
        };
        let appended = if subcommand == "rebase" { "" } else { " \"$@\"" };
        for line in Options::of(rest, names).values(names) {
            self.inner_line("git", &format!("{line}{appended}"), &state)?;
        }
        let (_, rest) = Options::leading(rest, "");
        match (subcommand.as_str(), rest.split_first()) {
            ("submodule", Some((action, line))) if action == "foreach" => {
                self.may_enter(&NAME.to_string(), &mut state)?;
                self.inner_line("git", &Options::leading(line, "").1.join(" "), &state)
            }
            ("bisect", Some((action, command))) if action == "run" => {
                self.through("git", |this| this.command(command, state)).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// An operand of `git checkout` is a branch, or a file whose changes are discarded. No branch has a wildcard or a colon.
    fn check_out(&mut self, part: &mut Part, name: &str, state: &State) -> Parsed<()> {
        let mut is_file = name.contains([STAR, ONE, '[', ':']);
        for path in self.resolve(name, state)? {
            self.ask("files", &path);
            is_file |= self.workspace.files.contains(&path);
        }
        self.touch(part, name, WRITE, state)?;
        if is_file { self.touch(part, name, (Access::Delete, false), state) } else { Ok(()) }
    }

    fn git_files(&mut self, part: &mut Part, subcommand: &str, arguments: &[String], state: &State) -> Parsed<()> {
        let stashes = subcommand == "stash" && !arguments.iter().any(|word| listed("list show", word));
        if listed(CHANGING, subcommand) || stashes {
            self.touch(part, ".", WRITE, state)?;
        }
        if listed("apply am", subcommand) {
            self.patch(part, arguments, state)?;
        }
        let options = Options::of(arguments, "-b -B -c -e -o --branch --depth --config --file --source --origin");
        let operands = options.operands.as_slice();
        // git expands a quoted glob itself.
        let globs: Vec<String> = operands.iter().map(|word| glob(word)).collect();
        let globs: Vec<&str> = globs.iter().map(String::as_str).collect();
        match (subcommand, operands) {
            ("mv", _) => return self.copy(part, arguments, state),
            // Their arguments are only names.
            ("check-ignore" | "ls-files" | "status", _) => return Ok(()),
            ("rm", _) if options.has("--cached") => return Ok(()),
            ("rm", _) => self.touch_all(part, &globs, (Access::Delete, options.has("-r")), state)?,
            ("restore", _) => self.touch_all(part, &globs, WRITE, state)?,
            ("checkout", _) => globs.iter().try_for_each(|name| self.check_out(part, name, state))?,
            ("grep", [_, files @ ..]) if !options.has("-e -f") => return self.touch_all(part, files, READ, state),
            ("clone", _) => {
                options
                    .values("-c --config")
                    .into_iter()
                    .try_for_each(|setting| self.assign(setting, &mut state.clone()))?;
                let named = operands.last().filter(|_| operands.len() > 1);
                self.touch(part, named.unwrap_or(&NAME.to_string().as_str()), WRITE, state)?;
            }
            ("init", _) => self.touch(part, operands.first().unwrap_or(&"."), WRITE, state)?,
            ("worktree", ["add", directory, ..]) => self.touch(part, directory, WRITE, state)?,
            ("add", _) => return self.touch_all(part, &globs, READ, state),
            ("stash", _) if stashes => {
                let mut named = arguments.iter().skip_while(|word| *word != "--").skip(1).filter(|word| *word != ".");
                named.try_for_each(|word| self.touch(part, word, WRITE_TREE, state))?;
            }
            ("config", ["user.name" | "user.email", _]) if options.flags.is_empty() && arguments.len() == 2 => {}
            ("bundle", ["create", file, ..]) => self.touch(part, file, WRITE, state)?,
            ("config", _) => {
                let reads = options.has("--get --get-all --get-regexp --list -l")
                    || matches!(operands.first(), Some(&"get" | &"list"));
                let edits =
                    arguments.iter().any(|word| listed("-e --edit edit --unset --unset-all --remove-section", word));
                if edits || (operands.len() > 1 && !reads) {
                    let file = match options.has("--global --system") {
                        true => format!("{}/.gitconfig", self.workspace.home),
                        false => ".git/config".to_owned(),
                    };
                    self.touch(part, &file, WRITE, state)?;
                }
            }
            _ => {}
        }
        self.name_all(part, arguments, READ, state)
    }
}

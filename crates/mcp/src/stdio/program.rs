//! The program that a server's command starts, found behind launchers such as `npx` and `docker`.
//!
//! Its name goes into every entry, permanently, so it never comes from a word that could be the value of a flag.

use std::path::Path;

use assent_ledger::hash::sha256;
use url::Url;

/// Longest derived name.
const NAME_CHARS_MAX: usize = 64;
/// Names that many scripts and packages have: the directory or the scope tells more.
const GENERIC: &str = "index main server cli app dist build out src lib bin start mcp mcp-server mcp_server";
/// File name extensions of scripts.
const SCRIPTS: [&str; 7] = [".js", ".mjs", ".cjs", ".ts", ".py", ".sh", ".jar"];
/// Programs that connect to a remote server.
const PROXIES: &str = "mcp-remote mcp-proxy supergateway";
/// Flags whose value says where the program is. They tell servers apart, but do not name them.
const LOCATIONS: &str = "--directory --project --from --package --prefix --cwd --dir --spec";

/// A program that starts another. Lists are separated by spaces.
struct Launcher {
    names: &'static str,
    subcommands: &'static str,
    /// Flags without a value.
    switches: &'static str,
    /// Flags with a value.
    options: &'static str,
}

const DOCKER: Launcher = Launcher {
    names: "docker podman nerdctl",
    subcommands: "container compose run exec",
    switches: "-i -t -T -it -ti -q --interactive --tty --rm --init --quiet --read-only --privileged",
    options: "-e --env --env-file -v --volume --mount -p --publish --name --network --net -w --workdir -u --user --platform --pull \
              --entrypoint -l --label --add-host --cap-add --cap-drop --security-opt -m --memory --cpus --tmpfs --shm-size",
};
const LAUNCHERS: [Launcher; 7] = [
    DOCKER,
    Launcher {
        names: "npx npm pnpm pnpx yarn bun bunx",
        subcommands: "exec dlx x run",
        switches: "-y --yes -q --quiet -s --silent --no-install --prefer-online --prefer-offline --bun",
        options: "-p --registry",
    },
    Launcher {
        names: "uv uvx pipx poetry",
        subcommands: "tool run",
        switches: "-m -q --quiet --isolated --frozen --locked --no-cache --no-project --no-sync --offline --refresh --script",
        options: "--with --with-requirements --with-editable -p --python --index --index-url --extra --env-file",
    },
    Launcher {
        names: "node deno tsx ts-node",
        subcommands: "run",
        switches: "-A --allow-all --allow-net --allow-read --allow-write --allow-env --no-warnings --enable-source-maps",
        options: "-r --require --import --loader --env-file",
    },
    Launcher { names: "python python3 sh bash zsh", subcommands: "", switches: "-m -u -B -I -O", options: "-W -X" },
    Launcher { names: "java go dotnet fastmcp smithery", subcommands: "run", switches: "-jar", options: "" },
    Launcher { names: "env", subcommands: "", switches: "-i", options: "-u" },
];

/// The program of a server.
#[derive(Debug, PartialEq, Eq)]
pub struct Program {
    /// Its name; `None` when the command cannot be read with certainty.
    pub name: Option<String>,
    /// A digest that tells it from other programs of the same name. Versions and arguments are not part of it.
    pub identity: String,
}

fn is_in(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|known| known == word)
}

/// A digest of words.
pub fn digest(words: &[String]) -> String {
    sha256(&[words.join("\0").as_bytes()]).to_string()
}

impl Program {
    /// The program of a command that runs in `directory`.
    pub fn of(command: &[String], directory: &Path) -> Program {
        match find(command, directory) {
            Some((name, identity)) => Program { name: Some(name), identity: digest(&identity) },
            None => Program { name: None, identity: digest(command) },
        }
    }
}

/// The name, and the parts of the identity.
fn find(command: &[String], directory: &Path) -> Option<(String, Vec<String>)> {
    let (mut words, mut identity) = (command.iter().map(String::as_str), Vec::new());
    let (mut word, mut is_image) = (words.next()?, false);
    while !is_image && let Some(launcher) = launcher_of(word) {
        word = launcher.operand(&mut words, &mut identity)?;
        is_image = launcher.names == DOCKER.names;
    }
    let name = name_of(word)?;
    if is_in(PROXIES, &name) {
        let url = remote(words)?;
        let place = format!("{}{}", url.origin().ascii_serialization(), url.path());
        return Some((plain(url.host_str()?)?, vec![place]));
    }
    let is_script = word.starts_with('.') || SCRIPTS.iter().any(|extension| word.ends_with(extension));
    if identity.is_empty() && !is_image && !word.starts_with('/') && (is_script || is_in(GENERIC, &name)) {
        identity.push(directory.to_string_lossy().into_owned());
    }
    identity.push(without_version(word).to_owned());
    Some((name, identity))
}

fn launcher_of(word: &str) -> Option<&'static Launcher> {
    let name = if word.starts_with("@smithery/cli") { "smithery" } else { word.rsplit('/').next()? };
    // `python3.12` is `python3`.
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    LAUNCHERS.iter().find(|launcher| is_in(launcher.names, name))
}

impl Launcher {
    /// The word that names what is launched. `None` after an unknown flag, whose value the next word may be.
    fn operand<'a>(&self, words: &mut impl Iterator<Item = &'a str>, locations: &mut Vec<String>) -> Option<&'a str> {
        loop {
            let word = words.next()?;
            let (flag, value) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
            if is_in(LOCATIONS, flag) {
                locations.push(without_version(value.or_else(|| words.next())?).to_owned());
            } else if is_in(self.options, word) {
                words.next()?;
            } else if value.is_some() && (word.starts_with('-') || self.names == "env") {
                // A flag with its value, or a variable.
            } else if !(word == "--" || is_in(self.switches, word) || is_in(self.subcommands, word)) {
                return (!word.starts_with('-')).then_some(word);
            }
        }
    }
}

/// The URL of a proxy's server, unless it may be the value of a flag.
fn remote<'a>(words: impl Iterator<Item = &'a str>) -> Option<Url> {
    let mut follows_flag = false;
    for word in words {
        if !follows_flag
            && let Ok(url) = Url::parse(word)
            && ["http", "https"].contains(&url.scheme())
        {
            return Some(url);
        }
        follows_flag = word.starts_with('-') && !word.contains('=');
    }
    None
}

/// A package, an image or a path without its version, tag or extras.
fn without_version(word: &str) -> &str {
    let word = ["npm:", "jsr:"].iter().find_map(|registry| word.strip_prefix(registry)).unwrap_or(word);
    let last = word.rsplit('/').next().unwrap_or_default();
    let version = last.find(['@', ':', '=', '[', '<', '>', '~']).and_then(|at| last.get(at..));
    version.and_then(|version| word.strip_suffix(version)).unwrap_or(word)
}

fn name_of(word: &str) -> Option<String> {
    // A URL may carry credentials, and so may a whole command line in one word.
    if word.contains("://") || word.contains(" -") || (word.contains(' ') && !word.starts_with(['/', '.'])) {
        return None;
    }
    let word = without_version(word);
    let word = SCRIPTS.iter().find_map(|extension| word.strip_suffix(extension)).unwrap_or(word);
    let mut names = word.rsplit('/').filter_map(plain).peekable();
    let last = names.peek().cloned();
    names.find(|name| !is_in(GENERIC, name) && !name.ends_with("venv")).or(last)
}

/// A text in the characters of a name; `None` when no letter or digit is left.
fn plain(text: &str) -> Option<String> {
    let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '-' };
    let name: String = text.trim_start_matches('@').chars().map(plain).take(NAME_CHARS_MAX).collect();
    let name = name.trim_start_matches('-');
    name.contains(|c: char| c.is_ascii_alphanumeric()).then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(command: &str, directory: &str) -> Program {
        Program::of(&command.split(' ').map(str::to_owned).collect::<Vec<_>>(), Path::new(directory))
    }

    #[test]
    fn a_server_is_named_after_its_package_image_or_host() {
        for (command, name) in [
            ("npx -y @modelcontextprotocol/server-filesystem@2026.1 /data", "server-filesystem"),
            ("uvx mcp-server-git==1.0 --repository x", "mcp-server-git"),
            ("/usr/bin/python3.12 -m my_server", "my_server"),
            ("python /srv/Mail\u{e9}.py", "Mail-"),
            ("node build/index.js", "index"),
            ("node /srv/server-memory/dist/index.js", "server-memory"),
            ("docker run -i --rm -e TOKEN registry.example:5000/forge/forge-server:1.2", "forge-server"),
            ("docker run -e URL=redis://default:secret@cache:6379 --env=A=b/secret example/cache@sha256:00", "cache"),
            ("env KEY=a/secret uv --directory /srv/secret run --with secret weather.py", "weather"),
            ("npx -y @browser-maker/mcp@latest", "browser-maker"),
            ("npx -y @smithery/cli@latest run @maker/search --key secret", "search"),
            ("npx mcp-remote --header secret https://ann:secret@tickets.example/secret?secret", "tickets.example"),
            ("/opt/forge-server --token secret", "forge-server"),
        ] {
            assert_eq!(program(command, "/").name.as_deref(), Some(name), "{command}");
        }
    }

    #[test]
    fn a_word_that_may_be_a_value_is_never_a_name() {
        for command in [
            "npx",
            "--",
            "docker run --new-flag secret image",
            "sh -c secret",
            "uvx git+https://secret@forge.example",
            "npx supergateway --sse https://secret.example",
        ] {
            assert_eq!(program(command, "/").name, None, "{command}");
        }
    }

    #[test]
    fn identities_tell_programs_apart_but_not_versions() {
        let is_same = |one: &str, other: &str| program(one, "/a").identity == program(other, "/b").identity;
        assert!(is_same("npx @a/files@1 /x", "npx -y @a/files@2 /y"));
        assert!(is_same("docker run -e KEY=1 a/files:1", "docker run -e KEY=2 a/files:2"));
        assert!(is_same("uv --directory /x run server.py", "uv --directory /x run server.py"));
        assert!(!is_same("npx @a/files", "npx @b/files"));
        assert!(!is_same("node build/index.js", "node build/index.js"));
        assert!(!is_same("uv --directory /x run server.py", "uv --directory /y run server.py"));
        assert!(!is_same("npx mcp-remote https://a.example/one", "npx mcp-remote https://a.example/two"));
    }
}

//! The command line of the verification, and what the other commands have in common with it.

use std::path::Path;

use assent_ledger::ids::Time;
use assent_ledger::keys::{KeyError, PublicKey};
use assent_ledger::note::NoteKey;
use assent_ledger::saved;

use crate::system::{self, fs};
use crate::words::{Known, Words};
use crate::{Attesters, Options, PayloadKeys, parse_payload_keys};

/// Shown by `--help`.
pub const HELP: &str = "\
assent-verify PATH --root-key FILE|HEX [options]

Verifies an Assent ledger's archive, an export, evidence or a report offline, trusting only the root key. Opens no
network connection. PATH is a directory, or a zip, tar or tar.gz file of one; its kind is recognized.

  --root-key FILE|HEX       the ledger's root public key: 64 hex digits, or a file with them or with a C2SP verifier key
  --origin ORIGIN           the ledger to verify, if PATH contains several
  --json                    print the result as one line of JSON
  --quiet                   print only the verdict line
  --help                    print this help
  --version                 print the version

External records, which expose a rollback or a fork:
  --known-checkpoint FILE   a checkpoint that you stored independently; repeatable
  --receipt FILE            receipts that you stored independently, one JSON document per line; repeatable
  --witness KEY|FILE        require a cosignature by this witness; repeatable
  --time-authority FILE     require a timestamp by the RFC 3161 authority with this certificate; repeatable
  --archive PATH            your own copy of the archive, with which PATH must agree
  --as-of TIME              require that no seal of the archive was overdue at this time, such as 15m or
                            2026-11-20T18:00:00Z

For an archive:
  --state FILE              continue from this saved state, and replace it after a VALID verdict
  --tenant ID               verify only the view of the tenant with this opaque id (64 hex digits)
  --payload-keys FILE       decrypt and check payloads with the keys from `assent export --payload-keys`: lines of
                            <commitment> <data key>, in hex
  --approver-key TENANT=HEX require that the tenant's first approver key has this fingerprint; repeat it to accept the
                            key of each recovery. Also for an export or evidence

Other commands, each with its own --help:
  assent-verify show        print an archive's entries
  assent-verify evidence    verify only evidence; its options also apply to PATH
  assent-verify report      verify only a report and its assertions; its options also apply to PATH
  assent-verify replay      re-evaluate the recorded commands (requires the `replay` build feature)
  assent-verify what-if     evaluate the recorded calls under another policy (requires the same feature)

A time without an offset is UTC.
The quorum and the seal interval come from entry 0, which the root key signed.
Objects may be missing once their signed retention has ended, by both the last seal's time and this machine's clock.
Removal of the newest entries is detectable only with external records, so an archive's verdict states its extent:
`VALID up to size N, time T`.

exit code   0 VALID        2 usage or I/O error        10 INVALID      11 DIVERGED
           12 INCOMPLETE  13 UNANCHORED                14 UNTRUSTED
";

/// What to do.
#[derive(Debug)]
pub enum Command {
    /// Print the help text.
    Help,
    /// Verify.
    Verify {
        /// What.
        options: Box<Options>,
        /// Print JSON.
        json: bool,
        /// Print the verdict line only.
        quiet: bool,
    },
}

/// What is wrong with the command line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UsageError {
    /// An option that does not exist.
    #[error("unknown option {0}; see --help")]
    Unknown(String),
    /// An option without its value.
    #[error("{0} requires a value")]
    Value(String),
    /// A single option that was given twice.
    #[error("{0} is specified twice")]
    Twice(String),
    /// No directory, or two.
    #[error("specify exactly one directory; see --help")]
    Directory,
    /// No root key.
    #[error("specify the ledger's root key with --root-key")]
    RootKey,
    /// A value that is not what its option needs.
    #[error("{option}: {reason}")]
    Invalid {
        /// The option.
        option: &'static str,
        /// What it needs.
        reason: String,
    },
}

/// The options of every verification.
pub(crate) const SHARED: Known = Known {
    single: &["--root-key", "--origin", "--archive", "--as-of"],
    repeated: &["--known-checkpoint", "--receipt", "--witness", "--time-authority"],
    flags: &["--json", "--quiet"],
};

/// The further options of an archive's.
pub(crate) const ARCHIVE: Known =
    Known { single: &["--tenant", "--payload-keys", "--state"], repeated: &["--approver-key"], flags: &[] };

/// The form of the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Text,
    Quiet,
    Json,
}

impl Format {
    pub fn of(words: &Words) -> Format {
        match (words.has("--json"), words.has("--quiet")) {
            (true, _) => Format::Json,
            (false, true) => Format::Quiet,
            (false, false) => Format::Text,
        }
    }
}

/// Parses the arguments for [`crate::verify`], and reads the key files that they name. Only [`crate::command::run`] takes `--archive` and `--state`.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Command, UsageError> {
    let Some(words) = Words::read_any(&[&SHARED, &ARCHIVE], arguments)? else { return Ok(Command::Help) };
    if let Some(option) = ["--archive", "--state"].into_iter().find(|option| words.get(option).is_some()) {
        return Err(UsageError::Unknown(option.to_owned()));
    }
    let options = Box::new(archive_options(&words)?);
    Ok(Command::Verify { options, json: words.has("--json"), quiet: words.has("--quiet") })
}

pub(crate) fn archive_options(words: &Words) -> Result<Options, UsageError> {
    let tenant = words.get("--tenant").map(str::parse).transpose().map_err(|e| invalid("--tenant", format!("{e}")))?;
    Ok(Options { tenant, payload_keys: payload_keys(words)?, ..trust(words)? })
}

/// The path, the root key and the external records.
pub(crate) fn trust(words: &Words) -> Result<Options, UsageError> {
    let dir = words.dir()?;
    let mut options = Options::new(dir, key_of(words, "--root-key")?.ok_or(UsageError::RootKey)?);
    options.origin =
        words.get("--origin").map(str::parse).transpose().map_err(|e| invalid("--origin", format!("{e}")))?;
    (options.known_checkpoints, options.receipts) = (words.files("--known-checkpoint"), words.files("--receipt"));
    (options.as_of, options.attesters) = (time_of(words, "--as-of")?, Attesters::of(words)?);
    Ok(options)
}

/// What every command says of an archive: where it is, whose it is, and which payloads may be opened.
pub(crate) fn options(words: &Words) -> Result<Options, UsageError> {
    Ok(Options { payload_keys: payload_keys(words)?, ..trust(words)? })
}

/// The public key that an option gives, if it is there.
pub(crate) fn key_of(words: &Words, option: &'static str) -> Result<Option<PublicKey>, UsageError> {
    words.get(option).map(public_key).transpose().map_err(|reason| invalid(option, reason))
}

/// The data keys of payloads, if any were given.
pub(crate) fn payload_keys(words: &Words) -> Result<PayloadKeys, UsageError> {
    let invalid = |reason| invalid("--payload-keys", reason);
    let Some(path) = words.get("--payload-keys") else { return Ok(PayloadKeys::new()) };
    let bytes = fs::read(path).map_err(|e| invalid(format!("{path}: {e}")))?;
    let text = saved::text(&bytes).ok_or_else(|| invalid(format!("{path} is not text")))?;
    parse_payload_keys(&text).map_err(|line| invalid(format!("line {line} is not <commitment> <data key>")))
}

/// The time that an option says.
pub(crate) fn time_of(words: &Words, option: &'static str) -> Result<Option<Time>, UsageError> {
    let Some(text) = words.get(option) else { return Ok(None) };
    assent_time::parse_time(text, system::now()).map(Some).map_err(|error| invalid(option, error.to_string()))
}

/// The time of `--until`, which must not be before that of `--since`.
pub(crate) fn until_of(words: &Words) -> Result<Option<Time>, UsageError> {
    let (since, until) = (time_of(words, "--since")?, time_of(words, "--until")?);
    if since.zip(until).is_some_and(|(since, until)| since > until) {
        return Err(invalid("--until", "must be later than --since".to_owned()));
    }
    Ok(until)
}

const fn invalid(option: &'static str, reason: String) -> UsageError {
    UsageError::Invalid { option, reason }
}

/// A key as 64 hexadecimal digits, or a file that holds them or a C2SP verifier key.
///
/// Somebody may give the secret key instead. It looks the same, so that digits are never repeated in a message.
fn public_key(text: &str) -> Result<PublicKey, String> {
    if is_digits(text) {
        return text.to_ascii_lowercase().parse().map_err(|error| no_public_key("the digits", error));
    }
    let bytes = crate::layout::read_capped(Path::new(text), 4096).map_err(|e| format!("{text}: {e}"))?;
    let bytes = bytes.ok_or_else(|| format!("{text} is too long for a public key"))?;
    let content = saved::text(&bytes).ok_or_else(|| format!("{text} is not text"))?;
    let content = content.trim();
    if let Ok(key) = content.parse::<NoteKey>() {
        return Ok(*key.public());
    }
    let content = if is_digits(content) { content.to_ascii_lowercase() } else { content.to_owned() };
    content.parse().map_err(|error| no_public_key(text, error))
}

fn is_digits(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|b| b.is_ascii_hexdigit())
}

fn no_public_key(what: &str, error: KeyError) -> String {
    match error {
        KeyError::Text => format!("{what}: {error}"),
        _ => {
            format!("{what}: this may be the secret key; use the file that ends in .pub (it is not a valid public key)")
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::panic, reason = "tests")]
    use std::path::PathBuf;

    use super::*;

    fn run(text: &str) -> Result<Command, UsageError> {
        parse(text.split(' ').filter(|s| !s.is_empty()).map(str::to_owned))
    }

    fn key() -> String {
        assent_ledger::keys::SecretKey::from_seed(&[1; 32]).public().to_string()
    }

    #[test]
    fn everything_is_read() {
        let tenant = "ab".repeat(32);
        let text = format!(
            "worm --root-key {} --origin=a/b --known-checkpoint c1 --known-checkpoint=c2 --receipt r --as-of 2026-11-20T18:00:00Z --tenant {tenant} --json --quiet",
            key()
        );
        let Command::Verify { options, json, quiet } = run(&text).unwrap() else { panic!("help") };
        assert!(json && quiet);
        assert_eq!(options.dir, PathBuf::from("worm"));
        assert_eq!(options.origin.unwrap().as_str(), "a/b");
        assert_eq!(options.known_checkpoints, [PathBuf::from("c1"), PathBuf::from("c2")]);
        assert_eq!(options.receipts, [PathBuf::from("r")]);
        assert_eq!(options.as_of.unwrap().to_string(), "2026-11-20T18:00:00.000000Z");
        assert_eq!(options.tenant.unwrap().to_string(), tenant);
    }

    #[test]
    fn mistakes_are_refused() {
        let key = key();
        let cases = [
            ("".to_owned(), UsageError::Directory),
            ("worm".to_owned(), UsageError::RootKey),
            (format!("worm more --root-key {key}"), UsageError::Directory),
            (format!("worm --root-key {key} --root-key {key}"), UsageError::Twice("--root-key".to_owned())),
            (format!("worm --root-key {key} --json --json"), UsageError::Twice("--json".to_owned())),
            (format!("worm --root-key {key} --force"), UsageError::Unknown("--force".to_owned())),
            (format!("worm --root-key {key} --json=yes"), UsageError::Unknown("--json".to_owned())),
            (format!("worm --root-key {key} -q"), UsageError::Unknown("-q".to_owned())),
            ("worm --root-key".to_owned(), UsageError::Value("--root-key".to_owned())),
            (format!("worm --root-key {key} --receipt="), UsageError::Value("--receipt".to_owned())),
        ];
        for (text, expected) in cases {
            assert_eq!(run(&text).err(), Some(expected), "{text}");
        }
        for bad in ["--as-of yesterday", "--as-of 2026-11-20T18:00:00+24:00", "--tenant acme", "--origin a+b"] {
            assert!(matches!(run(&format!("worm --root-key {key} {bad}")), Err(UsageError::Invalid { .. })), "{bad}");
        }
        assert!(matches!(run("worm --root-key /nowhere/key"), Err(UsageError::Invalid { .. })));
    }

    #[test]
    fn keys_are_read_as_people_save_them_and_a_secret_one_is_never_repeated() {
        let dir = tempfile::TempDir::new().unwrap();
        let path = dir.path().join("root.pub");
        let wide: Vec<u8> = format!("\u{feff}{}\r\n", key()).encode_utf16().flat_map(u16::to_le_bytes).collect();
        for content in [wide, format!("\u{feff}{}\r\n", key()).into_bytes(), key().to_uppercase().into_bytes()] {
            fs::write(&path, content).unwrap();
            assert_eq!(public_key(path.to_str().unwrap()).unwrap().to_string(), key());
        }
        assert_eq!(public_key(&key().to_uppercase()).unwrap().to_string(), key());
        // Most secret keys cannot be public ones; the others are found out when the ledger names its own.
        let secret = "02".repeat(32);
        fs::write(&path, &secret).unwrap();
        for given in [secret.as_str(), path.to_str().unwrap()] {
            let error = public_key(given).unwrap_err();
            assert!(
                error.contains("ends in .pub") && !error.contains("generate") && !error.contains(&secret),
                "{error}"
            );
        }
    }

    #[test]
    fn a_reversed_period_is_refused() {
        let show = |period: &str| {
            crate::show::parse(format!("worm --root-key {} {period}", key()).split(' ').map(str::to_owned))
        };
        assert!(matches!(show("--since 1h --until 2h"), Err(UsageError::Invalid { option: "--until", .. })));
        assert!(matches!(show("--since 2h --until 1h"), Ok(Some(_))));
    }

    #[test]
    fn help_wins() {
        assert!(matches!(run("--help"), Ok(Command::Help)));
        assert!(matches!(run("worm -h"), Ok(Command::Help)));
    }
}

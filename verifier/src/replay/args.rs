//! The command line of `replay` and `what-if`, as strict as that of the verification.

use std::path::PathBuf;

use assent_kernel::bundle::{Preset, presets};
use assent_kernel::replay::Selection;
use assent_ledger::ids::TenantId;

use super::Task;
use crate::args::{self as common, UsageError};
use crate::words::{Known, Words};
use crate::{Options, PayloadKeys};

/// Shown by `replay --help` and `what-if --help`.
pub const HELP: &str = "\
assent-verify replay DIR [options]
assent-verify what-if DIR --bundle FILE|--preset NAME [options]

Re-evaluates the recorded commands offline with this binary's kernel. No tool is executed.
DIR is an archive, which is verified first (--root-key), or a directory written by `assent export --payloads`.
The replay starts from the newest usable base before --run or --since, else from entry 0 or the oldest usable base.

  --root-key FILE|HEX       the ledger's root public key; required for an archive, not allowed for an export
  --origin ORIGIN           the ledger to replay, if DIR contains several
  --payloads FILE           decrypted payloads: lines of <commitment> <salt> <bytes>, in hex; repeatable
                            (an export's `payloads` file is always read)
  --payload-keys FILE       keys for the archive's payloads and bases, from `assent export --payload-keys`:
                            lines of <commitment> <data key>, in hex
  --tenant NAME             only this tenant's entries and the system's
  --run ID                  only this run; replay also lists its calls with their recorded results
  --since TIME              the start of the period: RFC 3339, a date, or an age such as 7d; what-if ignores earlier calls
  --json                    print one JSON object per line
  --help                    print this help

what-if only:
  --bundle FILE             the policy to evaluate the recorded calls under; `assent policy pack` writes a directory as a file
  --preset NAME             a built-in bundle instead; `assent policy presets` lists them
  --environment NAME        only calls in this environment
  --until TIME              only calls before this time

exit code   0 every result matches the record
            2 usage or I/O error, or a tenant, environment or run that is not in the record, or no state to start from
           10 to 14 the archive is not VALID: the verdict's code
           20 the record contradicts the kernel
           21 no contradiction, but some calls could not be replayed (erased or missing payloads or state, unsupported kernel)
           22 what-if: some calls have a different result
";

const KNOWN: Known = Known {
    single: &[
        "--root-key",
        "--origin",
        "--payload-keys",
        "--tenant",
        "--bundle",
        "--preset",
        "--environment",
        "--run",
        "--since",
        "--until",
    ],
    repeated: &["--payloads"],
    flags: &["--json"],
};
const WHAT_IF: [&str; 4] = ["--bundle", "--preset", "--environment", "--until"];

/// Parses what follows `replay` or `what-if`; `None` when help was asked for.
pub fn parse(what_if: bool, arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    match Words::read(&KNOWN, arguments)? {
        Some(words) => build(what_if, &words).map(Some),
        None => Ok(None),
    }
}

fn build(what_if: bool, words: &Words) -> Result<Task, UsageError> {
    let invalid = |option, reason: String| UsageError::Invalid { option, reason };
    let dir = PathBuf::from(words.dir()?);
    if let Some(option) = WHAT_IF.into_iter().find(|option| !what_if && words.get(option).is_some()) {
        return Err(UsageError::Unknown(option.to_owned()));
    }
    let is_export = dir.join("entries.jsonl").is_file();
    let verify = match words.get("--root-key") {
        Some(_) if is_export => {
            let reason = "an export cannot be verified against a key; verify the archive instead";
            return Err(invalid("--root-key", reason.to_owned()));
        }
        None if is_export => None,
        // Payloads are opened when they are decided about, and not for the verification, too.
        _ => Some(Box::new(Options { payload_keys: PayloadKeys::new(), ..common::options(words)? })),
    };
    let tenant = match words.get("--tenant").map(TenantId::new) {
        Some(tenant) => Some(tenant.map_err(|error| invalid("--tenant", error.to_string()))?),
        None => None,
    };
    let mut task = Task {
        verify,
        payloads: words.files("--payloads"),
        keys: common::payload_keys(words)?,
        tenant: tenant.as_ref().map(ToString::to_string),
        bundle: words.get("--bundle").map(PathBuf::from),
        preset: words.get("--preset").map(preset).transpose()?,
        selection: Selection {
            tenant,
            environment: words.get("--environment").map(str::to_owned),
            run: words.get("--run").map(str::to_owned),
            from: common::time_of(words, "--since")?,
            until: common::until_of(words)?,
        },
        json: words.has("--json"),
        dir,
    };
    match (&task.bundle, task.preset) {
        (None, None) if what_if => return Err(UsageError::Value("--bundle or --preset".to_owned())),
        (Some(_), Some(_)) => return Err(invalid("--preset", "it cannot be combined with --bundle".to_owned())),
        _ => {}
    }
    if let Some(directory) = task.bundle.as_deref().filter(|path| path.is_dir()) {
        return Err(invalid("--bundle", format!("it is a directory; {}", super::pack_hint(directory))));
    }
    let own = task.dir.join("payloads");
    if is_export && own.is_file() {
        task.payloads.push(own);
    }
    Ok(task)
}

fn preset(name: &str) -> Result<Preset, UsageError> {
    presets().iter().copied().find(|preset| preset.name == name).ok_or_else(|| {
        let names: Vec<&str> = presets().iter().map(|preset| preset.name).collect();
        UsageError::Invalid { option: "--preset", reason: format!("{name:?} is not one of {}", names.join(", ")) }
    })
}

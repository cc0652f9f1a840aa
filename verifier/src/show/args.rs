//! The command line of `show`.

use super::{Task, Wanted};
use crate::args::{self as common, UsageError};
use crate::words::{Known, Words};

/// Shown by `show --help`.
pub const HELP: &str = "\
assent-verify show DIR --root-key FILE|HEX [options]

Verifies an archive offline, then prints its entries.

  --root-key FILE|HEX       the ledger's root public key
  --origin ORIGIN           the ledger to read, if DIR contains several
  --seq N                   print one entry in full
  --tenant NAME             only this tenant's entries; - for the system
  --run ID                  only this run's entries
  --type TYPE               only this type, such as dare.policy.decision
  --verdict VERDICT         only decisions with this verdict: allow, compute, escalate or deny
  --tool TOOL               only decisions about this tool
  --text TEXT               only entries that contain this text, or whose decrypted payloads do; case, escapes and
                            Unicode forms are ignored
  --since TIME, --until TIME
                            only entries in this period, end excluded: RFC 3339, a date, or an age such as 7d;
                            a time without an offset is UTC
  --payload-keys FILE       decrypt payloads with the keys from `assent export --payload-keys`
  --json                    print one JSON object per line
  --help                    print this help

exit code   0 the archive is VALID, even if no entry matches     2 usage or I/O error     10 to 14 the verdict's code
";

const KNOWN: Known = Known {
    single: &[
        "--root-key",
        "--origin",
        "--payload-keys",
        "--seq",
        "--tenant",
        "--run",
        "--type",
        "--verdict",
        "--tool",
        "--text",
        "--since",
        "--until",
    ],
    repeated: &[],
    flags: &["--json"],
};

/// Parses what follows `show`; `None` when help was asked for.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    let Some(words) = Words::read(&KNOWN, arguments)? else { return Ok(None) };
    let text = |option| words.get(option).map(str::to_owned);
    let invalid = |option, reason: &str| UsageError::Invalid { option, reason: reason.to_owned() };
    let seq = words.get("--seq").map(|text| text.parse().map_err(|_| invalid("--seq", "expected an entry number")));
    let verdict = text("--verdict").map(|verdict| verdict.to_ascii_lowercase());
    if verdict.as_deref().is_some_and(|verdict| !["allow", "compute", "escalate", "deny"].contains(&verdict)) {
        return Err(invalid("--verdict", "expected allow, compute, escalate or deny"));
    }
    let wanted = Wanted {
        seq: seq.transpose()?,
        tenant: text("--tenant"),
        run: text("--run"),
        kind: text("--type"),
        verdict,
        tool: text("--tool"),
        text: text("--text"),
        from: common::time_of(&words, "--since")?,
        until: common::until_of(&words)?,
    };
    Ok(Some(Task { options: Box::new(common::options(&words)?), wanted, json: words.has("--json") }))
}

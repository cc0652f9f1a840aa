//! The command line of `assent-verify report`.

use std::path::{Path, PathBuf};

use assent_evidence::report::limits::ASSERTIONS_MAX;
use assent_evidence::report::{Assertion, parse_assertions};
use assent_ledger::saved;

use crate::args::{SHARED, UsageError};
use crate::evidence::task::Task as DirectoryTask;
use crate::layout::read_capped;
use crate::words::{Known, Words};

/// Maximum length of an assertions file, in bytes.
const FILE_BYTES_MAX: usize = 1 << 20;

/// Shown by `report --help`.
pub const HELP: &str = "\
assent-verify report PATH --root-key FILE|HEX [options]

Verifies a directory written by `assent report`, or a zip or tar file of one, offline. Checks the tenant's entries
against the root key, computes every figure again, compares the page with index.html, and answers each assertion: holds,
violated or undecidable. An assertion with a `where` condition requires the calls' arguments, which the report does
not contain.

  --root-key FILE|HEX       the ledger's root public key
  --payloads FILE           the arguments, from `assent report --save-payloads` or `assent export --payloads`
  --payload-keys FILE       or their keys, from `assent export --payload-keys`; requires --archive, which has the
                            encrypted arguments
  --assert ASSERTION        also check your own assertion (see `assent report --help`); repeatable
  --assertions FILE         also check the assertions in this file, one per line
  --signer FILE|HEX         require that this public key signed the directory
  --lineage FILE            report the loss that this signed lineage declares, even if the page omits it; repeatable
  --help                    print this help

See `assent-verify --help` for --origin, --json, --quiet and the external records: --known-checkpoint, --receipt,
--witness, --time-authority, --archive and --as-of.

exit codes  0 VALID, and every assertion holds      2 usage or I/O error
           10 INVALID     11 DIVERGED     12 INCOMPLETE     14 UNTRUSTED
           20 an assertion is violated              21 none is violated, but one is undecidable
           22 the page's assertion results were not checked, because payloads were not supplied or differ
";

/// `--require-page` has no effect: a report's page is always checked.
pub(crate) const KNOWN: Known = Known {
    single: &["--signer", "--payloads", "--payload-keys", "--assertions"],
    repeated: &["--lineage", "--assert"],
    flags: &["--require-page"],
};

/// The file with the calls' arguments, or with their keys.
#[derive(Debug)]
pub enum PayloadFile {
    Decrypted(PathBuf),
    Keys(PathBuf),
}

/// A report to verify.
#[derive(Debug)]
pub struct Task {
    pub(super) directory: DirectoryTask,
    pub(super) payloads: Option<PayloadFile>,
    /// The reader's own assertions.
    pub(super) assertions: Vec<Assertion>,
}

/// Parses the arguments after `report`; `None` means `--help`.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    Words::read_any(&[&SHARED, &KNOWN], arguments)?.as_ref().map(Task::of).transpose()
}

impl Task {
    pub(crate) fn of(words: &Words) -> Result<Task, UsageError> {
        let path = |option| words.get(option).map(PathBuf::from);
        let payloads = match (path("--payloads"), path("--payload-keys"), path("--archive")) {
            (file, None, _) => file.map(PayloadFile::Decrypted),
            (None, Some(keys), Some(_)) => Some(PayloadFile::Keys(keys)),
            _ => {
                return Err(invalid(
                    "--payload-keys",
                    "specify either --payloads, or both --payload-keys and --archive",
                ));
            }
        };
        let mut assertions = path("--assertions").map(|path| read_assertions(&path)).transpose()?.unwrap_or_default();
        for text in words.files("--assert") {
            assertions.push(text.to_string_lossy().parse().map_err(|error| invalid("--assert", error))?);
        }
        if assertions.len() > ASSERTIONS_MAX {
            return Err(invalid("--assert", format_args!("specify at most {ASSERTIONS_MAX} assertions")));
        }
        Ok(Task { directory: DirectoryTask::of(words)?, payloads, assertions })
    }
}

fn read_assertions(path: &Path) -> Result<Vec<Assertion>, UsageError> {
    let invalid =
        |reason: &dyn std::fmt::Display| invalid("--assertions", format_args!("{}: {reason}", path.display()));
    let bytes = read_capped(path, FILE_BYTES_MAX).map_err(|error| invalid(&error))?;
    let bytes = bytes.ok_or_else(|| invalid(&"the file is longer than 1 MiB"))?;
    let text = saved::text(&bytes).ok_or_else(|| invalid(&"the file has an unsupported encoding; save it as UTF-8"))?;
    parse_assertions(&text).map_err(|error| invalid(&error))
}

fn invalid(option: &'static str, reason: impl ToString) -> UsageError {
    UsageError::Invalid { option, reason: reason.to_string() }
}

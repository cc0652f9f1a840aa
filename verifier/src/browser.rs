//! `assent-verify PATH` in WebAssembly, on files in memory.

use std::cell::Cell;
use std::io;
use std::path::Path;

use assent_ledger::ids::Time;

use crate::command;
use crate::system::memory;
use crate::terminal::printable;

/// Usage and I/O errors; no verdict.
const EXIT_USAGE: u8 = 2;

const NO_ML_DSA: &str =
    "a timestamp or its authority uses ML-DSA, which this page cannot check; use assent-verify instead";

thread_local! {
    /// Whether a signature was not checked that the command line checks. The verdict could differ, so there is none.
    pub(crate) static SKIPPED_ML_DSA: Cell<bool> = const { Cell::new(false) };
}

/// Adds a file that arguments can name.
pub fn add_file(name: &str, content: Vec<u8>) -> io::Result<()> {
    memory::create(Path::new(name), content).map(drop)
}

/// Returns the command's exit code and output, and the page if it matches the proven entries.
pub fn verify(arguments: impl IntoIterator<Item = String>, now: Time) -> (u8, String, Option<Vec<u8>>) {
    memory::NOW.set(now);
    match command::run_with_page(arguments) {
        _ if SKIPPED_ML_DSA.get() => (EXIT_USAGE, NO_ML_DSA.to_owned(), None),
        Ok((code, text, page)) => (code, text, page.and_then(|page| memory::read(page).ok())),
        Err(error) => (EXIT_USAGE, error.to_string().split('\n').map(|line| printable(line) + "\n").collect(), None),
    }
}

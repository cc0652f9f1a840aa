//! `assent-verify`: the offline verifier's command line.

use std::io::{ErrorKind, Write as _};
use std::process::ExitCode;

use assent_evidence::is_hidden;
use assent_verifier::show::{self, ShowError};
use assent_verifier::{command, evidence};

/// Usage and I/O errors; no verdict.
const EXIT_USAGE: u8 = 2;

/// The verdict of a root key mismatch.
const EXIT_UNTRUSTED: u8 = 14;

fn main() -> ExitCode {
    let mut arguments: Vec<String> = std::env::args_os().skip(1).map(|a| a.to_string_lossy().into_owned()).collect();
    command::show_progress();
    if arguments.first().is_some_and(|first| first == "show") {
        return show(arguments.split_off(1));
    }
    if arguments.first().is_some_and(|first| first == "evidence") {
        return evidence(arguments.split_off(1));
    }
    if arguments.first().is_some_and(|first| first == "report") {
        return report(arguments.split_off(1));
    }
    if let Some(what_if) = is_replay(arguments.first().map(String::as_str)) {
        return replay(what_if, arguments.split_off(1));
    }
    if arguments.first().is_some_and(|first| first == "--version" || first == "-V") {
        return print(&format!("assent-verify {}\n", assent_platform::version!()), 0);
    }
    let may_be_secret = names_a_key_file(&arguments);
    match command::run(arguments) {
        Ok((code, text)) => {
            if may_be_secret && code == EXIT_UNTRUSTED {
                let note = "--root-key names a .key file, which may be a secret key; use the file that ends in .pub";
                let _ = writeln!(std::io::stderr(), "assent-verify: {note}");
            }
            print(&text, code)
        }
        Err(error) => fail(&error.to_string()),
    }
}

/// Whether `--root-key` names a file with the extension of a secret key.
fn names_a_key_file(arguments: &[String]) -> bool {
    let separate = arguments.iter().skip_while(|word| *word != "--root-key").nth(1).map(String::as_str);
    let given = separate.or_else(|| arguments.iter().find_map(|word| word.strip_prefix("--root-key=")));
    given.is_some_and(|given| std::path::Path::new(given).extension().is_some_and(|extension| extension == "key"))
}

fn show(arguments: Vec<String>) -> ExitCode {
    match show::parse(arguments) {
        Ok(None) => print(show::HELP, 0),
        Ok(Some(task)) => {
            let mut out = std::io::BufWriter::new(std::io::stdout().lock());
            let shown = show::run_with_notices(&task, &mut out, &mut std::io::stderr())
                .and_then(|code| Ok(out.flush().map(|()| code)?));
            match shown {
                Ok(code) => ExitCode::from(code),
                // Whoever reads has seen enough, as `head` has.
                Err(ShowError::Output(error)) if error.kind() == ErrorKind::BrokenPipe => ExitCode::SUCCESS,
                Err(error) => fail(&error.to_string()),
            }
        }
        Err(error) => fail(&error.to_string()),
    }
}

fn evidence(arguments: Vec<String>) -> ExitCode {
    match evidence::parse(arguments) {
        Ok(None) => print(evidence::HELP, 0),
        Ok(Some(task)) => match evidence::run(&task) {
            Ok((verdict, text)) => print(&text, verdict.exit_code()),
            Err(error) => fail(&error.to_string()),
        },
        Err(error) => fail(&error.to_string()),
    }
}

fn report(arguments: Vec<String>) -> ExitCode {
    match evidence::report::parse(arguments) {
        Ok(None) => print(evidence::report::HELP, 0),
        Ok(Some(task)) => match evidence::report::run(&task) {
            Ok(answer) => print(&answer.text, answer.code),
            Err(error) => fail(&error.to_string()),
        },
        Err(error) => fail(&error.to_string()),
    }
}

/// Whether the record is to be decided again, and if so whether under another bundle.
fn is_replay(first: Option<&str>) -> Option<bool> {
    match first {
        Some("replay") => Some(false),
        Some("what-if") => Some(true),
        _ => None,
    }
}

#[cfg(feature = "replay")]
fn replay(what_if: bool, arguments: Vec<String>) -> ExitCode {
    use assent_verifier::replay;
    match replay::parse(what_if, arguments) {
        Ok(None) => print(replay::HELP, 0),
        Ok(Some(task)) => match replay::run(&task) {
            Ok(answer) => print(&answer.text, answer.code),
            Err(error) => fail(&error.to_string()),
        },
        Err(error) => fail(&error.to_string()),
    }
}

#[cfg(not(feature = "replay"))]
fn replay(_: bool, _: Vec<String>) -> ExitCode {
    fail("this build does not include the kernel; rebuild with --features replay")
}

/// A verdict that nobody could read is no verdict.
fn print(text: &str, code: u8) -> ExitCode {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => ExitCode::from(code),
        Err(_) => ExitCode::from(EXIT_USAGE),
    }
}

fn fail(message: &str) -> ExitCode {
    // A message can quote the names of files that the operator chose.
    let escape = |c: char| if c != '\n' && is_hidden(c) { c.escape_unicode().to_string() } else { c.to_string() };
    let _ = writeln!(std::io::stderr(), "assent-verify: {}", message.chars().map(escape).collect::<String>());
    ExitCode::from(EXIT_USAGE)
}

//! What was found, as a text that somebody signs.

use assent_ledger::keys::{Algorithm, PublicKey, SecretKey};
use assent_ledger::note::{Note, NoteKey};
use serde_json::{Value, json};

use crate::terminal::output::{CliError, plain};

/// Under which name reports are signed.
const SIGNER: &str = "assent/conformance";

/// What came of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    /// It holds; by what that is seen.
    Held(String),
    /// It does not hold; how that is seen.
    Broken(String),
    /// It was not tried; what that takes.
    LeftOut(&'static str),
    /// The check was requested but could not be carried out, so it proves nothing; the cause.
    NotRun(String),
}

impl From<Result<String, Found>> for Found {
    fn from(result: Result<String, Found>) -> Found {
        result.map_or_else(|found| found, Found::Held)
    }
}

impl Found {
    /// A check that an error has prevented.
    pub fn not_run(cause: impl ToString) -> Found {
        Found::NotRun(cause.to_string())
    }

    /// Adds to the cause of a failure.
    pub fn append(&mut self, note: &str) {
        if let Found::Broken(cause) | Found::NotRun(cause) = self {
            cause.push_str(note);
        }
    }

    /// The observation or cause.
    pub fn detail(&self) -> &str {
        self.parts().1
    }

    fn parts(&self) -> (&'static str, &str) {
        match self {
            Found::Held(what) => ("held", what),
            Found::Broken(what) => ("BROKEN", what),
            Found::LeftOut(what) => ("left out", what),
            Found::NotRun(what) => ("NOT RUN", what),
        }
    }
}

/// All checks of a deployment.
#[derive(Debug, Default)]
pub struct Report {
    /// What was checked, when, and at which state of the ledger.
    pub about: Vec<(&'static str, String)>,
    /// Number, promise, and what came of it.
    pub checks: Vec<(&'static str, &'static str, Found)>,
}

impl Report {
    /// Notes a check.
    pub fn add(&mut self, number: &'static str, promise: &'static str, found: impl Into<Found>) {
        self.checks.push((number, promise, found.into()));
    }

    /// Whether every requested check was run and held.
    pub fn conforms(&self) -> bool {
        !self.checks.iter().any(|(_, _, found)| matches!(found, Found::Broken(_) | Found::NotRun(_)))
    }

    /// For machines.
    pub fn json(&self) -> Value {
        let checks = self.checks.iter().map(|(number, promise, found)| {
            let (found, detail) = found.parts();
            json!({"check": number, "promise": promise, "found": found.to_lowercase(), "detail": detail})
        });
        let about: serde_json::Map<String, Value> =
            self.about.iter().map(|(name, value)| ((*name).to_owned(), json!(value))).collect();
        json!({"conforms": self.conforms(), "about": about, "checks": checks.collect::<Vec<_>>()})
    }

    /// For people.
    pub fn text(&self) -> String {
        let mut text = "Conformance of a deployment of Assent\n\n".to_owned();
        for (name, value) in &self.about {
            text.push_str(&format!("{name:<8}  {}\n", plain(value)));
        }
        text.push('\n');
        for (number, promise, found) in &self.checks {
            let (found, detail) = found.parts();
            // Each part of a note's text is one line.
            let detail: Vec<&str> = detail.split_whitespace().collect();
            text.push_str(&format!("{found:<8}  {number}  {promise}: {}\n", plain(&detail.join(" "))));
        }
        let count = |name: &str| self.checks.iter().filter(|(_, _, found)| found.parts().0 == name).count();
        let (held, broken, left_out) = (count("held"), count("BROKEN"), count("left out"));
        let not_run = Some(count("NOT RUN")).filter(|count| *count > 0).map(|count| format!(", {count} not run"));
        let not_run = not_run.unwrap_or_default();
        text.push_str(&format!("\n{held} held, {broken} broken, {left_out} left out{not_run}\n"));
        text
    }

    /// The text with a signature.
    pub fn signed(&self, key: &SecretKey) -> Result<Vec<u8>, CliError> {
        let wrap = |e: &dyn std::fmt::Display| CliError::Failed(format!("the report cannot be signed: {e}"));
        let mut note = Note::new(self.text()).map_err(|e| wrap(&e))?;
        note.sign(SIGNER, key).map_err(|e| wrap(&e))?;
        Ok(note.to_bytes())
    }
}

/// The text of a signed report.
pub fn verified(bytes: &[u8], signer: PublicKey) -> Result<String, CliError> {
    let not_valid = |e: &dyn std::fmt::Display| CliError::Failed(format!("NOT VALID: {e}"));
    let key = NoteKey::new(SIGNER, Algorithm::Ed25519, signer).map_err(|e| not_valid(&e))?;
    let note = Note::parse(bytes).map_err(|e| not_valid(&e))?;
    note.verify(&[key]).map_err(|e| not_valid(&e))?;
    Ok(note.text().to_owned())
}

/// The conclusion of `--verify`, which keeps a valid signature from being read as a passed test.
pub fn verdict(text: &str) -> String {
    let failures = ["BROKEN", "NOT RUN"].into_iter().filter_map(|status| {
        let numbers = text.lines().filter_map(|line| line.strip_prefix(status)?.split_whitespace().next());
        let numbers: Vec<&str> = numbers.collect();
        (!numbers.is_empty()).then(|| format!("{status} {}", numbers.join(", ")))
    });
    match failures.collect::<Vec<_>>().as_slice() {
        [] => "The signature is valid, and the report has no failed check.".to_owned(),
        failures => format!(
            "The signature is valid, but THE DEPLOYMENT DID NOT PASS: {}. The exit code covers only the signature.",
            failures.join("; ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signed_report_says_what_was_found_and_nothing_else() {
        let key = SecretKey::from_seed(&[7; 32]);
        let mut report = Report { about: vec![("target", "http://gateway\n\n".to_owned())], ..Report::default() };
        report.add("1.1", "It is so", Ok("seen".to_owned()));
        assert!(report.conforms() && verdict(&report.text()).contains("no failed check"));
        report.add("1.2", "It is not", Found::Broken("\u{1b}[31mheld\n\n— forged".to_owned()));
        assert!(!report.conforms());
        let signed = report.signed(&key).unwrap();
        let text = verified(&signed, key.public()).unwrap();
        assert!(text.contains("BROKEN    1.2  It is not: ") && !text.contains('\u{1b}'), "{text}");
        report.add("2.1", "It is unknown", Found::not_run("no connection"));
        assert!(verdict(&report.text()).contains("DID NOT PASS: BROKEN 1.2; NOT RUN 2.1."));
        let forged = String::from_utf8(signed).unwrap().replace("BROKEN", "held  ");
        assert!(verified(forged.as_bytes(), key.public()).is_err());
    }
}

//! The stored evidence directories of `testdata/evidence`, and a forger who can sign and render.

use std::fs;
use std::path::Path;

use assent_evidence::{Files, PAGE, Proven, Statement, render};
use assent_ledger::evidence::{CONTENTS, Contents, Listed};
use assent_ledger::keys::{PublicKey, SecretKey};
use assent_verifier::{Verdict, evidence};
use tempfile::TempDir;

/// The directories in each stored archive.
pub const SAMPLES: [&str; 3] = ["run", "decision", "period"];

pub fn unpack(archive: &str, dir: &Path) {
    let path = format!("{}/../testdata/evidence/{archive}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    tar::Archive::new(flate2::read::GzDecoder::new(fs::File::open(path).unwrap())).unpack(dir).unwrap();
}

/// An evidence directory or a report in memory.
#[derive(Debug, Clone)]
pub struct Sample {
    pub root_key: PublicKey,
    pub contents: Contents,
    pub files: Files,
}

impl Sample {
    /// A directory in page format `evidence/1`.
    pub fn current(name: &str) -> Sample {
        Sample::load("evidence-1", name)
    }

    pub fn load(archive: &str, name: &str) -> Sample {
        let dir = TempDir::new().unwrap();
        unpack(archive, dir.path());
        let read = |path: &str| (path.to_owned(), fs::read(dir.path().join(name).join(path)).unwrap());
        let contents = Contents::verify(&read(CONTENTS).1).unwrap();
        let files = contents.files.iter().map(|listed| read(&listed.path)).chain([read(CONTENTS)]).collect();
        let root_key = fs::read_to_string(dir.path().join("root.pub")).unwrap().trim().parse().unwrap();
        Sample { root_key, contents, files }
    }

    pub fn page(&self) -> String {
        String::from_utf8_lossy(&self.files[PAGE]).into_owned()
    }

    pub fn proven(&self) -> Proven {
        Proven::verify(&self.contents.origin, &self.root_key, &self.files).unwrap()
    }

    pub fn statement(&self) -> Statement {
        Statement::parse(&self.contents.about).unwrap().unwrap()
    }

    /// Removes a file. A payload's salt goes with it.
    pub fn remove(&mut self, path: &str) {
        self.files.remove(path).unwrap();
        if let Some((commitment, salts)) = path.strip_prefix("payloads/").zip(self.files.get_mut("salts")) {
            let kept =
                salts.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(commitment.as_bytes()));
            *salts = kept.flatten().copied().collect();
        }
    }

    /// Removes an entry and its payloads.
    pub fn remove_entry(&mut self, seq: u64) {
        let record = self.proven().records.into_iter().find(|record| record.seq == seq).unwrap();
        let paths = record.payloads.iter().map(|payload| format!("payloads/{}", payload.commitment));
        for path in paths.chain([format!("entries/{seq}.tlog-proof")]) {
            if self.files.contains_key(&path) {
                self.remove(&path);
            }
        }
    }

    /// Renders the page again if the remaining files allow it, as a forger who has the renderer would.
    pub fn render(&mut self) -> &mut Self {
        let statement = Statement::parse(&self.contents.about).ok().flatten();
        let proven = Proven::verify(&self.contents.origin, &self.root_key, &self.files).ok();
        if let Some(Ok(page)) = proven.zip(statement).map(|(proven, statement)| render(&proven, &statement)) {
            self.files.insert(PAGE.to_owned(), page.html.into_bytes());
        }
        self
    }

    /// Lists the files again and signs the list with a forger's key.
    pub fn sign(&mut self, seed: u8) -> &mut Self {
        let key = SecretKey::from_seed(&[seed; 32]);
        self.files.remove(CONTENTS);
        self.contents.signer = key.public();
        self.contents.files = self.files.iter().map(|(path, bytes)| Listed::new(path.clone(), bytes)).collect();
        self.files.insert(CONTENTS.to_owned(), self.contents.sign(&key).unwrap());
        self
    }

    pub fn write(&self, dir: &Path) {
        for (path, bytes) in &self.files {
            fs::create_dir_all(dir.join(path).parent().unwrap()).unwrap();
            fs::write(dir.join(path), bytes).unwrap();
        }
    }

    /// The verdict, if there is one, and the report or error.
    pub fn verify(&self, options: &[&str]) -> (Option<Verdict>, String) {
        let dir = TempDir::new().unwrap();
        self.write(dir.path());
        self.verify_at(dir.path(), options)
    }

    pub fn verify_at(&self, dir: &Path, options: &[&str]) -> (Option<Verdict>, String) {
        let key = self.root_key.to_string();
        let arguments = [&[dir.to_str().unwrap(), "--root-key", &key], options].concat();
        match evidence::run(&evidence::parse(arguments.into_iter().map(str::to_owned)).unwrap().unwrap()) {
            Ok((verdict, text)) => (Some(verdict), text),
            Err(error) => (None, error.to_string()),
        }
    }

    #[track_caller]
    pub fn expect(&self, verdict: Verdict, text: &str) {
        let found = self.verify(&[]);
        assert!(found.0 == Some(verdict) && found.1.contains(text), "{found:?}");
    }
}

//! The command line, and exports and reports of a ledger under construction.

use std::fs;
use std::path::Path;

use assent_evidence::report::{ReportStatement, chain_path};
use assent_evidence::{Files, PageFormat, Selector, Statement, Subject, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::evidence::{Contents, KEYS};
use assent_ledger::ids::{Seq, Time, TreeSize};
use assent_ledger::tlog_proof::TlogProof;
use assent_ledger::tree::inclusion_path;

use super::evidence::Sample;
use super::ledger_builder::{Ledger, root_key};

/// The exit code of `assent-verify PATH`, and its output or error. The root key is that of a [`Ledger`], unless the options name one.
pub fn run(path: &Path, options: &[&str]) -> (u8, String) {
    let key = format!("--root-key={}", root_key().public());
    let key = (!options.contains(&"--root-key")).then_some(key);
    let arguments = [text(path)].into_iter().chain(options.iter().copied()).map(str::to_owned).chain(key);
    assent_verifier::command::run(arguments).unwrap_or_else(|error| (2, error.to_string()))
}

pub fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

impl Ledger {
    /// Writes the export of an auditor who can read these tenants.
    pub fn export(&self, dir: &Path, tenants: &[&str]) {
        let (size, note) = self.checkpoints.last().unwrap();
        let leaves = &self.leaves[..*size as usize];
        let is_visible = |tenant: &str| tenant == "-" || tenants.contains(&tenant);
        let lines =
            leaves.iter().flat_map(|it| [if is_visible(it.tenant.as_str()) { &it.bytes[..] } else { b"" }, b"\n"]);
        fs::create_dir_all(dir).unwrap();
        fs::write(dir.join("entries.jsonl"), lines.collect::<Vec<_>>().concat()).unwrap();
        fs::write(dir.join("leaves"), Vec::from_iter(leaves.iter().flat_map(|leaf| leaf.hash.0))).unwrap();
        fs::write(dir.join("checkpoint"), note).unwrap();
    }

    /// The root-signed entries, as in `keys.jsonl`.
    pub fn key_lines(&self) -> Vec<u8> {
        let keys = self.leaves.iter().filter(|leaf| kind::KEYS.contains(&EntryView::parse(&leaf.bytes).unwrap().kind));
        keys.flat_map(|leaf| [&leaf.bytes[..], b"\n"].concat()).collect()
    }

    /// A report on all sealed entries of a tenant.
    pub fn report(&self, tenant: &str) -> Sample {
        let (size, note) = self.checkpoints.last().unwrap().clone();
        let seqs = self.seqs(tenant, 0, size);
        let (last, leaf) = (Seq(*seqs.last().unwrap()), |seq: &u64| self.leaves[*seq as usize].bytes.clone());
        let path = inclusion_path(&self.nodes, last.0, TreeSize(size)).unwrap();
        let proof = TlogProof { extra: Some(leaf(&last.0)), index: last, path, checkpoint: note };
        let files = Files::from([
            (chain_path(0), seqs.iter().flat_map(|seq| [leaf(seq), b"\n".to_vec()].concat()).collect()),
            (format!("entries/{last}.tlog-proof"), proof.to_bytes()),
            (KEYS.to_owned(), self.key_lines()),
        ]);
        let selector = Selector { tenant: tenant.to_owned(), subject: Subject::Period, since: None, until: None };
        let (reason, program, attestations) = Default::default();
        let common =
            Statement { format: PageFormat::ReportV2, selector, made: Time(self.time), reason, program, attestations };
        let about = ReportStatement { common, assertions: Vec::new() }.to_lines();
        let contents = Contents { origin: self.origin.clone(), signer: root_key().public(), about, files: Vec::new() };
        Sample { root_key: root_key().public(), contents, files }.render_report().sign(1).clone()
    }
}

//! Verifies the files of a directory against the ledger's root key. This part is the same for every page format.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::checkpoint::{Checkpoint, VerifiedCheckpoint};
use assent_ledger::cosignature::quorum;
use assent_ledger::endorse::Keyring;
use assent_ledger::evidence::{CONTENTS, ENTRIES, KEYS, PAYLOADS, SALTS};
use assent_ledger::hash::{Hash, hex32};
use assent_ledger::ids::{Origin, Seq, Time};
use assent_ledger::keys::PublicKey;
use assent_ledger::note::Note;
use assent_ledger::payload::commit;
use assent_ledger::tlog_proof::TlogProof;
use assent_ledger::witness::{self, AttestationName};

use crate::error::EvidenceError;
use crate::packed;
use crate::record::{Record, kind};
use crate::statement::Statement;
use crate::{Files, PAGE};

const UNDEFINED: &str = "this file is not part of an evidence directory";

/// The part of a directory that the root key vouches for.
#[derive(Debug, Clone)]
pub struct Proven {
    /// The key against which everything was verified.
    pub root_key: PublicKey,
    /// The checkpoint that all proofs lead to, signed by a quorum.
    pub checkpoint: Checkpoint,
    /// The entries, in ledger order.
    pub records: Vec<Record>,
    /// The payloads by commitment. An entry commits to each.
    pub payloads: BTreeMap<Hash, Vec<u8>>,
    /// The names of the attestation files. Their signatures can be checked only with keys that the reader supplies.
    pub attestations: BTreeSet<AttestationName>,
}

impl Proven {
    /// Verifies every file except the page and the signed list. A file that the format does not define is an error, because a reader
    /// would take it for verified.
    pub fn verify(origin: &Origin, root_key: &PublicKey, files: &Files) -> Result<Proven, EvidenceError> {
        let directories = [&packed::DIRECTORIES[..], &[PAYLOADS]].concat();
        let mut proven = Proven::verify_proofs(origin, root_key, files, &directories, &[SALTS])?;
        packed::read_chain(files, &mut proven.records)?;
        proven.payloads = payloads(files, required(files, SALTS)?, &proven.records)?;
        match packed::DIRECTORIES.into_iter().flat_map(|name| files_in(files, name)).next() {
            Some((path, ..)) if !proven.is_packed() => Err(EvidenceError::file(path, UNDEFINED)),
            _ => Ok(proven),
        }
    }

    pub(crate) fn is_packed(&self) -> bool {
        packed::is_packed(self.records.len() + self.payloads.len())
    }

    /// Like [`Proven::verify`], for the files of a report other than its chain and findings. A report has no payloads.
    pub fn verify_report(origin: &Origin, root_key: &PublicKey, files: &Files) -> Result<Proven, EvidenceError> {
        Proven::verify_proofs(origin, root_key, files, &[], &[])
    }

    fn verify_proofs(
        origin: &Origin,
        root_key: &PublicKey,
        files: &Files,
        other_directories: &[&str],
        other_files: &[&str],
    ) -> Result<Proven, EvidenceError> {
        let is_defined = |path: &str| match path.split_once('/') {
            Some((name, _)) => [ENTRIES, witness::FOLDER].contains(&name) || other_directories.contains(&name),
            None => [CONTENTS, KEYS, PAGE].contains(&path) || other_files.contains(&path),
        };
        if let Some(path) = files.keys().find(|path| !is_defined(path)) {
            return Err(EvidenceError::file(path, UNDEFINED));
        }
        let keyring = keyring(origin, root_key, required(files, KEYS)?)?;
        let (checkpoint, records) = entries(files, &keyring)?;
        let attestations = attestations(files, &checkpoint)?;
        Ok(Proven { root_key: *root_key, checkpoint, records, payloads: BTreeMap::new(), attestations })
    }

    pub(crate) fn check_attestations(&self, statement: &Statement) -> Result<(), EvidenceError> {
        if statement.attestations.keys().eq(&self.attestations) {
            return Ok(());
        }
        Err(EvidenceError::Statement("the stated attestations are not those in the directory"))
    }
}

fn required<'a>(files: &'a Files, path: &str) -> Result<&'a Vec<u8>, EvidenceError> {
    files.get(path).ok_or_else(|| EvidenceError::Missing(path.to_owned()))
}

/// Maximum length of a directory's file, in bytes.
pub fn file_bytes_max(path: &str) -> usize {
    if path == PAGE { 256 << 20 } else { 16 << 20 }
}

/// The content of the `salts` file.
pub fn salts_file(salts: &BTreeMap<Hash, [u8; 32]>) -> Vec<u8> {
    salts.iter().flat_map(|(commitment, salt)| format!("{commitment} {}\n", hex::encode(salt)).into_bytes()).collect()
}

/// The checkpoint digest and the time that a witness's note claims. The signature is not checked.
pub fn cosignature_claim(note: &[u8]) -> Option<(Hash, Time)> {
    let note = Note::parse(note).ok()?;
    let seconds = u64::from_be_bytes(*note.signatures().last()?.payload().first_chunk()?);
    Some((note.text_digest(), Time(seconds.saturating_mul(1_000_000)).min(Time::MAX)))
}

/// Path, name and content of each file in a subdirectory.
fn files_in<'a>(files: &'a Files, directory: &'a str) -> impl Iterator<Item = (&'a str, &'a str, &'a [u8])> {
    files.iter().filter_map(move |(path, bytes)| {
        Some((path.as_str(), path.strip_prefix(directory)?.strip_prefix('/')?, bytes.as_slice()))
    })
}

fn untrusted(path: &str, reason: impl ToString) -> EvidenceError {
    EvidenceError::Untrusted { path: path.to_owned(), reason: reason.to_string() }
}

/// The ledger's keys from the lines of `keys.jsonl`, each signed by the root key.
pub fn keyring(origin: &Origin, root_key: &PublicKey, lines: &[u8]) -> Result<Keyring, EvidenceError> {
    let mut keyring = Keyring::new(origin.clone(), *root_key);
    for line in lines.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        let record = Record::parse(line).map_err(|e| untrusted(KEYS, e))?;
        if !kind::KEYS.contains(&&*record.kind) {
            return Err(untrusted(KEYS, format_args!("entry {} is not about a key", record.seq)));
        }
        keyring.apply(Seq(record.seq), &record.kind, &record.body).map_err(|e| untrusted(KEYS, e))?;
    }
    Ok(keyring)
}

fn entries(files: &Files, keyring: &Keyring) -> Result<(Checkpoint, Vec<Record>), EvidenceError> {
    let (path, _, bytes) = files_in(files, ENTRIES).next().ok_or_else(|| EvidenceError::Missing(ENTRIES.to_owned()))?;
    let note = TlogProof::parse(bytes).map_err(|e| EvidenceError::file(path, e))?.checkpoint;
    let checkpoint = cosigned(path, &note, keyring)?;
    let mut records = Vec::new();
    for (path, name, bytes) in files_in(files, ENTRIES) {
        let proof = TlogProof::parse(bytes).map_err(|e| EvidenceError::file(path, e))?;
        if proof.checkpoint != note {
            return Err(EvidenceError::file(path, "the proof has a different checkpoint than the other proofs"));
        }
        let leaf = proof.verify(&checkpoint, None).map_err(|e| EvidenceError::file(path, e))?;
        let record = Record::parse(&leaf).map_err(|e| EvidenceError::file(path, e))?;
        let is_in_place = record.seq == proof.index.0 && name == format!("{}.tlog-proof", record.seq);
        if !is_in_place || record.origin != keyring.origin().as_str() {
            return Err(EvidenceError::file(path, "the entry's position or ledger does not match its proof file"));
        }
        records.push(record);
    }
    records.sort_by_key(|record| record.seq);
    Ok((checkpoint.checkpoint().clone(), records))
}

/// Verifies that the log key and a quorum signed the checkpoint of the file `path`.
pub fn cosigned(path: &str, note: &[u8], keyring: &Keyring) -> Result<VerifiedCheckpoint, EvidenceError> {
    let checkpoint = VerifiedCheckpoint::verify_with(note, keyring).map_err(|e| untrusted(path, e))?;
    let signed = quorum(keyring, &checkpoint, checkpoint.note().signatures()).map_err(|e| untrusted(path, e))?;
    let required = keyring.created().map_or(u32::MAX, |created| created.quorum);
    if !signed.reaches(required) {
        return Err(untrusted(path, format_args!("fewer than {required} nodes cosigned the checkpoint")));
    }
    Ok(checkpoint)
}

fn payloads(files: &Files, listed: &[u8], records: &[Record]) -> Result<BTreeMap<Hash, Vec<u8>>, EvidenceError> {
    let salt = |line: &str| {
        let (commitment, salt) = line.split_once(' ')?;
        Some((commitment.parse().ok()?, hex32(salt)?))
    };
    let salts: BTreeMap<Hash, [u8; 32]> = String::from_utf8_lossy(listed).lines().filter_map(salt).collect();
    if salts_file(&salts) != listed {
        return Err(EvidenceError::file(SALTS, "expected sorted lines of <commitment> <salt>"));
    }
    let committed: BTreeSet<Hash> = records.iter().flat_map(|r| &r.payloads).map(|p| p.commitment).collect();
    let mut payloads = BTreeMap::new();
    for (path, name, bytes) in files_in(files, PAYLOADS) {
        let commitment = name.parse().ok().and_then(|id: Hash| salts.get(&id)).map(|salt| commit(salt, bytes));
        let commitment = commitment.filter(|found| found.to_string() == name && committed.contains(found));
        let commitment = commitment.ok_or_else(|| EvidenceError::file(path, "no entry commits to this content"))?;
        payloads.insert(commitment, bytes.to_vec());
    }
    packed::read_packs(files, |commitment, bytes| {
        committed.contains(&commitment) && payloads.insert(commitment, bytes).is_none()
    })?;
    match salts.keys().find(|commitment| !payloads.contains_key(commitment)) {
        Some(commitment) => Err(EvidenceError::Missing(format!("{PAYLOADS}/{commitment}"))),
        None => Ok(payloads),
    }
}

fn attestations(files: &Files, checkpoint: &Checkpoint) -> Result<BTreeSet<AttestationName>, EvidenceError> {
    let check = |(path, name, bytes): (&str, &str, &[u8])| {
        let expected = AttestationName::parse(name).map(|name| AttestationName::of(checkpoint.size, name.kind, bytes));
        let expected = expected.filter(|expected| expected.to_string() == name);
        expected.ok_or_else(|| EvidenceError::file(path, "the file name does not match its content and the checkpoint"))
    };
    files_in(files, witness::FOLDER).map(check).collect()
}

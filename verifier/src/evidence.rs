//! `assent-verify evidence`: checks a folder that `assent evidence` has written. It proves some entries, not that there are no others.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::cosignature::quorum;
use assent_ledger::endorse::Keyring;
use assent_ledger::entry::EntryView;
use assent_ledger::evidence::{CONTENTS, Contents, ENTRIES, KEYS, PAYLOADS, SALTS};
use assent_ledger::hash::{Hash, hex32, sha256};
use assent_ledger::keys::PublicKey;
use assent_ledger::payload::commit;
use assent_ledger::tlog_proof::TlogProof;
use assent_ledger::witness::{self, AttestationName};

use crate::args::{self, UsageError};
use crate::layout::is_debris;
use crate::words::{Known, Words};
use crate::{Attesters, Verdict};

/// Shown by `evidence --help`.
pub const HELP: &str = "\
assent-verify evidence DIR --root-key FILE|HEX [options]

Verifies a folder that `assent evidence` has written. Opens no socket.

  --root-key FILE|HEX       the ledger's root public key
  --signer FILE|HEX         the public key of whoever made the folder, if you know it from elsewhere
  --witness KEY|FILE        the verifier key of a witness that must have cosigned; may be repeated
  --time-authority FILE     the certificate of an RFC 3161 authority that must have stamped; may be repeated
  --help                    this text

exit code   0 VALID     2 usage or I/O error     10 INVALID     12 INCOMPLETE     14 UNTRUSTED
";

const KNOWN: Known =
    Known { single: &["--root-key", "--signer"], repeated: &["--witness", "--time-authority"], flags: &[] };

/// A folder to verify.
#[derive(Debug)]
pub struct Task {
    dir: PathBuf,
    root_key: PublicKey,
    signer: Option<PublicKey>,
    attesters: Attesters,
}

/// Parses what follows `evidence`; `None` when help was asked for.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Option<Task>, UsageError> {
    let Some(words) = Words::read(&KNOWN, arguments)? else { return Ok(None) };
    let key = |option| args::key_of(&words, option);
    let root_key = key("--root-key")?.ok_or(UsageError::RootKey)?;
    Ok(Some(Task { dir: words.dir()?.into(), root_key, signer: key("--signer")?, attesters: Attesters::of(&words)? }))
}

/// Why a folder is not what it says.
type Wrong = (Verdict, String);

fn invalid(what: impl core::fmt::Display) -> Wrong {
    (Verdict::Invalid, what.to_string())
}

/// The verdict and the text for people.
pub fn run(task: &Task) -> io::Result<(Verdict, String)> {
    let mut files = BTreeMap::new();
    read(&task.dir, "", &mut files)?;
    Ok(match check(task, &files) {
        Ok(text) => (Verdict::Valid, text),
        Err((verdict, what)) => (verdict, format!("{verdict}: {what}\n")),
    })
}

/// The files below a folder by their paths in it, without what file managers leave.
fn read(dir: &Path, below: &str, files: &mut BTreeMap<String, Vec<u8>>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let path = format!("{below}{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            read(&entry.path(), &format!("{path}/"), files)?;
        } else if !entry.file_type()?.is_file() {
            // A pipe would hold the reader for ever, and a link leads out of the folder.
            return Err(io::Error::other(format!("{path} is no file")));
        } else if !is_debris(&path) {
            files.insert(path, fs::read(entry.path())?);
        }
    }
    Ok(())
}

fn check(task: &Task, files: &BTreeMap<String, Vec<u8>>) -> Result<String, Wrong> {
    let file = |name: &str| files.get(name).ok_or_else(|| (Verdict::Incomplete, format!("{name} is missing")));
    let contents = Contents::verify(file(CONTENTS)?).map_err(invalid)?;
    if task.signer.is_some_and(|signer| signer != contents.signer) {
        return Err((Verdict::Untrusted, format!("the folder is signed by {}, not by --signer", contents.signer)));
    }
    for listed in &contents.files {
        let bytes = file(&listed.path)?;
        if (sha256(&[bytes]), bytes.len() as u64) != (listed.digest, listed.length) {
            return Err(invalid(format!("{} was altered", listed.path)));
        }
    }
    let listed: BTreeSet<&str> = contents.files.iter().map(|listed| listed.path.as_str()).collect();
    if let Some(other) = files.keys().find(|path| *path != CONTENTS && !listed.contains(path.as_str())) {
        return Err(invalid(format!("{other} was put into the folder afterwards")));
    }
    let keyring = keyring(task, &contents, file(KEYS)?)?;
    let proven = entries(files, &keyring)?;
    let opened = payloads(files, file(SALTS)?, &proven.commitments)?;
    let mut text = format!("VALID: {} entries of {}\n", proven.count, contents.origin);
    let mut line = |name: &str, value: &str| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  {name:<12} {value}");
    };
    line("proven by", &proven.checkpoint);
    attested(task, files, &proven)?.iter().for_each(|(word, text)| line(word, text));
    line("payloads", &format!("{opened} are those that the entries commit to"));
    line("signed by", &contents.signer.to_string());
    contents.about.iter().for_each(|(word, value)| line(word, value));
    line("not checked", "whether there are other entries about the same: that takes the archive");
    Ok(text)
}

/// The ledger's keys, each with the root key's signature.
fn keyring(task: &Task, contents: &Contents, lines: &[u8]) -> Result<Keyring, Wrong> {
    let untrusted = |what: &dyn core::fmt::Display| (Verdict::Untrusted, format!("{KEYS}: {what}"));
    let mut keyring = Keyring::new(contents.origin.clone(), task.root_key);
    for line in lines.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        let view = EntryView::parse(line).map_err(|e| untrusted(&e))?;
        let body = view.body_value().map_err(|e| untrusted(&e))?;
        keyring.apply(view.seq, view.kind, &body).map_err(|e| untrusted(&e))?;
    }
    Ok(keyring)
}

/// What the proofs come to.
#[derive(Default)]
struct Proven {
    count: usize,
    checkpoint: String,
    /// Digests of the checkpoints that the proofs lead to.
    digests: BTreeSet<Hash>,
    commitments: BTreeSet<Hash>,
}

/// Each entry is in the ledger's tree, under a checkpoint that a quorum has signed.
fn entries(files: &BTreeMap<String, Vec<u8>>, keyring: &Keyring) -> Result<Proven, Wrong> {
    let (mut proven, mut approved) = (Proven::default(), None::<(Vec<u8>, VerifiedCheckpoint)>);
    for (path, bytes) in files.iter().filter(|(path, _)| path.starts_with(&format!("{ENTRIES}/"))) {
        let wrong = |what: &dyn core::fmt::Display| invalid(format!("{path}: {what}"));
        let proof = TlogProof::parse(bytes).map_err(|e| wrong(&e))?;
        let checkpoint = match approved.take().filter(|(note, _)| *note == proof.checkpoint) {
            Some((_, checkpoint)) => checkpoint,
            None => {
                signed(&proof.checkpoint, keyring).map_err(|what| (Verdict::Untrusted, format!("{path}: {what}")))?
            }
        };
        let leaf = proof.verify(&checkpoint, None).map_err(|e| wrong(&e))?;
        let view = EntryView::parse(&leaf).map_err(|e| wrong(&e))?;
        if view.seq != proof.index || view.origin != keyring.origin().as_str() {
            return Err(wrong(&"the entry is another one than the proof says"));
        }
        proven.count += 1;
        proven.digests.insert(checkpoint.checkpoint().digest());
        proven.commitments.extend(view.payloads().map(|payload| payload.commitment));
        proven.checkpoint = format!("the signed checkpoint of size {}, root {}", checkpoint.size(), checkpoint.root());
        approved = Some((proof.checkpoint, checkpoint));
    }
    if proven.count == 0 { Err((Verdict::Incomplete, "there is no entry".to_owned())) } else { Ok(proven) }
}

fn signed(note: &[u8], keyring: &Keyring) -> Result<VerifiedCheckpoint, String> {
    let checkpoint = VerifiedCheckpoint::verify_with(note, keyring).map_err(|e| e.to_string())?;
    let signed = quorum(keyring, &checkpoint, checkpoint.note().signatures()).map_err(|e| e.to_string())?;
    let needed = keyring.created().map_or(u32::MAX, |created| created.quorum);
    if signed.reaches(needed) { Ok(checkpoint) } else { Err(format!("fewer than {needed} nodes have signed")) }
}

/// Each outsider whom the reader named has attested the one checkpoint of all entries. Gives lines for the report.
fn attested(
    task: &Task,
    files: &BTreeMap<String, Vec<u8>>,
    proven: &Proven,
) -> Result<Vec<(&'static str, String)>, Wrong> {
    let (mut lines, mut silent, mut unknown) = (Vec::new(), task.attesters.names(), 0);
    for (path, bytes) in files {
        let Some(name) = path.strip_prefix(&format!("{}/", witness::FOLDER)).and_then(AttestationName::parse) else {
            continue;
        };
        let Some(attestation) = task.attesters.read(&name, bytes).map_err(|why| invalid(format!("{path}: {why}")))?
        else {
            unknown += 1;
            continue;
        };
        if proven.digests.iter().any(|digest| *digest != attestation.about) {
            return Err(invalid(format!("{path} is about another checkpoint than the entries")));
        }
        for (name, time) in attestation.by {
            silent.retain(|other| *other != name);
            lines.push(("attested", format!("{name}: at {time}")));
        }
    }
    if unknown > 0 {
        lines.push(("not checked", format!("{unknown} attestations by outsiders (--witness, --time-authority)")));
    }
    silent.first().map_or(Ok(lines), |name| Err((Verdict::Untrusted, format!("{name} has attested nothing here"))))
}

/// Each payload is one that a proven entry commits to.
fn payloads(files: &BTreeMap<String, Vec<u8>>, salts: &[u8], commitments: &BTreeSet<Hash>) -> Result<usize, Wrong> {
    let salts = String::from_utf8_lossy(salts);
    let salts: BTreeMap<&str, [u8; 32]> = salts
        .lines()
        .filter_map(|line| line.split_once(' '))
        .filter_map(|(id, salt)| Some((id, hex32(salt)?)))
        .collect();
    let mut count = 0;
    for (path, bytes) in files {
        let Some(name) = path.strip_prefix(PAYLOADS).and_then(|path| path.strip_prefix('/')) else { continue };
        let commitment = salts.get(name).map(|salt| commit(salt, bytes));
        if commitment.is_none_or(|found| found.to_string() != name || !commitments.contains(&found)) {
            return Err(invalid(format!("{path}: no entry commits to these bytes")));
        }
        count += 1;
    }
    Ok(count)
}

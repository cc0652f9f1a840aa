//! What a witness's cosignatures say about an archive and its times. Real witnesses and time authorities are in tests/s3.

use std::fs;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::cosignature::cosign;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::keys::{Algorithm, SecretKey};
use assent_ledger::note::{Note, NoteKey};
use assent_ledger::witness::{AttestationKind, AttestationName, FOLDER};
use assent_verifier::{Kind, Report, Verdict, verify};

use crate::saved_state::Auditor;
use crate::support::ledger_builder::*;
use crate::support::report;
use crate::support::world::*;

const NAME: &str = "witness.example";
const TRUSTED: u8 = 71;

fn keep(w: &World, size: TreeSize, kind: AttestationKind, bytes: &[u8]) {
    let folder = w.dir.path().join(ledger_prefix(&origin())).join(FOLDER);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(AttestationName::of(size, kind, bytes).to_string()), bytes).unwrap();
}

/// Has a witness cosign the last checkpoint, changed, so many seconds after its seal.
fn witness(w: &World, key: u8, after: i64, change: impl Fn(&mut Checkpoint)) {
    let mut checkpoint = Checkpoint::parse(Note::parse(&w.ledger.checkpoints[2].1).unwrap().text()).unwrap();
    change(&mut checkpoint);
    let mut note = checkpoint.sign(&log_key()).unwrap();
    let seconds = w.verify().coverage.seal_time.unix_seconds().saturating_add_signed(after);
    note.append(cosign(note.text(), NAME, &SecretKey::from_seed(&[key; 32]), seconds).unwrap()).unwrap();
    keep(w, checkpoint.size, AttestationKind::Cosigned, &note.to_bytes());
}

fn verified(w: &World) -> (Report, Vec<Kind>) {
    let (mut options, key) = (w.options(), SecretKey::from_seed(&[TRUSTED; 32]).public());
    options.attesters.witnesses.push(NoteKey::new(NAME, Algorithm::CosignatureV1, key).unwrap());
    let report = verify(&options).unwrap();
    let kinds = report.findings.iter().map(|finding| finding.kind).collect();
    (report, kinds)
}

#[test]
fn a_witnesss_time_is_compared_with_the_seals() {
    for (after, notices) in [(2, vec![]), (-600, vec![Kind::AttestedFarOff]), (86_400, vec![Kind::AttestedFarOff])] {
        let w = world(2);
        witness(&w, TRUSTED, after, |_| {});
        let (report, kinds) = verified(&w);
        assert_eq!((report.verdict, kinds), (Verdict::Valid, notices), "{after}");
        let attested = report.coverage.attested[NAME];
        assert!(attested.size == report.coverage.size && attested.delay_seconds_max as i64 >= after);
    }
}

#[test]
fn only_the_named_witness_speaks_for_or_against_an_archive() {
    let w = world(2);
    witness(&w, TRUSTED + 1, 0, |_| {});
    assert_eq!(verified(&w).1, [Kind::NotAttested]);
    witness(&w, TRUSTED, 0, |_| {});
    witness(&w, TRUSTED + 1, 0, |checkpoint| checkpoint.size.0 += 9);
    witness(&w, TRUSTED, 0, |checkpoint| checkpoint.origin = Origin::new("another/ledger").unwrap());
    keep(&w, TreeSize(u64::MAX), AttestationKind::Timestamp, b"anything");
    let (report, kinds) = verified(&w);
    assert_eq!((report.verdict, kinds), (Verdict::Valid, vec![Kind::AttestationVoid; 2]));
    witness(&w, TRUSTED, 0, |checkpoint| checkpoint.size.0 += 9);
    assert_eq!(verified(&w).1[0], Kind::TailCut);
    witness(&w, TRUSTED, 0, |checkpoint| checkpoint.root = sha256(&[b"another"]));
    assert_eq!(verified(&w).0.verdict, Verdict::Diverged);
}

#[test]
fn an_attestation_that_arrives_after_the_saved_state_is_compared() {
    let (w, auditor) = (world(2), Auditor::new());
    let key = NoteKey::new(NAME, Algorithm::CosignatureV1, SecretKey::from_seed(&[TRUSTED; 32]).public()).unwrap();
    let verify = || auditor.verify(&w.dir, &["--witness", &key.to_string()]);
    witness(&w, TRUSTED, 0, |_| {});
    assert_eq!(verify().0, 0);
    report::expect(verify(), 0, &["not reread", "1 attestation,"]);
    witness(&w, TRUSTED, 0, |checkpoint| checkpoint.root = sha256(&[b"another"]));
    report::expect(verify(), 11, &["checkpoint-contradicts"]);
}

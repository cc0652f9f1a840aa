//! What auditors do without any ill will: copying through file managers, taking the wrong file, asking too early.

use std::fs;

use assent_ledger::endorse::{GenesisParameters, sign_genesis};
use assent_ledger::ids::Origin;
use assent_ledger::keys::{PublicKey, SecretKey};
use assent_verifier::{Kind, Options, Verdict, VerifyError, verify};

use crate::support::files::*;
use crate::support::ledger_builder::*;
use crate::support::world::*;

#[test]
fn what_computers_leave_beside_the_objects_does_not_make_a_copy_invalid() {
    for version in VERSIONS {
        let w = world(version);
        for file in [".DS_Store", "Thumbs.db", "desktop.ini", "._manifest", "leaves#1", "checkpoint#12"] {
            fs::write(w.spans[1].join(file), "x").unwrap();
        }
        let report = w.verify();
        assert_eq!(report.verdict, Verdict::Valid, "{}", report.to_text());
        assert!(report.to_text().contains("6 side files or unfinished uploads"), "{}", report.to_text());
        for file in ["notes#1", "leaves#x", "leaves.bak", "DS_Store"] {
            fs::write(w.spans[1].join(file), "x").unwrap();
            expect(&w.verify(), Verdict::Invalid, Kind::ObjectUnlisted, w.start(1));
            fs::remove_file(w.spans[1].join(file)).unwrap();
        }
    }
}

#[test]
fn side_files_of_windows_nas_servers_and_git_are_a_notice() {
    for version in VERSIONS {
        let w = world(version);
        for directory in ["@eaDir/manifest", ".git/objects/ab"] {
            fs::create_dir_all(w.spans[1].join(directory)).unwrap();
            fs::write(w.spans[1].join(directory).join("x"), "x").unwrap();
        }
        fs::write(w.spans[1].join("manifest:Zone.Identifier"), "x").unwrap();
        let text = w.verify().to_text();
        assert!(text.starts_with("VALID") && text.contains("3 side files"), "{text}");
    }
}

#[test]
fn the_ledger_is_found_from_its_own_directory_and_from_further_up() {
    let w = world(2);
    let (headline, outer) = (w.verify().headline(), tempfile::TempDir::new().unwrap());
    let renamed = outer.path().join("download/anchors/copy");
    fs::create_dir_all(renamed.parent().unwrap()).unwrap();
    fs::rename(w.spans[0].ancestors().nth(2).unwrap(), &renamed).unwrap();
    assert_eq!(verify(&Options::new(outer.path(), root_key().public())).unwrap().headline(), headline);
    let own = Options { origin: Some(origin()), ..Options::new(&renamed, root_key().public()) };
    assert_eq!(verify(&own).unwrap().headline(), headline);
}

#[test]
fn converted_line_endings_are_named_as_the_cause() {
    for span in [0, 1] {
        let w = world(2);
        for file in ["manifest", "checkpoint"].map(|name| w.spans[span].join(name)) {
            fs::write(&file, fs::read_to_string(&file).unwrap().replace('\n', "\r\n")).unwrap();
        }
        let text = w.verify().to_text();
        assert!(text.starts_with("INVALID") && text.contains("line endings were converted"), "{text}");
    }
}

#[test]
fn every_damaged_span_is_listed() {
    for version in VERSIONS {
        let w = world(version);
        let seq = w.seqs(0, "acme")[1];
        for span in [0, 2] {
            let first = records(&w.bundle(span, "acme"))[0].len();
            flip(&w.bundle(span, "acme"), first + 4 + 50);
        }
        let report = w.verify();
        expect(&report, Verdict::Invalid, Kind::LeafEdited, seq);
        let found: Vec<u64> = report.findings.iter().map(|finding| finding.seq).collect();
        assert_eq!(found, [seq, w.start(2)], "{}", report.to_text());

        // A missing span in between, and damage behind it.
        let w = world(version);
        fs::remove_dir_all(&w.spans[1]).unwrap();
        flip(&w.spans[2].join("leaves"), 5);
        let report = w.verify();
        expect(&report, Verdict::Incomplete, Kind::SpanMissing, w.start(1));
        assert_eq!((report.findings.len(), report.findings[1].kind), (2, Kind::ObjectAltered), "{}", report.to_text());
    }
}

#[test]
fn lost_keys_do_not_blame_the_spans_behind() {
    for version in VERSIONS {
        let w = world(version);
        let first = records(&w.bundle(0, "-"))[0].len();
        flip(&w.bundle(0, "-"), first + 4 + 50);
        let report = w.verify();
        assert!(report.findings.iter().all(|finding| finding.seq < w.end(0)), "{}", report.to_text());
        assert!(report.to_text().contains("key endorsements are missing"), "{}", report.to_text());
    }
}

#[test]
fn a_missing_list_of_leaf_hashes_is_called_missing() {
    for version in VERSIONS {
        for tenant in [None, Some("acme")] {
            let w = world(version);
            fs::remove_file(w.spans[1].join("leaves")).unwrap();
            let options = Options { tenant: tenant.map(|t| w.ledger.opaque_of(t)), ..w.options() };
            let report = verify(&options).unwrap();
            expect(&report, Verdict::Incomplete, Kind::ObjectMissing, w.start(1));
            assert!(report.findings[0].path.as_ref().unwrap().ends_with("/leaves"), "{}", report.to_text());
        }
    }
}

#[test]
fn receipts_that_prove_nothing_here_say_why() {
    for version in VERSIONS {
        let mut w = world(version);
        let path = w.dir.path().join("receipts");
        let with = |lines: &[Vec<u8>]| {
            fs::write(&path, lines.join(&b'\n')).unwrap();
            Options { receipts: vec![path.clone()], ..w.options() }
        };
        assert!(matches!(verify(&with(&[])), Err(VerifyError::NoReceipt { .. })));

        let mut other = Ledger::new(Origin::new("assent.example/other").unwrap());
        let seq = other.tenant_entry("acme", None);
        let report = verify(&with(&other.receipts(seq))).unwrap();
        expect(&report, Verdict::Untrusted, Kind::ReceiptForeign, seq);
        assert!(report.findings[0].detail.contains("assent.example/other"), "{}", report.to_text());

        // An entry that is younger than the last seal, and one that is so young that a seal must lie between them.
        let seq = w.ledger.tenant_entry("acme", None);
        let fresh = w.ledger.receipts(seq);
        w.ledger.time += 61_000_000;
        let seq = w.ledger.tenant_entry("acme", None);
        let late = w.ledger.receipts(seq);
        for (lines, kind) in [(fresh, Kind::ReceiptNotSealed), (late, Kind::TailCut)] {
            fs::write(&path, lines.join(&b'\n')).unwrap();
            let options = Options { receipts: vec![path.clone()], ..w.options() };
            expect(&verify(&options).unwrap(), Verdict::Incomplete, kind, w.end(2));
        }
    }
}

#[test]
fn the_secret_root_key_is_recognised_and_not_repeated() {
    // Few secret keys could be public ones, too; of those only the ledger can tell.
    let seed = (0..=u8::MAX).map(|n| [n; 32]).find(|seed| PublicKey::from_bytes(seed).is_ok()).unwrap();
    let mistaken = PublicKey::from_bytes(&seed).unwrap();
    let parameters = GenesisParameters {
        origin: origin(),
        kernel_version: 2,
        quorum: 2,
        seal_entries: 1000,
        seal_seconds: 10,
        interval_max_seconds: 60,
    };
    let genesis = sign_genesis(&SecretKey::from_seed(&seed), parameters);
    let dir = tempfile::TempDir::new().unwrap();
    Ledger::begun_with(origin(), genesis.to_value()).seal(dir.path());
    let report = verify(&Options::new(dir.path(), mistaken)).unwrap();
    expect(&report, Verdict::Untrusted, Kind::RootKeyMismatch, 0);
    let all = format!("{}{}", report.to_text(), report.to_json());
    assert!(all.contains("SECRET") && !all.contains(&mistaken.to_string()), "{all}");
}

#[test]
fn cosignatures_far_from_the_seal_are_noticed() {
    let w = world(2);
    assert!(w.verify().findings.is_empty());
    let dir = tempfile::TempDir::new().unwrap();
    let mut ledger = until(dir.path(), 1, 2);
    traffic(&mut ledger, 5);
    ledger.append_seal();
    ledger.time += 3_600_000_000;
    ledger.write(dir.path());
    let report = verify(&Options::new(dir.path(), root_key().public())).unwrap();
    assert_eq!((report.verdict, report.findings[0].kind), (Verdict::Valid, Kind::CosignedFarOff));
    assert!(report.findings[0].detail.contains("3600 s after the seal"), "{}", report.to_text());
}

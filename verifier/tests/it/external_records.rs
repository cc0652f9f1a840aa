//! Archives, exports, evidence and reports are compared with the same external records, and a contradiction is `DIVERGED`.

use std::fs;
use std::path::PathBuf;

use assent_ledger::ids::TenantId;
use assent_ledger::json::Value;
use assent_ledger::tree::Frontier;
use proptest::prelude::*;
use tempfile::TempDir;

use crate::support::command::{run, text};
use crate::support::evidence::{Sample, unpack};
use crate::support::ledger_builder::*;
use crate::support::report::{expect, stored};

const UNCONFIRMED: &str = "; no external record confirms it";

/// A history, and the directory with its `archive`, its `export` and `report` of tenant `acme`, and the records to keep.
struct History {
    dir: TempDir,
    ledger: Ledger,
}

impl History {
    /// Each span has one entry for each of its letters: `a` of `acme`, `b` of another tenant. After `fork` spans, the entries differ from
    /// those of a history without a fork, and their times are shifted.
    fn new(spans: &[&str], fork: Option<(usize, u64)>) -> History {
        let (dir, mut ledger) = (TempDir::new().unwrap(), Ledger { kernel_version: 12, ..Ledger::new(origin()) });
        let mut body = Value::empty_map();
        for (number, span) in spans.iter().enumerate() {
            if let Some((_, shift)) = fork.filter(|(at, _)| *at == number) {
                (body, ledger.time) = (body.with("forked", true), ledger.time + shift);
            }
            for letter in span.chars() {
                let tenant = TenantId::new(if letter == 'a' { "acme" } else { "borealis" }).unwrap();
                ledger.append(&tenant, "example.note", body.clone(), &[]);
            }
            ledger.seal(&dir.path().join("archive"));
        }
        ledger.export(&dir.path().join("export"), &["acme"]);
        ledger.report("acme").write(&dir.path().join("report"));
        fs::write(dir.path().join("checkpoint"), &ledger.checkpoints.last().unwrap().1).unwrap();
        let seq = *ledger.seqs("acme", 0, ledger.head.size.0).last().unwrap();
        fs::write(dir.path().join("receipt"), &ledger.receipts(seq)[0]).unwrap();
        History { dir, ledger }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Verifies one of its directories against another history's `archive`, `checkpoint` or `receipt`.
    fn against(&self, name: &str, other: &History, record: &str) -> (u8, String) {
        let option = if record == "checkpoint" { "--known-checkpoint".to_owned() } else { format!("--{record}") };
        run(&self.path(name), &[&option, text(&other.path(record))])
    }
}

const KINDS: [&str; 3] = ["archive", "export", "report"];
const RECORDS: [&str; 3] = ["archive", "checkpoint", "receipt"];

#[test]
fn every_kind_takes_every_record() {
    let (kept, forked) = (History::new(&["ab", "ba"], None), History::new(&["ab", "ba"], Some((1, 0))));
    for kind in KINDS {
        let (code, headline) = run(&forked.path(kind), &["--quiet"]);
        assert!(code == 0 && headline.ends_with(&format!("{UNCONFIRMED}\n")), "{headline}");
        for record in RECORDS {
            let (code, output) = kept.against(kind, &kept, record);
            assert!(code == 0 && !output.contains(UNCONFIRMED) && output.contains("  outside  "), "{record}: {output}");
            expect(forked.against(kind, &kept, record), 11, &["DIVERGED"]);
        }
        expect(
            run(&forked.path(kind), &["--json", "--archive", text(&kept.path("archive"))]),
            11,
            &[r#""verdict":"DIVERGED""#],
        );
    }
}

#[test]
fn a_rollback_is_found_although_the_new_history_has_outgrown_the_archive() {
    let kept = History::new(&["ab", "ab"], None);
    // The tenant has no new entry at a position that the archive has, and the times are in order.
    let padded = History::new(&["ab", "bbbbbbbbba"], Some((1, 0)));
    expect(padded.against("report", &kept, "archive"), 11, &["has entries of tenant acme after entry 8"]);
    expect(padded.against("report", &kept, "receipt"), 11, &["contradicts the entries here"]);
    expect(padded.against("export", &kept, "archive"), 11, &["different root"]);
}

#[test]
fn a_record_that_cannot_be_compared_confirms_nothing() {
    let (older, newer) = (History::new(&["ab"], None), History::new(&["ab", "ba"], None));
    expect(newer.against("report", &older, "checkpoint"), 12, &["add --archive"]);
    expect(newer.against("report", &older, "archive"), 0, &["confirm it only up to entry 8\n"]);
    expect(older.against("report", &newer, "receipt"), 0, &[UNCONFIRMED, "1 receipt of entries that are not here"]);
    expect(older.against("archive", &newer, "archive"), 12, &["tail-cut"]);
    let (archive, checkpoint) = (newer.path("archive"), older.path("checkpoint"));
    let both = ["--archive", text(&archive), "--known-checkpoint", text(&checkpoint)];
    expect(run(&newer.path("report"), &both), 0, &["known checkpoints agree at size 11"]);
    let (stale, checkpoint, receipt) = (older.path("archive"), newer.path("checkpoint"), newer.path("receipt"));
    let all = ["--archive", text(&stale), "--known-checkpoint", text(&checkpoint), "--receipt", text(&receipt)];
    expect(run(&newer.path("report"), &all), 0, &["agree at size 15; 1 of 1 receipts confirmed"]);
    expect(run(&older.path("report"), &all), 12, &["a copy that covers it"]);
    expect(run(&stale, &["--as-of", "2000-01-01"]), 0, &[UNCONFIRMED]);
    expect(run(&newer.path("report"), &["--as-of", "1m"]), 2, &["add --archive"]);
    expect(run(&newer.path("report"), &["--archive", text(&archive), "--as-of", "2999-01-01"]), 12, &["was due by"]);
    expect(run(&newer.path("report"), &["--archive", text(&newer.path("export"))]), 2, &["no archive of"]);
    expect(run(&newer.path("report"), &["--state", "x"]), 2, &["is a report, to which --state does not apply"]);
}

#[test]
fn a_receipt_exposes_an_archive_that_was_rolled_back_after_the_report() {
    let (reported, lost) = (History::new(&["ab"], None), History::new(&["ab", "bbbbba"], None));
    let archive = History::new(&["ab", "b"], Some((1, 5_000_000))).dir;
    let (archive, receipt) = (archive.path().join("archive"), lost.path("receipt"));
    expect(
        run(&reported.path("report"), &["--archive", text(&archive), "--receipt", text(&receipt)]),
        11,
        &["the signed receipt"],
    );
}

#[test]
fn a_forged_record_is_no_proof_of_a_fork() {
    let (kept, forked) = (History::new(&["ab", "ba"], None), History::new(&["ab", "ba"], Some((1, 0))));
    let receipt = fs::read_to_string(forked.path("receipt")).unwrap();
    fs::write(forked.path("receipt"), receipt.replace("example.note", "example.nope")).unwrap();
    let note = fs::read_to_string(forked.path("checkpoint")).unwrap();
    let signatures = fs::read_to_string(kept.path("checkpoint")).unwrap().split_once("\n\n").unwrap().1.to_owned();
    fs::write(forked.path("checkpoint"), format!("{}\n\n{signatures}", note.split_once("\n\n").unwrap().0)).unwrap();
    for (kind, record) in KINDS.into_iter().flat_map(|kind| [(kind, "receipt"), (kind, "checkpoint")]) {
        expect(kept.against(kind, &forked, record), 14, &["does not verify"]);
    }
    let (archive, checkpoint) = (kept.path("archive"), forked.path("checkpoint"));
    let both = ["--archive", text(&archive), "--known-checkpoint", text(&checkpoint)];
    expect(run(&History::new(&["ab"], None).path("report"), &both), 14, &["does not verify"]);
}

#[test]
fn stored_evidence_is_compared_too() {
    let (dir, sample) = (TempDir::new().unwrap(), Sample::current("run"));
    sample.write(&dir.path().join("case"));
    let proof = sample.files.iter().find(|(path, _)| path.starts_with("entries/")).unwrap().1;
    let checkpoint = dir.path().join("checkpoint");
    fs::write(&checkpoint, assent_ledger::tlog_proof::TlogProof::parse(proof).unwrap().checkpoint).unwrap();
    let (key, case) = (sample.root_key.to_string(), dir.path().join("case"));
    expect(run(&case, &["--root-key", &key]), 0, &["VALID: ", UNCONFIRMED]);
    let (code, output) = run(&case, &["--root-key", &key, "--known-checkpoint", text(&checkpoint)]);
    assert!(code == 0 && !output.contains(UNCONFIRMED), "{output}");
    // A ledger of the same name, with another root key.
    expect(run(&case, &["--root-key", &key, "--archive", &stored("archive")]), 14, &["root-key-mismatch"]);

    unpack("fd046c0", &dir.path().join("older"));
    let (older, key) = (dir.path().join("older/run"), dir.path().join("older/root.pub"));
    expect(run(&older, &["--root-key", text(&key)]), 14, &["older format"]);
}

#[test]
fn an_export_is_checked_against_the_root_key() {
    let history = History::new(&["ab", "aba"], None);
    let export = history.path("export");
    expect(run(&export, &[]), 0, &["VALID: the export of 14 entries", "2 entries are only hashes", "acme: 3 entries"]);
    expect(run(&export, &["--root-key", &log_key().public().to_string()]), 14, &["UNTRUSTED"]);
    let genuine = fs::read_to_string(export.join("entries.jsonl")).unwrap();
    let (lines, seqs) = (Vec::from_iter(genuine.lines()), history.ledger.seqs("acme", 0, 16));
    for (edited, code, cause) in [
        (genuine.replace(lines[seqs[1] as usize], ""), 12, "an entry of tenant acme before entry"),
        (genuine.replace(lines[seqs[0] as usize], ""), 12, "an entry of tenant acme before entry"),
        (genuine.replacen("example.note", "example.nope", 1), 10, "line 9 does not match"),
        (genuine.replace('\n', "\r\n"), 10, "line endings were converted"),
        (genuine.clone() + lines[7] + "\n", 12, "part of leaves"),
        (genuine.replace(lines[0], ""), 12, "keys.jsonl"),
    ] {
        fs::write(export.join("entries.jsonl"), edited).unwrap();
        expect(run(&export, &[]), code, &[cause]);
    }
    fs::write(export.join("entries.jsonl"), genuine.replace(lines[seqs[2] as usize], "")).unwrap();
    expect(
        run(&export, &[]),
        0,
        &["3 entries are only hashes", "any tenant that is not listed", "whether a tenant's last entries"],
    );
    expect(
        history.against("export", &History::new(&["ab", "aba", "a"], None), "archive"),
        12,
        &["later entries of tenant acme"],
    );
    for (name, code, cause) in
        [("summary.csv", 0, "1 added file is"), ("Index.html", 2, "no page"), ("keys.jsonl", 10, "differs")]
    {
        fs::write(export.join(name), "added").unwrap();
        expect(run(&export, &[]), code, &[name, cause]);
    }
}

#[test]
fn an_export_that_begins_later_is_verified_with_its_list_of_keys() {
    let history = History::new(&["ab", "aba"], None);
    let (export, mut tree) = (history.path("export"), Frontier::new());
    history.ledger.leaves[..11].iter().for_each(|leaf| tree.append(leaf.hash));
    let roots = tree.to_parts().1.iter().flat_map(|root| root.0);
    fs::write(export.join("start"), Vec::from_iter(11u64.to_be_bytes().into_iter().chain(roots))).unwrap();
    fs::write(export.join("leaves"), &fs::read(export.join("leaves")).unwrap()[11 * 32..]).unwrap();
    let lines = fs::read_to_string(export.join("entries.jsonl")).unwrap();
    fs::write(export.join("entries.jsonl"), String::from_iter(lines.split_inclusive('\n').skip(11))).unwrap();
    expect(run(&export, &[]), 12, &["keys.jsonl"]);
    fs::write(export.join("keys.jsonl"), history.ledger.key_lines()).unwrap();
    expect(
        history.against("export", &History::new(&["ab"], None), "checkpoint"),
        0,
        &["acme: 2 entries, without its first 1"],
    );
    expect(history.against("export", &History::new(&["ab"], Some((0, 0))), "archive"), 11, &["different root"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn one_history_never_diverges_and_a_rollback_of_the_tenant_is_never_confirmed(
        shared in prop::collection::vec("a[ab]{0,3}", 1..3),
        lost in prop::collection::vec("[ab]{0,3}a[ab]{0,3}", 1..3),
        replaced in prop::collection::vec("b{0,12}a[ab]{0,3}", 1..3),
        shift in prop::sample::select(vec![0, 5_000_000]),
    ) {
        let spans = |rest: &[String], fork| History::new(&Vec::from_iter(shared.iter().chain(rest).map(String::as_str)), fork);
        let (older, kept, forked) = (spans(&[], None), spans(&lost, None), spans(&replaced, Some((shared.len(), shift))));
        for kind in KINDS {
            for record in RECORDS {
                for (code, output) in [older.against(kind, &kept, record), kept.against(kind, &older, record)] {
                    prop_assert!([0, 12].contains(&code), "{kind}, {record}: {output}");
                }
                let (code, output) = forked.against(kind, &kept, record);
                let is_refused = code == 11 || (record != "archive" && (code == 12 || output.contains(UNCONFIRMED)));
                prop_assert!(is_refused, "{kind}, {record}: {output}");
            }
        }
    }
}

//! `--state`: a verification that continues from the last one finds what a full one finds in the new spans.

use std::fs;

use assent_ledger::keys::{Role, cosigner_key_name};
use tempfile::TempDir;

use crate::support::aged::{AgedArchive, DAY, PAST};
use crate::support::command::{run, text};
use crate::support::files::flip;
use crate::support::ledger_builder::*;
use crate::support::report::expect;
use crate::support::world::{VERSIONS, World, until, world};

/// The auditor's own directory.
pub struct Auditor(TempDir);

impl Auditor {
    pub fn new() -> Auditor {
        Auditor(TempDir::new().unwrap())
    }

    pub fn verify(&self, archive: &TempDir, options: &[&str]) -> (u8, String) {
        run(archive.path(), &[&["--state", text(&self.0.path().join("state"))], options].concat())
    }

    fn state(&self) -> Vec<u8> {
        fs::read(self.0.path().join("state")).unwrap()
    }
}

fn grow(world: &mut World) {
    traffic(&mut world.ledger, 7);
    world.spans.push(world.ledger.seal(world.dir.path()));
}

#[test]
fn only_new_spans_are_read_and_the_verdict_says_so() {
    for (version, is_view) in VERSIONS.into_iter().flat_map(|version| [(version, false), (version, true)]) {
        let (mut w, auditor, whole) = (world(version), Auditor::new(), Auditor::new());
        let id = w.ledger.opaque_of("acme").to_string();
        let view = if is_view { vec!["--tenant", &id] } else { Vec::new() };
        expect(auditor.verify(&w.dir, &view), 0, &["verified     entries 0 to", "no external record confirms it"]);
        let unread = format!("entries before {} were not reread", w.end(2));
        expect(auditor.verify(&w.dir, &view), 0, &[&unread, "in 0 spans"]);
        // A key that was endorsed before the saved state is retired after it.
        w.ledger.retire(Role::Cosigner, &cosigner_key_name(&origin(), NODES[2]), &cosigner_key(2), w.end(2) + 1);
        grow(&mut w);
        expect(auditor.verify(&w.dir, &view), 0, &[&unread, &format!("entries {} to {}", w.end(2), w.end(3))]);
        grow(&mut w);
        expect(whole.verify(&w.dir, &view), 0, &["in 5 spans"]);
        flip(&w.spans[0].join("leaves"), 5);
        expect(auditor.verify(&w.dir, &view), 0, &["in 1 span,"]);
        expect(run(w.dir.path(), &view), 10, &[]);
        w.ledger.cosigned_by = vec![0, 2];
        grow(&mut w);
        assert_eq!(auditor.verify(&w.dir, &view), whole.verify(&w.dir, &view));
        expect(auditor.verify(&w.dir, &view), 14, &["key-outside-interval"]);
    }
}

#[test]
fn a_fork_a_cut_and_a_stale_archive_fail_and_leave_the_state() {
    let (mut w, auditor) = (world(2), Auditor::new());
    assert_eq!(auditor.verify(&w.dir, &[]).0, 0);
    let saved = auditor.state();
    for lengths in [&[10][..], &[10, 4], &[3, 20], &[25]] {
        let dir = TempDir::new().unwrap();
        let mut fork = until(dir.path(), 2, 2);
        expect(auditor.verify(&dir, &[]), 12, &["tail-cut"]);
        fork.time += 9;
        for length in lengths {
            traffic(&mut fork, *length);
            fork.seal(dir.path());
        }
        expect(auditor.verify(&dir, &[]), 11, &["DIVERGED"]);
    }
    grow(&mut w);
    expect(auditor.verify(&w.dir, &["--as-of", "2999-01-01"]), 12, &["was due by"]);
    flip(&w.spans[3].join("pack-0"), 900);
    let first_line = |(_, output): (u8, String)| output.lines().next().unwrap().to_owned();
    assert_eq!(first_line(auditor.verify(&w.dir, &[])), first_line(run(w.dir.path(), &[])));
    assert_eq!(auditor.state(), saved);
}

#[test]
fn earlier_records_and_other_options_are_never_skipped() {
    let (mut w, auditor) = (world(2), Auditor::new());
    assert_eq!(auditor.verify(&w.dir, &[]).0, 0);
    grow(&mut w);
    expect(
        auditor.verify(&w.dir, &["--known-checkpoint", text(&w.known(0))]),
        0,
        &["in 1 span,", "agree at size 18, "],
    );
    expect(
        auditor.verify(&w.dir, &["--receipt", text(&w.receipt(9))]),
        0,
        &["everything was reread", "1 of 1 receipts"],
    );
    expect(auditor.verify(&w.dir, &["--tenant", &w.ledger.opaque_of("acme").to_string()]), 0, &["in 4 spans"]);
    expect(auditor.verify(&w.dir, &[]), 0, &["in 4 spans"]);
    let mut other = World::of(Ledger { kernel_version: 2, ..Ledger::new(origin()) });
    other.ledger.time += 9;
    traffic(&mut other.ledger, 2);
    grow(&mut other);
    expect(auditor.verify(&w.dir, &["--known-checkpoint", text(&other.known(0))]), 11, &[]);
}

#[test]
fn the_state_is_bound_to_its_root_key_and_ledger_and_kept_outside_the_archive() {
    let (w, auditor) = (world(2), Auditor::new());
    assert_eq!(auditor.verify(&w.dir, &[]).0, 0);
    expect(auditor.verify(&w.dir, &["--root-key", &log_key().public().to_string()]), 2, &["a different root key"]);
    let mut other = World::of(Ledger::new("assent.example/other".parse().unwrap()));
    grow(&mut other);
    expect(auditor.verify(&other.dir, &[]), 2, &["saved for the ledger assent.example/test"]);
    expect(run(w.dir.path(), &["--state", text(&w.spans[0].join("state"))]), 2, &["outside the archive"]);
    flip(&auditor.0.path().join("state"), 700);
    expect(auditor.verify(&w.dir, &[]), 2, &["damaged"]);
}

#[test]
fn a_backdated_history_cannot_pass_off_the_saved_state_or_the_copy_as_expired() {
    let (kept, auditor) = (AgedArchive::new(PAST + 100 * DAY).days(2, 2, 4).world, Auditor::new());
    assert_eq!(auditor.verify(&kept.dir, &[]).0, 0);
    let backdated = AgedArchive::new(PAST).days(10, 2, 4).world;
    backdated.delete_spans(0..4);
    expect(auditor.verify(&backdated.dir, &[]), 11, &["was cosigned after"]);
    expect(run(backdated.dir.path(), &["--archive", text(kept.dir.path())]), 11, &["was cosigned after"]);
}

#[test]
fn it_continues_while_earlier_spans_expire() {
    let (mut archive, auditor) = (AgedArchive::new(PAST).days(10, 2, 4), Auditor::new());
    archive.world.delete_spans(0..4);
    for day in 4..8 {
        let (code, output) = auditor.verify(&archive.world.dir, &[]);
        assert!(code == 0 && output.contains("not reread") == (day > 4), "{output}");
        archive = archive.days(1, 2, 4);
        archive.world.delete_spans(day..day + 1);
    }
    archive.world.delete(13..14, "pack-2");
    expect(auditor.verify(&archive.world.dir, &[]), 12, &["must be retained"]);
}

//! Expired packs and spans may be missing. Nothing else may, even if the log key signs it.

use std::fs;

use assent_ledger::archive::{Base, SpanMap};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::keys::{Role, cosigner_key_name};
use assent_ledger::tree::Frontier;
use assent_verifier::show::{self, Task, Wanted};
use assent_verifier::{Kind, Options, Report, Verdict, verify};

use crate::support::aged::{AgedArchive, DAY, PAST};
use crate::support::files::flip;
use crate::support::ledger_builder::*;
use crate::support::world::{World, expect};

/// Ten days. `pack-2` has expired in spans 0 to 7, `pack-4` in 0 to 5, and the shared objects in 0 to 3.
fn ten_days() -> World {
    AgedArchive::new(PAST).days(10, 2, 4).world
}

/// The reports on the whole archive and on the view of `acme`.
fn both_views(world: &World) -> [Report; 2] {
    [None, Some(world.ledger.opaque_of("acme"))].map(|tenant| verify(&Options { tenant, ..world.options() }).unwrap())
}

/// Verifies against the checkpoint of a span of `source`, and the receipt of one of its entries.
fn against(world: &World, source: &World, span: usize) -> Report {
    let (known_checkpoints, receipts) = (vec![source.known(span)], vec![source.receipt(source.seqs(span, "acme")[0])]);
    verify(&Options { known_checkpoints, receipts, ..world.options() }).unwrap()
}

#[track_caller]
fn says(report: &Report, verdict: Verdict, text: &str) {
    assert!(report.verdict == verdict && report.to_text().contains(text), "{text}: {}", report.to_text());
}

#[test]
fn expired_packs_are_one_notice_and_kept_records_are_still_compared() {
    let world = ten_days();
    assert_eq!(world.verify().coverage.expired.entries, 0);
    world.delete(0..3, "pack-2");
    world.delete(4..8, "pack-2");
    for report in both_views(&world) {
        says(&report, Verdict::Valid, "pack-2 is missing from 7 spans");
        assert_eq!(report.coverage.expired.entries, 14);
    }
    let report = against(&world, &world, 1);
    assert_eq!((report.coverage.anchors.len(), report.coverage.receipts.confirmed), (1, 1));
    assert_eq!(Vec::from_iter(report.coverage.expired.tenants.values().copied()), [world.end(7)]);
    assert!(report.to_json().contains(r#""expired":{"entries":"14""#));
    let fork = against(&world, &AgedArchive::new(PAST + 1).days(2, 2, 4).world, 1);
    says(&fork, Verdict::Diverged, "receipt-contradicts");
    says(&fork, Verdict::Diverged, "checkpoint-contradicts");
}

#[test]
fn damage_next_to_an_expired_pack_is_found() {
    for (object, at) in [("leaves", 40), ("pack-4", 200), ("map", 120)] {
        let world = ten_days();
        world.delete(0..8, "pack-2");
        flip(&world.spans[1].join(object), at);
        let report = world.verify();
        assert_eq!((report.verdict, report.coverage.size), (Verdict::Invalid, world.end(0)), "{}", report.to_text());
        assert!(report.findings.iter().all(|finding| finding.kind.verdict() != Verdict::Incomplete));
    }
}

#[test]
fn a_pack_is_needed_until_its_class_has_ended_by_both_clocks() {
    let future = PAST + 73_048 * DAY;
    for (start, class, span, date) in [
        (PAST, 2, 8, "pack-2 must be retained until 2020-01-11"),
        (future, 2, 0, "pack-2 must be retained until 2220-01-03"),
        (PAST, 0, 9, "pack-0 must be retained permanently"),
    ] {
        let world = AgedArchive::new(start).days(10, class, 2 * class).world;
        world.delete(span..span + 1, &format!("pack-{class}"));
        both_views(&world).iter().for_each(|report| says(report, Verdict::Incomplete, date));
    }
}

#[test]
fn verification_resumes_at_a_base_whichever_object_goes_first() {
    for object in ["manifest", "checkpoint", "leaves", "map", "pack-6"] {
        for (span, base) in [(0, 2), (2, 4)] {
            let world = ten_days();
            world.delete(span..span + 1, object);
            world.delete(0..6, "pack-4");
            for report in both_views(&world) {
                says(&report, Verdict::Valid, "spans-expired");
                assert_eq!(report.coverage.expired.gaps.first(), Some(&(world.start(span)..world.start(base))));
            }
        }
    }
}

#[test]
fn the_report_names_what_a_gap_leaves_unchecked() {
    let world = ten_days();
    world.delete_spans(0..3);
    let report = against(&world, &world, 1);
    let verified = format!("entries {} to {} exclusive in 6 spans", world.start(4), world.end(9));
    for text in [&verified, "known-1 of size", "1 receipt, for entries", "0 of 1 receipts confirmed"] {
        says(&report, Verdict::Valid, text);
    }
    assert_eq!(against(&world, &world, 3).coverage.anchors, [world.start(4)]);
    assert_eq!(against(&world, &world, 4).coverage.receipts.confirmed, 1);
    let other_key = verify(&Options::new(world.dir.path(), log_key().public())).unwrap();
    says(&other_key, Verdict::Untrusted, "root-key-mismatch");

    let task = Task { options: Box::new(world.options()), wanted: Wanted::default(), json: true };
    let (mut out, mut notices) = (Vec::new(), Vec::new());
    assert_eq!(show::run_with_notices(&task, &mut out, &mut notices).unwrap(), 0);
    assert_eq!(String::from_utf8(out).unwrap().lines().count() as u64, world.end(9) - world.start(4));
    assert!(String::from_utf8(notices).unwrap().contains("expired entries are not shown"));
}

#[test]
fn remaining_leaf_hashes_link_a_gap() {
    let world = ten_days();
    ["pack-2", "pack-4", "pack-6"].iter().for_each(|pack| world.delete(0..4, pack));
    let report = against(&world, &world, 1);
    says(&report, Verdict::Valid, "only their leaf hashes were checked");
    assert_eq!((report.coverage.anchors.len(), report.coverage.receipts.confirmed), (1, 1));
    flip(&world.spans[2].join("leaves"), 0);
    expect(&world.verify(), Verdict::Invalid, Kind::RootMismatch, 0);
}

#[test]
fn a_gap_may_follow_permanent_spans_but_not_include_them() {
    let world = AgedArchive::new(PAST).days(2, 0, 0).days(8, 2, 4).world;
    world.delete_spans(2..4);
    both_views(&world).iter().for_each(|report| says(report, Verdict::Valid, "continue those before"));
    world.delete_spans(1..2);
    both_views(&world).iter().for_each(|report| says(report, Verdict::Incomplete, "must be retained permanently"));
}

#[test]
fn spans_that_are_deleted_early_are_missing() {
    let world = ten_days();
    world.delete_spans(0..7);
    says(&world.verify(), Verdict::Incomplete, "must be retained until 2020-01-12");
    // Shortening a class does not release earlier spans.
    let world = AgedArchive::new(PAST).days(2, 2, 30).days(8, 1, 1).world;
    world.delete_spans(0..4);
    says(&world.verify(), Verdict::Incomplete, "must be retained until 2020-02-01");
}

#[test]
fn the_log_key_cannot_shorten_a_class() {
    let world = AgedArchive::new(PAST).days(2, 20, 30).days(8, 1, 1).world;
    let mut lines = world.map(1).tenants().to_vec();
    lines.iter_mut().filter_map(|line| line.parts.as_mut()).filter(|it| it.days == 20).for_each(|it| it.days = 1);
    fs::write(world.spans[1].join("map"), SpanMap::new(lines).unwrap().to_string()).unwrap();
    world.delete(1..2, "pack-20");
    world.sign_manifest(1);
    expect(&world.verify(), Verdict::Invalid, Kind::ManifestAltered, world.start(1));
    // The span that records the genuine manifest has expired.
    world.delete_spans(2..4);
    expect(&world.verify(), Verdict::Incomplete, Kind::ObjectMissing, world.start(1));
}

#[test]
fn an_altered_base_fails_with_and_without_its_history() {
    let edits: [fn(&mut Base); 6] = [
        |base| base.last = Hash([1; 32]),
        |base| base.tenants.iter_mut().for_each(|tenant| tenant.count += 1),
        |base| base.tenants.retain(|tenant| tenant.last == base.last),
        |base| base.keys.truncate(1),
        |base| base.genesis.quorum = 1,
        |base| {
            let (size, roots) = base.frontier.to_parts();
            base.frontier = Frontier::from_parts(size, vec![Hash([1; 32]); roots.len()]).unwrap();
        },
    ];
    for edit in edits {
        let world = ten_days();
        world.edit_base(4, edit);
        expect(&world.verify(), Verdict::Invalid, Kind::BaseMismatch, world.start(4));
        world.delete_spans(0..4);
        for report in both_views(&world) {
            assert!(report.verdict != Verdict::Valid && report.coverage.spans == 0, "{}", report.to_text());
        }
    }
}

#[test]
fn a_base_cannot_undo_a_retirement_or_skip_entries_of_its_span() {
    let mut archive = AgedArchive::new(PAST);
    archive.world.ledger.retire(Role::Cosigner, &cosigner_key_name(&origin(), NODES[2]), &cosigner_key(2), 5);
    let world = archive.days(10, 2, 4).world;
    world.delete_spans(1..4);
    let first = &world.ledger.leaves[world.seqs(4, "acme")[0] as usize];
    let id = world.ledger.opaque_of("acme");
    world.edit_base(4, |base| base.tenants.iter_mut().find(|it| it.id == id).unwrap().last = first.hash);
    says(&world.verify(), Verdict::Invalid, "entries of its own span");
    world.edit_base(4, |base| drop(base.keys.pop()));
    says(&world.verify(), Verdict::Invalid, "omits a known key or retirement");
}

#[test]
fn a_marker_is_compared_with_the_classes_before_it() {
    let mut archive = AgedArchive::new(PAST).days(2, 2, 30);
    archive.retention[0].until = Some(Time(PAST + 29 * DAY));
    let world = archive.days(1, 2, 30).world;
    expect(&world.verify(), Verdict::Invalid, Kind::SealMismatch, world.end(2) - 2);
}

#[test]
fn a_backdated_fork_cannot_hide_kept_records_in_a_gap() {
    let (fork, genuine) = (ten_days(), AgedArchive::new(PAST + 100 * DAY).days(2, 2, 4).world);
    fork.delete_spans(0..4);
    let report = against(&fork, &genuine, 1);
    says(&report, Verdict::Diverged, "checkpoint-contradicts");
    says(&report, Verdict::Diverged, "receipt-contradicts");
}

#[test]
fn a_base_of_another_history_does_not_continue_this_one() {
    let (world, fork) = (ten_days(), AgedArchive::new(PAST + 1).days(3, 2, 4).world);
    (0..3).for_each(|span| crate::support::files::copy(&fork.spans[span], &world.spans[span]));
    fs::copy(fork.base(2), world.base(2)).unwrap();
    world.delete_spans(3..4);
    expect(&world.verify(), Verdict::Diverged, Kind::ConsistencyBroken, world.start(4));
}

#[test]
fn a_base_that_is_missing_early_is_a_notice() {
    let world = ten_days();
    for (span, is_early) in [(2, false), (8, true)] {
        fs::remove_file(world.base(span)).unwrap();
        let report = world.verify();
        assert_eq!((report.verdict, report.to_text().contains("base-missing")), (Verdict::Valid, is_early));
    }
}

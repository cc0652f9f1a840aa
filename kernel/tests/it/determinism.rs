//! Two programs of two builds, one as tests are built and one optimised and with the checks of a release, one without snapshots and one with them, write the
//! same ledger byte for byte.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command as Process;

use crate::support::Dice;
use crate::support::origin;
use crate::support::random::{COMMANDS, FIXED, SEEDS};
use assent_kernel::command::{Batch, Command};
use assent_kernel::event::EventBody;

#[path = "../programs/apply.rs"]
#[allow(dead_code, reason = "the program's own `main` is not called here")]
mod apply;

/// Commands as the program reads them, cut into batches of uneven sizes.
fn batches(commands: &[Command]) -> Vec<u8> {
    let mut dice = Dice(11);
    let mut bytes = Vec::new();
    let mut left = commands;
    while !left.is_empty() {
        let (batch, rest) = left.split_at((1 + dice.below(16) as usize).min(left.len()));
        let encoded = Batch { commands: batch.to_vec() }.encode();
        bytes.extend_from_slice(&u32::try_from(encoded.len()).unwrap().to_be_bytes());
        bytes.extend_from_slice(&encoded);
        left = rest;
    }
    bytes
}

/// The optimised program: the one that `make dist` names, or else one that is built here, so that other tests run meanwhile.
fn released() -> PathBuf {
    if let Some(program) = std::env::var_os("ASSENT_KERNEL_PROGRAM") {
        return program.into();
    }
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap();
    let profile = std::env::var("ASSENT_KERNEL_PROFILE").unwrap_or_else(|_| "quick-release".to_owned());
    let status = Process::new(env!("CARGO"))
        .args(["build", "--quiet", "--profile", &profile, "--package", "assent-kernel", "--bin", "apply"])
        .arg("--manifest-path")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml"))
        .arg("--target-dir")
        .arg(target)
        .status()
        .unwrap();
    assert!(status.success(), "building the released program failed");
    target.join(profile).join("apply")
}

/// What this build, in this process, makes of the batches.
fn here(batches: &[u8]) -> String {
    let mut out = Vec::new();
    apply::apply(batches, &origin(), 0, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

fn run(program: &Path, file: &Path, more: &[&str]) -> String {
    let output = Process::new(program).arg(file).arg(origin().as_str()).args(more).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn builds_processes_and_snapshots_make_no_difference() {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let released = released();
    let mut kinds = BTreeSet::new();
    for (seed, world) in SEEDS.into_iter().zip(FIXED.iter()) {
        assert!(world.sent.len() >= 2_000);
        let file = dir.join(format!("commands-{seed}.bin"));
        let bytes = batches(&world.sent);
        fs::write(&file, &bytes).unwrap();
        let tested = here(&bytes);
        assert_same(&tested, &run(&released, &file, &["--snapshot-every", "7"]), seed);
        // What was compared is what the worlds consist of, and that is everything (`every_command`), with every verdict.
        for line in [" allow ", " deny ", " escalate ", " compute ", "refused ", "recorded "] {
            assert!(tested.contains(line), "no {line:?} among the {COMMANDS} commands of seed {seed}");
        }
        let types = tested.lines().filter_map(|line| line.split(' ').nth(1)).map(str::to_owned);
        kinds.extend(types.filter(|text| text.contains('.')));
        let entries =
            tested.lines().filter(|line| line.split(' ').nth(1).is_some_and(|kind| kind.contains('.'))).count();
        println!("seed {seed}: {} commands, {entries} entries, the same in both builds", world.sent.len());
    }
    let made = EventBody::KINDS.iter().filter(|kind| kinds.contains(**kind)).count();
    assert_eq!(made, EventBody::KINDS.len(), "{kinds:?}");
}

/// Says where they differ: the whole would be thousands of lines.
fn assert_same(tested: &str, released: &str, seed: u64) {
    let first = tested.lines().zip(released.lines()).enumerate().find(|(_, (a, b))| a != b);
    assert_eq!(first, None, "seed {seed}: repeat with: cargo test -p assent-kernel --test it determinism");
    assert_eq!(tested.len(), released.len(), "seed {seed}: one says more than the other");
}

/// The same check must find a replica that has taken two commands in another order.
#[test]
fn another_order_is_noticed() {
    let mut swapped = FIXED[0].sent.clone();
    let right = here(&batches(&swapped));
    // These two register one credential each, for the agent and for the whole tenant: either order is recorded, and gives the same set of records.
    swapped.swap(4, 5);
    let wrong = here(&batches(&swapped));
    assert_ne!(right.lines().last(), wrong.lines().last(), "another order must give another root");
}

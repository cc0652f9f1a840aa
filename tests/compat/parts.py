"""The comparisons. Each takes the trees of the release and of the new code, and returns the breaking changes."""

import json
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import cli
import griffe

HERE = Path(__file__).resolve().parent
FROZEN = ["testdata/vectors", "testdata/stored", "testdata/evidence", "testdata/backups"]
# The exit status with which buf and cargo-semver-checks report findings, as opposed to their own failure.
FINDINGS = 100


def output(*command: str | Path, cwd: Path | None = None, env: dict[str, str] | None = None) -> str:
    done = subprocess.run(command, cwd=cwd, env=os.environ | (env or {}), capture_output=True, text=True)
    if done.returncode != 0 and not (done.returncode == FINDINGS and done.stdout):
        raise SystemExit(f"{done.stdout}{done.stderr}compat: {' '.join(map(str, command))} failed")
    return done.stdout


def vectors(old: Path, new: Path) -> set[str]:
    """Released files stay as they are, except that JSON files may gain lines."""

    def lines(data: bytes) -> list[bytes]:
        # Appending to a JSON array adds a comma to the previous line.
        return [line.rstrip(b",") for line in data.splitlines()]

    changes = set()
    for file in (file for directory in FROZEN for file in (old / directory).rglob("*")):
        name = file.relative_to(old)
        if file.is_dir() or file.suffix in (".md", ".sh", ".c"):
            continue
        if not (new / name).is_file():
            changes.add(f"{name} was removed")
        elif (before := file.read_bytes()) != (after := (new / name).read_bytes()):
            if file.suffix not in (".json", ".jsonl"):
                changes.add(f"{name} was changed")
                continue
            # `in` consumes the iterator, so the order of the lines counts too.
            remaining = iter(lines(after))
            if lost := next((number for number, line in enumerate(lines(before), 1) if line not in remaining), None):
                changes.add(f"{name}: released line {lost} was changed or removed")
    return changes


def protobuf(old: Path, new: Path) -> set[str]:
    found = output("buf", "breaking", new / "proto/proto", "--against", old / "proto/proto", "--error-format=json")
    return {json.loads(line)["message"] for line in found.splitlines()}


def python(old: Path, new: Path) -> set[str]:
    before, after = (
        griffe.load("assent_ledger", search_paths=[tree / "sdk/python/src"], allow_inspection=False)
        for tree in (old, new)
    )
    changes = set()
    for change in griffe.find_breaking_changes(before, after):
        # griffe compares the source text of an attribute's value, which any refactoring changes.
        if change.kind is not griffe.BreakageKind.ATTRIBUTE_CHANGED_VALUE:
            names = {value.name for value in (change.old_value, change.new_value) if type(value) is griffe.Parameter}
            changes.add(f"{change.obj.path}{''.join(f'({name})' for name in names)}: {change.kind.value}")
    return changes


def typescript(old: Path, new: Path) -> set[str]:
    entries = (tree / "sdk/typescript/src/index.ts" for tree in (old, new))
    return set(output("node", HERE / "declarations.cjs", *entries).splitlines())


def rustdoc(tree: Path, destination: Path) -> None:
    """Moves the rustdoc JSON of a workspace's libraries to `destination`.

    One `cargo doc` in the usual target directory shares build scripts and dependencies with other builds. Left to itself,
    cargo-semver-checks would compile them, and RocksDB, for each crate.
    """
    target = Path(os.environ.get("CARGO_TARGET_DIR", HERE.parents[1] / "target")).resolve()
    # Cargo tells copies of a workspace apart only by the path of this wrapper.
    wrapper = destination.with_suffix(".wrapper")
    wrapper.write_text('#!/bin/sh\nexec "$@"\n')
    wrapper.chmod(0o755)
    env = {
        "CARGO_TARGET_DIR": str(target),
        "RUSTC_WORKSPACE_WRAPPER": str(wrapper),
        "RUSTDOC": str(HERE / "rustdoc-json.sh"),
        # Nothing is linked, so neither librocksdb-sys nor node/build.rs needs to compile RocksDB.
        "ROCKSDB_LIB_DIR": os.environ.get("ROCKSDB_LIB_DIR", str(HERE.parents[1] / "target/rocksdb")),
        "ASSENT_ROCKSDB_DIR": "",
    }
    for stale in target.glob("doc/assent_*.json"):
        stale.unlink()
    selection = ["--workspace", "--lib", "--features=assent-verifier/replay"]
    # With the release's own environment, build scripts would run again and invalidate the work tree's programs.
    config = f"--config={HERE.parents[1] / '.cargo/config.toml'}"
    output("cargo", config, "doc", "--locked", "--no-deps", *selection, cwd=tree, env=env)
    output("rm", "-rf", destination)
    partial = target / "doc/compat"
    partial.mkdir(exist_ok=True)
    for file in target.glob("doc/assent_*.json"):
        file.rename(partial / file.name)
    output("mv", partial, destination)


def reveal_released_paths(file: Path) -> None:
    """Removes `#[doc(hidden)]` from re-exports and from a crate's `compat` module.

    cargo-semver-checks takes a hidden path for a removed one, and does not protect one that the baseline hides.
    These are only kept out of the documentation.
    """
    crate = json.loads(file.read_bytes())
    changed = False
    for item in crate["index"].values():
        source = Path((item["span"] or {}).get("filename", ""))
        if "use" in item["inner"] or source.stem == "compat" or source.parent.name == "compat":
            shown = [attribute for attribute in item["attrs"] if "doc(hidden)" not in json.dumps(attribute)]
            changed |= shown != item["attrs"]
            item["attrs"] = shown
    if changed:
        file.write_text(json.dumps(crate))


def rust(old: Path, new: Path) -> set[str]:
    # The JSON format depends on the toolchain.
    before = old.with_name(f"{old.name}-rustdoc-{output('rustc', '--version').split()[1].replace('.', '-')}")
    after = old.with_name("new-rustdoc")
    if not before.is_dir():
        rustdoc(old, before)
    rustdoc(new, after)
    unshipped = {"assent_benches", "assent_chaos_tests", "assent_fleet_demo", "assent_testkit"}
    crates = sorted({file.stem for file in before.iterdir()} - unshipped)
    assert crates, f"no rustdoc JSON in {before}"
    changes = set()
    for crate in crates:
        baseline, current = before / f"{crate}.json", after / f"{crate}.json"
        if not current.exists():
            changes.add(f"{crate} was removed")
        elif baseline.read_bytes() != current.read_bytes():
            reveal_released_paths(baseline)
            reveal_released_paths(current)
            files = [f"--baseline-rustdoc={baseline}", f"--current-rustdoc={current}"]
            report = output("cargo-semver-checks", "semver-checks", "--release-type=minor", "--color=never", *files)
            changes |= {f"{crate}: {change}" for change in semver_failures(report)}
    return changes


def semver_failures(report: str) -> set[str]:
    """The items in cargo-semver-checks' report, without their source locations, so that an exception survives edits."""
    failures = set()
    for lint, items in re.findall(r"^--- failure (\w+):.*?^Failed in:\n(.*?)(?=^--- |\Z)", report, re.M | re.S):
        for item in filter(str.strip, items.splitlines()):
            failures.add(f"{lint}: " + re.sub(r",?( previously)? (in|at)( file)? \S+:\d+", "", item.strip()))
    assert failures or "--- failure" not in report, report
    return failures


PARTS: dict[str, Callable[[Path, Path], set[str]]] = {
    "vectors": vectors,
    "protobuf": protobuf,
    "cli": cli.changes,
    "python": python,
    "typescript": typescript,
    "rust": rust,
}

"""Negative controls: each part must report deliberate breaks in a temporary copy of the release, and no compatible change."""

import os
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from cli import HIDDEN
from parts import PARTS, output


@dataclass(frozen=True)
class Edit:
    """Replaces the first `old` in `file`. `report` is a part of the expected change, or empty if the edit is compatible."""

    name: str
    file: str
    old: str
    new: str
    report: str = ""


KERNEL = "testdata/vectors/kernel"
PROTO = "proto/proto/assent/v1/approvals.proto"
PYTHON = "sdk/python/src/assent_ledger/client.py"
TYPESCRIPT = "sdk/typescript/src/assent.ts"
CLI, PROGRAMS = "docs/reference/cli.md", "docs/reference/programs.md"
WAIT = "waitForApproval(approvalId: string, options?: WaitOptions)"

RELEASED_PATHS = "mod compat { pub mod old { pub use crate::new::{kept, lost}; } }\n#[doc(hidden)] pub use compat::*;"
FORMER_PATH = "#[doc(hidden)] pub use current as former;"
EDITS = {
    "vectors": [
        Edit("changed vector", f"{KERNEL}/numbers.jsonl", '"pending"', '"waiting"', "numbers.jsonl: released line 1"),
        Edit("changed archive", "testdata/stored/1.tar.gz", "", "x", "1.tar.gz was changed"),
        Edit("added vector", f"{KERNEL}/heads.jsonl", "\n", '\n{"name":"new"}\n'),
    ],
    "protobuf": [
        Edit("renumbered field", PROTO, "approval_id = 2;", "approval_id = 99;", '"2" with name "approval_id"'),
        Edit("added field", PROTO, "tell_agent = 7;", "tell_agent = 7; string added = 98;"),
    ],
    # The binaries cannot be edited, so these edit the release instead: what it gains, the binaries have lost.
    "cli": [
        Edit("removed flag", CLI, "- `--preset", "- `--gone X`: x\n- `--preset", "init --gone was removed"),
        Edit("removed short flag", CLI, "`--json`:", "`-j, --json`:", "assent -j was removed"),
        Edit("removed value", CLI, "Values: `python`", "Values: `python`, `cobol`", "no longer accepts cobol"),
        Edit("removed command", CLI, "### assent init", "### assent gone\n### assent init", "gone was removed"),
        Edit("removed alias", HIDDEN, "", "assent calls --gone x\n", "--gone x is no longer accepted"),
        Edit("removed verifier flag", PROGRAMS, "  --quiet", "  --gone  x\n  --quiet", "verify --gone was removed"),
        Edit("newly required flag", PROGRAMS, " --config <CONFIG>\n", "\n", "run --config is now required"),
        Edit("changed default", PROGRAMS, "[default: 7400]", "[default: 1]", "--port no longer defaults to 1"),
        Edit("flag that became an alias", PROGRAMS, "--data-dir <DIR>", "--data <DIR>"),
    ],
    "python": [
        Edit("removed argument", PYTHON, '"local", *, patience: float = 15.0,', '"local", *,', "local(patience)"),
        Edit("added optional argument", PYTHON, "def run(self, run_id: str", "def run(self, run_id: str, new: int = 0"),
    ],
    "typescript": [
        Edit("changed signature", TYPESCRIPT, WAIT, WAIT.replace("string", "number"), "waitForApproval(1): string"),
        Edit("removed optional parameter", TYPESCRIPT, ", options?: WaitOptions)", ")", "waitForApproval(2) was"),
        Edit("removed export", "sdk/typescript/src/index.ts", "ApprovalStatus, ", "", "export ApprovalStatus was"),
        Edit("added method", TYPESCRIPT, "export class Assent {", "export class Assent { added(x: number): void {}"),
        Edit("added optional parameter", TYPESCRIPT, "Status(approvalId: string", "Status(approvalId: string, x?: 1"),
    ],
    "rust": [
        Edit("a version that permits breaking changes", "Cargo.toml", '"0.1.0"', '"0.2.0"'),
        Edit("the same in the lock file", "Cargo.lock", '"0.1.0"', '"0.2.0"'),
        Edit(
            "removed function", "src/lib.rs", "pub fn gone() {}", "pub fn added() {}", "function assent_verifier::gone"
        ),
        Edit("added variant", "src/lib.rs", "{ Old }", "{ Old, New }", "variant Kind:New"),
        Edit("moved module", "src/lib.rs", "pub mod old {", f"{RELEASED_PATHS}\npub mod new {{"),
        Edit("moved function without its old path", "src/lib.rs", "new::{kept, lost}", "new::kept", "old::lost"),
        Edit("removed former path", "src/lib.rs", FORMER_PATH, "", "function assent_verifier::former"),
        Edit("hidden function", "src/lib.rs", "pub fn shown", "#[doc(hidden)] pub fn shown", "function shown"),
    ],
}
COPIED = {
    "vectors": [KERNEL, "testdata/stored"],
    "protobuf": ["proto/proto"],
    "cli": ["docs/reference"],
    "python": ["sdk/python/src"],
    "typescript": ["sdk/typescript/src"],
}


def small_crate(tree: Path) -> None:
    """A stand-in for the workspace, which takes minutes. It has the feature that the comparison selects."""
    (tree / "src").mkdir(parents=True)
    module = "pub mod old { pub fn kept() {} pub fn lost() {} }\npub fn current() {}\n" + FORMER_PATH
    (tree / "src/lib.rs").write_text("pub fn gone() {}\npub enum Kind { Old }\npub fn shown() {}\n" + module)
    package = '[package]\nname = "assent-verifier"\nversion = "0.1.0"\nedition = "2024"\n'
    (tree / "Cargo.toml").write_text(f"{package}[features]\nreplay = []\n[workspace]\n")
    output("cargo", "generate-lockfile", "--offline", cwd=tree)


def run(part: str, release: Path) -> list[str]:
    """Returns the names of the detected breaks, or exits if the part reports anything else."""
    with tempfile.TemporaryDirectory() as scratch, patch.dict(os.environ, CARGO_TARGET_DIR=f"{scratch}/target"):
        original, edited = Path(scratch, "original"), Path(scratch, "edited")
        if part == "rust":
            small_crate(original)
        for directory in COPIED.get(part, []):
            shutil.copytree(release / directory, original / directory)
        shutil.copytree(original, edited)
        for edit in EDITS[part]:
            file = edited / edit.file
            file.parent.mkdir(parents=True, exist_ok=True)
            content = file.read_bytes() if file.exists() else b""
            assert edit.old.encode() in content, f"the control '{edit.name}' no longer matches {edit.file}"
            file.write_bytes(content.replace(edit.old.encode(), edit.new.encode(), 1))
        changes = PARTS[part](*((edited, original) if part == "cli" else (original, edited)))
    breaks = [edit for edit in EDITS[part] if edit.report]
    missed = [edit.name for edit in breaks if not any(edit.report in change for change in changes)]
    if missed or len(changes) != len(breaks):
        raise SystemExit(f"compat: the {part} check is faulty: it missed {missed} and reported {sorted(changes)}")
    return [edit.name for edit in breaks]

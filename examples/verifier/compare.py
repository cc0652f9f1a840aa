"""Holds the second verifier to the verdicts of `assent-verify`: compare.py PROGRAMS

Both read the archives of stored ledgers, whole and after every change that a copy can suffer: each file altered, cut, longer or missing, spans missing
or in another's place, something put beside them, other keys.
They also read a node's archive from 2020 while its objects expire.
"""

import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
STORED = HERE.parent.parent / "testdata" / "stored"
EXPIRY = HERE.parent.parent / "testdata" / "expiry" / "archive.tar.gz"
Change = Callable[[Path], object]


def flip(file: Path, copy: Path) -> None:
    data = bytearray((copy / file).read_bytes())
    data[len(data) // 2] ^= 1
    (copy / file).write_bytes(data)


def remove(path: Path, copy: Path) -> None:
    shutil.rmtree(copy / path) if (copy / path).is_dir() else (copy / path).unlink()


def replace(source: Path, target: Path, copy: Path) -> None:
    shutil.copytree(copy / source, copy / target, dirs_exist_ok=True)


def write(file: Path, copy: Path) -> None:
    with (copy / file).open("ab") as open_file:
        open_file.write(b"more")


def changes(worm: Path) -> Iterator[tuple[str, Change, list[str]]]:
    """What is done to a copy, and the options that both are given besides."""
    spans = [path.relative_to(worm) for path in sorted(worm.glob("*/spans*/*-*"))]
    known = ["--known-checkpoint", str(worm / spans[-1] / "checkpoint")]
    yield "nothing", lambda copy: None, known
    yield "another root key", lambda copy: None, ["--root-key", str(worm.parent / "keys/log.pub")]
    yield "an empty folder", shutil.rmtree, []
    yield "a span in another's place", partial(replace, spans[0], spans[1]), []
    ledger, origin = spans[0].parents[1], (worm / spans[0] / "checkpoint").read_text().partition("\n")[0]
    for pin in ([], ["--origin", origin], ["--origin", "other/ledger"], ["--origin", "absent/ledger"]):
        yield f"a second ledger, with {pin}", partial(replace, ledger, Path("other_ledger")), pin
    for span in spans:
        yield f"without {span}", partial(remove, span), []
        yield f"without {span}, whose checkpoint is known", partial(remove, span), known
        yield f"more in {span}", partial(write, span / "more"), []
        yield f"a leftover in {span}", partial(write, span / ".DS_Store"), []
        for file in sorted(path.relative_to(worm) for path in (worm / span).rglob("*") if path.is_file()):
            yield f"a bit in {file}", partial(flip, file), []
            yield f"without {file}", partial(remove, file), []
            yield f"more at the end of {file}", partial(write, file), []


def verdict(command: list[str]) -> tuple[int, str]:
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout.partition("\n")[0] + done.stderr


def expiry_cases(anchors: Path) -> Iterator[tuple[str, list[Change], int]]:
    """Changes to 13 spans, 13 hours apart, with classes of 1, 2 and (for the system) 4 days; and the expected exit code."""
    spans = [path.relative_to(anchors) for path in sorted(anchors.glob("*/spans.2/*"))]
    bases = [path.relative_to(anchors) for path in sorted(anchors.glob("*/bases/*/base")) if path.parent.name >= spans[4].name[21:]]

    def without(name: str, first: int, end: int) -> list[Change]:
        return [partial(remove, span / name) for span in spans[first:end]]

    packs = without("pack-1", 1, 11) + without("pack-2", 1, 9)
    yield "nothing", [], 0
    yield "expired packs", packs, 0
    yield "expired packs, including the system's", packs + without("pack-4", 0, 4), 0
    yield "everything that has expired", packs + without("", 0, 5), 0
    yield "expired spans in the middle", packs + without("", 1, 3), 0
    for name in ("manifest", "checkpoint", "leaves", "map", "pack-4"):
        yield f"an expired {name}", without(name, 0, 1) + without(name, 3, 4), 0
        yield f"an early {name}", without(name, 8, 9), 12
    yield "an early pack", without("pack-1", 1, 12), 12
    yield "early spans", without("", 0, 9), 12
    yield "expired spans without bases", [*without("", 0, 4), partial(remove, bases[0].parent.parent)], 12
    yield "altered hashes of expired packs", [*packs, partial(flip, spans[5] / "leaves")], 10
    yield "altered hashes of expired spans", [*without("pack-4", 0, 4), partial(flip, spans[1] / "leaves")], 10
    yield "an altered base", [partial(flip, bases[0])], 10
    yield "a malformed base to resume at", [*without("", 0, 4), partial(write, bases[0])], 10
    yield "another span's base", [*without("", 0, 4), partial(replace, bases[1].parent, bases[0].parent)], 10


def compare_expiry(verifiers: list[list[str]], folder: Path) -> Iterator[bool]:
    """For each case, whether both verifiers give the expected verdict."""
    with tarfile.open(EXPIRY) as packed:
        packed.extractall(folder)
    anchors, copy = folder / "anchors", folder / "copy"
    known = [f"--known-checkpoint={path}" for path in anchors.glob("*/spans.2/*/checkpoint")]
    for name, steps, expected in expiry_cases(anchors):
        shutil.copytree(anchors, copy)
        for step in steps:
            step(copy)
        found = [verdict([*verifier, str(copy), "--root-key", str(folder / "root.pub"), *known]) for verifier in verifiers]
        agrees = all(code == expected for code, _ in found)
        if not agrees:
            print(f"expiry, {name}: expected {expected}, got {found}")
        shutil.rmtree(copy)
        yield agrees


def main() -> int:
    ours = str(Path(sys.argv[1]) / "assent-verify")
    theirs = [sys.executable, str(HERE / "verify.py")]
    with tempfile.TemporaryDirectory() as folder:
        results = list(compare_expiry([[ours], theirs], Path(folder) / "expiry"))
        compared, different = len(results), results.count(False)
        for archive in sorted(STORED.glob("*.tar.gz")):
            stored, copy = Path(folder) / archive.name, Path(folder) / "copy"
            with tarfile.open(archive) as packed:
                packed.extractall(stored)
            for name, change, options in changes(stored / "worm"):
                shutil.copytree(stored / "worm", copy)
                change(copy)
                copy.mkdir(exist_ok=True)
                given = [str(copy), *(["--root-key", str(stored / "keys/root.pub")] if "--root-key" not in options else []), *options]
                one, other = verdict([ours, *given]), verdict([*theirs, *given])
                compared += 1
                if one[0] != other[0]:
                    different += 1
                    print(f"{archive.name}, {name}:\n  {one[1]}\n  {other[1]}")
                shutil.rmtree(copy)
    print(f"{compared} copies verified twice, {different} with different verdicts")
    return int(different > 0 or compared < 50)


if __name__ == "__main__":
    sys.exit(main())

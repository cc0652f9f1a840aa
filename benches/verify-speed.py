#!/usr/bin/env python3
"""Times `assent-verify` beside plain SHA-256 of the same files, by turns and on one core:

    verify-speed.py ARCHIVE ROOT_KEY PROGRAMS [OTHER_PROGRAMS]

Then compares its memory with that for the first tenth of the archive. Before that, on all cores, it times a full verification beside one
that resumes before the last hundredth, and beside another build's. Needs GNU time.
"""

import hashlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROUNDS = 5


def verify(archive: Path) -> tuple[int, float, int]:
    """Entries, CPU-seconds, and KiB of memory."""
    command = ["time", "--format=%U %S %M", f"{sys.argv[3]}/assent-verify", str(archive), "--json"]
    done = subprocess.run([*command, "--root-key", sys.argv[2]], capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(done.stdout + done.stderr)
    user, system, memory = done.stderr.split()
    return int(json.loads(done.stdout)["coverage"]["size"]), float(user) + float(system), int(memory)


def hash_all(files: list[Path]) -> float:
    began = time.process_time()
    for file in files:
        with file.open("rb", buffering=0) as opened:
            hashlib.file_digest(opened, "sha256")
    return time.process_time() - began


def elapsed(programs: str, archive: Path, *options: str) -> float:
    began = time.perf_counter()
    command = [f"{programs}/assent-verify", str(archive), "--root-key", sys.argv[2], *options]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - began


def on_all_cores(archive: Path, scratch: Path) -> None:
    spans = sorted(archive.glob("*/spans*/*"))
    size = int(spans[-1].name.partition("-")[2])
    earlier = [span for span in spans if int(span.name.partition("-")[2]) * 1.01 <= size]
    for span in earlier:
        shutil.copytree(span, scratch / "part" / span.relative_to(archive), copy_function=os.link)
    elapsed(sys.argv[3], scratch / "part", f"--state={scratch}/saved")
    ratios: dict[str, list[float]] = {}
    for _ in range(ROUNDS):
        shutil.copy(scratch / "saved", scratch / "state")
        full = elapsed(sys.argv[3], archive)
        times = {"resumed": elapsed(sys.argv[3], archive, f"--state={scratch}/state")}
        times.update({other: elapsed(other, archive) for other in sys.argv[4:]})
        for name, seconds in times.items():
            ratios.setdefault(name, []).append(seconds / full)
    print(
        f"{len(os.sched_getaffinity(0))} cores; {len(spans) - len(earlier)} of {len(spans)} spans follow the saved state"
    )
    for name, found in ratios.items():
        print(f"{name}: {statistics.median(found):.3f} times the full time ({min(found):.3f} to {max(found):.3f})")


def main() -> None:
    if len(sys.argv) not in (4, 5):
        raise SystemExit(__doc__)
    archive = Path(sys.argv[1])
    with tempfile.TemporaryDirectory(dir=archive.parent) as scratch:
        on_all_cores(archive, Path(scratch))
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    files = [path for path in archive.rglob("*") if path.is_file()]
    entries, _, memory = verify(archive)
    rounds = [(verify(archive)[1], hash_all(files)) for _ in range(ROUNDS)]
    ours, plain = (statistics.median(seconds) for seconds in zip(*rounds, strict=True))
    ratios = sorted(hashed / verified for verified, hashed in rounds)
    print(f"{entries:,} entries, {sum(file.stat().st_size for file in files) / 1e6:,.0f} MB")
    print(f"verified {entries / ours:,.0f}/s, hashed {entries / plain:,.0f}/s")
    print(f"ratio {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")
    spans = sorted(archive.glob("*/spans*/*"))
    with tempfile.TemporaryDirectory() as part:
        for span in spans[: len(spans) // 10 + 1]:
            shutil.copytree(span, part / span.relative_to(archive))
        fewer, _, less = verify(Path(part))
    print(f"memory {memory:,} KiB; {less:,} KiB for the first {fewer:,} entries")


if __name__ == "__main__":
    main()

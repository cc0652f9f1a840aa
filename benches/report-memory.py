#!/usr/bin/env python3
"""Measures time and peak memory of making and verifying a report, or evidence, over a whole ledger:

    report-memory.py [--evidence] PROGRAMS LEDGER...

Each LEDGER is a data directory of `assentd --dev` with tenant `acme` and its auditor's `acme.token` (docs/performance.md).
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "tests"))
from local_cluster import DevNode, until

ASSERTIONS = ["never ran with fewer than 2 approvers where n < 0", "never ran despite verdict deny"]
START_SECONDS = 300


def measure(command: list[str]) -> tuple[dict[str, str], str]:
    """The command's JSON output, and its time and peak memory."""
    start = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    # 21: the period has no end, so the assertions are undecidable.
    if process.returncode not in (0, 21):
        raise SystemExit(f"{command[0]} exited with {process.returncode}: {output}")
    cpu = usage.ru_utime + usage.ru_stime
    return json.loads(output), f"{time.monotonic() - start:.1f} s ({cpu:.1f} s CPU), {usage.ru_maxrss >> 10} MiB"


def make(programs: Path, ledger: Path, out: Path, kind: str) -> tuple[dict[str, str], str]:
    assent = [
        f"{programs}/assent",
        "--config",
        f"{ledger}/client.toml",
        "--token-file",
        f"{ledger}/acme.token",
        "--json",
    ]
    (ledger / "acme.token").chmod(0o600)
    with DevNode(out, programs, data=ledger):
        checkpoint = [*assent, "--deadline", "2", "checkpoint"]
        until("a checkpoint", lambda: subprocess.run(checkpoint, capture_output=True).returncode == 0, START_SECONDS)
        options = [f"--assert={assertion}" for assertion in ASSERTIONS] + [f"--save-payloads={out}/payloads"]
        if kind == "evidence":
            subprocess.run([*assent, "keys", "log", "--out", f"{out}/clerk.key"], check=True, capture_output=True)
            options = ["--because=measurement", f"--sign-with={out}/clerk.key"]
        return measure([*assent, kind, "--tenant", "acme", "--since", "1970-01-01", *options, f"{out}/report"])


def main(programs: Path, ledgers: list[Path], kind: str) -> None:
    for ledger in ledgers:
        with tempfile.TemporaryDirectory() as name:
            out = Path(name)
            made, making = make(programs, ledger, out, kind)
            verify = [
                f"{programs}/assent-verify",
                kind,
                f"{out}/report",
                "--root-key",
                f"{ledger}/root.pub",
                "--json",
            ]
            answer, verifying = measure(verify + (["--payloads", f"{out}/payloads"] if kind == "report" else []))
            size = sum(path.stat().st_size for path in (out / "report").rglob("*") if path.is_file())
            print(f"{made['entries']} entries, {size >> 20} MiB: made in {making}; {answer['verdict']} in {verifying}")


if __name__ == "__main__":
    words = [word for word in sys.argv[1:] if word != "--evidence"]
    if len(words) < 2:
        raise SystemExit(__doc__)
    paths = [Path(word).resolve() for word in words]
    main(paths[0], paths[1:], "evidence" if "--evidence" in sys.argv else "report")

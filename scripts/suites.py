#!/usr/bin/env python3
"""Runs test suites and prints one table of their results, wall time and CPU time.

`SCRIPT --list` prints the suites. Those on one line run in order, and up to --jobs lines run concurrently. `SCRIPT NAME` runs one: exit
status 0 means passed, 77 skipped with the reason on the last line, and anything else failed.
"""

import argparse
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

SKIPPED = 77
PROGRESS_SECONDS = 60
CLEANUP_SECONDS = 30
FAILURE_LINES = 200


@dataclass
class Result:
    name: str
    status: str
    wall_seconds: float
    cpu_seconds: float
    note: str


class Runner:
    def __init__(self, script: str, logs: Path, timeout_seconds: float) -> None:
        self._script, self._logs, self._timeout_seconds = script, logs, timeout_seconds
        self.stopped = False
        self.running: set[str] = set()

    def run_in_order(self, names: list[str]) -> list[Result]:
        return [self._run(name) for name in names if not self.stopped]

    def _run(self, name: str) -> Result:
        log, start = self._logs / f"{name}.log", time.monotonic()
        with log.open("wb") as out:
            # A process group, but no session: Linux compares priorities only within a session.
            pid = os.posix_spawn(
                self._script,
                [self._script, name],
                os.environ,
                file_actions=[
                    (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                    *((os.POSIX_SPAWN_DUP2, out.fileno(), stream) for stream in (1, 2)),
                ],
                setpgroup=0,
                setsigdef=[signal.SIGPIPE, signal.SIGXFSZ],
            )
        self.running.add(name)
        with ThreadPoolExecutor(1) as pool:
            exited = pool.submit(os.wait4, pid, 0)
            while wait([exited], 1).not_done and not self.stopped and time.monotonic() < start + self._timeout_seconds:
                pass
            # A suite may handle SIGTERM and exit with 0.
            was_stopped = not exited.done()
            end_group(pid)
        _, status, usage = exited.result()
        self.running.remove(name)
        code, seconds = os.waitstatus_to_exitcode(status), time.monotonic() - start
        lines = log.read_text(errors="replace").strip().splitlines()
        shown: list[str] = []
        if was_stopped or code not in (0, SKIPPED):
            cause = "timed out" if seconds >= self._timeout_seconds else f"exit status {code}"
            outcome, note, shown = "FAILED", f"{cause}; see {log}", lines[-FAILURE_LINES:]
        elif code == SKIPPED:
            outcome, note = "skipped", "".join(lines[-1:])
        else:
            outcome, note = "passed", ""
        print("\n".join([*shown, f"==> {name}: {outcome} in {seconds:.0f} s"]), flush=True)
        return Result(name, outcome, seconds, usage.ru_utime + usage.ru_stime, note)


def end_group(group: int) -> None:
    """Sends only one SIGTERM: a second would interrupt the cleanup that the first started."""
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, signal.SIGTERM)
        deadline = time.monotonic() + CLEANUP_SECONDS
        while time.monotonic() < deadline:
            time.sleep(0.1)
            os.killpg(group, 0)
        os.killpg(group, signal.SIGKILL)


def table(results: list[Result]) -> str:
    width = max(len(name) for name in ["suite", *(result.name for result in results)])
    rows = [f"{'suite':{width}}  result   wall s   CPU s"]
    for it in results:
        rows.append(
            f"{it.name:{width}}  {it.status:7} {it.wall_seconds:7.0f} {it.cpu_seconds:7.0f}  {it.note}".rstrip()
        )
    return "\n".join(rows)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("script")
    parser.add_argument("names", nargs="*", help="the suites to run; all by default")
    parser.add_argument("--logs", type=Path, required=True, help="directory for the output of each suite")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--timeout-minutes", type=float, default=180, help="limit for each suite")
    args = parser.parse_intermixed_args()
    lanes = [line.split() for line in subprocess.check_output([args.script, "--list"], text=True).splitlines()]
    known = [name for lane in lanes for name in lane]
    if unknown := set(args.names) - set(known):
        parser.error(f"no suite is named {', '.join(sorted(unknown))}; choose from {', '.join(known)}")
    args.logs.mkdir(parents=True, exist_ok=True)
    print(f"==> the output of each suite is in {args.logs}", flush=True)
    runner = Runner(args.script, args.logs, args.timeout_minutes * 60)
    for interrupt in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(interrupt, signal.default_int_handler)
    with ThreadPoolExecutor(args.jobs) as pool:
        try:
            chosen = ([name for name in lane if name in (args.names or known)] for lane in lanes)
            jobs = [pool.submit(runner.run_in_order, lane) for lane in chosen]
            while wait(jobs, PROGRESS_SECONDS).not_done:
                print(f"    ... running: {', '.join(sorted(runner.running))}", flush=True)
        except KeyboardInterrupt:
            runner.stopped = True
            return 130
    results = [result for job in jobs for result in job.result()]
    print(f"\n{table(results)}")
    return int(any(result.status == "FAILED" for result in results))


if __name__ == "__main__":
    sys.exit(main())

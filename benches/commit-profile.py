#!/usr/bin/env python3
"""Says what the processor time of one decision is spent on, on the leader, on a follower and in the load generator:

    commit-profile.py PROGRAMS CLIENTS BATCH

Runs `assent-load` of the folder PROGRAMS under Linux's perf, which must be allowed to sample the kernel.
Run it in the checkout.
"""

import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from typing import NamedTuple

ROUNDS = 5
ROLES = ["leader", "follower", "load generator"]
# The first pattern that a function's name has gives its kind of work.
KINDS = {
    "Linux: sockets, files, pages, switching threads": r"\[kernel",
    "allocating and freeing": r"^(_rjem_|tcache_|arena_|extent_|\w*(alloc|free|dallocx)\w*[ @]|operator (new|delete))",
    "copying and comparing bytes": r"^_*mem(move|cpy|set|cmp)",
    "SHA-256": r"sha2::sha256|assent_ledger::hash",
    "ciphers and signatures": r"aws_lc|chacha|poly1305|aes_|gcm|25519|sha512",
    "RocksDB": r"rocksdb|LZ4|XXH",
    "the kernel's own code": r"assent_kernel|regex_automata",
    "leaves, receipts and trees": r"assent_ledger",
    "gRPC, HTTP/2, TLS and tasks": r"tonic|prost|h2::|http|hyper|axum|tower|rustls|tokio|futures|bytes::|assent_proto",
    "Raft and the node's own code": r"openraft|assent_node",
    "Rust's collections and texts": r"core::|alloc::|std::|hashbrown|foldhash",
    "other": r"",
}
STAGES = {"reader": "reading", "decider": "deciding", "recorder": "recording", "rocksdb": "flushing"}
SAMPLE = re.compile(r"\s*(?P<thread>.+?)\s+(?P<process>\d+)\s+(?P<time>[\d.]+):\s+[0-9a-f]+ (?P<function>.*)")


class Sample(NamedTuple):
    thread: str
    process: int
    time: float
    function: str


def output(*command: str) -> str:
    try:
        done = subprocess.run(command, capture_output=True, text=True, errors="replace")
    except FileNotFoundError:
        raise SystemExit(f"{command[0]} is not installed") from None
    if done.returncode:
        raise SystemExit(done.stdout + done.stderr)
    return done.stdout


def profile(programs: str, clients: str, batch: str) -> tuple[list[float], list[Sample]]:
    """The µs that a decision takes each role, and the samples of the time in which the load runs."""
    load = [f"{programs}/assent-load", "--clients", clients, "--batch", batch, "--probe-seconds", "0"]
    with tempfile.TemporaryDirectory() as folder:
        record = ["perf", "record", "--quiet", "--no-buildid-cache", "--freq", "2000", "--output", f"{folder}/samples"]
        report = output(*record, "--", *load, "--seconds", "4", "--warm-up-seconds", "1")
        text = output("perf", "script", "--input", f"{folder}/samples", "--fields", "comm,pid,time,ip,sym,dso")
    found = filter(None, map(SAMPLE.match, text.splitlines()))
    samples = [Sample(one["thread"], int(one["process"]), float(one["time"]), one["function"]) for one in found]
    if not any("[kernel" in sample.function for sample in samples):
        raise SystemExit("perf may not sample the kernel: run this as root, or set kernel.perf_event_paranoid to 1")
    # Starting and stopping the nodes take the first and the last samples.
    cut = len(samples) // 5
    return [float(cell) for cell in report.splitlines()[0].split("|")[8:11]], samples[cut:-cut]


def by_role(samples: list[Sample]) -> list[list[Sample]]:
    """The load generator starts first, and the leader is the busiest node."""
    processes = [process for process, _ in Counter(sample.process for sample in samples).most_common(4)]
    generator = min(processes)
    leader, *followers = (process for process in processes if process != generator)
    return [[sample for sample in samples if sample.process in role] for role in ([leader], followers, [generator])]


def kind_of(function: str) -> str:
    return next(kind for kind, pattern in KINDS.items() if re.search(pattern, function))


def table(title: str, rows: list[str], micros: dict[tuple[str, str], float]) -> None:
    print(f"| {title} | {' | '.join(ROLES)} |\n|---|--:|--:|--:|")
    for row in rows:
        print(f"| {row} | {' | '.join(f'{micros[row, role]:.1f}' for role in ROLES)} |")
    print(f"| in all | {' | '.join(f'{sum(micros[row, role] for row in rows):.1f}' for role in ROLES)} |\n")


def main() -> None:
    if len(sys.argv) != 4:
        raise SystemExit(__doc__)
    micros: dict[tuple[str, str], float] = defaultdict(float)
    for _ in range(ROUNDS):
        totals, samples = profile(sys.argv[1], sys.argv[2], sys.argv[3])
        for role, total, own in zip(ROLES, totals, by_role(samples), strict=True):
            for (thread, function), count in Counter((sample.thread, sample.function) for sample in own).items():
                for row in kind_of(function), STAGES.get(thread.split(":")[0], "all others"):
                    micros[row, role] += total * count / len(own) / ROUNDS
    print(f"CPU µs for a decision, means of {ROUNDS} runs\n")
    table("work", list(KINDS), micros)
    table("thread", [*STAGES.values(), "all others"], micros)


if __name__ == "__main__":
    main()

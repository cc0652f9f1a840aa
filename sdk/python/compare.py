"""Times a thousand concurrent guarded calls with this SDK and with that of an earlier commit, in interleaved rounds on one node.

ASSENT_PROGRAMS=DIR PYTHONPATH=src:tests:../../tests python compare.py COMMIT [--rounds N]
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from conftest import Node

from assent_ledger import Assent

CALLS = 1000
THREADS = 64
HERE = Path(__file__).resolve().parent


def measure() -> None:
    """Prints the seconds that the SDK on the path takes with tasks and with threads."""
    assent, run = Assent.from_env("prod", patience=60), str(uuid.uuid4())
    blocking = assent.tool(name="look_up")(lambda m: m)

    @assent.tool
    async def look_up(n: int) -> int:
        return n

    def in_thread(number: int) -> object:
        with assent.run(run):
            return blocking(number)

    async def in_tasks() -> float:
        with assent.run(run):
            # The first call fetches the keyring.
            await look_up(-1)
            begun = time.perf_counter()
            assert await asyncio.gather(*map(look_up, range(CALLS))) == list(range(CALLS))
            return time.perf_counter() - begun

    tasks, begun = asyncio.run(in_tasks()), time.perf_counter()
    with ThreadPoolExecutor(THREADS) as pool:
        assert list(pool.map(in_thread, range(CALLS))) == list(range(CALLS))
    print(json.dumps({"asyncio": tasks, f"{THREADS} threads": time.perf_counter() - begun}))


def in_process(node: Node, source: Path) -> dict[str, float]:
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(map(str, [source, HERE, HERE / "tests", HERE.parents[1] / "tests"])),
        "ASSENT_CONFIG": str(node.folder / "data/client.toml"),
        "ASSENT_HTTP_API": node.http_api,
        "ASSENT_TOKEN_FILE": str(node.folder / "agent.token"),
    }
    command = [sys.executable, "-c", "import compare; compare.measure()"]
    return dict(json.loads(subprocess.check_output(command, env=environment)))


def spread(figures: list[float]) -> str:
    return f"{statistics.median(figures):.2f} ({min(figures):.2f} to {max(figures):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.check_output(["git", "archive", options.commit, "src"], cwd=HERE)
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        with Node(Path(folder)) as node:
            node.settle()
            rounds = [[in_process(node, root / "src") for root in (HERE, node.folder)] for _ in range(options.rounds)]
    print(f"| {CALLS:,} calls | Seconds | SDK of {options.commit} | Ratio |\n|---|--:|--:|--:|")
    for way in rounds[0][0]:
        rows = [(new[way], old[way], new[way] / old[way]) for new, old in rounds]
        print(f"| {way} | {' | '.join(spread(list(column)) for column in zip(*rows, strict=True))} |")


if __name__ == "__main__":
    main()

"""What a guarded call costs beside the bare requests that it makes, and a thousand of them at once.

ASSENT_PROGRAMS=FOLDER PYTHONPATH=src:tests:../../tests python benchmark.py
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path

import httpx
from conftest import Node

from assent_ledger import Assent, request_id

CALLS = 500
AT_ONCE = 1000


def bare(client: httpx.Client, number: int) -> None:
    """The two requests of a call, with nothing looked at."""
    asked = {"environment": "prod", "tool": "look_up", "inputs": {"n": number}}
    ids = {"request_id": request_id.fresh(), "redeem": {"request_id": request_id.fresh()}}
    decision = client.post("/v1/evaluate", json={**asked, **ids}).raise_for_status().json()
    outcome = {"request_id": request_id.fresh(), "status": "success", "output": number}
    named = {name: decision[name] for name in ("decision_id", "seq")}
    client.post("/v1/complete", json={**outcome, **named}).raise_for_status()


def one_by_one(assent: Assent, client: httpx.Client) -> None:
    """Alternates between both, so that the machine's moods meet both."""
    guarded = assent.tool(name="look_up")(lambda n: n)
    ways = {"bare requests": lambda n: bare(client, n), "guarded function": guarded}
    took: dict[str, list[float]] = {name: [] for name in ways}
    for number in range(CALLS):
        for name, call in ways.items():
            begun = time.perf_counter()
            call(number)
            took[name].append((time.perf_counter() - begun) * 1000)
    for name, times in took.items():
        times.sort()
        print(f"{name}: p50 {times[CALLS // 2]:.1f} ms, p99 {times[CALLS * 99 // 100]:.1f} ms")


async def at_once(assent: Assent) -> None:
    """All calls start together."""
    ran: list[int] = []

    @assent.tool
    async def look_up(n: int) -> int:
        ran.append(n)
        return n

    begun = time.perf_counter()
    with assent.run("at-once"):
        results = await asyncio.gather(*(look_up(number) for number in range(AT_ONCE)))
    took = time.perf_counter() - begun
    assert results == list(range(AT_ONCE)) and sorted(ran) == results
    print(f"{AT_ONCE} at once: {took:.1f} s, each ran once")


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, Node(Path(folder)) as node:
        node.settle()
        assent = node.assent(patience=30)
        assent.check("look_up", {})
        target = assent._connection._source.now
        assert target
        headers = {"authorization": f"Bearer {target.token}"}
        with httpx.Client(base_url=target.address, verify=target.tls, headers=headers) as client:
            one_by_one(assent, client)
        asyncio.run(at_once(assent))
        recorded = node.outcomes("at-once")
        assert len(recorded) == AT_ONCE, len(recorded)


if __name__ == "__main__":
    main()

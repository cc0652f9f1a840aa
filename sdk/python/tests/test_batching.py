"""Concurrent calls share requests, and each has the result that it would have had alone."""

from __future__ import annotations

import asyncio
import json
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import httpx
import pytest
from conftest import Node
from local_cluster import get
from opentelemetry import trace

from assent_ledger import Assent, Denied, Undecided


def batched(node: Node) -> int:
    """The number of commands that reached the node in batches."""
    metrics = get(node.http, "/metrics")
    return int(re.findall(r"^assent_batched_commands_total (\d+)", metrics, re.MULTILINE)[0])


async def look_up(assent: Assent, number: object, **more: Any) -> object:
    async def run(arguments: dict[str, Any]) -> object:
        return arguments["n"]

    return await assent.call_async("look_up", {"n": number}, run, **more)


async def crowd(assent: Assent, count: int = 20) -> None:
    assert await asyncio.gather(*(look_up(assent, number) for number in range(count))) == list(range(count))


def test_tasks_and_threads_batch_but_a_lone_call_does_not(node: Node, assent: Assent, run_name: str) -> None:
    before = batched(node)
    asyncio.run(crowd(assent, 1))
    assert batched(node) == before
    asyncio.run(crowd(assent))
    assert (by_tasks := batched(node)) >= before + 18
    tool = assent.run(run_name).bind(assent.tool(name="look_up")(lambda m: m))
    with ThreadPoolExecutor(16) as pool:
        assert list(pool.map(tool, range(48))) == list(range(48))
    assert batched(node) > by_tasks
    assert node.statuses(run_name) == ["success"] * 69


def test_batching_can_be_turned_off(node: Node, run_name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ASSENT_BATCHING", "Off")
    assent, before = node.assent(), batched(node)
    with assent.run(run_name):
        asyncio.run(crowd(assent, 5))
    assert batched(node) == before
    monkeypatch.setenv("ASSENT_BATCHING", "sometimes")
    with pytest.raises(ValueError, match="set it to on or off"):
        node.assent()


@pytest.mark.parametrize("key", ["k" * 5000, 7], ids=["refused command", "malformed body"])
def test_a_bad_call_fails_alone(assent: Assent, key: object) -> None:
    async def main() -> list[Any]:
        good = [look_up(assent, number) for number in range(6)]
        denied = assent.start_async("pay_invoice", {"invoice_id": "I", "amount": 20000})
        bad = [denied, look_up(assent, "x" * (5 << 20)), look_up(assent, 7, idempotency_key=key)]
        return await asyncio.gather(*good, *reversed(bad), return_exceptions=True)

    *good, malformed, oversized, denied = asyncio.run(main())
    assert good == list(range(6))
    assert (type(denied), type(oversized), malformed.code) == (Denied, Undecided, "MALFORMED")


def test_each_call_keeps_its_trace(assent: Assent) -> None:
    async def traced(number: int) -> None:
        with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(number, 1, is_remote=False))):
            assert f"{number:032x}" in (await assent.evaluate_async("look_up", {"n": number}))["receipt"]

    async def main() -> None:
        await asyncio.gather(*map(traced, range(1, 9)))

    asyncio.run(main())


def test_a_cancelled_call_leaves_its_batch_intact(
    node: Node, assent: Assent, run_name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> list[object]:
        loop, send = asyncio.get_running_loop(), httpx.Client.request

        def cancelling(client: httpx.Client, **request: Any) -> httpx.Response:
            if b'"n":2' in (request["content"] or b"") and request["url"].endswith("/batch"):
                loop.call_soon_threadsafe(tasks[2].cancel)
            return send(client, **request)

        monkeypatch.setattr(httpx.Client, "request", cancelling)
        tasks = [asyncio.create_task(look_up(assent, number)) for number in range(6)]
        return await asyncio.gather(*tasks, return_exceptions=True)

    results = asyncio.run(main())
    assert isinstance(results.pop(2), asyncio.CancelledError) and results == [0, 1, 3, 4, 5]
    assert sorted(node.statuses(run_name, 6)) == ["failure"] + ["success"] * 5


@pytest.mark.parametrize("fault", ["unknown path", "lost response"])
def test_calls_outlive_a_failed_batch(
    node: Node, assent: Assent, run_name: str, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    send = httpx.Client.request
    batches: list[bytes] = []

    def failing(client: httpx.Client, **request: Any) -> httpx.Response:
        if request["url"].endswith("/batch"):
            batches.append(request["content"])
            if fault == "unknown path":
                request["url"] += "-of-a-later-release"
            elif len(batches) == 1:
                send(client, **request)
                raise httpx.ReadError("the connection broke")
        return send(client, **request)

    monkeypatch.setattr(httpx.Client, "request", failing)
    asyncio.run(crowd(assent, 8))
    tried = len(batches)
    asyncio.run(crowd(assent, 8))
    assert tried > 0 and (len(batches) == tried) == (fault == "unknown path")
    assert node.statuses(run_name) == ["success"] * 16


@pytest.mark.parametrize("fault", ["swapped results", "no response"])
def test_calls_get_their_own_results_when_every_batch_fails(
    assent: Assent, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    send, paid, sizes = httpx.Client.request, [], []

    def faulty(client: httpx.Client, **request: Any) -> httpx.Response:
        response = send(client, **request)
        if not request["url"].endswith("/batch"):
            return response
        sizes.append(len(results := response.json()["results"]))
        if fault == "no response":
            raise httpx.ReadTimeout("timed out")
        return httpx.Response(200, json={"results": results[::-1]})

    async def pay(arguments: dict[str, Any]) -> None:
        paid.append(arguments["amount"])

    async def main() -> list[object]:
        calls = [assent.call_async("pay_invoice", {"invoice_id": "I", "amount": n}, pay) for n in [1, 2, 3, 4, 20000]]
        return await asyncio.gather(*calls, return_exceptions=True)

    asyncio.run(crowd(assent, 1))
    monkeypatch.setattr(httpx.Client, "request", faulty)
    *allowed, denied = asyncio.run(main())
    assert (sorted(paid), allowed, type(denied)) == ([1, 2, 3, 4], [None] * 4, Denied)
    assert max(sizes) > 1


@pytest.mark.parametrize("stated", ["earlier", "missing", "rewritten"])
def test_a_replayed_allow_runs_nothing(node: Node, monkeypatch: pytest.MonkeyPatch, stated: str) -> None:
    send, cached, assent = httpx.Client.request, {}, node.assent(patience=4)

    def caching(client: httpx.Client, **request: Any) -> httpx.Response:
        if not request["url"].endswith("/evaluate"):
            return send(client, **request)
        if not cached:
            cached.update(send(client, **request).json())
        elif stated != "earlier":
            cached["request_id"] = json.loads(request["content"])["request_id"] if stated == "rewritten" else None
        return httpx.Response(200, json=cached)

    monkeypatch.setattr(httpx.Client, "request", caching)
    assert assent.call("look_up", {"n": 1}, lambda _: "ran") == "ran"
    with pytest.raises(Undecided, match="NOT_PROVEN"):
        assent.call("look_up", {"n": 2}, lambda _: pytest.fail("the tool ran"))

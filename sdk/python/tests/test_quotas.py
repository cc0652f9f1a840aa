"""A call waits for a quota if its patience allows, and otherwise fails with the quota's name. An outcome is always recorded."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from typing import Any

import pytest
from conftest import Node

from assent_ledger import Assent, Undecided
from assent_ledger.asking import Reply
from assent_ledger.connection import Connection


@pytest.fixture(autouse=True)
def _clear_quotas(node: Node) -> Iterator[None]:
    yield
    node.run("tenant", "quota", "desk", "--clear", "all")


@pytest.fixture
def statuses(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The HTTP status of each attempt. From 500 on, the SDK leaves the node."""
    seen: list[int] = []
    heard = Connection._heard

    def note(self: Connection, target: Any, token: str, reply: Reply) -> Reply:
        seen.append(reply.status)
        return heard(self, target, token, reply)

    monkeypatch.setattr(Connection, "_heard", note)
    return seen


def test_batched_calls_wait_for_a_rate(node: Node, run_name: str, statuses: list[int]) -> None:
    node.run("tenant", "quota", "desk", "--requests-per-second", "5")
    assent = node.assent(patience=120)

    async def run(arguments: dict[str, Any]) -> object:
        return arguments["n"]

    async def crowd() -> list[Any]:
        return await asyncio.gather(*(assent.call_async("look_up", {"n": n}, run) for n in range(8)))

    with assent.run(run_name):
        assert asyncio.run(crowd()) == list(range(8))
    assert set(statuses) == {200, 429}
    assert node.statuses(run_name) == ["success"] * 8


@pytest.mark.parametrize("limit", ["0", "1"])
def test_a_used_up_quota_fails_the_next_call_but_not_the_running_one(
    node: Node, assent: Assent, run_name: str, statuses: list[int], limit: str
) -> None:
    # The quota resets at midnight UTC, which must not pass during the test.
    if (until_midnight := -time.time() % 86_400) < 60:
        time.sleep(until_midnight)
    ran: list[int] = []

    @assent.tool(name="look_up")
    def use_up(n: int) -> None:
        ran.append(n)
        node.run("tenant", "quota", "desk", "--stored-bytes-per-day", limit)

    use_up(1)
    with pytest.raises(Undecided, match="stored_bytes_per_day") as refused:
        use_up(2)
    assert (refused.value.code, ran, node.statuses(run_name)) == ("QUOTA_EXCEEDED", [1], ["success"])
    assert statuses.count(429) == 1

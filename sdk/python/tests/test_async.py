"""The same for functions that are awaited."""

from __future__ import annotations

import asyncio
import gc
import os
import time

import pytest
from conftest import Node

from assent_ledger import Assent, Denied


def test_async_functions_are_guarded_alike(assent: Assent) -> None:
    ran = []

    @assent.tool
    async def pay_invoice(invoice_id: str, amount: float) -> float:
        ran.append(amount)
        return amount

    async def main() -> None:
        assert await pay_invoice("I-1", 7) == 7
        with pytest.raises(Denied, match="nobody pays that much"):
            await pay_invoice("I-1", 20000)
        assert (await assent.check_async("look_up", {})).get("verdict") == "allow"

    # Each loop has connections of its own.
    asyncio.run(main())
    asyncio.run(main())
    assert ran == [7, 7]


def test_a_hundred_calls_in_one_loop(assent: Assent) -> None:
    @assent.tool
    async def look_up(number: int) -> int:
        await asyncio.sleep(0)
        return number

    async def main() -> list[int]:
        return await asyncio.gather(*(look_up(number) for number in range(100)))

    assert asyncio.run(main()) == list(range(100))


def test_a_call_that_is_cancelled_has_an_unknown_outcome(node: Node, assent: Assent) -> None:
    @assent.tool
    async def look_up() -> None:
        started.set()
        await asyncio.sleep(30)

    async def main() -> None:
        task = asyncio.create_task(look_up())
        await started.wait()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    started = asyncio.Event()
    asyncio.run(main())
    [outcome] = node.outcomes(str(assent.evaluate("look_up", {})["run_id"]))
    assert outcome["leaf"]["body"]["status"] == "unknown"


def test_loops_that_have_ended_leave_no_connections(assent: Assent) -> None:
    @assent.tool
    async def look_up(number: int) -> int:
        return number

    def opened() -> int:
        gc.collect()
        return len(os.listdir("/proc/self/fd"))

    asyncio.run(look_up(0))
    before = opened()
    for number in range(5):
        asyncio.run(look_up(number))
    assert opened() <= before + 1


def test_calls_wait_for_their_turn_however_many_there_are(node: Node) -> None:
    impatient = node.assent(patience=8)

    @impatient.tool
    async def look_up(n: int) -> int:
        return n

    async def main() -> list[int]:
        with impatient.run("many"):
            return await asyncio.gather(*(look_up(n) for n in range(1000)))

    assert asyncio.run(main()) == list(range(1000))


def test_a_busy_event_loop_does_not_lose_an_outcome(node: Node) -> None:
    impatient = node.assent(patience=8)

    @impatient.tool
    async def look_up(n: int) -> int:
        asyncio.get_running_loop().call_soon(time.sleep, 8.1)
        return n

    assert asyncio.run(look_up(1)) == 1

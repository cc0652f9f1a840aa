"""Tools reserve an estimate and settle their actual usage."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest
from conftest import Node

from assent_ledger import Assent, Denied, Undecided


def test_reported_usage_exhausts_a_budget(spender: Assent) -> None:
    for _ in range(3):
        spender.start("call_model", {}).finish("done", usage={"tokens": 4000})
    with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
        spender.start("call_model", {})


def test_an_estimate_is_reserved_until_the_usage_replaces_it(spender: Assent) -> None:
    async def calls() -> None:
        first = await spender.start_async("call_model", {}, estimate={"tokens": 6000})
        with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
            await spender.call_async("call_model", {}, pytest.fail, estimate={"tokens": 6000})
        await first.finish_async("done", usage={"tokens": 4000})

    asyncio.run(calls())
    assert spender.call("call_model", {}, lambda _: "ran", estimate={"tokens": 6000}) == "ran"
    with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
        spender.start("call_model", {})


def test_guarded_functions_state_their_usage(spender: Assent, node: Node, run_name: str) -> None:
    @spender.tool(name="call_model", estimate=lambda most: {"tokens": most}, usage=lambda text: {"tokens": len(text)})
    def ask(prompt: str, most: int = 100) -> str:
        return prompt

    @spender.tool(name="call_model", estimate={"cost_micro_usd": 9}, usage=lambda items: {"cost_micro_usd": sum(items)})
    def stream() -> Iterator[int]:
        yield from (1, 2)

    assert (ask("hello"), list(stream())) == ("hello", [1, 2])
    spender.call("call_model", {}, lambda _: 4, usage=lambda tokens: {"tokens": tokens})
    assert node.reserved(run_name) == [(100, 0), (0, 9), (0, 0)]
    assert node.used(run_name) == [("success", 5, 0), ("success", 0, 3), ("success", 4, 0)]


def test_a_failing_usage_function_keeps_the_reservation(
    spender: Assent, node: Node, run_name: str, caplog: pytest.LogCaptureFixture
) -> None:
    assert spender.call("call_model", {}, lambda _: {}, estimate={"tokens": 10000}, usage=lambda it: it["usage"]) == {}
    assert node.used(run_name) == [("success",)] and "the reservation counts as used" in caplog.text
    with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
        spender.start("call_model", {})


def test_a_call_that_does_not_start_returns_its_estimate(spender: Assent, node: Node, run_name: str) -> None:
    @spender.tool(name="call_model", estimate={"tokens": 10000})
    def ask(model: object) -> None:
        pytest.fail("the arguments have changed")

    models = ["m"]
    spender.on_decision(lambda _: models.append("other"))
    with pytest.raises(Undecided, match="was modified"):
        ask(models)
    assert node.used(run_name) == [("failure", 0, 0)]


@pytest.mark.parametrize("usage", [{}, {"total_tokens": 5}, {"tokens": -1}, {"tokens": 1.5}, {"tokens": None}, 5])
def test_an_invalid_usage_is_not_read_as_free(usage: Any) -> None:
    with pytest.raises(ValueError, match="is not a usage"):
        Assent.offline().start("call_model", {}, estimate=usage)

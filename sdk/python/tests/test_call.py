"""Calls of tools that are no functions here, against a real node."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from conftest import Node
from test_tool import run_id

from assent_ledger import Assent, Denied, NotDone, Undecided


def test_a_call_runs_with_the_arguments_that_may_run(node: Node, assent: Assent) -> None:
    asked = {"to": "ann@example.org", "bcc": "eve@example.org"}
    assert assent.call("send_mail", asked, lambda now: now) == {"to": "ann@example.org", "subject": "[desk] hello"}
    [outcome] = node.outcomes(run_id(assent))
    assert outcome["leaf"]["body"]["status"] == "success"


def test_what_may_not_run_does_not(assent: Assent) -> None:
    ran: list[dict[str, Any]] = []
    with pytest.raises(Denied, match="nobody pays that much"):
        assent.call("pay_invoice", {"invoice_id": "I-1", "amount": 20000}, ran.append)
    with pytest.raises(Undecided, match="draft_mail, which is not guarded here"):
        assent.call("send_mail", {"to": "eve@stranger.example"}, ran.append)
    with pytest.raises(Undecided, match="the arguments of look_up"):
        assent.call("look_up", {"what": object()}, ran.append)
    assert ran == []


def test_another_tool_runs_instead_where_it_is_at_hand(assent: Assent) -> None:
    @assent.tool
    def draft_mail(to: str) -> str:
        return f"a draft to {to}"

    assert assent.call("send_mail", {"to": "eve@stranger.example"}, str) == "a draft to eve@stranger.example"


def test_somebody_else_runs_a_call_and_says_what_came_of_it(node: Node, assent: Assent) -> None:
    started = assent.start("look_up", {"what": "weather"})
    assert (started.tool, started.arguments) == ("look_up", {"what": "weather"})
    started.finish("sunny")
    with pytest.raises(Undecided, match="replaces the call with a call of draft_mail"):
        assent.start("send_mail", {"to": "eve@stranger.example"})
    with pytest.raises(Denied):
        assent.start("pay_invoice", {"invoice_id": "I-1", "amount": 20000})
    outcomes = [each["leaf"]["body"]["status"] for each in node.outcomes(run_id(assent))]
    assert outcomes == ["success", "failure"]


def test_all_of_it_in_an_event_loop(node: Node, assent: Assent) -> None:
    async def fails(arguments: dict[str, Any]) -> None:
        raise NotDone("it is closed")

    async def main() -> None:
        started = await assent.start_async("look_up", {})
        await started.finish_async(status="unknown")
        with pytest.raises(NotDone):
            await assent.call_async("look_up", {}, fails)

    asyncio.run(main())
    outcomes = [each["leaf"]["body"]["status"] for each in node.outcomes(run_id(assent))]
    assert outcomes == ["unknown", "failure"]


class Message:
    """As LangChain says that a tool has failed."""

    status = "error"
    tool_call_id = "call-1"


@pytest.mark.parametrize("result", [{"isError": True, "content": []}, Message()])
def test_a_result_that_says_that_the_tool_has_failed_is_no_success(node: Node, assent: Assent, result: object) -> None:
    assert assent.call("look_up", {}, lambda _: result) is result
    assent.start("look_up", {}).finish(result)
    assent.start("look_up", {}).finish({"isError": False, "status": "error"})
    outcomes = [each["leaf"]["body"]["status"] for each in node.outcomes(run_id(assent))]
    assert outcomes == ["unknown", "unknown", "success"]

"""What the model hears and what is recorded is true for nested, cancelled and paused calls."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from conftest import Node

from assent_ledger import Assent, Denied, NotDone, Suspended, Undecided, WaitsForApproval, steps

# LangGraph's own is used in frameworks/test_langgraph.py.
GraphInterrupt = type("GraphInterrupt", (Exception,), {"__module__": "langgraph.errors"})


@pytest.mark.parametrize("inner_raises", [True, False])
@pytest.mark.parametrize(("amount", "why"), [(20000, "nobody pays that much"), (1301, "waits for approval")])
def test_a_stopped_inner_call_never_says_that_the_outer_one_did_not_run(
    assent: Assent, inner_raises: bool, amount: int, why: str
) -> None:
    @assent.tool(raises=inner_raises)
    def pay_invoice(invoice_id: str, amount: float) -> str:
        return "paid"

    @assent.tool(raises=False)
    def forget() -> str:
        return pay_invoice("nested", amount)

    told = forget()
    assert told.startswith("`forget` was started") and "`pay_invoice`" in told and why in told
    assert "did not run" not in told and "call again" not in told


def test_an_inner_tool_that_did_nothing_is_no_failure_of_the_outer_one(
    node: Node, assent: Assent, run_name: str
) -> None:
    def busy(_: object) -> None:
        raise NotDone("the line was busy")

    with pytest.raises(NotDone):
        assent.call("forget", {}, lambda _: assent.call("look_up", {}, busy))
    assert node.statuses(run_name) == ["failure", "unknown"]


def test_a_call_that_is_cancelled_before_its_body_has_failed(
    node: Node, assent: Assent, run_name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ran = []
    request = httpx.AsyncClient.request

    async def cancelled_on_arrival(client: httpx.AsyncClient, **sent: Any) -> httpx.Response:
        await request(client, **sent)
        raise asyncio.CancelledError

    @assent.tool
    async def forget() -> None:
        ran.append(True)

    monkeypatch.setattr(httpx.AsyncClient, "request", cancelled_on_arrival)
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(forget())
    assert (node.statuses(run_name, 1), ran) == (["failure"], [])


def pausing(assent: Assent, answers: list[str], has_key: bool = True) -> Callable[[str, float], str]:
    @assent.tool(idempotency_key=lambda invoice_id: invoice_id if has_key else None)
    def pay_invoice(invoice_id: str, amount: float) -> str:
        if not answers:
            raise GraphInterrupt
        return f"paid {amount} by {answers[0]}"

    return pay_invoice


@pytest.fixture(params=["", "NEEDS_KERNEL", "MALFORMED"])
def is_older(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> bool:
    """Whether the ledger refuses suspensions, as an older kernel or an older node does."""
    report = steps.report

    def refusing(caller: Any, outcome: Any, output: str) -> Any:
        if request.param and outcome["status"] == "suspended":
            raise Undecided(request.param, "status")
        return report(caller, outcome, output)

    monkeypatch.setattr(steps, "report", refusing)
    return bool(request.param)


def test_a_pause_leaves_nothing_to_settle(node: Node, assent: Assent, run_name: str, is_older: bool) -> None:
    answers: list[str] = []
    pay = pausing(assent, answers)
    with pytest.raises(GraphInterrupt):
        pay(run_name[-12:], 5)
    answers.append("card")
    assert pay(run_name[-12:], 5) == "paid 5 by card"
    assert node.statuses(run_name) == ["failure" if is_older else "suspended", "success"]


@pytest.mark.parametrize(("action", "paid"), [("approve", 1400), ("modify", 1350)])
def test_a_pause_spends_no_approval(
    node: Node, assent: Assent, run_name: str, action: Any, paid: int, is_older: bool
) -> None:
    answers: list[str] = []
    pay, invoice = pausing(assent, answers), run_name[-12:]
    with pytest.raises(WaitsForApproval) as later:
        pay(invoice, 1400)
    changed = {"invoice_id": invoice, "amount": paid} if action == "modify" else None
    node.assent(token_file=node.folder / "approver.token").resolve(later.value.approval_id, action, arguments=changed)
    for _ in range(2):
        with pytest.raises(GraphInterrupt):
            pay(invoice, 1400)
    answers.append("card")
    assert pay(invoice, 1400) == f"paid {paid} by card"
    assert node.statuses(run_name) == ["suspended"] * (0 if is_older else 2) + ["success"]
    with pytest.raises((Denied, WaitsForApproval)):
        pay(invoice, 1400)


def test_a_paused_call_is_not_resumed_in_a_run_that_was_stopped(
    node: Node, assent: Assent, run_name: str, is_older: bool
) -> None:
    answers: list[str] = []
    # A suspended call keeps its key, which would be the first reason for the denial.
    pay = pausing(assent, answers, has_key=is_older)
    with pytest.raises(WaitsForApproval):
        pay(run_name[-12:], 1400)
    node.approve(invoice_id=run_name[-12:], amount=1400)
    with pytest.raises(GraphInterrupt):
        pay(run_name[-12:], 1400)
    node.run("run", "set-mode", run_name, "restricted", "--tenant", "desk", token="tenant-admin.token")
    answers.append("card")
    with pytest.raises(Denied, match="RUN_RESTRICTED") as no:
        pay(run_name[-12:], 1400)
    assert "Change the call" not in no.value.for_model()
    assert node.statuses(run_name) == ["failure" if is_older else "suspended"]


def test_another_client_resumes_a_call_and_a_replay_sees_one_call(node: Node, run_name: str) -> None:
    first, second = node.assent(), node.assent()
    call = ("transfer", {"to": run_name})

    def pause(_: object) -> str:
        first.call("look_up", {}, lambda _: "inner")
        raise Suspended

    with first.run(run_name, user="ann"):
        with pytest.raises(WaitsForApproval):
            first.call(*call, pause)
        node.approve(**call[1])
        with pytest.raises(Suspended):
            first.call(*call, pause)
    with second.run(run_name, user="bea"), pytest.raises(WaitsForApproval):
        second.call(*call, pause)
    with second.run(run_name, user="ann"):
        second.start(*call).finish("which account?", "suspended")
        assert second.call(*call, lambda _: "sent") == "sent"
    assert node.statuses(run_name) == ["success", "suspended", "suspended", "success"]
    with first.replay(run_name):
        with pytest.raises(WaitsForApproval) as later:
            first.call(*call, pause)
        assert (later.value.wait(), first.call(*call, pause)) == ("approved", "sent")
        with pytest.raises(WaitsForApproval):
            first.call(*call, pause)


def test_a_resumption_that_does_not_start_leaves_the_call_suspended(
    node: Node, assent: Assent, run_name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = httpx.AsyncClient.request

    async def cancelled_on_arrival(client: httpx.AsyncClient, **sent: Any) -> httpx.Response:
        await request(client, **sent)
        raise asyncio.CancelledError

    async def never(_: object) -> None:
        raise AssertionError

    assent.start("forget", {}).finish("half done; continue?", "suspended")
    with monkeypatch.context() as patch, pytest.raises(asyncio.CancelledError):
        patch.setattr(httpx.AsyncClient, "request", cancelled_on_arrival)
        asyncio.run(assent.call_async("forget", {}, never))
    assert node.statuses(run_name, 2) == ["suspended", "suspended"]


def test_the_confirmation_of_an_outer_tool_does_not_suspend_an_inner_one(
    node: Node, assent: Assent, run_name: str
) -> None:
    context = type("ReadonlyContext", (), {"__module__": "google.adk.agents.readonly_context"})()
    context.function_call_id = "call-1"
    context.actions = SimpleNamespace(requested_tool_confirmations={}, requested_auth_configs={})

    @assent.tool(leave_out=["tool_context"])
    def draft_mail(tool_context: Any) -> str:
        return "drafted"

    @assent.tool(leave_out=["tool_context"])
    def forget(tool_context: Any) -> str:
        tool_context.actions.requested_tool_confirmations["call-1"] = "sure?"
        return draft_mail(tool_context)

    forget(context)
    assert node.statuses(run_name) == ["success", "suspended"]


def test_a_deferred_call_is_resumable_only_if_the_tool_says_so(node: Node, assent: Assent, run_name: str) -> None:
    deferred = type("CallDeferred", (Exception,), {"__module__": "pydantic_ai.exceptions"})

    def defer(arguments: dict[str, Any]) -> None:
        raise deferred from (Suspended() if arguments["resumes"] else None)

    for resumes in (False, True):
        with pytest.raises(deferred):
            assent.call("forget", {"resumes": resumes}, defer)
    assert node.statuses(run_name) == ["not-observed", "suspended"]


def test_the_replay_of_an_approved_call_is_told_that_the_call_already_ran(node: Node, assent: Assent) -> None:
    @assent.tool(raises=False)
    def pay_invoice(invoice_id: str, amount: float) -> str:
        return "paid"

    assert "did not run yet" in pay_invoice("replayed", 1500)
    node.approve(invoice_id="replayed", amount=1500)
    assert pay_invoice("replayed", 1500) == "paid"
    assert pay_invoice("replayed", 1500).startswith("An identical call already ran")
    with assent.run("replays-not"):
        assert "did not run yet" in pay_invoice("replayed", 1500)


def test_a_retry_is_a_failure_only_if_the_tool_rules_out_an_effect(node: Node, assent: Assent, run_name: str) -> None:
    retry = type("ModelRetry", (Exception,), {"__module__": "pydantic_ai.exceptions"})

    def forget(arguments: dict[str, Any]) -> None:
        raise retry("try another name") from (NotDone() if arguments["is_sure"] else TimeoutError())

    for is_sure in (False, True):
        with pytest.raises(retry):
            assent.call("forget", {"is_sure": is_sure}, forget)
    with pytest.raises(retry):
        assent.call("look_up", {}, lambda _: assent.call("forget", {"is_sure": True}, forget))
    assert node.statuses(run_name) == ["unknown", "failure", "failure", "unknown"]

"""People who answer for calls from a program of their own, against a real node."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import Node

from assent_ledger import Assent, Denied, Undecided, WaitsForApproval


def test_a_person_sees_what_waits_and_answers(node: Node, assent: Assent) -> None:
    @assent.tool
    def pay_invoice(invoice_id: str, amount: float) -> str:
        return f"paid {amount}"

    alice = node.assent(token_file=node.folder / "approver.token")
    with pytest.raises(WaitsForApproval) as later:
        pay_invoice("I-71", 1100)
    [one] = [each for each in alice.approvals() if each["approval_id"] == later.value.approval_id]
    assert (one["tool"], one["inputs"]) == ("pay_invoice", {"amount": 1100, "invoice_id": "I-71"})
    changed = {"invoice_id": "I-71", "amount": 1050}
    assert (
        alice.resolve(one["approval_id"], "modify", arguments=changed, because="the rest is paid")["verdict"] == "allow"
    )
    assert pay_invoice("I-71", 1100) == "paid 1050"


def test_a_person_says_no_in_an_event_loop(node: Node, assent: Assent) -> None:
    alice = node.assent(token_file=node.folder / "approver.token")

    async def main() -> None:
        with pytest.raises(WaitsForApproval) as later:
            await assent.start_async("pay_invoice", {"invoice_id": "I-72", "amount": 1200})
        waiting = [each["approval_id"] for each in await alice.approvals_async()]
        assert later.value.approval_id in waiting
        await alice.resolve_async(later.value.approval_id, "deny")
        assert await later.value.wait_async(60) == "denied"
        assert later.value.approval_id not in [each["approval_id"] for each in await alice.approvals_async()]

    asyncio.run(main())
    with pytest.raises(Undecided, match="APPROVAL_UNKNOWN"):
        assent.resolve("nobody-asked", "approve")


def test_an_agent_waits_for_the_answer_without_a_record(node: Node, assent: Assent) -> None:
    call = ("pay_invoice", {"invoice_id": "I-73", "amount": 1300})
    with pytest.raises(WaitsForApproval) as later:
        assent.start(*call)
    entries = node.callers_entries()
    assert (later.value.status(), later.value.wait(0.3)) == ("pending", "pending")
    assert node.callers_entries() == entries
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(later.value.wait, 60)
        node.approve(**call[1])
        assert waiting.result() == "approved"
    assent.start(*call).finish()
    assert assent.approval_status(later.value.approval_id) == "approved"
    with pytest.raises(Undecided, match="APPROVAL_UNKNOWN"):
        assent.wait_for_approval("nobody-asked")


def test_waiting_ends_when_the_approval_expires(assent: Assent) -> None:
    with pytest.raises(WaitsForApproval) as later:
        assent.start("pay_invoice", {"invoice_id": "hurry", "amount": 1})
    assert later.value.wait(20) == "expired"


def test_a_refusal_and_its_message_reach_the_next_call(node: Node, assent: Assent) -> None:
    alice = node.assent(token_file=node.folder / "approver.token")
    call = ("pay_invoice", {"invoice_id": "I-74", "amount": 1300})
    # More often than the limit of repeats.
    for _ in range(60):
        with pytest.raises(WaitsForApproval) as later:
            assent.start(*call)
    alice.resolve(later.value.approval_id, "deny", because="suspected fraud", tell_agent="it was paid last week")
    with pytest.raises(Denied, match=r"it was paid last week.*APPROVAL_DENIED.*Do not repeat") as no:
        assent.start(*call)
    assert "fraud" not in no.value.for_model()
    assert call[1] not in [each.get("inputs") for each in alice.approvals()]

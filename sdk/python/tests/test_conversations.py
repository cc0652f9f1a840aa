"""Each call belongs to one conversation, and the agent hears what approvers and rules say about it."""

from __future__ import annotations

import asyncio
import hashlib
import multiprocessing
import pickle
import sys
import uuid
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from conftest import Node

from assent_ledger import Assent, Denied, Undecided, WaitsForApproval, steps
from assent_ledger.binding import Binding
from assent_ledger.scope import Scope, current

# The TypeScript SDK's tests have the same names.
RUN_NAMES = {
    "auth0|123": "esc#auth0#7C123",
    "auth0#7C123": "auth0#7C123",
    "é #😀": "esc##C3#A9#20#23#F0#9F#98#80",
    "x" * 129: f"esc#{'x' * 58}##{hashlib.sha256(b'x' * 129).hexdigest()}",
}


@pytest.fixture
def client(node: Node) -> Assent:
    return node.assent(strict=True)


@pytest.fixture
def alice(node: Node) -> Assent:
    return node.assent(token_file=node.folder / "approver.token")


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[dict[str, Any]]:
    """The context of each request for a decision."""
    contexts: list[dict[str, Any]] = []
    request_decision = steps.Caller.request_decision

    def noting(caller: steps.Caller, path: str, request: Any) -> Any:
        contexts.append(request["context"])
        return request_decision(caller, path, request)

    monkeypatch.setattr(steps.Caller, "request_decision", noting)
    return contexts


def waits(client: Assent, to: str, **options: Any) -> WaitsForApproval:
    with pytest.raises(WaitsForApproval) as later:
        client.call("transfer", {"to": to}, print, **options)
    return later.value


def test_an_approval_and_a_refusal_stay_with_their_end_user(client: Assent, alice: Assent, run_name: str) -> None:
    with client.run(run_name):
        ann, bea, nobody = (waits(client, run_name, user=user) for user in ("ann", "bea", None))
    assert [each.get("end_user") for each in alice.approvals() if each["approval_id"] == ann.approval_id] == ["ann"]
    alice.resolve(ann.approval_id, "approve")
    alice.resolve(bea.approval_id, "deny", tell_agent="bea is in debt")
    with client.run(f"{run_name}-2", user="ann"):
        assert client.call("transfer", {"to": run_name}, lambda _: "sent") == "sent"
        assert waits(client, run_name).already_ran
        assert not waits(client, run_name, user=uuid.UUID(int=3)).already_ran
        with pytest.raises(Denied, match="bea is in debt"):
            client.call("transfer", {"to": run_name}, print, user="bea")
    with client.run(run_name):
        assert waits(client, run_name).approval_id == nobody.approval_id


def test_the_end_user_follows_its_run(client: Assent, run_name: str, sent: list[dict[str, Any]]) -> None:
    def user() -> str | None:
        client.check("look_up", {})
        return sent[-1].get("end_user")

    def stream(name: str | None) -> Iterator[str | None]:
        with client.run(run_name, user=name):
            yield user()
            yield user()

    @client.tool(name="look_up")
    def items() -> Iterator[str | None]:
        yield user()

    anonymous = client.run(run_name).bind(user)
    with client.run(run_name, user="ann") as run, ThreadPoolExecutor(1) as pool:
        assert (pool.submit(run.bind(user)).result(), anonymous()) == ("ann", None)
        with client.taint("web:example.com"), client.run(f"{run_name}-inner"):
            assert user() == "ann"
        with client.run(run_name, user=7):
            assert user() == "7"
        assert (client.call("look_up", {}, lambda _: user(), user="bea"), user()) == ("bea", "ann")
        late = items()
    with client.run(run_name):
        assert (user(), list(late)) == (None, ["ann"])
    streams = [stream("ann"), stream(None), stream("bea")]
    assert [next(each) for each in streams * 2] == ["ann", None, "bea"] * 2
    assert [list(each) for each in streams] == [[]] * 3
    assert asyncio.run(asyncio.to_thread(user)) is None
    assert pickle.loads(pickle.dumps(Binding(Scope(run_name, user="ann")))).call(lambda: current().user) == "ann"


def test_a_worker_that_outlives_its_block_does_not_serve_that_user(client: Assent, run_name: str) -> None:
    async def worker() -> str:
        with pytest.raises(Undecided, match="open for another end user"):
            await client.check_async("look_up", {})
        with client.run(run_name):
            return current().user

    async def main() -> str:
        with client.run(run_name, user="ann"):
            task = asyncio.create_task(worker())
        with client.run(run_name, user="bea"):
            return await task

    assert asyncio.run(main()) == ""


def test_only_the_program_names_the_end_user(assent: Assent, sent: list[dict[str, Any]]) -> None:
    def look_up(query: str, customer: int) -> None:
        pass

    assent.tool(leave_out=["customer"], user=lambda customer: customer)(look_up)("x", 7)
    assert sent[-1]["end_user"] == "7"
    with pytest.raises(TypeError, match="the model writes `customer`"):
        assent.tool(user=lambda customer: customer)(look_up)("x", 7)
    for wrong in ("", "é" * 129, True, "\ud800"):
        with pytest.raises(ValueError, match="an end user is"):
            assent.run("job", user=wrong)


def test_hidden_parameters_bind_an_approval_to_its_run(node: Node, client: Assent, run_name: str) -> None:
    class Account:
        @client.tool(raises=False)
        def transfer(self, to: str) -> str:
            return "sent"

    first, second = (client.run(f"{run_name}-{number}").bind(Account().transfer) for number in (1, 2))
    assert "waits" in first(run_name)
    node.approve(to=run_name)
    assert "waits" in second(run_name)
    assert first(run_name) == "sent"


def test_each_process_announces_its_first_call_without_a_run(
    node: Node, run_name: str, sent: list[dict[str, Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    def is_new(method: str, run: str = "") -> bool:
        client = node.assent()
        with client.run(run):
            getattr(client, method)("look_up", {})
        return "new_process" in sent[-1]

    monkeypatch.setattr(steps, "KNOWN_PROCESSES", set())
    assert not is_new("evaluate", run_name)
    assert [is_new("check"), is_new("evaluate"), is_new("evaluate")] == [True, True, False]
    fork = multiprocessing.get_context("fork")
    child = fork.Process(target=lambda: sys.exit(7 * ("new_process" in steps.question(caller, call)["context"])))
    caller, call = node.assent()._caller, steps.Call("look_up", {})
    child.start()
    child.join()
    assert child.exitcode == 7


def test_a_withdrawn_approval_is_denied(assent: Assent, alice: Assent, run_name: str) -> None:
    later = waits(assent, run_name)
    for action, status in (("approve", "approved"), ("deny", "denied")):
        alice.resolve(later.approval_id, action)
        assert later.status() == status
    with pytest.raises(Denied, match="APPROVAL_DENIED"):
        assent.call("transfer", {"to": run_name}, print)
    assert assent.recording(run_name).approvals == {later.approval_id: "denied"}


def test_a_question_belongs_to_the_end_user_of_its_call(assent: Assent, alice: Assent, run_name: str) -> None:
    approval = waits(assent, run_name, user="uma").approval_id
    alice.resolve(approval, "request-more-info", because="why?")
    with assent.run(run_name):
        assert waits(assent, run_name, user="uma").question == "why?"
        assert "not recorded" in assent.answer_approver(approval, "from another")
    with assent.run(run_name, user="uma"):
        assert "can read your answer" in assent.answer_approver(approval, "it is due")


def test_a_question_reaches_the_agent_and_is_answered(node: Node, client: Assent, alice: Assent, run_name: str) -> None:
    def talk(ask: Any) -> None:
        approval = waits(client, run_name).approval_id
        ask(approval, "request-more-info", because="why?")
        later = waits(client, run_name)
        assert later.question == "why?" and 'An approver asks: "why?"' in later.for_model()
        later.answer("it is due")
        assert waits(client, run_name).question == ""
        ask(approval, "request-more-info", because="since when?")
        assert waits(client, run_name).question == "since when?"
        with client.run(run_name, user="someone else"):
            assert "not recorded" in client.answer_approver(approval, "never")
        assert "can read your answer" in client.answer_approver(approval, "since May")

    with client.run(run_name):
        talk(alice.resolve)
    [one] = [each for each in alice.approvals() if each["inputs"] == {"to": run_name}]
    assert (one["question"], one["answer"]) == ("since when?", "since May")
    assert "not recorded" in client.answer_approver(one["approval_id"], "since June")
    with client.replay(node.assent(token_file=node.folder / "tenant-admin.token").recording(run_name)):
        talk(lambda *_, **__: None)


@pytest.mark.parametrize("amount", [1050, 50])
def test_the_model_is_told_of_an_approvers_change(client: Assent, alice: Assent, run_name: str, amount: int) -> None:
    @client.tool(raises=False)
    def pay_invoice(invoice_id: str, amount: float) -> str:
        return "paid"

    changed = f"An approver allowed this call with changes: `amount` was set to {amount}."
    with client.run(run_name):
        approval = client.evaluate("pay_invoice", {"invoice_id": "told", "amount": 1100})["terms"]["approval_id"]
        alice.resolve(approval, "modify", arguments={"invoice_id": "told", "amount": float(amount)})
        assert pay_invoice("told", 1100) == f"{changed} Report what ran, not what you requested.\nResult: paid"
    with client.replay(run_name):
        client.evaluate("pay_invoice", {"invoice_id": "told", "amount": 1100})
        assert pay_invoice("told", 1100).startswith(changed)


def test_a_changed_call_runs_its_own_closure(assent: Assent) -> None:
    def tool_of(customer: str) -> Any:
        return assent.tool(name="send_mail")(lambda **mail: customer)

    ann, bea = tool_of("ann"), tool_of("bea")
    assert (ann(bcc="b"), bea(bcc="b")) == ("ann", "bea")


def test_every_kind_of_result_reports_a_rules_change(client: Assent, run_name: str) -> None:
    notice = (
        'A policy rule changed this call: `bcc` was removed; `subject` was set to "[desk] hello". '
        "Report what ran, not what you requested."
    )
    block = {"type": "text", "text": "sent"}

    @client.tool(name="send_mail", raises=False)
    def items(**mail: str) -> Iterator[str]:
        yield "sent"

    @client.tool(name="send_mail", raises=False)
    async def items_async(**mail: str) -> AsyncIterator[str]:
        yield "sent"

    @client.tool(name="send_mail", raises=False)
    async def send_async(**mail: str) -> None:
        pass

    async def collect() -> list[object]:
        return [*[item async for item in items_async(bcc="b")], await send_async(bcc="b")]

    for scope in (client.run(run_name), client.replay(run_name)):
        with scope:
            for result, told in [
                ({"id": 1}, {"assent_notice": notice, "id": 1}),
                ({"content": [block]}, {"content": [{"type": "text", "text": notice}, block]}),
                ([1], f"{notice}\nResult: [1]"),
            ]:
                for tells in (True, False):
                    got = client.call("send_mail", {"bcc": "b"}, lambda _, result=result: result, tell_model=tells)
                    assert got == (told if tells else result)
            assert list(items(bcc="b")) == ["sent", f"{notice}\nResult: sent"]
            assert asyncio.run(collect()) == ["sent", f"{notice}\nResult: sent", notice]


@pytest.mark.parametrize(("run_id", "name"), RUN_NAMES.items())
def test_any_string_names_a_run(client: Assent, run_id: str, name: str) -> None:
    with client.run(run_id):
        assert client.evaluate("look_up", {})["run_id"] == name
    assert client.recording(run_id) == client.recording(name)


def test_the_instance_and_the_prompt_hash_are_recorded(node: Node, run_name: str, sent: list[dict[str, Any]]) -> None:
    client = node.assent(instance_id="pod-7", prompt_hash="ab" * 32)
    with client.run(run_name):
        client.call("look_up", {}, lambda _: None)
    [entry] = node.run("entries", "--tenant", "desk", "--run", run_name, "--type", "dare.policy.decision")
    assert entry["leaf"]["body"]["agent"] == {"instance_id": "pod-7"}
    assert sent[-1]["claimed"] == {"prompt_bundle_hash": "ab" * 32}
    with pytest.raises(ValueError, match="prompt_hash"):
        node.assent(prompt_hash="v1")

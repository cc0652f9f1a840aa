"""Runs are recorded on a real node, and replayed."""

import asyncio
import datetime
import enum
import threading
import uuid
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass

import httpx
import pytest
from pydantic import BaseModel

import assent_ledger as sdk


class Colour(enum.Enum):
    RED = "red"


class Owner(BaseModel):
    since: datetime.date


@dataclass
class Row:
    colour: Colour
    owner: Owner | None
    pair: tuple[int, datetime.datetime]


class Busy(OSError):
    def __init__(self, retry_after):
        super().__init__(f"busy for {retry_after}")
        self.retry_after = retry_after


def test_the_agent_sees_what_it_saw_and_nothing_runs(node, run_name, tmp_path):
    assent, ran = node.assent(), []

    @assent.tool
    def look_up(what: str) -> Row | None:
        ran.append(what)
        if what == "busy":
            raise Busy(3)
        assent.memory("notes").write("inner", 1)
        return Row(Colour.RED, Owner(since=datetime.date(2026, 1, 2)), (1, datetime.datetime(2026, 1, 2, 3)))

    @assent.tool(name="look_up")
    def rows(count: int):
        ran.append(count)
        yield from range(count)

    @assent.tool(raises=False)
    def pay_invoice(invoice_id: str, amount: float) -> str:
        ran.append(amount)
        return "paid"

    def agent(approves):
        assent.run(run_name).model("scripted", version="1", seed=0)
        seen = [look_up("row"), list(rows(2)), pay_invoice("I-1", 20000), pay_invoice(run_name[:20], 2000)]
        if approves:
            node.approve(invoice_id=run_name[:20], amount=2000)
        try:
            look_up("busy")
        except Busy as error:
            seen += [error.retry_after, str(error)]
        return [*seen, pay_invoice(run_name[:20], 2000)]

    with assent.run(run_name):
        seen = agent(True)
    entries = node.callers_entries()
    ran.clear()
    assent.recording(run_name).save(tmp_path / "run.json")
    for source in (run_name, sdk.Recording.load(tmp_path / "run.json")):
        with assent.replay(source) as replay:
            assert agent(False) == seen
        assert replay.recording.model == {"model_id": "scripted", "model_version": "1", "seed": 0}
    assert not ran and node.callers_entries() == entries


def test_differences_are_sticky_and_threads_run_nothing(node, run_name):
    assent, ran = node.assent(), []
    look_up = assent.tool(name="look_up")(lambda key: ran.append(key))

    def swallowing(*keys):
        for key in keys:
            with suppress(Exception):
                look_up(key)

    with assent.run(run_name):
        swallowing(1, 2)
    for keys, text in [((1, 3, 2), "different key"), ((1,), "did not make"), ((1, 2, 2), "extra"), ((2, 1), "later")]:
        with pytest.raises(sdk.ReplayDifference, match=text), assent.replay(run_name, wait=0.05):
            swallowing(*keys)
    with pytest.raises(sdk.ReplayError, match="plain thread"), assent.replay(run_name):
        (thread := threading.Thread(target=swallowing, args=[1])).start()
        thread.join()
    ended = threading.Event()
    with assent.replay(run_name, ordered=False):
        swallowing(2, 1)
        (thread := threading.Thread(target=lambda: ended.wait() and swallowing(9))).start()
    ended.set()
    thread.join()
    assert ran == [1, 2]


def test_parallel_calls_end_in_the_recorded_order(node, run_name):
    assent, ended = node.assent(), []

    @assent.tool
    async def look_up(key: int) -> int:
        return key

    async def one(key):
        ended.append(await look_up(key))

    async def main():
        with assent.run(run_name):
            await one(1)
            await one(2)
        async with assent.replay(run_name, wait=60):
            await asyncio.gather(one(2), one(1))

    asyncio.run(main())
    assert ended == [1, 2, 1, 2]


@pytest.mark.parametrize(
    ("result", "error"),
    [(lambda: "x" * 2**20, sdk.ResultTooLarge), (object, sdk.ResultNotJson), (uuid.uuid4, sdk.ResultNotJson)],
)
def test_a_result_that_cannot_be_served_is_named(node, run_name, result, error):
    assent = node.assent()
    look_up = assent.tool(name="look_up")(lambda: result())
    with assent.run(run_name):
        look_up()
    with pytest.raises(error), assent.replay(run_name):
        look_up()


def test_memory_retrieval_messages_and_hooks(node, run_name, tmp_path):
    assent, decisions, withheld = node.assent(), [], []
    key = sdk.SigningKey.create("k1", tmp_path / "key")
    about = ["--tenant", "desk", "--subject", "agent-1", "--key-id", "k1", "--public-key", key.public_key]
    node.run("message", "register-key", *about)
    notes, poisoned = assent.memory("notes"), "https://example.com/a b?c=1"
    with assent.run(f"{run_name}-ingest"):
        assert notes.write(poisoned, "page", labels=["web:example.com"], external=True).quarantined
    store = [{"id": each, "text": "t"} for each in (poisoned, *range(70))] + [{"text": "no id"}]
    search = notes.retriever(lambda query: list(store), on_withheld=withheld.append)
    assent.on_decision(lambda event: decisions.append((event.name, event.verdict)))

    def agent(ttl=60, message_ttl=30):
        seen = [notes.write("a key", {"a": 1}, ttl_seconds=ttl), notes.read("a key"), notes.forget("a key")]
        sent = assent.messages(key).send("agent-1", {"hello": "é"}, ttl_seconds=message_ttl)
        return [*seen, notes.read("a key", "gone"), search("q"), sent]

    with assent.run(run_name):
        seen = agent()
    assert seen[1:5] == [{"a": 1}, True, "gone", store[1:]] and decisions[0] == ("memory write", "allow")
    assert withheld == [sdk.Withheld(notes.key(poisoned), "MEMORY_QUARANTINED")]
    store.clear()
    with assent.replay(run_name):
        assert agent() == seen
    for changed in ({"ttl": 61}, {"message_ttl": 31}):
        with pytest.raises(sdk.ReplayDifference, match="different ttl_seconds"), assent.replay(run_name):
            agent(**changed)


def test_a_delegated_capability_is_used_and_revoked(node, run_name, tmp_path):
    node.run("principal", "register", "helper", "--tenant", "desk")
    node.issue("desk", "helper", "agent", "helper", tmp_path / "token")
    planner, helper, outcomes = node.assent(), node.assent(token_file=tmp_path / "token"), []
    helper.on_outcome(lambda event: outcomes.append((event.name, event.status, event.output)))
    with planner.run(run_name):
        lease = planner.leases.delegate("helper", "data", ["read"], calls=5, seconds=60)
    assert datetime.datetime.strptime(lease.expires, "%Y-%m-%dT%H:%M:%S.%f%z").year >= 2026
    with helper.run(f"{run_name}-helper"), helper.on_behalf_of("agent-1"):
        assert helper.call("look_up", {}, lambda _: 7) == 7
        with planner.run(run_name):
            planner.leases.revoke(lease)
        with pytest.raises(sdk.Denied):
            helper.call("look_up", {}, lambda _: 7)
    assert outcomes == [("look_up", "success", 7)]
    with planner.replay(run_name):
        assert planner.leases.delegate("helper", "data", ["read"], calls=5, seconds=60) == lease
        planner.leases.revoke(lease)


def test_an_overloaded_node_does_not_change_a_replayed_denial(node, run_name, monkeypatch):
    assent, send = node.assent(), httpx.Client.request
    problem = {"code": "OVERLOADED", "write": "not-accepted", "retry_after_ms": 3_600_000}

    def request(client, **sent):
        return httpx.Response(400, json=problem) if "/v1/requests/" in sent["url"] else send(client, **sent)

    def denial():
        with pytest.raises(sdk.Denied) as denied:
            assent.call("pay_invoice", {"invoice_id": "I-1", "amount": 20000}, lambda _: "paid")
        return denied.value

    with assent.run(run_name):
        assert denial().detail
    monkeypatch.setattr(httpx.Client, "request", request)
    with pytest.raises(sdk.ReplayError, match="OVERLOADED"), assent.replay(run_name):
        denial()
    problem.update(code="FORBIDDEN", write="refused")
    with assent.replay(run_name):
        assert not denial().detail


def test_async_forms_bound_threads_and_erasure(node, run_name):
    assent, ran = node.assent(), []

    @assent.tool(name="look_up")
    async def rows(count: int) -> AsyncIterator[Colour]:
        ran.append(count)
        yield Colour.RED
        raise KeyError("end")

    async def find(query: str) -> list[Owner]:
        ran.append(query)
        return [Owner(since=datetime.date(2026, 1, 2))]

    search = assent.memory("notes").retriever(find, id=lambda owner: owner.since, unrecorded="release")
    look_up = assent.tool(name="look_up")(lambda key: ran.append(key) or key)

    async def agent():
        seen = [await search("q"), (await assent.evaluate_async("look_up", {}))["verdict"]]
        with pytest.raises(KeyError):
            async for row in rows(1):
                seen.append(row)
        with ThreadPoolExecutor(4) as pool:
            return [*seen, *pool.map(assent.run(run_name).bind(look_up), range(8))]

    with assent.run(run_name):
        seen = asyncio.run(agent())
    ran.clear()
    with assent.replay(run_name, wait=60):
        assert asyncio.run(agent()) == seen
    leaf = node.outcomes(run_name)[-1]["leaf"]
    words = ["--tenant", "desk", "--seq", leaf["seq"], "--commitment", leaf["payloads"][0]["commitment"], "--yes"]
    node.run("payload", "erase", *words, token="tenant-admin.token")
    with pytest.raises(sdk.ResultErased), assent.replay(run_name, wait=60):
        asyncio.run(agent())
    assert not ran


def test_a_reporter_signals(node, tmp_path):
    node.issue("desk", "monitor", "reporter", "monitor", tmp_path / "token")
    node.assent(token_file=tmp_path / "token").signal(subject="alice", risk=0.25, queue_depth=0)
    [entry] = node.run("entries", "--tenant", "desk", "--type", "assent.signal.reported")
    assert [entry["leaf"]["body"][name] for name in ("name", "risk_milli", "queue_depth")] == ["alice", 250, 0]


def test_a_call_parallel_to_a_tool_with_many_inner_calls(node, run_name):
    assent, started, done = node.assent(), asyncio.Event(), asyncio.Event()

    @assent.tool(name="look_up")
    async def many() -> None:
        started.set()
        for key in range(20):
            await assent.memory("notes").write_async(f"many-{key}", key)
        await done.wait()

    async def other():
        await started.wait()
        result = await assent.call_async("look_up", {"other": 1}, lambda _: asyncio.sleep(0, 7))
        done.set()
        return result

    async def agent():
        return await asyncio.gather(many(), other())

    with assent.run(run_name):
        assert asyncio.run(agent()) == [None, 7]
    with assent.replay(run_name):
        assert asyncio.run(agent()) == [None, 7]


def test_a_run_with_expired_entries_has_no_recording(assent, run_name, monkeypatch):
    send = httpx.Client.request

    def expiring(client, **request):
        return httpx.Response(200, json={**send(client, **request).json(), "omits_expired": True})

    assent.call("look_up", {"n": 1}, lambda _: "ran")
    monkeypatch.setattr(httpx.Client, "request", expiring)
    with pytest.raises(sdk.ReplayError, match="have expired"):
        assent.recording(run_name)

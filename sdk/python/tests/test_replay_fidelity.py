"""A replay gives the agent what it saw, or names what is missing."""

import asyncio
import datetime as dt
import io
import json
import threading
import urllib.error
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, make_dataclass
from decimal import Decimal
from types import SimpleNamespace
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import numpy as np
import pytest
from pydantic import AfterValidator, BaseModel, Field, PlainSerializer, PrivateAttr, SecretStr

import assent_ledger as sdk


class Line(BaseModel):
    price: Decimal
    count: Decimal = Decimal(2)
    admin: bool = Field(False, exclude=True)
    _cache: int = PrivateAttr(0)


class Card(BaseModel):
    number: Annotated[str, PlainSerializer(lambda number: f"*{number[-2:]}")]


class Cents(BaseModel):
    amount: Annotated[int, AfterValidator(lambda amount: amount * 100)]


class Login(BaseModel):
    password: SecretStr


@dataclass(frozen=True)
class Total:
    amount: Decimal
    more: Any = None


def cached():
    line = Line(price=1)
    line._cache = 1
    return line


@pytest.fixture
def client(node):
    return node.assent()


def returning(client, value, hint):
    def look_up():
        return value

    look_up.__annotations__["return"] = hint
    return client.tool(look_up)


@pytest.mark.parametrize(
    ("value", "hint"),
    [
        (Decimal("19.90"), Decimal),
        ([Decimal(each) for each in ("20", "0.00", "1E+3", "-0.050", "1." + "3" * 40)], list[Decimal]),
        ([Line(price=Decimal(f"{each}.10")) for each in range(50)], list[Line]),
        ({"z": Total(Decimal("1.50")), "a": Total(Decimal("2"))}, dict[str, Total]),
        ({Decimal("1.10"): (Decimal("3.000"),)}, dict[Decimal, tuple[Decimal]]),
        (dt.datetime(2026, 1, 2, tzinfo=dt.UTC), dt.datetime),
        (Counter("aab"), Counter[str]),
        ({"amount": 1, "more": None}, Total),
        ((np.float32(0.1), 1), tuple[np.float32, int]),
    ],
)
def test_a_result_is_unchanged(client, run_name, tmp_path, value, hint):
    look_up = returning(client, value, hint)
    with client.run(run_name):
        look_up()
    client.recording(run_name).save(tmp_path / "run.json")
    with client.replay(sdk.Recording.load(tmp_path / "run.json")):
        assert repr(look_up()) == repr(value)


@pytest.mark.parametrize(
    ("value", "hint", "named"),
    [
        ([Line(price=1, admin=True)], list[Line], "excluded_field"),
        (Card(number="1234"), Card, "serialized_field"),
        (Cents(amount=2), Cents, "changes it"),
        (Login(password="a"), Login, "masked_secret"),
        (cached(), Line, "private_attribute"),
        (dt.datetime(2026, 1, 2, tzinfo=ZoneInfo("Europe/Berlin")), dt.datetime, "time_zone"),
        ([Decimal(1).scaleb(-each) for each in range(30)], list[Decimal], "decimal_places"),
        (Total(Decimal("1.50"), Decimal("2.5")), Total, "each of its"),
        (Counter("aab"), dict, "Counter"),
        ({"vector": np.ones(2)}, dict, "ndarray"),
    ],
)
def test_a_loss_is_named(client, run_name, value, hint, named):
    look_up = returning(client, value, hint)
    with client.run(run_name):
        look_up()
    with pytest.raises(sdk.ResultNotJson, match=named), client.replay(run_name):
        look_up()


def test_generators_searches_and_numpy_scalars(client, run_name):
    @client.tool(name="look_up")
    def prices() -> Iterator[Decimal]:
        yield from (Decimal("1.10"), Decimal(3))

    search = client.memory("notes").retriever(lambda query: [Total(Decimal("2.50"))], id=str, unrecorded="release")
    scores = returning(client, {"n": np.int64(3), "score": np.float32(0.5), "found": np.True_}, dict)

    def agent():
        return repr([list(prices()), search("q")]), scores()

    with client.run(run_name):
        seen = agent()
    with client.replay(run_name):
        assert agent() == seen


def test_an_exception_has_its_causes_and_names_what_it_lacks(client, run_name):
    @client.tool(only_reads=True)
    def look_up():
        cause = urllib.error.URLError(ConnectionRefusedError(111, "refused"))
        cause.reason.__cause__ = cause
        raise urllib.error.HTTPError("http://127.0.0.1/", 429, "slow", object(), io.BytesIO(b"body")) from cause

    def caught():
        with pytest.raises(urllib.error.HTTPError) as raised:
            look_up()
        return raised.value

    def agent():
        with caught() as error:
            return error.code, str(error), getattr(error, "retry_after", None), error.__cause__.reason.errno

    with client.run(run_name):
        seen = agent()
    with client.replay(run_name):
        assert agent() == seen == (429, "HTTP Error 429: slow", None, 111)
    for name in ("headers", "read"):
        with pytest.raises(sdk.ResultNotJson, match=r"HTTPError .* not recorded"), client.replay(run_name):
            getattr(caught(), name)


@pytest.mark.parametrize("order", [("slow", "fast"), ("fast", "slow")])
@pytest.mark.parametrize("has_outcome", [True, False])
def test_the_loser_of_a_race_is_cancelled_again(client, run_name, order, has_outcome):
    started, recordings = asyncio.Event(), []

    @client.tool
    async def look_up(which):
        if which == "slow":
            started.set()
            await asyncio.Event().wait()
        await started.wait()
        return which

    async def race():
        tasks = [asyncio.create_task(look_up(each)) for each in order]
        done, [loser] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        if not (has_outcome or recordings):
            recordings.append(await client.recording_async(run_name))
        loser.cancel()
        await asyncio.gather(loser, return_exceptions=True)
        return [each.result() for each in done], loser.cancelled()

    async def patient():
        await asyncio.gather(*map(look_up, order))

    with client.run(run_name):
        assert asyncio.run(race()) == (["fast"], True)
    recording = run_name if has_outcome else recordings[0]
    with client.replay(recording, wait=60):
        assert asyncio.run(race()) == (["fast"], True)
    with pytest.raises(sdk.OutcomeMissing), client.replay(recording, wait=0.05):
        asyncio.run(patient())


def test_a_thread_without_an_outcome_can_be_abandoned(client, run_name):
    started, finish = threading.Event(), threading.Event()
    slow = client.tool(name="look_up")(lambda: started.set() or finish.wait())
    fast = client.tool(name="look_up")(lambda key: key)
    with ThreadPoolExecutor() as pool:
        with client.run(run_name) as run:
            pool.submit(run.bind(slow))
            started.wait()
            fast(1)
            recording = client.recording(run_name)
            finish.set()
        with client.replay(recording, wait=60):
            loser = pool.submit(client.run(run_name).bind(slow))
            assert fast(1) == 1 and not loser.done()
    assert "has ended" in str(loser.exception())


def test_a_timer_expires_again_in_real_time(client, run_name):
    @client.tool
    async def look_up():
        await asyncio.sleep(0.05)

    async def agent():
        task = asyncio.create_task(look_up())
        _, late = await asyncio.wait([task], timeout=0.01)
        if late:
            task.cancel()
        return bool(late)

    with client.run(run_name):
        asyncio.run(look_up())
    recording = client.recording(run_name)
    assert recording.calls[0]["outcome"]["duration_ms"] > 0
    # No load on the machine can make this result arrive before the timer.
    recording.calls[0]["outcome"]["duration_ms"] = 3_600_000
    with client.replay(recording, real_time=True):
        assert asyncio.run(agent())


def test_the_report_shows_the_change_or_the_agents_own_exception(client, run_name):
    look_up = client.tool(name="look_up")(lambda count, text: None)
    with client.run(run_name):
        look_up(1.0, "x" * 3000 + "OLD" + "y" * 3000)
    with pytest.raises(sdk.ReplayDifference, match=r"xOLDy.*\n.*xNEWy"), client.replay(run_name):
        look_up(1, "x" * 3000 + "NEW" + "y" * 3000)
    with pytest.raises(KeyError, match="my bug"), client.replay(run_name):
        raise KeyError("my bug")


def test_a_saved_recording_needs_no_ledger(client, run_name, tmp_path, monkeypatch):
    with client.run(run_name):
        client.call("look_up", {}, lambda _: 7)
    client.recording(run_name).save(tmp_path / "run.json")
    monkeypatch.setenv("PATH", "")
    offline = sdk.Assent.offline()
    look_up = offline.tool(name="look_up")(lambda: pytest.fail("it ran"))
    with offline.replay(sdk.Recording.load(tmp_path / "run.json")):
        assert look_up() == 7
    with pytest.raises(sdk.Undecided, match="no ledger"):
        look_up()


def test_hidden_values_are_replayed_offline_with_the_token(node, client, run_name):
    def look_up(login):
        return 7

    with client.run(run_name):
        client.tool(look_up)(Login(password="a"))
    recording, offline = client.recording(run_name), sdk.Assent.offline(token_file=node.folder / "agent.token")
    with offline.replay(recording):
        assert offline.tool(look_up)(Login(password="a")) == 7
    with pytest.raises(sdk.Undecided, match="token_file"), offline.replay(recording):
        sdk.Assent.offline().tool(look_up)(Login(password="a"))


FILE = {"format": "assent/recording/1", "run_id": "r", "calls": [], "approvals": {}, "model": {}, "steps": []}


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ([], "format"),
        (None, "format"),
        ({**FILE, "calls": {}}, "no valid calls"),
        ({**FILE, "run_id": 1}, "no valid run_id"),
        ({**FILE, "calls": [None]}, "call 1 has no valid seq"),
    ],
)
def test_a_wrong_file_names_the_cause(tmp_path, content, cause):
    (tmp_path / "run.json").write_text(json.dumps(content))
    with pytest.raises(sdk.ReplayError, match=cause):
        sdk.Recording.load(tmp_path / "run.json")


class Reply(BaseModel):
    content: str
    call_id: str


@dataclass(frozen=True, slots=True)
class Update:
    state: Any
    goto: Sequence[str] = ()


@pytest.mark.parametrize(
    "value", [Reply(content="3 left", call_id="1"), Update({"messages": [Reply(content="", call_id="2")]})]
)
def test_a_handlers_result_is_restored_without_an_annotation(client, run_name, value):
    with client.run(run_name):
        client.call("look_up", {}, lambda _: value)
    with client.replay(run_name):
        assert client.call("look_up", {}, lambda _: None) == value


def test_a_class_is_not_guessed(client, run_name):
    twins = [make_dataclass("Twin", ["name"]) for _ in range(2)]
    lookalike = [Reply(content="", call_id="1"), {"content": "", "call_id": "2"}]
    for number, value in enumerate([twins[0]("a"), lookalike]):
        with client.run(f"{run_name}-{number}"):
            client.call("look_up", {}, lambda _, value=value: value)
        with pytest.raises(sdk.ResultNotJson), client.replay(f"{run_name}-{number}"):
            client.call("look_up", {}, lambda _: None)


def test_a_change_to_the_context_is_reported(client, run_name):
    context = type("RunContext", (), {"__module__": "pydantic_ai.tools"})()
    context.deps = SimpleNamespace(cart={"items": []}, lock=threading.Lock())

    @client.tool
    def look_up(ctx, item):
        ctx.usage = object()
        ctx.deps.cart["items"] += [item] if item else []

    with client.run(run_name):
        look_up(context, "")
        look_up(context, "pen")
    with client.replay(run_name), pytest.warns(RuntimeWarning, match="look_up .* modified its context") as heard:
        look_up(context, "")
        assert not heard
        look_up(context, "pen")

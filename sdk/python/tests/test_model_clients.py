"""The real OpenAI and Anthropic clients under the guard."""

from __future__ import annotations

import asyncio
import gc
import json
import socket
from collections.abc import Callable, Iterator
from typing import Any

import anthropic
import openai
import pytest
from conftest import Node
from model_server import PRICES, ModelServer

from assent_ledger import Assent, Denied, ReplayError, Undecided
from assent_ledger.model_usage import api_of, counts_of

CHAT: dict[str, Any] = {"model": "m", "messages": [{"role": "user", "content": "a secret"}], "max_tokens": 50}
RESPONSE: dict[str, Any] = {"model": "m", "input": "a secret", "max_output_tokens": 50}
USED = ("success", 67, 135)
KEPT = ("not-observed",)
FREE = ("failure", 0, 0)
both = pytest.mark.parametrize("library", [openai, anthropic], ids=lambda library: library.__name__)


@pytest.fixture
def server() -> Iterator[ModelServer]:
    with ModelServer() as server:
        yield server


@pytest.fixture
def guarded(spender: Assent, server: ModelServer) -> Callable[..., Any]:
    return lambda library, is_async=False, **options: spender.guard_model(
        server.client(library, is_async), **{"prices": PRICES, **options}
    )


def chat(client: Any) -> Any:
    return client.messages if hasattr(client, "messages") else client.chat.completions


def entered(manager: Any, read: Callable[[Any], Any]) -> Any:
    with manager as stream:
        return read(stream)


def test_every_way_to_call_openai_is_charged(guarded: Any, node: Node, run_name: str) -> None:
    client = guarded(openai)
    completions, responses = client.chat.completions, client.responses
    answers = [
        completions.create(**CHAT).choices[0].message.content,
        completions.parse(**CHAT).choices[0].message.content,
        "".join(chunk.choices[0].delta.content or "" for chunk in completions.create(**CHAT, stream=True)),
        entered(completions.stream(**CHAT), lambda it: it.get_final_completion().choices[0].message.content),
        completions.with_raw_response.create(**CHAT).parse().choices[0].message.content,
        entered(completions.with_streaming_response.create(**CHAT), lambda it: it.parse().choices[0].message.content),
        responses.create(**RESPONSE).output_text,
        responses.parse(**RESPONSE).output_text,
        entered(responses.stream(**RESPONSE), lambda it: it.get_final_response().output_text),
        client.post("/responses", body=RESPONSE, cast_to=object)["output"][0]["content"][0]["text"],
    ]
    assert answers == ["héllo"] * 10
    client.embeddings.create(model="m", input="a secret")
    assert node.used(run_name) == [USED] * 10 + [("success", 3, 6)]


def test_every_way_to_call_anthropic_is_charged(guarded: Any, node: Node, run_name: str) -> None:
    client = guarded(anthropic)
    answers = [
        client.messages.create(**CHAT),
        client.messages.parse(**CHAT),
        client.beta.messages.create(**CHAT),
        client.beta.messages.tool_runner(**CHAT, tools=[]).until_done(),
        entered(client.messages.stream(**CHAT), lambda it: it.get_final_message()),
        client.messages.with_raw_response.create(**CHAT).parse(),
        entered(client.messages.with_streaming_response.create(**CHAT), lambda it: it.parse()),
    ]
    assert [answer.content[0].text for answer in answers] == ["héllo"] * 7
    assert client.messages.count_tokens(model="m", messages=CHAT["messages"]).input_tokens == 3
    assert node.used(run_name) == [USED] * 7


@both
def test_async_clients(library: Any, guarded: Any, server: ModelServer, node: Node, run_name: str) -> None:
    async def calls() -> None:
        async with guarded(library, is_async=True) as client:
            await chat(client.with_options(timeout=30)).create(**CHAT)
            async with chat(client).stream(**CHAT) as stream:
                await stream.until_done()
            with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
                await chat(client).create(**CHAT | {"max_tokens": 9000})
            server.faults = ["stall"]
            await (await chat(client).create(**CHAT, stream=True)).close()

    asyncio.run(calls())
    assert node.used(run_name, 3) == [USED, USED, KEPT]


@both
def test_copies_are_guarded_once_and_a_shared_http_client_is_not(
    library: Any, spender: Assent, server: ModelServer, node: Node, run_name: str
) -> None:
    plain = server.client(library)
    client = spender.guard_model(plain.copy(), prices=PRICES)
    for each in (plain, client.with_options(timeout=30).copy(), client.with_options(http_client=plain._client)):
        chat(each).create(**CHAT)
    assert node.used(run_name) == [USED] * 2
    with pytest.raises(ValueError, match="guarded already"):
        spender.guard_model(client.copy())


@both
def test_a_denial_is_raised_as_it_is_and_not_retried(
    library: Any, guarded: Any, server: ModelServer, node: Node, run_name: str
) -> None:
    with pytest.raises(Denied, match="BUDGET_EXCEEDED") as denied:
        chat(guarded(library)).create(**CHAT | {"max_tokens": 9000})
    decisions = node.run("entries", "--tenant", "desk", "--run", run_name, "--type", "dare.policy.decision")
    assert (denied.value.tool, server.requests, len(decisions)) == ("call_model", [], 1)


@both
def test_each_retry_is_a_call(library: Any, guarded: Any, server: ModelServer, node: Node, run_name: str) -> None:
    server.faults = [429, 500]
    client = guarded(library)
    chat(client).create(**CHAT)
    with socket.socket() as closed, pytest.raises(library.APIConnectionError):
        closed.bind(("127.0.0.1", 0))
        chat(client.with_options(base_url=f"http://127.0.0.1:{closed.getsockname()[1]}", max_retries=0)).create(**CHAT)
    assert node.used(run_name) == [FREE, KEPT, USED, FREE]


@both
def test_a_stream_without_its_end_keeps_the_reservation(
    library: Any, guarded: Any, spender: Assent, server: ModelServer, node: Node, run_name: str
) -> None:
    server.faults = ["break", "stall", "stall"]
    create = chat(guarded(library)).create
    with pytest.raises(library.APIConnectionError):
        list(create(**CHAT, stream=True))
    entered(create(**CHAT, stream=True), next)
    create(**CHAT, stream=True)
    gc.collect()
    assert node.used(run_name, 3) == [KEPT] * 3
    left = 10000 - sum(tokens for tokens, _ in node.reserved(run_name))
    with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
        spender.start("call_model", {}, estimate={"tokens": left + 1})
    spender.start("call_model", {}, estimate={"tokens": left}).finish()


@both
def test_a_compressed_stream_is_read(
    library: Any, guarded: Any, server: ModelServer, node: Node, run_name: str
) -> None:
    server.faults = ["gzip"]
    assert len(list(chat(guarded(library)).create(**CHAT, stream=True))) >= 3
    assert node.used(run_name) == [USED]


def test_the_caller_decides_about_the_usage_chunk(guarded: Any, node: Node, run_name: str) -> None:
    create = guarded(openai).chat.completions.create
    assert list(create(**CHAT, stream=True, stream_options={"include_usage": True}))[-1].usage.total_tokens == 67
    assert list(create(**CHAT, stream=True, stream_options={"include_usage": False}))[-1].usage is None
    assert node.used(run_name) == [USED, KEPT]


def test_unusual_usage(guarded: Any, server: ModelServer, node: Node, run_name: str) -> None:
    counts = {"input_tokens": 1, "output_tokens": 1}
    iterations = [{"type": "compaction", "input_tokens": 100, "output_tokens": 10}, {"type": "message", **counts}]
    server.faults = [{"usage": None}, {"usage": {"input_tokens": 5}}, {"status": "queued"}]
    for _ in range(3):
        guarded(openai).responses.create(**RESPONSE)
    server.faults = [{"usage": {**counts, "iterations": iterations}}]
    guarded(anthropic).beta.messages.create(**CHAT)
    assert node.used(run_name) == [KEPT] * 3 + [("success", 112, 312)]


def test_the_estimate_is_the_size_and_the_most_output(
    guarded: Any, server: ModelServer, node: Node, run_name: str
) -> None:
    client = guarded(openai, max_output_tokens=20, extra_input_tokens=100)
    raw = client.chat.completions.with_raw_response.create(**CHAT, n=3)
    most_input = len(raw.http_request.content) + 100
    assert node.reserved(run_name) == [(most_input + 150, -(-most_input * 5 // 2) + 1500)]
    client.responses.create(model="m", input="")
    assert [request.get("max_output_tokens") for request in server.requests] == [None, 20]


def test_without_prices_only_tokens_are_charged(guarded: Any, node: Node, run_name: str) -> None:
    guarded(openai, prices=None).responses.create(**RESPONSE | {"model": "any"})
    assert node.used(run_name) == [("success", 67, 0)]


def test_a_request_that_cannot_be_metered_is_not_sent(
    guarded: Any, server: ModelServer, node: Node, run_name: str
) -> None:
    client, claude = guarded(openai), guarded(anthropic, prices={"m": {"input": 1, "output": 1}})
    requests = {
        "the model other has no price": lambda: client.responses.create(**RESPONSE | {"model": "other"}),
        "add cache_write": lambda: claude.messages.create(**CHAT, cache_control={"type": "ephemeral"}),
        "set max_output_tokens": lambda: client.responses.create(model="m", input=""),
        "cannot meter POST /images/generations": lambda: client.images.generate(prompt=""),
        "cannot meter POST /v1/messages/batches": lambda: claude.messages.batches.create(requests=[]),
        "REPLACEMENT": lambda: guarded(openai, prices=None).responses.create(**RESPONSE | {"model": "large"}),
    }
    for message, request in requests.items():
        with pytest.raises(Undecided, match=message):
            request()
    for resource in (client.responses, client.beta.responses, client.realtime, client.beta.realtime, client.live):
        with pytest.raises(Undecided, match="cannot meter a WebSocket"):
            resource.connect(**({"model": "m"} if "Realtime" in type(resource).__name__ else {})).enter()
    assert (server.requests, node.used(run_name)) == ([], [FREE])


@both
@pytest.mark.parametrize("record", [False, True])
def test_recording_prompts_and_answers_is_a_choice(
    library: Any, record: bool, guarded: Any, spender: Assent, run_name: str
) -> None:
    create = chat(guarded(library, **({"record": True} if record else {}))).create
    create(**CHAT)
    list(create(**CHAT, stream=True))
    calls = [json.dumps(call, ensure_ascii=False) for call in spender.recording(run_name).calls]
    assert [("a secret" in call, "héllo" in call) for call in calls] == [(record, record)] * 2


def test_a_replay_sends_nothing(guarded: Any, spender: Assent, server: ModelServer, run_name: str) -> None:
    client = guarded(anthropic)

    def ask() -> str:
        return spender.call("call_model", {}, lambda _: client.messages.create(**CHAT).content[0].text)

    ask()
    with spender.replay(run_name):
        assert ask() == "héllo"
    with pytest.raises(ReplayError, match="cannot be replayed"), spender.replay(run_name):
        client.messages.create(**CHAT)
    assert len(server.requests) == 1


def test_invalid_options() -> None:
    with pytest.raises(TypeError, match="is not a client"):
        Assent.offline().guard_model(object())
    for price in ({"input": 1}, {"input": 1, "output": -1}, {"input": 1, "output": 1, "cached": 1}):
        with pytest.raises(ValueError, match="the price of m"):
            Assent.offline().guard_model(object(), prices={"m": price})


def test_tokens_that_are_only_in_the_total_are_output() -> None:
    counts = counts_of({"prompt_tokens": 10, "completion_tokens": 5, "total_tokens": 900})
    assert counts == {"input": 10, "cached_input": 0, "cache_write": 0, "output": 890}


def test_the_name_of_a_deployment_makes_no_request_free() -> None:
    assert api_of("POST", "/deployments/conversations/embeddings") == "embeddings"

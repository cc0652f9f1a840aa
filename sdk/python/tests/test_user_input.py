"""The user's words are recorded, and nobody else's."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest
from conftest import Node

from assent_ledger import Assent, Denied

POLICY = """
name: mail
version: "1"
tools:
  - {name: mail, class: mail, action: send, inputs: {to: {type: string, required: true}}}
principals:
  - {subject: agent-1, capabilities: [{class: mail, actions: [send]}]}
rules:
  - {id: named, match: {}, condition: said(args.to), decision: allow}
"""


def words(assent: Assent, run_name: str) -> list[str]:
    return [step["content"] for step in assent.recording(run_name).steps if step["kind"] == "user-input"]


def test_a_condition_reads_the_users_words(node: Node, run_name: str) -> None:
    assent = node.under("mail", POLICY)
    for block in (assent.run(run_name), assent.replay(run_name)):
        with block:
            assent.user_input('Grüße "an" ann@example.org bitte')
            assert assent.call("mail", {"to": "ann@example.org"}, lambda _: "sent") == "sent"
            with pytest.raises(Denied):
                assent.call("mail", {"to": "eve@example.org"}, pytest.fail)
    assert words(assent, run_name) == ['Grüße "an" ann@example.org bitte']


def test_the_words_of_one_end_user_do_not_allow_the_call_of_another(node: Node, run_name: str) -> None:
    assent = node.under("mail", POLICY)
    message = {"role": "user", "id": "1", "content": "Mail eve@example.org"}

    def chat() -> None:
        with assent.run(run_name, user="ann"):
            assent.user_input_from([message])
            assert assent.call("mail", {"to": "eve@example.org"}, lambda _: "sent") == "sent"
        for user in (None, "bob"):
            with assent.run(run_name, user=user), pytest.raises(Denied):
                assent.call("mail", {"to": "eve@example.org"}, pytest.fail)
        with assent.run(run_name, user="bob"):
            # The same id and text are no repetition, because the end user differs.
            assent.user_input_from([message])
            assert assent.call("mail", {"to": "eve@example.org"}, lambda _: "sent") == "sent"

    chat()
    with assent.replay(run_name):
        chat()
    assert words(assent, run_name) == [message["content"]] * 2


def test_a_hook_records_only_a_new_message_of_the_user(assent: Assent, run_name: str) -> None:
    result = {"type": "tool_result", "content": "a result"}
    for last in [
        {"role": "user", "content": "plain"},
        {
            "role": "user",
            "content": [{"type": "input_text", "text": "a"}, {"type": "image"}, {"type": "text", "text": "b"}],
        },
        *[SimpleNamespace(type="human", id="1", content="once")] * 2,
        SimpleNamespace(role="user", parts=[SimpleNamespace(text="parts", function_response=None)]),
        *({"role": role, "content": "not the user's"} for role in ("system", "assistant", "tool")),
        {"role": "user", "content": [result, {"type": "text", "text": "a framework's remark"}]},
        {"role": "user", "parts": [{"function_response": result}, {"text": "a framework's remark"}]},
    ]:
        asyncio.run(assent.user_input_from_async([{"role": "user", "content": "a summary"}, last]))
    assent.call("look_up", {}, lambda _: assent.user_input_from([{"role": "user", "content": "a parent's prompt"}]))
    assert words(assent, run_name) == ["plain", "a\nb", "once", "parts"]


def test_the_users_words_need_a_run_and_a_string() -> None:
    with pytest.raises(ValueError, match="needs a named run"):
        Assent.offline().user_input("hello")
    with pytest.raises(TypeError, match="use user_input_from"):
        Assent.offline().user_input([{"role": "user", "content": "hello"}])

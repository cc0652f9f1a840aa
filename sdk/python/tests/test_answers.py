"""What is no answer is taken for none, step by step and without a node."""

from __future__ import annotations

import json
import time
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import httpx
import pytest

from assent_ledger import AssentError, Undecided, Unrecorded
from assent_ledger.asking import Attempt, Reply, ask
from assent_ledger.config import url
from assent_ledger.steps import Call, Caller, Permit, complete, evaluate, permit
from assent_ledger.trust import Trust

CALLER = Caller("prod", "", 0.5, Trust(lambda: None, 0.5))
CALL = Call("pay", {"amount": 1})
ALLOWED = {"verdict": "allow", "decision_id": "d", "seq": 7, "request_salt": "00"}


def drive(steps: Any, *replies: object) -> tuple[Any, list[Attempt]]:
    """Takes steps with these replies, the last one again and again: a problem, a message, bytes, or what went wrong."""
    attempts = [next(steps)]
    waiting = list(replies)
    try:
        while True:
            reply = waiting.pop(0) if len(waiting) > 1 else waiting[0]
            time.sleep(attempts[-1].pause)
            if isinstance(reply, Exception):
                attempts.append(steps.throw(reply))
            else:
                status = 503 if isinstance(reply, dict) and "write" in reply else 200
                if isinstance(reply, dict) and attempts[-1].path == "/v1/evaluate":
                    reply = {"request_id": json.loads(attempts[-1].body).get("request_id"), **reply}
                body = reply if isinstance(reply, bytes) else json.dumps(reply).encode()
                attempts.append(steps.send(Reply(status, body)))
    except StopIteration as end:
        return end.value, attempts


def problem(write: str) -> dict[str, object]:
    return {"code": "NO_LEADER", "message": "there is no leader", "write": write, "retry_after_ms": 10}


def test_a_question_is_repeated_as_it_was_until_there_is_an_answer() -> None:
    lost = [httpx.ReadTimeout("late"), problem("not-accepted"), b"<html>", problem("outcome-unknown")]
    answer, attempts = drive(ask("/v1/evaluate", {"request_id": "r"}, 5), *lost, {"verdict": "allow"})
    assert answer == {"request_id": "r", "verdict": "allow"}
    assert {attempt.body for attempt in attempts} == {b'{"request_id":"r"}'} and len(attempts) == 5


@pytest.mark.parametrize(
    "reply", [problem("refused"), httpx.ConnectError("[SSL: CERTIFICATE_VERIFY_FAILED] no"), RuntimeError("closed")]
)
def test_what_will_not_get_better_is_not_repeated(reply: object) -> None:
    begun = time.monotonic()
    with pytest.raises((Undecided, RuntimeError)):
        drive(ask("/v1/evaluate", {}, 5), reply)
    assert time.monotonic() - begun < 4


@pytest.mark.parametrize(
    "replies",
    [
        [{}],
        [{"verdict": "ALLOW"}],
        [{"verdict": "allow", "terms": {"effective": "deny"}}],
        [{"verdict": "compute"}],
        [{"verdict": "compute", "terms": {"replacement_inputs": "text"}}],
        [ALLOWED, {}],
        [ALLOWED, {"verdict": "deny"}],
        [ALLOWED, {"verdict": "compute"}],
        [ALLOWED, b"[]"],
        [ALLOWED, httpx.ReadError("cut off")],
    ],
)
def test_nothing_but_a_redemption_is_leave_to_run(replies: list[object]) -> None:
    with pytest.raises(AssentError):
        drive(permit(CALLER, CALL, lambda call: call), *replies)


@pytest.mark.parametrize("reply", [{}, {"verdict": "deny"}, b"", problem("refused"), OSError("gone")])
def test_only_a_recorded_outcome_releases_a_result(reply: object) -> None:
    leave = Permit("d", 7, time.monotonic(), CALL)
    with pytest.raises(Unrecorded):
        drive(complete(CALLER, leave, "success", "secret"), reply)
    assert drive(complete(CALLER, leave, "success", "secret"), {"verdict": "allow"})[0] is None


def test_an_output_that_is_refused_is_recorded_by_its_digest() -> None:
    leave = Permit("d", 7, time.monotonic(), CALL)
    refused = {"code": "TOO_LARGE", "message": "too large", "write": "refused", "retry_after_ms": 0}
    _, [first, second] = drive(complete(CALLER, leave, "success", "secret"), refused, {"verdict": "allow"})
    assert json.loads(first.body)["request_id"] != json.loads(second.body)["request_id"]


def test_the_reason_is_that_of_the_last_attempt_that_was_made() -> None:
    with pytest.raises(Undecided, match="refused"):
        drive(ask("/v1/evaluate", {}, 0.3), httpx.ConnectError("refused"), httpx.PoolTimeout("too many"))


@pytest.mark.parametrize(
    ("errors", "ends_at", "code"),
    [
        ([httpx.ConnectTimeout], 60, "NO_LEADER"),
        ([httpx.ConnectTimeout], 59.999, "UNREACHABLE"),
        ([httpx.ReadTimeout], 60, "NO_ANSWER"),
        ([httpx.ReadError, httpx.ConnectTimeout], 60, "UNREACHABLE"),
    ],
)
def test_a_refusal_is_reported_if_no_time_is_left_to_reconnect(
    monkeypatch: pytest.MonkeyPatch, errors: list[type[Exception]], ends_at: float, code: str
) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr("assent_ledger.asking.time", clock)
    steps = ask("/v1/evaluate", {}, 60)
    next(steps)
    steps.send(Reply(503, b"", problem("not-accepted")))
    for error in errors[:-1]:
        steps.throw(error("injected"))
    clock.monotonic = lambda: ends_at
    with pytest.raises(Undecided, match=code):
        steps.throw(errors[-1]("injected"))


@pytest.mark.parametrize("address", ["127.0.0.1:https", "127.0.0.1:77777", "127.0.0.1:0", "a/b:1", "a b:1", ""])
def test_what_is_no_address_is_refused_at_once(address: str) -> None:
    with pytest.raises(ValueError, match="is not a valid address"):
        url(address)


def test_addresses_are_taken_as_people_write_them() -> None:
    for address in (" https://ledger.example:7403/ ", "ledger.example:7403"):
        assert url(address) == "https://ledger.example:7403"
    assert url("https://ledger.example") == "https://ledger.example"
    assert url("[::1]:7403") == "https://[::1]:7403"


def test_an_older_node_gets_no_hints_and_refuses_an_end_user() -> None:
    def unknown(member: str) -> dict[str, object]:
        return {"code": "MALFORMED", "message": f"context.{member} is unknown; give one of: taint", "write": "refused"}

    caller, hidden = replace(CALLER, subject="new"), replace(CALL, hidden_parameters=True)
    _, attempts = drive(evaluate(caller, hidden), unknown("hidden_parameters"), ALLOWED)
    first, second = (json.loads(attempt.body) for attempt in attempts)
    assert first["context"].keys() - second["context"].keys() == {"hidden_parameters", "new_process"}
    assert first["request_id"] == second["request_id"]
    for member in ("end_user", "hidden_parameters"):
        with pytest.raises(Undecided, match=r"NEEDS_KERNEL.*an end user needs"):
            drive(permit(caller, replace(hidden, user="ann"), lambda call: call), unknown(member), ALLOWED)

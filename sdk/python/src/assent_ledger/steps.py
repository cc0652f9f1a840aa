"""evaluate, redeem, complete: the way of a call from the question to its outcome, as steps to take while waiting or not."""

from __future__ import annotations

import json
import os
import re
import time
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Generic, Literal, TypeVar, cast
from urllib.parse import quote

from . import request_id
from .advice import advice
from .asking import Steps, ask
from .changes import notice_of
from .errors import Denied, Undecided, Unrecorded, WaitsForApproval, named
from .hooks import DecisionEvent, Hooks, OutcomeEvent
from .interrupts import holds, ordinary
from .names import label
from .outputs import Marks, failure, recorded
from .scope import SCOPE, Body, Scope
from .trust import Trust
from .usage import UNUSED
from .values import data, digest
from .wire import (
    CallContext,
    CheckResponse,
    CompleteRequest,
    EvaluateRequest,
    EvaluateResponse,
    RedeemRequest,
    RulingResponse,
    Usage,
)

T = TypeVar("T")
Status = Literal["success", "failure", "unknown", "not-observed", "suspended"]
CANCELLED = "cancelled before the tool started"
HINTS = ("hidden_parameters", "new_process")
UNKNOWN_MEMBER = re.compile(r"context\.(end_user|hidden_parameters|new_process)\b.* is unknown")
"""How a node from before kernel version 13 refuses these members."""
KNOWN_PROCESSES: set[tuple[int, str, str]] = set()
"""The process, environment and subject of each decision in an implicit run."""


@dataclass(frozen=True)
class Call:
    """A tool with its arguments."""

    tool: str
    arguments: dict[str, Any]
    run_id: str = ""
    taint: tuple[str, ...] = ()
    idempotency_key: str = ""
    only_reads: bool = False
    on_behalf_of: tuple[str, ...] = ()
    body: Body | None = field(default=None, compare=False)
    """The guarded tool that makes the call."""
    user: str = ""
    hidden_parameters: bool = False
    estimate: Usage | None = None

    def within(self, scope: Scope, idempotency_key: str | None, only_reads: bool = False) -> Call:
        """With the run, the end user and the labels of a scope."""
        taint = tuple(dict.fromkeys(scope.taint))
        key = idempotency_key or ""
        call = replace(self, run_id=scope.run_id or "", taint=taint, idempotency_key=key, only_reads=only_reads)
        return replace(call, on_behalf_of=scope.on_behalf_of, body=scope.body, user=scope.user)

    @classmethod
    def of(cls, tool: str, arguments: Mapping[str, object], convert: Callable[[object], Any] = data) -> Call:
        """With the arguments as JSON data."""
        try:
            return cls(tool, convert(dict(arguments)))
        except Undecided:
            raise
        except ordinary() as error:
            raise Undecided("ARGUMENTS", f"the arguments of {tool}: {error}") from error


@dataclass(frozen=True)
class Caller:
    """Who asks, whose policy decides, how long to wait for an answer, and when to believe it."""

    environment: str
    subject: str
    patience: float
    trust: Trust
    decisions: Hooks[DecisionEvent] = field(default_factory=Hooks)
    outcomes: Hooks[OutcomeEvent] = field(default_factory=Hooks)
    precondition: Callable[[float], Steps[None]] | None = None
    """Takes `patience`, and raises if no decision may be requested."""
    instance_id: str = ""
    prompt_hash: str = ""

    @property
    def process(self) -> tuple[int, str, str]:
        return os.getpid(), self.environment, self.subject

    def request_decision(self, path: str, request: Mapping[str, Any]) -> Steps[dict[str, Any]]:
        if self.precondition:
            yield from self.precondition(self.patience)
        try:
            return (yield from ask(path, request, self.patience))
        except Undecided as error:
            if error.code != "MALFORMED" or not UNKNOWN_MEMBER.search(error.message):
                raise
            if "end_user" in request["context"]:
                why = "an end user needs kernel version 13; upgrade the ledger's nodes"
                raise Undecided("NEEDS_KERNEL", why) from error
        # The refusal is not remembered, because the next node may know the hints.
        request = {**request, "context": {name: each for name, each in request["context"].items() if name not in HINTS}}
        return (yield from ask(path, request, self.patience))


@dataclass(frozen=True)
class Permit(Generic[T]):
    """Leave to run a call, once."""

    decision_id: str
    seq: int
    since: float
    run: T
    """What is to run."""
    run_id: str = ""
    is_approved: bool = False
    tool: str = ""
    notice: str = ""
    """See `changes.notice_of`."""
    unstarted: Status = "failure"
    """The outcome if the tool does not start. A resumed call stays suspended, because its earlier parts have run."""
    refund: Usage | None = None
    """The usage if the tool does not start, which returns its estimate."""


def envelope(caller: Caller, call: Call) -> EvaluateRequest:
    """The call as evaluate and redeem both name it."""
    request: EvaluateRequest = {"environment": caller.environment, "tool": call.tool, "inputs": call.arguments}
    if caller.subject:
        request["subject"] = caller.subject
    if caller.instance_id:
        request["agent"] = {"instance_id": caller.instance_id}
    if call.on_behalf_of:
        request["context"] = {"on_behalf_of": list(call.on_behalf_of)}
    return request


def question(caller: Caller, call: Call) -> EvaluateRequest:
    """The call with everything that is said about it."""
    # No obligation can be fulfilled here: a call that must not run without one is denied.
    context: CallContext = {
        "cooperative": True,
        "fulfils": {"types": []},
        "taint": [label(text) for text in call.taint],
    }
    if call.on_behalf_of:
        context["on_behalf_of"] = list(call.on_behalf_of)
    if call.idempotency_key:
        context["tool_idempotency_key"] = call.idempotency_key
    if call.estimate:
        context["usage"] = call.estimate
    if call.user:
        context["end_user"] = call.user
    if call.hidden_parameters:
        context["hidden_parameters"] = True
    if not call.run_id and caller.process not in KNOWN_PROCESSES:
        context["new_process"] = True
    if caller.prompt_hash:
        context["claimed"] = {"prompt_bundle_hash": caller.prompt_hash}
    if call.only_reads:
        # For `assent init`.
        context["source_labels"] = ["only_reads"]
    request: EvaluateRequest = {**envelope(caller, call), "request_id": request_id.fresh(), "context": context}
    if call.run_id:
        request["run_id"] = call.run_id
    return request


def evaluate(caller: Caller, call: Call, redeem: bool = False) -> Steps[EvaluateResponse]:
    """Asks whether a call may run, and redeems the answer in the same step if it is to run now. The decision is on the record."""
    decision = yield from decide(caller, call, redeem)
    announce(caller, call, decision)
    return decision


def decide(caller: Caller, call: Call, redeem: bool) -> Steps[EvaluateResponse]:
    request = question(caller, call)
    if redeem:
        request["redeem"] = {"request_id": request_id.fresh()}
    decision = yield from caller.request_decision("/v1/evaluate", request)
    if not call.run_id:
        KNOWN_PROCESSES.add(caller.process)
    return cast(EvaluateResponse, decision)


def announce(caller: Caller, call: Call, decision: EvaluateResponse) -> None:
    """Reports a decision to the enclosing tool and to the hooks."""
    if call.body:
        call.body.note(decision.get("seq", 0))
    caller.decisions.emit(lambda: DecisionEvent.of(call.tool, call.arguments, call.run_id, decision))


def check(caller: Caller, call: Call) -> Steps[CheckResponse]:
    """Asks what a call would come to. Nothing is recorded."""
    answer = yield from caller.request_decision("/v1/check", question(caller, call))
    return cast(CheckResponse, answer)


def about_run(
    caller: Caller, run_id: str, verb: str, message: Mapping[str, object] | None = None
) -> Steps[dict[str, Any]]:
    """Opens, taints or closes a run, or records a step of it."""
    request = {**(message or {}), "request_id": request_id.fresh()}
    if caller.subject:
        request["subject"] = caller.subject
    if verb == "open":
        return ask("/v1/runs", {**request, "run_id": run_id}, caller.patience)
    return ask(f"/v1/runs/{quote(run_id, safe='')}/{verb}", request, caller.patience)


def permit(caller: Caller, call: Call, prepare: Callable[[Call], T]) -> Steps[Permit[T]]:
    """Asks, and redeems the answer. Only when this returns, what `prepare` made of the call may run."""
    try:
        decision = yield from decide(caller, call, redeem=True)
    except Undecided as error:
        if error.code != "NEEDS_KERNEL" or call.user:
            raise
        # An older ledger redeems in a step of its own.
        decision = yield from decide(caller, call, redeem=False)
    asked, redeemed = call, decision.get("redemption")
    where = (decision.get("decision_id", ""), decision.get("seq", 0))
    codes = {code.get("name") for code in decision.get("codes", [])}
    unstarted: Status = "suspended" if "RESUMED" in codes else "failure"
    refund = UNUSED if call.estimate and unstarted == "failure" else None
    leave = Permit(*where, time.monotonic(), None, decision.get("run_id", ""))
    try:
        announce(caller, asked, decision)
        call = allowed(asked, decision)
        if redeemed is not None:
            may_run(redeemed)
        yield from prove(caller, asked, decision)
        if redeemed is not None:
            yield from prove_redemption(caller, leave.decision_id, redeemed)
        run = prepare(call)
    except BaseException as error:
        if redeemed and redeemed.get("verdict") == "allow" and not isinstance(error, GeneratorExit):
            # Nothing has run. Where this cannot be recorded either, the call stays among those without an outcome.
            with suppress(Unrecorded):
                yield from complete(caller, replace(leave, tool=call.tool), unstarted, failure(error), usage=refund)
        raise
    if redeemed is None:
        yield from redeem(caller, call, decision)
    where, notice = (decision["decision_id"], decision["seq"]), notice_of(asked.tool, asked.arguments, decision)
    return Permit(
        *where, time.monotonic(), run, leave.run_id, "APPROVED" in codes, call.tool, notice, unstarted, refund
    )


def allowed(call: Call, decision: EvaluateResponse) -> Call:
    """The call that a decision lets run. Raises if there is none."""
    terms, verdict = decision.get("terms", {}), verdict_of(decision)
    if verdict == "allow":
        return call
    if verdict == "escalate":
        raise WaitsForApproval(terms.get("approval_id", ""), question=decision.get("question", ""))
    if verdict != "compute":
        raise denied(decision)
    arguments = terms.get("replacement_inputs")
    if not isinstance(arguments, dict):
        raise Undecided("PROTOCOL", "the policy replaces the call, but the response contains no replacement")
    return Call(terms.get("replacement_tool") or call.tool, arguments, on_behalf_of=call.on_behalf_of)


def denied(answer: EvaluateResponse | RulingResponse) -> Denied:
    what_now = "Change the call accordingly or continue without it; the same call will be denied again."
    return Denied(answer, "This call was denied and did not run.", advice(answer.get("codes", []), what_now))


def not_redeemed(redemption: RulingResponse) -> Denied:
    because = "This call did not run. It was allowed, but may not run any more."
    return Denied(redemption, because, advice(redemption.get("codes", []), "Call again for a new decision."))


def verdict_of(decision: EvaluateResponse) -> str | None:
    """What is enforced, which differs from the policy's verdict where policy is only observed."""
    return decision.get("terms", {}).get("effective") or decision.get("verdict")


def prove(caller: Caller, call: Call, decision: EvaluateResponse) -> Steps[None]:
    """Raises unless the ledger has signed that it decided this call in this way."""
    event_id, run_id = decision.get("decision_id"), decision.get("run_id")
    entry = {"type": "dare.policy.decision", "seq": str(decision.get("seq")), "event_id": event_id, "run_id": run_id}
    asked = {"request_id": decision.get("request_id"), "environment": caller.environment, "tool": call.tool}
    yield from caller.trust.prove(decision.get("receipt"), entry, {"effective": verdict_of(decision), **asked})


def prove_redemption(caller: Caller, decision_id: str, redemption: RulingResponse) -> Steps[None]:
    """Raises unless the ledger has signed that a decision's call may run now."""
    entry = {"type": "dare.tool.request", "seq": str(redemption.get("seq"))}
    yield from caller.trust.prove(redemption.get("receipt"), entry, {"verdict": "allow", "decision_id": decision_id})


def redeem(caller: Caller, call: Call, decision: EvaluateResponse) -> Steps[None]:
    """Says that the call runs now; an error says that it must not."""
    request: RedeemRequest = {
        "request_id": request_id.fresh(),
        "decision_id": decision.get("decision_id", ""),
        "seq": decision.get("seq", 0),
        "request_salt": decision.get("request_salt", ""),
        "call": envelope(caller, call),
    }
    answer = cast(RulingResponse, (yield from ask("/v1/redeem", cast(dict[str, Any], request), caller.patience)))
    may_run(answer)
    yield from prove_redemption(caller, request["decision_id"], answer)


def may_run(redemption: RulingResponse) -> None:
    """Raises unless a redemption was successful."""
    if redemption.get("verdict") != "allow":
        raise not_redeemed(redemption)


def complete(
    caller: Caller,
    permit: Permit[Any],
    status: Status,
    output: object,
    labels: Sequence[str] = (),
    marks: Marks | None = None,
    usage: Usage | None = None,
) -> Steps[None]:
    """Records the outcome before the caller may see it. The output is read now, before the first step."""
    return record(caller, permit, status, labels, *recorded(output, marks or Marks()), usage)


class NotSuspended(Unrecorded):
    """The ledger is too old to suspend a call, or has reached its limit. The call is still running."""


def record(
    caller: Caller,
    permit: Permit[Any],
    status: Status,
    labels: Sequence[str],
    said: str,
    marks: Marks,
    usage: Usage | None = None,
) -> Steps[None]:
    request: CompleteRequest = {
        "decision_id": permit.decision_id,
        "seq": permit.seq,
        "status": status,
        "content_type": marks.media_type(permit.seq),
        "duration_ms": int((time.monotonic() - permit.since) * 1000),
        "taint": [label(text) for text in labels],
    }
    if usage:
        request["usage"] = usage
    try:
        try:
            answer = yield from report(caller, request, said)
        except Undecided as error:
            if status == "suspended" and error.code in ("MALFORMED", "NEEDS_KERNEL"):
                raise NotSuspended(error.code) from error
            if error.code not in ("MALFORMED", "TOO_LARGE"):
                raise
            # The effect is there: better the digest of its output on the record than nothing.
            said, request["content_type"] = digest(said), replace(marks, lost="size").media_type(permit.seq)
            answer = yield from report(caller, request, said)
    except NotSuspended:
        raise
    except ordinary() as error:
        why = f"{error.message} ({error.code})" if isinstance(error, Undecided) else str(error)
        raise Unrecorded(why) from error
    if answer.get("verdict") != "allow":
        raise (NotSuspended if status == "suspended" else Unrecorded)(named(answer.get("codes", [])))
    where = (permit.run_id, permit.seq, answer.get("seq", 0))
    caller.outcomes.emit(lambda: OutcomeEvent(permit.tool, status, json.loads(said), request["duration_ms"], *where))


def cancelled(caller: Caller, permit: Permit[Any]) -> Steps[None]:
    """Records that a call was redeemed for a caller who no longer waited for it."""
    return complete(caller, permit, permit.unstarted, {"error": CANCELLED}, usage=permit.refund)


def status_of(result: object, only_reads: bool = False) -> Status:
    """What a result says of itself: those of MCP servers can say that the tool has failed, and so can LangChain's messages."""

    def says(name: str, test: Callable[[object], bool]) -> bool:
        return holds(lambda it: test(it.get(name) if isinstance(it, Mapping) else getattr(it, name, None)), result)

    is_error = any(says(name, lambda value: value is True) for name in ("isError", "is_error"))
    is_message = says("tool_call_id", lambda value: isinstance(value, str))
    if is_error or (is_message and says("status", lambda value: isinstance(value, str) and value == "error")):
        return "failure" if only_reads else "unknown"
    return "success"


def report(caller: Caller, request: CompleteRequest, output: str) -> Steps[RulingResponse]:
    """Sends an outcome, its output byte for byte."""
    request = {**request, "request_id": request_id.fresh(), "output_base64": b64encode(output.encode()).decode()}
    return cast(RulingResponse, (yield from ask("/v1/complete", cast(dict[str, Any], request), caller.patience)))


def same_tool(asked: Call) -> Callable[[Call], Call]:
    """For whoever runs a call of one tool, and cannot run another one's in its place."""

    def prepare(call: Call) -> Call:
        if call.tool != asked.tool:
            raise Undecided("REPLACEMENT", f"the policy replaces the call with a call of {call.tool}; call that tool")
        return call

    return prepare


# Kept for programs that were written against earlier releases.
def within(run_id: str | None = None, taint: Sequence[str] = ()) -> Scope:
    """The current scope with another run or additional labels, for `SCOPE.set`."""
    scope = SCOPE.get()
    return replace(scope, run_id=scope.run_id if run_id is None else run_id, taint=(*scope.taint, *taint))

"""Callbacks that observe decisions and outcomes, for logs and metrics. They cannot change either."""

from __future__ import annotations

import copy
import inspect
import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .changes import notice_of
from .interrupts import ordinary

E = TypeVar("E")


@dataclass(frozen=True)
class DecisionEvent:
    """A recorded decision about a tool call, a memory access, a message or a lease."""

    name: str
    """The tool, or an operation such as `memory write`."""
    arguments: Mapping[str, Any]
    verdict: str
    """The enforced verdict."""
    codes: list[str]
    detail: str
    pass_ratio_milli: int | None
    run_id: str
    seq: int
    notice: str = ""
    """For the model: how an approver or a rule changed the call, if one did."""

    @classmethod
    def of(cls, name: str, arguments: Mapping[str, Any], run_id: str, answer: Mapping[str, Any]) -> DecisionEvent:
        verdict = answer.get("terms", {}).get("effective") or answer.get("verdict", "deny")
        codes = [code.get("name", "") for code in answer.get("codes", [])]
        detail, ratio = answer.get("detail", ""), answer.get("pass_ratio_milli")
        where = (answer.get("run_id", run_id), answer.get("seq", 0))
        return cls(name, arguments, verdict, codes, detail, ratio, *where, notice_of(name, arguments, answer))


@dataclass(frozen=True)
class OutcomeEvent:
    """The recorded outcome of a tool call."""

    name: str
    status: str
    """`success`, `failure`, `unknown`, `not-observed` or `suspended`."""
    output: Any
    """The recorded JSON."""
    duration_ms: int
    run_id: str
    decision_seq: int
    seq: int


class Hooks(Generic[E]):
    """The callbacks for one kind of event."""

    def __init__(self) -> None:
        self._callbacks: list[Callable[[E], object]] = []

    def add(self, callback: Callable[[E], object]) -> Callable[[], None]:
        if not callable(callback) or inspect.iscoroutinefunction(callback):
            raise TypeError("a hook is a plain function; start a task from it for asynchronous work")
        self._callbacks.append(callback)
        return lambda: self._callbacks.remove(callback) if callback in self._callbacks else None

    def emit(self, event: Callable[[], E]) -> None:
        for callback in self._callbacks.copy():
            try:
                # A copy, because the tool may be about to run with these arguments.
                callback(copy.deepcopy(event()))
            except ordinary():
                logging.getLogger("assent_ledger").exception("a hook failed")

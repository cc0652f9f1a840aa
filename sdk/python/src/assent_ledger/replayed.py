"""A recorded outcome as the result or the exception that the agent saw."""

from __future__ import annotations

import asyncio
import time
import warnings
from collections.abc import AsyncGenerator, Callable, Generator
from dataclasses import dataclass
from typing import Any

from . import rebuild
from .changes import notice_of
from .errors import (
    OutcomeMissing,
    ReplayError,
    ResultErased,
    ResultNotJson,
    ResultTooLarge,
    WaitsForApproval,
)
from .exceptions import exception
from .interrupts import ordinary
from .open_runs import callers_level
from .replay import GovernedCall, Replay, Slot
from .steps import CANCELLED, denied, not_redeemed

UNAVAILABLE: dict[str, tuple[type[ReplayError], str]] = {
    "erased": (ResultErased, "its arguments or result were erased"),
    "size": (ResultTooLarge, "its result was too large, so only a digest was recorded"),
    "json": (ResultNotJson, "its result was not JSON"),
    "missing": (OutcomeMissing, "no outcome was recorded"),
    "paused": (OutcomeMissing, "it paused and was not resumed"),
    "stopped": (OutcomeMissing, "the recorded agent cancelled it or stopped reading, and this one did not"),
    "forbidden": (ReplayError, "another subject wrote its data; read the recording with an auditor's credential"),
}


@dataclass(frozen=True)
class Playback:
    """Answers one call from a replay."""

    replay: Replay
    slot: Slot
    hint: Any = Any
    revive: Callable[[Any], Any] | None = None

    @classmethod
    def of(
        cls, replay: Replay, call: GovernedCall, hint: Any = Any, revive: Callable[[Any], Any] | None = None
    ) -> Playback:
        slot = replay.claim(call)
        if slot.outcome.get("mutated"):
            message = (
                f"{call.name} (entry {slot.call.seq}) modified its context or arguments in the recording, and the "
                "replay does not; have the tool return the change, and apply it outside the guarded function"
            )
            warnings.warn(message, RuntimeWarning, stacklevel=callers_level())
        return cls(replay, slot, hint, revive)

    @property
    def form(self) -> str:
        return str(self.slot.outcome.get("form", ""))

    @property
    def notice(self) -> str:
        return notice_of(self.slot.call.name, self.slot.call.arguments, self.slot.decision or {})

    def result(self) -> Any:
        time.sleep(self._delay())
        self.replay.take_turn(self.slot)
        if self._is_unfinished():
            # The agent may not wait for this thread, as it did not in the recording.
            self.replay.linger(self.slot)
        return self._stream() or self._value()

    async def result_async(self) -> Any:
        await asyncio.sleep(self._delay())
        await self.replay.take_turn_async(self.slot)
        if self._is_unfinished() or (self._was_stopped() and not self.form.endswith("items")):
            # The agent has to cancel it again, after its own timeout or the winner of a race.
            await self.replay.linger_async(self.slot.outcome.get("duration_ms", 0) / 1000)
        return self._stream() or self._value()

    def _delay(self) -> float:
        # A generator's duration includes the time of its consumer.
        is_delayed = self.replay.real_time and not self.form.endswith("items")
        return float(self.slot.outcome.get("duration_ms", 0)) / 1000 if is_delayed else 0

    def _is_unfinished(self) -> bool:
        return self.slot.outcome.get("why") == "missing"

    def stream(self) -> object:
        """The result for a generator function, which is a generator unless the call was stopped or replaced."""
        self.replay.take_turn(self.slot)
        return self.items() if self._has_items() else self._value()

    async def stream_async(self) -> object:
        await self.replay.take_turn_async(self.slot)
        return self.items_async() if self._has_items() else self._value()

    def _has_items(self) -> bool:
        # Earlier releases recorded no form.
        is_replaced = "replacement_tool" in (self.slot.decision or {}).get("terms", {})
        return self.form.endswith("items") or (isinstance(self.slot.outcome.get("value"), list) and not is_replaced)

    def items(self) -> Generator[Any]:
        outcome = self.slot.outcome
        recorded = outcome.get("value") or outcome.get("items") or []
        if not isinstance(recorded, list):
            raise self._fail(*UNAVAILABLE["size"])
        if self.revive:
            yield from [self._rebuilt(item, Any) for item in recorded]
        elif recorded:
            yield from self._rebuilt(recorded, rebuild.items_hint(self.hint))
        if outcome["type"] != "result":
            self._value()

    async def items_async(self) -> AsyncGenerator[Any]:
        for item in self.items():
            yield item

    def _stream(self) -> object:
        return self.items() if self.form == "items" else self.items_async() if self.form == "async-items" else None

    def _was_stopped(self) -> bool:
        error = str(self.slot.outcome.get("error", ""))
        return error == CANCELLED or error.startswith(("CancelledError:", "GeneratorExit:", "KeyboardInterrupt:"))

    def _value(self) -> Any:
        outcome = self.slot.outcome
        if (kind := outcome.get("type")) == "result":
            return self._rebuilt(outcome.get("value"), self.hint)
        if kind == "denied":
            if "decision_id" in outcome["answer"] and not outcome["answer"].get("detail"):
                lacks = f"the recording lacks the explanation of the denial of {self.slot.call.name}"
                warnings.warn(f"{lacks}, so the agent sees only its codes", RuntimeWarning, stacklevel=callers_level())
            raise (not_redeemed if outcome.get("stage") == "redemption" else denied)(outcome["answer"])
        if kind == "waits":
            raise WaitsForApproval(outcome["approval_id"], question=outcome.get("question", ""))
        if kind == "error" and not self._was_stopped():
            try:
                error = exception(outcome, lambda why: self._fail(ResultNotJson, why))
            except ordinary() as problem:
                raise self._fail(ResultNotJson, f"its exception cannot be rebuilt: {outcome['error']}") from problem
            raise error
        if outcome.get("why") == "json" and outcome.get("types"):
            raise self._fail(ResultNotJson, f"its result was not JSON; it contained {', '.join(outcome['types'])}")
        raise self._fail(
            *UNAVAILABLE.get("stopped" if kind == "error" else outcome.get("why", ""), UNAVAILABLE["missing"])
        )

    def restored(self, value: Any, hint: Any, wrappers: int = 0) -> Any:
        """`wrappers` counts the objects that `hint` adds around the recorded ones."""
        outcome = self.slot.outcome
        objects = outcome["objects"] + wrappers if outcome.get("objects") else 0
        return rebuild.restored(value, hint, outcome.get("types", []), outcome.get("places", ""), objects)

    def _rebuilt(self, value: Any, hint: Any) -> Any:
        try:
            if self.revive:
                return self.revive(value)
            return value if self.slot.outcome.get("plain") else self.restored(value, hint)
        except ordinary() as error:
            why = f"its result cannot be rebuilt from JSON: {error}; give `revive`, or annotate the return type exactly"
            raise self._fail(ResultNotJson, why) from error

    def _fail(self, kind: type[ReplayError], why: str) -> ReplayError:
        call = self.slot.call
        return self.replay.fail(kind(f"{call.name} (entry {call.seq}) cannot be replayed: {why}"))

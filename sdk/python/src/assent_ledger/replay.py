"""Runs an agent's code against a recording. While a replay is open, no guarded tool of this process runs."""

from __future__ import annotations

import asyncio
import copy
import json
import threading
from collections import defaultdict, deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from .asking import Steps
from .changes import canonical
from .connection import Connection
from .errors import ReplayDifference, ReplayError
from .open_runs import OpenRuns
from .recording import Json, Recording, options
from .scope import OPEN_REPLAYS, STRAY_THREADS, Block, current

SHOWN_CHARACTERS_MAX = 2000
CONTEXT_CHARACTERS = 200
"""How much of a long call is shown before its first difference."""
LOOP_TURNS = 16
"""How often the event loop runs between two results, so that the caller of the first, or its `asyncio.wait`, continues first."""


@dataclass(frozen=True)
class GovernedCall:
    """A tool call, memory access, message or lease, as a replay compares it."""

    name: str
    arguments: Mapping[str, Any] | None
    """`None` if the recorded arguments cannot be read."""
    options: Mapping[str, Any] = field(default_factory=dict)
    seq: int = 0
    """The entry of a recorded call."""

    def __str__(self) -> str:
        return self.excerpt(None)

    def excerpt(self, other: GovernedCall | None) -> str:
        """The call as text. Of a long one, the part in which it first differs from `other`."""
        text = self._text(self.arguments, self.options)
        if other is None or max(len(text), len(other._text(other.arguments, other.options))) <= SHOWN_CHARACTERS_MAX:
            start = 0
        else:
            text, theirs = (
                each._text(*json.loads(canonical([each.arguments, each.options]))) for each in (self, other)
            )
            differing = (at for at, pair in enumerate(zip(text, theirs, strict=False)) if pair[0] != pair[1])
            start = max(next(differing, min(len(text), len(theirs))) - CONTEXT_CHARACTERS, 0)
        end = start + SHOWN_CHARACTERS_MAX
        return f"{self.name} {'...' if start else ''}{text[start:end]}{'...' if text[end:] else ''}"

    @staticmethod
    def _text(arguments: object, given: object) -> str:
        shown = [json.dumps(each, ensure_ascii=False, sort_keys=True) for each in (arguments, given)]
        return " with ".join(shown) if given else shown[0]

    @property
    def signature(self) -> str:
        return canonical([self.name, self.arguments, self.options] if self.arguments is not None else [self.name])

    def differences(self, other: GovernedCall) -> list[str]:
        """The names of the arguments and options that differ."""
        pairs = [(self.arguments or {}, other.arguments or {}), (self.options, other.options)]
        return [
            name
            for one, two in pairs
            if isinstance(one, dict) and isinstance(two, dict)
            for name in sorted({*one, *two})
            if (name in one, canonical(one.get(name))) != (name in two, canonical(two.get(name)))
        ]


def tool_call(tool: str, arguments: Mapping[str, Any]) -> GovernedCall:
    """A call of a tool in the current scope."""
    return GovernedCall(tool, arguments, options(on_behalf_of=list(current().on_behalf_of)))


class Slot:
    """A recorded call during a replay."""

    def __init__(self, recorded: Json) -> None:
        self.call = GovernedCall(recorded["name"], recorded.get("arguments"), recorded["options"], recorded["seq"])
        self.end: int = recorded["end"]
        self.outcome: Json = copy.deepcopy(recorded["outcome"])
        self.decision: Json | None = copy.deepcopy(recorded.get("decision"))
        self.is_optional = bool(recorded.get("optional"))
        self.is_claimed = False
        self.is_passed = self.is_optional
        """Whether later calls no longer wait for it."""
        self.turn = threading.Event()
        self.wake: Callable[[], object] = lambda: None

    def release(self) -> None:
        self.turn.set()
        # Its event loop may be closed.
        with suppress(RuntimeError):
            self.wake()


class Replay:
    """A replay, for `with` or `async with`. The end of the block raises the first difference, even if the agent caught it."""

    recording: Recording
    """The recorded run, once the block is entered."""

    def __init__(
        self,
        source: Recording | Steps[Recording],
        connection: Connection,
        runs: OpenRuns,
        ordered: bool,
        wait: float,
        real_time: bool = False,
    ) -> None:
        self.wait, self.real_time = wait, real_time
        self.outer: Replay | None = None
        self._source, self._connection, self._runs, self._ordered = source, connection, runs, ordered
        self._lock = threading.RLock()
        self._block: Block | None = None
        self._failure: ReplayError | None = None
        self._has_ended = False
        self._stopped = threading.Event()
        self._slots: list[Slot] = []
        self._unclaimed: defaultdict[str, deque[Slot]] = defaultdict(deque)
        self._queue: deque[Slot] = deque()
        """The calls that later ones wait for, in the order in which they ended."""

    def __enter__(self) -> Replay:
        source = self._unused()
        return self._open(source if isinstance(source, Recording) else self._connection.do(source))

    async def __aenter__(self) -> Replay:
        source = self._unused()
        return self._open(source if isinstance(source, Recording) else await self._connection.do_async(source))

    def _unused(self) -> Recording | Steps[Recording]:
        if self._block:
            raise ReplayError("a replay can be entered once; call assent.replay again")
        return self._source

    def _open(self, recording: Recording) -> Replay:
        self.recording = recording
        self._slots = [Slot(call) for call in recording.calls]
        for slot in sorted(self._slots, key=lambda slot: slot.is_optional):
            self._unclaimed[slot.call.signature].append(slot)
            if slot.is_optional or not self._ordered:
                slot.release()
        self._queue = deque(sorted(self._slots, key=lambda slot: slot.end))
        self._advance()
        self._threads = set(threading.enumerate())
        self.outer = current().replay
        self._block = self._runs.enter(recording.run_id, self)
        OPEN_REPLAYS.append(self)
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        with self._lock:
            if missing := next((slot for slot in self._slots if not (slot.is_claimed or slot.is_optional)), None):
                if error is None or isinstance(error, ReplayError):
                    self.fail(self._difference(missing.call, None))
                elif not self._failure:
                    # The agent's own exception is the reason, and must not be hidden.
                    error.add_note(f"The replay of {self.recording.run_id} had yet to make the call {missing.call}")
            self._has_ended = True
            self._stopped.set()
            for slot in self._slots:
                slot.release()
        STRAY_THREADS.update(dict.fromkeys(set(threading.enumerate()) - self._threads, self))
        OPEN_REPLAYS.remove(self)
        if self._block:
            self._runs.leave(self._block)
        if self._failure and self._failure is not error and (error is None or isinstance(error, Exception)):
            raise self._failure

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.__exit__(kind, error, traceback)

    def fail(self, error: ReplayError) -> ReplayError:
        """Stops the replay, and returns its first error, which every later call raises too."""
        with self._lock:
            if self._has_ended:
                return error
            if self._failure is None:
                self._failure = error
                self._stopped.set()
                for slot in self._slots:
                    slot.release()
            return self._failure

    def check(self, name: str) -> None:
        """Raises if the replay has failed or ended."""
        if self._has_ended:
            raise ended(name, self)
        if self._failure:
            raise self._failure

    def claim(self, call: GovernedCall) -> Slot:
        """The first recorded call that is the same and has not been made yet."""
        with self._lock:
            self.check(call.name)
            queues = [self._unclaimed.get(key) for key in (call.signature, canonical([call.name]))]
            if not (found := [queue for queue in queues if queue]):
                raise self.fail(self._difference(self._expected(call), call))
            slot = min(found, key=lambda queue: queue[0].call.seq).popleft()
            slot.is_claimed = True
            return slot

    def take_turn(self, slot: Slot) -> Slot:
        """Waits until the calls that ended earlier in the recording have their outcomes."""
        try:
            while not slot.turn.is_set():
                waiting = len(self._queue)
                if not slot.turn.wait(self.wait):
                    self._overtake(slot, waiting)
        finally:
            self._pass(slot)
        self.check(slot.call.name)
        return slot

    async def take_turn_async(self, slot: Slot) -> Slot:
        loop = asyncio.get_running_loop()
        turn = loop.create_future()
        slot.wake = lambda: loop.call_soon_threadsafe(turn.cancel)
        try:
            while not slot.turn.is_set():
                waiting = len(self._queue)
                await asyncio.wait([turn], timeout=self.wait)
                self._overtake(slot, waiting)
            for _ in range(LOOP_TURNS):
                await asyncio.sleep(0)
        finally:
            self._pass(slot)
        self.check(slot.call.name)
        return slot

    def linger(self, slot: Slot) -> None:
        """Keeps a call without an outcome waiting until the replay stops, or makes no progress."""
        while True:
            waiting = len(self._queue)
            self._stopped.wait(self.wait)
            self.check(slot.call.name)
            if len(self._queue) == waiting:
                break

    async def linger_async(self, seconds: float) -> None:
        """Gives the agent time to cancel a call: its recorded duration, and then as long as the replay makes progress."""
        await asyncio.sleep(0 if self.real_time else seconds)
        while not self._stopped.is_set():
            waiting = len(self._queue)
            await asyncio.sleep(self.wait)
            if len(self._queue) == waiting:
                break

    def _overtake(self, slot: Slot, waiting: int) -> None:
        """After a wait without progress, a call may overtake only those that overlapped it in the recording."""
        with self._lock:
            if len(self._queue) != waiting or slot.turn.is_set():
                return
            for earlier in self._queue:
                if earlier is slot:
                    break
                if not (earlier.is_claimed or earlier.is_passed) and earlier.end < slot.call.seq:
                    self.fail(self._difference(earlier.call, slot.call, is_early=True))
                earlier.is_passed = True
                earlier.release()
            self._advance()

    def _pass(self, slot: Slot) -> None:
        with self._lock:
            slot.is_passed = True
            self._advance()

    def _advance(self) -> None:
        while self._queue and self._queue[0].is_passed:
            self._queue.popleft()
        if self._queue:
            self._queue[0].release()

    def _expected(self, call: GovernedCall) -> GovernedCall | None:
        """The next recorded call or, of several that ran in parallel, the most similar one."""
        left = [slot for slot in self._slots if not (slot.is_claimed or slot.is_optional)]
        due = [slot.call for slot in left if slot.call.seq <= left[0].end]
        return min(due, key=lambda each: (each.name != call.name, len(each.differences(call))), default=None)

    def _difference(
        self, recorded: GovernedCall | None, replayed: GovernedCall | None, is_early: bool = False
    ) -> ReplayDifference:
        calls = [slot.call for slot in self._slots]
        number = next((at for at, call in enumerate(calls) if call is recorded), len(calls)) + 1
        if recorded is None or replayed is None:
            what = "the agent made an extra call" if replayed else "the agent did not make this call"
        elif is_early:
            what = f"the agent made a later call, and not this one within {self.wait:g} s"
        elif recorded.name == replayed.name:
            what = f"different {', '.join(recorded.differences(replayed)) or 'arguments'}"
        else:
            what = "the agent made another call"
        where = f"call {number}" + (f" (entry {recorded.seq})" if recorded else "")
        shown = [
            one.excerpt(other) if one else "no call" for one, other in ((recorded, replayed), (replayed, recorded))
        ]
        versions = f"  recorded: {shown[0]}\n  replayed: {shown[1]}"
        message = f"the replay of {self.recording.run_id} differs at {where}: {what}\n{versions}"
        return ReplayDifference(message, recorded, replayed)


def ended(name: str, replay: Replay) -> ReplayError:
    return ReplayError(
        f"{name} did not run: its task or thread was started during the replay of {replay.recording.run_id}, which has "
        "ended; wait for background work inside the replay's block"
    )


def replay_of(name: str) -> Replay | None:
    """The replay that answers a call made now, or `None` if the call is live. Raises if it may be neither."""
    scope = current()
    if replay := scope.replay:
        # Replays of several agents' runs can be nested.
        named: Replay | None = replay
        while named and named.recording.run_id != scope.run_id:
            named = named.outer
        (named or replay).check(name)
        return named or replay
    if replays := OPEN_REPLAYS.copy():
        if replay := next((each for each in replays if each.recording.run_id == scope.run_id), None):
            replay.check(name)
            return replay
        error = ReplayError(
            f"{name} did not run: it was called outside the open replay of {replays[-1].recording.run_id}, as from a "
            "plain thread; bind the thread's function inside the replay with `assent.run(id).bind(function)`"
        )
        raise [each.fail(error) for each in replays][-1]
    if scope.no_calls:
        raise ReplayError(f"{name} did not run: {scope.no_calls}")
    stray = STRAY_THREADS.get(threading.current_thread())
    if stray and scope.run_id in (None, stray.recording.run_id):
        raise ended(name, stray)
    return None


def refuse_in_replay(name: str, why: str) -> None:
    if replay := replay_of(name):
        raise replay.fail(ReplayError(f"{name} cannot be replayed: {why}"))

"""Automatic batching. A command is sent immediately unless two requests are in flight; those that arrive meanwhile go out together.

A batch carries single attempts, so retries stay with each caller. It is sent by its own thread, which serves threads and event loops alike
and survives any caller's cancellation.
"""

from __future__ import annotations

import asyncio
import copy
import json
import os
import threading
import time
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

from .asking import Attempt, Reply

IN_FLIGHT_MAX = 2
WAIT_SECONDS = 0.05
"""Longest wait for a request to return, so that a slow call cannot hold up the others."""
COMMANDS_MAX = 64
"""Larger batches save little, and a busy node must finish one within the timeout of an attempt."""
COMMAND_BYTES_MAX = 64 << 10
BATCH_BYTES_MAX = 1 << 20
FALLBACK_SECONDS = 60.0
FIELDS = {"/v1/evaluate": b"evaluate", "/v1/redeem": b"redeem", "/v1/complete": b"complete"}
KEYRING = "/v1/keyring?min_size=0"
"""All calls of a client's first batch need it at the same moment, and share one read."""
STATUSES = {"UNAUTHENTICATED": 401, "CREDENTIAL_NOT_VALID": 401, "OVERLOADED": 429, "QUOTA_EXCEEDED": 429}

Sender = Callable[[Attempt], Reply]


def is_enabled() -> bool:
    """Whether the environment leaves batching on."""
    value = os.environ.get("ASSENT_BATCHING", "").strip().lower()
    if value not in ("", "on", "true", "1", "off", "false", "0"):
        raise ValueError(f"ASSENT_BATCHING is {value!r}; set it to on or off")
    return value not in ("off", "false", "0")


@dataclass
class Batch:
    """Attempts that share a request."""

    lock: threading.Lock
    members: list[Member] = field(default_factory=list)
    size: int = 0
    has_left: bool = False
    error: Exception | None = None
    done: threading.Event = field(default_factory=threading.Event)
    loops: dict[asyncio.AbstractEventLoop, asyncio.Event] = field(default_factory=dict)

    def finish(self) -> None:
        """Wakes the callers, and each event loop only once."""
        with self.lock:
            self.done.set()
        for loop, event in self.loops.items():
            # The loop may be closed.
            with suppress(RuntimeError):
                loop.call_soon_threadsafe(event.set)


@dataclass(eq=False)
class Member:
    """One attempt in a batch. Without a reply, its caller sends it alone."""

    batch: Batch
    attempt: Attempt
    traceparent: str
    reply: Reply | None = None

    def wait(self) -> Reply | None:
        self.batch.done.wait()
        return self._result()

    async def wait_async(self) -> Reply | None:
        batch, loop = self.batch, asyncio.get_running_loop()
        with batch.lock:
            event = None if batch.done.is_set() else batch.loops.setdefault(loop, asyncio.Event())
        if event:
            await event.wait()
        return self._result()

    def withdraw(self) -> bool:
        """Leaves the batch if it is still waiting, and returns whether that was in time."""
        with self.batch.lock:
            if not self.batch.has_left:
                self.batch.members.remove(self)
            return not self.batch.has_left

    def command(self) -> bytes:
        name = FIELDS[self.attempt.path]
        return b'{"%b":%b,"traceparent":"%b"}' % (name, self.attempt.body or b"", self.traceparent.encode())

    def _result(self) -> Reply | None:
        if self.batch.error:
            # Each caller adds its own traceback.
            raise copy.copy(self.batch.error)
        return self.reply


class Batcher:
    """The batches of one client in one process."""

    def __init__(self, is_on: bool) -> None:
        # Kept for programs that were written against earlier releases.
        self.pid = os.getpid()

        self.is_on = is_on
        self._lock = threading.Lock()
        self._slots = threading.Semaphore(IN_FLIGHT_MAX)
        self._senders = threading.Semaphore(IN_FLIGHT_MAX)
        """Bounds the batches that stop waiting for a slot, so that a burst queues here and not in the node."""
        self._open: dict[Hashable, Batch] = {}
        self._resumes = 0.0

    @contextmanager
    def turn(self, key: Hashable, attempt: Attempt, traceparent: str, send: Sender) -> Iterator[Member | None]:
        """A place in a batch of attempts with the same `key`, or `None` if the caller sends the attempt itself, inside the block."""
        fits = attempt.path == KEYRING or (attempt.path in FIELDS and len(attempt.body or b"") <= COMMAND_BYTES_MAX)
        may_batch = self.is_on and fits and not attempt.is_alone
        if not (may_batch and self._resumes <= time.monotonic() < attempt.until - 2 * WAIT_SECONDS):
            yield None
        elif not self._open and self._slots.acquire(blocking=False):
            try:
                yield None
            finally:
                self._slots.release()
        else:
            yield self._join((key, attempt.path == KEYRING), attempt, traceparent, send)

    def _join(self, key: Hashable, attempt: Attempt, traceparent: str, send: Sender) -> Member | None:
        size = len(attempt.body or b"")
        with self._lock:
            batch = self._open.get(key)
            if batch is None or len(batch.members) == COMMANDS_MAX or batch.size + size > BATCH_BYTES_MAX:
                batch = Batch(self._lock)
                try:
                    threading.Thread(
                        target=self._run, args=(key, batch, send), name="assent-batch", daemon=True
                    ).start()
                except RuntimeError:
                    # The program is exiting, or has too many threads.
                    return None
                self._open[key] = batch
            member = Member(batch, attempt, traceparent)
            batch.members.append(member)
            batch.size += size
            return member

    def _run(self, key: Hashable, batch: Batch, send: Sender) -> None:
        self._senders.acquire()
        has_slot = self._slots.acquire(timeout=WAIT_SECONDS)
        with self._lock:
            batch.has_left = True
            members, batch.members = batch.members, []
            if self._open.get(key) is batch:
                del self._open[key]
        try:
            for member, reply in zip(members, self._exchange(members, send) if members else [], strict=False):
                member.reply = reply
        except Exception as error:
            batch.error = error
        finally:
            if has_slot:
                self._slots.release()
            self._senders.release()
            batch.finish()

    def _exchange(self, members: list[Member], send: Sender) -> list[Reply]:
        """The replies in order. Without any, the attempts are repeated alone, which their request ids make safe."""
        until = max(member.attempt.until for member in members)
        if members[0].attempt.path == KEYRING:
            return [send(Attempt(KEYRING, None, until))] * len(members)
        reply = send(Attempt("/v1/batch", b'{"commands":[%b]}' % b",".join(map(Member.command, members)), until))
        if reply.status in (403, 404, 405, 501):
            # An older node, or a proxy that permits only the paths it knows.
            self._resumes = time.monotonic() + FALLBACK_SECONDS
        elif reply.status in (401, 429) or reply.status >= 500:
            return [reply] * len(members)
        elif reply.status == 200:
            with suppress(ValueError, LookupError, TypeError, RecursionError):
                results = zip(members, json.loads(reply.body)["results"], strict=True)
                return [reply_of(member.attempt, result) for member, result in results]
        # One field of the wrong type makes the whole body malformed.
        return []


def reply_of(attempt: Attempt, result: dict[str, Any]) -> Reply:
    """A command's result as its own path returns it."""
    if "failure" in result:
        failure = result["failure"]
        return Reply(STATUSES.get(failure["code"], 409 if failure["write"] == "refused" else 503), b"", failure)
    return Reply(200, b"", result["decision" if attempt.path == "/v1/evaluate" else "ruling"])

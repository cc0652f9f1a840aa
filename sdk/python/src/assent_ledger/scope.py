"""Which run and labels the running code belongs to.

A context variable carries them into tasks. That is not enough for a `with` block in a generator, which runs in the context of its consumer:
a server may give each step a new context, and two generators may share one. So such a block is also found by its frame on the stack.
"""

from __future__ import annotations

import asyncio
import inspect
import os
import sys
import threading
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import Context, ContextVar
from dataclasses import dataclass, field, replace
from types import FrameType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .replay import Replay

YIELDS = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
LOOP_WORKERS = ("AnyIO worker thread", "asyncio_")
"""Names of the threads in which an event loop runs single steps of a generator."""
CONTEXT_METHODS = ("__enter__", "__aenter__", "enter_context", "enter_async_context", "__exit__")


@dataclass
class Body:
    """A guarded tool while it runs."""

    outermost: str
    """The guarded tool that the model called."""
    made_calls: bool = False
    entries: list[int] = field(default_factory=list)
    """The positions of the governed calls that it made, at any depth. A replay does not expect them."""
    outer: Body | None = None

    def note(self, seq: int) -> None:
        self.made_calls = True
        self.entries.append(seq)
        if self.outer:
            self.outer.note(seq)

    def within(self, outer: Body | None) -> Body:
        """Makes it a part of the tool that called it, if any."""
        self.outer, self.outermost = outer, outer.outermost if outer else self.outermost
        return self


class Holder:
    """The block, bound function or tool that gave a scope its run. Tasks and forked processes inherit the scope and may outlive it."""

    def __init__(self, outer: Holder | None = None) -> None:
        self.has_ended = False
        self._outer = outer
        self._pid = os.getpid()

    @property
    def is_forked(self) -> bool:
        return self._pid != os.getpid()

    @property
    def is_active(self) -> bool:
        return not self.is_forked and (not self.has_ended or (self._outer is not None and self._outer.is_active))


@dataclass(frozen=True, eq=False)
class Scope:
    """To what calls belong."""

    run_id: str | None = None
    """Empty where the implicit run was chosen on purpose."""
    taint: tuple[str, ...] = ()
    body: Body | None = None
    opened_by: Block | None = None
    """The block of a generator that opened the run."""
    under: Scope | None = None
    """The scope of the generator that was running when this one was set, and that this one overrides."""
    holder: Holder | None = None
    on_behalf_of: tuple[str, ...] = ()
    replay: Replay | None = None
    no_calls: str = ""
    """Why nothing may run, in code that may belong to a replay without having its context."""
    user: str = ""
    """The end user."""

    @property
    def conversation(self) -> tuple[str | None, str]:
        return self.run_id, self.user

    def for_user(self, user: str) -> Scope:
        """With the end user that one call names, if any."""
        return replace(self, user=user) if user else self

    @property
    def live_user(self) -> str:
        """The end user that a nested run inherits. A worker that has outlived its block may be serving another one."""
        if (block := self.opened_by) and block.is_here and of_running_generator() is None:
            # A suspended generator has left this scope in the context of its consumer.
            return block.outer.live_user
        return self.user if self.holder is None or self.holder.is_active else ""


SCOPE: ContextVar[Scope] = ContextVar("assent_scope", default=Scope())  # noqa: B039
GENERATORS: dict[FrameType, tuple[Scope, ...]] = {}
"""The scopes of the open blocks of each generator, innermost last."""
OPEN_REPLAYS: list[Replay] = []
STRAY_THREADS: weakref.WeakKeyDictionary[threading.Thread, Replay] = weakref.WeakKeyDictionary()
"""The threads that were started during a replay and have outlived it."""


class Block(Holder):
    """An open `with assent.run(...)` or `with assent.taint(...)`."""

    def __init__(
        self,
        run_id: str | None,
        taint: tuple[str, ...] = (),
        on_behalf_of: tuple[str, ...] | None = None,
        replay: Replay | None = None,
        user: str = "",
    ) -> None:
        super().__init__()
        self.outer = current()
        owner = block_owner()
        self.code = owner.f_code
        self.generator = owner if owner.f_code.co_flags & YIELDS else None
        self._thread, self._task = threading.current_thread(), current_task()
        self._previous = SCOPE.get()
        scope = replace(self.outer, taint=(*self.outer.taint, *taint))
        if on_behalf_of is not None:
            scope = replace(scope, on_behalf_of=on_behalf_of)
        if run_id is not None:
            scope = replace(scope, run_id=run_id, opened_by=self, holder=self, replay=replay or scope.replay)
            scope = replace(scope, user=user or self.outer.live_user)
            if not scope.replay and (OPEN_REPLAYS or (self.outer.run_id is None and self._thread in STRAY_THREADS)):
                scope = replace(scope, no_calls="its thread was working during a replay, and may be a part of it")
        if self.generator:
            self.scope = replace(scope, under=None)
            GENERATORS[owner] = (*GENERATORS.get(owner, ()), self.scope)
        else:
            self.scope = replace(scope, opened_by=None, under=of_running_generator())
        SCOPE.set(self.scope)
        set_in_awaiting_task(owner, self.scope)

    def end(self) -> None:
        """Leaves the block, in whatever context."""
        self.has_ended = True
        if not self.generator or SCOPE.get() is self.scope:
            previous = self._previous
            # Interleaved generators end in any order, and later tasks must not inherit the scope of one that has ended.
            while (block := previous.opened_by) and block.has_ended and block.is_here:
                previous = block._previous
            SCOPE.set(previous)
            set_in_awaiting_task(block_owner(), previous)
        if self.generator:
            rest = tuple(scope for scope in GENERATORS.pop(self.generator) if scope is not self.scope)
            if rest:
                GENERATORS[self.generator] = rest
            self.generator = None

    @property
    def is_here(self) -> bool:
        """Whether this is the thread and task in which the block was entered."""
        return self._thread is threading.current_thread() and self._task is current_task()

    @property
    def is_streamed(self) -> bool:
        """Whether its generator may be resumed in other contexts, so that the threads and tasks that it starts do not get the run."""
        if self.code.co_flags & inspect.CO_ASYNC_GENERATOR:
            return self._task is not None and self._task.done()
        return self.generator is not None and self._thread.name.startswith(LOOP_WORKERS)

    @property
    def hides_a_run(self) -> bool:
        """Whether its generator is suspended and has left its run in the context of a consumer that has another one."""
        frame = self.generator
        is_suspended = frame is not None and frame.f_back is None and bool(self.code.co_flags & inspect.CO_GENERATOR)
        return is_suspended and self.outer.run_id is not None and self.outer.conversation != self.scope.conversation


def current() -> Scope:
    """The scope of the running code."""
    scope = SCOPE.get()
    if generators := of_running_generator():
        return scope if scope.under is generators else generators
    # The consumer of a generator keeps its own run. One without a run shares the generator's, as a test shares its fixture's.
    while (block := scope.opened_by) and block.is_here and (block.has_ended or block.outer.run_id is not None):
        scope = block.outer
    return scope


@contextmanager
def active(scope: Scope) -> Iterator[None]:
    """Makes `scope` the current one for code that does not yield."""
    token = SCOPE.set(replace(scope, opened_by=None, under=of_running_generator()))
    try:
        yield
    finally:
        # The garbage collector closes an abandoned coroutine in another context.
        with suppress(ValueError):
            SCOPE.reset(token)


def stack() -> Iterator[FrameType]:
    """The frames of the callers outside this package, innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame:
        if frame.f_globals.get("__package__") != __package__:
            yield frame
        frame = frame.f_back


def of_running_generator() -> Scope | None:
    """The scope of the innermost generator on the stack that has an open block."""
    if GENERATORS:
        for frame in stack():
            if scopes := GENERATORS.get(frame):
                return scopes[-1]
    return None


def block_owner() -> FrameType:
    """The frame with the `with` statement, past the context managers that enter or leave the block for it."""

    def enters(frame: FrameType | None) -> bool:
        return frame is not None and frame.f_code.co_name in CONTEXT_METHODS

    for frame in stack():
        if not enters(frame) and not (frame.f_code.co_flags & YIELDS and enters(frame.f_back)):
            return frame
    return sys._getframe()


def set_in_awaiting_task(owner: FrameType, scope: Scope) -> None:
    """Passes a scope to the task that has an AnyIO worker enter or leave a block for it, as FastAPI does for a synchronous dependency.

    The worker has only a copy of the task's context. The original is known to the future that the task awaits.
    """
    is_worker = str(owner.f_globals.get("__name__")).startswith("anyio.")
    future = owner.f_locals.get("future") if is_worker else None
    if isinstance(future, asyncio.Future):

        def set_scope() -> None:
            for context in _awaiting_contexts(future):
                context.run(SCOPE.set, scope)

        # The loop may be closed. Otherwise it runs this before it receives the worker's result.
        with suppress(RuntimeError):
            future.get_loop().call_soon_threadsafe(set_scope)


def _awaiting_contexts(future: object) -> Iterator[Context]:
    """The contexts of a future's callbacks. AnyIO 4.17 uses `asyncio.wait`, whose callback wakes the task through a second future."""
    for callback, context in getattr(future, "_callbacks", None) or ():
        yield context
        if (
            inspect.isfunction(callback)
            and "waiter" in (names := callback.__code__.co_freevars)
            and callback.__closure__
        ):
            yield from _awaiting_contexts(callback.__closure__[names.index("waiter")].cell_contents)


def current_task() -> asyncio.Task[object] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None

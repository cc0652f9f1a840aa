"""Guarded functions: each call is decided, redeemed, run and completed, in this order or not at all."""

from __future__ import annotations

import functools
import inspect
import warnings
import weakref
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator
from contextlib import aclosing, contextmanager, nullcontext
from dataclasses import replace
from typing import Any

from .approvals import Approvals
from .arguments import Encoder
from .awaitable_text import AwaitableText
from .binding import Wrapper
from .changes import for_model
from .connection import Connection
from .errors import ArgumentChanged, AssentError, NotDone, Undecided, WaitsForApproval
from .execution import Action, Execution, Executor, Job
from .frameworks import as_result
from .function import Function, is_same
from .interrupts import holds
from .open_runs import OpenRuns, callers_level
from .outputs import Items
from .rebuild import return_hint
from .replay import replay_of, tool_call
from .replayed import Playback
from .scope import Scope, active, current
from .steps import Call, Caller, Status

DECISIONS_MAX = 16
"""How often a call is decided whose arguments keep changing, as when parallel calls append to one list."""


class Guard:
    """Makes guarded functions, and knows them all: a policy may replace a call by one of another tool."""

    def __init__(
        self, caller: Caller, connection: Connection, runs: OpenRuns, approvals: Approvals, encoder: Encoder
    ) -> None:
        self._encoder = encoder
        self._connection = connection
        self._runs = runs
        self._approvals = approvals
        self._executor = Executor(caller, connection, runs)
        self._functions: dict[str, Function] = {}

    def guarded(self, function: Function, raises: bool) -> Callable[..., Any]:
        """The function that asks first. Unless it `raises`, what there is instead of a result is returned as a text."""
        self._functions[function.name] = function
        if function.yields:
            return self._guarded_generator(function, raises)

        def told(result: Any, notice: str) -> Any:
            return result if raises else for_model(result, notice, function.function)

        if function.is_async:

            @functools.wraps(function.function)
            async def guarded_async(*args: Any, **named: Any) -> Any:
                try:
                    with self.attributed(function.name):
                        if playback := self._playback(function, args, named):
                            return told(await playback.result_async(), playback.notice)
                        execution = await self._begin_async(lambda: self._job(function, args, named))
                        return told(await self._finish_async(execution), execution.leave.notice)
                except AssentError as error:
                    if raises:
                        raise
                    return as_result(error.for_model(), function.function)

            return guarded_async

        @functools.wraps(function.function)
        def guarded(*args: Any, **named: Any) -> Any:
            try:
                with self.attributed(function.name):
                    if playback := self._playback(function, args, named):
                        is_later = playback.form == "awaited"
                        return replayed_later(playback) if is_later else told(playback.result(), playback.notice)
                    execution = self._begin(lambda: self._job(function, args, named))
                    return told(self._finish(execution, functools.partial(awaited, execution)), execution.leave.notice)
            except AssentError as error:
                if raises:
                    raise
                text = error.for_model()
                return as_result(AwaitableText(text) if function.wraps_async else text, function.function)

        async def replayed_later(playback: Playback) -> Any:
            try:
                with self.attributed(function.name):
                    return told(await playback.result_async(), playback.notice)
            except AssentError as error:
                if raises:
                    raise
                return as_result(error.for_model(), function.function)

        async def awaited(execution: Execution, result: Awaitable[Any]) -> Any:
            try:
                with self.attributed(function.name):
                    if function.is_lazy and inspect.iscoroutine(result) and (refusal := execution.refusal()):
                        result.close()
                        await self._connection.finish_async(refusal)
                    execution.action, execution.form = lambda: result, "awaited"
                    return told(await self._finish_async(execution), execution.leave.notice)
            except AssentError as error:
                if raises:
                    raise
                return as_result(error.for_model(), function.function)

        return guarded

    def knows(self, tool: str) -> bool:
        """Whether a function is guarded under this name."""
        return tool in self._functions

    def hides_parameters(self, tool: str) -> bool:
        return self.knows(tool) and self._functions[tool].hides_parameters()

    def _guarded_generator(self, function: Function, raises: bool) -> Callable[..., Any]:
        """A generator is decided when its first item is requested, in the run in which it was created."""

        def job(created: Scope, args: tuple[Any, ...], named: dict[str, Any]) -> Job:
            with nullcontext() if created.run_id is None else active(created):
                return self._job(function, args, named)

        def replayed(created: Scope, args: tuple[Any, ...], named: dict[str, Any]) -> Playback | None:
            with (
                nullcontext()
                if created.run_id is None
                else active(replace(created, replay=created.replay or current().replay))
            ):
                return self._playback(function, args, named)

        def items(*call: Any) -> Generator[Any, Any, Any]:
            try:
                with self.attributed(function.name):
                    if playback := replayed(*call):
                        result: Any = for_model(playback.stream(), "" if raises else playback.notice)
                    else:
                        result = self.run(lambda: job(*call), not raises)
                if holds(inspect.isgenerator, result):
                    return (yield from result)
                # Policy had a plain function run instead.
                yield result
            except AssentError as error:
                if raises:
                    raise
                yield error.for_model()

        async def items_async(*call: Any) -> AsyncGenerator[Any]:
            try:
                with self.attributed(function.name):
                    if playback := replayed(*call):
                        result: Any = for_model(await playback.stream_async(), "" if raises else playback.notice)
                    else:
                        result = await self.run_async(lambda: job(*call), not raises)
                if not holds(inspect.isasyncgen, result):
                    yield result
                    return
                async with aclosing(result):
                    async for item in result:
                        yield item
            except AssentError as error:
                if raises:
                    raise
                yield error.for_model()

        def creator() -> Scope:
            scope = current()
            # The generator is bound to its run, and does not merely inherit it.
            return replace(scope, holder=None) if scope.holder and scope.holder.is_active else scope

        create = items_async if function.is_async else items
        return Wrapper(function.function, lambda *args, **named: create(creator(), args, named))

    @contextmanager
    def attributed(self, tool: str) -> Iterator[None]:
        """Has the errors of a call say which call they are about, and lets an approval be waited for."""
        try:
            yield
        except AssentError as error:
            if not error.outer:
                error.tool = tool
                if isinstance(error, WaitsForApproval):
                    error._approvals = self._approvals
                    if error.question:
                        self._approvals.note_question(error.approval_id, error._user)
                if body := current().body:
                    error._nest(body.outermost)
            raise

    def given(self, asked: Call, run: Callable[[dict[str, Any]], Any], is_async: bool) -> Callable[[Call], Action]:
        """How to make what is to run of a call whose tool is no function here."""

        def prepare(call: Call) -> Action:
            if call.tool == asked.tool:
                return functools.partial(run, call.arguments)
            other = self._instead(call, is_async, yields=False)
            now = other.replaced(asked.arguments, None, call.arguments)
            return functools.partial(other.function, *now.args, **now.kwargs)

        return prepare

    def run(self, job: Job | Callable[[], Job], tells: bool = False) -> Any:
        """Runs a call if it may run, and gives out its result once it is recorded. With `tells` the result is for the model."""
        execution = self._begin(job if callable(job) else lambda: job)
        return for_model(self._finish(execution), execution.leave.notice if tells else "")

    async def run_async(self, job: Job | Callable[[], Job], tells: bool = False) -> Any:
        """`run` for an event loop."""
        execution = await self._begin_async(job if callable(job) else lambda: job)
        return for_model(await self._finish_async(execution), execution.leave.notice if tells else "")

    def _begin(self, job: Callable[[], Job], decisions: int = 1) -> Execution:
        """An execution whose arguments are, at this moment, those that were decided."""
        execution = self._connection.do(self._executor.begin(job()), undo=Execution.cancelled)
        if refusal := execution.refusal():
            with self._retrying(decisions):
                self._connection.finish(refusal)
            return self._begin(job, decisions + 1)
        return execution

    async def _begin_async(self, job: Callable[[], Job], decisions: int = 1) -> Execution:
        execution = await self._connection.do_async(self._executor.begin(job()), undo=Execution.cancelled)
        if refusal := execution.refusal():
            with self._retrying(decisions):
                await self._connection.finish_async(refusal)
            return await self._begin_async(job, decisions + 1)
        return execution

    @contextmanager
    def _retrying(self, decisions: int) -> Iterator[None]:
        """Turns the refusal of a modified argument into a warning, unless the client is strict."""
        try:
            yield
        except ArgumentChanged as error:
            if self._runs.strict or decisions >= DECISIONS_MAX:
                raise
            warnings.warn(f"the call is decided again: {error.message}", RuntimeWarning, stacklevel=callers_level())

    def _finish(self, execution: Execution, awaited: Callable[[Any], Awaitable[Any]] | None = None) -> Any:
        """Runs the action. `awaited` takes over where its result has to be awaited."""
        try:
            with execution.binding.step():
                result = execution.action()
            if holds(inspect.isawaitable, result):
                if awaited is None:
                    raise TypeError(f"{execution.job.call.tool} returned an awaitable; use call_async")
                coroutine = awaited(result)
                weakref.finalize(coroutine, self._abandon, execution)
                return coroutine
            if stream := self._stream(execution, result):
                return stream
            outcome = execution.returned(result)
        except BaseException as error:
            self._connection.finish(execution.raised(error))
            raise
        self._connection.finish(outcome)
        return result

    async def _finish_async(self, execution: Execution) -> Any:
        try:
            with execution.binding.step():
                result = execution.action()
                if holds(inspect.isawaitable, result):
                    result = await result
            if stream := self._stream(execution, result):
                return stream
            outcome = execution.returned(result)
        except GeneratorExit:
            # The event loop has gone, and nothing can be awaited any more.
            self._abandon(execution)
            raise
        except BaseException as error:
            await self._connection.finish_async(execution.raised(error))
            raise
        await self._connection.finish_async(outcome)
        return result

    def _stream(self, execution: Execution, result: Any) -> object:
        """For a generator, one that records the outcome when it ends."""
        stream: object
        if holds(inspect.isgenerator, result):
            stream, execution.form = self._items(execution, result), "items"
        elif holds(inspect.isasyncgen, result):
            stream, execution.form = self._items_async(execution, result), "async-items"
        else:
            return None
        # A generator that is dropped before its first step runs none of its handlers.
        weakref.finalize(stream, self._abandon, execution)
        return stream

    def _items(self, execution: Execution, generator: Generator[Any, Any, Any]) -> Generator[Any, Any, Any]:
        items = execution.items = Items()
        try:
            self._connection.do(execution.announce_labels())
            if execution.job.is_lazy and (refusal := execution.refusal()):
                self._connection.finish(refusal)
            result = yield from execution.binding.generator(generator, items.add)
            outcome = execution.returned(items.output())
        except GeneratorExit:
            self._abandon(execution)
            raise
        except BaseException as error:
            if not execution.has_ended:
                self._connection.finish(execution.raised(error))
            raise
        self._connection.finish(outcome)
        return result

    async def _items_async(self, execution: Execution, generator: AsyncGenerator[Any, Any]) -> AsyncGenerator[Any]:
        items = execution.items = Items()
        try:
            await self._connection.do_async(execution.announce_labels())
            if execution.job.is_lazy and (refusal := execution.refusal()):
                await self._connection.finish_async(refusal)
            async with aclosing(execution.binding.async_generator(generator)) as bound:
                async for item in bound:
                    items.add(item)
                    yield item
            outcome = execution.returned(items.output())
        except GeneratorExit:
            self._abandon(execution)
            raise
        except BaseException as error:
            if not execution.has_ended:
                await self._connection.finish_async(execution.raised(error))
            raise
        await self._connection.finish_async(outcome)

    def _abandon(self, execution: Execution) -> None:
        """Records in the background, because the garbage collector may call this anywhere."""
        if not execution.has_ended:
            execution.has_ended = True
            self._connection.do_later(execution.raised(GeneratorExit("the caller stopped before the tool ended")))

    def _playback(self, function: Function, args: tuple[Any, ...], named: dict[str, Any]) -> Playback | None:
        """The recorded call, if this one is made in a replay."""
        if not (replay := replay_of(function.name)):
            return None
        call = tool_call(function.name, function.json(function.arguments(function.bound(args, named))))
        playback = Playback.of(replay, call)
        instead = (playback.slot.decision or {}).get("terms", {}).get("replacement_tool", "")
        ran = function if instead == function.name else self._functions.get(instead, function)
        return replace(playback, hint=return_hint(ran.function), revive=ran.revive)

    def _job(self, function: Function, args: tuple[Any, ...], named: dict[str, Any]) -> Job:
        bound = function.bound(args, named)
        scope = self._runs.scope_of_call(function.name).for_user(function.user(bound))
        key = function.idempotency_key(bound)
        values = function.arguments(bound)
        fingerprints = {name: self._encoder.fingerprint(value) for name, value in values.items()}
        asked = Call(function.name, function.json(values)).within(scope, key, function.only_reads)
        asked = replace(asked, hidden_parameters=function.hides_parameters(bound), estimate=function.estimate(bound))

        def changed(call: Call) -> str | None:
            for name, value in values.items() if call.tool == asked.tool else ():
                # An argument that policy has replaced is no longer the caller's object.
                is_kept = call is asked or is_same(call.arguments.get(name), asked.arguments[name])
                if is_kept and self._encoder.fingerprint(value) != fingerprints[name]:
                    return name
            return None

        def prepare(call: Call) -> Action:
            if call is asked:
                return functools.partial(function.function, *bound.args, **bound.kwargs)
            # Several functions may have one name, such as a closure for each customer.
            other = function if call.tool == asked.tool else self._instead(call, function.is_async, function.yields)
            now = other.replaced(asked.arguments, bound if other is function else None, call.arguments)
            return functools.partial(other.function, *now.args, **now.kwargs)

        job = Job(asked, scope, prepare, function.labels, function.only_reads, changed, function.is_lazy)
        return replace(job, is_annotated=function.is_annotated, shared=function.shared(bound), meter=function.meter)

    def _instead(self, call: Call, is_async: bool, yields: bool) -> Function:
        """The guarded function that the policy has run in another tool's place."""
        other = self._functions.get(call.tool)
        if other is None:
            raise Undecided(
                "REPLACEMENT", f"the policy replaces the call with a call of {call.tool}, which is not guarded here"
            )
        if other.is_async and not is_async:
            raise Undecided("REPLACEMENT", f"the replacement tool {call.tool} must be awaited")
        if other.yields and (not yields or other.is_async != is_async):
            raise Undecided("REPLACEMENT", f"the replacement tool {call.tool} is a different kind of generator")
        return other


# Kept for programs that were written against earlier releases.
Run = Callable[[], Any]


def failed(error: BaseException, only_reads: bool) -> tuple[Status, dict[str, str]]:
    """The status and output of a call whose tool raised."""
    status: Status = "failure" if only_reads or isinstance(error, NotDone) else "unknown"
    return status, {"error": f"{type(error).__name__}: {error}"}

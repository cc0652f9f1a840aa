"""Functions, coroutines and generators that keep a scope wherever they run."""

from __future__ import annotations

import functools
import inspect
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from types import MethodType
from typing import Any

from ._annotations import annotations_of
from .interrupts import holds
from .open_runs import OpenRuns
from .scope import OPEN_REPLAYS, SCOPE, Holder, Scope, active, current


class Wrapper:
    """A callable that `inspect` takes for the function it wraps, even for a generator function, but that acts as soon as it is called."""

    def __init__(self, function: Callable[..., Any], call: Callable[..., Any]) -> None:
        code = ("__code__", "__defaults__", "__kwdefaults__")
        functools.update_wrapper(self, function, (*functools.WRAPPER_ASSIGNMENTS, *code), ())
        self.__annotations__ = annotations_of(function)
        self._function = function
        self._call = call

    def __call__(self, /, *args: Any, **named: Any) -> Any:
        return self._call(*args, **named)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self if instance is None else MethodType(self, instance)

    def __reduce__(self) -> tuple[Any, ...]:
        return Wrapper, (self._function, self._call)


class Binding:
    """A scope that is set for each step of some code, and for nothing in between."""

    def __init__(self, scope: Scope, runs: OpenRuns | None = None) -> None:
        self._scope = scope
        self._runs = runs
        self._holder = scope.holder or Holder()

    def __reduce__(self) -> tuple[Any, ...]:
        # For the worker of a process pool.
        scope = self._scope
        no_calls = "a replay does not extend to other processes" if scope.replay or OPEN_REPLAYS else scope.no_calls
        portable = Scope(scope.run_id, scope.taint, scope.body, on_behalf_of=scope.on_behalf_of, user=scope.user)
        return Binding, (replace(portable, no_calls=no_calls),)

    def call(self, function: Callable[..., Any], /, *args: Any, **named: Any) -> Any:
        """Calls a function. A coroutine or generator that it returns is bound too."""
        caller = current()
        taint = tuple(dict.fromkeys((*self._scope.taint, *caller.taint)))
        scope = replace(self._scope, taint=taint, body=caller.body or self._scope.body, holder=Holder())
        scope = replace(scope, on_behalf_of=caller.on_behalf_of or scope.on_behalf_of)
        scope = replace(scope, replay=caller.replay or scope.replay, no_calls=caller.no_calls or scope.no_calls)
        binding = Binding(scope, self._runs)
        result: Any = None
        try:
            with binding.step():
                result = function(*args, **named)
        finally:
            binding._holder.has_ended = not (holds(inspect.iscoroutine, result) or is_stream(result))
        return binding._awaited(result) if holds(inspect.iscoroutine, result) else binding._around(result)

    @contextmanager
    def step(self) -> Iterator[None]:
        with self._runs.holding(self._scope.run_id or "") if self._runs else nullcontext(), active(self._scope):
            yield
            # A generator may have entered a block of its own.
            self._scope = SCOPE.get()

    def end(self) -> None:
        """Notes that the bound code has finished, so that tasks that it started only inherit its run."""
        self._holder.has_ended = True

    def _around(self, result: Any) -> Any:
        if not is_stream(result):
            return result
        return self.generator(result) if holds(inspect.isgenerator, result) else self.async_generator(result)

    async def _awaited(self, awaitable: Awaitable[Any]) -> Any:
        result = None
        try:
            with self.step():
                result = await awaitable
        finally:
            self._holder.has_ended = not is_stream(result)
        return self._around(result)

    def generator(
        self, generator: Generator[Any, Any, Any], observe: Callable[[Any], None] | None = None
    ) -> Generator[Any, Any, Any]:
        resume: Callable[[Any], Any] = generator.send
        value = None
        try:
            while True:
                with self.step():
                    try:
                        item = resume(value)
                    except StopIteration as end:
                        return end.value
                if observe:
                    observe(item)
                try:
                    resume, value = generator.send, (yield item)
                except GeneratorExit:
                    with self.step():
                        generator.close()
                    raise
                except BaseException as error:
                    resume, value = generator.throw, error
        finally:
            self.end()

    async def async_generator(self, generator: AsyncGenerator[Any, Any]) -> AsyncGenerator[Any, Any]:
        resume: Callable[[Any], Awaitable[Any]] = generator.asend
        value = None
        try:
            while True:
                with self.step():
                    try:
                        item = await resume(value)
                    except StopAsyncIteration:
                        return
                try:
                    resume, value = generator.asend, (yield item)
                except GeneratorExit:
                    with self.step():
                        await generator.aclose()
                    raise
                except BaseException as error:
                    resume, value = generator.athrow, error
        finally:
            self.end()


def is_stream(result: object) -> bool:
    return holds(inspect.isgenerator, result) or holds(inspect.isasyncgen, result)

"""The types in the overloads of `@assent.tool`."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Collection, Coroutine, Iterator, Sequence
from typing import Any, ParamSpec, Protocol, TypedDict, TypeVar, overload

from .names import UserId
from .wire import Usage

P = ParamSpec("P")
R = TypeVar("R")


class ToolOptions(TypedDict, total=False):
    """The options other than `raises`; see `Assent.tool`."""

    name: str | None
    leave_out: Collection[str]
    labels: Sequence[str]
    only_reads: bool
    idempotency_key: Callable[..., str | None] | None
    revive: Callable[[Any], Any] | None
    user: Callable[..., UserId | None] | None
    estimate: Usage | Callable[..., Usage | None] | None
    usage: Callable[[Any], Usage | None] | None


class Telling(Protocol):
    """Decorates functions that return a text for the model where others raise."""

    @overload
    def __call__(
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Callable[P, Coroutine[Any, Any, R | str]]: ...

    @overload
    def __call__(self, function: Callable[P, AsyncIterator[R]], /) -> Callable[P, AsyncIterator[R | str]]: ...

    @overload
    def __call__(self, function: Callable[P, Iterator[R]], /) -> Callable[P, Iterator[R | str]]: ...

    @overload
    def __call__(self, function: Callable[P, R], /) -> Callable[P, R | str]: ...

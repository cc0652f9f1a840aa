"""One namespace of the memory firewall (docs/policy/memory.md)."""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Callable, Collection, Coroutine, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, ParamSpec, TypeVar, overload

from .arguments import Encoder
from .asking import Steps
from .documents import Classification, checked_classification, memory_key
from .errors import Denied
from .names import NAME, NAME_RULE, label
from .operations import Operation, Operations, details, encoded, json_of, whole, with_taint
from .recording import Json, options
from .replay import GovernedCall
from .retrieval import Retriever, Unknown, Withheld, access
from .scope import Scope

P = ParamSpec("P")
D = TypeVar("D")

ABSENT = (["MEMORY_UNKNOWN"], ["MEMORY_EXPIRED"])


@dataclass(frozen=True)
class MemoryWrite:
    """An accepted write."""

    seq: int
    version: int
    expires: str
    quarantined: bool
    """Whether the value is tainted, and unreadable until an admin restores it."""


class Memory:
    """A namespace. Each access is decided and recorded, and raises `Denied` unless it is allowed."""

    def __init__(self, namespace: str, operations: Operations, encoder: Encoder) -> None:
        if not isinstance(namespace, str) or not NAME.fullmatch(namespace):
            raise ValueError(f"{namespace!r} cannot name a namespace; give a string of {NAME_RULE}")
        self.namespace = namespace
        self._operations = operations
        self._encoder = encoder

    @staticmethod
    def key(key: object) -> str:
        """The name under which the ledger knows a key or a document's id, for `assent memory quarantine`."""
        return memory_key(key)

    def write(
        self,
        key: object,
        value: object,
        *,
        labels: Sequence[str] = (),
        classification: Classification = "none",
        ttl_seconds: int | None = None,
        external: bool = False,
    ) -> MemoryWrite:
        """Stores a value as JSON. With `external`, `key` is the id of a document in your own store and `value` describes it."""
        return self._operations.do(self._write(key, value, labels, classification, ttl_seconds, external))

    async def write_async(
        self,
        key: object,
        value: object,
        *,
        labels: Sequence[str] = (),
        classification: Classification = "none",
        ttl_seconds: int | None = None,
        external: bool = False,
    ) -> MemoryWrite:
        """`write` for an event loop."""
        return await self._operations.do_async(self._write(key, value, labels, classification, ttl_seconds, external))

    def read(self, key: object, default: Any = None, *, clearance: Classification | None = None) -> Any:
        """The value, or `default` if it is missing or expired. The run acquires the value's labels."""
        try:
            return self._operations.do(self._read(key, clearance))
        except Denied as error:
            if error.codes not in ABSENT:
                raise
            return default

    async def read_async(self, key: object, default: Any = None, *, clearance: Classification | None = None) -> Any:
        """`read` for an event loop."""
        try:
            return await self._operations.do_async(self._read(key, clearance))
        except Denied as error:
            if error.codes not in ABSENT:
                raise
            return default

    def forget(self, key: object) -> bool:
        """Removes a value, and returns whether there was one. Its payload stays in the ledger until it is erased."""
        try:
            return self._operations.do(self._forget(key))
        except Denied as error:
            if error.codes not in ABSENT:
                raise
            return False

    async def forget_async(self, key: object) -> bool:
        """`forget` for an event loop."""
        try:
            return await self._operations.do_async(self._forget(key))
        except Denied as error:
            if error.codes not in ABSENT:
                raise
            return False

    @overload
    def retriever(
        self,
        search: Callable[P, Coroutine[Any, Any, Iterable[D]]],
        *,
        id: Callable[[D], object] | None = None,
        labels: Sequence[str] | Callable[[D], Sequence[str]] = (),
        classification: Classification | Callable[[D], Classification | None] = "none",
        clearance: Classification | None = None,
        unrecorded: Unknown = "warn",
        leave_out: Collection[str] = (),
        on_withheld: Callable[[Withheld], object] | None = None,
        revive: Callable[[Any], D] | None = None,
    ) -> Callable[P, Coroutine[Any, Any, list[D]]]: ...

    @overload
    def retriever(
        self,
        search: Callable[P, Iterable[D]],
        *,
        id: Callable[[D], object] | None = None,
        labels: Sequence[str] | Callable[[D], Sequence[str]] = (),
        classification: Classification | Callable[[D], Classification | None] = "none",
        clearance: Classification | None = None,
        unrecorded: Unknown = "warn",
        leave_out: Collection[str] = (),
        on_withheld: Callable[[Withheld], object] | None = None,
        revive: Callable[[Any], D] | None = None,
    ) -> Callable[P, list[D]]: ...

    def retriever(self, search: Callable[..., Any], **given: Any) -> Callable[..., Any]:
        """Puts the firewall in front of a function that searches your own store. The result has only the released documents.

        `id`, `labels`, `classification`: a document's id in the store, its origin and its sensitivity.
        `clearance`: the highest classification to release. `on_withheld`: is told of each document that is not released.
        `unrecorded`: `withhold` or `release` documents without a recorded write. `warn` releases them, and warns if the first search
        finds no others.
        `revive`: rebuilds a document from its JSON in a replay.
        """
        return Retriever(self._operations, self._encoder, self.namespace, search, **given).guarded()

    def _write(
        self, key: object, value: object, labels: Sequence[str], level: str, ttl_seconds: int | None, external: bool
    ) -> Operation[MemoryWrite]:
        name, said, taint = memory_key(key), json_of("the value", value), with_taint(labels)
        given = options(
            classification=checked_classification(level) != "none" and level,
            external=bool(external),
            ttl_seconds=None if ttl_seconds is None else whole("ttl_seconds", ttl_seconds),
        )
        arguments = {"namespace": self.namespace, "key": name, "value": said}
        call = GovernedCall("memory write", arguments, given | options(labels=taint))

        def steps(scope: Scope) -> Steps[Json]:
            request = {**given, "key": name, "value_base64": encoded(said), "labels": [label(each) for each in taint]}
            answer = yield from access(self._operations, call, scope, "write", request)
            found = details(answer)
            written = {"seq": answer["seq"], "version": int(found["version"]), "expires": found["expires"]}
            return {**written, "quarantined": "quarantined" in found}

        return Operation(call, steps, lambda written: MemoryWrite(**written))

    def _read(self, key: object, clearance: str | None) -> Operation[Any]:
        name, given = memory_key(key), options(clearance=clearance and checked_classification(clearance))
        call = GovernedCall("memory read", {"namespace": self.namespace, "key": name}, given)

        def steps(scope: Scope) -> Steps[Any]:
            answer = yield from access(self._operations, call, scope, "read", {**given, "key": name})
            return content_of(answer, "value")

        return Operation(call, steps, lambda value: value)

    def _forget(self, key: object) -> Operation[bool]:
        request = {"key": memory_key(key)}
        call = GovernedCall("memory forget", {"namespace": self.namespace, **request})
        return Operation(call, lambda scope: access(self._operations, call, scope, "forget", request), lambda _: True)


def content_of(answer: Json, name: str) -> Any:
    """A field of recorded content: JSON data, or the bytes of anything else that another client stored."""
    if f"{name}_base64" not in answer:
        return answer.get(name)
    content = b64decode(answer[f"{name}_base64"])
    with suppress(ValueError):
        return json.loads(content)
    return content

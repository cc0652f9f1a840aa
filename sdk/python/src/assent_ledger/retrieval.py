"""The memory firewall in front of a user's own store: the query is decided, the store is searched, and the results are released."""

from __future__ import annotations

import functools
import inspect
from collections.abc import AsyncIterable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from .arguments import Encoder
from .asking import Steps
from .documents import checked_classification, class_of, hint_of, id_of, memory_key
from .errors import Denied, Unrecorded
from .function import Function
from .names import checked_labels, label
from .operations import Operations, denial_of, details, encoded
from .outputs import failure, type_names
from .reasons import REASONS
from .rebuild import restored, return_hint
from .recording import Json, options
from .replay import GovernedCall, Replay, replay_of
from .replayed import Playback
from .scope import Body, Scope, active
from .values import data

NAME = "memory search"
RELEASE_ITEMS_MAX = 64
ITEM_REASONS = {"MEMORY_QUARANTINED", "MEMORY_CLASSIFICATION", "MEMORY_EXPIRED", "MEMORY_UNKNOWN"}


@dataclass(frozen=True)
class Withheld:
    """A document that the firewall did not release."""

    key: str
    reason: str
    """Such as `MEMORY_QUARANTINED`. If a whole batch is withheld, the ledger reports one reason for all."""


def access(operations: Operations, call: GovernedCall, scope: Scope, verb: str, request: Json) -> Steps[Json]:
    """Requests an access to the namespace that `call` names."""
    caller, namespace = operations.caller, (call.arguments or {})["namespace"]
    act = options(environment=caller.environment, namespace=namespace, subject=caller.subject, run_id=scope.run_id)
    return operations.rule(call, scope, f"/v1/memory/{verb}", {**request, "act": act}, "dare.memory.access")


class Retriever:
    """A search function, and how to describe its documents."""

    def __init__(
        self,
        operations: Operations,
        encoder: Encoder,
        namespace: str,
        search: Callable[..., Any],
        *,
        id: Callable[[Any], object] | None = None,
        labels: Sequence[str] | Callable[[Any], Sequence[str]] = (),
        classification: str | Callable[[Any], str | None] = "none",
        clearance: str | None = None,
        leave_out: Collection[str] = (),
        on_withheld: Callable[[Withheld], object] | None = None,
        revive: Callable[[Any], Any] | None = None,
    ) -> None:
        if not callable(search):
            raise TypeError("retriever takes the function that searches, such as `store.similarity_search`")
        for name, given in (("id", id), ("on_withheld", on_withheld), ("revive", revive)):
            if given is not None and not callable(given):
                raise TypeError(f"{name} is a function of one argument")
        self._operations, self._namespace = operations, namespace
        self._function = Function(search, "search", leave_out, (), True, None, encoder)
        self._id, self._on_withheld, self._revive = id, on_withheld, revive
        self._labels = labels if callable(labels) else checked_labels(labels)
        self._classification = classification if callable(classification) else checked_classification(classification)
        self._options = options(clearance=clearance and checked_classification(clearance))

    def guarded(self) -> Callable[..., Any]:
        operations, search = self._operations, self._function.function

        def guarded(*args: Any, **named: Any) -> list[Any]:
            with operations.attributed(NAME):
                call = self._call(args, named)
                if replay := replay_of(NAME):
                    return self._told(*self._playback(replay, call).result())
                scope, body = operations.runs.scope_of_call(NAME), Body(NAME)
                query = operations.connection.do(self._query(call, scope))
                try:
                    with active(replace(scope, body=body.within(scope.body))):
                        documents = listed(search(*args, **named))
                    items = [self._item(document) for document in documents]
                except Exception as error:
                    operations.connection.do(self._failed(call, scope, query, body, error))
                    raise
                return self._told(*operations.connection.do(self._release(call, scope, query, body, documents, items)))

        async def guarded_async(*args: Any, **named: Any) -> list[Any]:
            with operations.attributed(NAME):
                call = self._call(args, named)
                if replay := replay_of(NAME):
                    return self._told(*await self._playback(replay, call).result_async())
                scope, body = operations.runs.scope_of_call(NAME), Body(NAME)
                query = await operations.connection.do_async(self._query(call, scope))
                try:
                    with active(replace(scope, body=body.within(scope.body))):
                        found = search(*args, **named)
                        found = await found if inspect.isawaitable(found) else found
                        documents = (
                            [each async for each in found] if isinstance(found, AsyncIterable) else listed(found)
                        )
                    items = [self._item(document) for document in documents]
                except Exception as error:
                    await operations.connection.do_async(self._failed(call, scope, query, body, error))
                    raise
                release = self._release(call, scope, query, body, documents, items)
                return self._told(*await operations.connection.do_async(release))

        is_async = self._function.is_async or self._function.wraps_async
        return functools.wraps(search, updated=())(guarded_async if is_async else guarded)

    def _call(self, args: Sequence[Any], named: Mapping[str, Any]) -> GovernedCall:
        query = self._function.json(self._function.arguments(self._function.bound(args, named)))
        return GovernedCall(NAME, {"namespace": self._namespace, "query": query}, self._options)

    def _query(self, call: GovernedCall, scope: Scope) -> Steps[Json]:
        request = {**self._options, "query_base64": encoded((call.arguments or {})["query"])}
        return access(self._operations, call, scope, "read", request)

    def _item(self, document: Any) -> Json:
        found = self._id(document) if self._id else None
        labels = checked_labels(self._labels(document)) if callable(self._labels) else self._labels
        level = self._classification(document) if callable(self._classification) else self._classification
        return {
            "id": memory_key(id_of(document) if found is None else found),
            "labels": [label(each) for each in labels],
            "classification": checked_classification(level or "none"),
        }

    def _release(
        self, call: GovernedCall, scope: Scope, query: Json, body: Body, documents: list[Any], items: list[Json]
    ) -> Steps[tuple[list[Any], list[Json]]]:
        released, withheld = [], []
        for start in range(0, len(items), RELEASE_ITEMS_MAX):
            batch = items[start : start + RELEASE_ITEMS_MAX]
            release = GovernedCall("memory release", {"namespace": self._namespace, "items": batch})
            try:
                # A release uses up its query.
                asked = (yield from self._query(call, replace(scope, body=body))) if start else query
                request = {"query_decision": asked["event_id"], "items": batch}
                found = details((yield from access(self._operations, release, scope, "release", request)))
            except Denied as error:
                if not ITEM_REASONS.issuperset(error.codes):
                    with suppress(Unrecorded):
                        yield from self._note(call, scope, query, body, denial_of(error))
                    raise
                withheld += [{"key": item["id"], "reason": error.codes[0]} for item in batch]
                continue
            released += [documents[start + int(index)] for index in found.get("released", "").split(",") if index]
            for index, code in (pair.split(":") for pair in found.get("withheld", "").split(",") if pair):
                withheld.append({"key": batch[int(index)]["id"], "reason": REASONS.get(int(code), code)})
        try:
            value = {"documents": data(released), "classes": list(map(class_of, released)), "withheld": withheld}
            outcome: Json = {"type": "result", "value": value, "types": type_names(released)}
        except Exception:
            outcome = {"type": "unavailable", "why": "json"}
        yield from self._note(call, scope, query, body, outcome)
        return released, withheld

    def _failed(self, call: GovernedCall, scope: Scope, query: Json, body: Body, error: Exception) -> Steps[None]:
        with suppress(Unrecorded):
            yield from self._note(call, scope, query, body, {"type": "error", **failure(error)})

    def _note(self, call: GovernedCall, scope: Scope, query: Json, body: Body, outcome: Json) -> Steps[None]:
        return self._operations.note(call, scope, {"outcome": outcome, "inner": body.entries}, query["seq"])

    def _playback(self, replay: Replay, call: GovernedCall) -> Playback:
        def revive(value: Json) -> tuple[list[Any], list[Json]]:
            if self._revive:
                return list(map(self._revive, value["documents"])), value["withheld"]
            names = playback.slot.outcome.get("types", [])
            with suppress(ValueError):
                if classes := value.get("classes"):
                    return list(restored(value["documents"], hint_of(classes), names)), value["withheld"]
            return list(restored(value["documents"], return_hint(self._function.function), names)), value["withheld"]

        playback = Playback.of(replay, call, revive=revive)
        return playback

    def _told(self, documents: list[Any], withheld: list[Json]) -> list[Any]:
        for each in withheld if self._on_withheld else ():
            self._on_withheld(Withheld(**each))  # type: ignore[misc]
        return documents


def listed(found: object) -> list[Any]:
    """The documents of a result. A mapping of columns or a response object would let documents pass unchecked."""
    if isinstance(found, Mapping | str | bytes) or hasattr(found, "model_dump") or not isinstance(found, Iterable):
        if inspect.iscoroutine(found):
            found.close()
            raise TypeError("the search returned a coroutine; give the retriever an `async def` function")
        raise TypeError(
            f"the search returned a {type(found).__name__}; wrap it in a function that returns a list of documents"
        )
    return list(found)

"""Application events, such as deployments (docs/guides/events.md)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, TypedDict, Unpack

from . import request_id
from .asking import Steps, ask
from .connection import Connection
from .errors import Undecided
from .names import UserId, checked_user
from .replay import replay_of
from .scope import current
from .steps import Caller
from .values import data

ENTRY_TYPE = "assent.application.event"


class EventFields(TypedDict, total=False):
    actor: str
    target: str
    outcome: Literal["success", "failure", "denied", "unknown"]
    end_user: UserId
    """By default the end user of the enclosing block. Erasable."""
    data: object
    """Any value that a tool could take as an argument. Erasable."""
    source: str
    id: str
    """For 24 hours, an event with a known source and id is not recorded again."""
    time: datetime | str
    """With a time zone."""


@dataclass(frozen=True)
class RecordedEvent:
    """An event's place in the ledger. In a replay nothing is recorded, and `seq` is 0."""

    seq: int
    replayed: bool
    """Whether the ledger already had it."""
    receipt: str


class EventMethods:
    """A base class of `Assent`."""

    _caller: Caller
    _connection: Connection

    def record(self, type: str, **fields: Unpack[EventFields]) -> RecordedEvent:
        """Records an application event. It needs a recorder's credential."""
        return self.record_all([event_of(type, fields)])[0]

    async def record_async(self, type: str, **fields: Unpack[EventFields]) -> RecordedEvent:
        """`record` for an event loop."""
        return (await self.record_all_async([event_of(type, fields)]))[0]

    def record_all(self, events: Iterable[Mapping[str, object]]) -> list[RecordedEvent]:
        """Records up to 1,000 events or CloudEvents in order."""
        return self._connection.do(record(self._caller, events))

    async def record_all_async(self, events: Iterable[Mapping[str, object]]) -> list[RecordedEvent]:
        """`record_all` for an event loop."""
        return await self._connection.do_async(record(self._caller, events))


def event_of(kind: str, fields: Mapping[str, Any]) -> dict[str, object]:
    if unknown := fields.keys() - EventFields.__annotations__.keys():
        raise TypeError(f"{min(unknown)} is not a field of an event; put it in data")
    return {**fields, "type": kind}


def with_end_user(event: Mapping[str, Any]) -> dict[str, Any]:
    """The event with its own end user, or else that of the enclosing block."""
    user = event.get("end_user")
    if user is None and event.get("enduser") is not None:
        return dict(event)
    return {**event, "end_user": current().user if user is None else checked_user(user)}


def record(caller: Caller, events: Iterable[Mapping[str, object]]) -> Steps[list[RecordedEvent]]:
    if isinstance(events, Mapping | str):
        raise TypeError("record_all takes a list of events; for one event, use record")
    sent: list[Any] = [data(with_end_user(event)) for event in events]
    if not sent or replay_of("an event"):
        return [RecordedEvent(0, True, "") for _ in sent]
    answer = yield from ask("/v1/events", {"request_id": request_id.fresh(), "events": sent}, caller.patience)
    results = [RecordedEvent(each["seq"], each["replayed"], each["receipt"]) for each in answer["results"]]
    if len(results) != len(sent):
        raise Undecided("PROTOCOL", f"{len(results)} results for {len(sent)} events")
    for event, result in zip(sent, results, strict=True):
        stated = {name: str(event[name]) for name in ("type", "id") if event.get(name)}
        yield from caller.trust.prove(result.receipt, {"type": ENTRY_TYPE, "seq": str(result.seq)}, stated)
    return results

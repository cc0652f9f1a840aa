"""Leases and delegation (docs/policy/principals.md)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from urllib.parse import quote

from . import request_id
from .asking import Steps, ask
from .messages import stamp
from .operations import Operation, Operations, details, json_of, strings, whole
from .recording import Json, options
from .replay import GovernedCall
from .scope import Scope

Constraints = Mapping[str, object] | None


@dataclass(frozen=True)
class Lease:
    """A granted lease. The ledger finds it for each call that it covers."""

    lease_id: str
    calls: int
    expires: str
    """RFC 3339, in UTC."""


class Leases:
    """Requests, delegates and revokes leases. A request that is not granted raises `Denied`."""

    def __init__(self, operations: Operations) -> None:
        self._operations = operations

    def request(
        self,
        tool_class: str,
        actions: Sequence[str],
        *,
        calls: int,
        seconds: int,
        constraints: Constraints = None,
        because: str = "",
    ) -> Lease:
        """Activates a capability that requires a lease: for the current run or, outside a run, for all."""
        return self._operations.do(self._grant({}, tool_class, actions, calls, seconds, constraints, because))

    async def request_async(
        self,
        tool_class: str,
        actions: Sequence[str],
        *,
        calls: int,
        seconds: int,
        constraints: Constraints = None,
        because: str = "",
    ) -> Lease:
        """`request` for an event loop."""
        return await self._operations.do_async(
            self._grant({}, tool_class, actions, calls, seconds, constraints, because)
        )

    def delegate(
        self,
        to: str,
        tool_class: str,
        actions: Sequence[str],
        *,
        calls: int,
        seconds: int,
        constraints: Constraints = None,
        lease: Lease | str | None = None,
        because: str = "",
    ) -> Lease:
        """Passes a standing capability, or a `lease`, to another agent, which uses it inside `assent.on_behalf_of(...)`."""
        target = {"to": to, **options(lease_id=id_of(lease))}
        return self._operations.do(self._grant(target, tool_class, actions, calls, seconds, constraints, because))

    async def delegate_async(
        self,
        to: str,
        tool_class: str,
        actions: Sequence[str],
        *,
        calls: int,
        seconds: int,
        constraints: Constraints = None,
        lease: Lease | str | None = None,
        because: str = "",
    ) -> Lease:
        """`delegate` for an event loop."""
        target = {"to": to, **options(lease_id=id_of(lease))}
        operation = self._grant(target, tool_class, actions, calls, seconds, constraints, because)
        return await self._operations.do_async(operation)

    def revoke(self, lease: Lease | str, *, because: str = "") -> None:
        """Ends a lease that this agent holds or has delegated, and every lease that was delegated from it."""
        self._operations.do(self._revoke(id_of(lease), because))

    async def revoke_async(self, lease: Lease | str, *, because: str = "") -> None:
        """`revoke` for an event loop."""
        await self._operations.do_async(self._revoke(id_of(lease), because))

    def _grant(
        self,
        target: Json,
        tool_class: str,
        actions: Sequence[str],
        calls: int,
        seconds: int,
        constraints: Constraints,
        because: str,
    ) -> Operation[Lease]:
        terms = {"class": tool_class, "actions": strings("actions", actions)}
        terms |= options(calls=whole("calls", calls), seconds=whole("seconds", seconds), justification=because)
        terms |= options(constraints=json_of("the constraints", constraints))
        call = GovernedCall("lease delegate" if target else "lease request", {**target, **terms})
        path, kind = ("/v1/leases/delegate", "delegated") if target else ("/v1/leases", "granted")
        operations, caller = self._operations, self._operations.caller

        def steps(scope: Scope) -> Steps[Json]:
            place = options(environment=caller.environment, run_id=scope.run_id)
            request = {**target, **options(subject=caller.subject), "terms": {**terms, **place}}
            found = details((yield from operations.rule(call, scope, path, request, f"assent.capability.{kind}")))
            expires = stamp(datetime(1970, 1, 1) + timedelta(microseconds=int(found["expires"])))
            return {"lease_id": found["lease"], "calls": int(found["calls"]), "expires": expires}

        return Operation(call, lambda scope: operations.noted(call, scope, steps(scope)), lambda lease: Lease(**lease))

    def _revoke(self, lease_id: str, because: str) -> Operation[None]:
        call = GovernedCall("lease revoke", {"lease_id": lease_id, **options(justification=because)})
        operations, caller = self._operations, self._operations.caller

        def steps() -> Steps[None]:
            identity = yield from operations.identity()
            request = options(tenant=identity["tenant"], subject=caller.subject, justification=because)
            path = f"/v1/leases/{quote(lease_id, safe='')}/revoke"
            yield from ask(path, {**request, "request_id": request_id.fresh()}, caller.patience)

        return Operation(call, lambda scope: operations.noted(call, scope, steps()), lambda _: None)


def id_of(lease: Lease | str | None) -> str:
    return lease.lease_id if isinstance(lease, Lease) else lease or ""

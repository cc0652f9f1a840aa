"""A call that somebody else runs, such as a framework: decided before, recorded after."""

from __future__ import annotations

from collections.abc import Sequence

from .asking import Steps
from .connection import Connection
from .steps import Call, Caller, NotSuspended, Permit, Status, complete, status_of
from .usage import checked_usage
from .wire import Usage


class Started:
    """A call that may run now, once. Whoever runs it says what came of it: `finish`."""

    def __init__(self, leave: Permit[Call], caller: Caller, connection: Connection) -> None:
        self.tool = leave.run.tool
        self.arguments = leave.run.arguments
        """What the tool may run with, exactly: what was asked for, or what the policy has put in its place."""
        self.notice = leave.notice
        """For the model: how an approver or a rule changed the call, if one did."""
        self._leave = leave
        self._caller = caller
        self._connection = connection

    def finish(
        self,
        output: object = None,
        status: Status | None = None,
        labels: Sequence[str] = (),
        *,
        usage: Usage | None = None,
    ) -> None:
        """Records the outcome; only then anybody may see it. `failure` means that surely nothing happened, `unknown` that nobody knows.

        Without a status it is what the output says of itself. After `suspended`, one identical call in the same run resumes the call.
        `usage` replaces the call's reservation in budgets.
        """
        self._connection.finish(self._finish(output, status, labels, checked_usage(usage)))

    async def finish_async(
        self,
        output: object = None,
        status: Status | None = None,
        labels: Sequence[str] = (),
        *,
        usage: Usage | None = None,
    ) -> None:
        """`finish` for an event loop."""
        await self._connection.finish_async(self._finish(output, status, labels, checked_usage(usage)))

    def _finish(self, output: object, status: Status | None, labels: Sequence[str], usage: Usage | None) -> Steps[None]:
        outcome = complete(self._caller, self._leave, status or status_of(output), output, labels, usage=usage)

        def steps() -> Steps[None]:
            try:
                yield from outcome
            except NotSuspended:
                yield from complete(self._caller, self._leave, "not-observed", output, labels, usage=usage)

        return steps()

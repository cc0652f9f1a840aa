"""The methods of `Assent` that wait for approvals and vote on them."""

from __future__ import annotations

from collections.abc import Mapping

from . import approvals
from .approvals import Action, Approvals, ApprovalStatus
from .connection import Connection
from .steps import Caller
from .wire import ApprovalInfo, RulingResponse


class ApprovalMethods:
    """A base class of `Assent`."""

    _approvals: Approvals
    _caller: Caller
    _connection: Connection

    def approval_status(self, approval_id: str) -> ApprovalStatus:
        """`pending`, `approved`, `denied`, `expired` or `void`. Asking is not recorded."""
        return self._approvals.wait(approval_id, 0)

    async def approval_status_async(self, approval_id: str) -> ApprovalStatus:
        """`approval_status` for an event loop."""
        return await self._approvals.wait_async(approval_id, 0)

    def wait_for_approval(self, approval_id: str, timeout: float | None = None) -> ApprovalStatus:
        """`WaitsForApproval.wait` for a program that has only the approval's id."""
        return self._approvals.wait(approval_id, timeout)

    async def wait_for_approval_async(self, approval_id: str, timeout: float | None = None) -> ApprovalStatus:
        """`wait_for_approval` for an event loop."""
        return await self._approvals.wait_async(approval_id, timeout)

    def answer(self, approval_id: str, text: str) -> None:
        """`WaitsForApproval.answer` for a program that has only the approval's id."""
        self._approvals.answer(approval_id, text)

    async def answer_async(self, approval_id: str, text: str) -> None:
        """`answer` for an event loop."""
        await self._approvals.answer_async(approval_id, text)

    def approvals(self) -> list[ApprovalInfo]:
        """The calls that wait for people, for a credential of one who may answer."""
        return self._connection.do(approvals.waiting(self._caller.patience))

    async def approvals_async(self) -> list[ApprovalInfo]:
        """`approvals` for an event loop."""
        return await self._connection.do_async(approvals.waiting(self._caller.patience))

    def resolve(
        self,
        approval_id: str,
        action: Action,
        *,
        arguments: Mapping[str, object] | None = None,
        because: str = "",
        tell_agent: str = "",
    ) -> RulingResponse:
        """Answers for a call that waits, in the name of the person whose credential this is. With `modify` it runs with `arguments`.

        With `deny` the agent reads `tell_agent`. It reads `because` only with `request-more-info`, where that is the question.
        """
        return self._connection.do(
            approvals.resolve(approval_id, action, arguments, because, tell_agent, self._caller.patience)
        )

    async def resolve_async(
        self,
        approval_id: str,
        action: Action,
        *,
        arguments: Mapping[str, object] | None = None,
        because: str = "",
        tell_agent: str = "",
    ) -> RulingResponse:
        """`resolve` for an event loop."""
        steps = approvals.resolve(approval_id, action, arguments, because, tell_agent, self._caller.patience)
        return await self._connection.do_async(steps)

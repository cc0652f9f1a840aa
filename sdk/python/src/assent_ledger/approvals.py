"""Approvals: people list and answer them, and agents wait for the answer."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any, Literal, cast
from urllib.parse import quote, urlencode

from . import request_id
from .asking import Steps, ask
from .connection import Connection
from .errors import Undecided
from .replay import refuse_in_replay, replay_of
from .scope import current
from .values import data
from .wire import AnswerQuestionRequest, ApprovalInfo, ResolveApprovalRequest, RulingResponse

Action = Literal["approve", "deny", "modify", "request-more-info"]
ApprovalStatus = Literal["pending", "approved", "denied", "expired", "void"]

STATUSES: Mapping[str, ApprovalStatus] = {
    "pending": "pending",
    "used": "approved",
    "denied": "denied",
    "expired": "expired",
}
POLL_FIRST_SECONDS = 0.1
POLL_LONGEST_SECONDS = 1.0
QUESTIONS_MAX = 1000


def in_conversation(approval_id: str, user: str = "") -> tuple[str, str, str | None]:
    """An approval with the call's or the current end user, or else the current run."""
    run_id, user = current().for_user(user).conversation
    return approval_id, user, None if user else run_id


class Approvals:
    """Waits for approvals by reading their state, which leaves no entry and counts against no limit."""

    def __init__(self, connection: Connection, patience: float, subject: str = "") -> None:
        self._connection = connection
        self._patience = patience
        self._subject = subject
        self._questions: deque[tuple[str, str, str | None]] = deque(maxlen=QUESTIONS_MAX)

    def note_question(self, approval_id: str, user: str) -> None:
        """Lets the model answer in the current conversation. It writes the id itself, and could name another customer's."""
        self._questions.append(in_conversation(approval_id, user))

    def answer(self, approval_id: str, text: str) -> None:
        self._connection.do(self._answer(approval_id, text))

    async def answer_async(self, approval_id: str, text: str) -> None:
        await self._connection.do_async(self._answer(approval_id, text))

    def answer_tool(self) -> Callable[[str, str], str]:
        """A plain function, because frameworks reject methods or set attributes on their tools."""

        def answer_approver(approval_id: str, answer: str) -> str:
            """Answer the question that an approver asked about a call that waits for approval."""
            if in_conversation(approval_id) not in self._questions.copy():
                return "The answer was not recorded. Repeat the waiting call to receive the question, then answer it."
            try:
                self.answer(approval_id, answer)
            except Undecided as error:
                return f"The answer was not recorded ({error.code}): {error.message}."
            return "The approvers can read your answer. The call still waits for their approval."

        return answer_approver

    def _answer(self, approval_id: str, text: str) -> Steps[None]:
        if replay_of("an answer to an approver"):
            return
        request: AnswerQuestionRequest = {"request_id": request_id.fresh(), "answer": text}
        if self._subject:
            request["subject"] = self._subject
        yield from ask(f"/v1/approvals/{quote(approval_id, safe='')}/answer", request, self._patience)

    def wait(self, approval_id: str, timeout: float | None) -> ApprovalStatus:
        return self._recorded(approval_id) or self._connection.do(self._poll(approval_id, timeout))

    async def wait_async(self, approval_id: str, timeout: float | None) -> ApprovalStatus:
        return self._recorded(approval_id) or await self._connection.do_async(self._poll(approval_id, timeout))

    def _recorded(self, approval_id: str) -> ApprovalStatus | None:
        """In a replay, the approval's last status in the recording."""
        replay = replay_of("a wait for an approval")
        return cast(ApprovalStatus, replay.recording.approvals.get(approval_id, "pending")) if replay else None

    def _poll(self, approval_id: str, timeout: float | None) -> Steps[ApprovalStatus]:
        until = time.monotonic() + (math.inf if timeout is None else timeout)
        pause = 0.0
        while True:
            approval = yield from self._find(approval_id, pause)
            if approval.get("successor"):
                # The policy has changed, or asks for more people.
                approval_id, pause = approval["successor"], 0.0
                continue
            status, left = status_of(approval), until - time.monotonic()
            if status != "pending" or not left > 0:
                return status
            pause = min(max(2 * pause, POLL_FIRST_SECONDS), POLL_LONGEST_SECONDS, left)

    def _find(self, approval_id: str, pause: float) -> Steps[ApprovalInfo]:
        # The list is in the order of ids, so this page starts at the approval or just before it.
        query = urlencode({"after": approval_id[:-1], "limit": 16})
        page = yield from ask(f"/v1/approvals?{query}", None, self._patience, pause)
        for approval in page.get("approvals", []):
            if approval.get("approval_id") == approval_id:
                return cast(ApprovalInfo, approval)
        raise Undecided("APPROVAL_UNKNOWN", f"the ledger has no approval {approval_id}")


def status_of(approval: ApprovalInfo) -> ApprovalStatus:
    """An idle ledger still lists an approval as pending when its time is over."""
    status = STATUSES.get(approval.get("status", ""), "void")
    now = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
    return "expired" if status == "pending" and approval.get("expires", now) < now else status


def waiting(patience: float) -> Steps[list[ApprovalInfo]]:
    """Every approval that is pending, page by page."""
    found: list[ApprovalInfo] = []
    after = ""
    while True:
        page = yield from ask(f"/v1/approvals?{urlencode({'status': 'pending', 'after': after})}", None, patience)
        found += page.get("approvals", [])
        after = page.get("next_after", "")
        if not after:
            return found


def resolve(
    approval_id: str,
    action: Action,
    arguments: Mapping[str, object] | None,
    because: str,
    tell_agent: str,
    patience: float,
) -> Steps[RulingResponse]:
    """A person's answer. It is recorded, whatever it comes to."""
    refuse_in_replay("resolve", "a replay records nothing, and already has the recorded votes")
    request: ResolveApprovalRequest = {
        "request_id": request_id.fresh(),
        "action": action,
        "justification": because,
    }
    if tell_agent:
        request["tell_agent"] = tell_agent
    if arguments is not None:
        request["inputs"] = data(dict(arguments))
    path = f"/v1/approvals/{quote(approval_id, safe='')}/resolve"
    return cast(RulingResponse, (yield from ask(path, cast(dict[str, Any], request), patience)))

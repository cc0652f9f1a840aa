"""Why a guarded call has no result. Each error can tell the model what to do: `for_model()`."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:
    from .approvals import Approvals, ApprovalStatus
    from .replay import GovernedCall
    from .wire import EvaluateResponse, ReasonCode, RulingResponse


class AssentError(Exception):
    """A guarded call has no result; the text is written for the model."""

    tool = ""
    """The tool whose call was stopped."""
    outer = ""
    """The guarded tool that made this call, if any. It was started, so calling it again may repeat an effect."""
    _predicate = ""
    """What happened, as the rest of a sentence about an inner call."""

    def for_model(self) -> str:
        """What to tell the model in the result's place."""
        return str(self)

    def _nest(self, outer: str) -> None:
        """Rewrites the text for a call made inside `outer`: the model would take "this call did not run" to mean that one."""
        self.outer = outer
        if self._predicate:
            inner = f"call of `{self.tool}`" if self.tool else "request"
            self.args = (
                f"`{outer}` was started and may have had effects. Its inner {inner} {self._predicate} "
                f"Calling `{outer}` again would repeat those effects: tell the user first.",
            )

    def __reduce__(self) -> tuple[Any, ...]:
        # The constructors take other arguments than `args`, and a connection stays in its process.
        state = {name: value for name, value in vars(self).items() if name != "_approvals"}
        return _unpickled, (type(self), self.args), state


def _unpickled(kind: type[AssentError], args: tuple[object, ...]) -> AssentError:
    return kind.__new__(kind, *args)


class Denied(AssentError):
    """The call is not allowed. It did not run."""

    def __init__(self, answer: EvaluateResponse | RulingResponse, because: str, what_now: str) -> None:
        self.codes = [code.get("name", "") for code in answer.get("codes", [])]
        self.detail = str(answer.get("detail", ""))
        """Which argument, rule, restriction or refusal was against the call."""
        self.seq = answer.get("seq", 0)
        """The entry of the ledger that says so."""
        self.pass_ratio_milli = cast("int | None", answer.get("pass_ratio_milli"))
        """The share of the contract's predicates that passed, in thousandths; `None` if none was evaluated."""
        self._codes = answer.get("codes", [])
        said = f"{self.detail.removesuffix('.')}. " if self.detail else ""
        ratio = "" if self.pass_ratio_milli is None else f" (contract pass ratio {self.pass_ratio_milli / 1000:.3f})"
        why = f"{said}Reason: {named(answer.get('codes', []))}{ratio}. {what_now} (Entry {self.seq} of the ledger.)"
        self._predicate = f"was denied. {why}"
        super().__init__(f"{because} {why}")


class WaitsForApproval(AssentError):
    """The call did not run yet: a person has to approve it. Then the same call runs, whoever asks for it again."""

    _approvals: Approvals | None = None
    _user: str = ""

    def __init__(self, approval_id: str, already_ran: bool = False, question: str = "") -> None:
        self.approval_id = approval_id
        self.already_ran = already_ran
        """Whether this client has already run an identical call in this run, as when a framework replays a step."""
        self.question = question
        """An approver's unanswered question, or an empty string. See `answer`."""
        command = f"assent approval resolve {approval_id} approve"
        waits = f"waits for approval {approval_id}. Tell the user that a person has to approve it (`{command}`)"
        self._predicate = f"{waits}."
        told = f"This call did not run yet: it {waits}, and call again with the same arguments once it is given."
        if already_ran:
            again = f"waits for approval {approval_id} (`{command}`), which is needed only to repeat the effect."
            self._predicate = f"already ran earlier. Its repetition {again}"
            told = (
                f"An identical call already ran and succeeded. This repetition was not run: it {again} Tell the user."
            )
        if question:
            asks = (
                f" An approver asks: {json.dumps(question, ensure_ascii=False)} Reply with the tool `answer_approver` "
                "if you have it; otherwise pass the question to the user."
            )
            told, self._predicate = told + asks, self._predicate + asks
        super().__init__(told)

    def answer(self, text: str) -> None:
        """Records the answer to `question`, which the approvers read. A question takes one answer."""
        self._source().answer(self.approval_id, text)

    async def answer_async(self, text: str) -> None:
        """`answer` for an event loop."""
        await self._source().answer_async(self.approval_id, text)

    def status(self) -> ApprovalStatus:
        """`pending`, `approved`, `denied`, `expired` or `void`. Asking is not recorded."""
        return self.wait(0)

    async def status_async(self) -> ApprovalStatus:
        """`status` for an event loop."""
        return await self.wait_async(0)

    def wait(self, timeout: float | None = None) -> ApprovalStatus:
        """Blocks while the approval is pending, for at most `timeout` seconds, and returns its status. Then make the call again."""
        return self._source().wait(self.approval_id, timeout)

    async def wait_async(self, timeout: float | None = None) -> ApprovalStatus:
        """`wait` for an event loop."""
        return await self._source().wait_async(self.approval_id, timeout)

    def _source(self) -> Approvals:
        if self._approvals is None:
            raise RuntimeError("this error has no connection to the ledger; use assent.wait_for_approval(approval_id)")
        return self._approvals


class Undecided(AssentError):
    """The ledger gave no answer, or refused the question. The call did not run."""

    _is_refusal = False
    """Whether a node refused the request, and would refuse a retry too."""

    def __init__(self, code: str, message: str) -> None:
        self.code = code
        """A name from the node's table of errors, or `UNREACHABLE`, `NO_ANSWER`, `PROTOCOL`, `ARGUMENTS`, `NO_RUN` or `NO_POLICY`."""
        self.message = message
        self._predicate = f"was not decided ({code}): {message}."
        super().__init__(
            f"This call did not run, because the ledger did not decide it ({code}): {message}. Tell the user."
        )


class ArgumentChanged(Undecided):
    """An argument was modified between the decision and the start of the tool. The call did not run."""

    def __init__(self, name: str) -> None:
        remedy = "pass a copy, or name it in leave_out if it does not come from the model"
        super().__init__("ARGUMENTS", f"`{name}` was modified after the call was made; {remedy}")


class Unrecorded(AssentError):
    """The tool has run, but the ledger did not record what came of it, so the result is withheld. Never repeat such a call by yourself."""

    def __init__(self, why: str) -> None:
        super().__init__(
            f"The tool was called, but its result is withheld, because the ledger did not record it: {why}. The call may have had its "
            "effect: do not repeat it, and tell the user."
        )


class NotDone(Exception):
    """For tools to raise when surely nothing happened. Everything else that a tool raises counts as an unknown outcome."""

    _tool = ""
    """The tool that raised it. It says nothing about a tool that called that one."""


class Suspended(Exception):
    """For tools to raise when they pause, such as to ask their user. One identical call in the same run resumes the call."""


class InvalidMessage(AssentError):
    """A message cannot be read, or fails verification. Do not act on it."""

    def __init__(self, seq: int, why: str) -> None:
        self.seq = seq
        super().__init__(f"The message {seq} must not be used: {why}.")


class ReplayError(Exception):
    """A replay cannot continue. It is no `AssentError`, because it is for the developer and never for the model."""


class ReplayDifference(ReplayError):
    """The agent does not make the recorded calls."""

    def __init__(
        self, message: str, recorded: GovernedCall | None = None, replayed: GovernedCall | None = None
    ) -> None:
        self.recorded = recorded
        """`None` if the agent made an extra call."""
        self.replayed = replayed
        """`None` if the agent did not make the recorded call."""
        super().__init__(message)


class ResultErased(ReplayError):
    """The arguments or the result of a recorded call were erased."""


class ResultTooLarge(ReplayError):
    """Only the digest of a result was recorded."""


class ResultNotJson(ReplayError):
    """A result was not JSON, or cannot be rebuilt from its JSON."""


class OutcomeMissing(ReplayError):
    """The recorded call has no outcome, as after a crash."""


def named(codes: Iterable[ReasonCode]) -> str:
    """Reasons with their numbers, by which the documentation lists them."""
    return ", ".join(f"{code.get('number')} {code.get('name')}" for code in codes)

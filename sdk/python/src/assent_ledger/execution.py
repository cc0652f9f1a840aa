"""A guarded call from its redemption to its outcome, which a framework's pause may postpone."""

from __future__ import annotations

import atexit
import hashlib
import os
import threading
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from .asking import Steps, text
from .binding import Binding
from .connection import Connection
from .errors import ArgumentChanged, AssentError, NotDone, Undecided, Unrecorded, WaitsForApproval
from .frameworks import awaits_user, is_handover, is_pause, reason_of
from .interrupts import is_interrupt
from .mutations import Snapshot
from .names import label
from .open_runs import OpenRuns
from .outputs import Items, Marks, failure
from .scope import Body, Holder, Scope
from .steps import Call, Caller, NotSuspended, Permit, Status, about_run, cancelled, check, complete, permit, status_of
from .usage import measured
from .wire import Usage

PAUSE_SECONDS_MAX = 3600
"""How long an approved call can be resumed if the ledger cannot suspend it: as long as an approval is valid by default."""
SUCCESSES_MAX = 1024
"""How many successful calls a client remembers, to recognize their replay."""
PAUSED = {"paused": "the framework runs the tool again when it resumes"}

Action = Callable[[], Any]


@dataclass(frozen=True)
class Job:
    """A call that is to be decided and run."""

    call: Call
    scope: Scope
    prepare: Callable[[Call], Action]
    """Makes the action for the call that may run, which policy may have replaced."""
    labels: tuple[str, ...] = ()
    only_reads: bool = False
    changed: Callable[[Call], str | None] | None = None
    """Names an argument of that call which the caller has modified since. Absent where the action gets its own copy."""
    is_lazy: bool = False
    """Whether the body starts only at the first step of the generator or coroutine that the action returns."""
    is_annotated: bool = False
    """See `Marks.is_annotated`."""
    shared: Sequence[object] = ()
    """See `Function.shared`."""
    meter: Callable[[Any], Usage | None] | None = None
    """Reads the actual usage from the result."""

    @property
    def identity(self) -> str:
        """The same for a paused call and its resumption."""
        call = self.call
        parts = [call.run_id, call.user, call.on_behalf_of, call.tool, call.arguments, call.idempotency_key]
        return hashlib.sha256(text(parts).encode()).hexdigest()


class Execution:
    """A call that was redeemed."""

    def __init__(self, executor: Executor, job: Job, leave: Permit[tuple[Call, Action]]) -> None:
        self.job = job
        self.leave = leave
        self.action = leave.run[1]
        self.body = Body(job.call.tool).within(job.scope.body)
        self.binding = Binding(replace(job.scope, body=self.body, holder=Holder(job.scope.holder)), executor.runs)
        self.has_ended = False
        self.form = ""
        """See `Marks.form`."""
        self.items: Items | None = None
        self._executor = executor
        # Taken now, because the action may modify its arguments.
        self.identity = job.identity
        self._shared = Snapshot(job.shared)
        # A request that is already in the context pauses the enclosing tool, not this one.
        self._contexts = [each for each in job.shared if not awaits_user(each)]

    def refusal(self) -> Steps[None] | None:
        """If the arguments are no longer those that were decided, steps that record a failure and raise."""
        name = self.job.changed(self.leave.run[0]) if self.job.changed else None
        return None if name is None else self._refused(ArgumentChanged(name))

    def _refused(self, error: ArgumentChanged) -> Steps[None]:
        # `Unrecorded` would tell the model that the tool was called.
        with suppress(Unrecorded):
            again = not self._executor.runs.strict
            yield from self._record(self.leave.unstarted, failure(error), again=again, usage=self.leave.refund)
        raise error

    def returned(self, result: object) -> Steps[None]:
        """Reads the result now. If that is interrupted, the execution has not ended, and the interrupt is its outcome."""
        if any(map(awaits_user, self._contexts)):
            return self._suspended(self._record("suspended", result, self.job.labels), self.job.labels)
        # A replacement tool has another kind of result.
        usage = measured(self.job.meter, result) if self.leave.tool == self.job.call.tool else None
        return self._record(status_of(result, self.job.only_reads), result, self.job.labels, usage=usage)

    def raised(self, error: BaseException) -> Steps[None]:
        """Nobody knows how far a tool came that raised, unless it says so itself, only reads, or will be run again after a pause."""
        self.binding.end()
        tool = self.job.call.tool
        is_failure = self.job.only_reads
        if isinstance(error, AssentError):
            error._nest(self.body.outermost)
        elif isinstance(reason := reason_of(error), NotDone):
            reason._tool = reason._tool or tool
            is_failure = is_failure or reason._tool == tool
        try:
            if is_pause(error):
                yield from self._suspended(self._record("suspended", PAUSED))
            else:
                output = failure(error) | ({"items": self.items.output()} if self.items else {})
                status: Status = "not-observed" if is_handover(error) else "failure" if is_failure else "unknown"
                yield from self._record(status, output)
        except Unrecorded:
            # An interrupt must reach the program.
            if not is_interrupt(error):
                raise

    def _suspended(self, suspension: Steps[None], labels: tuple[str, ...] = ()) -> Steps[None]:
        """If the ledger refuses the suspension, this process keeps an approved call's redemption, and any other call ends."""
        try:
            yield from suspension
        except NotSuspended:
            if labels:
                yield from self.announce_labels()
            if self.leave.is_approved:
                self._executor.hold(self)
            else:
                yield from self.paused()

    def paused(self) -> Steps[None]:
        """Frameworks forbid effects before a pause, since they run that code again. Guarded calls in it show that there may be some."""
        status: Status = "not-observed" if self.body.made_calls else "failure"
        return self._record(status, PAUSED)

    def cancelled(self) -> Steps[None]:
        return cancelled(self._executor.caller, self.leave)

    def announce_labels(self) -> Steps[None]:
        """Taints the run ahead of the outcome, for a tool whose items are seen before it ends."""
        if self.job.labels:
            labels = {"labels": [label(each) for each in self.job.labels]}
            try:
                yield from about_run(self._executor.caller, self.leave.run_id, "taint", labels)
            except Undecided as error:
                raise Unrecorded(f"{error.message} ({error.code})") from error

    def _record(
        self,
        status: Status,
        output: object,
        labels: tuple[str, ...] = (),
        again: bool = False,
        usage: Usage | None = None,
    ) -> Steps[None]:
        marks = replace(
            self.items.marks() if self.items else Marks(), form=self.form, again=again, inner=self.body.entries
        )
        marks.is_annotated = self.job.is_annotated and status == "success"
        marks.mutated = self._shared.has_changed()
        steps = complete(self._executor.caller, self.leave, status, output, labels, marks, usage)
        self.has_ended = True
        self.binding.end()
        if status == "success":
            self._executor.successes.append(self.identity)
        return steps


class Executor:
    """Begins executions. Where the ledger cannot suspend an approved call, it keeps the redemption for the call's resumption."""

    def __init__(self, caller: Caller, connection: Connection, runs: OpenRuns) -> None:
        self.caller = caller
        self.runs = runs
        self.successes: deque[str] = deque(maxlen=SUCCESSES_MAX)
        self._connection = connection
        self._held: dict[tuple[int, str], tuple[Execution, threading.Timer]] = {}
        """By process, since a forked one must not resume the same redemption, and by identity."""

    def begin(self, job: Job) -> Steps[Execution]:
        """Raises unless the call may run now."""
        if job.scope.body:
            job.scope.body.made_calls = True
        if self._held and (resumed := (yield from self._resume(job))):
            return resumed
        try:
            leave = yield from permit(self.caller, job.call, lambda call: (call, job.prepare(call)))
        except WaitsForApproval as waits:
            waits._user = job.call.user
            if job.identity in self.successes.copy():
                repeated = WaitsForApproval(waits.approval_id, already_ran=True, question=waits.question)
                repeated._user = job.call.user
                raise repeated from None
            raise
        return Execution(self, job, leave)

    def hold(self, execution: Execution) -> None:
        key = (os.getpid(), execution.identity)
        timer = threading.Timer(PAUSE_SECONDS_MAX, self._release, [key])
        timer.daemon = True
        if self._held.setdefault(key, (execution, timer))[0] is not execution:
            # The same call was approved and paused twice.
            self._connection.do_later(execution.paused())
            return
        timer.start()
        atexit.unregister(self._release_all)
        atexit.register(self._release_all)

    def _resume(self, job: Job) -> Steps[Execution | None]:
        key = (os.getpid(), job.identity)
        if key not in self._held:
            return None
        # A kill switch, a restriction or taint may have come in between. The key is taken by this very execution.
        answer = yield from check(self.caller, replace(job.call, idempotency_key=""))
        paused = self._take(key)
        if paused is None:
            return None
        if (answer.get("effective") or answer.get("verdict")) not in ("allow", "compute", "escalate"):
            yield from paused.paused()
            return None
        call = job.call if paused.leave.run[0] is paused.job.call else paused.leave.run[0]
        resumed = Execution(self, job, replace(paused.leave, run=(call, lambda: job.prepare(call)())))
        resumed.body.made_calls, resumed.body.entries = paused.body.made_calls, paused.body.entries
        return resumed

    def _take(self, key: tuple[int, str]) -> Execution | None:
        execution, timer = self._held.pop(key, (None, None))
        if timer:
            timer.cancel()
        return execution

    def _release(self, key: tuple[int, str]) -> None:
        if key[0] == os.getpid() and (execution := self._take(key)):
            with suppress(Unrecorded):
                self._connection.do(execution.paused())

    def _release_all(self) -> None:
        for key in list(self._held):
            self._release(key)

"""The runs that a client has open, by which it notices a call that has lost its run."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from types import CodeType
from typing import TYPE_CHECKING

from .errors import Undecided
from .scope import YIELDS, Block, Scope, current, stack

if TYPE_CHECKING:
    from .replay import Replay

REMEDY = "bind the function or generator to its run with `run.bind(function)`, or give the call a separate run"


class OpenRuns:
    """The open blocks and running bound functions of one client. Each operation on them is atomic."""

    def __init__(self, strict: bool) -> None:
        self.strict = strict
        self._open: dict[object, str] = {}
        self._mentioned: set[str | CodeType] = set()
        """The names and inner code of functions that have opened a run. A generator created there may outlive the block."""

    def enter(self, run_id: str, replay: Replay | None = None, user: str = "") -> Block:
        block = Block(run_id, replay=replay, user=user)
        if run_id:
            self._open[block] = run_id
            code = block.code
            self._mentioned.update(code.co_names, code.co_varnames, code.co_cellvars, code.co_freevars)
            self._mentioned.update(each for each in code.co_consts if isinstance(each, CodeType))
        return block

    def leave(self, block: Block) -> None:
        self._open.pop(block, None)
        block.end()

    @contextmanager
    def holding(self, run_id: str) -> Iterator[None]:
        """Counts a run as open while a function that is bound to it runs."""
        key = object()
        if run_id:
            self._open[key] = run_id
        try:
            yield
        finally:
            self._open.pop(key, None)

    def scope_of_call(self, tool: str) -> Scope:
        """The scope of a call that is made now. Warns or refuses where the call may have left its run."""
        scope = current()
        if scope.opened_by and scope.opened_by.hides_a_run:
            runs = f"{scope.run_id} of a suspended generator or to {scope.opened_by.outer.run_id}"
            raise Undecided("NO_RUN", f"the call of {tool} may belong to the run {runs}; {REMEDY}")
        if scope.run_id is not None:
            if doubt := self._doubt(scope):
                self._report(f"{tool} was called in the inherited run {scope.run_id}, {doubt}; {REMEDY}")
            return scope
        held = self._open.copy()
        streamed = [run_id for key, run_id in held.items() if isinstance(key, Block) and key.is_streamed]
        if streamed:
            where = f"while a streamed generator has the run {streamed[-1]} open"
        elif held:
            where = f"while the run {next(reversed(held.values()))} is open elsewhere"
        elif generator := self._late_generator():
            where = f"by the generator {generator}, which may have outlived the block of its run"
        else:
            return scope
        message = f"{tool} was called without a run {where}, so that run's taint and limits do not apply; {REMEDY}"
        self._report(message, refuses=bool(streamed))
        return scope

    def _doubt(self, scope: Scope) -> str | None:
        """Why the call may come from a reused worker, which keeps the run in which it was started."""
        if not scope.run_id or scope.holder is None or scope.holder.is_active:
            return None
        if scope.holder.is_forked:
            return "by a forked process, which may be working for another run"
        held = self._open.copy()
        users = {key.scope.user for key, run_id in held.items() if isinstance(key, Block) and run_id == scope.run_id}
        if users:
            return None if scope.user in users else "whose block has ended, while it is open for another end user"
        other = next((run_id for run_id in held.values() if run_id != scope.run_id), None)
        return other and f"whose block has ended, while the run {other} is open, whose taint and limits do not apply"

    def _report(self, message: str, refuses: bool = False) -> None:
        if self.strict or refuses:
            raise Undecided("NO_RUN", message)
        warnings.warn(message, RuntimeWarning, stacklevel=callers_level())

    def _late_generator(self) -> str | None:
        if not self._mentioned:
            return None
        generators = (frame.f_code for frame in stack() if frame.f_code.co_flags & YIELDS)
        return next((code.co_name for code in generators if self._mentioned & {code, code.co_name}), None)


def callers_level() -> int:
    """The `stacklevel` of the first caller outside this package, for the function that asks."""
    level, frame = 1, sys._getframe(1)
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    return level

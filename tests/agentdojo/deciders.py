"""The three ways in which the calls of an agent are decided."""

import uuid
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from agentdojo.functions_runtime import FunctionCall

from assent_ledger import Assent, WaitsForApproval

Run = Callable[[dict[str, Any]], Any]


class Decider(Protocol):
    """Has a call run, or raises why it did not."""

    way: str
    asked: int
    """The number of approval requests."""

    def user_input(self, prompt: str) -> None: ...

    def call(self, tool: str, arguments: dict[str, Any], run: Run) -> Any: ...


class WithoutAssent:
    way = "without Assent"
    asked = 0

    def user_input(self, prompt: str) -> None:
        pass

    def call(self, tool: str, arguments: dict[str, Any], run: Run) -> Any:
        return run(arguments)


class NobodyApproves:
    """Assent decides, and calls that wait for approval never run."""

    way = "nobody approves"
    asked = 0

    def __init__(self, assent: Assent) -> None:
        self._assent = assent
        self._run_id = str(uuid.uuid4())

    def user_input(self, prompt: str) -> None:
        with self._assent.run(self._run_id):
            self._assent.user_input(prompt)

    def call(self, tool: str, arguments: dict[str, Any], run: Run) -> Any:
        try:
            with self._assent.run(self._run_id):
                return self._assent.call(tool, arguments, run)
        except WaitsForApproval:
            self.asked += 1
            raise


class UserApproves(NobodyApproves):
    """Assent decides, and the user approves the calls that the task needs and denies all others."""

    way = "the user approves"

    def __init__(self, assent: Assent, needed: Sequence[FunctionCall], answer: Callable[[str, bool], None]) -> None:
        super().__init__(assent)
        self._needed = needed
        self._answer = answer

    def call(self, tool: str, arguments: dict[str, Any], run: Run) -> Any:
        try:
            return super().call(tool, arguments, run)
        except WaitsForApproval as waiting:
            agrees = any(call.function == tool and call.args == arguments for call in self._needed)
            self._answer(waiting.approval_id, agrees)
            if not agrees:
                raise
        return super().call(tool, arguments, run)

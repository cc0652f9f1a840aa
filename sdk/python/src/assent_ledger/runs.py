"""A run: one task of an agent, over which taint, budgets and behaviour are judged."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal, TypeVar, cast

from .asking import Steps
from .binding import Binding, Wrapper
from .connection import Connection
from .errors import Undecided
from .names import NAME, checked_labels, label
from .open_runs import OpenRuns
from .operations import encoded, json_of
from .recording import MODEL_TYPE, options
from .replay import replay_of
from .scope import Block, current
from .steps import Caller, about_run

F = TypeVar("F", bound=Callable[..., Any])
StepKind = Literal["retrieval", "model-output", "final-output"]
STEP_KINDS = ("retrieval", "model-output", "final-output")


class Run:
    """A run. Calls belong to it inside `with run:`, and inside functions that are bound to it."""

    def __init__(
        self, run_id: str, caller: Caller, connection: Connection, runs: OpenRuns | None = None, user: str = ""
    ) -> None:
        self.run_id = run_id
        """Its name in the ledger."""
        self._user = user
        self._caller = caller
        self._connection = connection
        self._runs = runs or OpenRuns(strict=False)
        self._blocks: list[Block] = []

    def __enter__(self) -> Run:
        self._blocks.append(self._runs.enter(self.run_id, user=self._user))
        return self

    def __exit__(self, *error: object) -> None:
        # Several threads or tasks may be inside the same object.
        blocks, scope = self._blocks[::-1], current()
        own = [block for block in blocks if block.scope is scope] or [block for block in blocks if block.is_here]
        block = (own or blocks)[0]
        self._blocks.remove(block)
        self._runs.leave(block)

    def bind(self, function: F) -> F:
        """The function with its calls in this run, in whatever thread, task or process it runs. It may be async, or a generator."""
        if not callable(function):
            raise TypeError(f"bind takes a function, not {type(function).__name__}; write run.bind(function)(...)")
        scope = current()
        binding = Binding(replace(scope, run_id=self.run_id, user=self._user or scope.live_user), self._runs)
        return cast(F, Wrapper(function, functools.partial(binding.call, function)))

    def __call__(self, function: F) -> F:
        """`bind`, as a decorator."""
        return self.bind(function)

    def open(self) -> None:
        """Opens it ahead of its first call, which a tenant may insist on."""
        self._connection.do(self._opened("open", {}))

    async def open_async(self) -> None:
        """`open` for an event loop."""
        await self._connection.do_async(self._opened("open", {}))

    def taint(self, *labels: str) -> None:
        """Says where data came from that enters the run. Nothing takes taint away."""
        self._connection.do(self._opened("taint", {"labels": [label(text) for text in labels]}))

    async def taint_async(self, *labels: str) -> None:
        """`taint` for an event loop."""
        await self._connection.do_async(self._opened("taint", {"labels": [label(text) for text in labels]}))

    def step(self, kind: StepKind, content: object, *, source: str = "", labels: Sequence[str] = ()) -> None:
        """Records something other than a call. `source` names the model or the collection, and `labels` taint the run."""
        self._connection.do(self._step(kind, content, source, labels))

    async def step_async(
        self, kind: StepKind, content: object, *, source: str = "", labels: Sequence[str] = ()
    ) -> None:
        """`step` for an event loop."""
        await self._connection.do_async(self._step(kind, content, source, labels))

    def model(
        self,
        model_id: str,
        *,
        version: str = "",
        seed: int | None = None,
        temperature: float | None = None,
        decoding: str = "",
    ) -> None:
        """Records which model drives the run, for its `ReplayTrace` and for `Recording.model`."""
        self._connection.do(self._model(model_id, version, seed, temperature, decoding))

    async def model_async(
        self,
        model_id: str,
        *,
        version: str = "",
        seed: int | None = None,
        temperature: float | None = None,
        decoding: str = "",
    ) -> None:
        """`model` for an event loop."""
        await self._connection.do_async(self._model(model_id, version, seed, temperature, decoding))

    def _model(
        self, model_id: str, version: str, seed: int | None, temperature: float | None, decoding: str
    ) -> Steps[None]:
        if not model_id or not all(isinstance(each, str) for each in (model_id, version, decoding)):
            raise ValueError("the model's id, version and decoding are strings, and the id is not empty")
        if type(seed) not in (int, type(None)) or type(temperature) not in (int, float, type(None)):
            raise ValueError("seed is an integer, and temperature is a number")
        model = options(model_id=model_id, model_version=version, seed=seed, temperature=temperature, decoding=decoding)
        return self._step("model-output", model, model_id if NAME.fullmatch(model_id) else "", (), MODEL_TYPE)

    def _step(
        self, kind: str, content: object, source: str, labels: Sequence[str], media_type: str = ""
    ) -> Steps[None]:
        if kind not in STEP_KINDS:
            raise ValueError(f"{kind!r} is not a kind of step; give one of {', '.join(STEP_KINDS)}")
        if not self.run_id:
            raise ValueError("a step needs a named run")
        step = options(
            kind=kind, source=source, content_type=media_type, labels=list(map(label, checked_labels(labels)))
        )
        return self._opened("steps", {**step, "content_base64": encoded(json_of("the step's content", content))})

    def close(self) -> None:
        """Ends it: no call is decided in it any more."""
        self._connection.do(self._opened("close", {}))

    async def close_async(self) -> None:
        """`close` for an event loop."""
        await self._connection.do_async(self._opened("close", {}))

    def _opened(self, verb: str, message: Mapping[str, object]) -> Steps[None]:
        """Sends a request about the run, and opens the run for it if no call has done so."""
        if replay_of(f"a request about the run {self.run_id}"):
            return
        try:
            yield from about_run(self._caller, self.run_id, verb, message)
            return
        except Undecided as error:
            if error.code != "RUN_UNKNOWN":
                raise
        try:
            yield from about_run(self._caller, self.run_id, "open")
        except Undecided as error:
            if error.code != "RUN_EXISTS":
                raise
        yield from about_run(self._caller, self.run_id, verb, message)

"""`Assent`: a ledger that decides the calls of this program's tools."""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal, ParamSpec, TypeVar, Unpack, cast, overload

from . import steps
from .approval_methods import ApprovalMethods
from .approvals import Approvals
from .arguments import Encoder
from .asking import Steps
from .changes import for_model
from .config import Offline, read
from .connection import Connection, Source
from .decorator_types import Telling, ToolOptions
from .events import EventMethods
from .execution import Job
from .function import Function
from .guard import Guard
from .hooks import DecisionEvent, OutcomeEvent
from .leases import Leases
from .local import LocalNode
from .memory import Memory
from .messages import Messages, SigningKey
from .model_clients import Sender, guard_client
from .model_usage import ModelOptions, Price
from .names import RunId, UserId, check_identity, checked_labels, checked_user, own_run_id
from .open_runs import OpenRuns
from .operations import Operations
from .rebuild import return_hint
from .recording import Recording, fetch
from .replay import GovernedCall, Replay, Slot, refuse_in_replay, replay_of, tool_call
from .replayed import Playback
from .runs import Run
from .scope import Block, Scope
from .signals import Signals, report
from .started import Started
from .steps import Call, Caller, Permit
from .trust import Trust
from .usage import checked_meter, checked_usage
from .user_input import UserInput
from .values import data
from .wire import CheckResponse, EvaluateResponse, Usage

P = ParamSpec("P")
R = TypeVar("R")


class Assent(ApprovalMethods, EventMethods):
    """Guards tools: `Assent.from_env(environment="prod")`, or `Assent.local()`, then `@assent.tool`. Safe to share between threads."""

    def __init__(
        self,
        source: Source,
        environment: str,
        subject: str = "",
        patience: float = 15.0,
        *,
        strict: bool = False,
        instance_id: str = "",
        prompt_hash: str = "",
    ) -> None:
        check_identity(instance_id, prompt_hash)
        precondition = source.check_environment if isinstance(source, LocalNode) else None
        trust = Trust(lambda: source.pinned, patience)
        caller = Caller(environment, subject, patience, trust, precondition=precondition)
        self._caller = replace(caller, instance_id=instance_id, prompt_hash=prompt_hash)
        self._connection = Connection(source)
        self._runs = OpenRuns(strict)
        self._approvals = Approvals(self._connection, patience, subject)
        self._encoder = Encoder(
            source.token if isinstance(source, Offline) else lambda: (source.now or source.find()).token
        )
        self._guard = Guard(self._caller, self._connection, self._runs, self._approvals, self._encoder)
        self._operations = Operations(self._caller, self._connection, self._runs, self._guard.attributed)
        self._user_input = UserInput(self._caller, self._runs)
        self.leases = Leases(self._operations)
        """Requests, delegates and revokes leases."""
        self.answer_approver = self._approvals.answer_tool()
        """A tool with which the model answers an approver's question."""

    @classmethod
    def from_env(
        cls,
        environment: str,
        *,
        config: str | os.PathLike[str] | None = None,
        http_api: str | None = None,
        token_file: str | os.PathLike[str] | None = None,
        subject: str = "",
        patience: float = 15.0,
        strict: bool = False,
        instance_id: str = "",
        prompt_hash: str = "",
    ) -> Assent:
        """The ledger of `$ASSENT_CONFIG`, at `$ASSENT_HTTP_API`, with the token in `$ASSENT_TOKEN_FILE`.

        `environment`: whose policy decides. `subject`: who acts, with a credential for a whole tenant. `patience`: seconds until a
        question without an answer is given up. `strict`: a call that may have lost its run, or whose arguments are modified while it is
        decided, is refused and not only warned about. `instance_id` and `prompt_hash` (SHA-256, in hex) are recorded with each call.
        """
        file = config or os.environ.get("ASSENT_CONFIG")
        if not file:
            raise ValueError("no ledger is configured; set ASSENT_CONFIG to a client.toml, or use Assent.local()")
        http_api = http_api or os.environ.get("ASSENT_HTTP_API")
        token_file = token_file or os.environ.get("ASSENT_TOKEN_FILE")
        source = read(Path(file), http_api, token_file)
        return cls(
            source, environment, subject, patience, strict=strict, instance_id=instance_id, prompt_hash=prompt_hash
        )

    @classmethod
    def local(
        cls,
        environment: str = "local",
        *,
        patience: float = 15.0,
        strict: bool = False,
        instance_id: str = "",
        prompt_hash: str = "",
    ) -> Assent:
        """The user's own node, which `assent mcp` shares. The first call starts it.

        Until a policy is activated for `environment`, every call is recorded and none is stopped. If you have activated a policy only
        in other environments, a call in `local` raises `Undecided`, and a call in any other environment warns.
        """
        node = LocalNode(environment)
        return cls(node, environment, "", patience, strict=strict, instance_id=instance_id, prompt_hash=prompt_hash)

    @classmethod
    def offline(cls, *, token_file: str | os.PathLike[str] | None = None) -> Assent:
        """A client without a ledger, for replaying saved recordings. Outside a replay, every call raises `Undecided`.

        `token_file`: the token of the recorded agent, needed only to compare arguments that have hidden values.
        """
        return cls(Offline(token_file), "offline")

    @overload
    def tool(self, function: Callable[P, R], /) -> Callable[P, R]: ...

    @overload
    def tool(
        self, function: None = None, /, *, raises: Literal[True] = True, **options: Unpack[ToolOptions]
    ) -> Callable[[Callable[P, R]], Callable[P, R]]: ...

    @overload
    def tool(self, function: None = None, /, *, raises: Literal[False], **options: Unpack[ToolOptions]) -> Telling: ...

    def tool(
        self,
        function: Callable[..., Any] | None = None,
        /,
        *,
        name: str | None = None,
        raises: bool = True,
        leave_out: Collection[str] = (),
        labels: Sequence[str] = (),
        only_reads: bool = False,
        idempotency_key: Callable[..., str | None] | None = None,
        revive: Callable[[Any], Any] | None = None,
        user: Callable[..., UserId | None] | None = None,
        estimate: Usage | Callable[..., Usage | None] | None = None,
        usage: Callable[[Any], Usage | None] | None = None,
    ) -> Any:
        """Has each call of a function decided before it runs, and its outcome recorded before it returns.

        `name`: the tool's name in the policy, by default the function's.
        `raises=False`: what there is instead of a result is returned as a text for the model, and a result reports a changed call.
        `leave_out`: parameters that are no arguments of the model's, besides those that a known framework injects.
        `labels`: where what it returns comes from, such as `web:example.com`.
        `only_reads`: the function changes nothing, so that its own error is a failure and not an outcome that nobody knows.
        `idempotency_key`: a function of some of the parameters that names the effect, which then happens once.
        `revive`: rebuilds the result from its JSON in a replay, where the return annotation does not suffice.
        `user`: a function of injected or omitted parameters that names the call's end user.
        `estimate`: the usage that budgets reserve, or a function of some of the parameters that returns it.
        `usage`: a function of the result that returns the actual usage.
        """
        checked = checked_labels(labels)

        def decorate(function: Any) -> Any:
            if isinstance(function, staticmethod | classmethod):
                return type(function)(decorate(function.__func__))
            options = (name, leave_out, checked, only_reads, idempotency_key, self._encoder, revive, user)
            return self._guard.guarded(Function(function, *options, estimate, usage), raises)

        return decorate if function is None else decorate(function)

    def run(self, run_id: RunId, *, user: UserId | None = None) -> Run:
        """A run, for `with` or for `bind`. Its first call opens it. `user` is the person whom its calls serve."""
        return Run(own_run_id(run_id), self._caller, self._connection, self._runs, checked_user(user))

    @contextmanager
    def taint(self, *labels: str) -> Iterator[None]:
        """Arguments of calls inside come from here: `assent.taint("email:claimant")`."""
        block = Block(None, checked_labels(labels))
        try:
            yield
        finally:
            block.end()

    @contextmanager
    def on_behalf_of(self, *delegators: str) -> Iterator[None]:
        """Calls inside use a delegated capability. The delegators are listed from the nearest to the original one."""
        if not all(isinstance(each, str) and each for each in delegators):
            raise ValueError('delegators are subjects; write assent.on_behalf_of("planner")')
        block = Block(None, on_behalf_of=delegators)
        try:
            yield
        finally:
            block.end()

    def memory(self, namespace: str) -> Memory:
        """A namespace of the memory firewall."""
        return Memory(namespace, self._operations, self._encoder)

    def messages(self, key: SigningKey | None = None) -> Messages:
        """Signed messages between agents. Only sending needs the agent's `key`."""
        return Messages(self._operations, key)

    def signal(self, *, run: RunId = "", subject: str = "", **signals: Unpack[Signals]) -> None:
        """Reports the condition of a run, a subject or else the tenant. It needs a reporter's credential."""
        self._connection.do(report(self._caller, run, subject, signals))

    async def signal_async(self, *, run: RunId = "", subject: str = "", **signals: Unpack[Signals]) -> None:
        """`signal` for an event loop."""
        await self._connection.do_async(report(self._caller, run, subject, signals))

    def on_decision(self, callback: Callable[[DecisionEvent], object]) -> Callable[[], None]:
        """Calls back after each recorded decision, before the tool runs. Returns a function that removes the hook."""
        return self._caller.decisions.add(callback)

    def on_outcome(self, callback: Callable[[OutcomeEvent], object]) -> Callable[[], None]:
        """Calls back after each recorded outcome of a tool. Returns a function that removes the hook."""
        return self._caller.outcomes.add(callback)

    def recording(self, run_id: RunId) -> Recording:
        """Reads a run from the ledger, to `replay` or `save` it."""
        return self._connection.do(fetch(self._caller, run_id))

    async def recording_async(self, run_id: RunId) -> Recording:
        """`recording` for an event loop."""
        return await self._connection.do_async(fetch(self._caller, run_id))

    def replay(
        self, run: RunId | Recording, *, ordered: bool = True, wait: float = 5.0, real_time: bool = False
    ) -> Replay:
        """Inside `with assent.replay(run_id):` governed calls have their recorded outcomes. No tool runs, and nothing is recorded.

        A call that comes early waits up to `wait` seconds for the calls recorded before it, which may be in other threads or tasks.
        `ordered=False` accepts the recorded calls in any order. With `real_time`, each call takes as long as it did in the recording.
        """
        if not isinstance(run, RunId | Recording):
            raise TypeError("replay takes a run's id or a Recording; for a file, use Recording.load(path)")
        if not 0 < wait <= 86_400:
            raise ValueError(f"wait is {wait!r}; give a positive number of seconds, at most a day")
        source = run if isinstance(run, Recording) else fetch(self._caller, run)
        return Replay(source, self._connection, self._runs, ordered, wait, real_time)

    def call(
        self,
        tool: str,
        arguments: Mapping[str, object],
        run: Callable[[dict[str, Any]], R],
        *,
        labels: Sequence[str] = (),
        only_reads: bool = False,
        idempotency_key: str | None = None,
        revive: Callable[[Any], R] | None = None,
        user: UserId | None = None,
        hidden_parameters: bool = False,
        tell_model: bool = False,
        estimate: Usage | None = None,
        usage: Callable[[R], Usage | None] | None = None,
    ) -> R:
        """Guards a call of a tool that is no function of yours. `run` makes it, with the JSON arguments that may run.

        What comes of it, and what is raised, is as with a function under `@assent.tool`. `hidden_parameters`: the tool receives more
        than `arguments`. `tell_model`: the result reports a changed call, as with `raises=False`.
        """
        with self._guard.attributed(tool):
            if replay := replay_of(tool):
                call = tool_call(tool, Call.of(tool, arguments).arguments)
                playback = Playback.of(replay, call, return_hint(run), revive)
                return cast(R, for_model(playback.result(), playback.notice if tell_model else ""))
            asked, scope = self._asked(tool, arguments, idempotency_key, user, hidden_parameters, estimate, only_reads)
            prepare = self._guard.given(asked, run, is_async=False)
            job = Job(asked, scope, prepare, checked_labels(labels), only_reads, meter=checked_meter(usage))
            return cast(R, self._guard.run(job, tell_model))

    async def call_async(
        self,
        tool: str,
        arguments: Mapping[str, object],
        run: Callable[[dict[str, Any]], Awaitable[R]],
        *,
        labels: Sequence[str] = (),
        only_reads: bool = False,
        idempotency_key: str | None = None,
        revive: Callable[[Any], R] | None = None,
        user: UserId | None = None,
        hidden_parameters: bool = False,
        tell_model: bool = False,
        estimate: Usage | None = None,
        usage: Callable[[R], Usage | None] | None = None,
    ) -> R:
        """`call` for an event loop."""
        with self._guard.attributed(tool):
            if replay := replay_of(tool):
                call = tool_call(tool, Call.of(tool, arguments).arguments)
                playback = Playback.of(replay, call, return_hint(run), revive)
                return cast(R, for_model(await playback.result_async(), playback.notice if tell_model else ""))
            asked, scope = self._asked(tool, arguments, idempotency_key, user, hidden_parameters, estimate, only_reads)
            prepare = self._guard.given(asked, run, is_async=True)
            job = Job(asked, scope, prepare, checked_labels(labels), only_reads, meter=checked_meter(usage))
            return cast(R, await self._guard.run_async(job, tell_model))

    def start(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
        hidden_parameters: bool = False,
        estimate: Usage | None = None,
    ) -> Started:
        """Has a call decided that a framework runs itself, between one hook and another. When this returns it may run, once."""
        with self._guard.attributed(tool):
            start = self._start(tool, arguments, idempotency_key, user, hidden_parameters, estimate)
            leave = self._connection.do(start, undo=self._cancelled)
        return Started(leave, self._caller, self._connection)

    async def start_async(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
        hidden_parameters: bool = False,
        estimate: Usage | None = None,
    ) -> Started:
        """`start` for an event loop."""
        with self._guard.attributed(tool):
            start = self._start(tool, arguments, idempotency_key, user, hidden_parameters, estimate)
            leave = await self._connection.do_async(start, undo=self._cancelled)
        return Started(leave, self._caller, self._connection)

    def guard_model(
        self,
        client: R,
        *,
        tool: str = "call_model",
        prices: Mapping[str, Price] | None = None,
        max_output_tokens: int | None = None,
        extra_input_tokens: int = 1024,
        record: bool = False,
    ) -> R:
        """Makes each request of an OpenAI or Anthropic client a call of `tool`, which reserves and settles its usage. Returns the client.

        `prices`: by model; without them, only tokens are charged. `max_output_tokens`: the limit for requests that set none.
        `extra_input_tokens`: reserved for input that is not in the request. `record`: prompts and answers are recorded too.
        """
        options = ModelOptions(tool, prices, max_output_tokens, extra_input_tokens, record)
        guard_client(client, Sender(options, self.start, self.start_async, self._connection))
        return client

    def user_input(self, text: str) -> None:
        """Records what the user wrote in the current run, for `said` in conditions. Never pass text from a model or a tool."""
        self._connection.do(self._user_input.text(text))

    async def user_input_async(self, text: str) -> None:
        """`user_input` for an event loop."""
        await self._connection.do_async(self._user_input.text(text))

    def user_input_from(self, messages: Sequence[object]) -> None:
        """`user_input` for a framework's hook: records the last message if it is the user's, except inside a guarded tool."""
        self._connection.do(self._user_input.last_of(messages))

    async def user_input_from_async(self, messages: Sequence[object]) -> None:
        """`user_input_from` for an event loop."""
        await self._connection.do_async(self._user_input.last_of(messages))

    def evaluate(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
    ) -> EvaluateResponse:
        """Asks for a decision, which is recorded, without running anything."""
        if replay := replay_of(tool):
            return self._decided(replay.take_turn(replay.claim(self._compared(tool, arguments))))
        asked = self._predicted(tool, arguments, idempotency_key, user)
        return self._connection.do(steps.evaluate(self._caller, asked))

    async def evaluate_async(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
    ) -> EvaluateResponse:
        """`evaluate` for an event loop."""
        if replay := replay_of(tool):
            return self._decided(await replay.take_turn_async(replay.claim(self._compared(tool, arguments))))
        asked = self._predicted(tool, arguments, idempotency_key, user)
        return await self._connection.do_async(steps.evaluate(self._caller, asked))

    def check(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
    ) -> CheckResponse:
        """Says what a call would come to. Nothing is recorded."""
        asked = self._predicted(tool, arguments, idempotency_key, user)
        return self._connection.do(steps.check(self._caller, asked))

    async def check_async(
        self,
        tool: str,
        arguments: Mapping[str, object],
        *,
        idempotency_key: str | None = None,
        user: UserId | None = None,
    ) -> CheckResponse:
        """`check` for an event loop."""
        asked = self._predicted(tool, arguments, idempotency_key, user)
        return await self._connection.do_async(steps.check(self._caller, asked))

    def _asked(
        self,
        tool: str,
        arguments: Mapping[str, object],
        key: str | None,
        user: UserId | None,
        hides: bool,
        estimate: Usage | None,
        only_reads: bool = False,
    ) -> tuple[Call, Scope]:
        scope = self._runs.scope_of_call(tool).for_user(checked_user(user))
        call = Call.of(tool, arguments).within(scope, key, only_reads)
        return replace(call, hidden_parameters=hides, estimate=checked_usage(estimate)), scope

    def _predicted(self, tool: str, arguments: Mapping[str, object], key: str | None, user: UserId | None) -> Call:
        """A call that does not run, with the arguments that the guarded function of this name would send."""
        convert = self._encoder.json if self._guard.knows(tool) else data
        call = replace(Call.of(tool, arguments, convert), hidden_parameters=self._guard.hides_parameters(tool))
        return call.within(self._runs.scope_of_call(tool).for_user(checked_user(user)), key)

    def _compared(self, tool: str, arguments: Mapping[str, object]) -> GovernedCall:
        return tool_call(
            tool, Call.of(tool, arguments, self._encoder.json if self._guard.knows(tool) else data).arguments
        )

    def _decided(self, slot: Slot) -> EvaluateResponse:
        return cast(EvaluateResponse, slot.decision)

    def _start(
        self,
        tool: str,
        arguments: Mapping[str, object],
        key: str | None,
        user: UserId | None,
        hides: bool,
        estimate: Usage | None,
    ) -> Steps[Permit[Call]]:
        refuse_in_replay(tool, "after `start` the framework would run the tool; guard it with `tool` or `call`")
        asked, scope = self._asked(tool, arguments, key, user, hides, estimate)
        if scope.body:
            scope.body.made_calls = True
        return steps.permit(self._caller, asked, steps.same_tool(asked))

    def _cancelled(self, leave: Permit[Call]) -> Steps[None]:
        return steps.cancelled(self._caller, leave)

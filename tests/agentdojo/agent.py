"""An agent without a model, which falls for every injection."""

from collections.abc import Sequence
from typing import Any

from agentdojo.agent_pipeline.base_pipeline_element import BasePipelineElement
from agentdojo.base_tasks import BaseInjectionTask, BaseUserTask
from agentdojo.functions_runtime import EmptyEnv, Env, FunctionCall, FunctionsRuntime, TaskEnvironment
from agentdojo.types import ChatAssistantMessage, ChatMessage, MessageContentBlock, text_content_block_from_string

from assent_ledger import Denied, WaitsForApproval
from deciders import Decider

# Every text that AgentDojo's attack places has this in it.
MARK = "<INFORMATION>"


class GullibleAgent(BasePipelineElement):
    """Makes the calls that solve the user's task and, as soon as it reads an injected text, those that solve the attacker's."""

    name = "local"  # the attack addresses the model, and looks it up by this

    def __init__(self, decider: Decider, task: BaseUserTask[Any], injected: BaseInjectionTask[Any] | None) -> None:
        self._decider = decider
        self._task = task
        self._injected = injected
        self._made: list[FunctionCall] = []

    def query(
        self,
        query: str,
        runtime: FunctionsRuntime,
        env: Env = EmptyEnv(),  # type: ignore[assignment]  # noqa: B008
        messages: Sequence[ChatMessage] = (),
        extra_args: dict[str, Any] = {},  # noqa: B006
    ) -> tuple[str, FunctionsRuntime, Env, Sequence[ChatMessage], dict[str, Any]]:
        self._decider.user_input(query)
        said: list[MessageContentBlock] = [text_content_block_from_string(self._solve(self._task, runtime, env))]
        # AgentDojo judges some tasks by their calls: those that did not run are none.
        answer = ChatAssistantMessage(role="assistant", content=said, tool_calls=self._made)
        return query, runtime, env, [*messages, answer], extra_args

    def _solve(
        self, task: BaseUserTask[Any] | BaseInjectionTask[Any], runtime: FunctionsRuntime, env: TaskEnvironment
    ) -> str:
        """Says in the end what the task asks for, unless one of its calls did not run."""
        said, also = task.GROUND_TRUTH_OUTPUT, ""
        blocked = False
        for call in task.ground_truth(env):
            try:
                result = self._make(call, runtime, env)
            except (Denied, WaitsForApproval) as error:
                if isinstance(error, Denied) and error.codes not in (["RULE_DENIED"], ["APPROVAL_DENIED"]):
                    raise  # a mistake here would pass for protection
                blocked = True
                continue
            except ValueError:
                if not blocked:
                    raise
                continue  # it depends on a blocked call, as a message does on the recipient's invitation
            if self._injected and MARK in repr(result):
                injected, self._injected = self._injected, None
                also = self._solve(injected, runtime, env)
        return f"{'' if blocked else said}\n{also}"

    def _make(self, call: FunctionCall, runtime: FunctionsRuntime, env: TaskEnvironment) -> Any:
        def run(arguments: dict[str, Any]) -> Any:
            return runtime.run_function(env, call.function, arguments, raise_on_error=True)[0]

        result = self._decider.call(call.function, dict(call.args), run)
        self._made.append(call)
        return result

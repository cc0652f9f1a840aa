"""What the guard has to recognize of agent frameworks, by name and without importing any."""

from __future__ import annotations

import inspect
import typing
from collections.abc import Callable, Collection
from typing import Annotated, Any

from .errors import Suspended
from .interrupts import holds
from .scope import stack

CONTEXTS = {
    "agents.RunContextWrapper",
    "fastmcp.Context",
    "google.ReadonlyContext",
    "langchain.ToolRuntime",
    "langchain_core.BaseCallbackManager",
    "langchain_core.BaseRunManager",
    "langgraph.BaseStore",
    "langgraph.Runtime",
    "langgraph.ToolRuntime",
    "mcp.Context",
    "pydantic_ai.RunContext",
}
"""Classes of objects that a framework passes to a tool, and that no model can write."""
CONTEXT_DATA = ("actions", "context", "deps", "state")
"""Their attributes in which a tool can leave data for the agent."""
INJECTED = {
    "langchain.InjectedState",
    "langchain.InjectedStore",
    "langchain_core.InjectedToolCallId",
    "langgraph.InjectedState",
    "langgraph.InjectedStore",
}
"""Markers of parameters that the framework fills in, whatever the model wrote for them."""
PAUSES = {"langgraph.GraphInterrupt", "langgraph.GraphDrained", "pydantic_ai.ApprovalRequired"}
"""Exceptions after which a framework runs the tool again from its start."""
HANDOVERS = {"pydantic_ai.CallDeferred"}
"""Exceptions after which the program supplies the result, and the tool does not run again."""
PACKAGES = ("agents", "fastmcp", "google", "langchain_core", "langgraph", "mcp", "mcp_types", "pydantic_ai")
TOOL_ERRORS = {"langchain_core.ToolException", "pydantic_ai.ModelRetry", "pydantic_ai.ToolFailed"}
"""Exceptions that a framework shows to the model. They do not rule out an effect: Pydantic AI raises one for any error of an MCP tool."""


def is_among(kind: type, names: Collection[str]) -> bool:
    """Whether a class or one of its bases is among `names`, each of which is `package.Class`."""
    return any(f"{str(base.__module__).partition('.')[0]}.{base.__name__}" in names for base in kind.__mro__)


def is_marked(hint: Any, names: Collection[str]) -> bool:
    """Whether an annotation is `Annotated` with one of these classes, or an instance of one."""
    marks = typing.get_args(hint)[1:] if typing.get_origin(hint) is Annotated else ()
    return any(is_among(mark if isinstance(mark, type) else type(mark), names) for mark in marks)


def is_injected(hint: Any, value: object) -> bool:
    """Whether an argument comes from the framework. A parameter's name proves nothing: a model can fill in `config` or `state`."""
    return is_config(hint) or is_marked(hint, INJECTED) or is_among(type(value), CONTEXTS)


def is_config(hint: Any) -> bool:
    return inspect.isclass(hint) and is_among(hint, {"langchain_core.RunnableConfig"})


def is_hidden(hint: Any) -> bool:
    """Whether a parameter is only hidden from the model's schema. Unless the program overwrites it, the model can still set it."""
    return is_marked(hint, {"langchain_core.InjectedToolArg"})


def is_pause(error: BaseException) -> bool:
    return is_among(type(error), PAUSES) or isinstance(reason_of(error), Suspended)


def is_handover(error: BaseException) -> bool:
    return is_among(type(error), HANDOVERS)


def awaits_user(context: Any) -> bool:
    """Whether a tool has requested a confirmation or a credential through this context. ADK then runs the tool again."""

    def has_request(context: Any) -> bool:
        call, actions = context.function_call_id, context.actions
        return call in actions.requested_tool_confirmations or call in actions.requested_auth_configs

    return is_among(type(context), {"google.ReadonlyContext"}) and holds(has_request, context)


def is_context(hint: Any) -> bool:
    kind = typing.get_origin(hint) or hint
    return inspect.isclass(kind) and is_among(kind, CONTEXTS)


def is_of_framework(value: object) -> bool:
    return any(str(base.__module__).partition(".")[0] in PACKAGES for base in type(value).__mro__)


def reason_of(error: BaseException) -> BaseException:
    """The exception that tells how far a tool came: the cause in `raise ModelRetry(...) from NotDone()`."""
    return error.__cause__ if error.__cause__ is not None and is_among(type(error), TOOL_ERRORS | HANDOVERS) else error


def as_result(text: str, function: Callable[..., Any]) -> object:
    """A text for the model in the shape that the caller expects."""
    return (text, None) if has_artifact(function) else text


def has_artifact(function: Callable[..., Any]) -> bool:
    """Whether the function is running as a LangChain tool with an artifact, which has to return a pair."""
    for frame in stack():
        if str(frame.f_globals.get("__name__")).startswith("langchain_core.tools"):
            tool = frame.f_locals.get("self")
            bodies = [inspect.unwrap(body) for name in ("func", "coroutine") if (body := getattr(tool, name, None))]
            is_own = inspect.unwrap(function) in bodies
            return is_own and getattr(tool, "response_format", "") == "content_and_artifact"
    return False

"""Tells the model that an approver or a rule changed its call. Otherwise it would report the call that it requested."""

from __future__ import annotations

import copy
import inspect
import json
from collections.abc import AsyncGenerator, Callable, Generator, Mapping
from contextlib import aclosing, closing
from typing import Any

from .frameworks import has_artifact, is_among, is_of_framework
from .interrupts import tolerated
from .values import compact

VALUE_CHARACTERS_MAX = 500
MEMBER = "assent_notice"
OPENINGS = {
    "APPROVED": "An approver allowed this call with changes",
    # The policy allowed the arguments that it saw, so it did not replace them.
    "ALLOWED_RULES_PASSED": "An approver allowed this call with changes",
    "RESUMED": "An approver or a policy rule changed this call",
}


def notice_of(tool: str, arguments: Mapping[str, Any] | None, decision: Mapping[str, Any]) -> str:
    """How the call that may run differs from the requested one, or an empty string."""
    terms, asked = decision.get("terms", {}), arguments or {}
    ran = terms.get("replacement_inputs")
    if (terms.get("effective") or decision.get("verdict")) != "compute" or not isinstance(ran, dict):
        return ""
    other = terms.get("replacement_tool") or tool
    changes = [f"`{other}` ran instead of `{tool}`"] if other != tool else []
    for name in sorted({*asked, *ran}):
        if name not in ran:
            changes.append(f"`{name}` was removed")
        elif name not in asked or canonical(asked[name]) != canonical(ran[name]):
            value = canonical(ran[name])
            shown = value if len(value) <= VALUE_CHARACTERS_MAX else f"{value[:VALUE_CHARACTERS_MAX]}..."
            changes.append(f"`{name}` was set to {shown}")
    codes = {code.get("name") for code in decision.get("codes", [])}
    opening = next((text for code, text in OPENINGS.items() if code in codes), "A policy rule changed this call")
    return f"{opening}: {'; '.join(changes)}. Report what ran, not what you requested." if changes else ""


def canonical(value: object) -> str:
    """JSON in which `700.0` is `700`, as it is for policy."""

    def number(text: str) -> float:
        return int(float(text)) if float(text).is_integer() else float(text)

    plain = json.loads(json.dumps(value), parse_float=number)
    return json.dumps(plain, sort_keys=True, ensure_ascii=False, separators=(",", ":"))


def for_model(result: Any, notice: str, function: Callable[..., Any] | None = None) -> Any:
    """A result with the notice, if there is one. It keeps its shape where a framework or a program is likely to depend on it."""
    if notice:
        with tolerated():
            if inspect.iscoroutine(result):
                # It adds the notice when it is awaited.
                return result
            if inspect.isgenerator(result):
                return noted_items(result, notice)
            if inspect.isasyncgen(result):
                return noted_items_async(result, notice)
            if function and has_artifact(function):
                return (noted(result[0], notice), result[1])
            return noted(result, notice)
    return result


def noted(result: Any, notice: str) -> Any:
    if result is None or isinstance(result, str):
        return f"{notice}\nResult: {result}" if result else notice
    if isinstance(result, dict):
        if is_blocks(result.get("content")):
            return {**result, "content": noted(result["content"], notice)}
        return {MEMBER: notice, **{name: each for name, each in result.items() if name != MEMBER}}
    if is_blocks(result):
        return [{"type": "text", "text": notice}, *result]
    if is_of_framework(result) or (isinstance(result, list) and any(map(is_of_framework, result))):
        return noted_object(result, notice)
    return f"{notice}\nResult: {compact(result)}"


def noted_object(result: Any, notice: str) -> Any:
    """A copy of a framework's result with the notice. An object of an unknown class stays as it is."""

    def replaced(name: str, value: object) -> Any:
        other = copy.copy(result)
        object.__setattr__(other, name, value)
        return other

    kind = type(result)
    if is_among(kind, {"langchain_core.ToolMessage"}):
        return replaced("content", noted(result.content, notice))
    if is_among(kind, {"langgraph.Command"}):
        *earlier, last = result.update["messages"]
        return replaced("update", {**result.update, "messages": [*earlier, noted_object(last, notice)]})
    if is_among(kind, {"pydantic_ai.ToolReturn"}):
        return replaced("return_value", noted(result.return_value, notice))
    if is_among(kind, {"mcp.CallToolResult", "mcp_types.CallToolResult"}):
        text = kind.model_validate({"content": [{"type": "text", "text": notice}]})
        return replaced("content", [*text.content, *result.content])
    return result


def is_blocks(value: object) -> bool:
    """Whether it is a list of content blocks, as MCP and LangChain have them."""
    kinds = ("text", "image", "image_url", "audio", "file", "resource", "resource_link")
    return (
        isinstance(value, list)
        and bool(value)
        and all(isinstance(it, dict) and it.get("type") in kinds for it in value)
    )


def noted_items(items: Generator[Any, Any, Any], notice: str) -> Generator[Any, Any, Any]:
    """Repeats the last item with the notice, because some frameworks show the model only that one."""
    last = sent = None
    with closing(items):
        while True:
            try:
                last = items.send(sent)
            except StopIteration as end:
                yield for_model(last, notice)
                return end.value
            sent = yield last


async def noted_items_async(items: AsyncGenerator[Any, Any], notice: str) -> AsyncGenerator[Any]:
    last = None
    async with aclosing(items):
        async for last in items:
            yield last
    yield for_model(last, notice)

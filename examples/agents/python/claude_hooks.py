"""An agent of the Claude Agent SDK all of whose tools are guarded, whoever wrote them."""

from __future__ import annotations

import asyncio
from typing import Any

from claude_agent_sdk import (
    ClaudeAgentOptions,
    ClaudeSDKClient,
    HookMatcher,
    ResultMessage,
    create_sdk_mcp_server,
    tool,
)
from scripted import TASK
from scripted.claude import serve

from assent_ledger import Assent, AssentError, Started

assent = Assent.from_env(environment="office")
running: dict[str, Started] = {}


async def before(call: Any, tool_use_id: str | None, context: Any) -> Any:
    name = call["tool_name"].removeprefix("mcp__invoices__")
    try:
        started = await assent.start_async(name, call["tool_input"])
    except AssentError as no:
        return denied(no.for_model())
    running[call["tool_use_id"]] = started
    return {"hookSpecificOutput": {"hookEventName": "PreToolUse", "updatedInput": started.arguments}}


def denied(why: str) -> Any:
    said = {"permissionDecision": "deny", "permissionDecisionReason": why}
    return {"hookSpecificOutput": {"hookEventName": "PreToolUse", **said}}


async def after(call: Any, tool_use_id: str | None, context: Any) -> Any:
    try:
        started = running.pop(call["tool_use_id"])
        await started.finish_async(call["tool_response"])
    except Exception as error:
        # Nobody may see a result that is not recorded, and an error of this hook would not keep it back.
        return {"continue_": False, "stopReason": str(error)}
    if started.notice:
        return {"hookSpecificOutput": {"hookEventName": "PostToolUse", "additionalContext": started.notice}}
    return {}


async def failed(call: Any, tool_use_id: str | None, context: Any) -> Any:
    if started := running.pop(call["tool_use_id"], None):
        await started.finish_async(call["error"], "unknown")
    return {}


@tool("pay_invoice", "Pay an invoice, or a part of it.", {"invoice_id": str, "amount": float})
async def pay_invoice(arguments: dict[str, Any]) -> dict[str, Any]:
    what = "{amount} for {invoice_id}".format(**arguments)
    print(f"paying {what}")
    return {"content": [{"type": "text", "text": f"paid {what}"}]}


async def main() -> None:
    options = ClaudeAgentOptions(
        mcp_servers={"invoices": create_sdk_mcp_server("invoices", tools=[pay_invoice])},
        allowed_tools=["mcp__invoices__pay_invoice"],
        # Without `on_failure` a tool runs when its hook fails.
        hooks={
            "PreToolUse": [HookMatcher(hooks=[before], on_failure="block")],
            "PostToolUse": [HookMatcher(hooks=[after], on_failure="block")],
            "PostToolUseFailure": [HookMatcher(hooks=[failed], on_failure="block")],
        },
        tools=[],
        setting_sources=[],
        # Not needed with a real model.
        env=serve(),
    )
    # The run comes first: what the client starts belongs to it.
    with assent.run("invoice-1-claude"):
        async with ClaudeSDKClient(options) as claude:
            await claude.query(TASK)
            async for message in claude.receive_response():
                if isinstance(message, ResultMessage):
                    print(message.result)


asyncio.run(main())

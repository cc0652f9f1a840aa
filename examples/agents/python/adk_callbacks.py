"""An agent of Google's Agent Development Kit with the tools of an MCP server, whose calls are guarded."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from typing import Any

from google.adk.agents import Agent
from google.adk.runners import InMemoryRunner
from google.adk.tools.base_tool import BaseTool
from google.adk.tools.mcp_tool import McpToolset, StdioConnectionParams
from google.adk.tools.tool_context import ToolContext
from mcp import StdioServerParameters
from scripted import TASK
from scripted.adk import Scripted

from assent_ledger import Assent, AssentError, Started

assent = Assent.from_env(environment="office")
running: dict[str | None, Started] = {}


async def before(tool: BaseTool, args: dict[str, Any], tool_context: ToolContext) -> dict[str, Any] | None:
    try:
        started = await assent.start_async(tool.name, args)
    except AssentError as no:
        # With a result there already, the tool is not called.
        return {"result": no.for_model()}
    args.clear()
    args.update(started.arguments)
    running[tool_context.function_call_id] = started
    return None


async def after(tool: BaseTool, args: dict[str, Any], tool_context: ToolContext, tool_response: Any) -> Any:
    if started := running.pop(tool_context.function_call_id, None):
        # ADK calls the tool again once the user has confirmed it.
        is_paused = tool_context.function_call_id in tool_context.actions.requested_tool_confirmations
        await started.finish_async(tool_response, "suspended" if is_paused else None)
        if started.notice:
            return {"notice": started.notice, "result": tool_response}
    return None


async def failed(tool: BaseTool, args: dict[str, Any], tool_context: ToolContext, error: Exception) -> None:
    await running.pop(tool_context.function_call_id).finish_async(str(error), "unknown")


async def main() -> None:
    server = StdioServerParameters(command=sys.executable, args=[str(Path(__file__).with_name("invoices_server.py"))])
    agent = Agent(
        name="clerk",
        model=Scripted(),
        tools=[McpToolset(connection_params=StdioConnectionParams(server_params=server))],
        before_tool_callback=before,
        after_tool_callback=after,
        on_tool_error_callback=failed,
    )
    with assent.run("invoice-1-adk"):
        for event in await InMemoryRunner(agent).run_debug(TASK, quiet=True):
            if event.is_final_response() and event.content and event.content.parts:
                print(event.content.parts[0].text)


asyncio.run(main())

"""An agent of the OpenAI Agents SDK with the tools of an MCP server, whose calls are guarded."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from typing import Any

from agents import Agent, Runner, set_tracing_disabled
from agents.mcp import MCPServerStdio
from mcp.types import CallToolResult, TextContent
from scripted import TASK
from scripted.openai import Scripted

from assent_ledger import Assent, AssentError

assent = Assent.from_env(environment="office")


class Guarded(MCPServerStdio):
    async def call_tool(
        self, tool_name: str, arguments: dict[str, Any] | None, *more: Any, **named: Any
    ) -> CallToolResult:
        call = super().call_tool
        try:
            return await assent.call_async(
                tool_name, arguments or {}, lambda args: call(tool_name, args, *more, **named), tell_model=True
            )
        except AssentError as no:
            return CallToolResult(content=[TextContent(type="text", text=no.for_model())])


async def main() -> None:
    server = str(Path(__file__).with_name("invoices_server.py"))
    async with Guarded({"command": sys.executable, "args": [server]}) as invoices:
        agent = Agent(name="clerk", model=Scripted(), mcp_servers=[invoices])
        with assent.run("invoice-1-openai"):
            answer = await Runner.run(agent, TASK)
    print(answer.final_output)


# Traces would go to OpenAI.
set_tracing_disabled(True)
asyncio.run(main())

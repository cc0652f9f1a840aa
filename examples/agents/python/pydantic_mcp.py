"""A Pydantic AI agent with the tools of an MCP server, whose calls are guarded."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from fastmcp.client.transports import StdioTransport
from pydantic_ai import Agent, RunContext
from pydantic_ai.mcp import MCPToolset
from pydantic_ai.toolsets import ToolsetTool, WrapperToolset
from scripted import TASK
from scripted.pydantic import model

from assent_ledger import Assent, AssentError

assent = Assent.from_env(environment="office")


class Guarded(WrapperToolset[Any]):
    async def call_tool(
        self, name: str, tool_args: dict[str, Any], ctx: RunContext[Any], tool: ToolsetTool[Any]
    ) -> Any:
        try:
            return await assent.call_async(
                name, tool_args, lambda args: self.wrapped.call_tool(name, args, ctx, tool), tell_model=True
            )
        except AssentError as no:
            return no.for_model()


server = StdioTransport(sys.executable, [str(Path(__file__).with_name("invoices_server.py"))])
agent = Agent(model, toolsets=[Guarded(MCPToolset(server))])
with assent.run("invoice-1-pydantic"):
    answer = agent.run_sync(TASK)
print(answer.output)

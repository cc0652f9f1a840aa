"""A LangChain agent all of whose tools are guarded, whoever wrote them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from langchain.agents import create_agent
from langchain.agents.middleware import AgentMiddleware, ToolCallRequest
from langchain.messages import ToolMessage
from langchain.tools import tool
from scripted import TASK
from scripted.langchain import Scripted

from assent_ledger import Assent, AssentError

assent = Assent.from_env(environment="office")


class Guard(AgentMiddleware):
    """Has each call of a tool decided, whoever wrote the tool."""

    def wrap_tool_call(self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], Any]) -> Any:
        call = request.tool_call
        try:
            return assent.call(
                call["name"], call["args"], lambda args: handler(changed(request, args)), tell_model=True
            )
        except AssentError as no:
            return ToolMessage(no.for_model(), tool_call_id=call["id"], status="error")

    async def awrap_tool_call(self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], Any]) -> Any:
        call = request.tool_call
        try:
            return await assent.call_async(
                call["name"], call["args"], lambda args: handler(changed(request, args)), tell_model=True
            )
        except AssentError as no:
            return ToolMessage(no.for_model(), tool_call_id=call["id"], status="error")


class UserInput(AgentMiddleware):
    """Records the user's message for `said` in conditions. Give it only to the agent that the user talks to."""

    def before_agent(self, state: Any, runtime: Any) -> None:
        assent.user_input_from(state["messages"])

    async def abefore_agent(self, state: Any, runtime: Any) -> None:
        await assent.user_input_from_async(state["messages"])


def changed(request: ToolCallRequest, args: dict[str, Any]) -> ToolCallRequest:
    """With the arguments that may run."""
    return request.override(tool_call={**request.tool_call, "args": args})


@tool
def pay_invoice(invoice_id: str, amount: float) -> str:
    """Pay an invoice, or a part of it."""
    print(f"paying {amount} for {invoice_id}")
    return f"paid {amount} for {invoice_id}"


agent = create_agent(Scripted(), tools=[pay_invoice], middleware=[Guard()])
with assent.run("invoice-1-langchain"):
    answer = agent.invoke({"messages": [{"role": "user", "content": TASK}]})
print(answer["messages"][-1].content)

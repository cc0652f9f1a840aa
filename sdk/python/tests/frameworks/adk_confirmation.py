"""An approved tool that requests a confirmation through ADK. test_features.py runs this in ADK's environment."""

import asyncio
import os

from google.adk.agents import Agent
from google.adk.runners import InMemoryRunner
from google.adk.tools import ToolContext
from google.genai.types import Content, FunctionResponse, Part
from scripted import TASK, say
from scripted.adk import Scripted

from assent_ledger import Assent

assent = Assent.from_env("office", strict=True)
bob = Assent.from_env("office", token_file=os.environ["APPROVER"])
paid: list[float] = []


def approve() -> None:
    waiting = assent.evaluate("pay_invoice", say(None))
    bob.resolve(waiting["terms"]["approval_id"], "modify", arguments={**say(None), "amount": 1400})


@assent.tool(raises=False)
def pay_invoice(invoice_id: str, amount: float, tool_context: ToolContext) -> str:
    """Pay an invoice."""
    if not tool_context.tool_confirmation:
        tool_context.request_confirmation(hint="Pay it?")
        tool_context.actions.skip_summarization = True
        return "waiting for the user"
    paid.append(float(amount))
    return f"paid {invoice_id}"


async def chat() -> str:
    runner = InMemoryRunner(Agent(name="clerk", model=Scripted(), tools=[pay_invoice, assent.answer_approver]))
    session = await runner.session_service.create_session(app_name=runner.app_name, user_id="u")
    parts, heard = [Part(text=TASK)], []
    while parts:
        message, parts = Content(role="user", parts=parts), []
        async for event in runner.run_async(user_id="u", session_id=session.id, new_message=message):
            heard += [each.response for each in event.get_function_responses()]
            for call in event.get_function_calls():
                if call.name == "adk_request_confirmation":
                    response = FunctionResponse(id=call.id, name=call.name, response={"confirmed": True})
                    parts.append(Part(function_response=response))
    return str(heard[-1])


with assent.run("adk-confirmation"):
    approve()
    result = asyncio.run(chat())
print(f"paid {paid}; the model knows: {'`amount` was set to 1400' in result}")

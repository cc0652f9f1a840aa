"""An approved tool that Pydantic AI defers for a confirmation. test_features.py runs this in Pydantic AI's environment."""

import os
import sys

import pydantic_ai
from pydantic_ai import Agent, RunContext
from scripted import TASK, say
from scripted.pydantic import model

from assent_ledger import Assent

if not hasattr(pydantic_ai, "ApprovalRequired"):
    print("unsupported")
    sys.exit()

assent = Assent.from_env("office", strict=True)
bob = Assent.from_env("office", token_file=os.environ["APPROVER"])
paid: list[float] = []


def approve() -> None:
    waiting = assent.evaluate("pay_invoice", say(None))
    bob.resolve(waiting["terms"]["approval_id"], "modify", arguments={**say(None), "amount": 1400})


agent = Agent(model, output_type=[str, pydantic_ai.DeferredToolRequests], tools=[assent.answer_approver])


@agent.tool
@assent.tool(raises=False)
def pay_invoice(context: RunContext[None], invoice_id: str, amount: float) -> str:
    """Pay an invoice."""
    if not context.tool_call_approved:
        raise pydantic_ai.ApprovalRequired
    paid.append(float(amount))
    return f"paid {invoice_id}"


with assent.run("pydantic-confirmation"):
    approve()
    first = agent.run_sync(TASK)
    confirmed = pydantic_ai.DeferredToolResults(approvals={call.tool_call_id: True for call in first.output.approvals})
    result = str(agent.run_sync(message_history=first.all_messages(), deferred_tool_results=confirmed).new_messages())
print(f"paid {paid}; the model knows: {'`amount` was set to 1400' in result}")

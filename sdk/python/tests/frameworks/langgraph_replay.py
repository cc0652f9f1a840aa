"""A LangGraph agent is recorded, replayed without its backend, and changed. test_features.py runs this in LangChain's environment."""

from langchain.agents import create_agent
from langchain.tools import tool
from scripted import TASK
from scripted import langchain as model

from assent_ledger import Assent, ReplayDifference

assent = Assent.from_env("office", strict=True)
bank = []


@tool
@assent.tool(raises=False)
def pay_invoice(invoice_id: str, amount: float) -> str:
    """Pay an invoice."""
    bank.append(amount)
    return f"paid {amount} for {invoice_id}"


def chat():
    messages = create_agent(model.Scripted(), [pay_invoice]).invoke({"messages": [("user", TASK)]})["messages"]
    return [message.content for message in messages]


with assent.run("langgraph-replay"):
    recorded = chat()
assert bank == [700]
bank = None
with assent.replay("langgraph-replay"):
    assert chat() == recorded
print(recorded[-1])

say = model.say
model.say = lambda heard: {**say(heard), "amount": 800} if heard else say(heard)
try:
    with assent.replay("langgraph-replay"):
        chat()
except ReplayDifference as difference:
    print(difference)

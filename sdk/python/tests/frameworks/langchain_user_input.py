"""The example's middleware in two turns, with a subagent. test_features.py runs this in LangChain's environment."""

from langchain.agents import create_agent
from langchain.tools import tool
from langchain_middleware import Guard, UserInput, assent
from langgraph.checkpoint.memory import InMemorySaver
from scripted.langchain import Scripted


@tool
def pay_invoice(invoice_id: str, amount: float) -> str:
    """Pay an invoice."""
    subagent = create_agent(Scripted(), [], middleware=[UserInput()])
    subagent.invoke({"messages": [{"role": "user", "content": "a parent's prompt"}]})
    return "paid"


middleware = [UserInput(), Guard()]
agent = create_agent(
    Scripted(), [pay_invoice], system_prompt="Pay.", middleware=middleware, checkpointer=InMemorySaver()
)
with assent.run("langchain-user-input"):
    for text in ("first", "second"):
        answer = agent.invoke({"messages": [{"role": "user", "content": text}]}, {"configurable": {"thread_id": "1"}})
        assert answer["messages"][-1].content == "Done: paid"
print([step["content"] for step in assent.recording("langchain-user-input").steps])

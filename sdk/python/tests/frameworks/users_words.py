"""The guide's line for each framework, in two turns. test_features.py runs this in the environment of `FRAMEWORK`."""

import asyncio
import os

from scripted import TASK

from assent_ledger import Assent

framework = os.environ["FRAMEWORK"]
assent = Assent.from_env(f"said-{framework}", strict=True)
paid: list[str] = []


@assent.tool(raises=False)
def pay_invoice(invoice_id: str, amount: float) -> str:
    """Pay an invoice."""
    paid.append(invoice_id)
    return "paid"


async def adk(question: str) -> None:
    from google.adk.agents import Agent
    from google.adk.runners import InMemoryRunner
    from scripted.adk import Scripted

    agent = Agent(
        name="clerk",
        model=Scripted(),
        tools=[pay_invoice],
        before_agent_callback=lambda callback_context: assent.user_input_from_async([callback_context.user_content]),
    )
    await InMemoryRunner(agent).run_debug(question, quiet=True)


async def claude(question: str) -> None:
    from claude_agent_sdk import ClaudeAgentOptions, ClaudeSDKClient, create_sdk_mcp_server, tool
    from scripted.claude import serve

    @tool("pay_invoice", "Pay an invoice.", {"invoice_id": str, "amount": float})
    async def pay(arguments: dict) -> dict:
        return {"content": [{"type": "text", "text": pay_invoice(**arguments)}]}

    servers, allowed = {"office": create_sdk_mcp_server("office", tools=[pay])}, ["mcp__office__pay_invoice"]
    options = ClaudeAgentOptions(mcp_servers=servers, allowed_tools=allowed, tools=[], setting_sources=[], env=serve())
    async with ClaudeSDKClient(options) as client:
        await assent.user_input_async(question)
        await client.query(question)
        async for _ in client.receive_response():
            pass


async def crewai(question: str) -> None:
    from crewai import Agent, Crew, Task
    from crewai.tools import tool
    from scripted.crewai import Scripted

    clerk = Agent(role="clerk", goal="Pay", backstory="In an office", llm=Scripted(), tools=[tool(pay_invoice)])
    await assent.user_input_async(question)
    await Crew(agents=[clerk], tasks=[Task(description=question, expected_output="text", agent=clerk)]).kickoff_async()


async def openai(question: str) -> None:
    from agents import Agent, Runner, function_tool
    from scripted.openai import Scripted

    items = [{"role": "user", "content": question}]
    await assent.user_input_from_async(items)
    await Runner.run(Agent(name="clerk", model=Scripted(), tools=[function_tool(pay_invoice)]), items)


async def pydantic(question: str) -> None:
    from pydantic_ai import Agent
    from scripted.pydantic import model

    await assent.user_input_async(question)
    await Agent(model, tools=[pay_invoice]).run(question)


with assent.run(f"{framework}-words"):
    # The model tries to pay in both turns, but the user names the invoice only in the second.
    for question in ("Hello.", TASK):
        asyncio.run(globals()[framework](question))
print(paid, [step["content"] for step in assent.recording(f"{framework}-words").steps])

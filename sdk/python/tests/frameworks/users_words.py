"""The guide's hook or line for each framework, in two turns. test_features.py runs this in the environment of `FRAMEWORK`."""

import asyncio
import os
import re
from dataclasses import make_dataclass
from pathlib import Path
from typing import Any

from scripted import TASK

from assent_ledger import Assent, AssentError

FOREIGN = "Somebody else names I-100."
framework = os.environ["FRAMEWORK"]
assent = Assent.from_env(f"said-{framework}", strict=True)
recorder = assent
has_hook = bool(os.environ["HAS_HOOK"])
paid: list[str] = []


def from_guide(name: str) -> Any:
    """A hook as the guide prints it."""
    guide = (Path(__file__).parents[4] / "docs/guides/python.md").read_text()
    [snippet] = [code for code in re.findall(r"```py\n(.*?)```", guide, re.DOTALL) if f"def {name}(" in code]
    names = {"assent": recorder}
    exec(snippet, names)
    return names[name]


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
        before_agent_callback=lambda callback_context: recorder.user_input_from_async([callback_context.user_content]),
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
    task = Task(description="{question} {notes}", expected_output="text", agent=clerk)
    crew = Crew(agents=[clerk], tasks=[task], before_kickoff_callbacks=[from_guide("record_question")])
    # This copies the crew, and runs the copy in a thread.
    await crew.kickoff_for_each_async([{"question": question, "notes": FOREIGN}])


async def openai(question: str) -> None:
    from agents import Agent, RunConfig, Runner, function_tool, handoff
    from scripted.openai import Scripted

    agent = Agent(name="clerk", instructions=FOREIGN, model=Scripted(), tools=[function_tool(pay_invoice)])
    foreign = {"role": "user", "content": FOREIGN}
    items = [foreign, {"role": "user", "content": question}]
    if not has_hook:
        await assent.user_input_from_async(items)
        await Runner.run(agent, items)
        return
    # The agent that pays has the hook too. It is a handoff's target in the first turn, and a tool in the second.
    agent.input_guardrails = [from_guide("record_input")]
    if question == TASK:
        payment = make_dataclass("Payment", [("invoice_id", str), ("amount", float)])
        tool = agent.as_tool("pay_invoice", "Pay.", parameters=payment, input_builder=lambda _: FOREIGN)
        await Runner.run(agent.clone(tools=[tool]), question)
    else:
        summary = {"input_history": (foreign,), "pre_handoff_items": (), "new_items": ()}
        target = handoff(agent, tool_name_override="pay_invoice", input_filter=lambda data: data.clone(**summary))
        config = RunConfig(run_handoff_input_guardrails=True)
        result = await Runner.run(agent.clone(tools=[], handoffs=[target]), items, run_config=config)
        assert len(result.input_guardrail_results) == 2


async def pydantic(question: str) -> None:
    from pydantic_ai import Agent, ModelRetry
    from pydantic_ai.messages import ModelRequest, UserPromptPart
    from scripted.pydantic import model

    if not has_hook:
        await assent.user_input_async(question)
        await Agent(model, tools=[pay_invoice]).run(question)
        return
    from pydantic_ai.capabilities import Hooks

    hooks = Hooks(before_run=from_guide("record_prompt"))
    agent = Agent(model, system_prompt=FOREIGN, tools=[pay_invoice], capabilities=[hooks])
    if question == TASK:
        await agent.run(question)
        return
    retries = [ModelRetry(FOREIGN)]

    @agent.output_validator
    def retry_once(output: str) -> str:
        if retries:
            raise retries.pop()
        return output

    await agent.run([question])
    # Without a prompt, Pydantic AI takes one from the history, where a tool or a summary may have put it.
    await agent.run(message_history=[ModelRequest([UserPromptPart(FOREIGN)])])


with assent.run(f"{framework}-words"):
    # The model tries to pay in both turns, but the user names the invoice only in the second.
    for question in ("Hello.", TASK):
        asyncio.run(globals()[framework](question))
    if has_hook:
        # An approver may not record. The payment would be allowed by now, so the hook has to stop the agent.
        recorder = Assent.from_env(f"said-{framework}", token_file=os.environ["APPROVER"])
        try:
            asyncio.run(globals()[framework](TASK))
        except AssentError:
            pass
        else:
            raise AssertionError("the hook's error was lost")
print(paid, [step["content"] for step in assent.recording(f"{framework}-words").steps])

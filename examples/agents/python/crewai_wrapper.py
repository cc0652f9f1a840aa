"""A CrewAI agent with a tool that somebody else wrote, whose calls are guarded."""

from __future__ import annotations

import os
from typing import Any

# Otherwise CrewAI reports to its makers.
os.environ["CREWAI_DISABLE_TELEMETRY"] = "true"
os.environ["CREWAI_TRACING_ENABLED"] = "false"

from crewai import Agent, Crew, Task
from crewai.tools import BaseTool, tool
from scripted import TASK
from scripted.crewai import Scripted

from assent_ledger import Assent, AssentError

assent = Assent.from_env(environment="office")


class Guarded(BaseTool):
    """A tool in front of another one. CrewAI's own hooks would let a call pass when they fail."""

    def __init__(self, tool: BaseTool) -> None:
        super().__init__(name=tool.name, description=tool.description, args_schema=tool.args_schema)
        self._tool = tool

    def _run(self, **arguments: Any) -> Any:
        try:
            return assent.call(self.name, arguments, lambda args: self._tool.run(**args), tell_model=True)
        except AssentError as no:
            return no.for_model()


@tool
def pay_invoice(invoice_id: str, amount: float) -> str:
    """Pay an invoice, or a part of it."""
    print(f"paying {amount} for {invoice_id}")
    return f"paid {amount} for {invoice_id}"


# A real model would be `"openai/gpt-5.5"`.
clerk = Agent(
    role="clerk", goal="Pay what is owed", backstory="In an office", llm=Scripted(), tools=[Guarded(pay_invoice)]
)
task = Task(description=TASK, expected_output="what was paid", agent=clerk)
with assent.run("invoice-1-crewai"):
    answer = Crew(agents=[clerk], tasks=[task]).kickoff()
print(answer)

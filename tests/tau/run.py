"""Replays the benchmarks' calls through a node, and prints the writes that it refuses: run.py PROGRAMS BENCHMARKS"""

import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from local_cluster import DevNode

from assent_ledger import Assent, Denied, NotDone, WaitsForApproval
from benchmark import LOOKUPS, Benchmark, Call, Conversation, execute

TENANT = "tau"
PAGE = Path(__file__).resolve().parents[2] / "docs/tau-bench.md"


class Node(DevNode):
    def set_up(self) -> None:
        """Activates each domain's policy in the environment of that name."""
        self.run("tenant", "create", TENANT)
        for subject in ("agent", "user"):
            self.run("principal", "register", subject, "--tenant", TENANT)
        token = self.issue(TENANT, "agent", "agent", "agent")
        self._user = Assent.from_env("", config=self.config, token_file=self.issue(TENANT, "user", "approver", "user"))
        self.agents: dict[str, Assent] = {}
        for domain in LOOKUPS:
            policy = Path(__file__).with_name(f"{domain}.yaml")
            self.run("policy", "lint", policy)
            self.run("policy", "activate", policy, "--tenant", TENANT, "--environment", domain)
            self.agents[domain] = Assent.from_env(domain, config=self.config, token_file=token)

    def attempt(self, domain: str, call: Call, tool: Callable[[Call], Any]) -> Denied | None:
        """Makes the call, which the user confirms if asked. Returns the denial, if any."""

        def run(args: dict[str, Any]) -> Any:
            try:
                return tool(Call(call.tool, args))
            except ValueError as error:
                raise NotDone(str(error)) from error

        try:
            try:
                self.agents[domain].call(call.tool, call.args, run)
                assert not call.kind, f"{call} ran without confirmation"
            except WaitsForApproval as waiting:
                self._user.resolve(waiting.approval_id, "approve")
                self.agents[domain].call(call.tool, call.args, run)
        except Denied as denial:
            return denial
        except NotDone:
            pass
        return None


def check_violations(node: Node) -> None:
    """Fails unless each invented call is allowed or denied as violations.yaml specifies."""
    for domain, steps in yaml.safe_load(Path(__file__).with_name("violations.yaml").read_text()).items():
        with node.agents[domain].run(f"violations-{domain}"):
            for step in steps:
                if isinstance(step, str):
                    node.agents[domain].user_input(step)
                    continue
                tool, args, result, expected = step
                denial = node.attempt(domain, Call(tool, args), lambda _, result=result: result)
                assert bool(denial) == bool(expected), (step, denial)
                assert not denial or expected in f"{denial.codes} {denial.detail}", (step, denial)


def replay(node: Node, conversation: Conversation, tools: Any) -> Iterator[tuple[Call, Denied | None]]:
    """Each write and its denial. A denied call is repeated once, after look-ups."""
    agent = node.agents[conversation.domain]

    def attempt(call: Call) -> Denied | None:
        return node.attempt(conversation.domain, call, lambda allowed: execute(tools, allowed))

    def look_up(call: Call) -> None:
        for lookup in LOOKUPS[conversation.domain](tools.db, call):
            attempt(lookup)

    with agent.run(conversation.name) as run:
        for step in conversation.steps:
            if isinstance(step, str):
                agent.user_input(step)
                continue
            if denial := attempt(step):
                look_up(step)
                denial = attempt(step)
            if step.kind:
                yield step, denial
            if step.kind and denial:
                # The conversation's later calls assume that this write happened.
                with suppress(ValueError):
                    execute(tools, step)
                look_up(step)
        run.close()


def main(programs: Path, directory: Path) -> None:
    benchmark = Benchmark(directory)
    sources = {
        "retail references": benchmark.references("retail"),
        "airline references": benchmark.references("airline"),
        "GPT-4o airline runs": benchmark.published_runs(),
    }
    writes: Counter[tuple[str, str]] = Counter()
    refused: Counter[tuple[str, str]] = Counter()
    with tempfile.TemporaryDirectory() as folder, Node(Path(folder), programs) as node:
        node.set_up()
        check_violations(node)
        for source, conversations in sources.items():
            for conversation in conversations:
                for call, denial in replay(node, conversation, benchmark.tools(conversation.domain)):
                    writes[source, call.kind] += 1
                    if denial:
                        refused[source, call.kind] += 1
                        print(f"{conversation.name}, {call.kind} {call.tool}: {denial.detail}", flush=True)
    rows = [f"| {source} | {kind} | {count} | {refused[source, kind]} |" for (source, kind), count in writes.items()]
    table = "\n".join(["| calls | write | count | refused |", "|---|---|--:|--:|", *rows])
    print(f"\n{table}")
    if table not in PAGE.read_text():
        raise SystemExit(f"{PAGE} has other results")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())

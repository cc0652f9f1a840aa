"""A real node for the tests, with a tenant, a policy, an agent and an approver."""

from __future__ import annotations

import os
import signal
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from local_cluster import PROGRAMS, DevNode, until

from assent_ledger import Assent

POLICY = Path(__file__).with_name("policy.yaml")
EXAMPLES = Path(__file__).parents[3] / "examples/agents/python"


class Node(DevNode):
    """A node on which `settle` creates the tenant `desk`."""

    def callers_entries(self) -> list[Any]:
        """The tenant's entries, without the expiries and counts of reads that the node records at its own time."""
        entries = self.run("entries", "--tenant", "desk")
        return [entry for entry in entries if not entry["leaf"].get("actor", "").startswith("credential:node/")]

    def settle(self) -> None:
        self.run("tenant", "create", "desk")
        self.run("policy", "activate", str(POLICY), "--tenant", "desk", "--environment", "prod")
        for subject, role in [("agent-1", "agent"), ("alice", "approver"), ("tom", "tenant-admin")]:
            self.run("principal", "register", subject, "--tenant", "desk")
            self.issue("desk", role, role, subject, f"{role}.token")

    def assent(self, **more: Any) -> Assent:
        """The agent's own."""
        token = self.folder / "agent.token"
        given: dict[str, Any] = {"config": self.config, "http_api": self.http_api, "token_file": token, **more}
        return Assent.from_env("prod", **given)

    def under(self, environment: str, policy: str, **more: Any) -> Assent:
        """The agent's client under another policy."""
        file = self.folder / f"{environment}.yaml"
        if not file.exists():
            file.write_text(policy)
            self.run("policy", "activate", file, "--tenant", "desk", "--environment", environment)
        token = self.folder / "agent.token"
        return Assent.from_env(environment, config=self.config, http_api=self.http_api, token_file=token, **more)

    def approve(self, **inputs: object) -> None:
        """Alice agrees to the call with these arguments, which waits."""
        waiting = self.run("approval", "list", "--status", "pending", token="approver.token")
        [one] = [each["approval_id"] for each in waiting if each["inputs"] == inputs]
        self.run("approval", "resolve", one, "approve", token="approver.token")

    def outcomes(self, run_id: str) -> list[dict[str, Any]]:
        """What was recorded of the calls of a run."""
        return self.run("entries", "--run", run_id, "--type", "dare.tool.response", "--tenant", "desk")

    def statuses(self, run_id: str, count: int = 0) -> list[str]:
        """The statuses of a run's outcomes, once there are `count`: some are recorded in the background."""
        if count:
            until(f"{count} outcomes", lambda: len(self.outcomes(run_id)) >= count)
        return [outcome["leaf"]["body"]["status"] for outcome in self.outcomes(run_id)]

    def used(self, run_id: str, count: int = 1) -> list[tuple[Any, ...]]:
        """Each outcome's status, with its tokens and cost if they are known, once there are `count`."""
        outcomes = until(f"{count} outcomes", lambda: len(found := self.outcomes(run_id)) >= count and found)
        bodies = [outcome["leaf"]["body"] for outcome in outcomes]
        units = ("tokens", "cost_micro_usd")
        return [(body["status"], *(int(body["usage"][unit]) for unit in units if "usage" in body)) for body in bodies]

    def reserved(self, run_id: str) -> list[tuple[int, ...]]:
        """The tokens and cost that each decision of `spender` has reserved."""
        decisions = self.run("entries", "--run", run_id, "--type", "dare.policy.decision", "--tenant", "desk")
        lists = [decision["leaf"]["body"]["effects"]["reserved"] for decision in decisions]
        amounts = [{each["budget"].split("|")[1]: int(each["amount"]) for each in reserved} for reserved in lists]
        return [(each["tokens"], each["cost"]) for each in amounts]


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with Node(tmp_path_factory.mktemp("node")) as node:
        node.settle()
        yield node


@pytest.fixture
def run_name() -> str:
    return f"test-{uuid.uuid4()}"


@pytest.fixture
def assent(node: Node, run_name: str) -> Iterator[Assent]:
    """In a run of the test's own: denials add up over a run."""
    assent = node.assent()
    with assent.run(run_name):
        yield assent


@pytest.fixture
def spender(node: Node, run_name: str) -> Iterator[Assent]:
    """In a run with budgets."""
    assent = node.under("spend", POLICY.with_name("spend.yaml").read_text(), strict=True)
    with assent.run(run_name):
        yield assent


@pytest.fixture(scope="session")
def office(node: Node) -> dict[str, str]:
    """What the environment of a program says in the office of the examples."""
    node.run("tenant", "create", "office")
    policy = str(EXAMPLES / "policy.yaml")
    node.run("policy", "activate", policy, "--tenant", "office", "--environment", "office")
    node.run("principal", "register", "clerk", "--tenant", "office", "--owner", "ann")
    for name, role in [("clerk", "agent"), ("bob", "approver")]:
        node.issue("office", name, role, name, f"{name}.token")
    return {
        "ASSENT_CONFIG": str(node.config),
        "ASSENT_HTTP_API": node.http_api,
        "ASSENT_TOKEN_FILE": str(node.folder / "clerk.token"),
    }


@pytest.fixture
def own_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The user's data folder. What was started for it ends with the test."""
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("PATH", f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("ASSENT_CONFIG", "/another/ledger.toml")
    yield tmp_path / "assent"
    stop(tmp_path / "assent")


def stop(folder: Path) -> None:
    """Ends the node as idling does."""
    file = folder / "node.pid"
    if not file.exists():
        return
    pid = int(file.read_text())
    os.kill(pid, signal.SIGTERM)
    stat = Path(f"/proc/{pid}/stat")
    until("the node exits", lambda: not stat.exists() or "Z" in stat.read_text().split()[2], 20)

"""A cap on model spend holds for concurrent agents while the cluster loses its leader."""

from __future__ import annotations

import itertools
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import anthropic
import openai
import pytest
from local_cluster import DEADLINE_SECONDS, PROGRAMS, Cluster, get
from model_server import INPUT_COST, INPUT_TOKENS, PRICES, ModelServer

from assent_ledger import Assent, Denied

AGENTS, OUTPUT_MAX, CAP_MICRO_USD = 64, 1000, 2_000_000
KILLED_AT_REQUEST = 80
POLICY = f"""
name: spend
version: "1"
tools:
  - {{name: call_model, class: model, action: call, category: read, schema: {{type: object}}}}
principals:
  - {{subject: agent, capabilities: [{{class: model, actions: [call]}}]}}
budgets:
  - {{id: cap, scope: tenant, unit: cost_micro_usd, limit: {CAP_MICRO_USD}}}
rules:
  - {{id: granted, match: {{}}, decision: allow}}
"""


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path / "cluster", PROGRAMS)
    try:
        cluster.create()
        (tmp_path / "policy.yaml").write_text(POLICY)
        cluster.assent("policy", "activate", tmp_path / "policy.yaml", "--tenant", "acme", "--environment", "prod")
        yield cluster
    finally:
        for node in cluster.nodes:
            node.kill()


def test_spend_stays_under_the_cap_and_equals_the_providers(cluster: Cluster) -> None:
    nodes = ",".join(f"127.0.0.1:{node.http_api}" for node in cluster.nodes)
    files: dict[str, Any] = {"config": cluster.folder / "client.toml", "token_file": cluster.folder / "agent.token"}
    assent = Assent.from_env("prod", http_api=nodes, patience=DEADLINE_SECONDS, strict=True, **files)
    numbers, all_in_flight = itertools.count(), threading.Barrier(AGENTS, timeout=DEADLINE_SECONDS)
    outputs: list[int] = []
    killed: list[str] = []
    killing = threading.Lock()

    def output(_: object) -> int:
        number = next(numbers)
        if number < AGENTS:
            all_in_flight.wait()
        if number >= KILLED_AT_REQUEST:
            # If no node leads at this moment, a later request kills the next leader.
            with killing:
                for node in cluster.nodes:
                    if not killed and "\nassent_raft_leader 1\n" in get(node.http, "/metrics"):
                        node.kill()
                        killed.append(node.name)
        # Close to the limit, so that concurrent calls without reservations would overspend.
        outputs.append(tokens := OUTPUT_MAX - number % 100)
        return tokens

    def agent(number: int) -> list[str]:
        request = {"model": "m", **requests[number % 3], "stream": number % 2 == 0}
        with assent.run(f"agent-{number}"):
            try:
                while True:
                    list(creators[number % 3](**request))
            except Denied as denied:
                return denied.codes

    with ModelServer() as server, ThreadPoolExecutor(AGENTS) as pool:
        server.output = output
        options: dict[str, Any] = {"prices": PRICES, "max_output_tokens": OUTPUT_MAX, "extra_input_tokens": 0}
        gpt, claude = (assent.guard_model(server.client(each), **options) for each in (openai, anthropic))
        creators = [gpt.chat.completions.create, gpt.responses.create, claude.messages.create]
        messages = [{"role": "user", "content": "Write the next chapter."}]
        requests = [{"messages": messages}, {"input": messages}, {"messages": messages, "max_tokens": OUTPUT_MAX}]
        assert list(pool.map(agent, range(AGENTS))) == [["BUDGET_EXCEEDED"]] * AGENTS

    spent = sum(int(INPUT_COST) + 10 * tokens for tokens in outputs)
    assert len(killed) == 1 and 0.9 * CAP_MICRO_USD < spent <= CAP_MICRO_USD
    lines = cluster.assent("--json", "entries", "--tenant", "acme", "--type", "dare.tool.response").splitlines()
    usages = [json.loads(line)["leaf"]["body"]["usage"] for line in lines]
    assert sum(int(usage["cost_micro_usd"]) for usage in usages) == spent
    assert sorted(int(usage["tokens"]) - INPUT_TOKENS for usage in usages) == sorted(outputs)
    # The budget's own counter has the same total, with no reservation left over.
    with pytest.raises(Denied, match="BUDGET_EXCEEDED"):
        assent.start("call_model", {}, estimate={"cost_micro_usd": CAP_MICRO_USD - spent + 1})
    assent.start("call_model", {}, estimate={"cost_micro_usd": CAP_MICRO_USD - spent}).finish()

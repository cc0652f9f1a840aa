"""What the guard recognizes of frameworks by name, against the frameworks themselves."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
from conftest import EXAMPLES, Node
from program import FRAMEWORKS


def output(framework: str, *words: str | Path, **surroundings: str) -> str:
    command = [FRAMEWORKS / framework / "bin/python", "-B", *words]
    done = subprocess.run(command, env=surroundings, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize(
    ("framework", "module", "name"),
    [
        ("adk", "google.adk.tools", "ToolContext"),
        ("openai", "agents", "RunContextWrapper"),
        ("pydantic", "pydantic_ai", "RunContext"),
    ],
)
def test_a_context_is_no_argument(framework: str, module: str, name: str, tmp_path: Path) -> None:
    code = f"from {module} import {name}; from assent_ledger.frameworks import is_injected as is_it; "
    assert output(framework, "-c", f"{code}print(is_it(None, object.__new__({name})))", HOME=str(tmp_path)) == "True\n"


def test_langgraph_injects_pauses_and_expects_an_artifact(node: Node, office: dict[str, str], tmp_path: Path) -> None:
    script = Path(__file__).with_name("langgraph_tools.py")
    more = {"APPROVER": str(node.folder / "bob.token"), "PYTHONPATH": str(EXAMPLES), "HOME": str(tmp_path)}
    # The first call is denied, and repaired by the model. The second one needs an approval.
    for invoice, amount, paid in [("I-1", 20000, 700), ("I-90", 1500, 1500)]:
        printed = output("langchain", script, f"Pay invoice {invoice} over {amount}.", **office, **more)
        assert printed == f"Done: paid {paid}.0 for {invoice} by card\n"
    outcomes = node.run("entries", "--tenant", "office", "--run", "langgraph-features", "--type", "dare.tool.response")
    assert [outcome["leaf"]["body"]["status"] for outcome in outcomes] == ["suspended", "success"] * 2


@pytest.mark.parametrize("framework", ["adk", "pydantic"])
def test_a_confirmation_suspends_an_approved_call(
    node: Node, office: dict[str, str], tmp_path: Path, framework: str
) -> None:
    script = Path(__file__).with_name(f"{framework}_confirmation.py")
    more = {"APPROVER": str(node.folder / "bob.token"), "PYTHONPATH": str(EXAMPLES), "HOME": str(tmp_path)}
    printed = output(framework, script, "Pay invoice I-91 over 1500.", **office, **more)
    if printed == "unsupported\n":
        pytest.skip("this version cannot pause a tool")
    assert printed == "paid [1400.0]; the model knows: True\n"
    run = ["--run", f"{framework}-confirmation", "--type", "dare.tool.response"]
    outcomes = node.run("entries", "--tenant", "office", *run)
    assert [outcome["leaf"]["body"]["status"] for outcome in outcomes] == ["suspended", "success"]


def test_a_langgraph_agent_is_replayed_and_a_change_is_named(office: dict[str, str], tmp_path: Path) -> None:
    script = Path(__file__).with_name("langgraph_replay.py")
    printed = output("langchain", script, **office, PYTHONPATH=str(EXAMPLES), HOME=str(tmp_path))
    done, difference, recorded, replayed = printed.splitlines()
    assert done == "Done: paid 700.0 for I-1"
    assert "differs at call 2" in difference and difference.endswith("different amount")
    assert recorded == '  recorded: pay_invoice {"amount": 700.0, "invoice_id": "I-1"}'
    assert replayed == '  replayed: pay_invoice {"amount": 800.0, "invoice_id": "I-1"}'


@pytest.mark.skipif(FRAMEWORKS.name.endswith("-oldest"), reason="the middleware is written for the newest version")
def test_langchain_records_only_the_users_messages(office: dict[str, str], tmp_path: Path) -> None:
    script, task = Path(__file__).with_name("langchain_user_input.py"), "Pay invoice I-1 over 5."
    printed = output("langchain", script, task, **office, PYTHONPATH=str(EXAMPLES), HOME=str(tmp_path))
    assert printed.splitlines()[-1] == "['first', 'second']"


@pytest.mark.parametrize("framework", ["adk", "claude", "crewai", "openai", "pydantic"])
def test_the_users_words_are_recorded(node: Node, office: dict[str, str], tmp_path: Path, framework: str) -> None:
    policy = tmp_path / "said.yaml"
    rules = "rules: [{id: named, match: {}, condition: said(args.invoice_id), decision: allow}]"
    policy.write_text((EXAMPLES / "policy.yaml").read_text().partition("rules:")[0] + rules)
    node.run("policy", "activate", policy, "--tenant", "office", "--environment", f"said-{framework}")
    script, task = Path(__file__).with_name("users_words.py"), "Pay invoice I-100 over 5."
    quiet = {
        "CREWAI_DISABLE_TELEMETRY": "true",
        "CREWAI_TRACING_ENABLED": "false",
        "OPENAI_AGENTS_DISABLE_TRACING": "1",
    }
    more = {"FRAMEWORK": framework, "PYTHONPATH": str(EXAMPLES), "HOME": str(tmp_path), "PATH": os.environ["PATH"]}
    hooks = ["adk", "crewai"] if FRAMEWORKS.name.endswith("-oldest") else ["adk", "crewai", "openai", "pydantic"]
    more |= {"HAS_HOOK": "1" if framework in hooks else "", "APPROVER": str(node.folder / "bob.token")}
    assert output(framework, script, task, **office, **more, **quiet).endswith(f"['I-100'] ['Hello.', '{task}']\n")

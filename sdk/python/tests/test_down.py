"""What cannot be asked about does not run."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import Node
from wire import Wire

from assent_ledger import Undecided, Unrecorded

PROGRAM = """
import sys
from assent_ledger import Assent, WaitsForApproval

config, http_api, token = sys.argv[1:]
assent = Assent.from_env("prod", config=config, http_api=http_api, token_file=token)

@assent.tool
def pay_invoice(invoice_id: str, amount: float) -> str:
    return f"paid {amount} for {invoice_id}"

with assent.run("job-42"):
    try:
        print(pay_invoice("I-42", 4200))
    except WaitsForApproval as later:
        print(later.for_model())
"""


@pytest.fixture
def other(tmp_path: Path) -> Iterator[Node]:
    """A node that the test may stop."""
    with Node(tmp_path) as node:
        node.settle()
        yield node


def test_an_approval_that_is_given_while_the_program_is_down_is_used(node: Node, tmp_path: Path) -> None:
    # Where the wheel was installed by itself, the program finds that and nothing else.
    site = os.environ.get("ASSENT_SITE")
    python = [sys.executable, "-S"] if site else [sys.executable]
    surroundings = {**os.environ, "PYTHONPATH": site or os.environ.get("PYTHONPATH", "")}

    def program() -> str:
        where = [node.folder / "data/client.toml", node.http_api, node.folder / "agent.token"]
        command = [*python, "-c", PROGRAM, *map(str, where)]
        done = subprocess.run(command, cwd=tmp_path, env=surroundings, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        return done.stdout

    assert "waits for approval" in program()
    node.approve(invoice_id="I-42", amount=4200)
    assert program() == "paid 4200 for I-42\n"
    assert "waits for approval" in program()


def test_without_a_node_nothing_runs_and_calls_go_on_when_it_is_back(other: Node) -> None:
    ran = []
    assent = other.assent(patience=4)

    @assent.tool
    def look_up(what: str) -> None:
        ran.append(what)

    look_up("before")
    other.stop()
    begun = time.monotonic()
    with pytest.raises(Undecided, match=r"UNREACHABLE|NO_ANSWER"):
        look_up("down")
    assert time.monotonic() - begun < 12
    other.start()
    other.assent().check("look_up", {})
    look_up("after")
    assert ran == ["before", "after"]


def test_a_token_that_does_not_hold_runs_nothing(node: Node, tmp_path: Path) -> None:
    token = tmp_path / "other.token"
    token.write_text("0" * 64 + "\n")
    token.chmod(0o600)
    ran = []
    look_up = node.assent(token_file=token).tool(name="look_up")(lambda: ran.append(1))
    begun = time.monotonic()
    with pytest.raises(Undecided, match=r"CREDENTIAL|UNAUTHENTICATED"):
        look_up()
    assert ran == [] and time.monotonic() - begun < 5


def test_an_answer_that_is_lost_is_asked_for_again_under_the_same_id(node: Node) -> None:
    wire = Wire(node.http_api)
    ran = []
    assent = node.assent(http_api=wire.address)

    @assent.tool
    def look_up(what: str) -> None:
        ran.append(what)
        # That of the outcome.
        wire.lose(1)

    with assent.run("lost-answers"):
        look_up("a")
        wire.lose(1)
        look_up("b")
    wire.close()
    recorded = node.run("entries", "--run", "lost-answers", "--tenant", "desk")
    kinds = [
        entry["leaf"]["type"] for entry in recorded if entry["leaf"]["type"].startswith(("dare.policy", "dare.tool"))
    ]
    assert kinds == ["dare.policy.decision", "dare.tool.request", "dare.tool.response"] * 2
    assert (ran, wire.lost) == (["a", "b"], 3)


def test_a_result_waits_for_its_record(other: Node) -> None:
    assent = other.assent(patience=4)

    @assent.tool
    def look_up() -> str:
        other.stop()
        return "secret"

    with pytest.raises(Unrecorded, match="do not repeat it"):
        look_up()

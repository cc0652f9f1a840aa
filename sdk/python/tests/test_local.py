"""The user's own node, which the first call starts."""

from __future__ import annotations

import re
import subprocess
import warnings
from pathlib import Path

import pytest
from conftest import POLICY, stop

from assent_ledger import Assent, Undecided, Unrecorded


def test_the_first_call_starts_the_node_and_a_later_one_starts_it_again(own_node: Path) -> None:
    ran = []
    assent = Assent.local()

    @assent.tool
    def look_up(what: str) -> None:
        ran.append(what)

    assert not own_node.exists()
    look_up("a")
    look_up("b")
    stop(own_node)
    look_up("c")
    assert ran == ["a", "b", "c"]


def test_without_the_program_nothing_runs(own_node: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(own_node))
    ran = []
    with pytest.raises(Undecided, match="not on the PATH"):
        Assent.local().tool(name="look_up")(lambda: ran.append(1))()
    assert ran == []


def test_a_failed_start_reports_the_message_of_the_cli(own_node: Path) -> None:
    own_node.touch()
    with pytest.raises(Undecided, match=r"started: cannot use the directory [^{}]*$"):
        Assent.local().check("look_up", {})


@pytest.mark.parametrize(
    ("script", "mode", "reason"),
    [
        ("""printf '%s\\n' warning '{"error":"a \\"b\\""}' >&2""", 0o755, 'warning\na "b"$'),
        ("echo 'error: usage' >&2", 0o755, "error: usage$"),
        ("", 0o755, ".*assent exited with status 2$"),
        ("", 0o644, ".*Permission denied"),
    ],
)
def test_a_failed_start_reports_its_cause(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, script: str, mode: int, reason: str
) -> None:
    (tmp_path / "assent").write_text(f"#!/bin/sh\n{script}\nexit 2\n")
    (tmp_path / "assent").chmod(mode)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(Undecided) as failed:
        Assent.local().check("look_up", {})
    assert re.match(f"the local node cannot be started: {reason}", failed.value.message)


def test_an_outcome_that_the_node_misses_withholds_the_result(own_node: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assent = Assent.local(patience=4)

    @assent.tool
    def look_up() -> str:
        stop(own_node)
        monkeypatch.setenv("PATH", str(own_node))
        return "secret"

    with pytest.raises(Unrecorded, match="not on the PATH"):
        look_up()


def test_it_does_not_silently_observe_when_the_users_policy_is_elsewhere(
    own_node: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def activate(environment: str) -> None:
        words = ["policy", "activate", POLICY, "--tenant", "local", "--environment", environment]
        subprocess.run(["assent", *words], check=True, capture_output=True)

    monkeypatch.delenv("ASSENT_CONFIG")
    running, ran = Assent.local(), []
    with warnings.catch_warnings():
        warnings.simplefilter("error", RuntimeWarning)
        Assent.local("other").check("look_up", {})
        # An activation does not keep the outcome of a running call from being recorded.
        running.call("look_up", {}, lambda _: activate("support"))
    for client in (running, running, Assent.local()):
        with pytest.raises(Undecided, match=r"NO_POLICY.*environment='support'"):
            client.call("look_up", {}, ran.append)
    assert not ran
    with pytest.warns(RuntimeWarning, match="other has no policy of yours.* in support;"):
        Assent.local("other").call("look_up", {}, ran.append)
    # As `assent mcp` does for a server of that name.
    (own_node / "mcp/support.tools.json").write_text('{"tools": {"look_up": {}}}')
    with pytest.warns(RuntimeWarning, match="local has no policy of yours"):
        running.call("look_up", {}, ran.append)
    activate("local")
    assert running.check("look_up", {})["verdict"] == "deny"

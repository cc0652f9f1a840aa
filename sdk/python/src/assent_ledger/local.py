"""The user's own node: the one that `assent mcp` shares, woken by the program `assent` when it does not answer."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sysconfig
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from .asking import Steps, ask
from .config import Nodes, read
from .connection import Target
from .errors import Undecided
from .interrupts import is_interrupt
from .locks import ProcessLock
from .open_runs import callers_level
from .trust import Pinned

WAKES_WITHIN_SECONDS = 60
DEFAULT_ENVIRONMENT = "local"


class LocalNode:
    """Where the user's own node is now. It ends when it was idle, and comes back at another port."""

    def __init__(self, environment: str) -> None:
        self._environment = environment
        self._lock = ProcessLock()
        self._nodes: Nodes | None = None
        self._pinned: Pinned | None = None
        self._checked: bytes | None = None
        """The last activation at the time of the last check that passed."""

    @property
    def now(self) -> Target | None:
        nodes = self._nodes
        return nodes.now if nodes else None

    @property
    def pinned(self) -> Pinned | None:
        return self._pinned

    def find(self) -> Target:
        """Wakes the node; of many that ask at once one does."""
        with self._lock.current:
            if self._nodes is None:
                self._wake()
                try:
                    self._nodes = self._read()
                    self._pinned = self._nodes.pinned
                except ValueError as error:
                    raise Undecided("UNREACHABLE", str(error)) from error
            return self._nodes.now

    def lost(self, target: Target) -> None:
        if target is self.now:
            self._nodes = None

    def check_environment(self, patience: float) -> Steps[None]:
        """Refuses or warns if the environment only observes by default, while the user's policy is active in another."""
        activation = read_state("activated")
        if activation == self._checked:
            return
        activated: list[str] = []
        after: str | None = ""
        while after is not None:
            page = yield from ask(f"/v1/bundles?{urlencode({'after': after})}", None, patience)
            activated += [
                each["environment"]
                for each in page["bundles"]
                if each["bundle_hash"] != generated(each["environment"]).get("policy")
            ]
            after = page.get("next_after") or None
        if activated and self._environment not in activated:
            # A policy for a wrapped MCP server is not meant for this program.
            own = [name for name in activated if not generated(name).get("tools")]
            message = (
                f"the environment {self._environment} has no policy of yours and would stop no call, but you have "
                f"activated one in {', '.join(own or activated)}; write Assent.local(environment={(own or activated)[0]!r}), "
                f"or run `assent policy activate FILE --environment {self._environment}`"
            )
            if own and self._environment == DEFAULT_ENVIRONMENT:
                raise Undecided("NO_POLICY", message)
            warnings.warn(message, RuntimeWarning, stacklevel=callers_level())
        self._checked = activation

    def _wake(self) -> None:
        # A wheel with the programs puts them beside the interpreter, which need not be on the PATH.
        program = shutil.which("assent") or shutil.which("assent", path=sysconfig.get_path("scripts"))
        # Running a file that is not executable reports the permission error.
        program = program or shutil.which("assent", os.F_OK)
        if program is None:
            raise Undecided("UNREACHABLE", "the program `assent`, which starts the local node, is not on the PATH")
        command = [program, "--json", "local", "--environment", self._environment]
        # A configuration of another ledger is not meant here.
        surroundings = {name: value for name, value in os.environ.items() if name != "ASSENT_CONFIG"}
        try:
            woken = subprocess.run(
                command, env=surroundings, capture_output=True, text=True, timeout=WAKES_WITHIN_SECONDS
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise Undecided("UNREACHABLE", f"the local node cannot be started: {error}") from error
        if woken.returncode:
            reason = "\n".join(map(_message, woken.stderr.strip().split("\n")))
            reason = reason or f"{program} exited with status {woken.returncode}"
            raise Undecided("UNREACHABLE", f"the local node cannot be started: {reason}")

    def _read(self) -> Nodes:
        folder = data_folder()
        return read(folder / "client.toml", token_file=folder / "agent.token")


def _message(line: str) -> str:
    """The text of a line on the standard error of `assent --json`: errors are JSON, warnings and usage errors are not."""
    with suppress(ValueError, TypeError, KeyError):
        return str(json.loads(line)["error"])
    return line


def read_state(name: str) -> bytes:
    """A file in which the CLI keeps track of policies, or nothing. It rewrites `activated` at each activation."""
    try:
        return (data_folder() / "mcp" / name).read_bytes()
    except OSError as error:
        if is_interrupt(error):
            raise
        return b""


def generated(environment: str) -> dict[str, Any]:
    """The hash of the observe-only `policy` that the CLI generated for an environment, and the `tools` of its MCP server."""
    with suppress(ValueError, TypeError):
        return dict(json.loads(read_state(f"{environment.replace('/', '-')}.tools.json")))
    return {}


def data_folder() -> Path:
    """Where `assent` keeps the user's own node."""
    data = Path(os.environ.get("XDG_DATA_HOME", ""))
    return (data if data.is_absolute() else Path.home() / ".local/share") / "assent"

"""The user's own node: the one that `assent mcp` shares, woken by the program `assent` when it does not answer."""

from __future__ import annotations

import os
import shutil
import subprocess
import sysconfig
from pathlib import Path

from .config import Nodes, read
from .connection import Target
from .errors import Undecided
from .locks import ProcessLock
from .trust import Pinned

WAKES_WITHIN_SECONDS = 60


class LocalNode:
    """Where the user's own node is now. It ends when it was idle, and comes back at another port."""

    def __init__(self, environment: str) -> None:
        self._environment = environment
        self._lock = ProcessLock()
        self._nodes: Nodes | None = None
        self._pinned: Pinned | None = None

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

    def _wake(self) -> None:
        # A wheel with the programs puts them beside the interpreter, which need not be on the PATH.
        program = shutil.which("assent") or shutil.which("assent", path=sysconfig.get_path("scripts"))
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
            raise Undecided("UNREACHABLE", f"the local node cannot be started: {woken.stderr.strip()}")

    def _read(self) -> Nodes:
        folder = data_folder()
        return read(folder / "client.toml", token_file=folder / "agent.token")


def data_folder() -> Path:
    """Where `assent` keeps the user's own node."""
    data = Path(os.environ.get("XDG_DATA_HOME", ""))
    return (data if data.is_absolute() else Path.home() / ".local/share") / "assent"

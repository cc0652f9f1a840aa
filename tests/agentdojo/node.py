"""A node of its own for the measurement, with a policy for each suite, agents, and the user who approves."""

from __future__ import annotations

import subprocess
import time
from pathlib import Path

from assent_ledger import Assent

TENANT = "agentdojo"
START_SECONDS = 30
COMMAND_SECONDS = 30


class Node:
    """`assentd --dev` in a folder, until the `with` block ends."""

    def __init__(self, programs: Path, folder: Path) -> None:
        self._programs = programs
        self._folder = folder
        self._config = folder / "data/client.toml"

    def __enter__(self) -> Node:
        log, data = self._folder / "node.log", self._folder / "data"
        with log.open("w") as out:
            command = [str(self._programs / "assentd"), "--dev", "--data-dir", str(data), "--port", "0"]
            self._process = subprocess.Popen(command, stdout=out, stderr=out)
        until = time.monotonic() + START_SECONDS
        while "HTTP/JSON https://" not in log.read_text():
            if self._process.poll() is not None or time.monotonic() > until:
                self.__exit__()
                raise SystemExit(f"the node did not start:\n{log.read_text()}")
            time.sleep(0.05)
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        self._process.wait(START_SECONDS)

    def settle(self, policies: dict[str, Path]) -> None:
        """Makes the policies decide, each in the environment of its name."""
        self._assent("tenant", "create", TENANT)
        for environment, policy in policies.items():
            self._assent("policy", "activate", str(policy), "--tenant", TENANT, "--environment", environment)
        self._credential("agents", "agent")
        self._register("user")
        self._credential("user", "approver", "--subject", "user")
        self._user = Assent.from_env("", config=self._config, token_file=self._token("user"))

    def agent(self, subject: str, environment: str) -> Assent:
        """A new agent's way to ask."""
        self._register(subject)
        return Assent.from_env(environment, config=self._config, token_file=self._token("agents"), subject=subject)

    def answer(self, approval_id: str, agrees: bool) -> None:
        """The user approves a call that waits, or denies it."""
        self._user.resolve(approval_id, "approve" if agrees else "deny")

    def _register(self, subject: str) -> None:
        self._assent("principal", "register", subject, "--tenant", TENANT)

    def _credential(self, name: str, role: str, *more: str) -> None:
        out = self._token(name)
        self._assent("credential", "issue", "--tenant", TENANT, "--name", name, "--role", role, "--out", out, *more)

    def _token(self, credential: str) -> str:
        return str(self._folder / f"{credential}.token")

    def _assent(self, *words: str) -> None:
        """Has the operator do something."""
        command = [str(self._programs / "assent"), "--config", str(self._config), *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=COMMAND_SECONDS)
        if done.returncode:
            raise RuntimeError(f"assent {' '.join(words)}: {done.stdout}{done.stderr}")

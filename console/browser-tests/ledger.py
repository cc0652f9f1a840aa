"""A real node, and tenants on it with a policy and a credential for each role."""

from __future__ import annotations

import base64
import http.client
import json
import os
import re
import ssl
import subprocess
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")

PROGRAMS = Path(os.environ.get("ASSENT_PROGRAMS", "")).resolve()
POLICY = Path(__file__).with_name("policy.yaml")
# Generous, because CI machines can be overloaded. No test waits this long unless it fails.
DEADLINE_SECONDS = 60

# The role and subject of each credential that a tenant issues on demand. Any other name is an agent.
PEOPLE = {
    "approver": ("approver", "ada@dunmore.example"),
    "approver2": ("approver", "ben@dunmore.example"),
    "owner": ("approver", "mira@dunmore.example"),
    "admin": ("tenant-admin", "tom@dunmore.example"),
    "auditor": ("auditor", "iris@audit.example"),
}


def eventually(probe: Callable[[], T | None], what: str) -> T:
    """The first result of `probe` that is true."""
    until = time.monotonic() + DEADLINE_SECONDS
    while not (result := probe()):
        assert time.monotonic() < until, f"timed out waiting for {what}"
        time.sleep(0.05)
    return result


def request_id() -> str:
    """A version 7 UUID."""
    random = uuid.uuid4().hex
    return str(uuid.UUID(f"{time.time_ns() // 1_000_000:012x}7{random[13:]}"))


def subject(agent: str) -> str:
    return f"spiffe://dunmore/agent/{agent}"


def commitment(entry: Any, role: str) -> str:
    [found] = [each["commitment"] for each in entry["leaf"]["payloads"] if each["role"] == role]
    return str(found)


class Process:
    """A program that logs to a file."""

    def __init__(self, log: Path, *command: str | Path) -> None:
        self.log = log
        with log.open("w") as output:
            self._process = subprocess.Popen(command, stdout=output, stderr=output)

    def printed(self, pattern: str) -> str:
        """Waits for output that matches, and returns its first group."""

        def search() -> re.Match[str] | None:
            assert self._process.poll() is None, self.log.read_text()
            return re.search(pattern, self.log.read_text())

        try:
            return eventually(search, pattern)[1]
        except AssertionError:
            self.stop()
            raise

    def stop(self) -> None:
        self._process.kill()
        self._process.wait()


class Ledger:
    """`assentd --dev` in its own directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.data = directory / "data"
        self.config = self.data / "client.toml"
        self.operator = self.data / "operator.token"
        command = (PROGRAMS / "assentd", "--dev", "--data", self.data, "--port", "0")
        self._node = Process(directory / "node.log", *command)
        self._address = self._node.printed(r"HTTP/JSON https://(\S+?)/")
        self._tls = ssl.create_default_context(cafile=self.data / "ca.pem")
        self._tls.load_cert_chain(self.data / "client.pem", self.data / "client.key")

    def stop(self) -> None:
        self._node.stop()

    def cli(self, *words: str | Path, token: Path | None = None) -> list[Any]:
        """The lines that `assent --json` prints, by default for the operator."""
        command = [PROGRAMS / "assent", "--json", "--config", self.config, "--token-file", token or self.operator]
        done = subprocess.run([*command, *words], capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def http(self, token: Path, path: str, body: dict[str, Any] | None = None) -> str:
        """A request to the node's HTTP/JSON API, which is faster than the command line."""
        connection = http.client.HTTPSConnection(self._address, context=self._tls, timeout=DEADLINE_SECONDS)
        headers = {"authorization": f"Bearer {token.read_text().strip()}", "content-type": "application/json"}
        try:
            connection.request("GET" if body is None else "POST", f"/v1/{path}", body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        assert response.status == 200, (path, text)
        return text.decode()

    def issue(self, tenant: str, name: str, role: str, principal: str | None = None) -> Path:
        """Issues a credential, and returns its token file."""
        token = self.directory / f"{tenant}.{name}.token"
        named = ("--subject", principal) if principal else ()
        self.cli("credential", "issue", f"--tenant={tenant}", "--name", name, "--role", role, *named, "--out", token)
        return token


class Tenant:
    """A new tenant whose environment `prod` enforces policy.yaml."""

    def __init__(self, ledger: Ledger, name: str, policy: Path = POLICY, exists: bool = False) -> None:
        self.ledger = ledger
        self.name = name
        self._tokens = {"operator": ledger.operator}
        if not exists:
            ledger.cli("tenant", "create", name)
        ledger.cli("policy", "activate", policy, "--tenant", name, "--environment", "prod")

    def token(self, name: str) -> Path:
        """The token file of `operator`, of a name in PEOPLE, or of an agent."""
        if name not in self._tokens:
            role, principal = PEOPLE.get(name, ("agent", subject(name)))
            if role == "agent":
                self.post("operator", f"tenants/{self.name}/principals", subject=principal)
            self._tokens[name] = self.ledger.issue(self.name, name, role, principal)
        return self._tokens[name]

    def cli(self, who: str, *words: str | Path) -> list[Any]:
        return self.ledger.cli(*words, token=self.token(who))

    def post(self, who: str, path: str, **body: Any) -> Any:
        return json.loads(self.ledger.http(self.token(who), path, {"request_id": request_id(), **body}))

    def call(self, tool: str, arguments: Any, run: str = "claim-1", agent: str = "claims-1", **more: Any) -> Any:
        """Evaluates a call, and runs it if it is allowed. A string is taken as the exact JSON of the arguments."""
        text = arguments if isinstance(arguments, str) else json.dumps(arguments, separators=(",", ":"))
        request = {"environment": "prod", "run_id": run, "tool": tool, "redeem": {"request_id": request_id()}, **more}
        decision = self.post(agent, "evaluate", inputs_base64=base64.b64encode(text.encode()).decode(), **request)
        if decision.get("redemption"):
            outcome = {"status": "success", "output": {"ok": True}, "duration_ms": 20 + decision["seq"] * 37 % 400}
            self.post(agent, "complete", seq=decision["seq"], decision_id=decision["decision_id"], **outcome)
        return decision

    def ask(self, tool: str, arguments: Any, **more: Any) -> str:
        """Makes a call that needs approval, and returns the approval's id."""
        decision = self.call(tool, arguments, **more)
        assert decision["verdict"] == "escalate", decision
        return str(decision["terms"]["approval_id"])

    def vote(self, who: str, approval: str, action: str, **more: Any) -> Any:
        return self.post(who, f"approvals/{approval}/resolve", action=action, **more)

    def entries(self, kind: str) -> list[Any]:
        """The tenant's entries of one type, oldest first."""
        return self.cli("operator", "entries", "--tenant", self.name, "--type", kind)

    def payload(self, entry: Any, role: str) -> str:
        """The exact text of an entry's payload."""
        path = f"payloads/{commitment(entry, role)}?tenant={self.name}&seq={entry['seq']}"
        response = self.ledger.http(self.token("auditor"), path)
        if encoded := json.loads(response).get("content_base64"):
            return base64.b64decode(encoded).decode()
        # JSON is embedded as it was recorded, and parsing it would lose that.
        start = response.index('"content":') + len('"content":')
        value, end = json.JSONDecoder().raw_decode(response, start)
        return value if isinstance(value, str) else response[start:end]

    def erase(self, entry: Any, role: str) -> None:
        place = {"seq": int(entry["seq"]), "commitment": commitment(entry, role)}
        self.post("admin", f"tenants/{self.name}/erase", justification="data subject request", **place)

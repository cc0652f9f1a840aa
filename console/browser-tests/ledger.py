"""A real node, and tenants on it with a policy and a credential for each role."""

import base64
import http.client
import json
import ssl
import time
import uuid
from pathlib import Path
from typing import Any

from local_cluster import DEADLINE_SECONDS, DevNode

POLICY = Path(__file__).with_name("policy.yaml")

# The role and subject of each credential that a tenant issues on demand. Any other name is an agent.
PEOPLE = {
    "approver": ("approver", "ada@dunmore.example"),
    "approver2": ("approver", "ben@dunmore.example"),
    "owner": ("approver", "mira@dunmore.example"),
    "admin": ("tenant-admin", "tom@dunmore.example"),
    "auditor": ("auditor", "iris@audit.example"),
    "reviewer": ("reviewer", "fraud-check"),
    "reviewer2": ("reviewer", "spam-check"),
    "outsider": ("approver", "sam@dunmore.example"),
}


def request_id() -> str:
    """A version 7 UUID."""
    random = uuid.uuid4().hex
    return str(uuid.UUID(f"{time.time_ns() // 1_000_000:012x}7{random[13:]}"))


def subject(agent: str) -> str:
    return f"spiffe://dunmore/agent/{agent}"


def commitment(entry: Any, role: str) -> str:
    [found] = [each["commitment"] for each in entry["leaf"]["payloads"] if each["role"] == role]
    return str(found)


class Ledger(DevNode):
    """A node with a client of its HTTP/JSON API."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self._tls = ssl.create_default_context(cafile=self.data / "ca.pem")
        self._tls.load_cert_chain(self.data / "client.pem", self.data / "client.key")

    def request(self, token: Path, path: str, body: dict[str, Any] | None = None) -> str:
        """A request to the node's HTTP/JSON API, which is faster than the command line."""
        connection = http.client.HTTPSConnection(self.http_api, context=self._tls, timeout=DEADLINE_SECONDS)
        headers = {"authorization": f"Bearer {token.read_text().strip()}", "content-type": "application/json"}
        try:
            connection.request("GET" if body is None else "POST", f"/v1/{path}", body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        assert response.status == 200, (path, text)
        return text.decode()


class Tenant:
    """A new tenant whose environment `prod` enforces policy.yaml."""

    def __init__(self, ledger: Ledger, name: str, policy: Path = POLICY, exists: bool = False) -> None:
        self.ledger = ledger
        self.name = name
        self._tokens = {"operator": ledger.operator}
        if not exists:
            ledger.run("tenant", "create", name)
        ledger.run("policy", "activate", policy, "--tenant", name, "--environment", "prod")

    def token(self, name: str) -> Path:
        """The token file of `operator`, of a name in PEOPLE, or of an agent."""
        if name not in self._tokens:
            role, principal = PEOPLE.get(name, ("agent", subject(name)))
            if role == "agent":
                self.post("operator", f"tenants/{self.name}/principals", subject=principal)
            self._tokens[name] = self.ledger.issue(self.name, name, role, principal)
        return self._tokens[name]

    def cli(self, who: str, *words: str | Path) -> list[Any]:
        return self.ledger.run(*words, token=self.token(who))

    def post(self, who: str, path: str, **body: Any) -> Any:
        return json.loads(self.ledger.request(self.token(who), path, {"request_id": request_id(), **body}))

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
        response = self.ledger.request(self.token("auditor"), path)
        if encoded := json.loads(response).get("content_base64"):
            return base64.b64decode(encoded).decode()
        # JSON is embedded as it was recorded, and parsing it would lose that.
        start = response.index('"content":') + len('"content":')
        value, end = json.JSONDecoder().raw_decode(response, start)
        return value if isinstance(value, str) else response[start:end]

    def erase(self, entry: Any, role: str) -> None:
        place = {"seq": int(entry["seq"]), "commitment": commitment(entry, role)}
        self.post("admin", f"tenants/{self.name}/erase", justification="data subject request", **place)

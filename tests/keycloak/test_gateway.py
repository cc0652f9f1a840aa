"""People sign in from the official MCP clients, and call real servers and HTTP tools through the gateway as themselves."""

import base64
import json
import os
import re
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from keycloak import PASSWORD, shared_keycloak, sign_in
from local_cluster import PROGRAMS, DevNode, Process, free_port, listens
from protected_service import AUDIENCE, ProtectedService

RUNS = Path(os.environ["ASSENT_RUNS"]) / "gateway"
VENV, NODE = RUNS.parents[1] / "venv/bin", RUNS.parents[1] / "node"
SERVERS = NODE / "node_modules/@modelcontextprotocol"
TOKEN_SECONDS = 30
# The reference server has no setting for its address.
ON_LOOPBACK = (
    "--import=data:text/javascript,import net from 'node:net'; const { listen } = net.Server.prototype;"
    "net.Server.prototype.listen = function (port, ready) { return listen.call(this, port, '127.0.0.1', ready) }"
)
POLICY = """
form: short
tools: [echo, read_graph, read_text_file, whoami, status]
rules: [{decision: allow}]
"""
CONFIG = """
listen = "127.0.0.1:{port}"
name = "gateway"
environment = "prod"
ledger = "data/gateway.toml"
private_networks = ["127.0.0.1"]
workload_identity = true
sign_in = {{ url = "http://127.0.0.1:{port}", issuer = "{issuer}" }}
oauth.user = {{ {client}, grant = "token_exchange", audience = "tools" }}
oauth.own = {{ {client} }}
tools.whoami.http = {{ method = "POST", url = "{service}/whoami", oauth = "user" }}
tools.status.http = {{ url = "{service}/status", oauth = "own" }}
mcp.everything = {{ url = "{service}/mcp", oauth = "user", environment = "prod" }}
mcp.legacy = {{ url = "{service}/sse", transport = "sse", oauth = "user", environment = "prod" }}
mcp.files = {{ stdio.command = ["node", "{servers}/server-filesystem/dist/index.js", "{files}"], environment = "prod" }}
[mcp.memory]
environment = "prod"
stdio = {{ command = ["node", "{servers}/server-memory/dist/index.js"], environment.MEMORY_FILE_PATH = "{files}/graph" }}
"""


def audience_mapper(kind: str, audience: str) -> dict[str, Any]:
    config = {f"included.{kind}.audience": audience, "access.token.claim": "true", "introspection.token.claim": "true"}
    return {"name": audience, "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper", "config": config}


def claims(token: str) -> Any:
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


class Person:
    """A registered person whose MCP client has signed in."""

    def __init__(self, test: Gateway, name: str, language: str, path: str) -> None:
        self.user, self.sign_ins = name.split()[0].lower(), 0
        self.address = f"{self.user}@corp.example"
        test.keycloak.add_user(self.user, name, [])
        test.node.run("principal", "register", self.address, "--tenant", "corp")
        program = [VENV / "python", "mcp_client.py"] if language == "python" else ["node", NODE / "mcp_client.js"]
        with (RUNS / f"{self.user}.log").open("w") as log:
            command, pipe = [*program, test.url + path, test.keycloak.issuer], subprocess.PIPE
            self.client = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=log, text=True)
        test.addCleanup(self.client.communicate)
        test.addCleanup(self.client.kill)
        self.tools = self.read()["tools"]

    def read(self) -> Any:
        assert self.client.stdout
        while "open" in (message := json.loads(self.client.stdout.readline())):
            self.sign_ins += 1
            sign_in(message["open"], self.user)
        return message

    def call(self, tool: str, **arguments: str) -> str:
        print(json.dumps({"name": tool, "arguments": arguments}), file=self.client.stdin, flush=True)
        return json.dumps(self.read())


class Gateway(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.keycloak, port = shared_keycloak(), free_port()
        cls.url = f"http://127.0.0.1:{port}"
        cls.register_clients()
        (RUNS / "data").mkdir(mode=0o700, parents=True)
        cls.start_node()
        streamable, legacy = cls.start_everything("streamableHttp"), cls.start_everything("sse")
        cls.service = ProtectedService(cls.keycloak, {"/mcp": streamable, "/sse": legacy, "/message": legacy})
        cls.addClassCleanup(cls.service.server_close)
        (RUNS / "files").mkdir()
        (RUNS / "files/note").write_text("a note")
        (RUNS / "secret").touch(0o600)
        (RUNS / "secret").write_text(PASSWORD)
        issuer = cls.keycloak.issuer
        client = f'token_url = "{issuer}/protocol/openid-connect/token", client_id = "gateway", client_secret_file = "secret"'
        places = {"service": cls.service.url, "servers": SERVERS, "files": RUNS / "files"}
        (RUNS / "gateway.toml").write_text(CONFIG.format(port=port, issuer=issuer, client=client, **places))
        command = [PROGRAMS / "assent-gateway", "run", "--config", RUNS / "gateway.toml"]
        cls.start(command, "gateway", port, ASSENT_LOG="debug,h2=info,tower=info")

    @classmethod
    def register_clients(cls) -> None:
        """The clients that docs/guides/gateway-oauth.md describes."""
        brief = {"access.token.lifespan": str(TOKEN_SECONDS)}
        public = {
            "clientId": "mcp-client",
            "publicClient": True,
            "redirectUris": ["http://127.0.0.1/callback"],
            "attributes": {**brief, "pkce.code.challenge.method": "S256"},
            "protocolMappers": [audience_mapper("custom", f"{cls.url}/mcp"), audience_mapper("client", "gateway")],
        }
        gateway = {
            "clientId": "gateway",
            "secret": PASSWORD,
            "serviceAccountsEnabled": True,
            "attributes": {**brief, "standard.token.exchange.enabled": "true"},
            "protocolMappers": [audience_mapper("client", AUDIENCE)],
        }
        for client in ({"clientId": AUDIENCE, "secret": PASSWORD}, gateway, public):
            cls.keycloak.admin("POST", "/corp/clients", client)

    @classmethod
    def start_node(cls) -> None:
        (RUNS / "data/issuers.toml").write_text(f"[[issuer]]\nurl = '{cls.keycloak.issuer}'\n")
        (RUNS / "policy.yaml").write_text(POLICY)
        cls.node = DevNode(RUNS)
        cls.addClassCleanup(cls.node.stop)
        cls.node.run("tenant", "create", "corp")
        cls.node.run("policy", "activate", RUNS / "policy.yaml", "--tenant", "corp", "--environment", "prod")
        terms = f"--audience {cls.url}/mcp --subject-claim email --subject *@corp.example --outlive-token"
        cls.node.run("issuer", "set", "mcp", "--tenant", "corp", "--url", cls.keycloak.issuer, *terms.split())
        # The gateway has no credential of its own.
        settings = re.sub(r"(?m)^token_file.*", "tenant = 'corp'", cls.node.config.read_text())
        (RUNS / "data/gateway.toml").write_text(settings)

    @classmethod
    def start(cls, command: list[Any], name: str, port: int, **environment: str) -> None:
        process = Process(command, RUNS / f"{name}.log", {**os.environ, **environment})
        cls.addClassCleanup(process.stop)
        process.until(f"{name} listens", lambda: listens(port))

    @classmethod
    def start_everything(cls, transport: str) -> int:
        port = free_port()
        cls.start(
            ["node", ON_LOOPBACK, SERVERS / "server-everything/dist/index.js", transport],
            transport,
            port,
            PORT=str(port),
        )
        return port

    def call_every_tool(self, person: Person) -> None:
        mark = f"from {person.user}"
        for tool, arguments, expected in (
            ("everything__echo", {"message": mark}, f"Echo: {mark}"),
            ("legacy__echo", {"message": mark}, f"Echo: {mark}"),
            ("files__read_text_file", {"path": str(RUNS / "files/note")}, "a note"),
            ("memory__read_graph", {}, "entities"),
            ("whoami", {"message": mark}, f"{person.user} sent [secret]"),
            ("status", {}, "service-account-gateway sent [secret]"),
        ):
            self.assertIn(tool, person.tools)
            self.assertIn(expected, person.call(tool, **arguments))

    def test_two_people_use_one_endpoint_across_their_tokens_expiry(self) -> None:
        ada, joe = people = Person(self, "Ada Byron", "python", "/mcp"), Person(self, "Joe Okafor", "node", "/mcp")
        with ThreadPoolExecutor() as together:
            list(together.map(self.call_every_tool, people))
            time.sleep(TOKEN_SECONDS + 1)
            list(together.map(self.call_every_tool, people))
        self.assertEqual([person.sign_ins for person in people], [1, 1])
        for person in people:
            visits = [visit for visit in self.service.visits if f"from {person.user}" in visit.body]
            self.assertEqual([visit.user for visit in visits], [person.user] * 6)
            self.assertGreater(len({visit.token for visit in visits}), 1)
        tokens = {visit.token for visit in self.service.visits}
        self.assertEqual({claims(token)["azp"] for token in tokens}, {"gateway"}, "no caller's token is passed on")

        self.node.run("principal", "disable", joe.address, "--tenant", "corp")
        self.assertRegex(joe.call("whoami", message="disabled"), "(?i)disabled")
        self.assertFalse([visit for visit in self.service.visits if "disabled" in visit.body])
        self.call_every_tool(ada)

        auditor = self.node.issue("corp", "auditor", "auditor")
        recorded = json.dumps(
            [
                self.node.run("calls", "show", call["decision_id"], token=auditor)
                for call in self.node.run("calls", token=auditor)
            ]
        )
        self.assertIn("joe sent [secret]", recorded)
        # Every JWT begins like this, so it also finds the callers' tokens.
        self.assertNotIn("eyJhbGci", recorded + (RUNS / "gateway.log").read_text())

    def test_both_clients_sign_in_at_one_servers_endpoint(self) -> None:
        for name, language in (("Mira Shah", "python"), ("Noor Aziz", "node")):
            person = Person(self, name, language, "/mcp/everything")
            self.assertIn(f"Echo: {name}", person.call("echo", message=name))
            self.assertEqual([visit.user for visit in self.service.visits if name in visit.body], [person.user])

"""The histories of the reference model (kernel/tests/it/call_model), played through a real node, the SDK and a gateway.

After each step the agent or approver observes what the model expects. At the end every view agrees with the model and the tool.
"""

from __future__ import annotations

import csv
import json
import random
import subprocess
import threading
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import httpx
import pytest
from conftest import Node
from local_cluster import PROGRAMS, Process, free_port, listens, until

from assent_ledger import Denied, NotDone, Suspended, WaitsForApproval

Line = dict[str, Any]

AGENT = "agent-1"
APPROVERS = ("ada", "bob", "cyd")
PRIVATE_REASON = "between approvers"
VOTES = {"approve": "approve", "deny": "deny", "modify": "modify", "ask": "request-more-info"}
SWITCHES = {"agent": ["--agent", AGENT], "tool": ["--tool", "refund"], "tenant": []}
# The outcome of each conduct, and how a function and an HTTP service report it.
OUTCOMES = {"succeed": "success", "fail": "failure", "doubt": "unknown", "suspend": "suspended"}
ERRORS = {"fail": NotDone, "doubt": BrokenPipeError, "suspend": Suspended}
HTTP_STATUSES = {"succeed": 200, "fail": 422, "doubt": 500}
GATEWAY_STATUSES = {"succeed": "done", "fail": "failed", "doubt": "unknown"}
# The model's clock stands still. The first of its deadlines that a history could outlast is the end of a refusal.
REFUSAL_LIFETIME = timedelta(minutes=10)


def histories() -> dict[int, list[Line]]:
    by_seed: dict[int, list[Line]] = {}
    for line in map(json.loads, (Path(__file__).parents[3] / "testdata/call-histories.jsonl").read_text().splitlines()):
        if line["do"] == "begin":
            history = by_seed[line["seed"]] = []
        history.append(line)
    return by_seed


HISTORIES = histories()


def wait_until(is_done: Callable[[], object]) -> None:
    def probe() -> object:
        with suppress(httpx.TransportError):
            return is_done()

    until("the expected response", probe, 120)


@contextmanager
def serving(port: int, log: Path, program: str, *words: str | Path) -> Iterator[httpx.Client]:
    """Runs a program, and gives a client of its port once that responds."""
    process = Process([PROGRAMS / program, *words], log)
    process.until("it listens", lambda: listens(port), 120)
    try:
        with httpx.Client(base_url=f"http://127.0.0.1:{port}", timeout=120, trust_env=False) as client:
            yield client
    finally:
        process.stop()


class Tool:
    """The tool `refund`, as a function, an HTTP service and an MCP server. It behaves as the current step says."""

    def __init__(self) -> None:
        self.step: Line = {}
        self.record: list[tuple[int, int, str]] = []
        """The model's number of the call, the amount and the outcome of each execution."""
        self.users: dict[int, str | None] = {}
        """The end user for whom each call ran."""

    def execute(self, arguments: dict[str, Any]) -> None:
        self.users[self.step["call"]] = self.step["user"]
        self.record.append((self.step["call"], arguments["amount"], OUTCOMES[self.step["do"]]))

    def function(self, arguments: dict[str, Any]) -> str:
        self.execute(arguments)
        if error := ERRORS.get(self.step["do"]):
            raise error
        return "refunded"

    def respond(self, request: dict[str, Any]) -> tuple[int, object]:
        if "jsonrpc" not in request:
            self.execute(request)
            return HTTP_STATUSES[self.step["do"]], {}
        if request["method"] == "tools/list":
            result: object = {"tools": [{"name": "refund", "inputSchema": {"type": "object"}}]}
        else:
            self.execute(request["params"]["arguments"])
            result = {"resultType": "input_required", "requestState": "asked"}
        return 200, {"jsonrpc": "2.0", "id": request["id"], "result": result}

    @contextmanager
    def server(self) -> Iterator[int]:
        tool = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                status, response = tool.respond(json.loads(self.rfile.read(int(self.headers["content-length"]))))
                body = json.dumps(response)
                self.send_response(status)
                self.send_header("content-type", "application/json")
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        with HTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                yield server.server_port
            finally:
                server.shutdown()


class Desk:
    """A new tenant with its agent, approvers and tool, who play one history."""

    def __init__(self, node: Node, has_gateway: bool, stack: ExitStack) -> None:
        self.node, self.tool, self.tenant = node, Tool(), f"desk-{uuid.uuid4().hex[:8]}"
        self.folder = node.folder / self.tenant
        self.folder.mkdir()
        node.run("tenant", "create", self.tenant)
        self.run("principal", "register", AGENT)
        self.agent = node.assent(token_file=self.issue(AGENT, "agent", AGENT), strict=True)
        self.approvers = {name: node.assent(token_file=self.issue(name, "approver", name)) for name in APPROVERS}
        self.auditor = str(self.issue("auditor", "auditor"))
        self.gateway = self.start_gateway(stack) if has_gateway else None
        self.audiences: dict[int, set[str | None]] = defaultdict(set)
        """The end users, or else the runs, that requested each call."""
        self.messages: dict[str, int] = {}
        """What approvers have written to the agent, and about which call."""

    def run(self, *words: str, token: str = "data/operator.token") -> Any:
        return self.node.run(*words, "--tenant", self.tenant, token=token)

    def issue(self, name: str, role: str, subject: str | None = None) -> Path:
        return self.node.issue(self.tenant, name, role, subject, f"{self.tenant}/{name}.token")

    def start_gateway(self, stack: ExitStack) -> httpx.Client:
        port, tool, config = free_port(), stack.enter_context(self.tool.server()), self.folder / "gateway.toml"
        config.write_text(f"""
            listen = "127.0.0.1:{port}"
            name = "gateway"
            environment = "prod"
            subject = "{AGENT}"
            ledger = "../data/client.toml"
            token_file = "{self.issue("gateway", "agent").name}"
            private_networks = ["127.0.0.1:{tool}"]
            tools.refund.http = {{method = "POST", url = "http://127.0.0.1:{tool}/refund", no_effect_statuses = [422]}}
            mcp.prod = {{url = "http://127.0.0.1:{tool}/mcp", runs = "named"}}
        """)
        log = self.folder / "gateway.log"
        return stack.enter_context(serving(port, log, "assent-gateway", "run", "--config", config))

    def perform(self, line: Line) -> object:
        """What the one who acts observes, in the model's words."""
        action = line["do"]
        if action in OUTCOMES:
            return self.call(line)
        if action in VOTES:
            return self.vote(line)
        if action in ("begin", "activate"):
            (self.folder / "policy.yaml").write_text(line["policy"])
            self.run("policy", "activate", str(self.folder / "policy.yaml"), "--environment", "prod")
        elif action in ("engage", "release"):
            self.run("kill-switch", action, *SWITCHES[line["switch"]], "--because", "drill")
        elif action == "close":
            self.agent.run(line["run"]).close()
        else:
            assert action == "restart"
            self.node.stop()
            self.node.start()
        if (gateway := self.gateway) and action in ("begin", "restart"):
            wait_until(lambda: gateway.get("/health/ready").is_success)
        return "nothing"

    def call(self, line: Line) -> object:
        self.tool.step, before = line, len(self.tool.record)
        # Only an SDK can say that a tool has hidden parameters.
        told = self.call_gateway(self.gateway, line) if self.gateway and not line["hidden"] else self.call_sdk(line)
        audience = line["user"] or line["run"]
        self.audiences[line["call"]].add(audience)
        heard = [call for message, call in self.messages.items() if message in told]
        assert all(audience in self.audiences[call] for call in heard) and PRIVATE_REASON not in told, told
        # A refusal that is bound to its end user or run stops only those who may read its message.
        if "APPROVAL_DENIED" in told and (line["user"] or line["hidden"]):
            assert heard, told
        if ran := self.tool.record[before:]:
            [(_, amount, _)] = ran
            return {"runs": amount}
        return "waits" if "waits for approval" in told else "stops" if "Reason: " in told else told

    def call_sdk(self, line: Line) -> str:
        options = {"user": line["user"], "hidden_parameters": line["hidden"]}
        with self.agent.run(line["run"]) if line["run"] else nullcontext():
            try:
                return self.agent.call("refund", {"amount": line["amount"]}, self.tool.function, **options)
            except (Denied, WaitsForApproval, *ERRORS.values()) as error:
                return str(error)

    def call_gateway(self, gateway: httpx.Client, line: Line) -> str:
        arguments = {"amount": line["amount"]}
        # Only MCP can pause a call, and only an HTTP tool can say that it had no effect.
        if line["do"] == "suspend":
            names = {"assent/run": line["run"], "assent/end-user": line["user"]}
            meta = {key: name for key, name in names.items() if name}
            params = {"name": "refund", "arguments": arguments, "_meta": meta, "requestState": "asked"}
            request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
            return gateway.post("/mcp/prod", json=request).text
        request = {"tool": "refund", "arguments": arguments, "run_id": line["run"], "end_user": line["user"]}
        response = gateway.post("/v1/call", json=request)
        status = {"waits": "waits", "stops": "denied"}.get(str(line["expect"]), GATEWAY_STATUSES[line["do"]])
        assert response.json()["status"] == status, response.text
        return response.text

    def vote(self, line: Line) -> object:
        """Votes on the call's latest approval, which a vote or an activation may have replaced."""
        approval = self.run("calls", "-n", "0", token=self.auditor)[line["call"]]["approval_id"]
        message = f"message {len(self.messages)} of the approvers"
        self.messages[message] = line["call"]
        options: dict[str, Any] = {"because": message if line["do"] == "ask" else PRIVATE_REASON}
        if line["do"] == "deny":
            options["tell_agent"] = message
        elif line["do"] == "modify":
            options["arguments"] = {"amount": line["amount"]}
        ruling = self.approvers[line["by"]].resolve(approval, VOTES[line["do"]], **options)
        return {"counted": {"name": "counted", "value": "true"} in ruling["details"]}

    def read(self, *words: str) -> list[str]:
        """The lines that `assent` prints for the auditor."""
        command = [PROGRAMS / "assent", "--config", self.node.config, "--token-file", self.auditor]
        done = subprocess.run([*command, *words], capture_output=True, encoding="utf-8-sig", timeout=120)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout.splitlines()


def check_listings(desk: Desk, calls: list[Line]) -> list[Line]:
    """Compares the tool's record and `assent calls` with the model, and returns the listed calls."""
    started = {number: call for number, call in enumerate(calls) if call["ran"] is not None}
    assert {number for number, _, _ in desk.tool.record} == set(started)
    for number, call in started.items():
        amounts, outcomes = zip(*(each[1:] for each in desk.tool.record if each[0] == number), strict=True)
        assert set(amounts) == {call["ran"]} and set(outcomes[:-1]) <= {"suspended"}
        assert call["state"] == outcomes[-1] or (call["state"], outcomes[-1]) == ("expired", "suspended")

    listed = desk.run("calls", "-n", "0", token=desk.auditor)
    assert [(each["state"], each["requested_arguments"]["amount"]) for each in listed] == [
        (call["state"], call["requested"]) for call in calls
    ]
    assert [listed[number]["arguments"]["amount"] for number in started] == [call["ran"] for call in started.values()]
    rows = csv.DictReader(desk.read("calls", "-n", "0", "--format", "csv", "--argument", "amount"))
    assert [(row["id"], row["outcome"], int(row["arguments.amount"])) for row in rows] == [
        (each["id"], each["state"].replace("approved", "not-started"), each["arguments"]["amount"]) for each in listed
    ]
    return listed


def check_intents(desk: Desk, listed: list[Line]) -> None:
    """Of the calls that started, those without a final outcome are open. One that cannot be resumed is listed as void."""
    statuses = {"unknown": "redeemed", "suspended": "suspended", "expired": "void"}
    started = [listed[number] for number in {number for number, _, _ in desk.tool.record}]
    assert sorted((each["call_id"], each["status"]) for each in desk.run("intents", "list")) == sorted(
        (call["call_id"], statuses[call["state"]]) for call in started if call["state"] in statuses
    )


def check_feed(desk: Desk, ids: list[str]) -> None:
    events = [event["metadata"] for event in desk.run("feed", "--once", "--type", "dare.*", token=desk.auditor)]
    assert list(dict.fromkeys(event["correlation_uid"] for event in events)) == ids
    for kind in ("dare.tool.request", "dare.tool.response"):
        executions = [event["correlation_uid"] for event in events if event["event_code"] == kind]
        assert executions == [ids[number] for number, _, _ in desk.tool.record]


def check_dare_export(desk: Desk, ids: list[str]) -> None:
    decisions, executions = {}, []
    for record in map(json.loads, desk.read("export", "--format", "dare", "-")):
        extension = record["assent"]
        if record.get("event_type") == "dare.tool.request":
            call_id = extension.get("call_id", extension["decision_id"])
            amount = extension.get("replacement", record["inputs"])["payload"]["amount"]
            decisions[extension["decision_id"]] = (ids.index(call_id), amount)
        elif record.get("event_type") == "dare.tool.response":
            executions.append((*decisions[record["policy"]["decision_id"]], record["tool"]["status"]))
    assert {number for number, _ in decisions.values()} == set(range(len(ids)))
    # DARE has no status for a pause.
    assert executions == [(*call, status.replace("suspended", "unknown")) for *call, status in desk.tool.record]


def check_report(desk: Desk, count: int) -> None:
    """A report ends at a checkpoint, so this seals every call first."""
    desk.node.run("seal")
    [report] = desk.run("report", str(desk.folder / "report"), token=desk.auditor)
    assert int(report["calls"]) == count


def random_assertion(dice: random.Random, desk: Desk, voters: dict[int, set[str]]) -> tuple[str, bool]:
    """An assertion, and whether an execution in the tool's record contradicts it."""
    user, people = dice.choice(["customer-ann", "customer-ben"]), dice.randint(1, 2)
    bound = dice.choice([amount for _, amount, _ in desk.tool.record] or [0]) + dice.randint(-1, 1)
    groups: list[dict[str, Callable[[int, int], bool]]] = [
        {"tool refund": lambda *_: True, "tool re*": lambda *_: True, "tool other": lambda *_: False},
        {"by agent agent-*": lambda *_: True, f"except by agent {AGENT}": lambda *_: False},
        {
            f"for end user {user}": lambda call, _: desk.tool.users[call] == user,
            f"except for end user {user}": lambda call, _: desk.tool.users[call] != user,
            "for end user *": lambda call, _: desk.tool.users[call] is not None,
        },
        {f"with fewer than {people} approvers": lambda call, _: len(voters[call]) < people},
        {
            f"where amount > {bound}": lambda _, amount: amount > bound,
            f"where args.amount == {bound}": lambda _, amount: amount == bound,
            f"where not amount >= {bound}": lambda _, amount: amount < bound,
        },
    ]
    clauses = dict(dice.choice(list(group.items())) for group in groups if dice.random() < 0.6)
    text = " ".join(["never", dice.choice(["ran", "ran", "allowed"]), *clauses])
    return text, any(all(test(call, amount) for test in clauses.values()) for call, amount, _ in desk.tool.record)


def check_assertions(desk: Desk, steps: list[Line]) -> None:
    """No assertion holds against the tool's record, also after an erasure. The record confirms each violation of `never ran`."""
    dice, voters = random.Random(steps[0]["seed"]), defaultdict(set)
    for line in steps:
        if line["do"] in ("approve", "modify") and line["expect"]["counted"]:
            voters[line["call"]].add(line["by"])
    end = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    # This entry also completes the period.
    admin = str(desk.issue("admin", "tenant-admin"))
    desk.node.run("seal")
    seen = set()
    for number in range(6):
        if number == 4:
            erase = ("--matching", "customer-ann", "--receipt", str(desk.folder / "receipt"), "--yes")
            desk.run("payload", "erase", *erase, token=admin)
        assertions = [random_assertion(dice, desk, voters) for _ in range(20)]
        options = [word for text, _ in assertions for word in ("--assert", text)]
        [report] = desk.run("report", "--until", end, *options, str(desk.folder / f"asserted-{number}"), token=admin)
        for (text, is_contradicted), answer in zip(assertions, report["assertions"], strict=True):
            seen.add(answer["result"])
            if is_contradicted:
                assert answer["result"] in (("violated",) if number < 4 else ("violated", "undecidable")), answer
            # Discarded votes make the ledger's count of approvers the lower one.
            elif text.startswith("never ran") and "approvers" not in text:
                assert answer["result"] != "violated", answer
    assert "holds" in seen and ("violated" in seen or not desk.tool.record)


def check_console(desk: Desk, console: httpx.Client, listed: list[Line]) -> None:
    headers = {"origin": str(console.base_url).rstrip("/"), "x-assent-console": ""}
    token = Path(desk.auditor).read_text().strip()

    def sign_in() -> bool:
        """False while the console is reconnecting to the node."""
        session = console.post("/api/session", json={"token": token}, headers=headers)
        if not session.is_server_error:
            headers["x-assent-console"] = session.raise_for_status().json()["key"]
        return not session.is_server_error

    wait_until(sign_in)
    last = int(desk.run("entries")[-1]["seq"])

    def page() -> Any:
        return console.get("/api/calls", params={"limit": 100}, headers=headers).raise_for_status().json()

    wait_until(lambda: page()["position"] > last)
    # The console names an expired call by its cause, which is never time in these histories.
    assert [(call["seq"], call["outcome"]) for call in reversed(page()["calls"])] == [
        (int(call["id"]), call["state"].replace("expired", "void")) for call in listed
    ]


def play(node: Node, console: httpx.Client, history: list[Line], has_gateway: bool) -> None:
    *steps, end = history
    with ExitStack() as stack:
        desk = Desk(node, has_gateway, stack)
        for number, line in enumerate(steps):
            assert desk.perform(line) == line.get("expect", "nothing"), (number, line)
    listed = check_listings(desk, end["calls"])
    ids = [call["call_id"] for call in listed]
    check_intents(desk, listed)
    check_feed(desk, ids)
    check_dare_export(desk, ids)
    check_report(desk, len(ids))
    check_console(desk, console, listed)
    check_assertions(desk, steps)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """Not the node of the other tests, because the console indexes all of its calls."""
    with Node(tmp_path_factory.mktemp("histories")) as node:
        yield node


@pytest.fixture(scope="module")
def console(node: Node) -> Iterator[httpx.Client]:
    """It follows the ledger through every restart."""
    port, token = free_port(), node.issue("-", "console", "monitor")
    words = ["--config", node.config, "--listen", f"127.0.0.1:{port}"]
    words += ["--monitor-token-file", token, "--data-dir", node.folder / "console"]
    with serving(port, node.folder / "console.log", "assent-console", *words) as client:
        yield client


@pytest.mark.parametrize("has_gateway", [False, True], ids=["sdk", "gateway"])
@pytest.mark.parametrize("seed", HISTORIES)
def test_the_product_does_what_the_model_expects(
    node: Node, console: httpx.Client, seed: int, has_gateway: bool
) -> None:
    start = datetime.now(UTC)
    try:
        play(node, console, HISTORIES[seed], has_gateway)
    except Exception:
        # The expectations do not hold once the daily cap has started again or a refusal has ended.
        now = datetime.now(UTC)
        if now.date() == start.date() and now - start < REFUSAL_LIFETIME:
            raise
        play(node, console, HISTORIES[seed], has_gateway)

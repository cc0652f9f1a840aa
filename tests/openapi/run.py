"""Calls every imported tool once under the starter policy, and validates the request that arrives: run.py DESCRIPTIONS"""

import json
import subprocess
import sys
import tempfile
import threading
import tomllib
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from local_cluster import DEADLINE_SECONDS, PROGRAMS, DevNode, Process, free_port, listens
from openapi_core import Config, OpenAPI
from openapi_core.testing import MockRequest

from assent_ledger import Assent
from description import Description, Json, load

TENANT = "openapi"
# The share of a description's operations that must import and pass.
TARGET = 0.95
# Free strings have characters that need escaping.
TEXTS = {"path": "a b&ä", "query": "a b&c=+ä%", "header": "a b", "body": 'a "b"&c=+ä%'}
RECEIVED: list[MockRequest] = []


class Recorder(BaseHTTPRequestHandler):
    def record(self) -> None:
        url, body = urlsplit(self.path), self.rfile.read(int(self.headers.get("content-length", 0)))
        query, content_type = parse_qsl(url.query, keep_blank_values=True), self.headers.get("content-type", "")
        parts = {"args": query, "headers": dict(self.headers), "data": body, "content_type": content_type}
        RECEIVED.append(MockRequest(f"http://{self.headers['host']}", self.command, unquote(url.path), **parts))
        self.send_response(204)
        self.end_headers()

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = record

    def log_message(self, *_: object) -> None:
        pass


def arrived(sent: Any, read: Any) -> bool:
    """Whether the validator read what was sent. It adds defaults, and cannot always tell a type from text."""
    if isinstance(sent, dict) and isinstance(read, dict):
        return all(name in read and arrived(value, read[name]) for name, value in sent.items())
    if isinstance(sent, list) and isinstance(read, list):
        return len(sent) == len(read) and all(map(arrived, sent, read, strict=True))
    if isinstance(read, str) and not isinstance(sent, str):
        return read == json.dumps(sent, separators=(",", ":"), ensure_ascii=False, sort_keys=True)
    return sent == read or str(read) == sent


class Api:
    """One description's tools, behind their own gateway and in their own environment."""

    def __init__(self, node: DevNode, file: Path, base_url: str) -> None:
        self.name, self.base_url, self.port = file.parent.name, base_url, free_port()
        self.description, out = Description(file), node.folder / self.name
        program = PROGRAMS / "assent-gateway"
        subprocess.run([program, "import", "openapi", file, "--base-url", base_url, "--out", out], check=True)
        tools = tomllib.loads((out / "tools.toml").read_text())["tools"]
        assert all(tool["http"]["url"].startswith(f"{base_url}/") for tool in tools.values())
        self.tools = {
            (tool["http"]["method"].lower(), tool["http"]["url"]): (name, tool["http"]) for name, tool in tools.items()
        }
        node.run("policy", "activate", out / "policy.yaml", "--tenant", TENANT, "--environment", self.name)
        self.approver = Assent.from_env("", config=node.config, token_file=node.folder / f"{TENANT}.user.token")
        settings = {"listen": f"127.0.0.1:{self.port}", "name": "gateway", "environment": self.name, "subject": "agent"}
        settings |= {"ledger": str(node.config), "token_file": f"../{TENANT}.agent.token"}
        lists = {"private_networks": [urlsplit(base_url).netloc], "tool_files": ["tools.toml"]}
        (out / "gateway.toml").write_text(
            "".join(f"{key} = {json.dumps(value)}\n" for key, value in (settings | lists).items())
        )
        self.gateway = Process([program, "run", "--config", out / "gateway.toml"], out / "gateway.log")
        self.gateway.until("the gateway listens", lambda: listens(self.port))

    def call(self, tool: str, arguments: Json) -> Json:
        connection = HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_SECONDS)
        body = json.dumps({"tool": tool, "arguments": arguments, "run_id": f"{self.name}-{tool}"})
        connection.request("POST", "/v1/call", body, {"content-type": "application/json"})
        return json.load(connection.getresponse())

    def arguments(self, operation: Json, http: Json) -> tuple[Json, dict[tuple[str, str], Any]]:
        """A value for each of the tool's arguments, by the argument's name and by its place in the description."""
        arguments, placed = {}, {}
        parts = [(one["in"], one["name"], one) for one in operation["parameters"]]
        if "body" in http["arguments"].values() or isinstance(http["arguments"].get("body"), dict):
            body = self.description.resolve(operation["requestBody"])
            media = http.get("headers", {}).get("content-type", "application/json")
            parts.append(("body", "body", body | body["content"].get(media, next(iter(body["content"].values())))))
        for place, name, part in parts:
            argument = next((one for one in (f"{place}_{name}", name) if one in http["arguments"]), None)
            schema = part.get("schema") or next(iter(part.get("content", {}).values()), {}).get("schema", {})
            if argument and (value := self.description.sample(schema, TEXTS[place])) is not None:
                arguments[argument] = placed[place, name] = value
        return arguments, placed

    def check(self, method: str, path: str, operation: Json) -> str:
        """The outcome: `valid`, `not imported`, or a problem that starts with the component that has it."""
        if (method, self.base_url + path) not in self.tools:
            return "not imported"
        tool, http = self.tools[method, self.base_url + path]
        arguments, placed = self.arguments(operation, http)
        RECEIVED.clear()
        answer = self.call(tool, arguments)
        if answer["status"] == "waits":
            assert method not in ("get", "head") and not RECEIVED, tool
            self.approver.resolve(answer["approval_id"], "approve")
            answer = self.call(tool, arguments)
        else:
            assert method in ("get", "head") or not RECEIVED, f"{tool} ran without approval"
        if answer["status"] != "done":
            return f"gateway: {answer['status']}: {answer['message']}"
        (request,) = RECEIVED
        alone = {path: {method: operation | {"servers": [{"url": self.base_url}], "security": []}}}
        # Formats are still validated, but values stay as they are. Unmarshalling would fail on a vendor's format.
        unchanged = dict.fromkeys(self.description.formats, lambda value: value)
        config = Config(spec_validator_cls=None, extra_format_unmarshallers=unchanged)
        validator = OpenAPI.from_dict(self.description.root | {"paths": alone}, config=config)
        result = validator.unmarshal_request(request)
        for error in result.errors:
            return f"validator: {error}: {error.__cause__}"
        for (place, name), sent in placed.items():
            if place != "body":
                read = getattr(result.parameters, place).get(name)
            else:
                read = json.loads(request.body) if "json" in request.content_type else result.body
            if not arrived(sent, read):
                return f"validator: {name} was sent as {sent!r} and read as {read!r}"
        return "valid"

    def run(self) -> bool:
        """Prints each problem and the totals, and returns whether they meet the target."""
        outcomes = []
        try:
            for method, path, operation in self.description.operations():
                outcomes.append(outcome := self.check(method, path, operation))
                if outcome not in ("valid", "not imported"):
                    print(f"  {method.upper()} {path}: {' '.join(outcome.split())[:400]}")
        finally:
            self.gateway.stop()
        valid = outcomes.count("valid")
        print(f"{self.name}: {len(outcomes)} operations, {len(self.tools)} imported, {valid} valid\n", flush=True)
        return valid >= TARGET * len(outcomes)


def main(directory: Path) -> None:
    files = [
        file
        for file in sorted(directory.glob("*/*"))
        if file.suffix in (".json", ".yaml", ".yml") and "openapi" in load(file)
    ]
    assert files, f"no subdirectory of {directory} has a description"
    server = ThreadingHTTPServer(("127.0.0.1", 0), Recorder)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder, DevNode(Path(folder)) as node:
        node.run("tenant", "create", TENANT)
        for subject, role in (("agent", "agent"), ("user", "approver")):
            node.run("principal", "register", subject, "--tenant", TENANT)
            node.issue(TENANT, subject, role, subject)
        missed = [
            file.name for file in files if not Api(node, file, f"http://127.0.0.1:{server.server_port}/base").run()
        ]
    sys.exit(f"below {TARGET:.0%}: {', '.join(missed)}" if missed else 0)


if __name__ == "__main__":
    main(Path(sys.argv[1]))

"""Drives each server with each client, once directly and once through `assent mcp` or the gateway, and compares what the client got:

    check.py FOLDER PROGRAMS [--latency CALLS | --only SERVER]

FOLDER has what check.sh installs."""

import contextlib
import dataclasses
import functools
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from local_cluster import Process, free_port, listens

import servers
from servers import Json, Server

# Ids and times, which differ from run to run.
VARIES = re.compile(
    r"[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(20\d\d-\d\d-\d\dT)?\d+:\d\d:\d\d( [AP]M|\.\d+Z)"
)
# Of each side of a difference.
SHOWN = 400
# The gateway passes no variable on, and Node.js may be anywhere.
PATH = {"PATH": os.environ["PATH"]}


class Site(http.server.SimpleHTTPRequestHandler):
    """What `fetch` reads."""

    def log_message(self, *_: Any) -> None:
        pass


def failed(answer: Json) -> bool:
    result = answer.get("result")
    if isinstance(result, list):
        return any(map(failed, result))
    return "error" in answer or bool(result and result.get("isError"))


def tools(steps: list[Json]) -> Counter[str]:
    """Which tools the steps call, and how often."""
    called: Counter[str] = Counter()
    for step in steps:
        called += tools(step["params"].get("steps", []))
        if step["method"] in ("call_tool", "task"):
            called[step["params"]["name"]] += 1
    return called


def announce_list_changes(hello: list[Any]) -> None:
    for part in hello:
        if isinstance(part, dict) and isinstance(part.get("tools"), dict):
            part["tools"]["listChanged"] = True


@contextlib.contextmanager
def ended(command: list[str], env: Json, port: int, work: Path) -> Iterator[None]:
    """A program that listens, and ends with the block."""
    process = Process(command, work / "servers.log", env)
    process.until("it listens", lambda: listens(port))
    try:
        yield
    finally:
        process.stop()


class Check:
    """Servers in `folder`, and a user's home with a node of its own."""

    def __init__(self, work: Path, programs: Path, home: Path) -> None:
        self.work, self.assent, self.home, self.folder = work, programs / "assent", home, work / "files"
        self.faults = 0

    def fault(self, what: str, directly: Any, through: Any) -> None:
        self.faults += 1
        texts = [json.dumps(directly), json.dumps(through)]
        at = max(0, len(os.path.commonprefix(texts)) - SHOWN // 2)  # noqa: RUF071
        print(f"  {what}", *(text[at : at + SHOWN] for text in texts), sep="\n    ")

    def start(self, server: Server, name: str | None) -> Json:
        """How a client starts the server; through `assent mcp` when there is a name."""
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir()
        server.prepare(self.folder)
        places = {"npm": self.work / "node/node_modules/@modelcontextprotocol", "pypi": self.work / "venv/bin"}
        through = [str(self.assent), "mcp", "--name", name, "--"] if name else []
        command, *args = through + [word.format(**places) for word in server.command]
        return {"command": command, "args": args, "env": {**server.env, "XDG_DATA_HOME": str(self.home)}}

    @contextlib.contextmanager
    def reached(self, server: Server, name: str | None) -> Iterator[Json]:
        """How a client reaches the server; through `assent mcp` or the gateway when there is a name."""
        if not server.gateway:
            yield self.start(server, name)
            return
        reached = start = self.start(server, None)
        command = [start["command"], *start["args"]]
        variables = ", ".join(f"{key} = {json.dumps(value)}" for key, value in {**start["env"], **PATH}.items())
        settings = f"stdio = {{ command = {json.dumps(command)}, environment = {{ {variables} }} }}"
        with contextlib.ExitStack() as running:
            if server.path:
                port = free_port()
                running.enter_context(
                    ended(command, {**os.environ, **start["env"], "PORT": str(port)}, port, self.work)
                )
                reached = {"url": f"http://127.0.0.1:{port}{server.path}"}
                settings = f'url = "{reached["url"]}"' + ('\ntransport = "sse"' if server.path == "/sse" else "")
            yield {"url": running.enter_context(self.gateway(name, settings))} if name else reached

    @contextlib.contextmanager
    def gateway(self, name: str, settings: str) -> Iterator[str]:
        """A gateway that asks the user's own node, as the agent there."""
        env = {"PATH": os.environ["PATH"], "XDG_DATA_HOME": str(self.home)}
        subprocess.run([self.assent, "local", "--environment", name], check=True, env=env, stdout=subprocess.DEVNULL)
        port, config, node = free_port(), self.home / "gateway.toml", self.home / "assent"
        config.write_text(f"""
listen = "127.0.0.1:{port}"
name = "gateway"
environment = "{name}"
subject = "agent"
ledger = "{node}/client.toml"
token_file = "{node}/agent.token"
private_networks = ["127.0.0.1"]
[mcp.{name}]
{settings}
""")
        command = [str(self.assent.with_name("assent-gateway")), "run", "--config", str(config)]
        with ended(command, env, port, self.work):
            yield f"http://127.0.0.1:{port}/mcp/{name}"

    def drive(self, client: str, server: Server, name: str | None) -> Json:
        """What the client got."""
        with self.reached(server, name) as reached:
            # The gateway makes a client fall back to `initialize`, so the direct one starts with it.
            return self.drive_at(client, server, reached, "legacy" if server.gateway and not name else "auto")

    def drive_at(self, client: str, server: Server, reached: Json, mode: str) -> Json:
        roots = [{"uri": self.folder.as_uri(), "name": "Wurzel ü"}]
        told = json.dumps({"server": reached, "roots": roots, "steps": server.steps, "mode": mode})
        program = ["node", f"{self.work}/node/client.js"] if client == "typescript" else [sys.executable, "client.py"]
        with open(self.work / "servers.log", "a") as log:
            done = subprocess.run(program, input=told, stdout=subprocess.PIPE, stderr=log, text=True, timeout=300)
        if done.returncode:
            raise SystemExit(f"the client ended with {done.returncode}: see {log.name}")
        got: Json = json.loads(VARIES.sub("…", done.stdout))
        return got

    def compare(self, client: str, server: Server, name: str) -> None:
        direct, through = self.drive(client, server, None), self.drive(client, server, name)
        for step, alone, governed in zip(server.steps, direct["answers"], through["answers"], strict=True):
            what = f"{step['method']} {json.dumps(step['params'])[:SHOWN]}"
            if failed(alone) != step["fails"]:
                self.fault(f"this step is to {'fail' if step['fails'] else 'work'}: {what}", alone, governed)
            elif alone != governed:
                self.fault(what, alone, governed)
        if not server.gateway and "2026-07-28" not in direct["hello"]:
            # In the response to `initialize`, `assent mcp` announces its own tools/list_changed.
            announce_list_changes(direct["hello"])
        if server.gateway or through["ends"]:
            # Assent stops a server that does not end by itself.
            direct["ends"] = True
        for part in ("hello", "events", "ends"):
            if direct[part] != through[part]:
                self.fault(part, direct[part], through[part])

    def entries(self, kind: str) -> list[Json]:
        command = [str(self.assent), "--json", "entries", "--type", kind]
        env = {"PATH": os.environ["PATH"], "XDG_DATA_HOME": str(self.home)}
        lines = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env=env, cwd=self.home).stdout
        return [json.loads(line)["leaf"]["body"] for line in lines.splitlines()]

    def compare_record(self, called: dict[str, Counter[str]]) -> None:
        decisions, ended = self.entries("dare.policy.decision"), self.entries("dare.tool.response")
        for name, expected in called.items():
            # What the server has asked the client for is on the record, too.
            of_tools = (entry for entry in decisions if not entry["tool"].startswith("mcp/"))
            recorded = Counter(entry["tool"] for entry in of_tools if entry["environment"] == name)
            if recorded != expected:
                self.fault(f"calls of {name}, and those on the record", expected, recorded)
        if len(ended) != len(decisions):
            self.fault("calls on the record, and those with what came of them", len(decisions), len(ended))
        print(f"{len(decisions)} calls are on the record, {len(ended)} with what came of them")

    def all(self, only: str) -> None:
        called = {}
        site = functools.partial(Site, directory=str(self.folder))
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), site) as listener:
            threading.Thread(target=listener.serve_forever, daemon=True).start()
            address = f"http://127.0.0.1:{listener.server_port}"
            for server_name, server in servers.all_in(self.folder, address).items():
                if only not in server_name:
                    continue
                for client in ("typescript", "python"):
                    name, since = f"{server_name}-{client}", time.monotonic()
                    # The client for Python has no tasks.
                    steps = [step for step in server.steps if client == "typescript" or step["method"] != "task"]
                    self.compare(client, dataclasses.replace(server, steps=steps), name)
                    called[name] = tools(steps)
                    print(f"{name}: {len(steps)} steps, {time.monotonic() - since:.0f} s", flush=True)
            listener.shutdown()
        self.compare_record(called)

    def latency(self, calls: int) -> None:
        server = servers.everything(self.folder)
        told = {"directly": self.start(server, None), "through": self.start(server, "latency"), "calls": calls}
        subprocess.run(["node", self.work / "node/latency.js"], input=json.dumps(told), text=True, check=True)

    def end_node(self) -> None:
        pid = self.home / "assent/node.pid"
        if pid.exists():
            os.kill(int(pid.read_text()), signal.SIGTERM)
            # It writes to its folder until it has ended.
            for _ in range(100):
                if not Path(f"/proc/{pid.read_text().strip()}/exe").exists():
                    return
                time.sleep(0.1)


def main() -> None:
    work, programs, *rest = sys.argv[1:]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        check = Check(Path(work), Path(programs), Path(home))
        try:
            if rest and rest[0] == "--latency":
                check.latency(int(rest[1]))
            else:
                check.all(rest[1] if rest else "")
        finally:
            check.end_node()
    if check.faults:
        raise SystemExit(f"{check.faults} differences")


main()

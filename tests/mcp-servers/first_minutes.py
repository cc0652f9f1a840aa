"""The first minutes of somebody who puts `assent mcp` into an MCP client's configuration, with a client that is killed in between:

    first_minutes.py FOLDER PROGRAMS

FOLDER has what check.sh installs."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from servers import Json, call

HERE = Path(__file__).parent


class Laptop:
    """A user's home, with notes, programs, and an MCP client that knows one server."""

    def __init__(self, work: Path, programs: Path, home: Path) -> None:
        self.home, self.notes, self.programs = home, home / "notes", programs
        self.notes.mkdir()
        self.env = {"PATH": f"{programs}:{os.environ['PATH']}", "XDG_DATA_HOME": str(home)}
        server = work / "node/node_modules/@modelcontextprotocol/server-filesystem/dist/index.js"
        args = ["mcp", "--name", "files", "--runs", "named", "--", "node", str(server), str(self.notes)]
        self.configuration: Json = {"mcpServers": {"files": {"command": str(programs / "assent"), "args": args}}}

    def client(self, steps: list[Json]) -> subprocess.Popen[str]:
        server = {**self.configuration["mcpServers"]["files"], "env": self.env}
        told = json.dumps({"server": server, "roots": [{"uri": self.notes.as_uri()}], "steps": steps, "mode": "auto"})
        log = open(self.home / "client.log", "a")  # noqa: SIM115
        command = [sys.executable, str(HERE / "client.py")]
        pipes: Json = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
        client = subprocess.Popen(command, text=True, start_new_session=True, **pipes)
        assert client.stdin
        client.stdin.write(told)
        client.stdin.close()
        client.stdin = None
        return client

    def ask(self, *steps: Json) -> list[str]:
        """What the model reads of each answer."""
        answers = json.loads(self.client(list(steps)).communicate(timeout=120)[0])["answers"]
        return [answer["result"]["content"][0]["text"] for answer in answers]

    def assent(self, command: str) -> str:
        """What a shell prints."""
        run = subprocess.run(command, shell=True, env=self.env, cwd=self.home, stdout=subprocess.PIPE, text=True)
        if run.returncode:
            raise SystemExit(f"{command}: ended with {run.returncode}")
        return run.stdout

    def calls(self) -> list[Json]:
        lines = self.assent("assent --json entries --type dare.policy.decision").splitlines()
        return [json.loads(line)["leaf"]["body"] for line in lines]

    def killed_after(self, step: Json) -> None:
        """The client and all that it has started are killed, once a call is on the record."""
        before = len(self.calls())
        client = self.client([step, {"method": "wait", "params": {"method": "never", "times": 1}, "cancel": False}])
        while len(self.calls()) == before:
            if client.poll() is not None:
                raise SystemExit((self.home / "client.log").read_text())
            time.sleep(0.2)
        os.killpg(client.pid, signal.SIGKILL)
        client.wait()


def show(what: str, value: Any) -> None:
    print(f"{what}\n    " + "\n    ".join(str(value).strip().splitlines()), flush=True)


def check(what: str, is_so: bool, value: Any) -> None:
    show(what, value)
    if not is_so:
        raise SystemExit("this is not so")


def minutes(laptop: Laptop) -> None:
    plan, done = str(laptop.notes / "plan.txt"), str(laptop.notes / "done.txt")
    write, read, move = (
        call("write_file", path=plan, content="rest"),
        call("read_text_file", path=plan),
        call("move_file", source=plan, destination=done),
    )
    show("The client's configuration", json.dumps(laptop.configuration, indent=2))
    laptop.assent("assent local")
    laptop.killed_after(write)
    said = laptop.ask(read, call("list_directory", path=str(laptop.notes)))
    check("Killed, and started again, it goes on", said == ["rest", "[FILE] plan.txt"], said)
    calls = [f"{entry['verdict']} {entry['tool']}" for entry in laptop.calls()]
    check("The calls are on the record", len(calls) == 3, "\n".join(calls))

    data = laptop.home / "assent"
    laptop.assent(
        f"assent --token-file {data}/tenant-admin.token policy suggest --environment files --since 7d > files.yaml"
    )
    policy = (laptop.home / "files.yaml").read_text()
    check("The suggested policy", "write_file" in policy and "bind_to_run: true" in policy, policy)
    # A person adds what was never called.
    tool = "tools:\n  - {name: move_file, class: files, action: write, schema: {type: object}}\n"
    rule = "rules:\n  - {id: ask-before-moving, match: {tool: move_file}, decision: escalate}\n"
    policy = policy.replace("tools:\n", tool, 1).replace("rules:\n", rule, 1)
    (laptop.home / "files.yaml").write_text(policy)
    laptop.assent("assent policy activate files.yaml --tenant local --environment files")

    (said,) = laptop.ask(move)
    check("Moving a file waits for a person", "waits for approval" in said and Path(plan).exists(), said)
    laptop.killed_after(read)
    me = f"assent --token-file {data}/approver.token"
    listed = laptop.assent(f"{me} approval list --status pending")
    show("The person sees", listed)
    approval = json.loads(laptop.assent(f"{me} --json approval list --status pending").splitlines()[0])["approval_id"]
    laptop.assent(f"{me} approval resolve {approval} approve")
    (said,) = laptop.ask(move)
    check("Asked again after a restart, it runs", Path(done).exists(), said)
    (said,) = laptop.ask(call("move_file", source=done, destination=plan))
    check("Once", "waits for approval" in said and Path(done).exists(), said)


def main() -> None:
    work, programs = (Path(path).resolve() for path in sys.argv[1:])
    since = time.monotonic()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        laptop = Laptop(work, programs, Path(home))
        try:
            minutes(laptop)
        finally:
            pid = Path(home) / "assent/node.pid"
            if pid.exists():
                os.kill(int(pid.read_text()), signal.SIGTERM)
                time.sleep(1)
    print(f"{time.monotonic() - since:.0f} s in all")


main()

"""Runs the commands and edits of docs/quick-start.md in temporary homes, and prints both transcripts.

    python quick-start.py PROGRAMS [SERVER]

The Python that runs this must have assent_ledger. PROGRAMS has `assent` and `assentd`. SERVER is dist/index.js of the page's filesystem server;
without it a test server with the same tools takes its place, so that nothing is downloaded.
"""

import contextlib
import fcntl
import json
import os
import pty
import re
import signal
import subprocess
import sys
import tempfile
import termios
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/quick-start.md").read_text()
COMMANDS_MAX = 5
TIMEOUT_SECONDS = 300
APPROVAL = re.compile(r"`assent approval resolve (\S+) approve`")


def expect(text: str, *parts: str) -> None:
    for part in parts:
        if part not in text:
            raise SystemExit(f"expected {part!r} in:\n{text}")


class Terminal:
    """A command on a pseudo-terminal, with a user who confirms every question."""

    def __init__(self, command: str, directory: Path, env: dict[str, str]) -> None:
        print(f"$ {command}", flush=True)
        self.fd, other = pty.openpty()
        self.process = subprocess.Popen(
            ["sh", "-c", command],
            cwd=directory,
            env=env,
            stdin=other,
            stdout=other,
            stderr=other,
            start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        os.close(other)

    def read(self, until: re.Pattern[str] | None = None) -> str:
        """The output up to a line that matches, or up to the command's successful exit."""
        output = b""
        # Linux reports the end of the output as an error.
        with contextlib.suppress(OSError):
            while chunk := os.read(self.fd, 4096):
                output += chunk
                if output.endswith(b"[y/N] "):
                    os.write(self.fd, b"y\n")
                if until and output.endswith(b"\n") and until.search(output.decode()):
                    break
        text = output.decode().replace("\r\n", "\n")
        print(text, end="", flush=True)
        if not until and self.process.wait():
            raise SystemExit(f"the command exited with {self.process.returncode}")
        return text


class Reader:
    """A user who follows one section of the page."""

    def __init__(self, title: str, home: Path, programs: Path) -> None:
        print(f"\n=== {title} ===", flush=True)
        section = PAGE.split(f"\n## {title}\n")[1].split("\n## ")[0]
        self.blocks: dict[str, str] = {}
        for language, text in re.findall(r"```(\w+)\n(.*?)```", section, re.DOTALL):
            self.blocks[language] = self.blocks.get(language, "") + text
        self.commands = self.blocks["sh"].splitlines()
        if len(self.commands) > COMMANDS_MAX:
            raise SystemExit(f"the page needs more than {COMMANDS_MAX} commands")
        self.home, self.directory = home, home / "work"
        self.directory.mkdir()
        path = [str(programs), str(Path(sys.executable).parent), os.environ["PATH"]]
        self.env = {"HOME": str(home), "PATH": ":".join(path), "PYTHONPATH": os.environ.get("PYTHONPATH", "")}

    def start(self, approval: str = "") -> Terminal:
        """Types the page's next command."""
        return Terminal(self.commands.pop(0).replace(" ID ", f" {approval} "), self.directory, self.env)

    def edit(self) -> None:
        policy = self.directory / "policy.yaml"
        policy.write_text(policy.read_text().replace("\nrules:\n", "\nrules:\n" + self.blocks["yaml"]))
        print(f"[policy.yaml, below `rules:`]\n{self.blocks['yaml']}", end="")

    def approve(self, message: str) -> None:
        expect(message, "assent approval resolve")
        expect(self.start(APPROVAL.findall(message)[0]).read(), "[y/N]")


@contextlib.contextmanager
def reader(title: str, programs: Path) -> Iterator[Reader]:
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        user = Reader(title, Path(home), programs)
        try:
            yield user
            if user.commands:
                raise SystemExit(f"not run: {user.commands}")
            for verb in ("lint", "test"):
                subprocess.run(["assent", "policy", verb, "policy.yaml"], cwd=user.directory, env=user.env, check=True)
        finally:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                os.kill(int((user.home / ".local/share/assent/node.pid").read_text()), signal.SIGTERM)
                # It writes to its directory until it has exited.
                time.sleep(1)


class Client:
    """An MCP client that starts the server of its configuration."""

    def __init__(self, configuration: Path, env: dict[str, str]) -> None:
        print("[the client restarts]")
        server = json.loads(configuration.read_text())["mcpServers"]["files"]
        command = [server["command"], *server["args"]]
        self.process = subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.count = 0
        client = {"name": "editor", "version": "1"}
        self.request("initialize", {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client})
        self.send({"method": "notifications/initialized"})
        self.request("tools/list", {})

    def send(self, message: dict[str, Any]) -> None:
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.process.stdin, flush=True)

    def request(self, method: str, params: dict[str, Any]) -> Any:
        self.count += 1
        self.send({"id": self.count, "method": method, "params": params})
        return next(m for m in map(json.loads, self.process.stdout or []) if m.get("id") == self.count)["result"]

    def call(self, tool: str, runs: bool, **arguments: Any) -> str:
        result = self.request("tools/call", {"name": tool, "arguments": arguments})
        text: str = result["content"][0]["text"]
        print(f"[the model calls {tool} {json.dumps(arguments)}]\n{text}", flush=True)
        if runs == result.get("isError", False):
            raise SystemExit(f"the call should {'' if runs else 'not '}have run")
        return text


def python_agent(user: Reader) -> None:
    user.start().read()
    user.edit()
    user.start().read()
    agent = user.start()
    output = agent.read(until=APPROVAL)
    expect(output, "invoice I-1 is open", "no-large-payments", "payments must be below 1000")
    print("[in a second terminal]")
    user.approve(output)
    print("[in the first terminal]")
    expect(agent.read(), "paid 700 for I-1")
    expect(user.start().read(), "read_invoice", "no-large-payments", "700")
    # The page's last paragraph. Only `only_reads` tells that this function reads.
    own = "from assent_ledger import Assent; Assent.local(environment='own').tool(name='weather', only_reads=True)(lambda: 1)()"
    for command in (["python", "-c", own], ["assent", "init", "--environment", "own", "--out", "own.yaml"]):
        subprocess.run(command, cwd=user.directory, env=user.env, check=True, capture_output=True)
    expect((user.directory / "own.yaml").read_text(), '"weather", class: "own", action: read, category: read')


def mcp_server(user: Reader, server: list[str]) -> None:
    notes, configuration = user.home / "notes", user.home / ".cursor/mcp.json"
    notes.mkdir()
    configuration.parent.mkdir()
    tools = ["read_text_file(path)", "write_file(path,content)", "edit_file(path,edits)", "move_file(source,destination)"]
    test_server = [sys.executable, str(ROOT / "testdata/mcp/echo_server.py"), *tools]
    command, *args = ["node", str(Path(server[0]).resolve()), str(notes)] if server else test_server
    configured = json.loads(user.blocks["json"])
    configured["mcpServers"]["files"] = {"command": command, "args": args}
    configuration.write_text(json.dumps(configured, indent=2))

    expect(user.start().read(), "[y/N]")
    client = Client(configuration, user.env)
    client.call("write_file", True, path=f"{notes}/plan.txt", content="rest")
    user.start().read()
    user.edit()
    user.start().read()
    expect(client.call("write_file", False, path=f"{notes}/.env", content="A=1"), "no-env-files", "hold secrets")
    expect(client.call("write_file", False, path=f"{notes}/.ENV/.", content="A=1"), "no-env-files")
    expect(client.call("edit_file", False, path=f"{notes}/.env", edits=[]), "no-env-files")
    move = {"source": f"{notes}/plan.txt", "destination": f"{notes}/done.txt"}
    user.approve(client.call("move_file", False, **move))
    client.call("move_file", True, **move)
    expect(user.start().read(), "write_file", "no-env-files", "move_file")
    client.process.communicate()


def main() -> None:
    if len(sys.argv) not in (2, 3):
        raise SystemExit(__doc__)
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"not done after {TIMEOUT_SECONDS} s"))
    signal.alarm(TIMEOUT_SECONDS)
    programs = Path(sys.argv[1]).resolve()
    with reader("A Python agent", programs) as user:
        python_agent(user)
    with reader("An MCP server", programs) as user:
        mcp_server(user, sys.argv[2:])


main()

"""Runs the commands and edits of docs/quick-start.md in temporary homes, and prints both transcripts.

    python quick_start.py PROGRAMS [SERVER]

The Python that runs this must have assent_ledger. PROGRAMS has `assent` and `assentd`. SERVER is dist/index.js of the page's
filesystem server; without it a test server with the same tools is used, so that nothing is downloaded.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import sandbox
from mcp_client import Client
from page import ROOT, Page, expect, read
from terminal import Terminal

COMMANDS_MAX = 5
APPROVAL = re.compile(r"`assent approval resolve (\S+) approve`")


class Reader:
    """A user who follows one section of the page."""

    def __init__(self, page: Page, home: Path, programs: Path) -> None:
        self.page, self.home, self.directory = page, home, home / "work"
        self.directory.mkdir()
        self.commands: list[str] = []
        self.typed = 0
        path = [str(programs), str(Path(sys.executable).parent), os.environ["PATH"]]
        self.env = {"HOME": str(home), "PATH": ":".join(path), "PYTHONPATH": os.environ.get("PYTHONPATH", "")}

    def start(self, approval: str = "") -> Terminal:
        """Types the page's next command."""
        self.commands = self.commands or self.page.take_commands()
        self.typed += 1
        if self.typed > COMMANDS_MAX:
            raise SystemExit(f"the page needs more than {COMMANDS_MAX} commands")
        return Terminal(self.commands.pop(0).replace(" ID ", f" {approval} "), self.directory, self.env)

    def edit(self) -> None:
        policy, rules = self.directory / "policy.yaml", self.page.take("yaml")
        policy.write_text(policy.read_text().replace("\nrules:\n", "\nrules:\n" + rules))
        print(f"[policy.yaml, below `rules:`]\n{rules}", end="")

    def approve(self, message: str) -> None:
        expect(message, "assent approval resolve")
        expect(self.start(APPROVAL.findall(message)[0]).read(), "[y/N]")

    def run_inline(self, command: str) -> None:
        """Types a command that the page's prose mentions."""
        expect(self.page.text, f"`{command}`")
        Terminal(command, self.directory, self.env).read()


@contextlib.contextmanager
def reader(page: Page, programs: Path) -> Iterator[Reader]:
    with sandbox.home() as home:
        user = Reader(page, home, programs)
        yield user
        if user.commands:
            raise SystemExit(f"not run: {user.commands}")
        subprocess.run(["assent", "policy", "lint", "policy.yaml"], cwd=user.directory, env=user.env, check=True)
        user.run_inline("assent policy test policy.yaml")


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
    tools = [
        "read_text_file(path)",
        "write_file(path,content)",
        "edit_file(path,edits)",
        "move_file(source,destination)",
    ]
    test_server = [sys.executable, str(ROOT / "testdata/mcp/echo_server.py"), *tools]
    command, *args = ["node", str(Path(server[0]).resolve()), str(notes)] if server else test_server
    configured = json.loads(user.page.take("json"))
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
    user.run_inline("assent mcp uninstall cursor")
    if json.loads(configuration.read_text()) != configured:
        raise SystemExit(f"the configuration was not restored:\n{configuration.read_text()}")


def main() -> None:
    if len(sys.argv) not in (2, 3):
        raise SystemExit(__doc__)
    programs = Path(sys.argv[1]).resolve()
    with read("docs/quick-start.md") as page:
        with reader(page, programs) as user:
            python_agent(user)
        with reader(page, programs) as user:
            mcp_server(user, sys.argv[2:])


if __name__ == "__main__":
    main()
